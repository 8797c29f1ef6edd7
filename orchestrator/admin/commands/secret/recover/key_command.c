/* key_command: `enfilade recover key` creates or opens a recovery key, tests it, and prints its line for a policy. */
#include "common/base/cleanup.h"
#include "orchestrator/admin/commands/secret/recover/recover_options.h"
#include "orchestrator/admin/key/recovery_key.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/seal/recovery_share.h"

#define OUTPUT_MAX 8192u

/* A token may have a key that it refuses to derive with. Its holder must learn that before a disaster. */
static int test_key(const struct recovery_private *own, struct bytes mlkem, struct err *err)
{
    static const uint8_t ctx[HASH_LEN];
    uint8_t point[EC_POINT_LEN];
    struct hybrid_ciphertext ciphertext = {.len = 0};
    struct secret *sent = NULL, *received = NULL;
    struct ec_key *r = NULL;
    if (ec_key_new(&r) != 0)
        return err_nomem(err);

    ec_key_point(r, point);
    int rc = recovery_share_sender_key(r, own->point, mlkem, ctx, &ciphertext, &sent, err);
    if (rc == 0)
        rc = recovery_share_recipient_key(own, point, BYTES(ciphertext.at, ciphertext.len), ctx, &received, err);
    if (rc == 0 && !secret_equal(sent, received))
        rc = err_set(err, ERR_KEYS, "the private key does not belong to the public key");

    secret_free(sent);
    secret_free(received);
    ec_key_free(r);
    return rc;
}

static void write_line(const char *name, const struct recovery_private *own, struct bytes mlkem, struct buf *out)
{
    buf_printf(out, "    - {name: %s, key: ", name);
    buf_base64(out, BYTES_OF(own->point));
    buf_str(out, mlkem.len > 0 ? ", mlkem: " : "");
    buf_base64(out, mlkem);
    buf_str(out, "}\n");
}

static void json_base64(struct json *j, const char *key, struct bytes data)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, OUTPUT_MAX);
    buf_base64(&text, data);
    json_bytes(j, key, buf_view(&text));
    j->out->failed |= !buf_ok(&text);
}

static void write_json(const char *name, const struct recovery_private *own, struct bytes mlkem, struct buf *out)
{
    struct json j = json_begin(out);
    json_text(&j, "name", name);
    json_base64(&j, "key", BYTES_OF(own->point));
    if (mlkem.len > 0)
        json_base64(&j, "mlkem", mlkem);
    json_end(&j);
}

static int describe(const char *name, const struct recovery_private *own, bool json, struct err *err)
{
    uint8_t public[MLKEM_PUBLIC_LEN];
    struct bytes mlkem = BYTES_NONE;
    if (own->mlkem_seed != NULL) {
        TRY(mlkem_require(err));
        TRY(mlkem_public(own->mlkem_seed, public, err));
        mlkem = BYTES_OF(public);
    }

    TRY(test_key(own, mlkem, err));

    struct buf out;
    buf_init(&out, OUTPUT_MAX);
    if (json)
        write_json(name, own, mlkem, &out);
    else
        write_line(name, own, mlkem, &out);
    if (!json)
        (void)fputs("enfilade: the key works. This line belongs under `recovery:` and `keys:` in the policy\n", stderr);
    return cli_print(&out);
}

struct arguments {
    struct recovery_key_source source;
    bool is_new, is_plain, json;
};

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct arguments *a = arguments;
    if (a->source.key == NULL || (a->is_plain && !a->is_new))
        return err_set(err, ERR_USAGE, "recover key: --key is required, and --no-passphrase needs --new");
    TRY(cli_value(text_name(operands.at[0], "NAME", err), err));

    CLEANUP(recovery_key_close) struct opened_recovery_key key = {.close = NULL};
    if (a->is_new)
        TRY(recovery_key_create(&a->source, mlkem_require(NULL) == 0, !a->is_plain, &key, err));
    else
        TRY(recovery_key_open(&a->source, &key, err));

    return describe(operands.at[0], &key.private, a->json, err);
}

static const struct command_option options[] = {
    RECOVER_KEY_ROWS(struct arguments, source),
    OPTION_FLAG(struct arguments, is_new, "new", "Create the key. Nothing is overwritten."),
    OPTION_FLAG(struct arguments, is_plain, "no-passphrase", "With --new, do not encrypt the file."),
    OPTION_JSON(struct arguments, json),
};

static const char description[] =
    "If a policy names recovery keys, `need` of their holders can open its secrets without any node. That bypasses all "
    "stages, and leaves no entry in the logs.\n"
    "\n"
    "NAME names the holder. With OpenSSL 3.5 or later, a new key in a file also gets a post-quantum half.";

const struct command command_recover_key = {
    .operands = "NAME --key KEY",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description = description,
    .example = "enfilade recover key alice --key recovery.pem --new",
    .locks_memory = true,
    .run = run,
};
