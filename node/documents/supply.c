/* supply: newer documents come to a node by themselves. */
#include "node/documents/supply.h"
#include "common/base/log.h"
#include "node/documents/intake.h"
#include "node/documents/said.h"
#include "node/documents/supply_ask.h"
#include "node/documents/supply_bulk.h"
#include "node/documents/supply_folder.h"
#include "node/documents/supply_parts.h"
#include <stdlib.h>

#define LOOK_TICKS 2u

struct supply {
    struct papers *papers;
    const struct node *node;
    void (*changed)(void *arg);
    void *arg;
    struct supply_ask *ask;
    struct supply_bulk *bulk;
    struct supply_parts *parts;
    unsigned ticks;
    bool looking, stopped;
    struct worker_job job;
    struct folder_view view; /* the job's while it is looking */
    struct folder_watch watch;
    struct intake *intake; /* of the folder, or NULL */
    struct said said;
};

int supply_new(struct papers *p, uv_loop_t *loop, void (*changed)(void *arg), void *arg, struct supply **ret)
{
    struct supply *s = calloc(1, sizeof(*s));
    if (s == NULL)
        return ERR_NOMEM;
    s->papers = p;
    s->node = p->node;
    s->changed = changed;
    s->arg = arg;
    if (supply_parts_new(p->node, loop, &s->parts) != 0 || supply_bulk_new(p, changed, arg, &s->bulk) != 0 ||
        supply_ask_new(p, loop, changed, arg, &s->ask) != 0) {
        supply_bulk_free(s->bulk);
        supply_parts_free(s->parts);
        free(s);
        return ERR_NOMEM;
    }
    p->gatherer = s->parts;
    *ret = s;
    return 0;
}

/* ---- the node's own folder */

static void on_refused(void *arg, const struct err *err)
{
    struct supply *s = arg;
    s->watch.was_refused = true;
    if (said_first(&s->said, err->text))
        log_warn("%s", err->text);
}

static void on_taken(void *arg, unsigned accepted, const struct err *err)
{
    struct supply *s = arg;
    s->intake = NULL;
    if (err == NULL)
        s->said = (struct said){.next = 0}; /* all is well: whatever comes is news */
    if (accepted == 0)
        return;
    log_info("%u new documents from %s", accepted, s->node->config->documents);
    s->changed(s->arg);
}

static void look_run(struct worker_job *job)
{
    struct supply *s = (struct supply *)((char *)job - offsetof(struct supply, job));
    folder_look(s->node->config->documents, &s->view);
}

static void look_done(struct worker_job *job, bool cancelled)
{
    struct supply *s = (struct supply *)((char *)job - offsetof(struct supply, job));
    const struct clock *c = &s->node->clock;
    s->looking = false;
    if (cancelled || s->stopped || !folder_is_due(&s->watch, &s->view, c->monotonic_ms(c->arg)))
        return;
    if (intake_folder_each(s->papers, on_refused, on_taken, s, &s->intake) != 0)
        s->watch.was_refused = true; /* too busy: later */
}

static void look(struct supply *s)
{
    s->job = (struct worker_job){.run = look_run, .done = look_done};
    s->looking = worker_submit(s->node->workers, &s->job) == 0;
}

void supply_tick(struct supply *s, const struct leaf *l)
{
    bool can_look = s->node->config->documents != NULL && !s->looking && s->intake == NULL;
    if (++s->ticks % LOOK_TICKS == 0 && can_look)
        look(s);
    supply_bulk_tick(s->bulk);
    supply_parts_tick(s->parts, l);
    supply_ask_tick(s->ask, l);
}

void supply_stop(struct supply *s)
{
    s->stopped = true;
    if (s->intake != NULL)
        intake_detach(s->intake);
    s->intake = NULL;
    supply_bulk_stop(s->bulk);
    supply_ask_stop(s->ask);
    supply_parts_stop(s->parts);
}

void supply_free(struct supply *s)
{
    if (s == NULL)
        return;
    supply_bulk_free(s->bulk);
    supply_ask_free(s->ask);
    supply_parts_free(s->parts);
    s->papers->gatherer = NULL;
    free(s);
}
