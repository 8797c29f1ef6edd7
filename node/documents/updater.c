/* updater: newer documents come to a node by themselves. */
#include "node/documents/updater.h"
#include "common/base/log.h"
#include "node/documents/intake.h"
#include "node/documents/log_once.h"
#include "node/documents/updater_envelopes.h"
#include "node/documents/updater_parts.h"
#include "node/documents/updater_poll.h"
#include "node/documents/updater_watch.h"
#include <stdlib.h>

#define LOOK_TICKS 2u

struct updater {
    struct papers *papers;
    const struct node *node;
    void (*changed)(void *arg);
    void *arg;
    struct updater_poll *ask;
    struct updater_envelopes *bulk;
    struct updater_parts *parts;
    unsigned ticks;
    bool looking, stopped;
    struct worker_job job;
    struct directory_snapshot view; /* the job's while it is looking */
    struct updater_watch watch;
    struct intake *intake; /* of the folder, or NULL */
    struct log_once logged;
};

int updater_new(struct papers *p, uv_loop_t *loop, void (*changed)(void *arg), void *arg, struct updater **ret)
{
    struct updater *s = calloc(1, sizeof(*s));
    if (s == NULL)
        return ERR_NOMEM;
    s->papers = p;
    s->node = p->node;
    s->changed = changed;
    s->arg = arg;
    if (updater_parts_new(p->node, loop, &s->parts) != 0 || updater_envelopes_new(p, changed, arg, &s->bulk) != 0 ||
        updater_poll_new(p, loop, changed, arg, &s->ask) != 0) {
        updater_envelopes_free(s->bulk);
        updater_parts_free(s->parts);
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
    struct updater *s = arg;
    s->watch.was_refused = true;
    if (log_once_is_new(&s->logged, err->text))
        log_warn("%s", err->text);
}

static void on_taken(void *arg, unsigned accepted, const struct err *err)
{
    struct updater *s = arg;
    s->intake = NULL;
    if (err == NULL)
        s->logged = (struct log_once){.next = 0}; /* all is well: whatever comes is news */
    if (accepted == 0)
        return;
    log_info("%u new documents from %s", accepted, s->node->config->documents);
    s->changed(s->arg);
}

static void look_run(struct worker_job *job)
{
    struct updater *s = (struct updater *)((char *)job - offsetof(struct updater, job));
    updater_watch_snapshot(s->node->config->documents, &s->view);
}

static void look_done(struct worker_job *job, bool cancelled)
{
    struct updater *s = (struct updater *)((char *)job - offsetof(struct updater, job));
    const struct clock *c = &s->node->clock;
    s->looking = false;
    if (cancelled || s->stopped || !updater_watch_is_due(&s->watch, &s->view, c->monotonic_ms(c->arg)))
        return;
    if (intake_folder_each(s->papers, on_refused, on_taken, s, &s->intake) != 0)
        s->watch.was_refused = true; /* too busy: later */
}

static void look(struct updater *s)
{
    s->job = (struct worker_job){.run = look_run, .done = look_done};
    s->looking = worker_submit(s->node->workers, &s->job) == 0;
}

void updater_tick(struct updater *s, const struct leaf *l)
{
    bool can_look = s->node->config->documents != NULL && !s->looking && s->intake == NULL;
    if (++s->ticks % LOOK_TICKS == 0 && can_look)
        look(s);
    updater_envelopes_tick(s->bulk);
    updater_parts_tick(s->parts, l);
    updater_poll_tick(s->ask, l);
}

void updater_stop(struct updater *s)
{
    s->stopped = true;
    if (s->intake != NULL)
        intake_detach(s->intake);
    s->intake = NULL;
    updater_envelopes_stop(s->bulk);
    updater_poll_stop(s->ask);
    updater_parts_stop(s->parts);
}

void updater_free(struct updater *s)
{
    if (s == NULL)
        return;
    updater_envelopes_free(s->bulk);
    updater_poll_free(s->ask);
    updater_parts_free(s->parts);
    s->papers->gatherer = NULL;
    free(s);
}
