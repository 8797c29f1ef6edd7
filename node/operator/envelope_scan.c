/* envelope_scan: the cards of the archive, a portion at a time, so that neither a worker nor the store is held for
 * long.
 *
 *   reading ──┬── deleting ──┬── reading …     until the cards are at their end
 *   a worker  │ store thread │
 *             └──────────────┘ */
#include "node/operator/envelope_scan.h"
#include "common/base/log.h"
#include "common/documents/expiry.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_archive.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PORTION 2048u /* cards: some milliseconds */
#define DEAD_MAX 64u  /* in one commit, behind which grants wait */
#define CARDS_PER_REST_TICK 20000u
#define FAILED_REST_TICKS 60u
#define SUMMARY_PERIOD_MS 600000u /* the steps of expiry are days */
#define SMALL_MS 86400000u

struct envelope_scan {
    struct worker_job job;
    const struct node *node;
    bool is_partial; /* the shelf was, at the beginning */
    struct document *status;
    struct margins_context *judge;
    struct envelope_store_cursor place;
    struct store_txn *txn; /* while a portion is read */
    size_t seen_count, portion_count;
    struct err err;
    /* for the census */
    struct envelope_scanner *taker;
    struct envelope_summary envelope_summary;
    struct envelope_record dead[DEAD_MAX];
    size_t dead_count, deleted_count;
    /* for a question */
    struct margins *margins;
    envelope_scan_done done;
    void *arg;
};

static void envelope_scan_free(struct envelope_scan *s)
{
    margins_context_free(s->judge);
    document_unref(s->status);
    free(s->margins);
    free(s);
}

/* ---- in threads */

static bool on_card(void *arg, const struct envelope_record *c, enum envelope_rank rank)
{
    struct envelope_scan *s = arg;
    bool is_withdrawn = revoked_is_withdrawn(s->status, c->owner, c->id, c->generation);
    if (s->taker != NULL &&
        (is_withdrawn || (rank == ENVELOPE_RANK_RENEWED && c->expires_ms <= s->envelope_summary.now_ms)))
        s->dead[s->dead_count++] = *c;
    if (rank == ENVELOPE_RANK_NEWEST && !is_withdrawn) {
        envelope_summary_add(&s->envelope_summary, c);
        margins_add_record(s->judge, s->txn, c);
    }
    s->seen_count++;
    return ++s->portion_count < PORTION && s->dead_count < DEAD_MAX;
}

static bool is_source(const struct node_config *c)
{
    char path[PATH_MAX];
    return !c->hsm || (c->documents != NULL && snprintf(path, sizeof(path), "%s/envelopes", c->documents) < PATH_MAX &&
                       access(path, F_OK) == 0);
}

static void read_run(struct worker_job *job)
{
    struct envelope_scan *s = (struct envelope_scan *)job;
    if (s->seen_count == 0)
        s->envelope_summary.is_source = is_source(s->node->config);
    s->portion_count = 0;
    if (s->place.is_at_end || store_begin(s->node->store, false, &s->txn, &s->err) != 0)
        return;
    int rc = envelope_store_each(s->txn, &s->place, on_card, s);
    if (rc != 0)
        (void)err_set(&s->err, rc, "%s", err_advice_text(rc));
    store_abort(s->txn);
}

static void delete_run(struct worker_job *job)
{
    struct envelope_scan *s = (struct envelope_scan *)job;
    if (envelope_store_delete_records(s->node->store, s->dead, s->dead_count, &s->err) == 0)
        s->deleted_count += s->dead_count;
    s->dead_count = 0;
}

/* ---- on the loop */

static void end_census(struct envelope_scan *s)
{
    struct envelope_scanner *t = s->taker;
    t->is_taking = false;
    t->rest_ticks = s->err.code != 0 ? FAILED_REST_TICKS : (unsigned)(s->seen_count / CARDS_PER_REST_TICK);
    if (s->deleted_count > 0)
        log_info("%zu withdrawn or renewed envelopes are deleted from the store", s->deleted_count);
    if (s->err.code != 0) {
        memset(t->grounds, 0, sizeof(t->grounds));
        if (!s->node->draining)
            log_warn("the stored envelopes cannot be looked through: %s", s->err.text);
        return;
    }
    t->envelope_summary = s->envelope_summary;
    if (s->is_partial)
        t->node->envelope_summary = &t->envelope_summary;
}

static void on_job(struct worker_job *job, bool cancelled);

static int submit(struct envelope_scan *s)
{
    bool deletes = s->dead_count > 0;
    s->job = (struct worker_job){.run = deletes ? delete_run : read_run, .done = on_job};
    return worker_submit(deletes ? s->node->store_thread : s->node->workers, &s->job) == 0 ? 0 : ERR_BUSY;
}

static void on_job(struct worker_job *job, bool cancelled)
{
    struct envelope_scan *s = (struct envelope_scan *)job;
    bool has_more = s->err.code == 0 && (!s->place.is_at_end || s->dead_count > 0);
    if (has_more && !cancelled && !s->node->draining && submit(s) == 0)
        return;
    if (has_more)
        (void)err_set(&s->err, ERR_BUSY, "the node is too busy, or stops");
    if (s->taker != NULL)
        end_census(s);
    else
        s->done(s->arg, s->err.code == 0 ? &s->margins->message : NULL, s->err.code != 0 ? &s->err : NULL);
    envelope_scan_free(s);
}

static struct envelope_scan *envelope_scan_new(const struct node *n)
{
    struct envelope_scan *s = calloc(1, sizeof(*s));
    struct document *status = shelf_find(n->shelf, DOCUMENT_STATUS, BYTES_NONE);
    if (s == NULL)
        return NULL;
    s->node = n;
    s->is_partial = shelf_is_partial(n->shelf, DOCUMENT_ENVELOPE);
    s->status = status != NULL ? document_ref(status) : NULL;
    s->envelope_summary.now_ms = n->clock.now_ms(n->clock.arg);
    return s;
}

int envelope_scan_margins(const struct node *n, const struct mesh *mesh, const struct msg_margins_get *question,
                          envelope_scan_done done, void *arg)
{
    struct envelope_scan *s = envelope_scan_new(n);
    if (s == NULL)
        return ERR_NOMEM;
    s->done = done;
    s->arg = arg;
    s->margins = calloc(1, sizeof(*s->margins));
    int rc = s->margins != NULL ? margins_context_new(n, mesh, question, s->margins, NULL, &s->judge) : ERR_NOMEM;
    s->place.is_at_end = rc != 0 || !s->is_partial;
    if (rc == 0 && s->place.is_at_end)
        margins_add_shelf(s->judge, n->shelf);
    if (rc == 0 || rc == ERR_DOCUMENTS) { /* without documents the list is empty */
        s->margins->message.type = MESSAGE_MARGINS;
        rc = submit(s);
    }
    if (rc != 0)
        envelope_scan_free(s);
    return rc;
}

/* ---- when */

static uint64_t stored_bytes(const struct node *n)
{
    struct store_txn *t = NULL;
    uint64_t bytes = 0;
    if (store_begin(n->store, false, &t, NULL) == 0 && envelope_store_bytes(t, NULL, &bytes) != 0)
        bytes = 0;
    store_abort(t);
    return bytes;
}

/* All that the outcome depends on. Where the shelf holds everything, only the deleting matters. */
static void find_grounds(const struct node *n, const struct mesh *mesh, const struct document *roster,
                         const struct document *status, uint8_t ret[HASH_LEN])
{
    bool is_partial = shelf_is_partial(n->shelf, DOCUMENT_ENVELOPE);
    struct buf all;
    buf_init(&all, 4096);
    buf_put(&all, BYTES_OF(status->hash));
    buf_u64be(&all, n->clock.now_ms(n->clock.arg) / (is_partial ? SUMMARY_PERIOD_MS : SMALL_MS));
    if (is_partial) {
        buf_put(&all, BYTES_OF(roster->hash));
        buf_u64be(&all, stored_bytes(n));
    }
    for (size_t i = 0; is_partial && mesh != NULL && i < roster->roster.count; i++)
        buf_u8(&all, mesh_is_peer_down(mesh, roster->roster.nodes[i].name));
    sha256(buf_view(&all), ret);
    buf_done(&all);
}

void envelope_scan_tick(struct envelope_scanner *t, struct node *n, const struct mesh *mesh)
{
    const struct document *roster = shelf_find(n->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    const struct document *status = shelf_find(n->shelf, DOCUMENT_STATUS, BYTES_NONE);
    uint8_t grounds[HASH_LEN];
    if (t->is_taking || roster == NULL || status == NULL)
        return;
    if (t->rest_ticks > 0) {
        t->rest_ticks--;
        return;
    }
    find_grounds(n, mesh, roster, status, grounds);
    struct envelope_scan *s = memcmp(grounds, t->grounds, HASH_LEN) != 0 ? envelope_scan_new(n) : NULL;
    if (s == NULL)
        return;
    s->taker = t;
    t->node = n;
    t->is_taking =
        margins_context_new(n, mesh, NULL, NULL, &s->envelope_summary.least, &s->judge) == 0 && submit(s) == 0;
    if (t->is_taking)
        memcpy(t->grounds, grounds, HASH_LEN);
    else
        envelope_scan_free(s); /* with the next tick */
}
