/* recheck: asks one server after the other, until one answers. */
#include "orchestrator/documents/recheck.h"
#include "common/base/minmax.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/documents/secret_version.h"

static void on_fetched(void *arg, const struct err *err);

static void ask_next(struct recheck *r)
{
    const struct gather_request *s = &r->request;
    struct fetch_want wants[GATHER_WANTS_MAX];
    size_t count = gather_wants(s, wants);
    r->is_running = false;
    while (!r->is_running && r->next_server < s->config->server_count) {
        const struct client_server *at = &s->config->servers[r->next_server++];
        r->is_running = depot_fetch_beside(s->depot, wants, count, at, on_fetched, r, &r->stored->fetch_error) == 0;
    }
}

static void on_fetched(void *arg, const struct err *err)
{
    struct recheck *r = arg;
    const struct gather_request *s = &r->request;
    if (err != NULL) {
        r->stored->fetch_error = *err;
        ask_next(r);
        return;
    }

    r->is_running = false;
    r->stored->is_confirmed = true;
    if (depot_envelope(s->depot).len > 0)
        (void)!depot_offer(s->depot, depot_envelope(s->depot), "the fetched envelope", &r->stored->fetch_error);

    bool has_other_chain = !s->wanted->is_derived && depot_remember_chain(s->depot, s->wanted->name);
    r->has_news = has_other_chain || depot_has_news_beside(s->depot);
    r->on_answer(r->arg);
}

void recheck_start(struct recheck *r)
{
    r->until_ms = gather_server_until_ms(&r->request);
    depot_forget_chain(r->request.depot); /* so that an answer without a chain can be recognised */
    ask_next(r);
}

/* A renewed envelope of the same generation holds the same value, so it does not outdate the walk. */
bool recheck_is_outdated(const struct recheck *r)
{
    const struct document *envelope = secret_version_find(r->request.depot, r->request.wanted);
    return shelf_fresh(depot_shelf(r->request.depot), now_ms(), NULL) != 0 || envelope == NULL ||
           envelope->version != r->stored->envelope->version || !gather_admits(&r->request, r->stored);
}

/* The time is checked again after each wait, because a late connection may have been replaced meanwhile. */
static void wait_for_responsive(struct recheck *r)
{
    const struct gather_request *s = &r->request;
    while (r->is_running && !loop_is_cancelled(s->loop)) {
        uint64_t now = loop_now_ms(s->loop), patience_ms = depot_patience_beside_ms(s->depot);
        if (patience_ms == 0 || now >= r->until_ms)
            return;
        (void)!loop_run_while(s->loop, &r->is_running, min_u64(now + patience_ms, r->until_ms));
    }
}

bool recheck_finish(struct recheck *r, bool has_failed)
{
    const struct gather_request *s = &r->request;
    if (r->is_running && has_failed && !recheck_is_outdated(r))
        (void)!loop_run_while(s->loop, &r->is_running, r->until_ms);
    else if (!has_failed)
        wait_for_responsive(r);

    if (r->is_running)
        (void)err_set(&r->stored->fetch_error, ERR_DEADLINE, "documents from %s: no answer in time",
                      s->config->servers[r->next_server - 1].node);
    depot_cancel_beside(s->depot);
    r->is_running = false;

    return recheck_is_outdated(r) || (has_failed && r->has_news);
}
