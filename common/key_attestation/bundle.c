/* bundle: recognises the vendors' files by their content, and unpacks them with OpenSSL. */
#include "common/key_attestation/bundle.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/crypto/openssl_cleanup.h"
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs7.h>
#include <stdlib.h>
#include <string.h>

#define FIRST_LINE "enfilade: key-attestation/v1"
#define UTF8_BOM "\xef\xbb\xbf"
#define SIGNATURE_MIN 64u  /* bytes; ECDSA with P-256 */
#define SIGNATURE_MAX 512u /* RSA with 4096 bits */

static const char *const keys[BUNDLE_KINDS] = {
    [BUNDLE_CERTIFICATE] = "certificate: ", [BUNDLE_XML] = "xml: ", [BUNDLE_SIGNATURE] = "signature: "};

static X509 *parse_certificate(struct bytes der)
{
    const uint8_t *p = der.p;
    X509 *x = d2i_X509(NULL, &p, (long)der.len);
    if (x != NULL && p == der.p + der.len)
        return x;
    X509_free(x);
    return NULL;
}

static int add(struct bundle *b, enum bundle_kind kind, struct bytes data, struct err *err)
{
    for (size_t i = 0; i < b->count; i++)
        if (b->at[i].kind == kind && bytes_equal(b->at[i].data, data))
            return 0;

    if (data.len == 0)
        return err_set(err, ERR_FORMAT, "it has an empty item");
    if (b->count == BUNDLE_ITEMS_MAX || data.len > BUNDLE_ITEM_MAX)
        return err_set(err, ERR_TOO_LONG, "there may be at most %u certificates and statements of %u bytes each",
                       BUNDLE_ITEMS_MAX, BUNDLE_ITEM_MAX);

    uint8_t *copy = arena_alloc(&b->memory, data.len, 1);
    if (copy == NULL)
        return err_nomem(err);
    struct bundle_item item = {.kind = kind, .data = BYTES(memcpy(copy, data.p, data.len), data.len)};
    if (kind == BUNDLE_CERTIFICATE) {
        item.certificate = parse_certificate(data);
        if (item.certificate == NULL)
            return err_set(err, ERR_FORMAT, "it has a malformed certificate");
    }

    b->at[b->count++] = item;
    return 0;
}

/* ---- our text */

static int add_line(struct bundle *b, struct bytes line, struct err *err)
{
    enum bundle_kind kind = BUNDLE_CERTIFICATE;
    while (kind < BUNDLE_KINDS && !bytes_take_prefix(&line, keys[kind]))
        kind++;

    uint8_t data[BUNDLE_ITEM_MAX];
    size_t len = 0;
    if (kind == BUNDLE_KINDS || base64_decode(line, data, sizeof(data), &len) != 0)
        return err_set(err, ERR_FORMAT, "it has a malformed line");
    return add(b, kind, BYTES(data, len), err);
}

int bundle_add_text(struct bundle *b, struct bytes text, struct err *err)
{
    struct cursor c = {text};
    struct bytes line;
    if (cursor_line(&c, &line) != 0 || !bytes_is(line, FIRST_LINE))
        return err_set(err, ERR_FORMAT, "its first line must be `" FIRST_LINE "`, with a Unix line ending");

    while (cursor_line(&c, &line) == 0)
        TRY(add_line(b, line, err));
    if (c.left.len != 0)
        return err_set(err, ERR_FORMAT, "it is truncated");
    return 0;
}

static int compare_items(const void *left, const void *right)
{
    const struct bundle_item *a = left, *b = right;
    return a->kind != b->kind ? (int)a->kind - (int)b->kind : bytes_compare(a->data, b->data);
}

void bundle_write(const struct bundle *b, struct buf *out)
{
    struct bundle_item sorted[BUNDLE_ITEMS_MAX];
    memcpy(sorted, b->at, sizeof(sorted));
    qsort(sorted, b->count, sizeof(sorted[0]), compare_items);

    buf_str(out, FIRST_LINE "\n");
    for (size_t i = 0; i < b->count; i++) {
        if (!sorted[i].is_used)
            continue;
        buf_str(out, keys[sorted[i].kind]);
        buf_base64(out, sorted[i].data);
        buf_str(out, "\n");
    }
}

/* ---- the vendors' files */

static int add_certificates(struct bundle *b, const STACK_OF(X509) * all, struct err *err)
{
    if (sk_X509_num(all) <= 0)
        return err_set(err, ERR_FORMAT, "its PKCS#7 structure has no certificate");

    for (int i = 0; i < sk_X509_num(all); i++) {
        uint8_t *der = NULL;
        int len = i2d_X509(sk_X509_value(all, i), &der);
        int rc = add(b, BUNDLE_CERTIFICATE, BYTES(der, len > 0 ? (size_t)len : 0), err);
        OPENSSL_free(der);
        TRY(rc);
    }
    return 0;
}

static int add_der(struct bundle *b, struct bytes der, struct err *err)
{
    PKCS7 *p7 = d2i_PKCS7(NULL, &(const uint8_t *){der.p}, (long)der.len);
    if (p7 == NULL)
        return add(b, BUNDLE_CERTIFICATE, der, err);

    int rc = add_certificates(b, PKCS7_type_is_signed(p7) && p7->d.sign != NULL ? p7->d.sign->cert : NULL, err);
    PKCS7_free(p7);
    return rc;
}

static int add_pem(struct bundle *b, struct bytes text, struct err *err)
{
    CLEANUP_POINTER(BIO_free) BIO *in = BIO_new_mem_buf(text.p, (int)text.len);
    if (in == NULL)
        return err_nomem(err);

    char *name = NULL, *header = NULL;
    uint8_t *der = NULL;
    long len = 0;
    size_t count = 0;
    for (; PEM_read_bio(in, &name, &header, &der, &len) == 1; count++) {
        int rc;
        if (str_equal(name, PEM_STRING_X509) || str_equal(name, PEM_STRING_PKCS7))
            rc = add_der(b, BYTES(der, (size_t)len), err);
        else
            rc = err_set(err, ERR_FORMAT, "it has a PEM block that is neither a certificate nor PKCS#7");

        OPENSSL_free(name);
        OPENSSL_free(header);
        OPENSSL_clear_free(der, (size_t)len); /* a private key may have been given by mistake */
        TRY(rc);
    }

    /* OpenSSL reports the end of the text as a missing start line. */
    if (count == 0 || ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
        return err_set(err, ERR_FORMAT, "it has a malformed PEM block");
    return 0;
}

/* The file is decoded if it is base64, and is otherwise taken as it is. */
static int add_signature(struct bundle *b, struct bytes file, struct err *err)
{
    uint8_t text[2 * SIGNATURE_MAX], decoded[SIGNATURE_MAX];
    size_t len = 0;
    if (file.len <= sizeof(text))
        for (size_t i = 0; i < file.len; i++)
            if (memchr(" \t\r\n", file.p[i], 4) == NULL)
                text[len++] = file.p[i];
    if (len > 0 && base64_decode(BYTES(text, len), decoded, sizeof(decoded), &len) == 0)
        file = BYTES(decoded, len);

    if (file.len < SIGNATURE_MIN || file.len > SIGNATURE_MAX)
        return err_set(err, ERR_FORMAT, "it is not a certificate, PKCS#7, XML or a signature");
    return add(b, BUNDLE_SIGNATURE, file, err);
}

/* A long SEQUENCE that fills the file. An RSA signature can begin with the same byte, but not with its own length. */
static bool is_der(struct bytes file)
{
    if (file.len <= 4 || file.p[0] != 0x30)
        return false;
    return file.len > SIGNATURE_MAX || (file.p[1] == 0x82 && ((size_t)file.p[2] << 8 | file.p[3]) == file.len - 4);
}

static int add_any(struct bundle *b, struct bytes file, struct err *err)
{
    if (file.len > BUNDLE_FILE_MAX)
        return err_set(err, ERR_TOO_LONG, "it has more than %u bytes", BUNDLE_FILE_MAX);

    struct bytes text = file;
    (void)bytes_take_prefix(&text, UTF8_BOM);
    if (bytes_start_with(text, FIRST_LINE))
        return bundle_add_text(b, text, err);
    if (bytes_start_with(text, "<?xml") || bytes_start_with(text, "<private_key"))
        return add(b, BUNDLE_XML, file, err);
    if (bytes_contain(text, "-----BEGIN "))
        return add_pem(b, text, err);

    if (is_der(file))
        return add_der(b, file, err);
    return add_signature(b, file, err);
}

int bundle_add_file(struct bundle *b, struct bytes file, struct err *err)
{
    int rc = add_any(b, file, err);
    ERR_clear_error();
    return rc;
}

void bundle_done(struct bundle *b)
{
    for (size_t i = 0; i < b->count; i++)
        X509_free(b->at[i].certificate);
    arena_done(&b->memory);
    b->count = 0;
}
