/* version_watch: runs the requests of a round one after the other.
 *
 *     pausing ──► version of the secret ──same, or no answer──► version of NAME/ID ──► pausing
 *                          └──other, or removed──► outdated */
#include "orchestrator/bridge/version_watch.h"
#include "common/base/clock.h"
#include "common/base/log.h"

#define FIRST_ANSWER_PAUSE_MS 1000u

static int ask(struct version_watch *w, const char *name, void (*done)(void *arg, struct enf_request *request),
               struct err *err)
{
    struct enf_request *request = NULL;
    int rc = enf_request_version(w->e, name, &request);
    if (rc != 0)
        return err_set(err, rc, "%s", enf_error(NULL));
    (void)enf_set_deadline(request, VERSION_WATCH_DEADLINE_MS);
    return polled_request_start(w->loop, request, done, w, &w->request, err);
}

static void schedule(struct version_watch *w)
{
    bool lacks_answer = w->refusal.code == ERR_UNAVAILABLE;
    w->due_ms = clock_system_monotonic_ms() + (lacks_answer ? FIRST_ANSWER_PAUSE_MS : VERSION_WATCH_PAUSE_MS);
}

static void end_round(struct version_watch *w)
{
    schedule(w);
    w->on_round_ended(w->arg);
}

/* ---- the copy that decrypts */

static void judge_copy(struct version_watch *w, int code, const char *why)
{
    const int before = w->refusal.code;
    w->has_seen_copy = w->has_seen_copy || code == 0;

    if (code == 0)
        w->refusal = (struct err){0};
    else if (code == ERR_NOT_FOUND)
        (void)err_set(&w->refusal, ERR_NOT_FOUND,
                      "nothing is encrypted, because the current key has lost its copy that decrypts. Its owner can "
                      "bring that back with `enfilade secret restore %s`",
                      w->decrypting_name);
    else if (!w->has_seen_copy && before != ERR_NOT_FOUND)
        (void)err_set(&w->refusal, ERR_UNAVAILABLE, "cannot find out whether '%s' exists: %s", w->decrypting_name, why);

    if (w->refusal.code != before && w->refusal.code != 0)
        log_warn("%s", w->refusal.text);
    else if (w->refusal.code != before)
        log_info("encrypting with '%s' again", w->decrypting_name);
}

static void on_copy(void *arg, struct enf_request *request)
{
    struct version_watch *w = arg;
    judge_copy(w, enf_result_of(request)->code, enf_result_of(request)->text);
    version_watch_stop(w);
    end_round(w);
}

/* Returns true if a request has started. */
static bool ask_for_copy(struct version_watch *w)
{
    struct err why = {0};
    if (w->decrypting_name[0] == '\0')
        return false;

    int rc = ask(w, w->decrypting_name, on_copy, &why);
    if (rc != 0)
        judge_copy(w, rc, why.text);
    return rc == 0;
}

/* ---- the secret that was opened */

/* A rollback makes a lower version current. After an error, the result may still name a newer one that is unusable. */
static void on_version(void *arg, struct enf_request *request)
{
    struct version_watch *w = arg;
    const struct enf_result *result = enf_result_of(request);
    const bool is_gone = result->code == ERR_NOT_FOUND || result->code == ERR_REVOKED; /* the latter for `operations` */
    if (result->code == 0)
        w->is_outdated = result->generation != w->version;
    else
        w->is_outdated = is_gone || result->generation > w->version;
    if (w->is_outdated)
        log_info("dropped '%s' from memory, because %s", w->name,
                 is_gone ? "it was removed or withdrawn" : "another version is current");

    version_watch_stop(w);
    if (w->is_outdated || !ask_for_copy(w))
        end_round(w);
}

bool version_watch_start(struct version_watch *w)
{
    bool is_asking = ask_for_copy(w);
    schedule(w);
    return is_asking;
}

void version_watch_tick(struct version_watch *w)
{
    struct err why = {0};
    if (w->name == NULL || w->request != NULL || clock_system_monotonic_ms() < w->due_ms)
        return;

    if (ask(w, w->name, on_version, &why) == 0)
        return;
    log_warn("cannot ask for the current version of '%s': %s", w->name, why.text);
    schedule(w);
}

void version_watch_stop(struct version_watch *w)
{
    polled_request_close(w->request);
    w->request = NULL;
}
