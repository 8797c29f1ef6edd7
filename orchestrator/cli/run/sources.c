/* sources: one request for each secret, all on one handle. */
#include "orchestrator/cli/run/sources.h"
#include "orchestrator/api/call.h"
#include "orchestrator/base/words.h"
#include "orchestrator/cli/walk_report.h"
#include <string.h>

#define PAUSE_MIN_MS 5000u
#define PAUSE_MAX_MS 900000u /* each attempt may use quota, or ask an approver */

static const struct source *find(const struct sources *all, const char *name)
{
    for (size_t i = 0; i < all->count; i++)
        if (strcmp(all->at[i].name, name) == 0)
            return &all->at[i];
    return NULL;
}

int sources_add(struct sources *all, const char *name, struct err *err)
{
    if (find(all, name) != NULL)
        return 0;
    if (all->count == SOURCES_MAX)
        return err_set(err, ERR_USAGE, "more than %d secrets: store several values as fields of one", SOURCES_MAX);
    words_copy(all->at[all->count++].name, sizeof(all->at[0].name), name);
    return 0;
}

struct bytes sources_value(const struct sources *all, const char *name)
{
    const struct source *s = find(all, name);
    return s != NULL ? BYTES(enf_secret_data(s->secret), enf_secret_len(s->secret)) : BYTES_NONE;
}

bool sources_are_open(const struct sources *all)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->at[i].secret == NULL)
            return false;
    return true;
}

static void on_notice(void *arg, const struct enf_notice *notice)
{
    (void)arg;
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
    int rc = enf_open(cli_workload_config(call->config), &all->e);
    if (rc != 0)
        return err_set(err, rc, "%s", enf_error(NULL));
    for (size_t i = 0; i < all->count; i++)
        TRY(open_order_init(all->e, all->at[i].name, &order, err));
    if (!call->json)
        enf_observe_notices(all->e, on_notice, NULL);
    return 0;
}

/* A setter that fails makes the request fail, and walk_call_check has accepted the needs. */
static void configure(const struct sources *all, const struct source *s)
{
    const struct walk_call *call = all->call;
    for (size_t i = 0; i < call->needs.count; i++) {
        const char *need = call->needs.at[i];
        name_text key;
        (void)snprintf(key, sizeof(key), "%.*s", (int)strcspn(need, "="), need);
        (void)enf_set_need(s->request, key, need + strlen(key) + 1);
    }
    if (s->is_watch) {
        call_set_fetch_period(s->request, all->check_ms);
        if (s->pause_ms > 0)
            (void)enf_set_deadline(s->request, s->pause_ms);
        return;
    }
    call_wait_in_queue(s->request); /* so that any number of secrets open, however slow the attester is */
    (void)enf_set_wait(s->request, s->secret == NULL ? all->wait_ms : 0);
    (void)enf_set_reason(s->request, call->reason);
    if (call->approval_wait != NULL)
        (void)enf_set_approval_wait(s->request, all->approval_wait_ms);
}

int sources_prepare(struct sources *all, struct source *s, int *ret_fd, struct err *err)
{
    *ret_fd = -1;
    if (s->request == NULL && s->is_watch && all->check_ms == 0)
        return 0;
    if (s->request == NULL) {
        int rc = (s->is_watch ? enf_request_watch : enf_request_unseal)(all->e, s->name, &s->request);
        if (rc != 0)
            return err_set(err, rc, "%s", enf_error(NULL));
        configure(all, s);
        (void)enf_start(s->request); /* if it has ended already, its descriptor is readable */
    }
    *ret_fd = enf_fd(s->request);
    return 0;
}

static int finish_opening(struct source *s, struct enf_secret **ret_secret, struct err *err)
{
    const struct enf_result *r = enf_result_of(s->request);
    s->is_watch = true;
    if (r->code == 0) {
        s->pause_ms = 0;
        *ret_secret = enf_take_secret(s->request);
        return 0;
    }
    s->pause_ms = s->pause_ms == 0 ? PAUSE_MIN_MS : 2 * s->pause_ms;
    s->pause_ms = s->pause_ms < PAUSE_MAX_MS ? s->pause_ms : PAUSE_MAX_MS;
    bool adds_id = r->denial_id[0] != '\0' && strstr(r->text, r->denial_id) == NULL;
    return err_set(err, r->code, "secret '%s': %s%s%s", s->name, r->text, adds_id ? ", denial " : "",
                   adds_id ? r->denial_id : "");
}

int sources_step(struct source *s, struct enf_secret **ret_secret, struct err *err)
{
    int rc = 0;
    *ret_secret = NULL;
    if (enf_step(s->request) == ENF_PENDING)
        return 0;
    if (s->is_watch)
        s->is_watch = s->pause_ms == 0 && (enf_result_of(s->request)->changed & ENF_CHANGED_SECRET) == 0;
    else
        rc = finish_opening(s, ret_secret, err);
    enf_request_free(s->request);
    s->request = NULL;
    return rc;
}

void sources_close(struct sources *all)
{
    for (size_t i = 0; i < all->count; i++) {
        enf_request_free(all->at[i].request);
        enf_secret_free(all->at[i].secret);
    }
    enf_close(all->e);
    all->e = NULL;
    all->count = 0;
}
