/* envelope_monitor: decides when to scan, and what a scan does with each envelope. */
#include "node/operator/envelope_monitor.h"
#include "common/admission/rules.h"
#include "common/base/cleanup.h"
#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/team_lines.h"
#include "node/documents/record_store.h"
#include "node/operator/envelope_scan.h"
#include "node/operator/margins.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RECORDS_PER_PAUSE_TICK 20000u /* a longer scan is followed by a longer pause */
#define RECORDS_PER_TICK 200u         /* on average, in scans that only a few new envelopes cause */
#define PAUSE_TICKS_AFTER_ERROR 60u
#define SUMMARY_PERIOD_MS 600000u /* often enough, because the expiry warnings are days apart */
#define CLEANUP_PERIOD_MS DAY_MS  /* if the shelf holds all envelopes, a scan only deletes */

struct run {
    struct envelope_scan scan;
    struct envelope_monitor *monitor;
    bool is_shelf_partial; /* when the scan began */
    uint64_t steady_ms;    /* likewise: node_steady_ms */
    struct document *status;
    struct margins_context *margins;
    struct envelope_summary summary;
};

static void run_free(struct run *r)
{
    margins_context_free(r->margins);
    document_unref(r->status);
    free(r);
}

static bool receives_renewals(const struct node_config *c)
{
    char path[PATH_MAX];
    if (!c->hsm)
        return true;
    return c->documents != NULL && snprintf(path, sizeof(path), "%s/envelopes", c->documents) < PATH_MAX &&
           access(path, F_OK) == 0;
}

/* A writer renews nothing, so this keeps one more envelope of a version. It shows who has chosen the version's rules.
 */
static bool is_from_writer(struct store_txn *t, const struct envelope_record *record)
{
    static const char line[] = "\n" SIGNED_BY_LINE "writer ";
    struct bytes note;
    return envelope_store_note(t, record->hash, &note) == 0 && memmem(note.p, note.len, line, sizeof(line) - 1) != NULL;
}

static enum envelope_scan_action on_record(void *arg, struct store_txn *t, const struct envelope_record *record,
                                           enum envelope_rank rank)
{
    struct run *r = arg;
    if (r->scan.visited_count == 0) /* here, because it reads the disk */
        r->summary.receives_renewals = receives_renewals(r->scan.node->config);

    const bool has_expired = record->expires_ms <= r->summary.now_ms &&
                             r->steady_ms >= node_steady_needed_ms(record->expires_ms - record->issued_ms);
    if (rank == ENVELOPE_RANK_RENEWED && has_expired && !is_from_writer(t, record))
        return ENVELOPE_SCAN_DELETE;

    if (rank != ENVELOPE_RANK_RENEWED && record_store_is_current(t, r->status, record)) {
        envelope_summary_add(&r->summary, record);
        margins_add_record(r->margins, t, record);
    }
    return ENVELOPE_SCAN_CONTINUE;
}

static void on_scanned(void *arg, const struct err *err)
{
    struct run *r = arg;
    struct envelope_monitor *m = r->monitor;
    m->is_scanning = false;
    if (r->scan.deleted_count > 0)
        log_info("deleted %zu renewed envelopes from the store", r->scan.deleted_count);

    if (err == NULL) {
        m->pause_ticks = (unsigned)(r->scan.visited_count / RECORDS_PER_PAUSE_TICK);
        m->size_ticks = (unsigned)(r->scan.visited_count / RECORDS_PER_TICK);
        m->summary = r->summary;
        if (r->is_shelf_partial)
            m->node->envelope_summary = &m->summary;
    } else {
        m->pause_ticks = PAUSE_TICKS_AFTER_ERROR;
        memset(m->inputs_hash, 0, sizeof(m->inputs_hash));
        if (!m->node->draining)
            log_warn("cannot scan the stored envelopes: %s", err->text);
    }
    run_free(r);
}

static int start_scan(struct envelope_monitor *m, const struct mesh *mesh, struct document *status)
{
    const struct node *n = m->node;
    struct run *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return ERR_NOMEM;

    r->scan = (struct envelope_scan){
        .node = n, .portion = ENVELOPE_SCAN_PORTION, .visit = on_record, .done = on_scanned, .arg = r};
    r->monitor = m;
    r->is_shelf_partial = shelf_is_partial(n->shelf, DOCUMENT_ENVELOPE);
    r->steady_ms = node_steady_ms(n);
    r->status = document_ref(status);
    r->summary.now_ms = node_believed_ms(n);

    int rc = margins_context_new(n, mesh, NULL, NULL, &r->summary.least, &r->margins);
    if (rc == 0)
        rc = envelope_scan_start(&r->scan);
    if (rc != 0)
        run_free(r);
    return rc;
}

static uint64_t stored_bytes(const struct node *n)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    uint64_t bytes = 0;
    if (store_begin(n->store, false, &t, NULL) == 0 && envelope_store_bytes(t, NULL, &bytes) != 0)
        bytes = 0;
    return bytes;
}

/* A few new envelopes do not start a scan of many, so publishing costs the same in a large store as in a small one. */
static void follow_size(struct envelope_monitor *m, const struct node *n)
{
    uint64_t bytes = stored_bytes(n), margin = m->stored_bytes / 16;
    if (m->size_ticks == 0 || bytes > m->stored_bytes + margin || bytes < m->stored_bytes - margin)
        m->stored_bytes = bytes;
    else
        m->size_ticks--;
}

static int stop_at_withdrawal(void *, const struct withdrawal *)
{
    return ERR_REVOKED;
}

static void follow_withdrawals(struct envelope_monitor *m, const struct document *status)
{
    if (hash_equal(m->status_hash, status->hash))
        return;
    memcpy(m->status_hash, status->hash, HASH_LEN);
    memset(m->withdrawal_hashes, 0, sizeof(m->withdrawal_hashes));

    const struct status *s = &status->status;
    const struct revoked_visits search = {.withdrawal = stop_at_withdrawal};
    sha256(BYTES(s->withdrawals, s->withdrawal_count * sizeof(*s->withdrawals)), m->withdrawal_hashes[0]);
    if (status->parts != NULL && revoked_each_in_parts(status, NULL, &search, NULL) != 0)
        memcpy(m->withdrawal_hashes[1], status->parts->hash, HASH_LEN);
}

/* A policy's rules decide which members may serve together. */
static void put_policies(const struct status *s, struct buf *out)
{
    uint8_t all[HASH_LEN] = {0};
    for (const struct status_entry *e = s->documents; e < s->documents + s->document_count; e++)
        for (size_t i = 0; e->type == DOCUMENT_POLICY && i < HASH_LEN; i++)
            all[i] ^= e->hash[i];
    buf_put(out, BYTES_OF(all));
}

/* Most new statuses only name another inventory or revoke a workload, which changes no margin and no expiry. */
static void hash_inputs(const struct envelope_monitor *m, const struct mesh *mesh, const struct document *roster,
                        const struct document *status, uint8_t ret[HASH_LEN])
{
    const bool is_partial = shelf_is_partial(m->node->shelf, DOCUMENT_ENVELOPE);
    CLEANUP(buf_done) struct buf all;
    buf_init(&all, 4096);
    buf_u64be(&all, clock_now_ms(&m->node->clock) / (is_partial ? SUMMARY_PERIOD_MS : CLEANUP_PERIOD_MS));
    if (is_partial) {
        buf_put(&all, BYTES_OF(roster->hash));
        buf_put(&all, BYTES_OF(m->withdrawal_hashes));
        buf_u64be(&all, m->stored_bytes);
        put_policies(&status->status, &all);
        for (size_t i = 0; i < roster->roster.count; i++) {
            const char *name = roster->roster.nodes[i].name;
            buf_u8(&all,
                   rules_in_service(status, "", name, NULL) != 0 || (mesh != NULL && mesh_is_peer_down(mesh, name)));
        }
    } else {
        buf_put(&all, BYTES_OF(status->hash));
    }

    sha256(buf_view(&all), ret);
}

void envelope_monitor_tick(struct envelope_monitor *m, struct node *n, const struct mesh *mesh)
{
    const struct document *roster = shelf_roster(n->shelf);
    struct document *status = shelf_status(n->shelf);
    uint8_t inputs_hash[HASH_LEN];

    removal_sweep_tick(&m->sweep, n);
    if (m->is_scanning || roster == NULL || status == NULL)
        return;
    if (m->pause_ticks > 0) {
        m->pause_ticks--;
        return;
    }

    m->node = n;
    follow_size(m, n);
    follow_withdrawals(m, status);
    hash_inputs(m, mesh, roster, status, inputs_hash);
    if (hash_equal(inputs_hash, m->inputs_hash))
        return;

    m->is_scanning = start_scan(m, mesh, status) == 0; /* after a failure, the next tick retries */
    if (m->is_scanning)
        memcpy(m->inputs_hash, inputs_hash, HASH_LEN);
}
