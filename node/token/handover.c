/* handover: writes the bundle, closes that direction, and reads until tokend closes the other. */
#include "node/token/handover.h"
#include "proto/tpm_check.h"
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

struct handover {
    uv_pipe_t pipe;
    uv_write_t write;
    uv_shutdown_t shutdown;
    struct buf bundle;
    char answer[TPM_CHECK_REASON_MAX];
    size_t answer_len;
    handover_done done; /* NULL if handover_open has failed */
    void *arg;
};

static void report(const struct handover *h)
{
    const int digit = h->answer[0] - '0';
    const bool has_cure = digit == TPM_FAULT_DISK || digit == TPM_FAULT_NEEDS_RESET;
    if (bytes_is(BYTES(h->answer, h->answer_len), TPM_CHECK_ACCEPTED))
        h->done(h->arg, TPM_FAULT_NONE, BYTES_NONE);
    else if (h->answer_len <= 1)
        h->done(h->arg, TPM_FAULT_OTHER, bytes_str("tokend has not answered, and its log may say why"));
    else
        h->done(h->arg, has_cure ? (enum tpm_list_fault)digit : TPM_FAULT_OTHER,
                BYTES(h->answer + 1, h->answer_len - 1));
}

static void on_closed(uv_handle_t *handle)
{
    struct handover *h = handle->data;
    if (h->done != NULL)
        report(h);
    buf_done(&h->bundle);
    free(h);
}

void handover_cancel(struct handover *h)
{
    if (!uv_is_closing((uv_handle_t *)&h->pipe))
        uv_close((uv_handle_t *)&h->pipe, on_closed);
}

static void on_alloc(uv_handle_t *handle, [[maybe_unused]] size_t suggested, uv_buf_t *ret)
{
    struct handover *h = handle->data;
    *ret = uv_buf_init(h->answer + h->answer_len, (unsigned)(sizeof(h->answer) - h->answer_len));
}

/* An answer that is too long ends with UV_ENOBUFS. */
static void on_read(uv_stream_t *stream, ssize_t n, [[maybe_unused]] const uv_buf_t *b)
{
    struct handover *h = stream->data;
    if (n < 0)
        handover_cancel(h);
    else
        h->answer_len += (size_t)n;
}

void handover_send(struct handover *h, struct buf bundle)
{
    uv_stream_t *stream = (uv_stream_t *)&h->pipe;
    const uv_buf_t whole = uv_buf_init((char *)bundle.p, (unsigned)bundle.len);
    h->bundle = bundle;

    /* A broken connection shows in on_read. */
    const bool is_sent = buf_ok(&bundle) && uv_write(&h->write, stream, &whole, 1, NULL) == 0 &&
                         uv_shutdown(&h->shutdown, stream, NULL) == 0;
    if (!is_sent || uv_read_start(stream, on_alloc, on_read) != 0)
        handover_cancel(h);
}

int handover_open(uv_loop_t *loop, const char *path, unsigned peer_uid, handover_done done, void *arg,
                  struct handover **ret)
{
    const int fd = ask_connect(path, true, peer_uid, NULL);
    if (fd < 0)
        return fd;

    struct handover *h = calloc(1, sizeof(*h));
    if (h == NULL || uv_pipe_init(loop, &h->pipe, 0) != 0) {
        (void)close(fd);
        free(h);
        return ERR_NOMEM;
    }

    h->pipe.data = h;
    if (uv_pipe_open(&h->pipe, fd) != 0) {
        (void)close(fd);
        handover_cancel(h);
        return ERR_TOKEN;
    }

    h->done = done;
    h->arg = arg;
    *ret = h;
    return 0;
}
