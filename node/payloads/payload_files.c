/* payload_files: hashes each upload while it arrives, so that its last chunk costs no more than the others.
 *
 * The state of the hash is only in memory, so an upload starts again from its first byte after a restart. */
#include "node/payloads/payload_files.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "node/documents/lazy_load.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define FILES_MAX 65536u
#define FILES_PER_OWNER_MAX 8192u
#define UPLOADS_MAX 256u
#define UPLOADS_PER_OWNER_MAX 32u
#define UPLOAD_IDLE_MS 120000u
#define SYNC_LEN (UINT64_C(16) << 20)        /* an upload is flushed this often, so that no flush takes long */
#define DISK_RESERVE_LEN (UINT64_C(4) << 30) /* left free for the log, or a twentieth of a smaller disk */
#define VERIFY_LEN ((size_t)1 << 20)
#define PART ".part"
#define HEX_LEN ((size_t)2 * HASH_LEN)

struct upload {
    struct payload_id id;
    EVP_MD_CTX *hash; /* NULL: this slot is free */
    uint64_t stored, used_ms;
};

struct payload_files {
    bool (*is_removed)(const void *arg, const struct payload_id *id); /* may be NULL */
    const void *arg;
    const struct node *node;
    struct upload uploads[UPLOADS_MAX];
    EVP_MD_CTX *verifying;
    uint8_t portion[VERIFY_LEN];
};

struct path {
    char text[PATH_MAX];
};

int payload_id_compare(const struct payload_id *a, const struct payload_id *b)
{
    int order = memcmp(a->hash, b->hash, HASH_LEN);
    if (order == 0)
        order = memcmp(a->owner, b->owner, ED25519_PUBLIC_LEN);
    return order != 0 ? order : (a->len > b->len) - (a->len < b->len);
}

/* ---- names. They fit, because the state directory's path is short enough for the control socket. */

static struct path directory_of(const struct payload_files *f)
{
    struct path p;
    (void)snprintf(p.text, sizeof(p.text), "%s/payloads", f->node->config->state);
    return p;
}

static struct path path_of(const struct payload_files *f, const struct payload_id *id, const char *suffix)
{
    struct path p;

    (void)snprintf(p.text, sizeof(p.text), "%s/payloads/%s-%s-%" PRIu64 "%s", f->node->config->state,
                   hex_text(BYTES_OF(id->owner)).text, hex_text(BYTES_OF(id->hash)).text, id->len, suffix);
    return p;
}

/* Skips foreign files. Returns false at the end. */
static bool next_file(DIR *directory, struct payload_id *ret, bool *ret_is_part)
{
    for (const struct dirent *e; directory != NULL && (e = readdir(directory)) != NULL;) {
        const char *name = e->d_name;
        char *end = NULL;
        if (strlen(name) <= 2 * (HEX_LEN + 1) || hex_decode(BYTES(name, HEX_LEN), ret->owner, HASH_LEN) != 0 ||
            hex_decode(BYTES(name + HEX_LEN + 1, HEX_LEN), ret->hash, HASH_LEN) != 0)
            continue;

        ret->len = strtoull(name + 2 * (HEX_LEN + 1), &end, 10);
        *ret_is_part = str_equal(end, PART);
        if (*ret_is_part || *end == '\0')
            return true;
    }
    return false;
}

static int storage_error(const struct path *p, struct err *err)
{
    return err_errno(err, errno == ENOSPC || errno == EDQUOT ? ERR_FULL : ERR_STORAGE, p->text);
}

/* ---- uploads */

static void end_upload(struct payload_files *f, struct upload *u)
{
    (void)unlink(path_of(f, &u->id, PART).text);
    EVP_MD_CTX_free(u->hash);
    u->hash = NULL;
}

static struct upload *find_upload(struct payload_files *f, const struct payload_id *id)
{
    for (struct upload *u = f->uploads; u < f->uploads + UPLOADS_MAX; u++)
        if (u->hash != NULL && payload_id_compare(&u->id, id) == 0)
            return u;
    return NULL;
}

static void end_idle_uploads(struct payload_files *f)
{
    for (struct upload *u = f->uploads; u < f->uploads + UPLOADS_MAX; u++)
        if (u->hash != NULL && clock_monotonic_ms(&f->node->clock) - u->used_ms > UPLOAD_IDLE_MS)
            end_upload(f, u);
}

void payload_files_set_removed(struct payload_files *f,
                               bool (*is_removed)(const void *arg, const struct payload_id *id), const void *arg)
{
    f->is_removed = is_removed;
    f->arg = arg;
}

/* An unfinished upload counts with its full length. */
static int check_quotas(const struct payload_files *f, const struct payload_id *id, struct err *err)
{
    const uint64_t store_len = (uint64_t)f->node->config->store_gib << 30;
    uint64_t own_len = id->len, all_len = id->len, own_count = 1, all_count = 1, own_removed = 0, all_removed = 0;
    struct payload_id other;
    bool is_part = false;

    const struct path path = directory_of(f);
    CLEANUP_POINTER(closedir) DIR *directory = opendir(path.text);
    if (directory == NULL)
        return storage_error(&path, err);
    while (next_file(directory, &other, &is_part)) {
        bool is_own = memcmp(other.owner, id->owner, ED25519_PUBLIC_LEN) == 0;
        if (payload_id_compare(&other, id) == 0)
            continue;

        all_len += other.len;
        all_count++;
        own_len += is_own ? other.len : 0;
        own_count += is_own;
        if (f->is_removed != NULL && f->is_removed(f->arg, &other)) {
            all_removed += other.len;
            own_removed += is_own ? other.len : 0;
        }
    }

    own_len = record_admission_charged(own_len, own_removed, store_len / STORE_DIVISOR_REMOVED_PER_OWNER);
    all_len = record_admission_charged(all_len, all_removed, store_len / STORE_DIVISOR_REMOVED_ALL_OWNERS);
    if (id->len > store_len || own_len > store_len / STORE_DIVISOR_PER_OWNER || own_count > FILES_PER_OWNER_MAX)
        return err_set(err, ERR_QUOTA, "the owner's payloads would exceed their share of limits.store_gib");
    if (all_len > store_len / STORE_DIVISOR_ALL_OWNERS || all_count > FILES_MAX)
        return err_set(err, ERR_FULL, "all payloads together would exceed their share of limits.store_gib");
    return 0;
}

static int check_disk(const struct payload_files *f, uint64_t wanted_len, struct err *err)
{
    const struct path path = directory_of(f);
    struct statvfs disk;
    if (statvfs(path.text, &disk) != 0)
        return storage_error(&path, err);

    uint64_t reserve_len = (uint64_t)disk.f_blocks * disk.f_frsize / 20;
    reserve_len = min_u64(reserve_len, DISK_RESERVE_LEN);
    if ((uint64_t)disk.f_bavail * disk.f_frsize < reserve_len + wanted_len)
        return err_set(err, ERR_FULL, "%s: the disk has too little free space for a payload", path.text);
    return 0;
}

static int make_directory(const struct payload_files *f, struct err *err)
{
    const struct path directory = directory_of(f);
    const bool is_new = mkdir(directory.text, 0700) == 0;
    if (!is_new && errno != EEXIST)
        return storage_error(&directory, err);
    if (is_new && file_sync_folder(directory.text, NULL) != 0)
        return storage_error(&directory, err);
    return 0;
}

static int begin_upload(struct payload_files *f, const struct payload_id *id, struct upload **ret, struct err *err)
{
    struct upload *slot = NULL;
    size_t own_count = 0;

    end_idle_uploads(f);
    for (struct upload *u = f->uploads; u < f->uploads + UPLOADS_MAX; u++) {
        if (u->hash == NULL)
            slot = u;
        own_count += u->hash != NULL && memcmp(u->id.owner, id->owner, ED25519_PUBLIC_LEN) == 0;
    }
    if (slot == NULL || own_count >= UPLOADS_PER_OWNER_MAX)
        return err_set(err, ERR_BUSY, "too many payloads are being uploaded");

    TRY(make_directory(f, err));
    TRY(check_quotas(f, id, err));

    *slot = (struct upload){.id = *id, .hash = EVP_MD_CTX_new()};
    if (slot->hash == NULL || EVP_DigestInit_ex(slot->hash, EVP_sha256(), NULL) != 1) {
        end_upload(f, slot);
        return err_nomem(err);
    }
    *ret = slot;
    return 0;
}

static int append(const struct payload_files *f, struct upload *u, struct bytes data, struct err *err)
{
    const struct path path = path_of(f, &u->id, PART);
    uint64_t end = u->stored + data.len;
    bool syncs = end == u->id.len || end / SYNC_LEN != u->stored / SYNC_LEN;
    TRY(check_disk(f, u->id.len - u->stored, err));

    CLEANUP(descriptor_close)
    int fd = open(path.text, O_WRONLY | O_CLOEXEC | (u->stored == 0 ? O_CREAT | O_TRUNC : O_APPEND), 0600);
    if (fd < 0)
        return storage_error(&path, err);
    int rc = 0;
    if (io_write_all(fd, data) != 0 || (syncs && fdatasync(fd) != 0))
        rc = storage_error(&path, err);

    if (rc == 0 && EVP_DigestUpdate(u->hash, data.p, data.len) != 1)
        rc = err_set(err, ERR_INTERNAL, "cannot hash a payload");
    u->stored = end;
    u->used_ms = clock_monotonic_ms(&f->node->clock);
    return rc;
}

static bool has_hash_of(EVP_MD_CTX *hashing, const struct payload_id *id)
{
    uint8_t hash[HASH_LEN];
    return EVP_DigestFinal_ex(hashing, hash, NULL) == 1 && hash_equal(hash, id->hash);
}

static int complete(const struct payload_files *f, const struct upload *u, struct err *err)
{
    const struct path path = path_of(f, &u->id, "");
    if (!has_hash_of(u->hash, &u->id))
        return err_set(err, ERR_PAYLOAD, "the payload does not have the expected hash");

    if (rename(path_of(f, &u->id, PART).text, path.text) != 0 || file_sync_folder(path.text, NULL) != 0)
        return storage_error(&path, err);
    return 0;
}

int payload_files_write(struct payload_files *f, const struct payload_id *id, uint64_t offset, struct bytes data,
                        bool replaces, uint64_t *ret_stored, struct err *err)
{
    struct upload *u = find_upload(f, id);
    if (data.len == 0 || offset > id->len || data.len > id->len - offset)
        return err_set(err, ERR_FORMAT, "the chunk is empty or lies outside the payload");

    const bool is_stored = !replaces && payload_files_stamp(f, id) != 0;
    const uint64_t complete_len = is_stored ? id->len : 0;
    *ret_stored = u != NULL ? u->stored : complete_len;
    if (offset != *ret_stored)
        return 0;

    if (u == NULL)
        TRY(begin_upload(f, id, &u, err));
    int rc = append(f, u, data, err);
    *ret_stored = u->stored;
    if (rc == 0 && u->stored == id->len)
        rc = complete(f, u, err);

    if (rc != 0 || u->stored == id->len)
        end_upload(f, u);
    return rc;
}

/* ---- complete payloads */

uint64_t payload_files_stamp(const struct payload_files *f, const struct payload_id *id)
{
    struct stat st;
    if (stat(path_of(f, id, "").text, &st) != 0 || (uint64_t)st.st_size != id->len)
        return 0;
    return ((uint64_t)st.st_ctim.tv_sec * 1000000000u + (uint64_t)st.st_ctim.tv_nsec + st.st_ino) | 1u;
}

int payload_files_read(const struct payload_files *f, const struct payload_id *id, uint64_t offset, uint8_t *ret_data,
                       size_t len, struct err *err)
{
    const struct path path = path_of(f, id, "");
    size_t read_len = 0;
    CLEANUP(descriptor_close) int fd = open(path.text, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "%s does not exist", path.text);
    if (fd < 0)
        return storage_error(&path, err);

    if (lseek(fd, (off_t)offset, SEEK_SET) < 0 || io_read_full(fd, ret_data, len, &read_len) != 0)
        return storage_error(&path, err);
    if (read_len < len)
        return err_set(err, ERR_STORAGE, "%s is too short", path.text);
    return 0;
}

int payload_files_verify(struct payload_files *f, const struct payload_id *id, uint64_t *offset, struct err *err)
{
    const size_t len = id->len - *offset < VERIFY_LEN ? (size_t)(id->len - *offset) : VERIFY_LEN;
    TRY(payload_files_read(f, id, *offset, f->portion, len, err));

    if (*offset == 0 && EVP_DigestInit_ex(f->verifying, EVP_sha256(), NULL) != 1)
        return err_set(err, ERR_INTERNAL, "cannot hash a payload");
    if (EVP_DigestUpdate(f->verifying, f->portion, len) != 1)
        return err_set(err, ERR_INTERNAL, "cannot hash a payload");

    *offset += len;
    if (*offset == id->len && !has_hash_of(f->verifying, id))
        return err_set(err, ERR_PAYLOAD, "%s has the wrong hash", path_of(f, id, "").text);
    return 0;
}

size_t payload_files_prune(struct payload_files *f,
                           bool (*keeps)(void *arg, const struct payload_id *id, uint64_t written_ms), void *arg)
{
    struct payload_id id;
    bool is_part = false;
    size_t count = 0;
    end_idle_uploads(f);

    CLEANUP_POINTER(closedir) DIR *directory = opendir(directory_of(f).text);
    while (next_file(directory, &id, &is_part)) {
        const struct path path = path_of(f, &id, is_part ? PART : "");
        struct stat st;
        if (is_part && find_upload(f, &id) == NULL)
            (void)unlink(path.text);
        else if (!is_part && stat(path.text, &st) == 0 && !keeps(arg, &id, (uint64_t)st.st_mtime * 1000u))
            count += unlink(path.text) == 0;
    }

    return count;
}

int payload_files_new(const struct node *n, struct payload_files **ret)
{
    struct payload_files *f = calloc(1, sizeof(*f));
    if (f == NULL)
        return ERR_NOMEM;

    f->node = n;
    f->verifying = EVP_MD_CTX_new();
    if (f->verifying == NULL) {
        free(f);
        return ERR_NOMEM;
    }

    *ret = f;
    return 0;
}

void payload_files_free(struct payload_files *f)
{
    if (f == NULL)
        return;

    for (size_t i = 0; i < UPLOADS_MAX; i++)
        if (f->uploads[i].hash != NULL)
            end_upload(f, &f->uploads[i]);
    EVP_MD_CTX_free(f->verifying);
    free(f);
}
