/* sign_decrypt: `enfilade sign` and `enfilade decrypt`, which read an input, make one walk and write the result to
 * stdout. */
#include "common/base/io.h"
#include "orchestrator/cli/walk_call.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <string.h>
#include <unistd.h>

#define EXIT_CODES "Exit codes: 0 done, 1 internal, 2 usage or configuration, 3 denied, 4 unavailable, 5 integrity.\n"
#define PUBLIC_HELP                                                                                                    \
    "  --public         Print the public key as PEM instead. No node is visited.\n"                                    \
    "  --jwk            Print the public key as a JSON Web Key instead.\n"

static const char sign_help[] =
    "enfilade sign OPERATION: sign with a key that stays in the HSM of the operation's last stage\n"
    "\n"
    "Writes an ECDSA signature with SHA-256 to stdout, in the DER format that `openssl dgst -sha256 -verify` reads.\n"
    "\n"
    "  --in FILE|-      The data to sign (default: stdin). Only its digest leaves this host.\n"
    "  --digest HEX     Or the digest itself, 32 bytes.\n"
    "  --raw            Write r and s as 32 bytes each, as JWS and COSE require.\n" PUBLIC_HELP WALK_CALL_HELP
    "\n" EXIT_CODES;

static const char decrypt_help[] =
    "enfilade decrypt OPERATION: decrypt with a key that stays in the HSM of the operation's last stage\n"
    "\n"
    "Reads a compact JWE with alg ECDH-ES or ECDH-ES+A256KW and enc A256GCM or A128GCM, and writes its plaintext\n"
    "to stdout. The plaintext may have up to 256 KiB.\n"
    "\n"
    "  --in FILE|-      The JWE (default: stdin). Only the sender's public key leaves this host.\n" PUBLIC_HELP
        WALK_CALL_HELP "\n" EXIT_CODES;

#define PIECE_LEN 65536
#define COORDINATE_LEN 32
#define PEM_LINE_LEN 48 /* bytes */

struct work {
    struct walk_call call;
    const char *in, *digest;
    bool is_raw, as_pem, as_jwk;
    struct buf input;
};

/* ---- the input */

/* Feeds the input into the hash or, if that is NULL, into w->input. */
static int consume_input(struct work *w, int fd, EVP_MD_CTX *hash, struct err *err)
{
    uint8_t piece[PIECE_LEN];
    for (ssize_t n; (n = read(fd, piece, sizeof(piece))) != 0;) {
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return err_set(err, errno == EISDIR ? ERR_USAGE : ERR_IO, "--in: %s", strerror(errno));
        if (hash == NULL)
            buf_put(&w->input, BYTES(piece, (size_t)n));
        else if (EVP_DigestUpdate(hash, piece, (size_t)n) != 1)
            return err_set(err, ERR_INTERNAL, "--in: it cannot be hashed");
        if (!buf_ok(&w->input))
            return err_set(err, ERR_USAGE, "--in: too long for a JWE of at most %u KiB", SECRET_MAX / 1024);
    }
    return 0;
}

static int read_in(struct work *w, EVP_MD_CTX *hash, struct err *err)
{
    if (w->in == NULL && isatty(STDIN_FILENO))
        return err_set(err, ERR_USAGE, "there is no input: give --in FILE, or pipe it in");
    if (w->in == NULL || strcmp(w->in, "-") == 0)
        return consume_input(w, STDIN_FILENO, hash, err);
    int fd = open(w->in, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_set(err, ERR_NOT_FOUND, "--in %s: %s", w->in, strerror(errno));
    int rc = consume_input(w, fd, hash, err);
    (void)close(fd);
    return rc;
}

static int hash_in(struct work *w, uint8_t ret[HASH_LEN], struct err *err)
{
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    bool is_ready = hash != NULL && EVP_DigestInit_ex(hash, EVP_sha256(), NULL) == 1;
    int rc = is_ready ? read_in(w, hash, err) : err_set(err, ERR_NOMEM, "out of memory");
    if (rc == 0 && EVP_DigestFinal_ex(hash, ret, NULL) != 1)
        rc = err_set(err, ERR_INTERNAL, "--in: it cannot be hashed");
    EVP_MD_CTX_free(hash);
    return rc;
}

static int take_input(struct work *w, struct err *err)
{
    uint8_t digest[HASH_LEN];
    if (w->call.key_operation.use == KEY_USE_DECRYPT)
        return read_in(w, NULL, err);
    TRY(w->digest != NULL ? cli_value(text_hex(w->digest, "--digest", digest, HASH_LEN, err), err)
                          : hash_in(w, digest, err));
    buf_put(&w->input, BYTES_OF(digest));
    return buf_ok(&w->input) ? 0 : err_set(err, ERR_NOMEM, "out of memory");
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
    buf_base64(out, BYTES(spki.p, PEM_LINE_LEN));
    buf_str(out, "\n");
    buf_base64(out, BYTES(spki.p + PEM_LINE_LEN, spki.len - PEM_LINE_LEN));
    buf_str(out, "\n-----END PUBLIC KEY-----\n");
}

static void put_coordinate(const char *name, const uint8_t *value, struct buf *out)
{
    buf_printf(out, ",\"%s\":\"", name);
    size_t from = out->len;
    buf_base64(out, BYTES(value, COORDINATE_LEN));
    if (!buf_ok(out))
        return;
    /* The one padding character becomes the closing quote. */
    for (uint8_t *c = out->p + from; c < out->p + out->len; c++)
        *c = *c == '+' ? '-' : *c == '/' ? '_' : *c == '=' ? '"' : *c;
}

static void put_jwk(struct bytes spki, enum key_use use, struct buf *out)
{
    const uint8_t *y = spki.p + spki.len - COORDINATE_LEN;
    buf_printf(out, "{\"kty\":\"EC\",\"crv\":\"P-256\",\"alg\":\"%s\"", use == KEY_USE_SIGN ? "ES256" : "ECDH-ES");
    put_coordinate("x", y - COORDINATE_LEN, out);
    put_coordinate("y", y, out);
    buf_str(out, "}\n");
}

static int write_public(struct work *w, struct bytes spki)
{
    struct buf text;
    buf_init(&text, 1024);
    if (w->as_jwk)
        put_jwk(spki, w->call.key_operation.use, &text);
    else
        put_pem(spki, &text);
    int rc = buf_ok(&text) ? write_out(w, buf_view(&text)) : ERR_NOMEM;
    buf_done(&text);
    return rc;
}

/* A public key or a signature always arrives in one piece. */
static int on_result(void *arg, struct bytes piece)
{
    struct work *w = arg;
    uint8_t der[EC_SIGNATURE_DER_MAX];
    if (w->call.key_operation.is_public_only)
        return write_public(w, piece);
    if (w->call.key_operation.use == KEY_USE_DECRYPT || w->is_raw)
        return write_out(w, piece);
    size_t len = ec_signature_der(piece.p, der);
    return len > 0 ? write_out(w, BYTES(der, len)) : ERR_NOMEM;
}

/* ---- the verbs */

static int run(struct work *w, const char *name)
{
    struct err err = {0};
    buf_init(&w->input, KEY_OPERATION_INPUT_MAX);
    int rc = w->call.key_operation.is_public_only ? 0 : take_input(w, &err);
    w->call.key_operation.input = buf_view(&w->input);
    w->call.needs_report = true;
    int code = rc == 0 ? walk_call_run(&w->call, name, NULL, on_result, w) : cli_fail(&err, w->call.json);
    buf_done(&w->input);
    return code;
}

static int use_key(enum key_use use, int argc, char **argv)
{
    const char *verb = context_use_name(use);
    struct work w = {.call.key_operation.use = use};
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {
        WALK_CALL_OPTIONS(w.call),
        {"in", .value = &w.in},
        {"public", .flag = &w.as_pem},
        /* Only sign has the last two. */
        {"jwk", .flag = &w.as_jwk},
        {"digest", .value = &w.digest},
        {"raw", .flag = &w.is_raw},
    };
    size_t count = sizeof(options) / sizeof(options[0]) - (use == KEY_USE_SIGN ? 0 : 2);
    int code = cli_parse(argc, argv, options, count, use == KEY_USE_SIGN ? sign_help : decrypt_help, &words);
    if (code != CLI_GO)
        return code;
    w.call.key_operation.is_public_only = w.as_pem || w.as_jwk;
    if (words.count != 1)
        return cli_usage("%s: name exactly one operation; the input is --in FILE", verb);
    if ((w.in != NULL) + (w.digest != NULL) + w.call.key_operation.is_public_only > 1)
        return cli_usage("%s: give one input, or ask for the public key", verb);
    int flags = fcntl(STDOUT_FILENO, F_GETFL);
    if (flags < 0 || (flags & O_ACCMODE) == O_RDONLY)
        return cli_usage("%s: stdout is not open for writing", verb);
    return run(&w, words.at[0]);
}

int verb_sign(int argc, char **argv)
{
    return use_key(KEY_USE_SIGN, argc, argv);
}

int verb_decrypt(int argc, char **argv)
{
    return use_key(KEY_USE_DECRYPT, argc, argv);
}
