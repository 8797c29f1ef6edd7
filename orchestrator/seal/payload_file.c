/* payload_file: detached and inline payloads, read in chunks. */
#include "orchestrator/seal/payload_file.h"
#include "common/crypto/hash.h"
#include <errno.h>
#include <limits.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define SEALED_CHUNK (PAYLOAD_CHUNK + PAYLOAD_TAG)

void payload_file_name(const uint8_t id[ENVELOPE_ID_LEN], uint64_t generation, char ret_name[PAYLOAD_NAME_MAX])
{
    char hex[2 * ENVELOPE_ID_LEN + 1];
    hex_encode(BYTES(id, ENVELOPE_ID_LEN), hex);
    snprintf(ret_name, PAYLOAD_NAME_MAX, "%s-%llu.payload", hex, (unsigned long long)generation);
}

uint64_t payload_plain_len(uint64_t sealed_len)
{
    uint64_t chunks = (sealed_len + SEALED_CHUNK - 1) / SEALED_CHUNK;
    return sealed_len < chunks * PAYLOAD_TAG ? 0 : sealed_len - chunks * PAYLOAD_TAG;
}

static int read_piece(struct payload_source *s, uint8_t *room, size_t want, struct bytes *ret, struct err *err)
{
    if (s->file == NULL) {
        *ret = BYTES(s->text.p, want);
        s->text = BYTES(s->text.p + want, s->text.len - want);
    } else {
        if (fread(room, 1, want, s->file) != want)
            return err_set(err, ferror(s->file) ? ERR_IO : ERR_PAYLOAD, "the payload file ends early");
        *ret = BYTES(room, want);
    }
    s->left -= want;
    return 0;
}

static int hash_file(FILE *file, uint64_t len, uint8_t ret[HASH_LEN])
{
    uint8_t room[8192];
    unsigned out = HASH_LEN;
    uint64_t seen = 0;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool ok = ctx != NULL && EVP_DigestInit_ex(ctx, EVP_sha256(), NULL) == 1;
    for (size_t n; ok && seen <= len && (n = fread(room, 1, sizeof(room), file)) > 0;) {
        ok = EVP_DigestUpdate(ctx, room, n) == 1;
        seen += n;
    }
    ok = ok && !ferror(file) && EVP_DigestFinal_ex(ctx, ret, &out) == 1;
    EVP_MD_CTX_free(ctx);
    if (!ok)
        return ERR_IO;
    return seen == len ? 0 : ERR_PAYLOAD;
}

static int find_file(const struct document *envelope, const char *folder, struct payload_source *ret,
                     uint8_t ret_hash[HASH_LEN], struct err *err)
{
    const struct envelope *v = &envelope->envelope;
    char name[PAYLOAD_NAME_MAX], path[PATH_MAX];
    payload_file_name(v->id, v->generation, name);
    if (folder == NULL)
        return err_set(err, ERR_NOT_FOUND, "the payload is detached: name the directory that holds %s as 'payload:'",
                       name);
    int n = snprintf(path, sizeof(path), "%s/%s", folder, name);
    if (n < 0 || (size_t)n >= sizeof(path))
        return err_set(err, ERR_TOO_LONG, "payload: path too long");
    ret->file = fopen(path, "rbe");
    if (ret->file == NULL)
        return err_errno(err, errno == ENOENT ? ERR_NOT_FOUND : ERR_IO, path);
    int rc = hash_file(ret->file, v->payload_len, ret_hash);
    if (rc != 0)
        return err_set(err, rc, "%s: %s", path, rc == ERR_IO ? "cannot be read" : "not as long as the envelope says");
    rewind(ret->file);
    return 0;
}

int payload_find(const struct document *envelope, const char *folder, struct payload_source *ret, struct err *err)
{
    const struct envelope *v = &envelope->envelope;
    uint8_t hash[HASH_LEN];
    *ret = (struct payload_source){.left = v->payload_len};
    if (v->payload.len > 0) {
        if (v->payload.len != v->payload_len)
            return err_set(err, ERR_PAYLOAD, "the envelope's payload is not as long as it says");
        ret->text = v->payload;
        sha256(v->payload, hash);
    } else {
        TRY(find_file(envelope, folder, ret, hash, err));
    }
    if (!bytes_equal(BYTES_OF(hash), BYTES_OF(v->payload_hash)))
        return err_set(err, ERR_PAYLOAD, "the payload is not the one that the envelope names");
    return 0;
}

void payload_source_done(struct payload_source *s)
{
    if (s->file != NULL)
        fclose(s->file);
    payload_free(s->cipher);
    secret_free(s->room);
    *s = (struct payload_source){.left = 0};
}

/* Most secrets are far shorter than a chunk, whose room would be locked and wiped page by page. */
static size_t at_most(const struct payload_source *s, size_t len)
{
    return s->left < len ? (size_t)s->left : len;
}

int payload_unlock(const struct document *envelope, struct payload_source *s, const struct secret *key, struct err *err)
{
    const struct envelope *v = &envelope->envelope;
    uint8_t aad[HASH_LEN];
    context_payload(v->owner, v->id, v->generation, aad);
    int rc = payload_new(key, BYTES_OF(aad), false, &s->cipher);
    if (rc == 0 && secret_new(at_most(s, SEALED_CHUNK), &s->room) != 0)
        return secret_fault(at_most(s, SEALED_CHUNK), err);
    return rc != 0 ? err_plain(err, rc) : 0;
}

int payload_read(struct payload_source *s, struct secret *plain, size_t *ret_len, struct err *err)
{
    size_t len = at_most(s, SEALED_CHUNK);
    struct bytes sealed = BYTES_NONE;
    if (len < PAYLOAD_TAG)
        return err_set(err, ERR_PAYLOAD, "the payload ends inside a chunk");
    TRY(read_piece(s, secret_write(s->room), len, &sealed, err));
    int rc = payload_chunk(s->cipher, sealed, s->left == 0, secret_write(plain));
    if (rc != 0)
        return err_set(err, rc, "the payload does not open");
    *ret_len = len - PAYLOAD_TAG;
    return 0;
}

int payload_deliver(const struct document *envelope, struct payload_source *s, const struct secret *key,
                    int (*sink)(void *arg, struct bytes piece), void *arg, struct err *err)
{
    struct secret *plain = NULL;
    TRY(payload_unlock(envelope, s, key, err));
    int rc = secret_new(at_most(s, PAYLOAD_CHUNK), &plain);
    if (rc != 0)
        return secret_fault(at_most(s, PAYLOAD_CHUNK), err);
    do {
        size_t len = 0;
        rc = payload_read(s, plain, &len, err);
        if (rc == 0)
            rc = sink(arg, BYTES(secret_borrow(plain).p, len));
    } while (rc == 0 && s->left > 0);
    secret_free(plain);
    return rc;
}
