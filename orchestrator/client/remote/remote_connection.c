/* remote_connection: dials a node, logs in, and has one round's request at a time on the wire.
 *
 *   dial ──► Login or Introduce ──► question ──► answer
 *                                      ▲            │ Busy
 *                                      └── pause ◄──┘
 *
 * A round may end before a slow node has answered. Its connection stays open, and the late answer is discarded.
 * With early questions (remote_early.h), the Login, the question and those are sent without waiting in between. */
#include "orchestrator/client/remote/remote_connection.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/net/identity.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/client/control.h"
#include "orchestrator/client/remote/own_address.h"
#include "orchestrator/client/remote/remote_busy.h"
#include "orchestrator/client/remote/remote_early.h"
#include "orchestrator/documents/depot.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LOGIN_RENEW_MS 60000u
#define GRACE_MIN_MS 300u
#define GRACE_MAX_MS 2000u
#define PROGRESS_MS 1000u
#define PAUSE_MIN_MS 50u
#define PAUSE_MAX_MS 2000u
#define SILENT_MS 10000u
#define TURNED_AWAY_MAX 16u /* further connections in one round, while others at this address use up its limits */
#define TURNED_AWAY_PAUSE_MS 400u
#define NODE_TEXT_MAX 300u /* of a reason that a node gives */

/* Without a status, a node refuses logins with ERR_VERSION, and refuses a self-signed certificate in the handshake. */
#define NO_STATUS                                                                                                      \
    "it has no status yet, so nobody can log in: `enfilade network status --local` on its host shows its state"

static uint64_t time_ms(const struct remote *r)
{
    return loop_now_ms(r->private->loop);
}

static bool logs_in(const struct remote *r)
{
    return r->config != NULL || r->key != NULL;
}

int remote_code(uint64_t wire_code)
{
    if (wire_code == 0)
        return 0;
    return wire_code <= UINT32_MAX ? err_from_wire((unsigned)wire_code) : ERR_INTERNAL;
}

int remote_connection_set_error(struct remote_node *n, const struct msg_posted *posted)
{
    int code = remote_code(posted->code);
    if (code == 0)
        return 0;

    CLEANUP(buf_done) struct buf text = {.max = 4 * NODE_TEXT_MAX + 1};
    buf_printable(&text, BYTES(posted->text.p, posted->text.len < NODE_TEXT_MAX ? posted->text.len : NODE_TEXT_MAX));
    const char *words = text.len > 0 ? buf_cstr(&text) : NULL;
    (void)err_set(&n->err, code, "%s", words != NULL ? words : err_advice_text(code));
    return code;
}

/* ---- the login */

void remote_connection_tell_root(const struct remote *r)
{
    if (r->private->backends != NULL)
        r->private->backends->on_root(shelf_root(r->shelf));
}

static int sign_login(struct remote *r, const uint8_t key_hash[HASH_LEN], struct err *err)
{
    struct remote_private *p = r->private;
    char text[LOGIN_TEXT_MAX];
    uint64_t expires_ms = now_ms() + REMOTE_LOGIN_MS;
    const struct ed25519_signer *signer = &r->key->signer;
    TRY(signer->sign(signer->holder, login_text(r->network, key_hash, expires_ms, text), &p->login_signature, err));
    p->login.login = (struct msg_login){
        .key = BYTES_OF(signer->public), .expires_ms = expires_ms, .signature = signature_view(&p->login_signature)};
    return 0;
}

static int borrow_login(struct remote *r, const uint8_t key_hash[HASH_LEN], struct err *err)
{
    struct remote_private *p = r->private;
    const struct message question = {.type = MESSAGE_LOGIN_GET, .login_get = {BYTES(key_hash, HASH_LEN)}};
    struct err why = {0};
    for (size_t i = 0; i < r->config->node_count; i++) {
        struct message *answer = NULL;
        const char *control = r->config->nodes[i].control;
        if (control == NULL || control_ask(control, &question, MESSAGE_LOGIN, &answer, &why) != 0)
            continue;

        message_free(p->node_login);
        p->node_login = answer;
        p->login.login = answer->login;
        return 0;
    }

    if (why.code == 0)
        return err_set(err, ERR_CONFIG, "%s has no `key` with which to log in at the nodes", r->config_path);
    return err_set(err, ERR_UNAVAILABLE, "the node on this host must be running to log in without a key: %s", why.text);
}

int remote_connection_prepare_login(struct remote *r, struct err *err)
{
    struct remote_private *p = r->private;
    uint8_t key_hash[HASH_LEN];
    uint64_t now = now_ms(), expires_ms = p->login.login.expires_ms;
    if (!logs_in(r) || (expires_ms > now + LOGIN_RENEW_MS && expires_ms <= now + LOGIN_LIFETIME_MS_MAX))
        return 0;

    p->login.type = MESSAGE_LOGIN;
    identity_spki_hash(p->tls_key, key_hash);
    if (r->key != NULL && !p->borrows_login)
        return sign_login(r, key_hash, err);
    return borrow_login(r, key_hash, err);
}

/* ---- events */

static void disconnect(struct remote_connection *c)
{
    dial_close(c->dial);
    c->dial = NULL;
    c->is_ready = c->is_introduced = false;
    c->login_expires_ms = 0;
    c->sent_count = 0;
}

static void fail(struct remote_connection *c, int code, const char *text)
{
    if (c->question != NULL)
        (void)err_set(&c->node->err, code, "%s", text);
    c->question = NULL;
}

static void fail_as_turned_away(struct remote_connection *c)
{
    c->due_ms = time_ms(c->remote);
    fail(c, logs_in(c->remote) ? ERR_CLOSED : ERR_BUSY,
         "it closed the connection, as it does if an address exceeds `limits.connections_per_address` or "
         "`limits.begins_per_minute`; try again in a minute");
}

static void on_close(void *arg, const struct err *reason)
{
    struct remote_connection *c = arg;
    const struct err why = *reason; /* it may be stored in the dial */
    bool was_ready = c->is_ready;
    bool tries_again = c->may_redial || c->due_ms > time_ms(c->remote) || (why.code == ERR_DEADLINE && !was_ready);
    const bool was_unwelcome =
        was_ready && !(logs_in(c->remote) && c->is_introduced); /* guests are limited after TLS */
    const bool was_turned_away = why.code == ERR_CLOSED && (was_unwelcome || dial_was_turned_away(c->dial));

    c->remote->private->is_waiting = false;
    c->may_redial = false;
    c->node->was_reached |= why.code == ERR_VERSION;
    disconnect(c);

    if (tries_again)
        return;
    if (was_turned_away && c->question != NULL) {
        c->due_ms = time_ms(c->remote) + TURNED_AWAY_PAUSE_MS;
        c->turned_away_count++;
        if (!logs_in(c->remote) || c->turned_away_count > TURNED_AWAY_MAX) /* `enroll` makes its own pauses */
            fail_as_turned_away(c);
        return;
    }

    if (why.code == ERR_TLS && was_ready)
        fail(c, ERR_VERSION, NO_STATUS);
    else
        fail(c, why.code, why.text);
}

/* It replaces the handshake's check of the dates. The status's date has passed, whatever this host's clock says. */
static bool has_surely_expired(const struct remote *r, const struct tls_peer *peer)
{
    const struct document *status = shelf_last_status(r->shelf);
    return peer->not_after_ms < now_ms() && (status == NULL || peer->not_after_ms < status->issued_ms);
}

static void on_ready(void *arg, struct conn *, const struct tls_peer *peer)
{
    struct remote_connection *c = arg;
    c->remote->private->is_waiting = false;
    if (c->remote->private->tolerates_clock && has_surely_expired(c->remote, peer)) {
        fail(c, ERR_CLOCK, "its certificate expired before the newest status was signed; check its clock");
        disconnect(c);
        return;
    }

    c->is_ready = c->node->was_reached = true;
    c->silent_until_ms = 0;
}

static const char *denial_text(int code, bool is_greeting, bool has_login)
{
    if (code == ERR_VERSION)
        return NO_STATUS;
    if (code == ERR_EXPIRED)
        return "its clock differs too much from this host's, or has jumped in the last five minutes";
    if (code == ERR_REFUSED && is_greeting)
        return "your key has no role in the network, and no pending change names it";
    if (code == ERR_REFUSED)
        return has_login ? "your key does not have the right to do this" : "this needs a key that has a role";
    if (code == ERR_NOT_FOUND && !has_login)
        return "it does not know the root that the invitation names; get a new one from `enfilade invite`";
    return err_advice_text(code);
}

static void on_busy(struct remote_connection *c, uint64_t pause_ms)
{
    c->due_ms = time_ms(c->remote) + min_u64(max_u64(pause_ms, PAUSE_MIN_MS), PAUSE_MAX_MS);
}

static void on_deny(struct remote_connection *c, uint64_t wire_code, bool is_greeting)
{
    int code = wire_code != 0 ? remote_code(wire_code) : ERR_INTERNAL;
    fail(c, code, denial_text(code, is_greeting, logs_in(c->remote)));
    if (is_greeting || code == ERR_EXPIRED)
        disconnect(c);
}

static void abandon_question(struct remote_connection *c)
{
    for (size_t i = 0; i < c->sent_count; i++)
        if (c->sent[i].kind == REMOTE_SENT_QUESTION)
            c->sent[i].kind = REMOTE_SENT_ABANDONED;
}

static void on_message(void *arg, struct message *m)
{
    struct remote_connection *c = arg;
    const struct remote_request request = c->sent[0];
    c->remote->private->is_waiting = false;
    c->sent_count--; /* `allowed` has made sure that there is one */
    memmove(c->sent, c->sent + 1, c->sent_count * sizeof(*c->sent));

    if (m->type == MESSAGE_BUSY) {
        on_busy(c, m->busy.retry_after_ms);
        if (request.kind == REMOTE_SENT_GREETING) /* the question is repeated together with it */
            abandon_question(c);
    } else if (request.kind == REMOTE_SENT_ABANDONED) {
        c->is_introduced |= !logs_in(c->remote) && m->type == MESSAGE_DOCUMENTS;
        c->is_slow = false;
    } else if (request.kind == REMOTE_SENT_EARLY) {
        remote_early_keep(c, request.early, m);
        return;
    } else if (m->type == MESSAGE_DENY) {
        on_deny(c, m->deny.code, request.kind == REMOTE_SENT_GREETING);
    } else if (request.kind == REMOTE_SENT_GREETING) {
        c->is_introduced = true;
        c->node->rights = m->type == MESSAGE_LOGGED_IN ? m->logged_in.rights : 0;
    } else {
        c->is_introduced = true;
        c->is_slow = false;
        c->question = NULL;
        c->node->answer = m;
        return;
    }
    message_free(m);
}

static bool allowed(void *arg, enum message_type type)
{
    const struct remote_connection *c = arg;
    return c->sent_count > 0 && (type == c->sent[0].awaited || type == MESSAGE_DENY || type == MESSAGE_BUSY);
}

/* ---- sending */

static const char *configured_address(const struct client_config *config, const char *node)
{
    if (config == NULL)
        return NULL;

    for (size_t i = 0; i < config->server_count; i++)
        if (str_equal(config->servers[i].node, node))
            return config->servers[i].address;
    return NULL;
}

static int start_dial(struct remote_connection *c, struct err *err)
{
    static const struct dial_events events = {on_ready, on_message, on_close, allowed};
    const struct remote *r = c->remote;
    const struct bytes identity = BYTES(c->entry->identity.der, c->entry->identity.len);
    const bool is_known = identity.len > 0;
    const struct tls_settings settings = {.any_server = !is_known,
                                          .leaf_der = buf_view(&r->private->tls_leaf),
                                          .leaf_key = r->private->tls_key,
                                          .anchors = &identity,
                                          .anchor_count = is_known};
    char nearby[ADDRESS_TEXT_MAX];
    own_address_find(r->config, c->entry->name, nearby);
    const struct dial_target to = {.node = c->entry,
                                   .nearby = nearby,
                                   .address = configured_address(r->config, c->entry->name),
                                   .source = r->config != NULL ? r->config->source : NULL,
                                   .peer = is_known ? DIAL_THAT_NODE : DIAL_ANYBODY,
                                   .proxy = r->proxy};

    struct tls_context *tls = NULL;
    TRY(tls_context_new(&settings, &tls, err));
    if (r->private->tolerates_clock)
        tls_context_ignore_dates(tls);
    int rc = dial_start(r->private->loop, tls, &to, &events, c, &c->dial, err);
    tls_context_unref(tls);
    return rc;
}

static int send_request(struct remote_connection *c, const struct message *m, struct remote_request request,
                        struct err *err)
{
    c->sent[c->sent_count++] = request;
    c->sent_ms = time_ms(c->remote);
    return conn_send(dial_conn(c->dial), m, err);
}

static int greet(struct remote_connection *c, const struct message *m, enum message_type awaited, struct err *err)
{
    c->is_introduced = false;
    return send_request(c, m, (struct remote_request){.awaited = awaited, .kind = REMOTE_SENT_GREETING}, err);
}

static int send_early(struct remote_connection *c, struct err *err)
{
    const struct remote_private *p = c->remote->private;
    for (size_t i = 0; i < p->early_count; i++) {
        const struct remote_request request = {.awaited = p->early[i].expected, .kind = REMOTE_SENT_EARLY, .early = i};
        if (!c->is_early_due[i])
            continue;
        c->is_early_due[i] = false;
        TRY(send_request(c, p->early[i].question, request, err));
    }
    return 0;
}

static int send_next(struct remote_connection *c, struct err *err)
{
    const struct remote_private *p = c->remote->private;
    const struct message introduce = {.type = MESSAGE_INTRODUCE, .introduce = {BYTES_OF(p->root_hash)}};
    const struct remote_request request = {.awaited = c->expected, .kind = REMOTE_SENT_QUESTION};
    if (logs_in(c->remote) && (!c->is_introduced || c->login_expires_ms != p->login.login.expires_ms)) {
        c->login_expires_ms = p->login.login.expires_ms;
        TRY(greet(c, &p->login, MESSAGE_LOGGED_IN, err));
        if (p->early_count == 0)
            return 0;
    } else if (!c->is_introduced && c->question->type != MESSAGE_INTRODUCE) {
        return greet(c, &introduce, MESSAGE_DOCUMENTS, err);
    }

    if (c->question->type == MESSAGE_VIEW_GET) /* what a caller reads after a View must not be older than that View */
        remote_early_drop_answers(c);
    TRY(send_request(c, c->question, request, err));
    return send_early(c, err);
}

static void step(struct remote_connection *c, uint64_t now)
{
    struct err why = {0};
    if (c->question == NULL || c->sent_count > 0 || now < c->due_ms)
        return;

    if (c->is_ready && send_next(c, &why) != 0)
        on_close(c, &why);
    if (c->question != NULL && c->dial == NULL && start_dial(c, &why) != 0)
        fail(c, why.code, why.text);
}

/* ---- rounds */

static bool is_positive(const struct message *m)
{
    if (m->type == MESSAGE_PUBLISHED)
        for (size_t i = 0; i < m->published.outcomes.count; i++)
            if (m->published.outcomes.at[i].code != 0)
                return false;
    return !(m->type == MESSAGE_VIEW && m->view.is_catching_up != 0) &&
           !(m->type == MESSAGE_POSTED && m->posted.code != 0) &&
           !(m->type == MESSAGE_RESERVED && m->reserved.code != 0) &&
           !(m->type == MESSAGE_LEASED && m->leased.code != 0);
}

struct tally {
    size_t answered, positive;
    size_t pending, pending_counted, pending_fast;
    uint64_t next_due_ms;
};

static struct tally step_all(struct remote *r, const struct remote_round *round, uint64_t now)
{
    struct tally t = {.next_due_ms = LOOP_FOR_EVER};
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *n = r->nodes[i];
        struct remote_connection *c = n->connection;
        bool counts = round->revoker == NULL || !status_revokes(round->revoker, REVOKED_NODE, bytes_str(n->name));
        if (round->only != NULL && round->only != n)
            continue;

        step(c, now);
        t.answered += n->answer != NULL;
        t.positive += counts && n->answer != NULL && (round->counts_refusals || is_positive(n->answer));
        if (c->question == NULL)
            continue;

        t.pending++;
        t.pending_counted += counts;
        t.pending_fast += !c->is_slow;
        if (c->due_ms > now && c->due_ms < t.next_due_ms)
            t.next_due_ms = c->due_ms;
    }
    return t;
}

static void begin_round(struct remote *r, const struct remote_round *round)
{
    struct err no_login = {0};
    (void)!remote_connection_prepare_login(r, &no_login);
    loop_pause(r->private->loop, 0); /* takes late answers, and notices connections that were closed meanwhile */

    for (size_t i = 0; i < r->count; i++) {
        struct remote_node *n = r->nodes[i];
        struct remote_connection *c = n->connection;
        if (round->only != NULL && round->only != n)
            continue;

        message_free(n->answer);
        n->answer = NULL;
        n->err = (struct err){0};
        if (c->sent_count > 0 && time_ms(r) - c->sent_ms > REMOTE_ANSWER_MS)
            disconnect(c);

        if (round->questions != NULL)
            c->question = round->questions[i];
        else if (n->is_voter || round->only != NULL)
            c->question = round->question;
        c->expected = round->expected;
        c->may_redial = c->dial != NULL;
        c->was_late = false;
        c->turned_away_count = 0;
        if (no_login.code != 0)
            fail(c, no_login.code, no_login.text);
        remote_early_match(c);
    }
}

static void end_round(struct remote *r, bool is_early)
{
    for (size_t i = 0; i < r->count; i++) {
        struct remote_connection *c = r->nodes[i]->connection;
        if (c->question == NULL)
            continue;

        abandon_question(c);
        c->is_slow = true;
        c->was_late = is_early;
        if (!is_early && !c->is_ready && c->turned_away_count == 0)
            c->silent_until_ms = time_ms(r) + SILENT_MS;
        if (c->turned_away_count > 0 && !c->is_ready)
            fail_as_turned_away(c);
        else if (c->due_ms > time_ms(r))
            fail(c, ERR_BUSY, "it is busy");
        else
            fail(c, ERR_DEADLINE, dial_is_resolving(c->dial) ? DIAL_RESOLVING_TEXT : "it did not answer in time");
    }
}

/* A command makes many rounds, and the same nodes are usually slow in each. */
static void print_progress(const struct remote *r)
{
    static char printed[ERR_TEXT_MAX / 4 + 1];
    CLEANUP(buf_done) struct buf names = {.max = ERR_TEXT_MAX / 4};
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->connection->question != NULL)
            buf_printf(&names, "%s %s", names.len > 0 ? "," : "", r->nodes[i]->name);

    if (names.len > 0 && !bytes_is(buf_view(&names), printed)) {
        WORDS_COPY_BYTES(printed, buf_view(&names));
        (void)fprintf(stderr, "enfilade: waiting for%s%s\n", printed, buf_ok(&names) ? "" : " and others");
    }
}

/* On a slow network the remaining nodes get as long again as the first ones took. */
static uint64_t grace_ms(const struct remote_round *round, uint64_t elapsed_ms)
{
    if (round->grace_ms != 0)
        return round->grace_ms;
    return min_u64(max_u64(elapsed_ms, GRACE_MIN_MS), GRACE_MAX_MS);
}

size_t remote_round_run(struct remote *r, const struct remote_round *round)
{
    struct remote_private *p = r->private;
    begin_round(r, round);

    const uint64_t start_ms = time_ms(r);
    const uint64_t limit_ms = start_ms + (round->limit_ms != 0 ? round->limit_ms : REMOTE_ANSWER_MS);
    uint64_t end_ms = limit_ms, progress_ms = p->is_quiet ? LOOP_FOR_EVER : start_ms + PROGRESS_MS;
    for (;;) {
        const uint64_t now = time_ms(r);
        const struct tally t = step_all(r, round, now);
        const bool has_enough = t.positive >= round->need;
        const bool is_hopeless = !round->waits_for_all && t.positive + t.pending_counted < round->need;
        const bool is_decided = has_enough || is_hopeless;
        if (is_decided)
            end_ms = min_u64(end_ms, now + (has_enough ? grace_ms(round, now - start_ms) : GRACE_MAX_MS));

        const bool awaits_only_slow = is_decided && t.pending_fast == 0 && t.answered > 0;
        if (t.pending == 0 || now >= end_ms || awaits_only_slow) {
            end_round(r, now < limit_ms);
            return t.answered;
        }

        if (now >= progress_ms) {
            print_progress(r);
            progress_ms = LOOP_FOR_EVER;
        }

        p->is_waiting = true;
        (void)!loop_run_while(p->loop, &p->is_waiting, min_u64(min_u64(end_ms, progress_ms), t.next_due_ms));
    }
}

/* ---- nodes */

bool remote_was_busy(const struct remote *r, uint64_t span_ms)
{
    size_t busy_count = 0, free_count = 0;
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *n = r->nodes[i];
        const bool was_busy = n->connection->due_ms != 0 && n->connection->due_ms + span_ms >= time_ms(r);
        busy_count += was_busy;
        free_count += n->is_voter && !was_busy && n->err.code == 0;
    }
    return busy_count > 0 && free_count < r->majority;
}

void remote_connection_log_in_again(struct remote *r, bool borrows)
{
    r->private->borrows_login = borrows;
    r->private->login.login.expires_ms = 0;
    for (size_t i = 0; i < r->count; i++)
        disconnect(r->nodes[i]->connection);
}

void remote_use_key(struct remote *r, const struct user_key *key)
{
    bool is_same = r->key != NULL && memcmp(r->key->signer.public, key->signer.public, ED25519_PUBLIC_LEN) == 0;
    if (is_same)
        return;

    r->key = key;
    r->private->may_borrow_login = false;
    remote_connection_log_in_again(r, false);
}

struct remote_node *remote_node_new(struct remote *r, const struct roster_node *entry)
{
    struct remote_node *n = calloc(1, sizeof(*n));
    struct remote_connection *c = calloc(1, sizeof(*c));
    if (n == NULL || c == NULL) {
        free(n);
        free(c);
        return NULL;
    }

    *c = (struct remote_connection){.remote = r, .node = n, .entry = entry};
    *n = (struct remote_node){.roles = entry->roles, .is_voter = true, .connection = c};
    memcpy(n->name, entry->name, sizeof(n->name));
    return n;
}

void remote_node_free(struct remote_node *n)
{
    if (n == NULL)
        return;
    disconnect(n->connection);
    remote_early_drop_answers(n->connection);
    message_free(n->connection->early_documents);
    buf_done(&n->connection->delivered);
    message_free(n->view);
    message_free(n->answer);
    free(n->connection);
    free(n);
}
