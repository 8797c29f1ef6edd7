/* backup_directory: writes each file under a temporary name, and renames it once it is on the disk. */
#include "orchestrator/admin/loader/backup_directory.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/crypto/openssl_cleanup.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/admin/base/alloc.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- listing */

static int each_entry(const char *directory, mode_t type, backup_directory_visit visit, void *arg, struct err *err)
{
    CLEANUP_POINTER(closedir) DIR *dir = opendir(directory);
    if (dir == NULL)
        return errno == ENOENT ? 0 : file_fault(directory, errno, "read", err);

    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        const struct path path = path_in(directory, e->d_name);
        struct stat st;
        bool is_ignored = str_equal(e->d_name, ".") || str_equal(e->d_name, "..") || str_equal(e->d_name, "lost+found");
        if (!is_ignored && stat(path.text, &st) == 0 && (st.st_mode & S_IFMT) == type)
            TRY(visit(arg, path.text, e->d_name, err));
    }
    return 0;
}

int backup_directory_each_file(const char *directory, backup_directory_visit visit, void *arg, struct err *err)
{
    return each_entry(directory, S_IFREG, visit, arg, err);
}

int backup_directory_each_backup(const char *directory, backup_directory_visit visit, void *arg, struct err *err)
{
    if (!path_is_directory(directory))
        return err_set(err, ERR_USAGE, "%s is not a directory: name the one that holds the backups", directory);

    TRY(visit(arg, directory, ".", err));
    bool is_one_backup = path_exists(directory, BACKUP_DELETED) && path_exists(directory, BACKUP_ENVELOPES);
    return is_one_backup ? 0 : each_entry(directory, S_IFDIR, visit, arg, err);
}

/* ---- writing */

int backup_directory_make(const char *path, struct err *err)
{
    struct stat st;
    TRY(file_make_folder(path, 0777, err));
    if (lstat(path, &st) != 0 || !S_ISDIR(st.st_mode))
        return err_set(err, ERR_CONFIG, "%s is not a directory: move it away", path);
    return 0;
}

struct new_file {
    const char *path;
    char temporary[PATH_MAX + 8];
    int fd;
};

static int begin_file(const char *path, struct new_file *ret, struct err *err)
{
    ret->path = path;
    (void)snprintf(ret->temporary, sizeof(ret->temporary), "%s.new", path);

    /* Others may be able to write here. O_EXCL keeps a link that they put at this name from redirecting the write. */
    (void)unlink(ret->temporary);
    ret->fd = open(ret->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    return ret->fd >= 0 ? 0 : file_fault(path, errno, "written", err);
}

static int append(const struct new_file *f, struct bytes data, struct err *err)
{
    return io_write_all(f->fd, data) == 0 ? 0 : file_fault(f->path, errno, "written", err);
}

/* Discards the file unless rc is 0. */
static int finish_file(const struct new_file *f, int rc, struct err *err)
{
    if (rc == 0 && (fsync(f->fd) != 0 || rename(f->temporary, f->path) != 0))
        rc = file_fault(f->path, errno, "written", err);

    (void)close(f->fd);
    if (rc != 0) {
        (void)unlink(f->temporary);
        return rc;
    }
    return file_sync_folder(f->path, err);
}

int backup_directory_write(const char *path, struct bytes data, struct err *err)
{
    struct new_file f;
    TRY(begin_file(path, &f, err));
    return finish_file(&f, append(&f, data, err), err);
}

int backup_directory_write_time(const char *path, uint64_t time_ms, struct err *err)
{
    return backup_directory_write(path, bytes_str(time_text(time_ms).text), err);
}

uint64_t backup_directory_read_time(const char *path)
{
    CLEANUP(buf_done) struct buf text;
    uint64_t time_ms = 0;
    const char *line = file_read(path, CLOCK_TEXT_LEN + 2, &text, NULL) == 0 ? buf_cstr(&text) : NULL;
    bool is_time = line != NULL && clock_parse(line, &time_ms) == 0;
    return is_time ? time_ms : 0;
}

/* ---- hashes */

int backup_directory_hash_in_name(const char *path, uint8_t ret[HASH_LEN])
{
    const size_t hex_len = (size_t)2 * HASH_LEN;
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    if (strlen(name) > hex_len && name[hex_len] == '-') /* a payload's name begins with its owner */
        name += hex_len + 1;

    if (strlen(name) < hex_len || strstr(name, ".new") != NULL)
        return ERR_FORMAT;
    return hex_decode(BYTES(name, hex_len), ret, HASH_LEN);
}

static bool hash_rest(int fd, EVP_MD_CTX *hashing, uint8_t ret[HASH_LEN])
{
    uint8_t chunk[32768];
    for (size_t len = sizeof(chunk); len == sizeof(chunk);) {
        if (io_read_full(fd, chunk, sizeof(chunk), &len) != 0)
            return false;
        if (EVP_DigestUpdate(hashing, chunk, len) != 1)
            return false;
    }
    return EVP_DigestFinal_ex(hashing, ret, NULL) == 1;
}

int backup_directory_hash_file(const char *path, uint8_t ret[HASH_LEN])
{
    const int fd = path_is_file(path) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return ERR_IO;

    EVP_MD_CTX *hashing = EVP_MD_CTX_new();
    const bool is_hashed =
        hashing != NULL && EVP_DigestInit_ex(hashing, EVP_sha256(), NULL) == 1 && hash_rest(fd, hashing, ret);
    EVP_MD_CTX_free(hashing);
    (void)close(fd);
    return is_hashed ? 0 : ERR_IO;
}

bool backup_directory_file_has_hash(const char *path, const uint8_t hash[HASH_LEN])
{
    uint8_t actual[HASH_LEN];
    return backup_directory_hash_file(path, actual) == 0 && hash_equal(actual, hash);
}

/* ---- payloads */

struct path backup_directory_payload(const struct envelope *e)
{
    struct path path;
    (void)snprintf(path.text, sizeof(path.text), BACKUP_PAYLOADS "/%s-%s-%" PRIu64, hex_text(BYTES_OF(e->owner)).text,
                   hex_text(BYTES_OF(e->payload_hash)).text, e->payload_len);
    return path;
}

bool backup_directory_has_payload(const char *directory, const struct envelope *e)
{
    return backup_directory_file_has_hash(path_in(directory, backup_directory_payload(e).text).text, e->payload_hash);
}

int backup_directory_read_fd(void *fd, uint64_t offset, uint8_t *ret_data, size_t len, struct err *err)
{
    size_t read_len = 0;
    if (io_read_full(*(const int *)fd, ret_data, len, &read_len) != 0 || read_len != len)
        return err_set(err, ERR_PAYLOAD, "a large value cannot be read after byte %" PRIu64, offset + read_len);
    return 0;
}

static int copy_chunks(const struct new_file *f, const struct envelope *e, backup_directory_reader reader, void *arg,
                       uint8_t *chunk, struct err *err)
{
    CLEANUP_POINTER(EVP_MD_CTX_free) EVP_MD_CTX *hashing = EVP_MD_CTX_new();
    if (hashing == NULL || EVP_DigestInit_ex(hashing, EVP_sha256(), NULL) != 1)
        return err_nomem(err);

    for (uint64_t offset = 0; offset < e->payload_len; offset += PAYLOAD_TRANSFER_LEN) {
        const size_t len = (size_t)min_u64(e->payload_len - offset, PAYLOAD_TRANSFER_LEN);
        TRY(reader(arg, offset, chunk, len, err));
        TRY(append(f, BYTES(chunk, len), err));
        if (EVP_DigestUpdate(hashing, chunk, len) != 1)
            return err_set(err, ERR_INTERNAL, "cannot hash a large value");
    }

    uint8_t hash[HASH_LEN];
    if (EVP_DigestFinal_ex(hashing, hash, NULL) != 1 || !hash_equal(hash, e->payload_hash))
        return err_set(err, ERR_PAYLOAD, "a copy of a large value is damaged");
    return 0;
}

int backup_directory_write_payload(const char *directory, const struct envelope *e, backup_directory_reader reader,
                                   void *arg, struct err *err)
{
    const struct path path = path_in(directory, backup_directory_payload(e).text);
    struct new_file f;
    TRY(backup_directory_make(path_in(directory, BACKUP_PAYLOADS).text, err));
    TRY(begin_file(path.text, &f, err));

    uint8_t *chunk = alloc_zeroed(1, PAYLOAD_TRANSFER_LEN);
    int rc = copy_chunks(&f, e, reader, arg, chunk, err);
    free(chunk);
    return finish_file(&f, rc, err);
}
