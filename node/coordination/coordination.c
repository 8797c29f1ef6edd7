/* coordination: runs each request as one transaction on the store thread, and answers after the commit. */
#include "node/coordination/coordination.h"
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/minmax.h"
#include "common/documents/secret_state.h"
#include "node/coordination/item_store.h"
#include "node/coordination/lease.h"
#include "node/coordination/reservation.h"
#include <stdlib.h>
#include <string.h>

/* Grants share the store thread, so only a few of these requests may be ahead of them. Each more trusted kind of
 * caller has further places, so that the others cannot lock it out. */
#define JOBS_MAX 16u
#define FURTHER_JOBS 8u
#define JOIN_WARNING_PERCENT 75u

struct coordination {
    struct item_summary items;
    struct lease lease;
    unsigned job_count;
    uint64_t join_percent;
    struct join_index joins; /* belongs to the store thread */
};

struct job {
    struct worker_job job; /* first, so that the callbacks can cast it */
    struct node *node;
    const struct caller *who;
    const struct message *request;
    caller_reply reply;
    void *arg;
    uint64_t now_ms;
    bool may_delete; /* node_may_delete; otherwise an expired item is only hidden */
    struct reservation reservation;
    bool has_expired_items;

    int rc;
    int refusal; /* an error that has left the transaction usable, so that it was committed all the same */
    struct err err;
    uint64_t join_percent;
    uint64_t highest;
    struct message *page;
    bool has_summary;
    struct item_summary summary;
};

/* ---- on the store thread */

/* Any owner can invite a key, which could otherwise take all the numbers that a new status key may reserve. */
static int check_next_root(const struct job *j, struct store_txn *t)
{
    const struct reservation *r = &j->reservation;
    struct item_account account;
    if (r->kind != RESERVATION_NEXT_ROOT || r->version <= r->held + RESERVATION_NEXT_ROOT_WINDOW / 2)
        return 0;

    TRY(item_store_find_account(t, j->who, &account));
    return account.pool >= ITEM_POOL_ROLES ? 0 : ERR_FULL;
}

static int summarize(struct job *j, struct store_txn *t)
{
    buf_done(&j->summary.readers);
    const int rc = item_store_summarize(t, &j->node->coordination->joins, j->now_ms, &j->summary);
    j->has_summary = rc == 0;
    return rc;
}

static int delete_expired(struct job *j, struct store_txn *t)
{
    j->node->coordination->joins.is_current = false;
    TRY(item_store_delete_expired(t, j->now_ms));
    return summarize(j, t);
}

static int put_item(struct job *j, struct store_txn *t)
{
    const struct msg_item *item = &j->request->item_put.item;
    struct join_index *joins = &j->node->coordination->joins;
    const int rc = item_store_put(t, joins, j->who, item, j->now_ms, &j->err);
    if ((rc != ERR_QUOTA && rc != ERR_FULL) || !j->who->has_key)
        return rc;

    /* Hidden items must not use up the room. Those of anonymous senders are evicted without this scan. */
    j->err = (struct err){.code = 0};
    TRY(delete_expired(j, t));
    return item_store_put(t, joins, j->who, item, j->now_ms, &j->err);
}

static int execute(struct job *j, struct store_txn *t)
{
    const struct message *m = j->request;
    if (m->type == MESSAGE_RESERVE) {
        TRY(check_next_root(j, t));
        return reservation_grant(t, &j->reservation, &j->highest, &j->err);
    }

    struct join_index *joins = &j->node->coordination->joins;
    if (j->has_expired_items && j->may_delete)
        TRY(delete_expired(j, t));
    else if (j->has_expired_items || !joins->is_current)
        TRY(summarize(j, t));

    if (m->type == MESSAGE_ITEMS_GET)
        return item_store_list(t, j->who, &m->items_get, j->now_ms, &j->page, &j->err);
    if (m->type == MESSAGE_ITEM_PUT)
        TRY(put_item(j, t));
    else
        TRY(item_store_delete(t, j->who, &m->item_delete, &j->err));
    return m->type == MESSAGE_ITEM_DELETE || !joins->is_current ? summarize(j, t) : 0;
}

static uint64_t percent_of(const struct join_index *joins)
{
    return max_u64(100 * joins->used.count / ANONYMOUS_ITEMS_MAX, 100 * joins->used.len / ANONYMOUS_BYTES_MAX);
}

static void run(struct worker_job *job)
{
    struct job *j = (struct job *)job;
    struct store_txn *t = NULL;
    bool writes = j->request->type != MESSAGE_ITEMS_GET || j->has_expired_items;

    j->rc = store_begin(j->node->store, writes, &t, &j->err);
    if (j->rc == 0)
        j->rc = execute(j, t);

    /* The index already reflects what was deleted before a refusal, and building it again would cost a scan. */
    if (t != NULL && j->request->type != MESSAGE_RESERVE && !store_is_dead(t)) {
        j->refusal = j->rc;
        j->rc = 0;
    }

    j->rc = store_finish(t, j->rc, writes, &j->err);

    struct join_index *joins = &j->node->coordination->joins;
    if (j->rc != 0 && j->request->type != MESSAGE_RESERVE)
        joins->is_current = false;
    j->join_percent = percent_of(joins);
}

/* ---- on the loop */

static void reply_reserved(caller_reply reply, void *arg, int rc, uint64_t highest)
{
    reply(arg, &(struct message){.type = MESSAGE_RESERVED, .reserved = {err_wire(rc), highest}}, NULL);
}

static void answer(struct job *j)
{
    if (j->rc == ERR_STORAGE && j->who->has_key && j->err.code != 0)
        log_warn("cannot store a reservation or pending item: %s", j->err.text);
    if (j->rc != 0 && (j->err.code != j->rc || j->rc == ERR_STORAGE)) /* the store's texts name local paths */
        (void)err_plain(&j->err, j->rc);

    struct message posted = {.type = MESSAGE_POSTED, .posted = {err_wire(j->rc), bytes_str(j->err.text)}};
    if (j->request->type == MESSAGE_RESERVE)
        reply_reserved(j->reply, j->arg, j->rc, j->highest);
    else if (j->request->type != MESSAGE_ITEMS_GET)
        j->reply(j->arg, &posted, NULL);
    else if (j->rc != 0)
        j->reply(j->arg, NULL, &j->err);
    else
        j->reply(j->arg, j->page, NULL);
}

/* An anonymous sender's item does not renew the summary, so its expiry is noticed by a later scan. */
static void note_joins(struct coordination *c, const struct job *j)
{
    if (j->request->type == MESSAGE_ITEM_PUT && !j->has_summary)
        c->items.first_expiry_ms = min_u64(c->items.first_expiry_ms, j->now_ms + ITEM_SWEEP_MS);

    if (c->join_percent < JOIN_WARNING_PERCENT && j->join_percent >= JOIN_WARNING_PERCENT)
        log_warn("the table of requests to join is filling up; the latest came from %s", j->who->address_text);
    c->join_percent = j->join_percent;
}

static void on_done(struct worker_job *job, bool cancelled)
{
    struct job *j = (struct job *)job;
    struct coordination *c = j->node->coordination;
    c->job_count--;
    if (cancelled)
        j->rc = ERR_UNAVAILABLE;

    if (j->rc == 0 && j->has_summary) {
        buf_done(&c->items.readers);
        c->items = j->summary;
    } else if (j->has_summary) {
        buf_done(&j->summary.readers);
    }

    if (j->rc == 0) {
        note_joins(c, j);
        j->rc = j->refusal;
    }

    answer(j);
    message_free(j->page);
    free(j);
}

static unsigned places_for(const struct caller *who)
{
    unsigned trust = who->has_key ? 1 : 0;
    if ((who->rights & LOGIN_PUBLISH) != 0)
        trust = (who->rights & LOGIN_ROLE) != 0 ? 3 : 2;
    return JOBS_MAX + trust * FURTHER_JOBS;
}

static int submit(const struct job *prepared)
{
    struct coordination *c = prepared->node->coordination;
    if (c->job_count >= places_for(prepared->who))
        return ERR_BUSY;

    struct job *j = malloc(sizeof(*j));
    if (j == NULL)
        return ERR_NOMEM;

    *j = *prepared;
    j->job = (struct worker_job){.run = run, .done = on_done};
    j->now_ms = node_believed_ms(j->node);
    j->may_delete = node_may_delete(j->node, NODE_STEADY_MS_MAX);
    j->has_expired_items = c->items.first_expiry_ms <= j->now_ms;

    if (worker_submit(j->node->store_thread, &j->job) != 0) {
        free(j);
        return ERR_BUSY;
    }
    c->job_count++;
    return 0;
}

static void answer_lease(const struct job *j)
{
    struct node *n = j->node;
    struct lease *l = &n->coordination->lease;
    uint64_t now_ms = clock_monotonic_ms(&n->clock);
    int rc = ERR_UNAVAILABLE;
    if (!n->is_catching_up)
        rc = lease_request(l, shelf_root(n->shelf), j->who, &j->request->lease, now_ms);

    struct message m = {.type = MESSAGE_LEASED, .leased.code = err_wire(rc)};
    if (rc != ERR_IDENTITY && lease_is_held(l, shelf_root(n->shelf), now_ms)) {
        m.leased.name = bytes_str(l->name);
        m.leased.left_ms = l->until_ms - now_ms;
    }
    j->reply(j->arg, &m, NULL);
}

static int start_reservation(struct job *j)
{
    const struct node *n = j->node;
    int rc = ERR_UNAVAILABLE;
    if (!n->is_catching_up)
        rc = reservation_prepare(n->shelf, j->who, &j->request->reserve, &j->reservation);
    if (rc == 0 && j->reservation.kind == RESERVATION_SECRET)
        rc = secret_state_check_number(j->reservation.version, node_believed_ms(n), NULL);

    if (rc == 0)
        return submit(j);
    reply_reserved(j->reply, j->arg, rc, 0);
    return 0;
}

int coordination_handle(struct node *n, const struct caller *who, const struct message *m, caller_reply reply,
                        void *arg)
{
    struct job j = {.node = n, .who = who, .request = m, .reply = reply, .arg = arg};
    if (n->coordination == NULL)
        return ERR_UNAVAILABLE;

    switch (m->type) {
    case MESSAGE_LEASE:
        answer_lease(&j);
        return 0;
    case MESSAGE_RESERVE:
        return start_reservation(&j);
    case MESSAGE_ITEM_PUT:
    case MESSAGE_ITEMS_GET:
    case MESSAGE_ITEM_DELETE:
        return submit(&j);
    default:
        return ERR_ORDER;
    }
}

bool coordination_is_invited(const struct node *n, const uint8_t key[ED25519_PUBLIC_LEN],
                             bool (*may_invite)(const void *arg, const uint8_t *key), const void *arg)
{
    return n->coordination != NULL &&
           item_store_has_reader(&n->coordination->items, key, clock_now_ms(&n->clock), may_invite, arg);
}

uint64_t coordination_join_percent(const struct node *n)
{
    return n->coordination != NULL ? n->coordination->join_percent : 0;
}

uint64_t coordination_change_age_ms(const struct node *n)
{
    if (n->coordination == NULL)
        return 0;

    const uint64_t now_ms = clock_now_ms(&n->clock);
    return now_ms - min_u64(now_ms, n->coordination->items.oldest_change_ms);
}

void coordination_items_digest(const struct node *n, uint8_t ret[HASH_LEN])
{
    memset(ret, 0, HASH_LEN);
    if (n->coordination != NULL)
        memcpy(ret, n->coordination->items.digest, HASH_LEN);
}

const char *coordination_signer(const struct node *n)
{
    const struct coordination *c = n->coordination;
    return c != NULL && lease_is_held(&c->lease, shelf_root(n->shelf), clock_monotonic_ms(&n->clock)) ? c->lease.name
                                                                                                      : "";
}

static int read_items(const struct node *n, struct coordination *c, struct err *err)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    TRY(store_begin(n->store, false, &t, err));
    int rc = item_store_summarize(t, &c->joins, 0, &c->items);
    c->join_percent = percent_of(&c->joins);
    if (rc != 0)
        return err_set(err, rc, "cannot read the pending items: %s", err_advice_text(rc));
    return 0;
}

int coordination_open(struct node *n, struct err *err)
{
    struct coordination *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return err_nomem(err);

    n->coordination = c;
    const int rc = read_items(n, c, err);
    if (rc != 0)
        coordination_close(n);
    return rc;
}

void coordination_close(struct node *n)
{
    if (n->coordination == NULL)
        return;
    buf_done(&n->coordination->items.readers);
    join_index_clear(&n->coordination->joins);
    free(n->coordination);
    n->coordination = NULL;
}
