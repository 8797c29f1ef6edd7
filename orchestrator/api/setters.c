/* setters: the enf_set_* functions, which configure a request before it starts. */
#include "common/base/minmax.h"
#include "orchestrator/api/call.h"
#include "orchestrator/api/output.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int check(const struct enf_request *r)
{
    return r != NULL && queue_is_ours(r->queue) && r->began_ms == 0 ? 0 : ERR_USAGE;
}

static int refuse(struct enf_request *r, int code, const char *text)
{
    struct err why = {0};
    err_set(&why, code, "%s", text);
    return call_fail_before_start(r, &why);
}

static int set_text(struct enf_request *r, char **place, const char *text)
{
    free(*place);
    *place = text != NULL ? strdup(text) : NULL;
    if (text != NULL && *place == NULL)
        return refuse(r, ERR_NOMEM, "out of memory");
    return 0;
}

int enf_set_need(struct enf_request *r, const char *key, const char *value)
{
    struct err why = {0};
    TRY(check(r));
    if (key == NULL || value == NULL)
        return refuse(r, ERR_USAGE, "enf_set_need: an argument is NULL");

    int rc = needs_set(&r->order.needs, key, value, &why);
    for (size_t i = 0; rc == 0 && i < r->item_count; i++)
        rc = needs_set(&r->items[i].needs, key, value, &why);
    return rc != 0 ? call_fail_before_start(r, &why) : 0;
}

int enf_set_chain(struct enf_request *r, const char *path)
{
    TRY(check(r));
    if (r->items != NULL && path != NULL)
        return refuse(r, ERR_USAGE, "enf_set_chain: a chain is for one secret, and this request is for several");
    return set_text(r, &r->chain_path, path);
}

int enf_set_deadline(struct enf_request *r, uint64_t ms)
{
    TRY(check(r));
    if (ms == 0)
        return refuse(r, ERR_USAGE, "enf_set_deadline: the deadline must be at least 1 ms");

    r->order.deadline_ms = min_u64(ms, REQUEST_DEADLINE_MAX_MS);
    r->has_deadline = true;
    return 0;
}

int enf_set_version(struct enf_request *r, uint64_t version)
{
    TRY(check(r));
    if (r->items != NULL || r->kind != REQUEST_UNSEAL)
        return refuse(r, ERR_USAGE, "enf_set_version: only a request that opens or uses one secret takes a version");
    if (version == 0 || version > INT64_MAX)
        return refuse(r, ERR_USAGE, "enf_set_version: a version is a number from 1");

    r->order.wanted.generation = version;
    return 0;
}

int enf_set_wait(struct enf_request *r, uint64_t ms)
{
    TRY(check(r));
    r->wait_ms = ms;
    return 0;
}

int enf_set_output(struct enf_request *r, int fd)
{
    TRY(check(r));
    if (r->items != NULL)
        return refuse(r, ERR_USAGE, "enf_set_output: an output is for one secret, and this request is for several");

    struct err why = {0};
    int copy = -1;
    if (output_copy(fd, &copy, &why) != 0)
        return call_fail_before_start(r, &why);

    if (r->output >= 0)
        (void)close(r->output);
    r->output = copy;
    r->given_output = fd;
    return 0;
}

int enf_set_reason(struct enf_request *r, const char *text)
{
    TRY(check(r));
    return set_text(r, &r->reason, text);
}

int enf_set_approval_wait(struct enf_request *r, uint64_t ms)
{
    TRY(check(r));
    r->order.approval_wait_ms = ms;
    return 0;
}

int enf_set_warm(struct enf_request *r)
{
    TRY(check(r));
    r->is_warm = true;
    if (r->kind != REQUEST_WATCH)
        return refuse(r, ERR_USAGE, "enf_set_warm: only a watch can keep connections warm");
    return 0;
}

int enf_set_all_needed(struct enf_request *r)
{
    TRY(check(r));
    if (r->items == NULL || r->kind != REQUEST_UNSEAL)
        return refuse(r, ERR_USAGE, "enf_set_all_needed: this request does not open several secrets");

    /* A name that client.yaml does not know would end the request at its start. Now it is reported with the others. */
    queue_lock(r->queue);
    r->needs_all = true;
    if (r->outcome.is_missing)
        outcome_done(&r->outcome);
    queue_unlock(r->queue);
    return 0;
}

int enf_set_observer(struct enf_request *r, enf_observer observer, void *arg)
{
    TRY(check(r));
    r->order.observer = observer;
    r->order.observer_arg = arg;
    return 0;
}
