/* collateral_poll: polls each server in turn, over one connection at a time.
 *
 *   idle ──▶ listing ──▶ getting ──▶ storing      an empty page ends the call
 *            next page ◀─ next batch ◀──┘ */
#include "node/collateral/collateral_poll.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/collateral/collateral_builds.h"
#include "common/collateral/collateral_expiry.h"
#include "common/collateral/collateral_issuers.h"
#include "common/dial/dial_ask.h"
#include "common/documents/shelf_revision.h"
#include "node/documents/log_once.h"
#include "node/documents/updater_plan.h"
#include <stdlib.h>
#include <string.h>

#define SERVER_MS 60000u /* limits the time for one server, even if it has more to offer */

struct collateral_poll {
    struct collateral_batch_queue *to;
    const struct node *node;
    uv_loop_t *loop;
    bool is_calling;
    bool is_refilling;          /* a configuration server that started without items, until a round has brought some */
    uint64_t next_ms;           /* monotonic time of the next round */
    uint64_t needless_revision; /* the last shelf_revision at which no policy needed collateral */
    size_t tried;               /* servers in this round */
    /* for each server, the digest of its set when it last had nothing new */
    uint8_t known_digests[UPDATER_TRIES_MAX][HASH_LEN];
    struct log_once logged;
    struct call {
        name_text server;
        struct dial_ask ask;
        uint64_t began_ms;
        struct message *page;
        size_t next_label, asked, taken;
        uint8_t digest[HASH_LEN]; /* of the first page */
        bool lacks_policy;        /* it skipped a signed item that a later policy may name */
        struct err why;           /* why the transfer has failed */
        struct err refusal;       /* the first item that was not accepted */
    } call;
};

static void log_failure(struct collateral_poll *r, const struct err *why)
{
    if (why->code != 0 && log_once_is_new_failure(&r->logged, r->call.server, why->code))
        log_warn("cannot fetch collateral from %s: %s; retrying periodically", r->call.server, why->text);
}

static bool has_failed(const struct call *c)
{
    return c->why.code != 0 || c->refusal.code != 0;
}

static void end_call(struct collateral_poll *r)
{
    struct call *c = &r->call;
    if (c->taken > 0)
        log_info("%zu new items of collateral from %s", c->taken, c->server);
    if (!has_failed(c))
        log_once_forget(&r->logged, c->server);
    log_failure(r, &c->refusal);
    log_failure(r, &c->why);

    dial_ask_close(&c->ask);
    message_free(c->page);
    *c = (struct call){.page = NULL};
    r->is_calling = false;
    r->tried++;
}

/* ---- requests */

static void ask(struct collateral_poll *r, const struct message *m, enum message_type expected)
{
    struct call *c = &r->call;
    const uint64_t spent_ms = clock_monotonic_ms(&r->node->clock) - c->began_ms;
    int rc;
    if (spent_ms < SERVER_MS)
        rc = dial_ask(&c->ask, m, expected, SERVER_MS - (unsigned)spent_ms, &c->why);
    else
        rc = err_set(&c->why, ERR_DEADLINE, "the transfer did not finish within a minute");

    if (rc != 0)
        end_call(r);
}

static void ask_page(struct collateral_poll *r, struct bytes after)
{
    const struct message m = {.type = MESSAGE_COLLATERAL_LIST_GET,
                              .collateral_list_get = {after, BYTES_OF(r->known_digests[r->tried])}};
    ask(r, &m, MESSAGE_COLLATERAL_LIST);
}

/* An expired item is skipped permanently, so this uses only a time that the status confirms. */
static bool is_wanted(const struct node *n, const struct msg_collateral_label *m, bool *lacks_policy)
{
    struct collateral_label label = {"", m->serial, m->issued_ms, m->expires_ms};
    uint64_t passed_ms = 0;
    if (m->name.len == 0 || m->name.len > NAME_MAX_LEN || m->size == 0 || m->size > COLLATERAL_ITEM_MAX)
        return false;

    memcpy(label.name, m->name.p, m->name.len);
    (void)!node_stamp(n, &passed_ms, NULL); /* after an error too, it gives a time that has passed */
    if (m->expires_ms <= passed_ms || !collateral_set_lacks(n->stock, &label))
        return false;

    int rc = collateral_builds_check(n->shelf, n->stock, label.name, NULL);
    if (rc == 0)
        rc = collateral_issuers_check(n->shelf, label.name, NULL);
    *lacks_policy |= rc == ERR_POLICY;
    return rc == 0;
}

static void ask_next(struct collateral_poll *r)
{
    struct call *c = &r->call;
    const struct msg_collateral_list *page = &c->page->collateral_list;
    struct msg_collateral_name names[COLLATERAL_BATCH_MAX];
    uint64_t bytes = 0;
    c->asked = 0;
    while (c->next_label < page->labels.count && c->asked < COLLATERAL_BATCH_MAX && bytes < COLLATERAL_BATCH_BYTES) {
        const struct msg_collateral_label *label = &page->labels.at[c->next_label++];
        if (!is_wanted(r->node, label, &c->lacks_policy))
            continue;
        names[c->asked++].name = label->name;
        bytes += label->size;
    }

    if (c->asked > 0)
        ask(r, &(struct message){.type = MESSAGE_COLLATERAL_GET, .collateral_get = {{names, c->asked}}},
            MESSAGE_COLLATERAL);
    else
        ask_page(r, page->labels.at[page->labels.count - 1].name);
}

/* ---- responses */

static void on_stored(void *arg, const struct msg_collateral_taken *taken)
{
    struct collateral_poll *r = arg;
    struct call *c = &r->call;
    for (size_t i = 0; i < taken->outcomes.count; i++) {
        const struct msg_collateral_outcome *o = &taken->outcomes.at[i];
        c->taken += o->is_new;
        if (o->code != 0 && c->refusal.code == 0)
            (void)err_set(&c->refusal, err_from_wire((unsigned)o->code), "an item was not accepted: %.*s",
                          PRINTF_BYTES(o->text));
    }

    if (c->ask.dial != NULL)
        ask_next(r);
    else
        end_call(r);
}

static void on_items(struct collateral_poll *r, struct message *m)
{
    if (m->collateral.items.count < r->call.asked)
        (void)err_set(&r->call.why, ERR_NOT_FOUND, "it sent fewer items than it had listed");
    int rc = collateral_batch_start(r->to, &m->collateral, NULL, on_stored, r);
    message_free(m);

    if (rc == 0)
        return;
    (void)err_set(&r->call.why, rc, "this node is too busy to verify it");
    end_call(r);
}

static void on_page(struct collateral_poll *r, struct message *m)
{
    struct call *c = &r->call;
    if (c->page == NULL && m->collateral_list.digest.len == HASH_LEN)
        memcpy(c->digest, m->collateral_list.digest.p, HASH_LEN);

    message_free(c->page);
    c->page = m;
    c->next_label = 0;
    if (m->collateral_list.labels.count > 0) {
        ask_next(r);
        return;
    }

    if (!has_failed(c) && !c->lacks_policy)
        memcpy(r->known_digests[r->tried], c->digest, HASH_LEN);
    end_call(r);
}

static void on_answer(void *arg, struct message *m, const struct err *why)
{
    struct collateral_poll *r = arg;
    if (m == NULL) {
        r->call.why = *why;
        end_call(r);
    } else if (m->type == MESSAGE_COLLATERAL) {
        on_items(r, m);
    } else {
        on_page(r, m);
    }
}

static int call(struct collateral_poll *r, const struct leaf *l, const struct roster_node *server)
{
    struct call *c = &r->call;
    struct tls_context *tls = NULL;

    memcpy(c->server, server->name, sizeof(c->server));
    c->began_ms = clock_monotonic_ms(&r->node->clock);
    c->ask = (struct dial_ask){.on_answer = on_answer, .arg = r};
    r->is_calling = true;

    TRY(tls_context_toward(leaf_context(l), BYTES(server->identity.der, server->identity.len), &tls, &c->why));
    int rc = dial_ask_open(&c->ask, r->loop, tls, &(struct dial_target){.node = server}, &c->why);
    tls_context_unref(tls);
    if (rc == 0)
        ask_page(r, BYTES_NONE);
    return rc;
}

/* ---- rounds */

static void note_missing(void *arg, const struct expiry_item *i, enum expiry_step)
{
    if (str_equal(i->type, EXPIRY_COLLATERAL_MISSING))
        *(enum updater_plan_status *)arg = UPDATER_STATUS_EXPIRED;
}

/* The only configuration server may have lost its store, and its backups need the items. */
static bool asks_hsm_nodes(const struct collateral_poll *r)
{
    const struct node *n = r->node;
    return r->is_refilling && !n->is_catching_up && shelf_last_status(n->shelf) != NULL;
}

static void end_round(struct collateral_poll *r)
{
    const struct node *n = r->node;
    enum updater_plan_status urgency = UPDATER_STATUS_VALID;
    uint16_t jitter = 0;
    (void)!n->rng.fill(n->rng.arg, (uint8_t *)&jitter, sizeof(jitter));
    collateral_expiry_each(n->shelf, n->stock, clock_now_ms(&n->clock), note_missing, &urgency);

    if (asks_hsm_nodes(r) && collateral_set_count(n->stock) > 0)
        r->is_refilling = false;
    r->tried = 0;
    r->next_ms = clock_monotonic_ms(&r->node->clock) + updater_plan_pause_ms(urgency, jitter);
}

void collateral_poll_tick(struct collateral_poll *r, const struct leaf *l)
{
    const struct node *n = r->node;
    if (r->is_calling || l == NULL || leaf_context(l) == NULL)
        return;
    if (clock_monotonic_ms(&n->clock) < r->next_ms || r->needless_revision == shelf_revision(n->shelf))
        return;
    if (!collateral_is_needed(n->shelf)) {
        r->needless_revision = shelf_revision(n->shelf);
        return;
    }

    const enum updater_plan_status reach = asks_hsm_nodes(r) ? UPDATER_STATUS_EXPIRED : UPDATER_STATUS_VALID;
    const struct roster_node *server = updater_plan_server(n->shelf, n->config->name, reach, 0, r->tried);
    if (server == NULL)
        end_round(r);
    else if (call(r, l, server) != 0)
        end_call(r);
}

int collateral_poll_new(struct collateral_batch_queue *to, uv_loop_t *loop, struct collateral_poll **ret)
{
    struct collateral_poll *r = malloc(sizeof(*r));
    if (r == NULL)
        return ERR_NOMEM;
    *r = (struct collateral_poll){.to = to, .node = to->node, .loop = loop};
    r->is_refilling = !to->node->config->hsm && collateral_set_count(to->node->stock) == 0;
    *ret = r;
    return 0;
}

void collateral_poll_stop(struct collateral_poll *r)
{
    dial_ask_close(&r->call.ask);
}

void collateral_poll_free(struct collateral_poll *r)
{
    if (r != NULL)
        message_free(r->call.page);
    free(r);
}
