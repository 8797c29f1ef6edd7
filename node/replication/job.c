/* job: work that blocks goes to a thread, and its result comes back to the loop. */
#include "node/replication/inside.h"
#include <stdlib.h>
#include <string.h>

static void end_job(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    j->done(j);
    message_free(j->message);
    segment_done(&j->segment);
    proof_done(&j->proof);
    buf_done(&j->note);
    buf_done(&j->confirmed);
    buf_done(&j->bytes);
    free(j);
    mesh_leave(m);
}

static void on_job_run(struct worker_job *worker)
{
    struct mesh_job *j = (struct mesh_job *)worker;
    j->run(j);
}

static void on_job_done(struct worker_job *worker, bool cancelled)
{
    struct mesh_job *j = (struct mesh_job *)worker;
    if (cancelled)
        (void)err_set(&j->err, ERR_CLOSED, "the node is stopping");
    end_job(j);
}

struct mesh_job *job_new(struct mesh *m, uint32_t author, void (*run)(struct mesh_job *j),
                         void (*done)(struct mesh_job *j))
{
    struct mesh_job *j = calloc(1, sizeof(*j));
    if (j == NULL)
        return NULL;
    *j = (struct mesh_job){.worker = {.run = on_job_run, .done = on_job_done},
                           .mesh = m,
                           .run = run,
                           .done = done,
                           .author = author,
                           .own = author == MESH_ME};
    buf_init(&j->note, CHECKPOINT_MAX);
    buf_init(&j->confirmed, CHECKPOINT_MAX);
    buf_init(&j->bytes, FORK_MAX);
    if (author < m->member_count) {
        memcpy(j->name, m->members[author]->name, sizeof(j->name));
        j->log = m->members[author]->log;
        members_mirrors(m, author, &j->mirrors);
    }
    m->busy++;
    return j;
}

void job_submit(struct mesh_job *j, struct worker_pool *pool)
{
    int rc = worker_submit(pool, &j->worker);
    if (rc == 0)
        return;
    (void)err_set(&j->err, rc, "%s", err_advice_text(rc));
    j->next = j->mesh->late_jobs;
    j->mesh->late_jobs = j;
}

void job_end_late(struct mesh *m)
{
    struct mesh_job *jobs = m->late_jobs;
    m->late_jobs = NULL;
    for (struct mesh_job *j; (j = jobs) != NULL;) {
        jobs = j->next;
        end_job(j);
    }
}
