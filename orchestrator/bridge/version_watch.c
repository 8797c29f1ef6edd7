/* version_watch: starts a round for all watches as soon as one is due, and gives each its results. */
#include "orchestrator/bridge/version_watch.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include <uv.h>

#define FIRST_ANSWER_PAUSE_MS 1000u
#define JITTER_MS 3000u /* so that bridges which started together drift apart */

static int ask(const struct version_watch *w, const char *const *names, size_t count,
               void (*done)(void *arg, struct enf_request *request), void *arg, struct polled_request **ret,
               struct err *err)
{
    struct enf_request *request = NULL;
    int rc = enf_request_version_many(w->e, names, count, &request);
    if (rc != 0)
        return err_set(err, rc, "%s", enf_error(NULL));
    (void)enf_set_deadline(request, VERSION_WATCH_DEADLINE_MS);
    return polled_request_start(w->loop, request, done, arg, ret, err);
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
    judge_copy(w, enf_result_at(request, 0)->code, enf_result_at(request, 0)->text);
    version_watch_stop(w);
    end_round(w);
}

/* Returns true if a request has started. */
static bool ask_for_copy(struct version_watch *w)
{
    struct err why = {0};
    if (w->decrypting_name[0] == '\0')
        return false;

    const char *name = w->decrypting_name;
    int rc = ask(w, &name, 1, on_copy, w, &w->request, &why);
    if (rc != 0)
        judge_copy(w, rc, why.text);
    return rc == 0;
}

/* ---- the secret that was opened */

/* A rollback makes a lower version current. After an error, the result may still name a newer one that is unusable. */
static void judge_version(struct version_watch *w, const struct enf_result *result)
{
    const bool is_gone = result->code == ERR_NOT_FOUND || result->code == ERR_REVOKED; /* the latter for `operations` */
    if (result->code == 0)
        w->is_outdated = result->generation != w->version;
    else
        w->is_outdated = is_gone || result->generation > w->version;
    if (w->is_outdated)
        log_info("dropped '%s' from memory, because %s", w->name,
                 is_gone ? "it was removed or withdrawn" : "another version is current");
}

/* ---- rounds */

static void on_round(void *arg, struct enf_request *request)
{
    struct version_round *round = arg;
    for (size_t i = 0; i < VERSION_WATCH_MAX; i++) {
        struct version_watch *w = round->watches[i];
        if (w->position == 0)
            continue;

        judge_version(w, enf_result_at(request, w->position - 1));
        if (!w->is_outdated && w->decrypting_name[0] != '\0') {
            const struct enf_result *copy = enf_result_at(request, w->position);
            judge_copy(w, copy->code, copy->text);
        }
        w->position = 0;
        end_round(w);
    }

    polled_request_close(round->request);
    round->request = NULL;
}

static bool takes_part(const struct version_watch *w)
{
    return w->name != NULL && w->request == NULL;
}

static const struct version_watch *find_due(const struct version_round *round)
{
    const uint64_t soon_ms = clock_system_monotonic_ms() + round->early_ms;
    for (size_t i = 0; i < VERSION_WATCH_MAX; i++)
        if (takes_part(round->watches[i]) && round->watches[i]->due_ms <= soon_ms)
            return round->watches[i];
    return NULL;
}

bool version_watch_start(struct version_watch *w)
{
    bool is_asking = ask_for_copy(w);
    schedule(w);
    return is_asking;
}

void version_watch_tick(struct version_round *round)
{
    const struct version_watch *due = find_due(round);
    if (round->request != NULL || due == NULL)
        return;

    const char *names[2 * VERSION_WATCH_MAX];
    size_t count = 0;
    for (size_t i = 0; i < VERSION_WATCH_MAX; i++) {
        struct version_watch *w = round->watches[i];
        if (!takes_part(w))
            continue;

        names[count++] = w->name;
        w->position = count;
        if (w->decrypting_name[0] != '\0')
            names[count++] = w->decrypting_name;
        schedule(w);
    }

    uint32_t chance = 0;
    (void)uv_random(NULL, NULL, &chance, sizeof(chance), 0, NULL);
    round->early_ms = chance % JITTER_MS;

    struct err why = {0};
    if (ask(due, names, count, on_round, round, &round->request, &why) != 0)
        log_warn("cannot ask for the current versions: %s", why.text);
}

void version_watch_stop(struct version_watch *w)
{
    polled_request_close(w->request);
    w->request = NULL;
}
