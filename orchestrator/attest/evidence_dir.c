/* evidence_dir: converts between a directory and a Pieces message, within size limits. */
#include "orchestrator/attest/evidence_dir.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/macros.h"
#include "common/base/yaml.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAMES_MAX (PIECE_PARTS_MAX + ATTEST_PIECES_MAX)

struct reading {
    const char *format;
    struct buf *out;
    size_t piece_count;
};

struct listing {
    char names[NAMES_MAX][NAME_MAX + 1];
    size_t count;
    struct piece piece;
    struct buf data[PIECE_PARTS_MAX]; /* of its parts */
};

int evidence_dir_read_file(int folder, const char *name, struct buf *out)
{
    int fd = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return errno;

    int error = io_read_all(fd, out) == ERR_IO ? errno : 0;
    (void)close(fd);
    return buf_ok(out) ? error : EFBIG;
}

static int too_much(struct err *err)
{
    return err_set(err, ERR_TOO_LONG,
                   "more than %u KiB or %d files in a piece, or more than %u KiB or %d pieces in all",
                   EVIDENCE_MAX / 1024, PIECE_PARTS_MAX, ATTEST_BYTES_MAX / 1024, ATTEST_PIECES_MAX);
}

static int by_name(const void *a, const void *b)
{
    return strverscmp(a, b);
}

static int list(DIR *folder, struct listing *l, struct err *err)
{
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        if (entry->d_name[0] == '.')
            continue;
        if (l->count == NAMES_MAX)
            return too_much(err);
        words_copy(l->names[l->count++], sizeof(l->names[0]), entry->d_name);
    }

    qsort(l->names, l->count, sizeof(l->names[0]), by_name);
    return 0;
}

static int read_part(int folder, const char *name, struct listing *l, struct err *err)
{
    if (l->piece.count == PIECE_PARTS_MAX)
        return too_much(err);

    struct buf *data = &l->data[l->piece.count];
    buf_init(data, EVIDENCE_MAX);
    int error = evidence_dir_read_file(folder, name, data);
    if (error == EFBIG)
        return too_much(err);
    if (error != 0)
        return err_set(err, ERR_IO, "%s: %s", name, strerror(error));

    piece_add(&l->piece, name, buf_view(data));
    return 0;
}

static int read_folder(struct reading *r, int parent, const char *name, struct err *err);

static int read_entries(struct reading *r, int folder, bool is_top, struct listing *l, struct err *err)
{
    for (size_t i = 0; i < l->count; i++) {
        const char *name = l->names[i];
        struct stat st;
        if (fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
            return err_errno(err, ERR_IO, name);
        if (S_ISREG(st.st_mode))
            TRY(read_part(folder, name, l, err));
        else if (S_ISDIR(st.st_mode) && is_top)
            TRY(read_folder(r, folder, name, err));
        else
            return err_set(err, ERR_FORMAT, "%s is not a regular file", name);
    }

    if (l->piece.count == 0)
        return 0;
    if (++r->piece_count > ATTEST_PIECES_MAX)
        return too_much(err);

    size_t len_before = r->out->len;
    int rc = piece_pack(&l->piece, r->out, err);
    if (rc == ERR_TOO_LONG || r->out->len - len_before > EVIDENCE_MAX)
        return too_much(err);
    return rc;
}

static int read_folder(struct reading *r, int parent, const char *name, struct err *err)
{
    struct listing l = {.piece = {.format = bytes_str(r->format)}};
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return err_errno(err, ERR_IO, name);
    CLEANUP_POINTER(closedir) DIR *folder = fdopendir(fd);
    if (folder == NULL) {
        (void)close(fd);
        return err_nomem(err);
    }

    int rc = list(folder, &l, err);
    if (rc == 0)
        rc = read_entries(r, fd, parent == AT_FDCWD, &l, err);

    for (size_t i = 0; i < PIECE_PARTS_MAX; i++)
        buf_done(&l.data[i]);
    return rc;
}

int evidence_dir_read(const char *folder, const char *format, struct buf *out, struct err *err)
{
    struct reading r = {format, out, 0};
    return read_folder(&r, AT_FDCWD, folder, err);
}

int evidence_dir_write(const struct msg_piece *piece, const char *folder, struct err *err)
{
    if (mkdir(folder, 0755) != 0) {
        if (errno == EEXIST)
            return err_set(err, ERR_CONFIG, "%s already exists: remove it", folder);
        return file_fault(folder, errno, "made", err);
    }

    for (size_t i = 0; i < piece->parts.count; i++) {
        const struct msg_part *part = &piece->parts.at[i];
        char path[PATH_MAX];
        int len = snprintf(path, sizeof(path), "%s/%.*s", folder, PRINTF_BYTES(part->name));
        if (len >= PATH_MAX)
            return err_set(err, ERR_CONFIG, "%s: the path is too long", folder);
        TRY(file_write(path, part->data, 0644, err));
    }
    return 0;
}
