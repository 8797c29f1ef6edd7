/* key_file: parses PEM and DER, and identifies files that contain something else. */
#include "common/crypto/key_file.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/normalize.h"
#include "common/base/prefix.h"
#include "common/base/yaml.h"
#include "common/crypto/ec.h"
#include <openssl/asn1t.h>
#include <openssl/core_names.h>
#include <openssl/decoder.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

#define CHAIN_MAX 16
#define PUBLIC_FILE_MAX (64u * 1024u)

static const struct {
    const char *name, *type, *make;
} kinds[] = {
    [KEY_FILE_P256] = {"P-256", "EC", "openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out NEW"},
    [KEY_FILE_ED25519] = {"Ed25519", "ED25519", "openssl genpkey -algorithm ed25519 -out NEW"},
};

/* ---- identifying a file's content */

enum content {
    NOTHING,
    KEY,
    ENCRYPTED_KEY,
    OPENSSH_KEY,
    OPENPGP_KEY,
    COSIGN_KEY,
    PUBLIC_KEY,
    CERTIFICATE,
    REQUEST,
    ARCHIVE,
    BUNDLE
};

static const char *const content_names[] = {
    [NOTHING] = "neither PEM nor DER",
    [KEY] = "a private key, perhaps damaged",
    [ENCRYPTED_KEY] = "an encrypted private key",
    [OPENSSH_KEY] = "a key in OpenSSH's own format",
    [OPENPGP_KEY] = "a private key of GnuPG",
    [COSIGN_KEY] = "a key in cosign's own format",
    [PUBLIC_KEY] = "a public key",
    [CERTIFICATE] = "a certificate, perhaps damaged",
    [REQUEST] = "a certificate request",
    [ARCHIVE] = "a PKCS#12 archive (.p12, .pfx)",
    [BUNDLE] = "a PKCS#7 bundle (.p7b)",
};

static enum content content_of_pem(struct bytes text)
{
    static const struct {
        const char *label;
        enum content content;
    } rows[] = {
        {"-----BEGIN ENCRYPTED PRIVATE KEY-----", ENCRYPTED_KEY},
        {"Proc-Type: 4,ENCRYPTED", ENCRYPTED_KEY},
        {"-----BEGIN OPENSSH PRIVATE KEY-----", OPENSSH_KEY},
        {"-----BEGIN PGP PRIVATE KEY BLOCK-----", OPENPGP_KEY},
        {"-----BEGIN PGP PUBLIC KEY BLOCK-----", PUBLIC_KEY},
        {"-----BEGIN ENCRYPTED SIGSTORE PRIVATE KEY-----", COSIGN_KEY},
        {"-----BEGIN ENCRYPTED COSIGN PRIVATE KEY-----", COSIGN_KEY},
        {"PRIVATE KEY-----", KEY},
        {"-----BEGIN CERTIFICATE REQUEST-----", REQUEST},
        {"-----BEGIN NEW CERTIFICATE REQUEST-----", REQUEST},
        {"CERTIFICATE-----", CERTIFICATE},
        {"PUBLIC KEY-----", PUBLIC_KEY},
        {"-----BEGIN PKCS7-----", BUNDLE},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (bytes_contain(text, rows[i].label))
            return rows[i].content;
    return NOTHING;
}

static bool parses(struct bytes der, const ASN1_ITEM *type)
{
    const uint8_t *p = der.p;
    ASN1_VALUE *value = ASN1_item_d2i(NULL, &p, (long)der.len, type);
    ASN1_item_free(value, type);
    return value != NULL;
}

static enum content content_of_der(struct bytes der)
{
    const struct {
        const ASN1_ITEM *type;
        enum content content;
    } rows[] = {
        {ASN1_ITEM_rptr(X509), CERTIFICATE}, {ASN1_ITEM_rptr(X509_REQ), REQUEST},
        {ASN1_ITEM_rptr(PKCS12), ARCHIVE},   {ASN1_ITEM_rptr(X509_SIG), ENCRYPTED_KEY},
        {ASN1_ITEM_rptr(PKCS7), BUNDLE},     {ASN1_ITEM_rptr(X509_PUBKEY), PUBLIC_KEY},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (parses(der, rows[i].type))
            return rows[i].content;
    return NOTHING;
}

/* ---- private keys */

/* OpenSSL calls this for the passphrase of an encrypted key. Its default would prompt at the terminal. */
static int no_passphrase(char *out, int size, int writing, void *arg)
{
    (void)out;
    (void)size;
    (void)writing;
    *(bool *)arg = true;
    return -1;
}

static EVP_PKEY *parse_der(struct bytes der)
{
    const uint8_t *p = der.p;
    return der.len > 0 && der.p[0] == 0x30 ? d2i_AutoPrivateKey(NULL, &p, (long)der.len) : NULL;
}

/* Parses PKCS#8 PEM, the format that we write. OpenSSL 3.0 is three times faster when it is told the format. */
static EVP_PKEY *parse_pkcs8_pem(struct bytes file, enum key_file_kind kind)
{
    static const char first[] = "-----BEGIN " PEM_STRING_PKCS8INF "-----\n";
    if (!bytes_start_with(file, first))
        return NULL;

    EVP_PKEY *key = NULL;
    uint8_t *der = NULL;
    long len = 0;
    bool asked = false;
    BIO *bio = BIO_new_mem_buf(file.p, (int)file.len);
    OSSL_DECODER_CTX *decoder =
        OSSL_DECODER_CTX_new_for_pkey(&key, "DER", "PrivateKeyInfo", kinds[kind].type, EVP_PKEY_KEYPAIR, NULL, NULL);
    if (bio != NULL && decoder != NULL &&
        PEM_bytes_read_bio_secmem(&der, &len, NULL, PEM_STRING_PKCS8INF, bio, no_passphrase, &asked) == 1)
        (void)OSSL_DECODER_from_data(decoder, &(const uint8_t *){der}, &(size_t){(size_t)len});

    OPENSSL_secure_clear_free(der, (size_t)len);
    OSSL_DECODER_CTX_free(decoder);
    BIO_free(bio);
    return key;
}

static EVP_PKEY *parse_key(const struct secret *file, enum key_file_kind kind, enum content *ret_content)
{
    struct secret *text = NULL;
    bool asked = false;
    EVP_PKEY *key = parse_pkcs8_pem(secret_borrow(file), kind);
    if (key == NULL)
        key = parse_der(secret_borrow(file));
    if (key != NULL)
        return key;

    *ret_content = content_of_der(secret_borrow(file));
    if (*ret_content != NOTHING || normalize_secret(file, &text, NULL) != 0)
        return NULL;

    BIO *bio = BIO_new_mem_buf(secret_borrow(text).p, (int)secret_len(text));
    key = bio != NULL ? PEM_read_bio_PrivateKey(bio, NULL, no_passphrase, &asked) : NULL;
    *ret_content = asked ? ENCRYPTED_KEY : content_of_pem(secret_borrow(text));

    BIO_free(bio);
    secret_free(text);
    return key;
}

static int give_passphrase(char *out, int size, int writing, void *arg)
{
    struct bytes passphrase = secret_borrow(arg);
    (void)writing;
    if (size < 0 || passphrase.len > (size_t)size)
        return -1;
    memcpy(out, passphrase.p, passphrase.len);
    return (int)passphrase.len;
}

static EVP_PKEY *parse_encrypted(const struct secret *file, struct secret *passphrase)
{
    struct secret *text = NULL;
    bool is_der = content_of_der(secret_borrow(file)) == ENCRYPTED_KEY;
    if (!is_der && normalize_secret(file, &text, NULL) != 0)
        return NULL;

    struct bytes input = secret_borrow(is_der ? file : text);
    BIO *bio = BIO_new_mem_buf(input.p, (int)input.len);
    EVP_PKEY *key = NULL;
    if (bio != NULL && is_der)
        key = d2i_PKCS8PrivateKey_bio(bio, NULL, give_passphrase, passphrase);
    else if (bio != NULL)
        key = PEM_read_bio_PrivateKey(bio, NULL, give_passphrase, passphrase);

    BIO_free(bio);
    secret_free(text);
    return key;
}

static int decrypt_key(const char *path, const struct secret *file, key_file_ask ask, EVP_PKEY **ret, struct err *err)
{
    struct secret *passphrase = NULL;
    TRY(ask(path, &passphrase, err));
    *ret = parse_encrypted(file, passphrase);
    secret_free(passphrase);
    if (*ret == NULL)
        return err_set(err, ERR_CONFIG, "%s: the passphrase is wrong, or the file is damaged", path);
    return 0;
}

static int refuse_key(const char *path, enum key_file_kind kind, enum content content, struct err *err)
{
    const char *what = content_names[content], *name = kinds[kind].name;
    switch (content) {
    case ENCRYPTED_KEY:
        return err_set(
            err, ERR_CONFIG,
            "%s: %s, but passphrases are not supported for this key; decrypt it: openssl pkey -in %s -out NEW", path,
            what, path);
    case ARCHIVE:
        return err_set(err, ERR_CONFIG, "%s: %s; extract the key: openssl pkcs12 -in %s -nocerts -nodes -out NEW", path,
                       what, path);
    case CERTIFICATE:
    case PUBLIC_KEY:
    case REQUEST:
        return err_set(err, ERR_CONFIG, "%s: %s, where a private key (%s) is expected; give the path of the key file",
                       path, what, name);
    default:
        return err_set(err, ERR_CONFIG,
                       "%s: %s, where a private key (%s, PEM) is expected; to generate a new one, run: %s", path, what,
                       name, kinds[kind].make);
    }
}

static int check_kind(const char *path, enum key_file_kind kind, const EVP_PKEY *key, struct err *err)
{
    char group[32] = "";
    const char *type = EVP_PKEY_get0_type_name(key);
    if (EVP_PKEY_is_a(key, "EC") != 1)
        WORDS_COPY(group, type != NULL ? type : "another");
    else if (EVP_PKEY_get_group_name(key, group, sizeof(group), NULL) != 1)
        (void)snprintf(group, sizeof(group), "EC");

    bool fits = kind == KEY_FILE_ED25519 ? EVP_PKEY_is_a(key, "ED25519") == 1
                                         : str_equal(group, "prime256v1") || str_equal(group, "P-256");
    if (fits)
        return 0;
    return err_set(err, ERR_CONFIG, "%s: a private key of type %s, where %s is needed; to generate one, run: %s", path,
                   group, kinds[kind].name, kinds[kind].make);
}

int key_file_load_asking(const char *path, enum key_file_kind kind, key_file_ask ask, void **ret_pkey,
                         unsigned *ret_uid, struct err *err)
{
    struct secret *file = NULL;
    enum content content = NOTHING;
    TRY(file_read_private(path, &file, ret_uid, err));

    EVP_PKEY *key = parse_key(file, kind, &content);
    int rc = 0;
    if (key == NULL && content == ENCRYPTED_KEY && ask != NULL)
        rc = decrypt_key(path, file, ask, &key, err);
    secret_free(file);
    ERR_clear_error();
    if (rc != 0)
        return rc;

    if (key == NULL)
        return refuse_key(path, kind, content, err);
    rc = check_kind(path, kind, key, err);
    if (rc == 0)
        *ret_pkey = key;
    else
        EVP_PKEY_free(key);
    return rc;
}

int key_file_load(const char *path, enum key_file_kind kind, void **ret_pkey, unsigned *ret_uid, struct err *err)
{
    return key_file_load_asking(path, kind, NULL, ret_pkey, ret_uid, err);
}

/* ---- keys of the types in key_type.h */

static EVP_PKEY *parse_public(struct bytes file, enum content *ret_content)
{
    struct buf text;
    bool asked = false;
    *ret_content = content_of_der(file);
    if (*ret_content != NOTHING)
        return d2i_PUBKEY(NULL, &file.p, (long)file.len);

    bool is_text = normalize_text(file, &text, NULL, NULL) == 0 && text.len > 0;
    *ret_content = is_text ? content_of_pem(buf_view(&text)) : NOTHING;
    BIO *bio = *ret_content == PUBLIC_KEY ? BIO_new_mem_buf(text.p, (int)text.len) : NULL;
    EVP_PKEY *key = bio != NULL ? PEM_read_bio_PUBKEY(bio, NULL, no_passphrase, &asked) : NULL;

    BIO_free(bio);
    buf_done(&text);
    return key;
}

static bool identify(EVP_PKEY *key, enum key_type *ret_type, uint8_t ret_public[KEY_TYPE_PUBLIC_MAX])
{
    /* key_type_from_spki accepts only one encoding of each key, so convert the key to that. */
    if (EVP_PKEY_is_a(key, "EC")) {
        (void)EVP_PKEY_set_utf8_string_param(key, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "uncompressed");
        (void)EVP_PKEY_set_utf8_string_param(key, OSSL_PKEY_PARAM_EC_ENCODING, "named_curve");
    }

    unsigned char *spki = NULL;
    struct bytes public;
    int len = i2d_PUBKEY(key, &spki);
    bool fits = len > 0 && key_type_from_spki(BYTES(spki, (size_t)len), ret_type, &public) == 0;
    if (fits)
        memcpy(ret_public, public.p, public.len);

    OPENSSL_free(spki);
    return fits;
}

/* An export begins with the tag of a secret key packet, one or two bytes of length, and the version 4 (RFC 4880, 4.2
 * and 5.5). A file of GnuPG's agent is an S-expression. */
static bool is_key_of_gnupg(struct bytes file)
{
    const bool has_tag = file.len > 3 && (file.p[0] == 0x94 || file.p[0] == 0x95 || file.p[0] == 0xc5);
    if (has_tag && (file.p[2] == 4 || file.p[3] == 4))
        return true;
    return bytes_contain(file, "private-key(") || bytes_contain(file, "private-key (");
}

int key_file_parse_any(const struct secret *file, void **ret_pkey, enum key_type *ret_type,
                       uint8_t ret_public[KEY_TYPE_PUBLIC_MAX], struct err *err)
{
    static const char *const advice[COUNT_OF(content_names)] = {
        [NOTHING] =
            "give a private key in PEM. `keytool -importkeystore -deststoretype PKCS12` converts a Java keystore",
        [KEY] = "it must be one that `openssl pkey` reads",
        [ENCRYPTED_KEY] = "use the output of `openssl pkey -in FILE`",
        [ARCHIVE] = "use the output of `openssl pkcs12 -in FILE -nocerts -nodes`",
        [OPENSSH_KEY] = "convert it with python3-cryptography (manual: guides/signing.md, A key of OpenSSH)",
        [OPENPGP_KEY] = "export it, and convert it with python3-pgpy (manual: guides/signing.md, A key of GnuPG)",
        [COSIGN_KEY] = "convert it with python3-nacl (manual: guides/signing.md, A key of cosign)"};
    enum content content = NOTHING;
    EVP_PKEY *key = parse_key(file, KEY_FILE_P256, &content);
    const bool fits = key != NULL && identify(key, ret_type, ret_public);
    ERR_clear_error();

    if (content == NOTHING && is_key_of_gnupg(secret_borrow(file)))
        content = OPENPGP_KEY;
    if (key == NULL)
        return err_set(err, ERR_CONFIG, "the file is %s; %s", content_names[content],
                       advice[content] != NULL ? advice[content] : "give a private key in PEM");
    if (!fits) {
        EVP_PKEY_free(key);
        return err_set(err, ERR_CONFIG, "the key's type must be " KEY_TYPE_NAMES ", and RSA's exponent 65537");
    }
    *ret_pkey = key;
    return 0;
}

int key_file_public(const char *path, enum key_type *ret_type, uint8_t ret_public[KEY_TYPE_PUBLIC_MAX], struct err *err)
{
    struct buf file = {0};
    enum content content = NOTHING;
    int rc = file_read(path, PUBLIC_FILE_MAX, &file, err);
    EVP_PKEY *key = rc == 0 ? parse_public(buf_view(&file), &content) : NULL;
    const bool fits = key != NULL && identify(key, ret_type, ret_public);

    EVP_PKEY_free(key);
    buf_done(&file);
    ERR_clear_error();

    if (rc != 0 || fits)
        return rc;
    return err_set(err, ERR_CONFIG, "%s: %s, where a public key (PEM; " KEY_TYPE_NAMES ") is expected", path,
                   content == PUBLIC_KEY ? "a damaged public key, or one of another type" : content_names[content]);
}

/* ---- certificates */

static int refuse_certificate(enum content content, struct err *err)
{
    const char *what = content_names[content];
    switch (content) {
    case ARCHIVE:
        return err_set(err, ERR_CONFIG,
                       "%s; extract the certificate: openssl pkcs12 -in FILE -clcerts -nokeys -out NEW", what);
    case BUNDLE:
        return err_set(err, ERR_CONFIG, "%s; extract the certificates: openssl pkcs7 -in FILE -print_certs -out NEW",
                       what);
    case REQUEST:
        return err_set(err, ERR_CONFIG, "%s, where a certificate is expected; have its CA sign it", what);
    default:
        return err_set(err, ERR_CONFIG,
                       "%s, where a certificate (PEM or DER) is expected; give the path of the certificate file", what);
    }
}

/* Finds the leaf: the one certificate that issued none of the others. The chain may be in either order. */
static X509 *find_leaf(X509 *const *all, size_t count)
{
    X509 *found = NULL;
    for (size_t i = 0; i < count; i++) {
        bool issuer = false;
        for (size_t j = 0; j < count; j++)
            issuer = issuer || (j != i && X509_check_issued(all[i], all[j]) == X509_V_OK);
        if (issuer)
            continue;
        if (found != NULL)
            return NULL; /* two unrelated certificates */
        found = all[i];
    }
    return found;
}

static int read_leaf(struct bytes text, void **ret_x509, struct err *err)
{
    X509 *all[CHAIN_MAX] = {NULL};
    size_t count = 0;
    bool asked = false;

    BIO *bio = BIO_new_mem_buf(text.p, (int)text.len);
    for (; bio != NULL && count < CHAIN_MAX; count++) {
        all[count] = PEM_read_bio_X509(bio, NULL, no_passphrase, &asked);
        if (all[count] == NULL)
            break;
    }
    BIO_free(bio);

    X509 *found = find_leaf(all, count);
    if (found != NULL && X509_up_ref(found) == 1)
        *ret_x509 = found;
    for (size_t i = 0; i < count; i++)
        X509_free(all[i]);

    if (found != NULL)
        return 0;
    if (count == 0)
        return refuse_certificate(content_of_pem(text), err);
    return err_set(err, ERR_CONFIG, "%zu certificates that do not form a chain; keep only the one to use", count);
}

int key_file_certificate(struct bytes file, void **ret_x509, struct err *err)
{
    struct buf text;
    const uint8_t *p = file.p;
    X509 *x = file.len > 0 && file.p[0] == 0x30 ? d2i_X509(NULL, &p, (long)file.len) : NULL;
    if (x != NULL && p == file.p + file.len) {
        *ret_x509 = x;
        return 0;
    }
    X509_free(x);

    /* The file is not one DER certificate. Find out whether it is other DER, so that the error can name it. */
    EVP_PKEY *key = parse_der(file);
    enum content content = key != NULL ? KEY : content_of_der(file);
    EVP_PKEY_free(key);

    int rc;
    if (normalize_text(file, &text, NULL, NULL) == 0 && content == NOTHING)
        rc = read_leaf(buf_view(&text), ret_x509, err);
    else
        rc = refuse_certificate(content, err);

    buf_done(&text);
    ERR_clear_error();
    return rc;
}
