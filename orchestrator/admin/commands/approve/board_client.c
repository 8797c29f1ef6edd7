/* board_client: one connection for each node, on which we send Watch, receive Boards, and make occasional requests. */
#include "orchestrator/admin/commands/approve/board_client.h"
#include "common/base/cleanup.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/base/loop.h"
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PASS_MS (12 * HOUR_MS)
#define PASS_RENEW_MS 600000u /* renew the pass this long before it expires */
#define ANSWER_MS 8000u
#define SLOW_MS 1000u     /* then we print which nodes we wait for */
#define SILENCE_MS 60000u /* a node sends a message every 20 s */
#define SETTLE_MS 250u    /* time for the other members to report the same change */
#define INPUT_MS 100u
#define PAUSE_MIN_MS 500u
#define PAUSE_MAX_MS 15000u

static void answered(struct board_node *s)
{
    struct board_client *r = s->client;
    s->awaited = 0;
    r->is_asking = false;
    for (size_t i = 0; i < r->count; i++)
        r->is_asking = r->is_asking || r->nodes[i]->awaited != 0;
}

static void on_close(void *arg, const struct err *why)
{
    struct board_node *s = arg;
    s->why = *why; /* copy it first: it may be stored in the dial */
    dial_close(s->dial);
    s->dial = NULL;
    message_free(s->newer);
    s->newer = NULL;

    s->due_ms = loop_now_ms(s->client->loop) + s->pause_ms;
    s->pause_ms = min_u64(2 * s->pause_ms, PAUSE_MAX_MS);
    s->client->is_quiet = false;
    answered(s);
}

static void ask(struct board_node *s, const struct message *m, enum message_type answer)
{
    struct err err = {0};
    s->awaited = answer;
    s->client->is_asking = true;
    if (conn_send(dial_conn(s->dial), m, &err) != 0)
        on_close(s, &err);
}

static void on_ready(void *arg, struct conn *, const struct tls_peer *)
{
    struct board_node *s = arg;
    struct board_client *r = s->client;
    const struct message m = {
        .type = MESSAGE_WATCH,
        .watch = {BYTES_OF(r->user_key->signer.public), r->pass_ends_ms, signature_view(&r->pass)}};
    r->has_reached_node = true;
    ask(s, &m, MESSAGE_BOARD);
}

/* Offers the documents in the order that a shelf needs. It does so twice, because an intermediate version may make a
 * document acceptable that came before it. */
static void take_documents(struct board_node *s, const struct msg_documents *m)
{
    for (unsigned pass = 0; pass < 2; pass++)
        for (enum document_type type = DOCUMENT_ROOT; type != DOCUMENT_CHAIN; type = document_type_next(type))
            for (size_t i = 0; i < m->notes.count; i++) {
                struct document_claim claim;
                if (document_peek(m->notes.at[i].text, &claim, NULL) == 0 && claim.type == type)
                    (void)!depot_offer(s->client->depot, m->notes.at[i].text, s->node, NULL);
            }
    s->has_brought_parts = depot_parts_take(depot_shelf(s->client->depot), m);
}

static int code_of(uint64_t wire)
{
    return wire <= UINT32_MAX ? err_from_wire((unsigned)wire) : ERR_INTERNAL;
}

static void on_deny(struct board_node *s, int code)
{
    const char *text = err_advice_text(code);
    if (code == ERR_APPROVALS)
        text = "no active policy lists your key as an approver, and it may not watch as an auditor";
    else if (code == ERR_REVOKED)
        text = "your approver key, or the workload in your client.yaml, is revoked";
    else if (code == ERR_EXPIRED)
        text = s->awaited == MESSAGE_BOARD ? "its clock differs too much from this host's" : "your login has expired";

    struct err why = {0};
    err_set(&why, code, "%s", text);
    on_close(s, &why);
}

static void on_message(void *arg, struct message *m)
{
    struct board_node *s = arg;
    conn_deadline(dial_conn(s->dial), SILENCE_MS, "no answer for a minute");
    if (m->type == s->awaited)
        answered(s);

    if (m->type == MESSAGE_BOARD) {
        message_free(s->newer);
        s->newer = m;
        s->pause_ms = PAUSE_MIN_MS;
        s->client->is_quiet = false;
        return;
    }

    if (m->type == MESSAGE_DOCUMENTS)
        take_documents(s, &m->documents);
    else if (m->type == MESSAGE_DENY)
        on_deny(s, code_of(m->deny.code));
    else if (m->posted.code != 0)
        err_set(&s->why, code_of(m->posted.code), "%.*s", PRINTF_BYTES(m->posted.text));
    message_free(m);
}

static bool allowed(void *arg, enum message_type type)
{
    return type == MESSAGE_BOARD || type == MESSAGE_DENY || type == ((const struct board_node *)arg)->awaited;
}

static void print_awaited(const struct board_client *r)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->awaited != 0)
            (void)fprintf(stderr, "enfilade: waiting for %s\n", r->nodes[i]->node);
}

/* Waits for the outstanding answers, and closes the connections of nodes that are too slow. */
static void await_answers(struct board_client *r, bool reports_slow)
{
    struct err late = {0};
    uint64_t from_ms = loop_now_ms(r->loop);
    if (loop_run_while(r->loop, &r->is_asking, from_ms + SLOW_MS))
        return;

    if (reports_slow)
        print_awaited(r);
    if (loop_run_while(r->loop, &r->is_asking, from_ms + ANSWER_MS))
        return;

    err_set(&late, ERR_DEADLINE, "no answer in %u s", ANSWER_MS / 1000);
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->awaited != 0)
            on_close(r->nodes[i], &late);
}

/* ---- updating */

/* One signed pass authenticates the user at all nodes. It is useless without this process's TLS key. */
static int renew_pass(struct board_client *r, struct tls_context *tls, struct err *err)
{
    uint8_t key_hash[HASH_LEN];
    uint64_t ends_ms = (now_ms() + PASS_MS) / 1000 * 1000;
    if (r->pass_ends_ms > now_ms() + PASS_RENEW_MS)
        return 0;

    tls_own_key_hash(tls, key_hash);
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, APPROVAL_MAX);
    approval_pass(r->config->network, key_hash, ends_ms, &text);

    r->pass_ends_ms = 0;
    if (!buf_ok(&text))
        return err_nomem(err);
    TRY(user_key_sign(r->user_key, buf_view(&text), &r->pass, err));
    r->pass_ends_ms = ends_ms;
    return 0;
}

struct board_node *board_client_find(const struct board_client *r, const char *node)
{
    for (size_t i = 0; i < r->count; i++)
        if (str_equal(r->nodes[i]->node, node))
            return r->nodes[i];
    return NULL;
}

static struct board_node *node_for(struct board_client *r, const struct roster_node *node)
{
    struct board_node *s = board_client_find(r, node->name);
    if (s != NULL || r->count == BOARD_CLIENT_NODES_MAX)
        return s;

    s = alloc_zeroed(1, sizeof(*s));
    *s = (struct board_node){.client = r, .pause_ms = PAUSE_MIN_MS};
    memcpy(s->node, node->name, sizeof(s->node));
    r->nodes[r->count++] = s;
    return s;
}

static void dial_all(struct board_client *r, struct tls_context *tls, bool respects_backoff)
{
    static const struct dial_events events = {on_ready, on_message, on_close, allowed};
    const struct roster *roster = &shelf_roster(depot_shelf(r->depot))->roster;
    const struct document *status = shelf_last_status(depot_shelf(r->depot));
    for (size_t i = 0; i < roster->count; i++) {
        const struct dial_target to = {
            .node = &roster->nodes[i], .source = r->config->source, .proxy = r->config->proxy};
        bool is_revoked = status != NULL && status_revokes(status, REVOKED_NODE, bytes_str(to.node->name));
        if ((to.node->roles & NODE_HSM) == 0 || is_revoked)
            continue;

        struct board_node *s = node_for(r, to.node);
        struct err err = {0};
        if (s == NULL || s->dial != NULL || (respects_backoff && s->due_ms > loop_now_ms(r->loop)))
            continue;

        if (dial_start(r->loop, tls, &to, &events, s, &s->dial, &err) != 0) {
            on_close(s, &err);
            continue;
        }
        s->awaited = MESSAGE_BOARD;
        r->is_asking = true;
    }
}

static int explain_no_node(const struct board_client *r, struct err *err)
{
    const struct board_node *best = NULL;
    for (size_t i = 0; i < r->count; i++)
        if (best == NULL || err_exit(best->why.code) == EXIT_UNAVAILABLE || best->why.code == ERR_TLS)
            best = r->nodes[i];
    if (best == NULL)
        return err_set(err, ERR_UNAVAILABLE, "the roster has no HSM node");
    return err_set(err, best->why.code, "no node accepts your connection; %s: %s", best->node,
                   best->why.code == ERR_TLS ? "no active policy has approvers, or your certificate is refused"
                                             : best->why.text);
}

int board_client_update(struct board_client *r, bool respects_backoff, struct err *err)
{
    struct tls_context *tls = NULL;
    size_t connected = 0;

    loop_pause(r->loop, 1); /* handle what arrived while the user was deciding */
    TRY(depot_tls(r->depot, &tls, err));
    TRY(renew_pass(r, tls, err));
    dial_all(r, tls, respects_backoff);
    await_answers(r, !respects_backoff);

    for (size_t i = 0; i < r->count; i++) {
        struct board_node *s = r->nodes[i];
        if (s->newer != NULL || s->dial == NULL) {
            message_free(s->board);
            s->board = s->newer;
            s->newer = NULL;
        }
        connected += s->board != NULL;
    }

    r->is_quiet = true;
    if (connected == 0)
        return explain_no_node(r, err);
    return 0;
}

/* The input is polled, because libuv would make it non-blocking for every process that shares the terminal. */
void board_client_wait(struct board_client *r, int input_fd)
{
    uint64_t now = loop_now_ms(r->loop), until_ms = now + PAUSE_MAX_MS;
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->dial == NULL && r->nodes[i]->due_ms > now && r->nodes[i]->due_ms < until_ms)
            until_ms = r->nodes[i]->due_ms;

    struct pollfd input = {.fd = input_fd, .events = POLLIN};
    for (; now < until_ms && poll(&input, 1, 0) != 1; now = loop_now_ms(r->loop))
        if (loop_run_while(r->loop, &r->is_quiet, input_fd >= 0 ? now + INPUT_MS : until_ms)) {
            loop_pause(r->loop, SETTLE_MS);
            return;
        }
}

void board_client_close(struct board_client *r)
{
    for (size_t i = 0; i < r->count; i++) {
        dial_close(r->nodes[i]->dial);
        message_free(r->nodes[i]->board);
        message_free(r->nodes[i]->newer);
        free(r->nodes[i]);
    }
    r->count = 0;
}

/* ---- requests */

void board_client_fetch(struct board_node *s, struct msg_document_want *wants, size_t count)
{
    const struct message m = {.type = MESSAGE_GET_DOCUMENTS, .get_documents.wants = {wants, count}};
    if (s->dial == NULL || count == 0)
        return;
    ask(s, &m, MESSAGE_DOCUMENTS);
    await_answers(s->client, true);
}

void board_client_fetch_parts(struct board_node *s, const struct depot_parts *needs)
{
    struct fetch_want missing[FETCH_WANTS_MAX];
    struct msg_document_want wants[FETCH_WANTS_MAX];
    do {
        size_t count = depot_parts_wants(needs, depot_shelf(s->client->depot), missing);
        for (size_t i = 0; i < count; i++)
            wants[i] =
                (struct msg_document_want){bytes_str(document_type_name(missing[i].type)), bytes_str(missing[i].name),
                                           missing[i].by_hash ? BYTES_OF(missing[i].hash) : BYTES_NONE};
        s->has_brought_parts = false;
        board_client_fetch(s, wants, count);
    } while (s->has_brought_parts);
}

size_t board_client_post(struct board_client *r, const struct approval *a, struct board_node *const *to, size_t count)
{
    CLEANUP(buf_done) struct buf note;
    size_t taken = 0;
    buf_init(&note, APPROVAL_MAX);
    approval_note(a, &note);
    const struct message m = {.type = MESSAGE_POST, .post = {buf_view(&note)}};

    for (size_t i = 0; i < count; i++)
        if (to[i]->dial != NULL) {
            to[i]->why = (struct err){0};
            ask(to[i], &m, MESSAGE_POSTED);
        }

    await_answers(r, true);
    for (size_t i = 0; i < count; i++)
        taken += to[i]->why.code == 0;
    return taken;
}
