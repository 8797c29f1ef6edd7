/* scrub: verifies one log after another in slices, starting with the node's own.
 *
 * A slice only reads, so it runs on the guests' thread. On the store thread, releases would wait behind its disk reads.
 * The pause after each slice is proportional to the slice's duration, so the load adapts to the disk and the CPU. */
#include "node/replication/scrub.h"
#include "common/base/log.h"
#include "node/ledger/mirror_load.h"
#include "node/ledger/tree.h"
#include "node/replication/inside.h"
#include <inttypes.h>
#include <stdlib.h>

#define SCRUB_SLICE 8192u     /* entries */
#define SCRUB_PAUSE_FACTOR 3u /* limits the scrub to a quarter of one CPU */
#define SCRUB_RETRY_MS 1000u
#define SCRUB_REPORT_MS 60000u

struct scrub {
    uint32_t author; /* of the log being verified */
    struct scrub_progress at;
    struct scrub_progress slice; /* the running job's copy of `at` */
    uint64_t later;              /* entries in the remaining logs */
    uint64_t total;              /* entries to verify when the scrub began */
    bool is_busy, is_over;
    uint64_t began_ms, slice_ms, next_ms, reported_ms;
    struct err damage; /* kept until the damage mark is stored */
};

static struct bytes author_of(const struct mesh_job *j)
{
    return j->own ? OWN_LOG : bytes_str(j->name);
}

/* Logs only grow, so a log that fits in its tail was verified completely at start. */
static uint64_t unverified_entries(const struct mesh *m, uint32_t author)
{
    const struct member *o = m->members[author];
    struct gossip_author a;
    if (!o->has_log || o->damaged)
        return 0;

    gossip_author(m->gossip, author, &a);
    struct bytes name = author == MESH_ME ? OWN_LOG : bytes_str(o->name);
    return lazy_verify_tail_start(name, 0, a.held.size) > 0 ? a.held.size : 0;
}

static void go_to_log(struct mesh *m, uint32_t author)
{
    struct scrub *s = m->scrub;
    while (author < m->member_count && unverified_entries(m, author) == 0)
        author++;

    s->author = author;
    s->is_over = author == m->member_count;
    s->at = (struct scrub_progress){.left = s->is_over ? 0 : unverified_entries(m, author)};

    s->later = 0;
    for (uint32_t i = author + 1; i < m->member_count; i++)
        s->later += unverified_entries(m, i);

    if (s->is_over && s->total > 0)
        log_info("verified the stored entries in %" PRIu64 " s", (mesh_now(m) - s->began_ms) / 1000);
}

/* ---- damage */

static void mark_run(struct mesh_job *j)
{
    (void)!lazy_verify_mark_damaged(j->mesh->node->store, author_of(j), true, &j->err);
}

static void on_marked(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    if (j->err.code != 0)
        log_warn("cannot record the damage for the next start: %s", j->err.text);
    if (j->own && !m->stopping)
        m->ready(m->ready_arg, &m->scrub->damage);
    else if (!m->stopping)
        go_to_log(m, j->author + 1);
    m->scrub->is_busy = j->own;
}

static void found_damage(struct mesh *m, const struct mesh_job *found)
{
    struct scrub *s = m->scrub;
    s->damage = found->err;
    if (found->own) {
        log_error("this node's own log is damaged: %s", s->damage.text);
        node_log_halt(m->node->log, &s->damage);
    } else {
        copies_damaged(m, found->author, &s->damage);
    }

    struct mesh_job *j = mesh_job_new(m, found->author, mark_run, on_marked);
    s->is_busy = j != NULL; /* without a job, the next slice finds the damage again */
    if (j != NULL)
        mesh_job_submit(j, m->node->store_thread);
}

/* ---- slices */

static void slice_run(struct mesh_job *j)
{
    struct store *store = j->mesh->node->store;
    struct scrub_progress *at = &j->mesh->scrub->slice;
    int rc;
    if (j->own)
        rc = tree_scrub(store, &j->log, SCRUB_SLICE, at, &j->err);
    else
        rc = mirror_scrub(store, author_of(j), SCRUB_SLICE, at, &j->err);

    (void)err_complete(&j->err, rc);
    if (rc == ERR_STORAGE)
        (void)!store_damage(store, &j->err);
}

static void on_slice(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    struct scrub *s = m->scrub;
    uint64_t now_ms = mesh_now(m);
    s->is_busy = false;
    s->next_ms = now_ms + SCRUB_PAUSE_FACTOR * (now_ms - s->slice_ms);
    if (m->stopping)
        return;

    if (j->err.code == 0)
        s->at = s->slice;
    if (j->err.code == ERR_INTEGRITY)
        found_damage(m, j);
    else if (j->err.code == ERR_NOT_FOUND || s->at.left == 0) /* not found: a former member's copy */
        go_to_log(m, j->author + 1);
    else if (j->err.code != 0)
        s->next_ms = now_ms + SCRUB_RETRY_MS;

    if (s->is_over || now_ms - s->reported_ms < SCRUB_REPORT_MS)
        return;
    s->reported_ms = now_ms;
    log_info("verifying the stored entries: %" PRIu64 " of %" PRIu64 " are left%s%s", scrub_left(m), s->total,
             j->err.code != 0 ? ": " : "", j->err.text);
}

static void begin(struct mesh *m)
{
    struct scrub *s = calloc(1, sizeof(*s));
    m->scrub = s;
    if (s == NULL)
        return;

    s->began_ms = mesh_now(m);
    s->reported_ms = s->began_ms;
    go_to_log(m, MESH_ME);
    s->total = scrub_left(m);
    if (s->total > 0)
        log_info("verifying %" PRIu64 " stored entries in the background", s->total);
}

void scrub_tick(struct mesh *m)
{
    if (m->scrub == NULL)
        begin(m);

    struct scrub *s = m->scrub;
    if (s == NULL || s->is_over || s->is_busy || mesh_now(m) < s->next_ms)
        return;

    struct mesh_job *j = mesh_job_new(m, s->author, slice_run, on_slice);
    if (j == NULL)
        return;
    s->is_busy = true;
    s->slice = s->at;
    s->slice_ms = mesh_now(m);
    mesh_job_submit(j, m->node->guest_worker != NULL ? m->node->guest_worker : m->node->store_thread);
}

bool scrub_is_running(const struct mesh *m)
{
    return m->scrub != NULL && !m->scrub->is_over;
}

uint64_t scrub_left(const struct mesh *m)
{
    return m != NULL && m->scrub != NULL ? m->scrub->at.left + m->scrub->later : 0;
}

void scrub_done(struct mesh *m)
{
    free(m->scrub);
}
