/* host_keys: runs enfilade-tokend as its own user, and reads the public files that it writes. */
#include "orchestrator/admin/host/host_keys.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/roster_keys.h"
#include "common/walk/derive.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/publish/status_keys.h"
#include <string.h>

#define PUBLIC_MAX 8192u
#define IDENTITY_BACK_MS 600000u /* clocks differ */

int host_keys_prepare(const struct host *h, struct err *err)
{
    if (h->is_hsm) {
        TRY(user_make_directory(&h->token_user, h->vault.text, 0700, err));
        TRY(user_make_directory(&h->token_user, h->run.text, 0750, err));
    }
    return user_make_directory(&h->node_user, h->state.text, 0700, err);
}

/* `out` and `option` may be NULL, and so may the option's value. */
static int run_tokend(const struct host *h, const char *verb, const char *out, const char *option, const char *value,
                      struct err *err)
{
    char found[CLI_PROGRAM_MAX];
    const char *program = h->tokend != NULL ? h->tokend : cli_program("enfilade-tokend", found);
    const struct path config = path_in(h->etc.text, "tokend.yaml");
    const struct user_command c = {
        .words = {program, verb, "--config", config.text, out != NULL ? "--out" : NULL, out, option, value}};

    TRY(host_keys_prepare(h, err));
    return user_run(&h->token_user, &c, err);
}

/* ---- public keys */

static int parse_log_key(const struct host *h, const char *text, const char *key, struct note_key *ret, struct err *err)
{
    (void)snprintf(ret->name, sizeof(ret->name), "%s/%s/%s", h->network, h->name, key);
    return text_base64_exact(text, key, ret->public, sizeof(ret->public), err);
}

#define VALUE_MAX 128

static int parse_set(struct bytes text, bool is_next, struct key_set *ret, struct err *err)
{
    char kem[VALUE_MAX], seal[VALUE_MAX], peer[VALUE_MAX];
    const struct yaml_claim claims[] = {{is_next ? "next_kem" : "kem", kem, VALUE_MAX},
                                        {is_next ? "next_seal" : "seal", seal, VALUE_MAX},
                                        {is_next ? "next_peer" : "peer", peer, VALUE_MAX}};
    TRY(yaml_claims(text, claims, COUNT_OF(claims), err));
    if (is_next && seal[0] == '\0')
        return 0;

    TRY(text_base64_exact(kem, claims[0].key, ret->kem, sizeof(ret->kem), err));
    TRY(text_base64_exact(seal, claims[1].key, ret->seal, sizeof(ret->seal), err));
    return text_base64_exact(peer, claims[2].key, ret->peer, sizeof(ret->peer), err);
}

static int parse_sets(struct bytes text, struct host_key_sets *ret, struct err *err)
{
    TRY(parse_set(text, false, &ret->oldest, err));
    ret->newest = ret->oldest;
    TRY(parse_set(text, true, &ret->newest, err));
    ret->has_two = !roster_keys_equal(ret->oldest, ret->newest);
    return 0;
}

/* Only the commands of a rotation advance it. Other entries keep those of the roster's sets that the token has. */
static void take_listed_sets(struct host *h, const struct host_key_sets *token)
{
    const struct roster_node *listed = h->loaded.shelf != NULL ? roster_entry_current(h->loaded.shelf, h->name) : NULL;
    bool lists_newest = token->has_two && listed != NULL && roster_keys_lists(listed, token->newest);
    if (lists_newest && !roster_keys_lists(listed, token->oldest))
        roster_keys_set(&h->me.node, token->newest, NULL);
    else
        roster_keys_set(&h->me.node, token->oldest, lists_newest ? &token->newest : NULL);
}

static int parse_public(struct host *h, struct bytes text, struct err *err)
{
    struct host_key_sets token;
    struct roster_node *n = &h->me.node;
    char profile[VALUE_MAX], log[VALUE_MAX], mirror[VALUE_MAX];
    const struct yaml_claim claims[] = {
        {"profile", profile, VALUE_MAX}, {"log", log, VALUE_MAX}, {"mirror", mirror, VALUE_MAX}};

    TRY(yaml_claims(text, claims, COUNT_OF(claims), err));
    TRY(text_u64(profile, "profile", DERIVE_PROFILE_MIN, DERIVE_PROFILE_MAX, &n->profile, err));
    TRY(parse_sets(text, &token, err));
    take_listed_sets(h, &token);
    TRY(parse_log_key(h, log, "log", &n->log, err));
    return parse_log_key(h, mirror, "mirror", &n->mirror, err);
}

static int take_public(struct host *h, const char *directory, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    TRY(user_read(&h->token_user, path_in(directory, "public.yaml").text, &text, err));
    TRY(parse_public(h, buf_view(&text), err));
    return file_write(path_in(h->etc.text, "public.yaml").text, buf_view(&text), 0644, err);
}

/* Stores the certificate in h->me and in the file that the node reads. */
static int take_certificate(struct host *h, struct bytes der, struct err *err)
{
    if (der.len > sizeof(h->me.identity))
        return err_set(err, ERR_CONFIG, "the identity certificate is too long");
    memcpy(h->me.identity, der.p, der.len);
    h->me.node.identity.len = der.len;

    CLEANUP(buf_done) struct buf pem;
    if (identity_cert_to_pem(der, &pem) != 0)
        return err_nomem(err);
    return file_write(h->identity.text, buf_view(&pem), 0644, err);
}

static int take_identity(struct host *h, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf pem;
    TRY(user_read(&h->token_user, path, &pem, err));

    CLEANUP(buf_done) struct buf der = {0};
    TRY(identity_cert_from_pem(buf_view(&pem), &der, err));
    return take_certificate(h, buf_view(&der), err);
}

/* ---- new keys */

/* Certifies the key before it replaces the old one. It reaches the node's user through the file `temporary`. */
static int install_identity(struct host *h, void *key, const char *temporary, struct err *err)
{
    CLEANUP(buf_done) struct buf der = {0};
    TRY(identity_self_signed(key, h->name, now_ms() - IDENTITY_BACK_MS, IDENTITY_NO_END_MS, &der, err));

    TRY(identity_key_save(key, temporary, err));
    TRY(user_copy_secret(USER_SELF, temporary, &h->node_user, h->identity_key.text, err));
    return take_certificate(h, buf_view(&der), err);
}

static int make_software_identity(struct host *h, struct err *err)
{
    const struct path made = path_in(h->etc.text, "identity.key.new");
    void *key = NULL;
    TRY(host_keys_prepare(h, err));
    if (identity_key_new(&key) != 0)
        return err_set(err, ERR_INTERNAL, "cannot generate a key");

    (void)remove(made.text);
    int rc = install_identity(h, key, made.text, err);
    (void)remove(made.text);
    identity_key_free(key);
    return rc;
}

int host_keys_make(struct host *h, struct err *err)
{
    if (!h->is_hsm && host_has(h, h->identity.text))
        return take_identity(h, h->identity.text, err);
    if (!h->is_hsm)
        return make_software_identity(h, err);

    struct host_token token;
    TRY(host_config_read_token(h, h->etc.text, &token, err));
    if (!host_has(h, token.identity.text)) {
        node_command_progress(h->command, "generating the keys of %s", h->name);
        TRY(run_tokend(h, "init", h->vault.text, h->command->existing ? "--existing" : NULL, NULL, err));
    }

    TRY(take_public(h, host_has(h, "public.yaml") ? h->etc.text : h->vault.text, err));
    return take_identity(h, token.identity.text, err);
}

int host_keys_replace(struct host *h, const char *key, struct err *err)
{
    const struct path out = path_in(h->vault.text, "rotated");
    struct host_token token;
    node_command_progress(h->command, "generating a new %s key for %s", key, h->name);
    if (!h->is_hsm)
        return make_software_identity(h, err);

    TRY(host_config_read_token(h, h->etc.text, &token, err));
    user_remove(&h->token_user, out.text);
    TRY(run_tokend(h, key, out.text, NULL, NULL, err));
    TRY(take_public(h, out.text, err));
    user_remove(&h->token_user, out.text);

    return take_identity(h, token.identity.text, err);
}

int host_keys_change_pin(const struct host *h, struct err *err)
{
    return run_tokend(h, "pin", NULL, NULL, NULL, err);
}

int host_keys_mlkem(const struct host *h, bool is_existing, uint8_t ret_public[MLKEM_PUBLIC_LEN], struct err *err)
{
    TRY(run_tokend(h, "mlkem", h->vault.text, is_existing ? "--existing" : NULL, NULL, err));

    const struct path file = path_in(h->vault.text, "mlkem.pub");
    CLEANUP(buf_done) struct buf text = {0};
    TRY(user_read(&h->token_user, file.text, &text, err));
    return mlkem_public_from_line(buf_view(&text), file.text, ret_public, err);
}

/* ---- rotation */

int host_keys_read_sets(const struct host *h, struct host_key_sets *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    TRY(file_read(path_in(h->etc.text, "public.yaml").text, PUBLIC_MAX, &text, err));
    return parse_sets(buf_view(&text), ret, err);
}

void host_keys_add_next(struct host *h)
{
    struct host_key_sets token;
    if (host_keys_read_sets(h, &token, &(struct err){0}) == 0 && token.has_two &&
        roster_keys_equal(token.oldest, roster_keys_current(&h->me.node)))
        roster_keys_set(&h->me.node, token.oldest, &token.newest);
}

static int change_sets(const struct host *h, const char *verb, const char *keep, struct err *err)
{
    const struct path out = path_in(h->vault.text, "rotated");
    CLEANUP(buf_done) struct buf text = {0};
    user_remove(&h->token_user, out.text);
    TRY(run_tokend(h, verb, out.text, keep != NULL ? "--keep" : NULL, keep, err));

    int rc = user_read(&h->token_user, path_in(out.text, "public.yaml").text, &text, err);
    if (rc == 0)
        rc = file_write(path_in(h->etc.text, "public.yaml").text, buf_view(&text), 0644, err);

    user_remove(&h->token_user, out.text);
    return rc;
}

int host_keys_rotate(const struct host *h, struct host_key_sets *ret, struct err *err)
{
    TRY(change_sets(h, "rotate", NULL, err));
    return host_keys_read_sets(h, ret, err);
}

int host_keys_destroy_older(const struct host *h, const uint8_t kept_seal[EC_POINT_LEN], struct err *err)
{
    CLEANUP(buf_done) struct buf keep = {.max = VALUE_MAX};
    buf_base64(&keep, BYTES(kept_seal, EC_POINT_LEN));
    const char *text = buf_cstr(&keep);
    if (!buf_ok(&keep))
        return err_nomem(err);
    return change_sets(h, "destroy", text, err);
}

/* ---- signing keys */

int host_keys_signing_key(const struct host *h, const char *file, struct ed25519_key **ret, struct err *err)
{
    const struct path path = path_in(h->etc.text, file);
    struct ed25519_key *key = NULL;
    if (host_has(h, file))
        return ed25519_key_load(path.text, ret, err);

    TRY(ed25519_key_new(&key, err));
    int rc = ed25519_key_save(key, path.text, err);
    if (rc == 0)
        *ret = key;
    else
        ed25519_key_free(key);
    return rc;
}

int host_keys_status_key(const struct host *h, struct note_key *ret, struct err *err)
{
    struct ed25519_key *key = NULL;
    TRY(user_make_directory(USER_SELF, path_in(h->etc.text, HOST_KEYS).text, 0700, err));
    TRY(host_keys_signing_key(h, HOST_STATUS_KEY, &key, err));

    (void)snprintf(ret->name, sizeof(ret->name), "%s/%s", h->network, h->name);
    ed25519_key_public(key, ret->public);
    ed25519_key_free(key);
    return 0;
}

bool host_keys_was_removed(const struct host *h, const char *path)
{
    struct ed25519_key *key = NULL;
    if (h->loaded.shelf == NULL || shelf_root(h->loaded.shelf) == NULL ||
        ed25519_key_load(path, &key, &(struct err){0}) != 0)
        return false;

    uint8_t public[ED25519_PUBLIC_LEN];
    ed25519_key_public(key, public);
    ed25519_key_free(key);

    return status_keys_was_removed(h->loaded.shelf, shelf_root(h->loaded.shelf), public);
}
