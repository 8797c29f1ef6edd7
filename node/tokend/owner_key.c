/* owner_key: a kept key comes or goes, in a copy of SoftHSM's folder that then takes the original's place. */
#include "node/tokend/owner_key.h"
#include "node/tokend/canary.h"
#include "node/tokend/door.h"
#include "node/tokend/init.h"
#include "node/tokend/softhsm.h"
#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct ceremony {
    struct owner_key key;
    const char *weakest;    /* NULL: none was given */
    uint8_t rule[HASH_LEN]; /* for that */
    bool removes, drops_rules;
    bool has_changed, have_rules_changed;
    struct vault vault;
};

static int name_key(const struct tokend_config *c, const struct owner_key_options *o, struct owner_key *ret,
                    struct err *err)
{
    struct share_fields f = {.network = bytes_str(c->network), .policy_name = bytes_str(o->policy)};
    struct note_key owner;
    if (o->use == NULL || o->owner == NULL || o->policy == NULL || o->id == NULL)
        return err_set(err, ERR_USAGE, "key: --use, --owner, --policy and --id are needed");
    if (strcmp(o->use, "sign") != 0 && strcmp(o->use, "decrypt") != 0)
        return err_set(err, ERR_USAGE, "--use: must be sign or decrypt");
    if (note_key_parse(o->owner, &owner, NULL) != 0)
        return err_set(err, ERR_USAGE, "--owner: must be a key as it stands under `owners` in the policy: NAME+ID+KEY");
    if (!name_ok(f.policy_name))
        return err_set(err, ERR_USAGE, "--policy: must be the policy's name, not its file");
    if (hex_decode(bytes_str(o->id), f.envelope_id, ENVELOPE_ID_LEN) != 0)
        return err_set(err, ERR_USAGE, "--id: must be the envelope's id, 32 hex digits in lower case");
    memcpy(f.owner, owner.public, sizeof(f.owner));
    ret->use = strcmp(o->use, "sign") == 0 ? KEY_USE_SIGN : KEY_USE_DECRYPT;
    context_key(&f, ret->use, ret->id);
    return 0;
}

static int name_rule(const struct owner_key_options *o, struct ceremony *y, struct err *err)
{
    if ((o->remove != NULL) + (o->weakest != NULL) + (o->unprotect != NULL) > 1)
        return err_set(err, ERR_USAGE, "key: give only one of --weakest, --unprotect and --remove");
    if (o->change != NULL && o->weakest == NULL)
        return err_set(err, ERR_USAGE, "--change: goes with --weakest");
    if (o->weakest != NULL && !name_ok(bytes_str(o->weakest)))
        return err_set(err, ERR_USAGE, "--weakest: must be the name of a template of the policy");
    y->weakest = o->weakest;
    y->drops_rules = o->change != NULL || o->unprotect != NULL || o->remove != NULL;
    if (o->weakest != NULL)
        context_key_weakest(y->key.id, bytes_str(o->weakest), y->rule);
    return 0;
}

static bool is_wanted(const struct ceremony *y, const uint8_t rule[HASH_LEN])
{
    return y->weakest != NULL && memcmp(rule, y->rule, HASH_LEN) == 0;
}

/* Removes the rules that are not wanted, but for the first `spared`. */
static int drop_rules(struct ceremony *y, size_t spared, struct err *err)
{
    for (size_t i = spared; i < y->key.rule_count; i++) {
        if (is_wanted(y, y->key.rules[i]))
            continue;
        y->have_rules_changed = true;
        TRY(keys_rule_remove(&y->vault.p, &y->key, y->key.rules[i], err));
    }
    return keys_rules_read(&y->vault.p, &y->key, err);
}

/* The new rule is made before the old one is removed, so that an interruption leaves the key protected. */
static int change_rules(struct ceremony *y, struct err *err)
{
    size_t wanted = 0;
    TRY(keys_rules_read(&y->vault.p, &y->key, err));
    for (size_t i = 0; i < y->key.rule_count; i++)
        wanted += is_wanted(y, y->key.rules[i]);
    if (y->weakest != NULL && y->key.rule_count > wanted && !y->drops_rules)
        return err_set(err, ERR_USAGE,
                       "--weakest: this key has another weakest template. Add --change to replace it, which weakens "
                       "the key if %s comes earlier in the policy",
                       y->weakest);
    if (y->weakest != NULL && wanted == 0) {
        TRY(drop_rules(y, KEYS_RULES_MAX - 1, err));
        y->have_rules_changed = true;
        TRY(keys_rule_create(&y->vault.p, &y->key, y->rule, err));
    }
    return y->drops_rules ? drop_rules(y, 0, err) : 0;
}

static int try_key(struct ceremony *y, struct err *err)
{
    TRY(vault_load(&y->vault, err));
    const struct owner_key *key = vault_owner_key(&y->vault, y->key.use, y->key.id);
    if (key == NULL)
        return err_set(err, ERR_KEYS, "the token does not show the key that it has made");
    y->key = *key;
    return canary_owner_key(&y->vault, key, err);
}

static int create(struct ceremony *y, struct err *err)
{
    struct err ignored = {0};
    TRY(keys_owner_create(&y->vault.p, &y->key, err));
    int rc = try_key(y, err);
    if (rc == 0)
        return 0;
    if (keys_owner_remove(&y->vault.p, &y->key, &ignored) == 0 && y->weakest != NULL)
        (void)!keys_rule_remove(&y->vault.p, &y->key, y->rule, &ignored);
    return err_wrap(err, rc, "this token cannot %s so", context_use_name(y->key.use));
}

/* The list alone is read first, so that a key which does not load can be removed. */
static int change(struct ceremony *y, struct err *err)
{
    struct vault *v = &y->vault;
    bool is_there = false;
    TRY(keys_owner_list(&v->p, v->owner_keys, &v->owner_key_count, err));
    for (size_t i = 0; i < v->owner_key_count; i++)
        is_there |= memcmp(v->owner_keys[i].id, y->key.id, HASH_LEN) == 0;
    y->has_changed = is_there == y->removes;
    if (y->removes) {
        TRY(keys_owner_remove(&v->p, &y->key, err));
        return change_rules(y, err);
    }
    if (!is_there && y->drops_rules)
        return err_set(err, ERR_KEYS, "the token does not have this key: check --use, --owner, --policy and --id");
    if (!is_there && v->owner_key_count == KEYS_OWNER_MAX)
        return err_set(err, ERR_FULL, "this token holds %d keys of owners, the most: remove one", KEYS_OWNER_MAX);
    TRY(change_rules(y, err)); /* first: a new key is never there without its rule */
    return is_there ? try_key(y, err) : create(y, err);
}

static int change_in_copy(const struct tokend_config *c, struct ceremony *y, struct err *err)
{
    struct tokend_config copy;
    if (y->removes)
        TRY(door_clear(c->socket, err));
    TRY(softhsm_copy_beside(c, &copy, err));
    int rc = init_open_to_write(&copy, &y->vault.p, err);
    bool is_elsewhere = c->log_module[0] != '\0' && !y->vault.p.token[PKCS11_MAIN].is_softhsm;
    if (rc == 0)
        rc = change(y, err);
    pkcs11_unload(&y->vault.p);
    if (rc == 0 && (y->has_changed || y->have_rules_changed)) {
        rc = softhsm_exchange(c, &copy, err);
        if (rc == ERR_INTEGRITY && is_elsewhere) /* only the log token is in that folder */
            rc = 0;
    }
    softhsm_drop_beside(c);
    return rc;
}

/* A public key that is printed will be encrypted to: it must be what a worker finds. */
static int find_again(const struct tokend_config *c, struct ceremony *y, struct err *err)
{
    int rc = vault_open(c, &y->vault, err);
    const struct owner_key *key = rc == 0 ? vault_owner_key(&y->vault, y->key.use, y->key.id) : NULL;
    if (rc == 0 && (key == NULL || memcmp(key->public, y->key.public, EC_POINT_LEN) != 0))
        rc = err_set(err, ERR_KEYS, "the token has not stored the key that it has made");
    else if (rc == 0 && y->weakest != NULL && (key->rule_count != 1 || !is_wanted(y, key->rules[0])))
        rc = err_set(err, ERR_KEYS, "the token has not stored the key's weakest template: the key is not protected");
    vault_close(c, &y->vault);
    return rc;
}

static int tell(const struct tokend_config *c, const struct ceremony *y, struct err *err)
{
    static const char *const words[2][2] = {{"already has", "has made"}, {"does not have", "has removed"}};
    uint8_t spki[EC_SPKI_LEN];
    (void)fprintf(stderr, "tokend: node %s %s this key to %s with\n", c->node, words[y->removes][y->has_changed],
                  context_use_name(y->key.use));
    if (y->removes)
        return 0;
    if (y->weakest != NULL)
        (void)fprintf(stderr, "tokend: it is used only under the policy's template %s and those after it\n",
                      y->weakest);
    else if (y->key.rule_count > 0)
        (void)fputs("tokend: it keeps its weakest template\n", stderr);
    else
        (void)fputs("tokend: if its policy has templates, the owner can use it under each: --weakest prevents that\n",
                    stderr);
    ec_point_spki(y->key.public, spki);
    if (PEM_write(stdout, PEM_STRING_PUBLIC, "", spki, sizeof(spki)) <= 0 || fflush(stdout) != 0)
        return err_set(err, ERR_IO, "the public key cannot be written: give the same command again");
    return 0;
}

int owner_key_run(const struct tokend_config *c, const struct owner_key_options *o, struct err *err)
{
    struct ceremony y = {.removes = o->remove != NULL};
    int lock = -1;
    TRY(name_key(c, o, &y.key, err));
    TRY(name_rule(o, &y, err));
    TRY(secret_setup(err));
    TRY(softhsm_lock(c, true, &lock, err));
    int rc = change_in_copy(c, &y, err);
    if (rc == 0 && (y.has_changed || y.have_rules_changed) && !y.removes)
        rc = find_again(c, &y, err);
    (void)close(lock);
    return rc == 0 ? tell(c, &y, err) : rc;
}
