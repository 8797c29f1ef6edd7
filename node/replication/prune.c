/* prune: what the retention lets go leaves, one log after the other, a few thousand entries at a time.
 *
 * Soon after the start, once an hour, and when somebody's PRUNE entry came. One that is not confirmed yet is looked at
 * again a little later; when it is, the log is pruned. The salts of own entries go before them: what is gone stays
 * closed. */
#include "common/base/log.h"
#include "common/base/minmax.h"
#include "node/replication/inside.h"
#include "node/replication/scrub.h"
#include "node/store/salts.h"
#include "node/store/store_migrate.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PRUNE_FIRST_MS 5000u
#define PRUNE_EVERY_MS (3600u * 1000u)

struct pruning { /* while a job or an append is under way, it owns this */
    struct worker_job worker;
    struct mesh *mesh;
    char name[NAME_MAX_LEN + 1];
    bool own;
    bool is_default; /* keep_ms follows from how full the store is, at each step anew */
    uint64_t keep_ms, now_ms;
    uint64_t lasting_limit; /* of the store, in bytes */
    struct retention_said said;
    struct retention_next next;
    struct log_append append;
    uint8_t policy[HASH_LEN]; /* the roster under which it is done */
    struct err err;
};

void prune_done(struct mesh *m)
{
    free(m->pruning);
}

static bool has_default(const struct mesh *m, const struct document *roster)
{
    return retention_is_default(roster->roster.retention_days, m->is_store_new);
}

static void prune_run(struct worker_job *worker)
{
    struct pruning *p = (struct pruning *)worker;
    struct store *s = p->mesh->node->store;
    struct bytes author = p->own ? BYTES_NONE : bytes_str(p->name);
    uint64_t erased = 0;
    struct store_fill fill;
    int rc = p->is_default ? store_fill(s, &fill, &p->err) : 0;
    if (rc == 0 && p->is_default) {
        fill.limit = max_u64(fill.limit, p->lasting_limit);
        p->keep_ms = retention_default_ms(&fill);
    }
    if (rc == 0)
        rc = retention_next(s, author, p->keep_ms, p->now_ms, &p->said, &p->next, &p->err);
    if (rc == 0 && p->next.step == RETENTION_REMOVE && p->own)
        rc = salts_erase(s, 0, p->next.minimum, &erased, &p->err);
    if (rc == 0 && p->next.step == RETENTION_REMOVE)
        rc = mirror_prune(s, author, p->next.minimum, &p->err);
    (void)err_complete(&p->err, rc);
}

static void next_author(struct mesh *m)
{
    do
        m->prune_author++;
    while (m->prune_author < m->member_count &&
           (!m->members[m->prune_author]->active || !m->members[m->prune_author]->has_log ||
            m->members[m->prune_author]->damaged));
    if (m->prune_author < m->member_count)
        return;
    m->prune_author = MESH_ME;
    m->prune_at = mesh_now(m) + (m->prune_said ? PRUNE_FIRST_MS : PRUNE_EVERY_MS);
    m->prune_said = false;
}

static void on_said(struct log_append *a, const struct err *err)
{
    struct pruning *p = a->arg;
    struct mesh *m = p->mesh;
    m->prune_busy = false;
    if (err != NULL && err->code != ERR_TOKEN)
        log_warn("cannot write the PRUNE entry for the entries below %" PRIu64 ": %s", p->next.minimum, err->text);
    else
        m->prune_said = true;
    next_author(m);
    mesh_leave(m);
}

static bool say(struct pruning *p)
{
    struct mesh *m = p->mesh;
    p->append = (struct log_append){.arg = p, .done = on_said};
    p->append.entry = (struct msg_entry){.type = ENTRY_PRUNE,
                                         .document_hash = BYTES_OF(p->policy),
                                         .root = BYTES_OF(p->next.head.root),
                                         .size = p->next.head.size,
                                         .minimum = p->next.minimum};
    m->prune_busy = node_log_append(m->node->log, &p->append) == 0;
    m->busy += m->prune_busy;
    return m->prune_busy;
}

static void pruned(struct pruning *p)
{
    struct mesh *m = p->mesh;
    if (p->err.code != 0)
        log_warn("%s", p->err.text);
    else
        m->members[m->prune_author]->said = p->said;
    if (p->err.code == 0 && p->next.step == RETENTION_REMOVE && p->is_default)
        log_info("%s: entries below %" PRIu64 " are older than %" PRIu64
                 " days and were pruned, because the store needs space",
                 p->name, p->next.minimum, p->keep_ms / RETENTION_DAY_MS);
    else if (p->err.code == 0 && p->next.step == RETENTION_REMOVE)
        log_info("%s: entries below %" PRIu64 " are older than the roster's retention and were pruned", p->name,
                 p->next.minimum);
    bool goes_on = p->err.code == 0 && (p->next.step == RETENTION_AGAIN || p->next.step == RETENTION_REMOVE);
    m->prune_said = m->prune_said || (p->err.code == 0 && p->next.step == RETENTION_WAIT);
    bool says = p->err.code == 0 && p->next.step == RETENTION_SAY && say(p);
    if (!goes_on && !says)
        next_author(m);
}

static void prune_ended(struct worker_job *worker, bool cancelled)
{
    struct pruning *p = (struct pruning *)worker;
    struct mesh *m = p->mesh;
    m->prune_busy = false;
    if (!cancelled && !m->stopping)
        pruned(p);
    mesh_leave(m);
}

static void start(struct mesh *m, const struct document *roster, uint64_t now_ms)
{
    struct pruning *p = m->pruning != NULL ? m->pruning : calloc(1, sizeof(*p));
    if (p == NULL)
        return;
    const struct member *o = m->members[m->prune_author];
    m->pruning = p;
    *p = (struct pruning){.worker = {.run = prune_run, .done = prune_ended},
                          .mesh = m,
                          .own = m->prune_author == MESH_ME,
                          .is_default = has_default(m, roster),
                          .keep_ms = roster->roster.retention_days * RETENTION_DAY_MS,
                          .now_ms = now_ms,
                          .lasting_limit = m->node->lasting_store_limit,
                          .said = o->said};
    memcpy(p->name, o->name, sizeof(p->name));
    memcpy(p->policy, roster->hash, HASH_LEN);
    m->prune_busy = worker_submit(m->node->store_thread, &p->worker) == 0;
    m->busy += m->prune_busy;
}

/* Once a day from half full on, with what will happen. */
static void warn_if_filling(struct mesh *m, const struct document *roster)
{
    struct store_fill fill;
    char then[160] = "Near the limit this node stops mirroring, unless the roster's retention_days allows pruning";
    m->fill_at = mesh_now(m) + PRUNE_EVERY_MS;
    m->is_store_new = store_is_new(m->node->store);
    if (store_fill(m->node->store, &fill, NULL) != 0 || retention_percent(&fill) < RETENTION_WARN_PERCENT)
        return;
    m->fill_at = mesh_now(m) + RETENTION_DAY_MS;
    if (has_default(m, roster))
        (void)snprintf(then, sizeof(then),
                       "From %u %% on, entries older than %u days are pruned; from %u %% on, those older than %u",
                       RETENTION_LONG_PERCENT, RETENTION_LONG_DAYS, RETENTION_SHORT_PERCENT, RETENTION_SHORT_DAYS);
    log_warn("the store is %u %% full (%" PRIu64 " of %" PRIu64 " MiB). %s. For more space, %s",
             retention_percent(&fill), fill.used >> 20, fill.limit >> 20, then,
             fill.is_disk ? "enlarge the disk" : "raise store_gib in the limits of node.yaml and restart");
}

void prune_tick(struct mesh *m)
{
    /* What is pruned does not come back: only by a roster that the root in force vouches for. */
    const struct document *roster = shelf_roster(m->node->shelf);
    uint64_t now_ms = 0;
    if (roster != NULL && mesh_now(m) >= m->fill_at)
        warn_if_filling(m, roster);
    if (m->phase != MESH_OPEN || !m->told || m->prune_busy || scrub_is_running(m))
        return; /* nothing is decided by unverified entries, and no damage is swept away */
    if (m->prune_at == 0)
        m->prune_at = mesh_now(m) + PRUNE_FIRST_MS;
    if (mesh_now(m) < m->prune_at || roster == NULL || (roster->roster.retention_days == 0 && !has_default(m, roster)))
        return; /* no policy, no pruning */
    const uint64_t keep_days =
        roster->roster.retention_days != 0 ? roster->roster.retention_days : RETENTION_SHORT_DAYS;
    if (!node_may_delete(m->node, keep_days * RETENTION_DAY_MS) || node_now(m->node, &now_ms, NULL) != 0 ||
        shelf_fresh(m->node->shelf, now_ms, NULL) != 0)
        m->prune_at = mesh_now(m) + PRUNE_FIRST_MS; /* nothing leaves by a clock that is not believed */
    else
        start(m, roster, now_ms);
}
