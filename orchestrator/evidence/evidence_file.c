/* evidence_file: reads files as the parts of a piece of evidence, and detects its format. */
#include "orchestrator/evidence/evidence_file.h"
#include "common/base/file.h"
#include "common/base/normalize.h"
#include "common/base/prefix.h"
#include "common/evidence/kit/jose.h"
#include "common/evidence/kit/x509.h"
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Only text with a byte-order mark is converted, because no evidence begins with one. */
static bool has_byte_order_mark(struct bytes b)
{
    return bytes_start_with(b, "\xef\xbb\xbf");
}

int evidence_file_read(struct evidence_file *x, const char *path, struct bytes *ret, struct err *err)
{
    struct buf b;
    bool is_binary = fnmatch("*.bin", path, 0) == 0 || fnmatch("*.sig", path, 0) == 0;
    int rc = file_read(path, PIECE_PART_MAX, &b, err);
    *ret = verification_take_buf(&x->owner, &b);

    if (rc == 0 && !is_binary && has_byte_order_mark(*ret)) {
        if (normalize_text(*ret, &b, NULL, NULL) == 0)
            *ret = verification_take_buf(&x->owner, &b);
        else
            buf_done(&b);
    }
    return rc == 0 && ret->p == NULL ? err_nomem(err) : rc;
}

static const char *path_of(struct evidence_file *x, const char *name)
{
    size_t len = strlen(x->folder) + strlen(name) + 2;
    char *path = verification_alloc(&x->owner, len);
    if (path == NULL)
        return "";
    (void)snprintf(path, len, "%s/%s", x->folder, name);
    return path;
}

static int read_parts(struct evidence_file *x, const char *const *names, struct piece *to, struct err *err)
{
    if (x->folder == NULL || names == NULL)
        return 0;

    for (; *names != NULL; names++) {
        const char *path = path_of(x, *names);
        struct bytes data;
        if (access(path, F_OK) != 0)
            continue;
        TRY(evidence_file_read(x, path, &data, err));
        piece_add(to, *names, data);
    }
    return 0;
}

static int read_as(struct evidence_file *x, const char *path, const struct evidence_format *f, const char *first,
                   struct err *err)
{
    struct bytes data;
    x->format = f;
    x->piece = (struct piece){.format = bytes_str(f->name)};
    x->item = x->piece;

    TRY(evidence_file_read(x, x->folder != NULL ? path_of(x, first) : path, &data, err));
    piece_add(&x->piece, first, data);
    TRY(read_parts(x, f->parts + 1, &x->piece, err));
    return read_parts(x, f->item_parts, &x->item, err);
}

static bool reads_as(struct evidence_file *x, const char *path, const struct evidence_format *f, const char *first)
{
    struct err unused = {.code = 0};
    struct verification q = evidence_file_inquiry(x, 0, &unused);
    if (first == NULL || read_as(x, path, f, first, &unused) != 0)
        return false;

    int rc = evidence_verify(f, &q);
    claims_done(&q.claims);
    return rc == 0 || q.claims.is_read;
}

int evidence_file_open(struct evidence_file *x, const char *path, const struct evidence_format *format, struct err *err)
{
    struct stat st;
    if (stat(path, &st) != 0 || access(path, R_OK) != 0)
        return file_fault(path, errno, "read", err);
    x->folder = S_ISDIR(st.st_mode) ? path : NULL;

    if (format != NULL) {
        if (reads_as(x, path, format, format->bare_part))
            return 0;
        return read_as(x, path, format, format->parts[0], err);
    }

    for (const struct evidence_format *const *f = evidence_formats; *f != NULL; f++)
        if (reads_as(x, path, *f, (*f)->parts[0]) || reads_as(x, path, *f, (*f)->bare_part))
            return 0;
    return err_set(err, ERR_USAGE,
                   "%s: not evidence of a known format; give it as the hardware wrote it, not in hex or base64", path);
}

int evidence_file_list(struct evidence_file *x, const char *pattern, const char ***ret, struct err *err)
{
    struct dirent **names = NULL;
    int count = x->folder != NULL && pattern != NULL ? scandir(x->folder, &names, NULL, alphasort) : 0;
    if (count < 0)
        return err_errno(err, ERR_CONFIG, x->folder);

    const char **next = *ret = verification_alloc(&x->owner, ((size_t)count + 1) * sizeof(*next));
    for (int i = 0; i < count; i++) {
        if (next != NULL && fnmatch(pattern, names[i]->d_name, FNM_EXTMATCH) == 0)
            *next++ = path_of(x, names[i]->d_name);
        free(names[i]);
    }

    free(names);
    if (*ret == NULL)
        return err_nomem(err);
    return 0;
}

static int trust_roots(struct evidence_file *x, struct err *err)
{
    X509 *roots[X509_GIVEN_MAX];
    size_t count = 0;
    const char **path;
    TRY(evidence_file_list(x, "root*.pem", &path, err));
    for (; *path != NULL; path++) {
        STACK_OF(X509) * some;
        struct bytes text;
        TRY(evidence_file_read(x, *path, &text, err));
        if (x509_read(&x->owner, text, &some) != 0)
            continue;
        for (int i = 0; i < sk_X509_num(some); i++) {
            uint8_t *hash = verification_alloc(&x->owner, HASH_LEN);
            if (count == X509_GIVEN_MAX || x->anchors.root_count == TRUSTED_MAX)
                return err_set(err, ERR_CONFIG, "%s: too many roots", *path);
            roots[count++] = sk_X509_value(some, i);
            if (hash != NULL && X509_digest(roots[count - 1], EVP_sha256(), hash, NULL) == 1)
                x->anchors.roots[x->anchors.root_count++] = BYTES(hash, HASH_LEN);
        }
    }

    x->anchors.certificates = x509_pem(&x->owner, roots, count);
    return 0;
}

int evidence_file_trust(struct evidence_file *x, struct err *err)
{
    struct verification *q = &x->owner;
    const char **path;
    TRY(evidence_file_list(x, "@(ak_pub.pem|iak_pub.pem|verifier_pub.pem|platform_key.jwk)", &path, err));
    for (; *path != NULL && x->anchors.key_count < TRUSTED_MAX; path++) {
        struct bytes text;
        TRY(evidence_file_read(x, *path, &text, err));
        const json_t *jwk = jose_parse(q, text);
        EVP_PKEY *key = jwk != NULL ? jose_key(q, jwk) : key_own(q, key_read(text));
        if (key != NULL)
            x->anchors.keys[x->anchors.key_count++] = key_spki(q, key);
    }

    return trust_roots(x, err);
}

/* Returns the directory's collateral for any name. The verifier checks whether it matches. */
static bool find_item(const void *arg, [[maybe_unused]] const char *name, struct piece *ret)
{
    const struct evidence_file *x = arg;
    *ret = x->item;
    return x->item.count > 0;
}

struct verification evidence_file_inquiry(const struct evidence_file *x, uint64_t now_ms, struct err *err)
{
    return (struct verification){.piece = &x->piece,
                                 .now_ms = now_ms,
                                 .collateral = {.find = find_item, .arg = x},
                                 .anchors = &x->anchors,
                                 .err = err};
}

int evidence_file_write(const struct piece *p, const char *folder, struct err *err)
{
    const struct evidence_format *f = evidence_find(p->format);
    char path[PATH_MAX];
    TRY(file_make_folder(folder, 0755, err));

    if (f == NULL)
        return 0;

    for (size_t i = 0; f->parts[i] != NULL; i++) {
        struct bytes data = piece_part(p, f->parts[i]);
        TRY(file_join(folder, f->parts[i], path, sizeof(path), err));
        if (data.len > 0)
            TRY(file_write(path, data, 0644, err));
    }
    return 0;
}

void evidence_file_close(struct evidence_file *x)
{
    verification_release(&x->owner);
}
