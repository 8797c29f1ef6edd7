/* issuer: `enfilade issuer publish`, which signs the keys of an issuer of tokens and sends them to the nodes. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/value_text.h"
#include "common/collateral/collateral_issuers.h"
#include "common/evidence/kit/jws.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/policy/issuer/jwks.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/remote/remote_collateral.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/cli/diagnostics.h"
#include <stdio.h>
#include <string.h>

#define VALID_DEFAULT "30d"
#define TOKEN_FILE_MAX ((size_t)64 * 1024)

struct publication {
    const char *name, *issuer, *jwks, *token, *valid, *out, *key, *config;
    bool json;

    struct verification q; /* owns the keys */
    struct issuer_keys keys;
    struct jwks_skipped skipped;
    uint64_t valid_ms;
    struct remote *remote;
    struct buf note;
    size_t stored_count;
};

static int read_options(struct publication *p, struct err *err)
{
    TRY(cli_value(text_name(p->name, "--name", err), err));
    TRY(cli_span(p->valid != NULL ? p->valid : VALID_DEFAULT, "valid", &p->valid_ms, err));
    if (p->valid_ms < 2000 || p->valid_ms > ISSUER_KEYS_LIFETIME_MAX_MS)
        return err_set(err, ERR_USAGE, "--valid: must be from 2s to 366d");

    bool is_plain = p->issuer[0] != '\0' && strlen(p->issuer) <= SCALAR_MAX;
    for (const char *c = p->issuer; *c != '\0'; c++)
        is_plain = is_plain && *c > ' ' && *c <= '~';
    if (!is_plain)
        return err_set(err, ERR_USAGE, "--issuer: must be at most %u ASCII characters without spaces", SCALAR_MAX);

    WORDS_COPY(p->keys.name, p->name);
    p->keys.issuer = bytes_str(p->issuer);
    return 0;
}

static int read_keys(struct publication *p, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    TRY(file_read(p->jwks, JWKS_MAX, &file, err));
    const int rc = jwks_read(&p->q, buf_view(&file), &p->keys, &p->skipped);
    if (rc != 0)
        (void)err_wrap(err, rc, "%s", p->jwks);
    else
        for (size_t i = 0; i < p->skipped.count; i++)
            (void)fprintf(stderr, "enfilade: warning: %s: key %zu is skipped: %s\n", p->jwks, p->skipped.at[i].number,
                          p->skipped.at[i].why);
    return p->q.is_out_of_memory ? err_nomem(err) : rc;
}

/* Some issuers serve a key set that lacks their signing key. The token may be a credential, so no message shows it. */
static int check_token(struct publication *p, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    struct jws t;
    TRY(file_read(p->token, TOKEN_FILE_MAX, &file, err));
    if (jws_read(&p->q, buf_view(&file), &t) != 0)
        return err_set(err, ERR_CONFIG, "--token: the file does not hold a JWT");

    if (!str_equal(jose_text(t.payload, "iss"), p->issuer))
        return err_set(err, ERR_EVIDENCE, "the token's `iss` is not %s, so nothing was published: correct --issuer",
                       p->issuer);
    if (!jws_is_signed_by_issuer(&p->q, &t, &p->keys))
        return err_set(err, ERR_EVIDENCE,
                       "no key in %s has signed the token, so nothing was published: download the keys from the "
                       "`jwks_uri` that the issuer %s names at its own address. In issuer.yaml, set JWKS_URL to that",
                       p->jwks, p->issuer);
    return 0;
}

static int find_signer(struct publication *p, struct err *err)
{
    TRY(remote_login_open(&(struct remote_source){.config = cli_config(p->config), .key = p->key}, &p->remote, err));
    if (p->remote->key == NULL)
        return err_set(err, ERR_USAGE, "the configuration names no key: give --key");

    TRY(remote_sync(p->remote, err));
    const struct note_key *signer = collateral_issuers_signer(p->remote->shelf, p->name, p->remote->key->signer.public);
    if (signer == NULL)
        return err_set(err, ERR_POLICY,
                       "no policy in force lists your key as a signer of the issuer keys %s, or the key is revoked",
                       p->name);

    p->keys.signer = *signer;
    memcpy(p->keys.network, p->remote->network, sizeof(name_text));
    return collateral_issuers_check_issuer(p->remote->shelf, &p->keys, err);
}

static int sign(struct publication *p, struct err *err)
{
    p->keys.issued_ms = clock_system_now_ms();
    p->keys.expires_ms = (p->keys.issued_ms + p->valid_ms) / 1000 * 1000;

    CLEANUP(buf_done) struct buf text = {.max = ISSUER_KEYS_NOTE_MAX};
    issuer_keys_write(&p->keys, &text);
    if (!buf_ok(&text))
        return err_nomem(err);
    return note_sign_by(buf_view(&text), p->keys.signer.name, &p->remote->key->signer, &p->note, err);
}

static int save(const struct piece *item, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf file = {.max = 2 * ISSUER_KEYS_NOTE_MAX};
    TRY(piece_pack(item, &file, err));
    return file_write(path, buf_view(&file), 0644, err);
}

static int publish(struct publication *p, struct err *err)
{
    struct piece item = {.format = bytes_str(ISSUER_KEYS_FORMAT)};
    TRY(read_options(p, err));
    TRY(read_keys(p, err));
    if (p->token != NULL)
        TRY(check_token(p, err));
    TRY(find_signer(p, err));
    TRY(sign(p, err));

    piece_add(&item, ISSUER_KEYS_PART, buf_view(&p->note));
    if (p->out != NULL)
        TRY(save(&item, p->out, err));
    return remote_collateral_publish(p->remote, &(struct msg_piece){item.format, {item.parts, item.count}},
                                     "the issuer keys", &p->stored_count, err);
}

static int print_result(const struct publication *p)
{
    struct diagnostics_output o;
    diagnostics_output_begin(&o, p->json);
    if (o.json == NULL) {
        buf_printf(&o.out, "%s has published %zu key%s as %s to %zu nodes, valid until %s\n", p->keys.signer.name,
                   p->keys.count, p->keys.count == 1 ? "" : "s", p->name, p->stored_count,
                   time_text(p->keys.expires_ms).text);
        return diagnostics_output_print(&o);
    }

    json_text(o.json, "name", p->name);
    json_text(o.json, "issuer", p->issuer);
    json_text(o.json, "signer", p->keys.signer.name);
    json_number(o.json, "expires_ms", p->keys.expires_ms);
    json_number(o.json, "nodes", p->stored_count);

    json_open(o.json, "keys", '[');
    for (size_t i = 0; i < p->keys.count; i++) {
        json_open(o.json, NULL, '{');
        json_bytes(o.json, "id", p->keys.keys[i].id);
        json_bytes(o.json, "key", p->keys.keys[i].base64);
        if (p->keys.keys[i].alg.len > 0)
            json_bytes(o.json, "alg", p->keys.keys[i].alg);
        json_close(o.json, '}');
    }
    json_close(o.json, ']');

    json_open(o.json, "skipped", '[');
    for (size_t i = 0; i < p->skipped.count; i++) {
        json_open(o.json, NULL, '{');
        json_number(o.json, "number", p->skipped.at[i].number);
        json_text(o.json, "reason", p->skipped.at[i].why);
        json_close(o.json, '}');
    }
    json_close(o.json, ']');
    return diagnostics_output_print(&o);
}

static int run(void *arguments, struct operands, struct err *err)
{
    struct publication *p = arguments;
    if (p->name == NULL || p->issuer == NULL || p->jwks == NULL)
        return err_set(err, ERR_USAGE, "issuer publish needs --name, --issuer and --jwks");

    p->q.err = err;
    buf_init(&p->note, ISSUER_KEYS_NOTE_MAX);
    int result = publish(p, err);
    if (result == 0)
        result = print_result(p);

    buf_done(&p->note);
    remote_close(p->remote);
    verification_release(&p->q);
    return result;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct publication, name, "name", "NAME", "The `name` under `issuer_keys` in the policy."),
    OPTION_TEXT(struct publication, issuer, "issuer", "URL", "The claim `iss` of the issuer's tokens."),
    OPTION_TEXT(struct publication, jwks, "jwks", "FILE",
                "The issuer's JSON Web Key Set, which you have downloaded yourself."),
    OPTION_TEXT(struct publication, token, "token", "FILE",
                "A recent token of the issuer. Nothing is published unless one of the keys has signed it."),
    OPTION_TEXT(struct publication, valid, "valid", "SPAN",
                "How long the keys count, such as 12h or 7d, and at most 366d. Default: " VALID_DEFAULT),
    OPTION_TEXT(struct publication, out, "out", "FILE",
                "Also save them, for `evidence verify --collateral` or `collateral import`."),
    OPTION_TEXT(struct publication, key, "key", "KEY", "Your key. Default: the one in the configuration."),
    OPTION_CONFIG(struct publication, config),
    OPTION_JSON(struct publication, json),
};

const struct command command_issuer_publish = {
    .operands = "--name NAME --issuer URL --jwks FILE",
    COMMAND_OPTIONS(struct publication, options),
    .description = "Signs the keys with which an issuer signs its tokens, and sends them to all nodes. They replace "
                   "what you have published under this name before. An active policy must list your key under "
                   "`issuer_keys` for this issuer, and the configuration must be connected. Keys that nodes cannot use "
                   "are skipped with a warning. Run it from enfilade-issuer@NAME.timer or the CronJob in issuer.yaml, "
                   "with a key that has no role.",
    .notes = USER_KEY_HELP,
    .example = "enfilade issuer publish --name ci --issuer https://ci.example.com --jwks keys.json",
    .exit_codes = "0 done, 2 usage or an unusable key set, 3 the token does not verify, or no policy lists your key or "
                  "the issuer, 4 a node does not answer.",
    .run = run,
};
