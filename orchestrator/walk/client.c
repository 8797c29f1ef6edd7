/* client: the workload's side of one visit. */
#include "orchestrator/walk/client.h"
#include "common/admission/appraise.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/documents/shelf.h"
#include "common/documents/voucher.h"
#include "common/factors/evidence.h"
#include "orchestrator/walk/approval_wait.h"
#include "orchestrator/walk/needed_evidence.h"
#include "orchestrator/walk/pcr_signature_file.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#define DOCUMENTS_SENT_MAX (SHELF_ROOTS_UNPAGED + 16)
#define ANSWER_MS 10000 /* per message; the plan gives silent members up earlier when it must */
#define IDLE_MS 1000    /* a full node may close a connection that has been idle for this long */

enum client_state { DIALING, PREPARING, SENT, BEGUN, QUOTING, ATTESTED, OVER };

struct client {
    struct client_order order;
    const struct client_events *events;
    void *arg;
    enum client_state state;
    struct dial *dial;
    uint64_t lookup_ms; /* of its earlier dials */
    unsigned dials, rounds;
    struct roster_node node; /* name, identity and addresses of the order's; owned copy */
    struct tls_context *tls;
    struct quote_member member; /* its fields and wants also serve the answer to a Challenge */
    uint64_t begun_ms;          /* when the Begin was sent */
    uint64_t asked_ms;          /* when the attester was last asked */
    bool is_accepted;           /* the node has reacted to it */
    name_text unmet;            /* formats that were asked for and not sent */
    struct quote *quote;        /* being made for a Challenge */
    uint64_t retry_after_ms, denied_secret;
    bool was_turned_away;
    bool was_connected; /* the last dial has completed its handshake */
};

/* ---- factors */

/* The node must ask for exactly the factors of the policy. One that asked for more would learn too much about the
 * workload. */
static int check_factors(const struct client *c, const struct msg_challenge *m, struct err *err)
{
    char name[APPRAISE_LEAVES_MAX][APPRAISE_NAME_MAX];
    size_t count = 0;
    if (appraise_names(c->order.factors, name, APPRAISE_LEAVES_MAX, &count) != 0)
        return err_set(err, ERR_FULL, "the policy's stage has too many factors");

    bool same = m->factors.count == count;
    for (size_t i = 0; same && i < count; i++)
        same = bytes_is(m->factors.at[i].name, name[i]);
    if (!same)
        return err_set(err, ERR_POLICY, "it asks for different factors than the policy, so no evidence was sent");
    return 0;
}

/* ---- ends */

static void drop_quote(struct client *c)
{
    quote_member_leave(&c->member);
    quote_cancel(c->quote);
    c->quote = NULL;
}

static void end(struct client *c)
{
    c->state = OVER;
    drop_quote(c);
    dial_close(c->dial);
    c->dial = NULL;
}

/* The node has answered, so the connection is kept for the next visit. */
static void end_warm(struct client *c)
{
    c->state = OVER;
    drop_quote(c);
    dial_park(c->dial);
    c->dial = NULL;
}

static void fail(struct client *c, const struct err *why)
{
    end(c);
    c->events->on_failed(c->arg, why, false, BYTES_NONE);
}

static void fail_with(struct client *c, int code, const char *text)
{
    struct err err = {0};
    err_set(&err, code, "%s", text);
    fail(c, &err);
}

static void fail_evidence(struct client *c, const struct err *why)
{
    struct err err = *why;
    err_wrap(&err, err.code, "own evidence");
    end(c);
    c->events->on_no_evidence(c->arg, &err);
}

static void alive(struct client *c, uint64_t more_ms)
{
    c->events->on_alive(c->arg, uv_now(c->order.loop) + more_ms);
}

/* Returns false if the client has failed, and may have been freed. */
static bool send_or_fail(struct client *c, const struct message *m, const char *waiting_for)
{
    struct err err = {0};
    struct conn *conn = dial_conn(c->dial);
    if (conn_send(conn, m, &err) != 0) {
        fail(c, &err);
        return false;
    }

    conn_deadline(conn, ANSWER_MS, waiting_for);
    if (m->type == MESSAGE_BEGIN)
        dial_expect_answer(c->dial);
    return true;
}

/* ---- Begin and Attest */

static void send_begin(struct client *c)
{
    c->state = BEGUN;
    c->begun_ms = uv_now(c->order.loop);
    (void)send_or_fail(c, c->order.begin, "waiting for Challenge");
}

/* Sends m, of which `attest` is a part. A node gets only the formats that its own stage requires. */
static void send_evidence(struct client *c, struct message *m, struct msg_attest *attest,
                          const struct attest_result *result)
{
    struct msg_evidence all[ATTEST_EVIDENCE_MAX];
    attest->evidence.at = all;
    for (size_t i = 0; i < result->count; i++)
        if (needed_evidence_has(&c->member.wants, result->at[i].format))
            all[attest->evidence.count++] =
                (struct msg_evidence){bytes_str(result->at[i].format), buf_view(&result->at[i].data)};

    approval_wait_fill_attest(c->order.approval_wait, attest);
    needed_evidence_missing(c->order.factors, result, c->unmet);

    CLEANUP(buf_done) struct buf vouchers, pcr_signatures = {.p = NULL};
    struct err err = {0};
    int rc = vouchers_load(vouched_is_asked(c->order.factors) ? c->order.vouchers : NULL, &vouchers, &err);
    if (rc == 0 && evidence_asks_pcr_signature(c->order.factors))
        rc = pcr_signature_file_load(c->order.pcr_signature, &pcr_signatures, &err);
    attest->vouchers = buf_view(&vouchers);
    attest->pcr_signatures = buf_view(&pcr_signatures);

    if (rc != 0)
        fail(c, &err);
    else if (send_or_fail(c, m, "waiting for Release") && c->events->on_attested != NULL)
        c->events->on_attested(c->arg);
}

static void send_attest(struct client *c, const struct attest_result *result)
{
    struct message m = {.type = MESSAGE_ATTEST};
    c->state = ATTESTED;
    send_evidence(c, &m, &m.attest, result);
}

static void send_begin_with_attest(struct client *c)
{
    struct message m = *c->order.begin;
    m.begin.nonce = BYTES_OF(c->member.fields.nonce);
    m.begin.attest.bindings = c->member.bindings;
    c->state = SENT;
    c->begun_ms = uv_now(c->order.loop);
    send_evidence(c, &m, &m.begin.attest, c->member.evidence);
}

static void on_shared_quote(void *arg, const struct err *why)
{
    struct client *c = arg;
    if (why != NULL) {
        fail_evidence(c, why);
        return;
    }

    alive(c, 0);
    send_begin_with_attest(c);
}

static void await_evidence(struct client *c, enum client_state state)
{
    c->state = state;
    c->asked_ms = uv_now(c->order.loop);
    conn_deadline(dial_conn(c->dial), CLIENT_EVIDENCE_MS, "waiting for evidence"); /* on_close names the attester */
    alive(c, CLIENT_EVIDENCE_MS + IDLE_MS); /* so that the wait is still ours when that deadline passes */
}

static void on_ready(void *arg, struct conn *conn, const struct tls_peer *peer)
{
    struct client *c = arg;

    /* The answer is wrapped under ECDH alone. A hybrid key exchange keeps an attacker who records it from decrypting it
     * later with a quantum computer. */
    if (c->order.needs_hybrid_tls && !tls_is_hybrid(conn_tls(conn))) {
        fail_with(c, ERR_TLS, "this secret needs the key exchange X25519MLKEM768, which the node does not offer");
        return;
    }

    c->was_connected = true;
    memcpy(c->member.fields.server_key_hash, peer->key_hash, HASH_LEN);
    alive(c, 0);

    if (c->order.quotes != NULL && tls_nonce(conn_tls(conn)) != NULL) {
        quote_member_ask(&c->member, conn, peer);
        await_evidence(c, PREPARING);
        return;
    }

    quote_member_leave(&c->member);
    send_begin(c);
}

static void fail_documents(struct client *c, uint64_t refused)
{
    struct err err = {0};
    int why = refused <= UINT32_MAX ? err_from_wire((unsigned)refused) : ERR_INTERNAL;
    err_set(&err, ERR_DOCUMENTS, "it keeps asking for documents%s%s", refused != 0 ? ", and refuses ours: " : "",
            refused != 0 ? err_advice_text(why) : "");
    fail(c, &err);
}

static void on_need_documents(struct client *c, const struct msg_need_documents *m)
{
    struct msg_note notes[DOCUMENTS_SENT_MAX];
    struct message out = {.type = MESSAGE_DOCUMENTS, .documents = {.notes = {notes, 0}}};
    if (c->rounds == CLIENT_DOCUMENT_ROUNDS) {
        fail_documents(c, m->refused);
        return;
    }
    c->rounds++;

    for (size_t i = 0; i < m->wants.count; i++)
        if (bytes_is(m->wants.at[i].type, document_type_name(DOCUMENT_INVENTORY)) && c->events->on_inventory(c->arg))
            return;

    size_t *count = &out.documents.notes.count;
    for (size_t i = 0; i < m->wants.count; i++)
        *count += c->events->find(c->arg, &m->wants.at[i], notes + *count, DOCUMENTS_SENT_MAX - *count);
    if (out.documents.notes.count == 0) {
        fail_with(c, ERR_DOCUMENTS, "it lacks documents that we do not have either");
        return;
    }

    if (!send_or_fail(c, &out, "waiting for Challenge"))
        return;
    if (c->state == SENT)
        send_begin_with_attest(c);
    else
        send_begin(c);
}

/* ---- Challenge */

static void on_quote(void *arg, const struct attest_result *result, const struct err *why)
{
    struct client *c = arg;
    c->quote = NULL;
    if (why != NULL) {
        fail_evidence(c, why);
        return;
    }

    alive(c, 0);
    send_attest(c, result);
}

/* The exporter ties the evidence to this connection, so a node cannot relay it to another one. */
static int make_bind(struct client *c, const struct msg_challenge *m, uint8_t ret_bind[BIND_LEN], struct err *err)
{
    struct bind_fields f = c->member.fields;
    if (m->nonce.len != NONCE_LEN || bytes_is_zero(m->nonce))
        return err_set(err, ERR_FORMAT, "its nonce is not 32 random bytes");

    memcpy(f.nonce, m->nonce.p, NONCE_LEN);
    TRY(tls_exporter(conn_tls(dial_conn(c->dial)), f.nonce, f.exporter));
    context_bind(&f, ret_bind);

    wipe(&f, sizeof(f));
    return 0;
}

/* Returns true if the node has a newer document than we have. The client is then over. */
static bool end_if_behind(struct client *c, const struct msg_challenge *m)
{
    for (size_t i = 0; i < m->versions.count; i++) {
        const struct msg_document_version *v = &m->versions.at[i];
        if (!c->events->is_newer(c->arg, v))
            continue;

        char what[NAME_MAX_LEN * 2 + 32];
        snprintf(what, sizeof(what), "%.*s version %llu", (int)min_size(v->type.len, 16), (const char *)v->type.p,
                 (unsigned long long)v->version);
        end(c);
        c->events->on_behind(c->arg, what);
        return true;
    }
    return false;
}

static void on_challenge(struct client *c, const struct msg_challenge *m)
{
    if (end_if_behind(c, m))
        return;

    struct err err = {0};
    struct attest_order order = c->member.wants;
    order.bound = true;
    int rc = check_factors(c, m, &err);
    if (rc == 0)
        rc = make_bind(c, m, order.bind, &err);
    if (rc != 0) {
        if (err.code == 0)
            err_plain(&err, rc);
        fail(c, &err);
        return;
    }

    /* A workload that has no attester for these formats still attests, because the stage may not need them. */
    if (c->order.quoter == NULL || !attesters_may_make(quoter_attesters(c->order.quoter), &order)) {
        send_attest(c, &(struct attest_result){.count = 0});
        return;
    }

    rc = quoter_ask(c->order.quoter, &order, on_quote, c, &c->quote, &err);
    wipe(&order, sizeof(order));
    if (rc != 0) {
        fail_evidence(c, &err);
        return;
    }

    await_evidence(c, QUOTING);
}

/* ---- answers */

static void on_deny(struct client *c, const struct msg_deny *m)
{
    struct err err = {0};
    int code = m->code <= UINT32_MAX ? err_from_wire((unsigned)m->code) : ERR_INTERNAL;
    if (code == ERR_EVIDENCE && c->unmet[0] != '\0')
        err_set(&err, code, "refused: %s (we sent none of format %s: no configured attester produces it)",
                err_advice_text(code), c->unmet);
    else if (code == ERR_CLOCK)
        err_set(&err, code, "refused: the node's own clock is or was wrong; run `enfilade network status`");
    else if (code == ERR_STORAGE)
        err_set(&err, code, "refused: the node's disk is full or failing; run `enfilade network status`");
    else
        err_set(&err, code, "refused: %s", err_advice_text(code));

    c->retry_after_ms = m->retry_after_ms;
    c->denied_secret = m->secret;
    end_warm(c);
    c->events->on_failed(c->arg, &err, true, m->denial_id);
}

static void on_working(struct client *c)
{
    conn_deadline(dial_conn(c->dial), ANSWER_MS, "waiting for the answer");
    if (c->events->on_working != NULL)
        c->events->on_working(c->arg);
}

static void on_message(void *arg, struct message *m)
{
    struct client *c = arg;
    if (m->type == MESSAGE_WORKING) {
        message_free(m);
        on_working(c);
        return;
    }

    alive(c, 0);
    if (!c->is_accepted && c->events->on_accepted != NULL)
        c->events->on_accepted(c->arg, uv_now(c->order.loop) - c->begun_ms);
    c->is_accepted = true;

    /* Any other answer means that the node has used the nonce or refused it. */
    if (m->type != MESSAGE_NONCE && m->type != MESSAGE_NEED_DOCUMENTS && m->type != MESSAGE_BUSY)
        quote_member_spend(&c->member);

    switch (m->type) {
    case MESSAGE_NONCE: /* conn has stored it */
        break;
    case MESSAGE_CHALLENGE:
        on_challenge(c, &m->challenge);
        break;
    case MESSAGE_NEED_DOCUMENTS:
        on_need_documents(c, &m->need_documents);
        break;
    case MESSAGE_BUSY: /* a new handshake would cost a busy node more than half a visit */
        end_warm(c);
        c->events->on_busy(c->arg, m->busy.retry_after_ms);
        break;
    case MESSAGE_DENY:
        on_deny(c, &m->deny);
        break;
    case MESSAGE_PENDING:
        end_warm(c);
        c->events->on_pending(c->arg);
        break;
    case MESSAGE_RELEASE:
        end_warm(c);
        c->events->on_release(c->arg, &m->release);
        break;
    default:
        fail_with(c, ERR_ORDER, "a message out of order");
    }

    message_free(m);
}

static bool allowed(void *arg, enum message_type type)
{
    const struct client *c = arg;
    bool has_attested = c->state == SENT || c->state == ATTESTED;
    switch (type) {
    case MESSAGE_NONCE:
        return c->state == SENT && !c->is_accepted;
    case MESSAGE_WORKING:
        return c->state == BEGUN || has_attested;
    case MESSAGE_CHALLENGE:
    case MESSAGE_NEED_DOCUMENTS:
        return c->state == BEGUN || c->state == SENT;
    case MESSAGE_RELEASE:
        return has_attested;
    case MESSAGE_PENDING:
        return has_attested && c->order.approval_wait != NULL;
    case MESSAGE_BUSY:
    case MESSAGE_DENY:
        return c->state == BEGUN || c->state == QUOTING || has_attested;
    default:
        return false;
    }
}

static void client_release(struct client *c)
{
    tls_context_unref(c->tls);
    free(c->node.identity.der);
    free(c->node.addresses);
    free(c);
}

static const struct dial_events dial_events;

static int dial_node(struct client *c, struct err *err)
{
    struct dial_target to = {.node = &c->node, .source = c->order.source, .pool = c->order.pool};
    if (client_awaits_evidence(c))
        alive(c, 0); /* from here on, the time is the node's again */
    c->state = DIALING;
    drop_quote(c); /* for the connection that was lost */
    c->is_accepted = false;
    c->was_connected = false;

    TRY(dial_start(c->order.loop, c->tls, &to, &dial_events, c, &c->dial, err));
    if (!dial_was_warm(c->dial))
        c->dials++;
    if (c->order.quotes != NULL)
        quote_member_join(&c->member, c->order.quotes);
    return 0;
}

/* If the connection is lost after Attest, the node may have logged a grant, and will repeat its answer. A kept
 * connection may have been closed long ago, which says nothing about the node. Nor does the loss of one that was idle
 * because our attester is slow. In these cases the client dials again. */
static void on_close(void *arg, const struct err *why)
{
    struct client *c = arg;
    struct err copy = *why;
    const uint64_t waited_ms = client_awaits_evidence(c) ? uv_now(c->order.loop) - c->asked_ms : 0;
    if (waited_ms >= CLIENT_EVIDENCE_MS && c->order.quoter != NULL) {
        quoter_explain_silence(c->order.quoter, waited_ms, &copy);
        fail_evidence(c, &copy);
        return;
    }

    bool has_attested = c->state == ATTESTED || (c->state == SENT && why->code != ERR_TLS);
    bool may_help = (has_attested || dial_was_warm(c->dial) || waited_ms >= IDLE_MS) && why->code != ERR_IDENTITY;

    c->was_turned_away = dial_was_turned_away(c->dial);
    c->lookup_ms = client_lookup_ms(c);
    dial_close(c->dial);
    c->dial = NULL;

    if (may_help && c->dials < CLIENT_DIALS_MAX && dial_node(c, &copy) == 0)
        return;
    fail(c, &copy);
}

static const struct dial_events dial_events = {
    .on_ready = on_ready, .on_message = on_message, .on_close = on_close, .allowed = allowed};

static int copy_node(struct client *c, const struct roster_node *from)
{
    memcpy(c->node.name, from->name, sizeof(c->node.name));
    c->node.identity.der = malloc(from->identity.len);
    c->node.addresses = calloc(from->address_count, sizeof(*from->addresses));
    if (c->node.identity.der == NULL || c->node.addresses == NULL)
        return ERR_NOMEM;

    memcpy(c->node.identity.der, from->identity.der, from->identity.len);
    c->node.identity.len = from->identity.len;
    memcpy(c->node.addresses, from->addresses, from->address_count * sizeof(*from->addresses));
    c->node.address_count = from->address_count;
    return 0;
}

static void describe_member(struct client *c, const struct client_order *order)
{
    const struct msg_begin *b = &order->begin->begin;
    struct quote_member *m = &c->member;
    *m = (struct quote_member){
        .fields = {.node = b->node, .stage = b->stage, .slot = b->slot}, .done = on_shared_quote, .arg = c};

    memcpy(m->fields.sid, order->sid, HASH_LEN);
    memcpy(m->fields.prevhash, order->prevhash, HASH_LEN);
    ec_point_spki_hash(order->node->kem, m->fields.kem_hash);
    tls_own_leaf_hash(order->tls, m->fields.client_leaf_hash);
    needed_evidence_order(order->factors, order->pin, &m->wants);
}

int client_start(const struct client_order *order, const struct client_events *events, void *arg, struct client **ret,
                 struct err *err)
{
    struct client *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return err_nomem(err);

    c->order = *order;
    c->order.node = NULL;
    c->events = events;
    c->arg = arg;
    c->tls = tls_context_ref(order->tls);
    describe_member(c, order);

    int rc = copy_node(c, order->node);
    if (rc != 0)
        err_set(err, rc, "out of memory");
    else
        rc = dial_node(c, err);
    if (rc != 0) {
        client_release(c);
        return rc;
    }

    *ret = c;
    return 0;
}

void client_free(struct client *c)
{
    if (c == NULL)
        return;
    end(c);
    client_release(c);
}

const char *client_awaits(const struct client *c)
{
    static const char quoting[] = "waiting for the local TPM or other attester, which has not answered";
    static const char *const words[] = {[DIALING] = "no connection yet",
                                        [PREPARING] = quoting,
                                        [SENT] = "connected, but has not answered",
                                        [BEGUN] = "connected, but has not answered",
                                        [QUOTING] = quoting,
                                        [ATTESTED] = "got our evidence, but has not answered",
                                        [OVER] = "over"};
    if (dial_is_resolving(c->dial))
        return DIAL_RESOLVING_TEXT;
    return words[c->state == SENT && c->is_accepted ? ATTESTED : c->state];
}

bool client_awaits_evidence(const struct client *c)
{
    return c != NULL && (c->state == PREPARING || c->state == QUOTING);
}

uint64_t client_lookup_ms(const struct client *c)
{
    return c->lookup_ms + dial_lookup_ms(c->dial);
}

uint64_t client_round_trip_ms(const struct client *c)
{
    const struct conn *conn = c->dial != NULL ? dial_conn(c->dial) : NULL;
    return conn != NULL ? conn_round_trip_ms(conn) : 0;
}

bool client_was_connected(const struct client *c)
{
    return c->was_connected;
}

bool client_was_turned_away(const struct client *c)
{
    return c->was_turned_away;
}

uint64_t client_denied_secret(const struct client *c)
{
    return c->denied_secret;
}

uint64_t client_retry_after_ms(const struct client *c)
{
    return c->retry_after_ms;
}
