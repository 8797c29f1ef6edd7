/* prune_departed: runs an hourly pass that deletes the expired copies of former members' logs. */
#include "common/base/log.h"
#include "node/replication/inside.h"

#define FORGET_EVERY_MS (3600u * 1000u)

static void step_run(struct mesh_job *j)
{
    struct departed_pruning *f = &j->mesh->departed_pruning;
    (void)!departed_logs_step(j->mesh->node->store, f->roster, f->now_ms, &f->round, &j->err);
}

static void forget(struct mesh *m, const char *name)
{
    uint32_t author = gossip_number(m->gossip, bytes_str(name));
    log_info("%s left the roster and the retention period has passed: deleted the copy of its log", name);
    struct mesh_log *log = logs_find(m, bytes_str(name));
    if (log != NULL) {
        log->is_unwanted = log->must_read = true;
        log->to_list.size = log->former_size = 0;
    }
    if (author == GOSSIP_NONE)
        return;

    struct member *o = m->members[author];
    gossip_forget(m->gossip, author);
    o->recorded = (struct tree_head){.size = 0};
    o->said = (struct retention_said){.next = 0};
}

static void step_done(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    struct departed_pruning *f = &m->departed_pruning;
    document_unref(f->roster);
    f->roster = NULL;
    if (m->stopping)
        return;

    if (j->err.code != 0)
        log_warn("cannot prune the logs of former members: %s", j->err.text);
    else if (f->round.is_removed)
        forget(m, f->round.after);
    if (f->round.is_over)
        *f = (struct departed_pruning){.at_ms = mesh_now(m) + FORGET_EVERY_MS};
}

void prune_departed_tick(struct mesh *m)
{
    struct departed_pruning *f = &m->departed_pruning;
    if (m->phase != MESH_OPEN || f->roster != NULL || mesh_now(m) < f->at_ms)
        return;

    /* As in prune.c, delete only with a current roster and a trusted clock. */
    struct document *roster = shelf_roster(m->node->shelf);
    if (roster == NULL || roster->roster.retention_days == 0)
        return;
    if (node_now(m->node, &f->now_ms, NULL) != 0 || shelf_fresh(m->node->shelf, f->now_ms, NULL) != 0)
        return;

    f->round.only_marks = !node_may_delete(m->node, roster->roster.retention_days * RETENTION_DAY_MS);
    struct mesh_job *j = mesh_job_new(m, GOSSIP_NONE, step_run, step_done);
    if (j == NULL)
        return;
    f->roster = document_ref(roster);
    mesh_job_submit(j, m->node->store_thread);
}
