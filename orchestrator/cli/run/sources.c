/* sources: one request for the secrets that are due, and one watch for all, on one handle. */
#include "orchestrator/cli/run/sources.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "orchestrator/api/call.h"
#include "orchestrator/cli/walk_report.h"
#include "orchestrator/cli/warnings.h"
#include <stdio.h>
#include <string.h>

#define NOT_DUE UINT64_MAX
#define PAUSE_MIN_MS 5000u
#define PAUSE_MAX_MS 900000u /* each attempt may use quota, or ask an approver */

const struct source *sources_find(const struct sources *all, const char *name)
{
    for (size_t i = 0; i < all->count; i++)
        if (str_equal(all->at[i].name, name))
            return &all->at[i];
    return NULL;
}

int sources_add(struct sources *all, const char *name, const char *label, struct err *err)
{
    if (sources_find(all, name) != NULL)
        return 0;
    if (all->count == SOURCES_MAX)
        return err_set(err, ERR_USAGE, "more than %d secrets: store several values as fields of one", SOURCES_MAX);

    struct source *s = &all->at[all->count++];
    WORDS_COPY(s->name, name);
    WORDS_COPY(s->label, label);
    return 0;
}

bool sources_are_open(const struct sources *all)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->at[i].secret == NULL)
            return false;
    return true;
}

static void on_notice(void *, const struct enf_notice *notice)
{
    walk_report_print_notice(notice);
}

int sources_open(struct sources *all, const struct walk_call *call, uint64_t check_ms, struct err *err)
{
    struct open_order order;
    TRY(cli_value(walk_call_check(call, &order, &all->wait_ms, err), err));

    all->call = call;
    all->approval_wait_ms = order.approval_wait_ms;
    all->check_ms = check_ms;
    if (call->allows_swap)
        secret_allow_swap();

    TRY(walk_call_check_workload(call, err));
    int rc = enf_open(cli_workload_config(call->config), &all->e);
    if (rc != 0)
        return err_set(err, rc, "%s", enf_error(NULL));
    enf_observe_notices(all->e, call->json ? warnings_on_notice : on_notice, NULL);
    return 0;
}

/* ---- starting requests */

/* A setter that fails makes the request fail, and walk_call_check has accepted the needs. */
static void set_needs(const struct walk_call *call, struct enf_request *r)
{
    for (size_t i = 0; i < call->needs.count; i++) {
        const char *need = call->needs.at[i];
        name_text key;
        WORDS_COPY_BYTES(key, BYTES(need, strcspn(need, "=")));
        (void)enf_set_need(r, key, need + strlen(key) + 1);
    }
}

static bool is_due(const struct source *s, uint64_t now)
{
    return s->opening == NULL && s->due_ms <= now;
}

static int start_opening(struct sources *all, uint64_t now, struct enf_request **ret, struct err *err)
{
    const char *names[SOURCES_MAX];
    size_t count = 0, group = 0;
    for (const struct source *s = all->at; s < all->at + all->count; s++)
        if (is_due(s, now) && (count == 0 || s->group == group)) {
            group = s->group;
            names[count++] = s->name;
        }
    if (count == 0)
        return 0;

    TRY(call_new_many(all->e, REQUEST_UNSEAL, names, count, ret, err));
    struct enf_request *r = *ret;
    size_t index = 0;
    for (struct source *s = all->at; s < all->at + all->count; s++) {
        if (!is_due(s, now) || s->group != group)
            continue;
        if (s->label[0] != '\0')
            call_set_label(r, index, s->label);
        index++;
        s->opening = r;
        s->group = 0;
        s->due_ms = NOT_DUE;
    }

    if (all->group_count == 0 && !all->are_independent) /* until a request has got past the lookup, each has all */
        (void)enf_set_all_needed(r);
    set_needs(all->call, r);
    call_wait_in_queue(r); /* so that any number of groups open, however slow the attester is */
    call_allow_split(r);
    if (sources_are_open(all) || all->are_independent)
        call_try_all(r);
    if (!sources_are_open(all)) {
        (void)enf_set_wait(r, all->wait_ms);
        call_set_busy_wait(r, walk_call_busy_wait_ms(all->call, all->e, all->wait_ms));
    }

    (void)enf_set_reason(r, all->call->reason);
    if (all->call->approval_wait != NULL)
        (void)enf_set_approval_wait(r, all->approval_wait_ms);

    (void)enf_start(r); /* if it has ended already, its descriptor is readable */
    return 0;
}

static int start_watch(struct sources *all, struct err *err)
{
    const char *names[SOURCES_MAX];
    uint64_t versions[SOURCES_MAX];
    if (all->watch != NULL || all->check_ms == 0 || !(sources_are_open(all) || all->are_independent))
        return 0;

    size_t count = 0;
    for (struct source *s = all->at; s < all->at + all->count; s++) {
        s->is_watched = s->secret != NULL;
        if (s->is_watched) {
            names[count] = s->name;
            versions[count++] = s->generation;
        }
    }
    if (count == 0)
        return 0;

    int rc = enf_request_watch_many(all->e, names, versions, count, &all->watch);
    if (rc != 0)
        return err_set(err, rc, "%s", enf_error(NULL));

    set_needs(all->call, all->watch);
    call_set_fetch_period(all->watch, all->check_ms);
    (void)enf_start(all->watch);
    return 0;
}

static void stop_watch(struct sources *all)
{
    enf_request_free(all->watch);
    all->watch = NULL;
}

static struct pollfd wait_for(const struct enf_request *r)
{
    return (struct pollfd){.fd = r != NULL ? enf_fd(r) : -1, .events = POLLIN};
}

int sources_prepare(struct sources *all, struct pollfd ret_fds[SOURCES_FDS], int *timeout_ms, struct err *err)
{
    const uint64_t now = clock_system_monotonic_ms();
    int rc = 0;
    for (size_t i = 0; i < SOURCES_OPENINGS_MAX; i++) {
        if (rc == 0 && all->openings[i] == NULL)
            rc = start_opening(all, now, &all->openings[i], err);
        ret_fds[i] = wait_for(all->openings[i]);
    }

    if (rc == 0)
        rc = start_watch(all, err);
    ret_fds[SOURCES_OPENINGS_MAX] = wait_for(all->watch);

    for (const struct source *s = all->at; s < all->at + all->count; s++) {
        bool is_planned = s->due_ms > now && s->due_ms != NOT_DUE;
        if (is_planned && (*timeout_ms < 0 || s->due_ms - now < (uint64_t)*timeout_ms))
            *timeout_ms = (int)(s->due_ms - now);
    }
    return rc;
}

/* ---- results */

/* If the watch has reported a version during the request, the source stays due unless it has got that version. */
static void record_success(struct sources *all, struct source *s, struct enf_secret *secret)
{
    s->fresh = secret;
    s->pause_ms = 0;
    s->label[0] = '\0';
    if (s->secret == NULL) {
        s->generation = enf_secret_generation(secret);
        stop_watch(all); /* the next one includes this source */
    }
    if (s->generation == enf_secret_generation(secret))
        s->due_ms = NOT_DUE;
}

static void record_failure(struct source *s, uint64_t now)
{
    s->pause_ms = s->pause_ms == 0 ? PAUSE_MIN_MS : min_u64(2 * s->pause_ms, PAUSE_MAX_MS);
    if (s->due_ms == NOT_DUE)
        s->due_ms = now + s->pause_ms;
}

/* A request that has only sorted its sources into groups has made no visit, and the groups' requests follow. */
static void print_walks(const struct walk_call *call, const struct enf_request *r)
{
    const struct enf_result *result = enf_result_of(r);
    const bool has_visits = enf_visit_at(r, 0) != NULL;
    if (call->explain && (has_visits || result->code != 0))
        (void)fputs(result->explanation, stderr);
    if (!call->table || !has_visits)
        return;

    walk_report_print_heads();
    for (size_t i = 0; enf_visit_at(r, i) != NULL; i++)
        walk_report_print_visit(enf_visit_at(r, i));
}

/* The request has its sources in their order. */
static int finish_opening(struct sources *all, struct enf_request *r, struct err *err)
{
    const struct enf_result *result = enf_result_of(r);
    const uint64_t now = clock_system_monotonic_ms();
    size_t index = 0, failures = 0;
    for (struct source *s = all->at; s < all->at + all->count; s++) {
        if (s->opening != r)
            continue;
        const size_t group = call_group_at(r, index);
        struct enf_secret *secret = enf_take_secret_at(r, index++);
        s->opening = NULL;
        if (secret != NULL) {
            record_success(all, s, secret);
        } else if (group != 0) {
            s->group = all->group_count + group;
            s->due_ms = 0;
        } else {
            record_failure(s, now);
            failures++;
        }
    }

    if (failures < index)
        all->group_count += index + 1; /* no group of this request has a higher number */
    if (result->code == 0)
        return 0;

    if (result->is_missing && !sources_are_open(all) && all->missing_text == NULL)
        all->missing_text = strdup(result->text);
    bool adds_id = result->denial_id[0] != '\0' && strstr(result->text, result->denial_id) == NULL;
    return err_set(err, result->code, "%s%s%s", result->text, adds_id ? ", denial " : "",
                   adds_id ? result->denial_id : "");
}

static void finish_watch(struct sources *all)
{
    size_t index = 0;
    for (struct source *s = all->at; s < all->at + all->count; s++) {
        if (!s->is_watched)
            continue;
        const struct enf_result *result = enf_result_at(all->watch, index++);
        if (result->code != 0 || result->generation == s->generation)
            continue;

        s->generation = result->generation;
        const bool has_it = s->opening == NULL && s->generation == enf_secret_generation(s->secret);
        s->due_ms = has_it ? NOT_DUE : 0;
    }
}

int sources_step(struct sources *all, struct err *err)
{
    if (all->watch != NULL && enf_step(all->watch) != ENF_PENDING) {
        finish_watch(all);
        stop_watch(all);
    }

    for (size_t i = 0; i < SOURCES_OPENINGS_MAX; i++) {
        if (all->openings[i] == NULL || enf_step(all->openings[i]) == ENF_PENDING)
            continue;
        print_walks(all->call, all->openings[i]);
        int rc = finish_opening(all, all->openings[i], err);
        enf_request_free(all->openings[i]);
        all->openings[i] = NULL;
        return rc; /* the descriptors of the others stay readable */
    }
    return 0;
}

void sources_close(struct sources *all)
{
    for (size_t i = 0; i < SOURCES_OPENINGS_MAX; i++) {
        enf_request_free(all->openings[i]);
        all->openings[i] = NULL;
    }

    stop_watch(all);
    for (size_t i = 0; i < all->count; i++) {
        enf_secret_free(all->at[i].secret);
        enf_secret_free(all->at[i].fresh);
    }

    enf_close(all->e);
    all->e = NULL;
    all->count = 0;
}
