/* key_command: `enfilade recover key` creates or opens a recovery key, tests it, and prints its line for a policy. */
#include "orchestrator/admin/commands/secret/recover/verbs.h"
#include "orchestrator/admin/key/recovery_key.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/seal/recovery_share.h"

#define OUTPUT_MAX 8192u

static const char help[] =
    "enfilade recover key NAME --key KEY [--new]: test a recovery key, and print its line for a policy\n"
    "\n"
    "NAME names the holder. With OpenSSL 3.5 or later, a new key in a file also gets a post-quantum half.\n"
    "\n" RECOVER_KEY_HELP //
    "  --new              Create the key. Nothing is overwritten.\n"
    "  --no-passphrase    With --new, do not encrypt the file.\n"
    "  --json             Print the result and errors as JSON.\n";

/* A token may have a key that it refuses to derive with. Its holder must learn that before a disaster. */
static int test_key(const struct recovery_private *own, struct bytes mlkem, struct err *err)
{
    static const uint8_t ctx[HASH_LEN];
    uint8_t point[EC_POINT_LEN];
    struct hybrid_ciphertext ciphertext = {.len = 0};
    struct secret *sent = NULL, *received = NULL;
    struct ec_key *r = NULL;
    if (ec_key_new(&r) != 0)
        return err_set(err, ERR_NOMEM, "out of memory");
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
    struct buf text;
    buf_init(&text, OUTPUT_MAX);
    buf_base64(&text, data);
    json_bytes(j, key, buf_view(&text));
    j->out->failed |= !buf_ok(&text);
    buf_done(&text);
}

static void write_json(const char *name, const struct recovery_private *own, struct bytes mlkem, struct buf *out)
{
    struct json j;
    json_start(&j, out);
    json_open(&j, NULL, '{');
    json_text(&j, "name", name);
    json_base64(&j, "key", BYTES_OF(own->point));
    if (mlkem.len > 0)
        json_base64(&j, "mlkem", mlkem);
    json_close(&j, '}');
    buf_str(out, "\n");
}

static int describe(const char *name, const struct recovery_private *own, bool json, struct buf *out, struct err *err)
{
    uint8_t public[MLKEM_PUBLIC_LEN];
    struct bytes mlkem = BYTES_NONE;
    if (own->mlkem_seed != NULL && mlkem_require(NULL) != 0) {
        (void)fputs("enfilade: warning: this OpenSSL cannot use the key's post-quantum half, so it is omitted\n",
                    stderr);
    } else if (own->mlkem_seed != NULL) {
        TRY(mlkem_public(own->mlkem_seed, public, err));
        mlkem = BYTES_OF(public);
    }
    TRY(test_key(own, mlkem, err));
    (json ? write_json : write_line)(name, own, mlkem, out);
    if (!json)
        (void)fputs("enfilade: the key works. This line belongs under `recovery:` and `keys:` in the policy\n", stderr);
    return 0;
}

int recover_key(int argc, char **argv)
{
    struct recovery_key_source source = {NULL, NULL};
    struct opened_recovery_key key = {.close = NULL};
    struct cli_list words = {.count = 0};
    struct err err = {0};
    struct buf out;
    bool is_new = false, is_plain = false, json = false;
    const struct cli_option options[] = {{"key", .value = &source.key},
                                         {"mlkem-key", .value = &source.mlkem_key},
                                         {"new", .flag = &is_new},
                                         {"no-passphrase", .flag = &is_plain},
                                         {"json", .flag = &json}};
    int code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (code != CLI_GO)
        return code;
    if (words.count != 1 || source.key == NULL || (is_plain && !is_new))
        return cli_usage("recover key: give the holder's NAME and --key; --no-passphrase needs --new");
    buf_init(&out, OUTPUT_MAX);
    int rc = cli_value(text_name(words.at[0], "NAME", &err), &err);
    if (rc == 0)
        rc = secret_setup(&err);
    if (rc == 0)
        rc = is_new ? recovery_key_create(&source, mlkem_require(NULL) == 0, !is_plain, &key, &err)
                    : recovery_key_open(&source, &key, &err);
    if (rc == 0)
        rc = describe(words.at[0], &key.private, json, &out, &err);
    code = rc == 0 ? cli_print(&out) : cli_fail(&err, json);
    buf_done(&out);
    recovery_key_close(&key);
    return code;
}
