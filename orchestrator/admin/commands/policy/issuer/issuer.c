/* issuer: `enfilade issuer publish`, which signs the keys of an issuer of tokens and sends them to the nodes. */
#include "common/base/clock.h"
#include "common/collateral/collateral_issuers.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/policy/issuer/jwks.h"
#include "orchestrator/admin/remote/remote_collateral.h"
#include "orchestrator/cli/diagnostics.h"
#include <string.h>

#define VALID_DEFAULT "30d"

static const char help[] =
    "enfilade issuer publish --name NAME --issuer URL --jwks FILE [options]\n"
    "\n"
    "Signs the keys with which an issuer signs its tokens, and sends them to all nodes. They replace what you have\n"
    "published under this name before. A policy in force must list your key under `issuer_keys`. Run it daily.\n"
    "\n"
    "  --name NAME     The `name` under `issuer_keys` in the policy.\n"
    "  --issuer URL    The claim `iss` of the issuer's tokens.\n"
    "  --jwks FILE     The issuer's JSON Web Key Set, which you have downloaded yourself.\n"
    "  --valid SPAN    How long the keys count, such as 12h or 7d, and at most 366d. Default: " VALID_DEFAULT "\n"
    "  --out FILE      Also save them, for `evidence verify --collateral` or `collateral import`.\n"
    "  --key KEY       Your key. Default: the one in the configuration.\n"
    "  --config FILE   Your connected client.yaml.\n"
    "  --json          Print JSON.\n"
    "\n"
    "Exit codes: 2 wrong usage or an unusable key set, 3 no policy lists your key, 4 a node does not answer.\n"
    "\n" USER_KEY_HELP;

struct publication {
    const char *name, *issuer, *jwks, *valid, *out, *key, *config;
    bool json;

    struct verification q; /* owns the keys */
    struct issuer_keys keys;
    uint64_t valid_ms;
    struct remote *remote;
    struct buf note;
    size_t stored_count;
};

static int read_options(struct publication *p, struct err *err)
{
    TRY(cli_value(text_name(p->name, "--name", err), err));
    TRY(cli_span(p->valid != NULL ? p->valid : VALID_DEFAULT, "--valid", &p->valid_ms, err));
    if (p->valid_ms < 2000 || p->valid_ms > ISSUER_KEYS_LIFETIME_MAX_MS)
        return err_set(err, ERR_USAGE, "--valid: must be from 2s to 366d");
    bool is_plain = p->issuer[0] != '\0' && strlen(p->issuer) <= SCALAR_MAX;
    for (const char *c = p->issuer; *c != '\0'; c++)
        is_plain = is_plain && *c > ' ' && *c <= '~';
    if (!is_plain)
        return err_set(err, ERR_USAGE, "--issuer: must be at most %u ASCII characters without spaces", SCALAR_MAX);
    memcpy(p->keys.name, p->name, strlen(p->name) + 1);
    p->keys.issuer = bytes_str(p->issuer);
    return 0;
}

static int read_keys(struct publication *p, struct err *err)
{
    struct buf file;
    int rc = file_read(p->jwks, JWKS_MAX, &file, err);
    if (rc == 0 && (rc = jwks_read(&p->q, buf_view(&file), &p->keys)) != 0)
        (void)err_wrap(err, rc, "%s", p->jwks);
    buf_done(&file);
    return p->q.is_out_of_memory ? err_set(err, ERR_NOMEM, "out of memory") : rc;
}

static int find_signer(struct publication *p, struct err *err)
{
    TRY(remote_open(&(struct remote_source){.config = cli_config(p->config), .key = p->key}, &p->remote, err));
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
    return 0;
}

static int sign(struct publication *p, struct err *err)
{
    struct buf text;
    p->keys.issued_ms = clock_system_now_ms();
    p->keys.expires_ms = (p->keys.issued_ms + p->valid_ms) / 1000 * 1000;
    buf_init(&text, ISSUER_KEYS_NOTE_MAX);
    issuer_keys_write(&p->keys, &text);
    int rc = buf_ok(&text) ? note_sign_by(buf_view(&text), p->keys.signer.name, &p->remote->key->signer, &p->note, err)
                           : err_set(err, ERR_NOMEM, "out of memory");
    buf_done(&text);
    return rc;
}

static int save(const struct piece *item, const char *path, struct err *err)
{
    struct buf file;
    buf_init(&file, 2 * ISSUER_KEYS_NOTE_MAX);
    int rc = piece_pack(item, &file, err);
    if (rc == 0)
        rc = file_write(path, buf_view(&file), 0644, err);
    buf_done(&file);
    return rc;
}

static int publish(struct publication *p, struct err *err)
{
    struct piece item = {.format = bytes_str(ISSUER_KEYS_FORMAT)};
    TRY(read_options(p, err));
    TRY(read_keys(p, err));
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
    char expires[CLOCK_TEXT_LEN + 1];
    clock_text(p->keys.expires_ms, expires);
    diagnostics_output_begin(&o, p->json);
    if (o.json == NULL) {
        buf_printf(&o.out, "%s has published %zu key%s as %s to %zu nodes, valid until %s\n", p->keys.signer.name,
                   p->keys.count, p->keys.count == 1 ? "" : "s", p->name, p->stored_count, expires);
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
        json_close(o.json, '}');
    }
    json_close(o.json, ']');
    return diagnostics_output_print(&o);
}

static int run_publish(int argc, char **argv)
{
    struct err err = {.code = 0};
    struct publication p = {.q = {.err = &err}};
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {
        {"name", .value = &p.name},     {"issuer", .value = &p.issuer}, {"jwks", .value = &p.jwks},
        {"valid", .value = &p.valid},   {"out", .value = &p.out},       {"key", .value = &p.key},
        {"config", .value = &p.config}, {"json", .flag = &p.json},
    };
    int code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (code != CLI_GO)
        return code;
    if (p.name == NULL || p.issuer == NULL || p.jwks == NULL || words.count > 0)
        return cli_usage("issuer publish needs --name, --issuer and --jwks, and takes no other argument");
    buf_init(&p.note, ISSUER_KEYS_NOTE_MAX);
    code = publish(&p, &err) == 0 ? print_result(&p) : cli_fail(&err, p.json);
    buf_done(&p.note);
    remote_close(p.remote);
    verification_release(&p.q);
    return code;
}

int verb_issuer(int argc, char **argv)
{
    static const struct cli_sub subs[] = {{"publish", run_publish}};
    return cli_dispatch(argc, argv, subs, sizeof(subs) / sizeof(subs[0]), help);
}
