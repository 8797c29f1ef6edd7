/* schema: what the document types share: parsing, certificates, the head, the lines of writers. */
#include "common/documents/schema.h"
#include "common/base/clock.h"
#include "common/base/value_text.h"
#include "common/crypto/openssl_cleanup.h"
#include "common/documents/parts.h"
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>

int schema_check_text(struct bytes text, enum document_type type, struct err *err)
{
    size_t max = document_type_info(type)->text_max;
    if (text.len > max)
        return err_set(err, ERR_TOO_LONG, "a %s of more than %zu bytes", document_type_name(type), max);
    if (text.len == 0 || text.p[text.len - 1] != '\n')
        return err_set(err, ERR_FORMAT, "the text must end with a newline");
    return 0;
}

int schema_read(const struct schema *schema, struct document *d, bool skips_certificates, const char *source,
                struct err *err)
{
    void *raw = NULL;
    TRY(yaml_load_signed(d->text, source, schema->raw, &raw, err));
    struct reader r = {.text = d->text, .source = source, .err = err, .memory = &d->memory};
    r.skips_certificates = skips_certificates;
    int rc = schema->read(&r, raw, d);
    yaml_release(schema->raw, raw);
    return rc;
}

struct roster_node *roster_find_entry(const struct roster *roster, struct bytes name)
{
    for (size_t i = 0; i < roster->count; i++)
        if (bytes_is(name, roster->nodes[i].name))
            return &roster->nodes[i];
    return NULL;
}

/* ---- certificates */

static bool is_named(const X509 *x, const char *name)
{
    char cn[NAME_MAX_LEN + 2];
    X509_NAME *subject = X509_get_subject_name(x);
    return X509_NAME_entry_count(subject) == 1 &&
           X509_NAME_get_text_by_NID(subject, NID_commonName, cn, sizeof(cn)) == (int)strlen(name) &&
           strcmp(cn, name) == 0;
}

static int parse_certificate(struct reader *r, const char *key, const char *text, struct certificate *ret, X509 **ret_x)
{
    struct bytes der;
    TRY(read_base64(r, key, text, CERTIFICATE_MAX, &der));
    if (r->skips_certificates && der.len > 0) {
        *ret = (struct certificate){(uint8_t *)der.p, der.len};
        return 0;
    }
    const uint8_t *p = der.p;
    X509 *x = der.len > 0 ? d2i_X509(NULL, &p, (long)der.len) : NULL;
    bool whole = x != NULL && p == der.p + der.len;
    if (whole && X509_check_ca(x) == 1) {
        *ret = (struct certificate){(uint8_t *)der.p, der.len};
        *ret_x = x;
        return 0;
    }
    X509_free(x);
    return read_fail(
        r, ERR_FORMAT, key,
        whole ? "not the certificate of a CA (basicConstraints CA:TRUE, and keyCertSign where it has a keyUsage)"
              : "not one DER certificate");
}

int read_certificate(struct reader *r, const char *key, const char *text, struct certificate *ret)
{
    CLEANUP_POINTER(X509_free) X509 *x = NULL;
    return parse_certificate(r, key, text, ret, &x);
}

int read_identity(struct reader *r, const char *key, const char *text, const char *name, struct certificate *ret,
                  uint8_t ret_key[HASH_LEN])
{
    CLEANUP_POINTER(X509_free) X509 *x = NULL;
    TRY(parse_certificate(r, key, text, ret, &x));
    if (r->skips_certificates) {
        sha256(BYTES(ret->der, ret->len), ret_key);
        return 0;
    }
    bool own = X509_self_signed(x, 1) == 1 && X509_pubkey_digest(x, EVP_sha256(), ret_key, NULL) == 1;
    bool named = is_named(x, name);
    ERR_clear_error();
    if (!own)
        return read_fail(r, ERR_FORMAT, key, "the certificate is not signed by its own key");
    return named ? 0 : read_fail(r, ERR_FORMAT, key, "the certificate's subject must be CN=%s", name);
}

/* ---- the head */

int read_head(struct reader *r, const struct head *head, struct document *d)
{
    reader_at(r, "%s", "");
    TRY(read_name(r, "network", head->network, d->network));
    if (head->version != NULL)
        TRY(read_u64(r, "version", head->version, 1, VERSION_MAX, &d->version));
    TRY(read_time(r, "issued", head->issued, &d->issued_ms));
    TRY(read_time(r, "expires", head->expires, &d->expires_ms));
    if (d->expires_ms <= d->issued_ms)
        return read_fail(r, ERR_FORMAT, "expires", "not after issued");
    return 0;
}

/* ---- writing */

void write_time(struct buf *out, const char *key, uint64_t ms)
{
    buf_printf(out, "%s%s\n", key, time_text(ms).text);
}

void write_hex(struct buf *out, const char *key, struct bytes data)
{
    buf_str(out, key);
    buf_hex(out, data);
    buf_str(out, "\n");
}

void write_parts(const struct document *d, struct buf *out)
{
    if (d->parts != NULL)
        write_hex(out, PARTS_LINE, BYTES_OF(d->parts->hash));
}

void write_base64(struct buf *out, const char *key, struct bytes data)
{
    buf_str(out, key);
    buf_base64(out, data);
    buf_str(out, "\n");
}

void write_vkeys(struct buf *out, const struct note_key *keys, size_t count)
{
    buf_str(out, "[");
    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            buf_str(out, ", ");
        note_key_text(&keys[i], out);
    }
    buf_str(out, "]");
}

void write_head(const struct document *d, bool version, struct buf *out)
{
    buf_printf(out, "enfilade: %s/v1\nnetwork: %s\n", document_type_name(d->type), d->network);
    if (version)
        buf_printf(out, "version: %llu\n", (unsigned long long)d->version);
}
