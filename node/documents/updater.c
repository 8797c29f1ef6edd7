/* updater: watches the documents directory, and drives the other updater modules. */
#include "node/documents/updater.h"
#include "common/base/log.h"
#include "node/documents/intake.h"
#include "node/documents/log_once.h"
#include "node/documents/updater_envelopes.h"
#include "node/documents/updater_parts.h"
#include "node/documents/updater_poll.h"
#include "node/documents/updater_watch.h"
#include <stdlib.h>

#define CHECK_TICKS 2u

struct updater {
    struct papers *papers;
    const struct node *node;
    void (*changed)(void *arg);
    void *arg;
    struct updater_poll *poll;
    struct updater_envelopes *envelopes;
    struct updater_parts *parts;
    unsigned ticks;
    bool is_checking, stopped;
    struct worker_job job;
    struct directory_snapshot snapshot; /* belongs to the job while is_checking is set */
    struct updater_watch watch;
    struct intake *intake; /* of the directory, or NULL */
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

    if (updater_parts_new(p->node, loop, &s->parts) != 0 ||
        updater_envelopes_new(p, changed, arg, &s->envelopes) != 0 ||
        updater_poll_new(p, loop, changed, arg, &s->poll) != 0) {
        updater_envelopes_free(s->envelopes);
        updater_parts_free(s->parts);
        free(s);
        return ERR_NOMEM;
    }

    p->gatherer = s->parts;
    *ret = s;
    return 0;
}

/* ---- the documents directory */

static void on_refused(void *arg, const struct err *err)
{
    struct updater *s = arg;
    s->watch.was_refused = true;
    if (log_once_is_new(&s->logged, err->text))
        log_warn("%s", err->text);
}

static void on_intake_done(void *arg, unsigned accepted, const struct err *err)
{
    struct updater *s = arg;
    s->intake = NULL;

    /* If no errors are left, the next one is logged even if it was seen before. */
    if (err == NULL)
        s->logged = (struct log_once){.next = 0};

    if (accepted == 0)
        return;
    log_info("%u new documents from %s", accepted, s->node->config->documents);
    s->changed(s->arg);
}

static void snapshot_run(struct worker_job *job)
{
    struct updater *s = (struct updater *)((char *)job - offsetof(struct updater, job));
    updater_watch_snapshot(s->node->config->documents, &s->snapshot);
}

static void snapshot_done(struct worker_job *job, bool cancelled)
{
    struct updater *s = (struct updater *)((char *)job - offsetof(struct updater, job));
    const struct clock *c = &s->node->clock;
    s->is_checking = false;
    if (cancelled || s->stopped || !updater_watch_is_due(&s->watch, &s->snapshot, clock_monotonic_ms(c)))
        return;
    if (intake_folder_each(s->papers, on_refused, on_intake_done, s, &s->intake) != 0)
        s->watch.was_refused = true; /* too busy; retry later */
}

static void check_directory(struct updater *s)
{
    s->job = (struct worker_job){.run = snapshot_run, .done = snapshot_done};
    s->is_checking = worker_submit(s->node->workers, &s->job) == 0;
}

void updater_tick(struct updater *s, const struct leaf *l)
{
    bool can_check = s->node->config->documents != NULL && !s->is_checking && s->intake == NULL;
    s->ticks++;
    if (s->ticks % CHECK_TICKS == 0 && can_check)
        check_directory(s);

    updater_envelopes_tick(s->envelopes);
    updater_parts_tick(s->parts, l);
    updater_poll_tick(s->poll, l);
}

void updater_stop(struct updater *s)
{
    s->stopped = true;
    if (s->intake != NULL)
        intake_detach(s->intake);
    s->intake = NULL;

    updater_envelopes_stop(s->envelopes);
    updater_poll_stop(s->poll);
    updater_parts_stop(s->parts);
}

void updater_free(struct updater *s)
{
    if (s == NULL)
        return;
    updater_envelopes_free(s->envelopes);
    updater_poll_free(s->poll);
    updater_parts_free(s->parts);
    s->papers->gatherer = NULL;
    free(s);
}
