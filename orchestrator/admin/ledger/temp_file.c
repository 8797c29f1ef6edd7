/* temp_file: writes through a buffer and reads without one. */
#include "orchestrator/admin/ledger/temp_file.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *directory(void)
{
    const char *given = getenv("TMPDIR");
    return given != NULL ? given : "/tmp";
}

static int io_error(struct err *err)
{
    return err_set(err, ERR_IO, "cannot use a temporary file in %s: %s; set TMPDIR to a directory with free space",
                   directory(), strerror(errno));
}

static int create_file(struct temp_file *s, struct err *err)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%.4000s/enfilade-audit-XXXXXX", directory());
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return io_error(err);

    (void)unlink(path);
    s->file = fdopen(fd, "w");
    if (s->file != NULL)
        return 0;

    int rc = io_error(err);
    (void)close(fd);
    return rc;
}

int temp_file_append(struct temp_file *s, struct bytes data, struct err *err)
{
    if (s->file == NULL)
        TRY(create_file(s, err));

    s->has_failed = s->has_failed || fwrite(data.p, 1, data.len, s->file) != data.len;
    if (s->has_failed)
        return io_error(err);
    s->len += data.len;
    return 0;
}

int temp_file_read(const struct temp_file *s, uint64_t at, void *ret, size_t len, struct err *err)
{
    errno = EIO; /* reported for a short read */
    if (s->file == NULL || s->has_failed || fflush(s->file) != 0 ||
        pread(fileno(s->file), ret, len, (off_t)at) != (ssize_t)len)
        return io_error(err);
    return 0;
}

void temp_file_truncate(struct temp_file *s, uint64_t len)
{
    s->len = len;
    s->has_failed = s->has_failed || (s->file != NULL && fseeko(s->file, (off_t)len, SEEK_SET) != 0);
}

void temp_file_done(struct temp_file *s)
{
    if (s->file != NULL)
        (void)fclose(s->file);
    *s = (struct temp_file){0};
}
