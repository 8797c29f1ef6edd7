/* payload_upkeep: copies one payload at a time, and tries one source after the other.
 *
 *   IDLE ── SCANNING ──┬── FETCHING a chunk ── WRITING it ──┬── IDLE
 *           (thread)   │                       (thread)     │
 *                      └── next chunk, source or payload ◄──┘ */
#include "node/payloads/payload_upkeep.h"
#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/dial/payload_fetch.h"
#include "common/documents/payload_holders.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define UNREFERENCED_MS DAY_MS /* an upload waits this long for its envelope */
#define WARN_AT_ATTEMPT 3u     /* earlier failures are usual while other nodes start */

struct payload_upkeep {
    struct worker_job job;
    uv_loop_t *loop;
    struct worker_pool *thread;
    const struct leaf *leaf;
    struct payload_scan scan; /* its roster and status are referenced unless it is idle */
    bool is_stopped, has_reported_overflow;

    size_t next_missing, next_source;
    struct payload_holders sources;
    struct payload_fetch *fetch;
    struct buf chunk;
    uint64_t offset, stored;
    struct err err; /* of the last source */
};

static const struct payload_reference *current(const struct payload_upkeep *u)
{
    return &u->scan.missing[u->next_missing];
}

static void become_idle(struct payload_upkeep *u)
{
    document_unref(u->scan.roster);
    document_unref(u->scan.status);
    u->scan.roster = u->scan.status = NULL;
}

static void disconnect(struct payload_upkeep *u)
{
    payload_fetch_free(u->fetch);
    u->fetch = NULL;
    buf_done(&u->chunk);
}

static void next_payload(struct payload_upkeep *u)
{
    const struct payload_reference *r = current(u);
    char id[2 * ENVELOPE_ID_LEN + 1];
    hex_encode(BYTES_OF(r->secret_id), id);

    if (u->stored == r->id.len)
        log_info("copied the payload of envelope %s, version %" PRIu64 ", from another node", id, r->generation);
    else if (r->attempt_count == WARN_AT_ATTEMPT)
        log_warn("the payload of envelope %s, version %" PRIu64 ", is missing or damaged, and cannot be copied yet: %s",
                 id, r->generation, u->err.code != 0 ? u->err.text : "there is no other node");

    u->next_missing++;
    u->next_source = 0;
    u->stored = 0;
}

/* ---- copying */

static void try_next_source(struct payload_upkeep *u);

static void write_chunk(struct worker_job *job)
{
    struct payload_upkeep *u = (struct payload_upkeep *)job;
    u->err.code = payload_scan_write(&u->scan, &current(u)->id, u->offset, buf_view(&u->chunk), &u->stored, &u->err);
}

/* The file may be ahead of this source, because an earlier source failed midway or the owner is uploading it too. */
static void on_written(struct worker_job *job, bool cancelled)
{
    struct payload_upkeep *u = (struct payload_upkeep *)job;
    u->offset += u->chunk.len;
    if (cancelled || u->err.code != 0)
        u->stored = 0;
    else if (u->stored == current(u)->id.len)
        next_payload(u);
    else if (!u->is_stopped && u->stored >= u->offset && payload_fetch_next(u->fetch, &u->err) == 0)
        return;
    try_next_source(u);
}

static void on_chunk(void *arg, struct bytes chunk, const struct err *err)
{
    struct payload_upkeep *u = arg;
    if (err != NULL)
        u->err = *err;

    buf_done(&u->chunk);
    buf_put(&u->chunk, chunk);
    u->job = (struct worker_job){.run = write_chunk, .done = on_written};
    if (err != NULL || !buf_ok(&u->chunk) || worker_submit(u->thread, &u->job) != 0)
        try_next_source(u);
}

static int connect_to(struct payload_upkeep *u, const struct roster_node *node)
{
    const struct bytes identity = BYTES(node->identity.der, node->identity.len);
    const struct tls_settings settings = {
        .leaf_der = leaf_der(u->leaf), .leaf_key = leaf_key(u->leaf), .anchors = &identity, .anchor_count = 1};
    struct payload_fetch_order order = {.len = current(u)->id.len, .on_chunk = on_chunk, .arg = u};
    struct tls_context *tls = NULL;
    memcpy(order.envelope_hash, current(u)->envelope_hash, HASH_LEN);

    u->offset = 0;
    u->err = (struct err){.code = 0};
    TRY(tls_context_new(&settings, &tls, &u->err));
    int rc = payload_fetch_start(u->loop, tls, &(struct dial_target){.node = node}, &order, &u->fetch, &u->err);
    tls_context_unref(tls);
    return rc;
}

/* Each attempt starts with another source, so that one that sends wrong data cannot spoil them all. */
static void try_next_source(struct payload_upkeep *u)
{
    disconnect(u);
    while (!u->is_stopped && u->next_missing < u->scan.missing_count) {
        if (u->next_source == 0)
            payload_holders_find(u->scan.roster, u->scan.status, current(u)->id.hash, &u->sources);
        if (u->next_source == u->sources.count) {
            next_payload(u);
            continue;
        }

        size_t turn = current(u)->attempt_count - 1 + u->next_source++;
        const struct roster_node *node = u->sources.at[turn % u->sources.count];
        if (!str_equal(node->name, u->scan.node->config->name) && connect_to(u, node) == 0)
            return;
    }
    become_idle(u);
}

/* ---- scanning */

static void run_scan(struct worker_job *job)
{
    payload_scan_step(&((struct payload_upkeep *)job)->scan);
}

static void on_scanned(struct worker_job *job, bool cancelled)
{
    struct payload_upkeep *u = (struct payload_upkeep *)job;
    if (!cancelled && u->scan.deleted_count > 0)
        log_info("deleted %zu payloads that have no envelope", u->scan.deleted_count);
    if (!cancelled && u->scan.damage.code != 0)
        log_warn("a copy of a large value is damaged; check the disk: %s", u->scan.damage.text);
    if (u->scan.has_overflowed && !u->has_reported_overflow)
        log_warn("too many envelopes have large payloads, so some are not copied or deleted: withdraw old "
                 "versions, and restart this node after their recovery window");
    u->has_reported_overflow = u->scan.has_overflowed;

    u->next_missing = u->next_source = 0;
    if (u->is_stopped || !u->scan.has_more || worker_submit(u->thread, &u->job) != 0)
        try_next_source(u);
}

/* A node that is catching up may lack envelopes, and would take their payloads for unreferenced. */
void payload_upkeep_tick(struct payload_upkeep *u, const struct leaf *leaf)
{
    const struct node *n = u->scan.node;
    struct document *roster = shelf_roster(n->shelf);
    struct document *status = shelf_status(n->shelf);
    const bool is_idle = u->scan.roster == NULL && !u->is_stopped;
    const bool has_documents = roster != NULL && status != NULL && !n->is_catching_up;
    if (!is_idle || !has_documents)
        return;
    if (leaf == NULL || leaf_key(leaf) == NULL)
        return;

    u->leaf = leaf;
    u->scan.roster = document_ref(roster);
    u->scan.status = document_ref(status);
    u->scan.abandoned_ms = node_may_delete(n, UNREFERENCED_MS) ? node_believed_ms(n) - UNREFERENCED_MS : 0;

    u->job = (struct worker_job){.run = run_scan, .done = on_scanned};
    if (worker_submit(u->thread, &u->job) != 0)
        become_idle(u);
}

int payload_upkeep_new(const struct node *n, uv_loop_t *loop, struct worker_pool *thread, struct payload_files *files,
                       struct payload_upkeep **ret)
{
    struct payload_upkeep *u = calloc(1, sizeof(*u));
    if (u == NULL)
        return ERR_NOMEM;

    u->loop = loop;
    u->thread = thread;
    u->scan.node = n;
    u->scan.files = files;
    payload_files_set_removed(files, payload_scan_is_removed, &u->scan);
    buf_init(&u->chunk, PAYLOAD_TRANSFER_LEN);
    *ret = u;
    return 0;
}

struct payload_scan *payload_upkeep_scan(struct payload_upkeep *u)
{
    return &u->scan;
}

void payload_upkeep_stop(struct payload_upkeep *u)
{
    u->is_stopped = true;
    payload_fetch_free(u->fetch); /* the thread may still use the chunk */
    u->fetch = NULL;
}

void payload_upkeep_free(struct payload_upkeep *u)
{
    if (u == NULL)
        return;
    disconnect(u);
    become_idle(u);
    payload_scan_done(&u->scan);
    free(u);
}
