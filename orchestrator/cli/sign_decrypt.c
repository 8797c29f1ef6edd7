/* sign_decrypt: `enfilade sign` and `enfilade decrypt`, which read an input, make one walk and write the result to
 * stdout. */
#include "common/base/base64url.h"
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/io.h"
#include "common/base/minmax.h"
#include "common/crypto/openssl_cleanup.h"
#include "orchestrator/cli/walk_call.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE_LEN 65536
#define PEM_LINE_LEN 48 /* bytes */

struct work {
    struct walk_call call;
    const char *in, *digest, *hash;
    bool is_raw, as_pem, as_jwk;
    struct buf input;
    struct buf message; /* the data to sign; it fails once that is too long for Ed25519 */
};

/* ---- the input */

/* An empty pipe usually means that the command before it has failed. Services and CI jobs have /dev/null as stdin. */
static bool may_be_empty(int fd)
{
    struct stat st;
    return fstat(fd, &st) == 0 && (S_ISREG(st.st_mode) || (S_ISCHR(st.st_mode) && fd != STDIN_FILENO));
}

/* Feeds the input into the hash or, if that is NULL, into w->input. */
static int consume_input(struct work *w, int fd, EVP_MD_CTX *hash, struct err *err)
{
    uint8_t piece[PIECE_LEN];
    for (ssize_t n; (n = read(fd, piece, sizeof(piece))) != 0;) {
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return err_set(err, errno == EISDIR ? ERR_USAGE : ERR_IO, "--in: %s", strerror(errno));
        buf_put(hash == NULL ? &w->input : &w->message, BYTES(piece, (size_t)n));
        if (hash != NULL && EVP_DigestUpdate(hash, piece, (size_t)n) != 1)
            return err_set(err, ERR_INTERNAL, "--in: it cannot be hashed");
        if (!buf_ok(&w->input))
            return err_set(err, ERR_USAGE, "--in: too long for a JWE of at most %u KiB", SECRET_MAX / 1024);
    }

    const bool is_empty = buf_ok(&w->message) && w->message.len == 0;
    if (hash != NULL && is_empty && !may_be_empty(fd))
        return err_set(err, ERR_USAGE,
                       "the input is empty, so nothing was signed: check the command that should print it, or name a "
                       "file with --in");
    return 0;
}

static int read_in(struct work *w, EVP_MD_CTX *hash, struct err *err)
{
    if (w->in == NULL && isatty(STDIN_FILENO))
        return err_set(err, ERR_USAGE, "there is no input: give --in FILE, or pipe it in");
    if (w->in == NULL || str_equal(w->in, "-"))
        return consume_input(w, STDIN_FILENO, hash, err);

    CLEANUP(descriptor_close) int fd = open(w->in, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_set(err, ERR_NOT_FOUND, "--in %s: %s", w->in, strerror(errno));
    return consume_input(w, fd, hash, err);
}

static int hash_in(struct work *w, const EVP_MD *md, uint8_t ret[SIGN_DIGEST_MAX], struct err *err)
{
    CLEANUP_POINTER(EVP_MD_CTX_free) EVP_MD_CTX *hash = EVP_MD_CTX_new();
    if (hash == NULL || EVP_DigestInit_ex(hash, md, NULL) != 1)
        return err_nomem(err);

    TRY(read_in(w, hash, err));
    if (EVP_DigestFinal_ex(hash, ret, NULL) != 1)
        return err_set(err, ERR_INTERNAL, "--in: it cannot be hashed");
    return 0;
}

static const EVP_MD *hash_named(const char *name)
{
    if (name == NULL || str_equal(name, "sha256"))
        return EVP_sha256();
    if (str_equal(name, "sha384"))
        return EVP_sha384();
    return str_equal(name, "sha512") ? EVP_sha512() : NULL;
}

static int take_input(struct work *w, struct err *err)
{
    if (w->call.key_operation.use == KEY_USE_DECRYPT)
        return read_in(w, NULL, err);

    const EVP_MD *md = hash_named(w->hash);
    if (md == NULL)
        return err_set(err, ERR_USAGE, "--hash: must be sha256, sha384 or sha512");

    size_t len = (size_t)EVP_MD_get_size(md);
    if (w->digest != NULL && w->hash == NULL && sign_scheme_takes(SIGN_SCHEME_PKCS1, strlen(w->digest) / 2))
        len = strlen(w->digest) / 2;

    uint8_t digest[SIGN_DIGEST_MAX];
    if (w->digest != NULL)
        TRY(cli_value(text_hex(w->digest, "--digest", digest, len, err), err));
    else
        TRY(hash_in(w, md, digest, err));

    buf_put(&w->input, BYTES(digest, len));
    if (!buf_ok(&w->input))
        return err_nomem(err);
    return 0;
}

/* ---- the result */

static int write_out(struct work *w, struct bytes data)
{
    if (io_write_all(STDOUT_FILENO, data) != 0)
        return err_set(&w->call.refused, ERR_IO, "the result cannot be written: %s", strerror(errno));
    return 0;
}

static void put_pem(struct bytes spki, struct buf *out)
{
    buf_str(out, "-----BEGIN PUBLIC KEY-----\n");
    for (size_t at = 0; at < spki.len; at += PEM_LINE_LEN) {
        buf_base64(out, BYTES(spki.p + at, min_size(spki.len - at, PEM_LINE_LEN)));
        buf_str(out, "\n");
    }
    buf_str(out, "-----END PUBLIC KEY-----\n");
}

/* Writes a member whose value is in base64url without padding. */
static void put_member(const char *name, struct bytes value, struct buf *out)
{
    buf_printf(out, ",\"%s\":\"", name);
    base64url_encode(value, out);
    buf_str(out, "\"");
}

/* An RSA key has no `alg`, because it signs with several. */
static int put_jwk(struct bytes spki, enum key_use use, struct buf *out)
{
    enum key_type type;
    struct bytes public;
    TRY(key_type_from_spki(spki, &type, &public));
    if (key_type_is_rsa(type)) {
        buf_str(out, "{\"kty\":\"RSA\"");
        put_member("n", public, out);
        put_member("e", KEY_TYPE_RSA_EXPONENT, out);
    } else if (type == KEY_TYPE_ED25519) {
        buf_str(out, "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"alg\":\"EdDSA\"");
        put_member("x", public, out);
    } else {
        const size_t len = public.len / 2;
        const char *alg = type == KEY_TYPE_P256 ? "ES256" : "ES384";
        buf_printf(out, "{\"kty\":\"EC\",\"crv\":\"P-%zu\",\"alg\":\"%s\"", 8 * len,
                   use == KEY_USE_SIGN ? alg : "ECDH-ES");
        put_member("x", BYTES(public.p + 1, len), out);
        put_member("y", BYTES(public.p + 1 + len, len), out);
    }
    buf_str(out, "}\n");
    return 0;
}

static int write_public(struct work *w, struct bytes spki)
{
    CLEANUP(buf_done) struct buf text = {.max = 1024};
    if (w->as_jwk)
        TRY(put_jwk(spki, w->call.key_operation.use, &text));
    else
        put_pem(spki, &text);

    if (!buf_ok(&text))
        return ERR_NOMEM;
    return write_out(w, buf_view(&text));
}

/* A public key always arrives in one piece. */
static int on_result(void *arg, struct bytes piece)
{
    struct work *w = arg;
    if (w->call.key_operation.is_public_only)
        return write_public(w, piece);
    return write_out(w, piece);
}

/* ---- the commands */

static int use_key(struct work *w, enum key_use use, const char *name, struct err *err)
{
    struct key_operation *operation = &w->call.key_operation;
    operation->use = use;
    operation->is_public_only = w->as_pem || w->as_jwk;
    if ((w->in != NULL) + (w->digest != NULL) + operation->is_public_only > 1)
        return cli_usage("%s: give one input, or ask for the public key", context_use_name(use));
    int flags = fcntl(STDOUT_FILENO, F_GETFL);
    if (flags < 0 || (flags & O_ACCMODE) == O_RDONLY)
        return cli_usage("%s: stdout is not open for writing", context_use_name(use));

    buf_init(&w->input, KEY_OPERATION_INPUT_MAX);
    buf_init(&w->message, SIGN_MESSAGE_MAX);
    int result = operation->is_public_only ? 0 : take_input(w, err);

    operation->input = buf_view(&w->input);
    operation->is_digest = true;
    operation->message = buf_ok(&w->message) ? buf_view(&w->message) : BYTES_NONE;
    operation->wants_der = !w->is_raw;
    w->call.needs_report = true;

    if (result == 0)
        result = walk_call_run(&w->call, name, NULL, on_result, w);
    buf_done(&w->input);
    buf_done(&w->message);
    return result;
}

static int run_sign(void *arguments, struct operands operands, struct err *err)
{
    return use_key(arguments, KEY_USE_SIGN, operands.at[0], err);
}

static int run_decrypt(void *arguments, struct operands operands, struct err *err)
{
    return use_key(arguments, KEY_USE_DECRYPT, operands.at[0], err);
}

/* clang-format off */
#define PUBLIC_KEY_ROWS \
    OPTION_FLAG(struct work, as_pem, "public", "Print the public key as PEM instead. That needs no walk."), \
    OPTION_FLAG(struct work, as_jwk, "jwk", "Print the public key as a JSON Web Key instead.")
/* clang-format on */

static const struct command_option sign_options[] = {
    OPTION_TEXT(struct work, in, "in", "FILE|-",
                "The data to sign (default: stdin). Only its digest leaves this host, except with Ed25519."),
    OPTION_TEXT(struct work, hash, "hash", "NAME",
                "sha256 (the default), or for P-384 and RSA keys also sha384 or sha512."),
    OPTION_TEXT(struct work, digest, "digest", "HEX", "The digest itself, in place of the data."),
    OPTION_FLAG(struct work, call.key_operation.uses_pss, "pss",
                "With an RSA key: use PSS with a salt as long as the digest, in place of PKCS#1 v1.5."),
    OPTION_FLAG(struct work, is_raw, "raw", "With ECDSA: write r and s in place of DER, as JWS and COSE require."),
    PUBLIC_KEY_ROWS,
    WALK_CALL_ROWS(struct work, call),
};

const struct command command_sign = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct work, sign_options),
    .description = "The key is in the HSM of the policy's last stage. The command writes a signature to stdout, in "
                   "the format that `openssl dgst -sha256 -verify` reads. An Ed25519 key signs the data itself, up to "
                   "4096 bytes, and `openssl pkeyutl -verify -rawin` reads its signature.",
    .example = "enfilade sign release --in shop.tar > shop.tar.sig\n"
               "enfilade sign release --public > release.pem",
    .run = run_sign,
};

static const struct command_option decrypt_options[] = {
    OPTION_TEXT(struct work, in, "in", "FILE|-",
                "The JWE (default: stdin). Only the sender's public key leaves this host."),
    PUBLIC_KEY_ROWS,
    WALK_CALL_ROWS(struct work, call),
};

const struct command command_decrypt = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct work, decrypt_options),
    .description = "The key is in the HSM of the policy's last stage. The command reads a compact JWE with alg "
                   "ECDH-ES or ECDH-ES+A256KW and enc A256GCM or A128GCM, and writes its plaintext to stdout. The "
                   "plaintext may have up to 256 KiB.",
    .example = "enfilade decrypt inbox --in message.jwe",
    .run = run_decrypt,
};
