/* api: enfilade.h: its arguments are checked here, its work is done in api/. */
#include "common/base/file.h"
#include "orchestrator/api/engine.h"
#include "orchestrator/api/process.h"
#include "orchestrator/api/simple_call.h"
#include "orchestrator/base/workload_files.h"
#include "orchestrator/fields/fields.h"
#include <stdlib.h>
#include <string.h>

#define FORKED "this struct enf belongs to the parent process: call enf_open after fork"

/* Why this thread's last call failed, where no request can say it: for enf_error(NULL), and for enf_error(refused_for).
 */
static _Thread_local struct err early, refusal;
static _Thread_local const struct enf *refused_for;

int enf_version(void)
{
    return ENF_VERSION;
}

int enf_setup(unsigned allow, size_t locked_bytes)
{
    early = (struct err){0};
    return process_setup(allow, locked_bytes, &early);
}

/* ---- handles */

static int open_handle(const char *config_path, struct enf **ret, struct err *err)
{
    struct enf *e = NULL;
    TRY(file_hold_standard(err));
    TRY(process_prepare(err));
    TRY(open_load(config_path, &e, err));
    int rc = process_commit(e->config, err);
    if (rc == 0)
        rc = queue_new(e, process_walks_max(), err);
    if (rc != 0) {
        open_free(e);
        return rc;
    }
    *ret = e;
    return 0;
}

struct opening {
    const char *config_path;
    struct enf **ret;
    struct err *err;
    int rc;
};

static void *run_opening(void *arg)
{
    struct opening *o = arg;
    o->rc = open_handle(o->config_path, o->ret, o->err);
    return NULL;
}

/* Reading documents and keys clears OpenSSL's error queue, and fetches algorithms from its default library context.
 * Both are per thread, and the caller's belong to the program. If no thread can be started, requests will say so. */
static int open_on_own_thread(const char *config_path, struct enf **ret, struct err *err)
{
    struct opening o = {.config_path = config_path, .ret = ret, .err = err};
    pthread_t thread;
    if (!process_start_thread(run_opening, &o, &thread))
        return open_handle(config_path, ret, err);

    (void)pthread_join(thread, NULL);
    return o.rc;
}

int enf_open(const char *config_path, struct enf **ret)
{
    int state;
    early = (struct err){0};
    if (ret == NULL)
        return err_set(&early, ERR_USAGE, "enf_open: an argument is NULL");
    if (config_path == NULL)
        config_path = workload_files_default_config();

    (void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &state);
    int rc = open_on_own_thread(config_path, ret, &early);
    (void)pthread_setcancelstate(state, NULL);
    if (rc != 0 && early.code == 0)
        err_set(&early, rc, "%s", err_advice_text(rc));
    if (rc == 0 && refused_for == *ret) /* another's, which had this address */
        refused_for = NULL;
    return rc;
}

static bool is_ours(const struct enf *e)
{
    return e != NULL && queue_is_ours(e->queue);
}

void enf_close(struct enf *e)
{
    if (is_ours(e) && !queue_is_observing(e->queue))
        engine_close(e->queue);
}

const char *enf_name(const struct enf *e, size_t index)
{
    return e != NULL && index < e->config->operation_count ? config_secret_name(&e->config->operations[index]) : NULL;
}

const char *enf_certificate_path(const struct enf *e, size_t index)
{
    return e != NULL && index < e->config->operation_count ? e->config->operations[index].certificate : NULL;
}

void enf_observe(struct enf *e, enf_observer observer, void *arg)
{
    if (!is_ours(e))
        return;
    queue_lock(e->queue);
    e->observer = observer;
    e->observer_arg = arg;
    queue_unlock(e->queue);
}

void enf_observe_notices(struct enf *e, enf_notice_observer observer, void *arg)
{
    if (is_ours(e))
        queue_observe_notices(e->queue, observer, arg);
}

/* ---- secrets */

static int check_simple_call(struct enf *e, bool has_arguments, struct err *err)
{
    if (!is_ours(e))
        return err_set(err, ERR_USAGE, FORKED);
    if (queue_is_observing(e->queue))
        return err_set(err, ERR_USAGE, "this struct enf is in use: its observer cannot call enf_unseal");
    return has_arguments ? 0 : err_set(err, ERR_USAGE, "enf_unseal: an argument is NULL");
}

static void keep_refusal(const struct enf *e, const struct err *why)
{
    if (why->code != 0) {
        refusal = *why;
        refused_for = e;
    } else if (refused_for == e) {
        refused_for = NULL;
    }
}

int enf_unseal(struct enf *e, const char *name, const char *chain_path, struct enf_secret **ret)
{
    struct err why = {0};
    if (e == NULL)
        return err_set(&early, ERR_USAGE, "enf_unseal: the handle is NULL: did enf_open fail?");
    int rc = check_simple_call(e, name != NULL && ret != NULL, &why);
    if (rc == 0)
        rc = simple_call_unseal(e, name, chain_path, ret, &why);
    keep_refusal(e, &why);
    return rc;
}

int enf_unseal_many(struct enf *e, const char *const *names, size_t count, struct enf_secret **ret_secrets)
{
    struct err why = {0};
    if (e == NULL)
        return err_set(&early, ERR_USAGE, "enf_unseal_many: the handle is NULL: did enf_open fail?");
    int rc = check_simple_call(e, names != NULL && ret_secrets != NULL, &why);
    if (rc == 0)
        rc = simple_call_unseal_many(e, names, count, ret_secrets, &why);
    keep_refusal(e, &why);
    return rc;
}

const void *enf_secret_data(const struct enf_secret *s)
{
    return s != NULL ? secret_borrow(s->secret).p : NULL;
}

size_t enf_secret_len(const struct enf_secret *s)
{
    return s != NULL ? s->used : 0;
}

uint64_t enf_secret_generation(const struct enf_secret *s)
{
    return s != NULL ? s->generation : 0;
}

int64_t enf_secret_expires_s(const struct enf_secret *s)
{
    return s != NULL ? s->expires_s : 0;
}

int64_t enf_secret_issued_s(const struct enf_secret *s)
{
    return s != NULL ? s->issued_s : 0;
}

uint64_t enf_secret_origin(const struct enf_secret *s)
{
    return s != NULL ? s->origin : 0;
}

_Static_assert(ENF_FIELD_MAX == FIELD_KEY_MAX, "enfilade.h must have the limit of fields");

static int copy_field(const struct enf_secret *s, const char *path, struct secret **ret_value, struct err *err)
{
    if (path[0] == '\0' || strlen(path) > FIELD_KEY_MAX)
        return err_set(err, ERR_USAGE, "the name of a field, of up to %d characters, must follow '#'", FIELD_KEY_MAX);

    struct field field;
    TRY(fields_look_up(BYTES(enf_secret_data(s), s->used), path, &field, err));
    return field_copy(&field, ret_value, err);
}

int enf_secret_field(const struct enf_secret *s, const char *field, struct enf_secret **ret)
{
    early = (struct err){0};
    if (s == NULL || field == NULL || ret == NULL)
        return err_set(&early, ERR_USAGE, "enf_secret_field: an argument is NULL");

    struct secret *value = NULL;
    TRY(copy_field(s, field, &value, &early));

    struct enf_secret *copy = malloc(sizeof(*copy));
    if (copy == NULL) {
        secret_free(value);
        return err_set(&early, ERR_NOMEM, "out of memory");
    }
    *copy = *s;
    copy->secret = value;
    copy->used = secret_len(value);
    *ret = copy;
    return 0;
}

void enf_secret_free(struct enf_secret *s)
{
    outcome_free_secret(s);
}

/* ---- requests; their setters are in api/settings.c */

static int make_request(struct enf *e, enum request_kind kind, const char *name, struct enf_request **ret)
{
    early = (struct err){0};
    if (e == NULL || name == NULL || ret == NULL)
        return err_set(&early, ERR_USAGE, "cannot create a request: an argument is NULL");
    return is_ours(e) ? call_new(e, kind, name, ret, &early) : err_set(&early, ERR_USAGE, FORKED);
}

int enf_request_unseal(struct enf *e, const char *name, struct enf_request **ret)
{
    return make_request(e, REQUEST_UNSEAL, name, ret);
}

static int make_request_for_many(struct enf *e, enum request_kind kind, const char *const *names, size_t count,
                                 struct enf_request **ret)
{
    early = (struct err){0};
    if (e == NULL || names == NULL || ret == NULL)
        return err_set(&early, ERR_USAGE, "cannot create a request: an argument is NULL");
    if (!is_ours(e))
        return err_set(&early, ERR_USAGE, FORKED);
    return call_new_many(e, kind, names, count, ret, &early);
}

int enf_request_unseal_many(struct enf *e, const char *const *names, size_t count, struct enf_request **ret)
{
    return make_request_for_many(e, REQUEST_UNSEAL, names, count, ret);
}

int enf_request_watch_many(struct enf *e, const char *const *names, const uint64_t *versions, size_t count,
                           struct enf_request **ret)
{
    if (versions == NULL)
        return err_set(&early, ERR_USAGE, "cannot create a request: an argument is NULL");
    TRY(make_request_for_many(e, REQUEST_WATCH, names, count, ret));

    for (size_t i = 0; i < count; i++)
        (*ret)->items[i].generation = versions[i];
    return 0;
}

int enf_request_watch(struct enf *e, const char *name, struct enf_request **ret)
{
    return make_request(e, REQUEST_WATCH, name, ret);
}

int enf_request_version(struct enf *e, const char *name, struct enf_request **ret)
{
    return make_request(e, REQUEST_VERSION, name, ret);
}

int enf_request_version_many(struct enf *e, const char *const *names, size_t count, struct enf_request **ret)
{
    return make_request_for_many(e, REQUEST_VERSION, names, count, ret);
}

static int request_usage(struct enf *e, const char *name, struct key_operation key_operation, struct enf_request **ret)
{
    if ((key_operation.input.p == NULL && key_operation.input.len > 0) ||
        key_operation.input.len > KEY_OPERATION_INPUT_MAX)
        return err_set(&early, ERR_USAGE, "cannot create a request: the input is NULL, or longer than 512 KiB");
    void *copy = malloc(key_operation.input.len + 1);
    int rc = copy != NULL ? make_request(e, REQUEST_UNSEAL, name, ret) : err_set(&early, ERR_NOMEM, "out of memory");
    if (rc != 0) {
        free(copy);
        return rc;
    }
    if (key_operation.input.len > 0)
        memcpy(copy, key_operation.input.p, key_operation.input.len);
    key_operation.input.p = (*ret)->input = copy;
    (*ret)->order.key_operation = key_operation;
    return 0;
}

int enf_request_sign(struct enf *e, const char *name, const void *digest, size_t len, struct enf_request **ret)
{
    return request_usage(e, name, (struct key_operation){.use = KEY_USE_SIGN, .input = BYTES(digest, len)}, ret);
}

int enf_request_sign_pss(struct enf *e, const char *name, const void *digest, size_t len, struct enf_request **ret)
{
    const struct key_operation key_operation = {.use = KEY_USE_SIGN, .input = BYTES(digest, len), .uses_pss = true};
    return request_usage(e, name, key_operation, ret);
}

int enf_request_decrypt(struct enf *e, const char *name, const void *jwe, size_t len, struct enf_request **ret)
{
    return request_usage(e, name, (struct key_operation){.use = KEY_USE_DECRYPT, .input = BYTES(jwe, len)}, ret);
}

int enf_request_public_key(struct enf *e, const char *name, int use, struct enf_request **ret)
{
    if (use != ENF_KEY_SIGN && use != ENF_KEY_DECRYPT)
        return err_set(&early, ERR_USAGE, "cannot create a request: use is neither ENF_KEY_SIGN nor ENF_KEY_DECRYPT");
    const struct key_operation key_operation = {.use = use == ENF_KEY_SIGN ? KEY_USE_SIGN : KEY_USE_DECRYPT,
                                                .is_public_only = true};
    return request_usage(e, name, key_operation, ret);
}

static bool is_usable(const struct enf_request *r)
{
    return r != NULL && queue_is_ours(r->queue);
}

void enf_request_free(struct enf_request *r)
{
    if (is_usable(r))
        call_free(r);
}

int enf_perform(struct enf_request *r)
{
    return is_usable(r) ? call_perform(r) : ERR_USAGE;
}

int enf_start(struct enf_request *r)
{
    return is_usable(r) ? call_start(r) : ERR_USAGE;
}

int enf_fd(const struct enf_request *r)
{
    return is_usable(r) ? r->fd : ERR_USAGE;
}

int enf_step(struct enf_request *r)
{
    return is_usable(r) ? call_step(r) : ERR_USAGE;
}

void enf_cancel(struct enf_request *r)
{
    if (is_usable(r))
        request_cancel(r);
}

#define UNUSABLE(why)                                                                                                  \
    {                                                                                                                  \
        .code = ERR_USAGE, .text = (why), .stage = "", .node = "", .denial_id = "", .explanation = "", .name = ""      \
    }

const struct enf_result *enf_result_of(const struct enf_request *r)
{
    static const struct enf_result none = UNUSABLE("there is no request"), forked = UNUSABLE(FORKED);
    if (r == NULL)
        return &none;
    return is_usable(r) ? &r->result : &forked;
}

struct enf_secret *enf_take_secret(struct enf_request *r)
{
    if (!is_usable(r) || r->result.code != 0)
        return NULL;
    struct enf_secret *s = r->outcome.secret;
    r->outcome.secret = NULL;
    return s;
}

const struct enf_result *enf_result_at(const struct enf_request *r, size_t index)
{
    return is_usable(r) && r->result.code != ENF_PENDING && index < r->item_count ? &r->items[index].result : NULL;
}

struct enf_secret *enf_take_secret_at(struct enf_request *r, size_t index)
{
    if (enf_result_at(r, index) == NULL || index >= r->outcome.part_count)
        return NULL;
    struct enf_secret *s = r->outcome.parts[index].secret;
    r->outcome.parts[index].secret = NULL;
    return s;
}

static const struct event_list_item *event_at(const struct enf_request *r, enum event_list_kind kind, size_t index)
{
    if (!is_usable(r))
        return NULL;
    queue_lock(r->queue);
    const struct event_list_item *item = event_list_at(&r->events, kind, index);
    queue_unlock(r->queue);
    return item;
}

const struct enf_visit *enf_visit_at(const struct enf_request *r, size_t index)
{
    const struct event_list_item *item = event_at(r, EVENT_LIST_VISIT, index);
    return item != NULL ? &item->visit : NULL;
}

const struct enf_notice *enf_notice_at(const struct enf_request *r, size_t index)
{
    const struct event_list_item *item = event_at(r, EVENT_LIST_NOTICE, index);
    return item != NULL ? &item->notice : NULL;
}

/* ---- errors */

#define SAME_CODE(name, ...) _Static_assert((int)ENF_ERR_##name == (int)ERR_##name, "enfilade.h must have every error");
ERR_TABLE(SAME_CODE)

const char *enf_error(const struct enf *e)
{
    if (e == NULL)
        return early.text;
    if (refused_for == e)
        return refusal.text;
    return is_ours(e) ? simple_call_error(e->queue) : FORKED;
}

const char *enf_error_name(int code)
{
    return code == 0 ? "ok" : err_name(code);
}

int enf_exit_code(int code)
{
    return code == 0 ? EXIT_DONE : (int)err_exit(code);
}
