/* value: keeps the value in locked memory, and changes none of its bytes. */
#include "orchestrator/admin/commands/secret/value.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/commands/secret/value_check.h"
#include "orchestrator/cli/archive.h"
#include "orchestrator/client/terminal.h"
#include "orchestrator/walk/payload_download.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TYPED_MAX 1000u /* terminal_secret cuts a line that is a little longer */

_Static_assert(VALUE_INLINE_MAX < SECRET_MAX, "the head shows whether a value is large");

static int read_more(const struct value *v, uint8_t *to, size_t len, size_t *ret_len, struct err *err)
{
    if (io_read_full(v->fd, to, len, ret_len) == 0)
        return 0;
    return err_set(err, errno == EISDIR || errno == EBADF ? ERR_USAGE : ERR_IO, "the value cannot be read: %s%s",
                   strerror(errno), errno == EISDIR ? "; name it with --from" : "");
}

static bool is_whole(const struct value *v)
{
    return v->len < SECRET_MAX && v->archive == NULL;
}

static struct bytes head_of(const struct value *v)
{
    return BYTES(secret_borrow(v->head).p, v->len);
}

static int prompt(const char *name, struct value *v, struct err *err)
{
    int rc = terminal_secret("Value for ", name, &v->head);
    if (rc != 0)
        return err_set(err, rc,
                       "no value of one line was typed, so nothing was stored. Give a value of several lines with "
                       "--from FILE, or on stdin");

    v->len = secret_len(v->head);
    if (v->len > TYPED_MAX)
        return err_set(err, ERR_USAGE, "a typed value may have up to %u bytes: pass a longer one on stdin", TYPED_MAX);
    return value_check_stdin(head_of(v), "--from", err);
}

static int open_path(const char *path, struct value *v, struct err *err)
{
    if (str_equal(path, VALUE_CHECK_UNCHECKED_STDIN))
        return 0;

    struct stat st;
    if (stat(path, &st) == 0 && S_ISDIR(st.st_mode)) {
        TRY(archive_pack(path, &v->archive, err));
        v->fd = archive_fd(v->archive);
        return 0;
    }

    v->fd = open(path, O_RDONLY | O_CLOEXEC);
    return v->fd >= 0 ? 0 : file_fault(path, errno, "read", err);
}

int value_open(const char *name, const char *path, struct value *ret, struct err *err)
{
    *ret = (struct value){.fd = STDIN_FILENO};
    if (path != NULL)
        TRY(open_path(path, ret, err));
    else if (isatty(STDIN_FILENO) == 1)
        return prompt(name, ret, err);

    if (secret_new(SECRET_MAX, &ret->head) != 0)
        return secret_fault((size_t)SECRET_MAX, err);
    TRY(read_more(ret, secret_write(ret->head), SECRET_MAX, &ret->len, err));
    if (ret->len == 0) /* usually the command before the pipe has failed */
        return err_set(err, ERR_USAGE, "%s is empty, so nothing was stored", path != NULL ? path : "stdin");

    struct stat st;
    const bool is_file = fstat(ret->fd, &st) == 0 && S_ISREG(st.st_mode);
    ret->is_stream = !is_file && ret->archive == NULL;
    if (path == NULL && is_whole(ret))
        TRY(value_check_stdin(head_of(ret), "--from", err));
    if (ret->len > VALUE_INLINE_MAX)
        TRY(payload_temporary_file(NULL, &ret->payload, err));
    return 0;
}

static int draw(size_t len, struct secret **ret, struct err *err)
{
    const int rc = secret_random(len, ret);
    if (rc == ERR_NOMEM)
        return secret_fault(len, err);
    if (rc != 0)
        return err_set(err, rc, "the random generator has failed, so nothing was stored");
    return 0;
}

/* Bytes from the last multiple of the alphabet's length on are dropped, so that all characters are equally likely. */
static int fill_with_text(struct secret *text, struct err *err)
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    const size_t count = sizeof(alphabet) - 1, limit = 256 - 256 % count, len = secret_len(text);

    for (size_t filled = 0; filled < len;) {
        struct secret *pool = NULL;
        TRY(draw(len - filled, &pool, err));

        const struct bytes drawn = secret_borrow(pool);
        for (size_t i = 0; i < drawn.len; i++)
            if (drawn.p[i] < limit)
                secret_write(text)[filled++] = (uint8_t)alphabet[drawn.p[i] % count];
        secret_free(pool);
    }
    return 0;
}

int value_generate(size_t len, bool is_printable, struct value *ret, struct err *err)
{
    *ret = (struct value){.fd = STDIN_FILENO, .len = len};
    TRY(draw(len, &ret->head, err));
    if (is_printable)
        TRY(fill_with_text(ret->head, err));
    return 0;
}

int value_read(void *arg, struct secret *room, size_t *ret_len, struct err *err)
{
    struct value *v = arg;
    size_t wanted = secret_len(room), left = v->len - v->used, more = 0;
    size_t len = min_size(left, wanted);
    memcpy(secret_write(room), secret_borrow(v->head).p + v->used, len);
    v->used += len;

    if (len < wanted && v->len == SECRET_MAX)
        TRY(read_more(v, secret_write(room) + len, wanted - len, &more, err));
    *ret_len = len + more;

    v->later_len += more;
    if (v->is_stream && v->len + v->later_len > VALUE_STREAM_MAX)
        return err_set(err, ERR_USAGE,
                       "the value has not ended after %llu GiB, so nothing was stored. Check where it comes from. If "
                       "it is that large, save it in a file, and name that with --from",
                       VALUE_STREAM_MAX >> 30);
    return 0;
}

static int write_error(struct err *err)
{
    return err_set(
        err, ERR_IO,
        "cannot write the encrypted value to a temporary file: %s; set TMPDIR to a directory with enough space",
        strerror(errno));
}

int value_write(void *arg, struct bytes chunk, struct err *err)
{
    const struct value *v = arg;
    return fwrite(chunk.p, 1, chunk.len, v->payload) == chunk.len ? 0 : write_error(err);
}

int value_finish(struct value *v, struct err *err)
{
    if (v->payload != NULL && fflush(v->payload) != 0)
        return write_error(err);
    if (v->archive != NULL)
        TRY(archive_finish(v->archive, err));
    return 0;
}

bool value_rewind(struct value *v)
{
    if (v->payload != NULL || v->archive != NULL)
        return v->used == 0;
    v->used = 0;
    return true;
}

void value_warn(const struct value *v)
{
    if (!is_whole(v))
        return;

    value_check_warn_of_byte_order_mark(head_of(v));
    if (v->fd != STDIN_FILENO)
        value_check_warn_of_file(head_of(v));
}

void value_close(struct value *v)
{
    if (v->archive == NULL && v->fd > STDIN_FILENO)
        (void)close(v->fd);
    if (v->payload != NULL)
        (void)fclose(v->payload);
    archive_free(v->archive);
    secret_free(v->head);
    *v = (struct value){.head = NULL};
}
