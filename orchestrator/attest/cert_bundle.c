/* cert_bundle: tries to parse the input as DER, and then as PEM. */
#include "orchestrator/attest/cert_bundle.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/prefix.h"
#include "common/base/yaml.h"
#include "common/crypto/openssl_cleanup.h"
#include "orchestrator/attest/padded_serial.h"
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>
#include <sys/stat.h>

#define DEPTH_MAX 6
#define WRAPPER_MAX 9 /* with the first two bytes of the certificate */

void cert_bundle_done(struct cert_bundle *b)
{
    sk_X509_pop_free(b->certificates, X509_free);
    sk_X509_CRL_pop_free(b->crls, X509_CRL_free);
    *b = (struct cert_bundle){0};
}

/* Parses the item at the start of *data and advances it. Returns ERR_NOT_FOUND if there is none. */
static int take_der(struct cert_bundle *b, struct bytes *data)
{
    const uint8_t *p = data->p;
    if (b->count == CERT_BUNDLE_ITEMS_MAX)
        return ERR_TOO_LONG;

    X509 *certificate = d2i_X509(NULL, &p, (long)data->len);
    if (certificate == NULL)
        certificate = padded_serial_parse(&p, data->len);
    X509_CRL *crl = certificate == NULL ? d2i_X509_CRL(NULL, &p, (long)data->len) : NULL;
    if (certificate == NULL && crl == NULL)
        return ERR_NOT_FOUND;

    if (b->certificates == NULL)
        b->certificates = sk_X509_new_null();
    if (b->crls == NULL)
        b->crls = sk_X509_CRL_new_null();
    int pushed = crl != NULL ? sk_X509_CRL_push(b->crls, crl) : sk_X509_push(b->certificates, certificate);
    if (pushed <= 0) {
        X509_free(certificate);
        X509_CRL_free(crl);
        return ERR_NOMEM;
    }

    b->count++;
    *data = BYTES(p, data->len - (size_t)(p - data->p));
    return 0;
}

static int add_block(struct cert_bundle *b, struct bytes text)
{
    CLEANUP_POINTER(BIO_free) BIO *in = BIO_new_mem_buf(text.p, (int)text.len);
    char *name = NULL, *header = NULL;
    uint8_t *der = NULL;
    long len = 0;
    int rc = in != NULL && PEM_read_bio(in, &name, &header, &der, &len) == 1 ? 0 : ERR_FORMAT;
    if (rc == 0 && (str_equal(name, PEM_STRING_X509) || str_equal(name, PEM_STRING_X509_CRL)))
        rc = take_der(b, &BYTES(der, (size_t)len));

    OPENSSL_free(name);
    OPENSSL_free(header);
    OPENSSL_clear_free(der, (size_t)len);
    return rc == ERR_NOT_FOUND ? ERR_FORMAT : rc;
}

/* Parses block by block, so that files may have been concatenated without a newline between them. */
static int add_pem(struct cert_bundle *b, struct bytes typed)
{
    static const char begin[] = "-----BEGIN ";
    for (const uint8_t *at = bytes_find(typed, begin); at != NULL;) {
        const size_t left = typed.len - (size_t)(at - typed.p);
        const uint8_t *next = bytes_find(BYTES(at + 1, left - 1), begin);
        TRY(add_block(b, BYTES(at, next != NULL ? (size_t)(next - at) : left)));
        at = next;
    }
    return 0;
}

/* Some TPMs store a certificate in an OCTET STRING, or behind the header that the TCG defined for TPM 1.2. */
static struct bytes skip_wrapper(struct bytes data)
{
    if (data.len < WRAPPER_MAX || (data.p[0] != V_ASN1_OCTET_STRING && !bytes_start_with(data, "\x10\x01")))
        return data;

    const uint8_t *start = bytes_find(BYTES(data.p, WRAPPER_MAX), "\x30\x82");
    return start != NULL ? BYTES(start, data.len - (size_t)(start - data.p)) : data;
}

int cert_bundle_add(struct cert_bundle *b, struct bytes data, struct err *err)
{
    size_t before = b->count;
    int rc = 0;

    (void)ERR_set_mark();
    data = skip_wrapper(data);
    while (rc == 0 && data.len > 0)
        rc = take_der(b, &data);
    if (rc == ERR_NOT_FOUND)
        rc = b->count == before ? add_pem(b, data) : 0;
    (void)ERR_pop_to_mark();

    if (rc != 0)
        return err_set(err, rc, "%s",
                       rc == ERR_FORMAT ? "a PEM block is damaged or truncated" : "too many certificates");
    if (b->count <= before)
        return err_set(err, ERR_NOT_FOUND, "holds no certificate, in PEM or DER");
    return 0;
}

static int load_file(struct cert_bundle *b, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf data;
    TRY(file_read(path, CERT_BUNDLE_FILE_MAX, &data, err));

    struct err why = {0};
    if (cert_bundle_add(b, buf_view(&data), &why) != 0 && why.code != ERR_NOT_FOUND)
        return err_set(err, ERR_CONFIG, "%s: %s", path, why.text);
    return 0;
}

static int load(struct cert_bundle *b, const char *path, unsigned depth, struct err *err)
{
    if (depth > DEPTH_MAX || ++b->file_count > CERT_BUNDLE_ITEMS_MAX)
        return err_set(err, ERR_CONFIG, "%s: too deep, or too many files: name a smaller directory", path);

    struct stat st;
    if (stat(path, &st) != 0)
        return file_fault(path, errno, "read", err);
    if (!S_ISDIR(st.st_mode)) {
        bool is_skipped = depth > 0 && !S_ISREG(st.st_mode);
        return is_skipped ? 0 : load_file(b, path, err);
    }

    CLEANUP_POINTER(closedir) DIR *folder = opendir(path);
    if (folder == NULL)
        return file_fault(path, errno, "read", err);

    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        char inner[PATH_MAX];
        TRY(file_join(path, entry->d_name, inner, sizeof(inner), err));
        if (entry->d_name[0] != '.')
            TRY(load(b, inner, depth + 1, err));
    }
    return 0;
}

int cert_bundle_load(struct cert_bundle *b, const char *path, struct err *err)
{
    struct err why = {0};
    size_t before = b->count;
    if (load(b, path, 0, &why) != 0)
        return err_set(err, ERR_CONFIG, "%s", why.text);
    if (b->count == before)
        return err_set(
            err, ERR_CONFIG,
            "%s holds no certificate, in PEM or DER; unpack an archive or a PKCS#7 file first, and save PEM as UTF-8",
            path);
    return 0;
}

X509 *cert_bundle_at(const struct cert_bundle *b, int index)
{
    return index < sk_X509_num(b->certificates) ? sk_X509_value(b->certificates, index) : NULL;
}

static void put(const X509 *certificate, int (*encode)(BIO *, const X509 *), struct buf *out)
{
    BUF_MEM *made = NULL;
    if (certificate == NULL)
        return;

    CLEANUP_POINTER(BIO_free) BIO *bio = BIO_new(BIO_s_mem());
    if (bio != NULL && encode(bio, certificate) == 1 && BIO_get_mem_ptr(bio, &made) == 1)
        buf_put(out, BYTES(made->data, made->length));
    else
        out->failed = true;
}

void cert_bundle_put_der(const X509 *certificate, struct buf *out)
{
    put(certificate, i2d_X509_bio, out);
}

void cert_bundle_put_pem(const X509 *certificate, struct buf *out)
{
    put(certificate, PEM_write_bio_X509, out);
}
