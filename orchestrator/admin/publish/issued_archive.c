/* issued_archive: keeps one sorted record for each certificate or envelope. */
#include "orchestrator/admin/publish/issued_archive.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/document.h"
#include "common/net/certificate.h"
#include "common/net/identity.h"
#include "orchestrator/client/path.h"
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 3u
#define RECORDS_MAX 16000000u
#define PROGRESS_FILES 5000u /* about a second */

struct record {
    uint8_t key[HASH_LEN]; /* a certificate's, or an envelope's owner */
    uint8_t id[ENVELOPE_ID_LEN], generation[8];
    uint8_t is_valid;
};

struct reading {
    struct issued_archive *archive;
    enum document_type type;
    uint64_t now_ms;
    size_t file_count;
    struct err *err;
};

static void add(struct reading *r, struct record one, uint64_t expires_ms)
{
    one.is_valid = expires_ms + CLOCK_SKEW_MS > r->now_ms;
    buf_put(&r->archive->records, BYTES_OF_VALUE(one));
}

/* ---- files */

static int add_certificate(struct reading *r, const char *path, struct bytes pem)
{
    struct record one = {.is_valid = 0};
    CLEANUP(buf_done) struct buf der;
    uint64_t from_ms, to_ms = 0;
    bool is_read = identity_cert_from_pem(pem, &der, NULL) == 0 &&
                   identity_cert_key_hash(buf_view(&der), one.key) == 0 &&
                   certificate_times(buf_view(&der), &from_ms, &to_ms) == 0;

    if (!is_read)
        return err_set(r->err, ERR_CONFIG, "%s: a certificate cannot be read; repair or remove it", path);
    add(r, one, to_ms);
    return 0;
}

static int add_certificates(struct reading *r, const char *path, struct bytes text)
{
    static const char begin[] = "-----BEGIN CERTIFICATE-----", end[] = "-----END CERTIFICATE-----";
    if (!bytes_contain(text, "-----BEGIN ")) /* DER or UTF-16 must cause an error, unlike a PEM key */
        return add_certificate(r, path, text);

    for (const uint8_t *at; (at = bytes_find(text, begin)) != NULL;) {
        text = BYTES(at, text.len - (size_t)(at - text.p));
        const uint8_t *to = bytes_find(text, end);
        size_t len = to != NULL ? (size_t)(to - at) + strlen(end) : text.len;
        TRY(add_certificate(r, path, BYTES(at, len)));
        text = BYTES(at + len, text.len - len);
    }
    return 0;
}

static int add_envelope(struct reading *r, const char *path, struct bytes note)
{
    struct record one = {.is_valid = 0};
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    struct bytes text;
    int rc = note_text(note, &text, r->err);
    if (rc != 0)
        return err_wrap(r->err, rc, "%s", path);

    TRY(document_parse(text, path, &d, r->err));
    if (d->type == DOCUMENT_ENVELOPE) {
        memcpy(one.key, d->envelope.owner, sizeof(one.key));
        memcpy(one.id, d->envelope.id, sizeof(one.id));
        u64be_put(d->version, one.generation);
        add(r, one, d->expires_ms);
    }
    return 0;
}

static bool is_wanted_file(const struct reading *r, const char *path)
{
    const char *dot = strrchr(path, '.');
    if (dot == NULL)
        return false;
    if (r->type == DOCUMENT_ENVELOPE)
        return str_equal(dot, ".note");
    return strcasecmp(dot, ".pem") == 0 || strcasecmp(dot, ".crt") == 0;
}

static int add_file(struct reading *r, const char *path)
{
    if (!is_wanted_file(r, path))
        return 0;

    r->file_count++;
    if (r->file_count % PROGRESS_FILES == 0)
        fprintf(stderr, "enfilade: %zu files read\n", r->file_count);

    CLEANUP(buf_done) struct buf text;
    TRY(file_read(path, NOTE_MAX, &text, r->err));
    if (r->type == DOCUMENT_ENVELOPE)
        return add_envelope(r, path, buf_view(&text));
    return add_certificates(r, path, buf_view(&text));
}

static int add_directory(struct reading *r, const char *directory, unsigned depth)
{
    if (depth > DEPTH_MAX)
        return err_set(r->err, ERR_USAGE, "%s: more than %u levels of directories", directory, DEPTH_MAX);

    DIR *dir = opendir(directory);
    if (dir == NULL)
        return file_fault(directory, errno, "read", r->err);

    int rc = 0;
    for (struct dirent *e; rc == 0 && (e = readdir(dir)) != NULL;) {
        char path[PATH_MAX];
        int n = snprintf(path, sizeof(path), "%s/%s", directory, e->d_name);
        if (n < 0 || n >= PATH_MAX)
            rc = err_set(r->err, ERR_TOO_LONG, "%.200s: the path is too long", directory);
        else if (e->d_name[0] == '.')
            continue;
        else if (path_is_directory(path))
            rc = add_directory(r, path, depth + 1);
        else
            rc = add_file(r, path);
    }
    (void)closedir(dir);
    return rc;
}

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct record));
}

int issued_archive_read(struct issued_archive *e, const char *directory, enum document_type type, uint64_t now_ms,
                        struct err *err)
{
    struct reading r = {.archive = e, .type = type, .now_ms = now_ms, .err = err};
    buf_init(&e->records, RECORDS_MAX * sizeof(struct record));
    TRY(add_directory(&r, directory, 0));
    if (!buf_ok(&e->records))
        return err_set(err, ERR_FULL, "%s: more than %u files, or not enough memory for them", directory, RECORDS_MAX);

    if (e->records.len > 0)
        qsort(e->records.p, e->records.len / sizeof(struct record), sizeof(struct record), compare);
    return 0;
}

/* ---- queries */

static bool has(const struct issued_archive *e, struct record one, bool is_valid)
{
    one.is_valid = is_valid;
    return e->records.len > 0 &&
           bsearch(&one, e->records.p, e->records.len / sizeof(one), sizeof(one), compare) != NULL;
}

static bool has_expired(const struct issued_archive *e, struct record one)
{
    return has(e, one, false) && !has(e, one, true);
}

bool issued_archive_key_expired(const struct issued_archive *e, const uint8_t key_hash[HASH_LEN])
{
    struct record one = {.is_valid = 0};
    memcpy(one.key, key_hash, HASH_LEN);
    return has_expired(e, one);
}

bool issued_archive_generations_expired(const struct issued_archive *e, const struct withdrawal *w)
{
    struct record one = {.is_valid = 0};
    memcpy(one.key, w->owner, sizeof(one.key));
    memcpy(one.id, w->envelope, sizeof(one.id));

    for (uint64_t generation = 1; generation < w->least_generation; generation++) {
        u64be_put(generation, one.generation);
        if (!has_expired(e, one))
            return false;
    }
    return true;
}

void issued_archive_done(struct issued_archive *e)
{
    buf_done(&e->records);
}
