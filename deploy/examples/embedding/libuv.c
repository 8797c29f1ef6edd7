/* libuv: a daemon that always holds the newest generation of its secret, on a libuv loop.
 *
 *   cc libuv.c $(pkg-config --cflags --libs enfilade libuv) -o libuv && ./libuv client.yaml unlock-db
 *
 * It unseals, watches until something changes, and unseals again. SIGTERM ends it. */
#include <enfilade.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <uv.h>

struct daemon {
    struct enf *e;
    const char *name;
    struct enf_secret *secret;
    struct enf_request *request;
    bool is_watching;
    int rc;
    uv_poll_t poll;
    uv_signal_t term;
};

static void begin(struct daemon *d);

static void fail(struct daemon *d, int rc, const char *why)
{
    fprintf(stderr, "%s: %s\n", enf_error_name(rc), why);
    d->rc = rc;
    uv_stop(uv_default_loop());
}

/* Only now has the descriptor left the loop, so that the request may be freed. */
static void on_closed(uv_handle_t *handle)
{
    struct daemon *d = handle->data;
    const struct enf_result *result = enf_result_of(d->request);
    int rc = result->code;
    if (rc != 0) {
        fail(d, rc, result->text);
    } else if (!d->is_watching) {
        enf_secret_free(d->secret);
        d->secret = enf_take_secret(d->request);
        printf("holding generation %llu\n", (unsigned long long)enf_secret_generation(d->secret));
        (void)fflush(stdout);
    }
    enf_request_free(d->request);
    d->request = NULL;
    d->is_watching = !d->is_watching;
    if (rc == 0)
        begin(d);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct daemon *d = poll->data;
    (void)status;
    (void)events;
    if (enf_step(d->request) != ENF_PENDING)
        uv_close((uv_handle_t *)poll, on_closed);
}

static void begin(struct daemon *d)
{
    int rc = (d->is_watching ? enf_request_watch : enf_request_unseal)(d->e, d->name, &d->request);
    if (rc != 0) {
        fail(d, rc, enf_error(NULL));
        return;
    }
    enf_set_wait(d->request, ENF_FOREVER);
    uv_poll_init(uv_default_loop(), &d->poll, enf_fd(d->request));
    if (enf_start(d->request) == ENF_PENDING)
        uv_poll_start(&d->poll, UV_READABLE, on_readable);
    else
        uv_close((uv_handle_t *)&d->poll, on_closed);
}

static void on_term(uv_signal_t *term, int number)
{
    (void)number;
    uv_stop(term->loop);
}

int main(int argc, char **argv)
{
    static struct daemon d = {.poll.data = &d};
    if (argc != 3) {
        fprintf(stderr, "usage: %s CLIENT.YAML NAME\n", argv[0]);
        return 2;
    }
    d.name = argv[2];
    int rc = enf_open(argv[1], &d.e);
    if (rc != 0) {
        fprintf(stderr, "%s\n", enf_error(NULL));
        return enf_exit_code(rc);
    }
    uv_signal_init(uv_default_loop(), &d.term);
    uv_signal_start(&d.term, on_term, SIGTERM);
    begin(&d);
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    enf_request_free(d.request); /* cancels it */
    enf_secret_free(d.secret);
    enf_close(d.e);
    return enf_exit_code(d.rc);
}
