/* api: enfilade.h, the public interface, over the modules of this folder. */
#include "common/base/file.h"
#include "orchestrator/enfilade.h"
#include "orchestrator/walk/open.h"
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

struct enf_secret {
    struct secret *secret;
    size_t used;
};

static _Thread_local struct err open_err; /* why the last enf_open of this thread failed */

/* Writing to a connection that its node has closed raises SIGPIPE, which would end the program that we are part of. */
struct quiet {
    sigset_t pipe, before;
    bool pending; /* one that is not ours */
};

static void quiet_begin(struct quiet *q)
{
    sigset_t pending;
    sigemptyset(&q->pipe);
    sigaddset(&q->pipe, SIGPIPE);
    q->pending = sigpending(&pending) == 0 && sigismember(&pending, SIGPIPE) == 1;
    (void)pthread_sigmask(SIG_BLOCK, &q->pipe, &q->before); /* threads that are started meanwhile inherit it */
}

static void quiet_end(const struct quiet *q)
{
    const struct timespec now = {0};
    while (!q->pending && sigtimedwait(&q->pipe, NULL, &now) < 0 && errno == EINTR)
        continue;
    (void)pthread_sigmask(SIG_SETMASK, &q->before, NULL);
}

int enf_open(const char *config_path, struct enf **ret)
{
    struct quiet quiet;
    open_err = (struct err){0};
    if (config_path == NULL || ret == NULL)
        return err_set(&open_err, ERR_USAGE, "enf_open: an argument is NULL");
    TRY(file_hold_standard(&open_err));
    quiet_begin(&quiet);
    int rc = open_new(config_path, ret, &open_err);
    quiet_end(&quiet);
    if (rc != 0 && open_err.code == 0)
        err_set(&open_err, rc, "%s", err_advice_text(rc));
    return rc;
}

void enf_close(struct enf *e)
{
    struct quiet quiet;
    if (e == NULL || e->busy || e->owner != getpid())
        return;
    quiet_begin(&quiet);
    open_free(e);
    quiet_end(&quiet);
}

void enf_observe(struct enf *e, enf_observer observer, void *arg)
{
    if (e == NULL)
        return;
    e->observer = observer;
    e->observer_arg = arg;
}

void enf_observe_notices(struct enf *e, enf_notice_observer observer, void *arg)
{
    if (e != NULL)
        notices_observe(&e->notices, observer, arg);
}

static int secret_begin(void *arg, uint64_t plain_len)
{
    struct enf_secret *s = arg;
    secret_free(s->secret); /* of a walk that was made in vain */
    s->secret = NULL;
    if (plain_len > SECRET_MAX)
        return ERR_TOO_LONG;
    return secret_new((size_t)plain_len, &s->secret);
}

static int secret_piece(void *arg, struct bytes piece)
{
    struct enf_secret *s = arg;
    if (piece.len > secret_len(s->secret) - s->used)
        return ERR_TOO_LONG;
    if (piece.len > 0)
        memcpy(secret_write(s->secret) + s->used, piece.p, piece.len);
    s->used += piece.len;
    return 0;
}

/* The loop and its connections are the parent's too after a fork, and are in use while the observer runs. */
static int check_use(struct enf *e, const char *operation, struct enf_secret **ret)
{
    if (e == NULL)
        return err_set(&open_err, ERR_USAGE, "enf_unseal: no struct enf: did enf_open fail?");
    if (e->owner != getpid())
        return err_set(&e->err, ERR_USAGE, "this struct enf belongs to the parent process: call enf_open after fork");
    if (e->busy)
        return err_set(&e->err, ERR_USAGE, "this struct enf is in use: its observer cannot call enf_unseal");
    if (operation == NULL || ret == NULL)
        return err_set(&e->err, ERR_USAGE, "enf_unseal: an argument is NULL");
    return file_hold_standard(&e->err);
}

int enf_unseal(struct enf *e, const char *operation, const char *chain_path, struct enf_secret **ret)
{
    TRY(check_use(e, operation, ret));
    struct err err = {0};
    struct enf_secret *s = calloc(1, sizeof(*s));
    if (s == NULL)
        return err_set(&e->err, ERR_NOMEM, "out of memory");
    struct quiet quiet;
    quiet_begin(&quiet);
    e->busy = true;
    struct open_order order;
    int rc = open_order_init(e, operation, &order, &err);
    order.chain_path = chain_path;
    order.begin = secret_begin;
    order.sink = secret_piece;
    order.arg = s;
    if (rc == 0)
        rc = open_unseal(e, &order, &err);
    e->busy = false;
    e->err = err; /* not what the observer's calls left there */
    quiet_end(&quiet);
    if (rc != 0) {
        enf_secret_free(s);
        return rc;
    }
    *ret = s;
    return 0;
}

const void *enf_secret_data(const struct enf_secret *s)
{
    return s != NULL ? secret_borrow(s->secret).p : NULL;
}

size_t enf_secret_len(const struct enf_secret *s)
{
    return s != NULL ? s->used : 0;
}

void enf_secret_free(struct enf_secret *s)
{
    if (s == NULL)
        return;
    secret_free(s->secret);
    free(s);
}

const char *enf_error(const struct enf *e)
{
    return e != NULL ? e->err.text : open_err.text;
}

const char *enf_error_name(int code)
{
    return code == 0 ? "ok" : err_name(code);
}

int enf_exit_code(int code)
{
    return code == 0 ? EXIT_DONE : (int)err_exit(code);
}

int enf_version(void)
{
    return ENF_VERSION;
}
