/* owner_key: creates or removes an owner's key. With SoftHSM it works on a copy of the token directory, which then
 * replaces the original. */
#include "node/tokend/owner_key.h"
#include "common/base/cleanup.h"
#include "node/tokend/canary.h"
#include "node/tokend/door.h"
#include "node/tokend/init.h"
#include "node/tokend/key_import.h"
#include "node/tokend/softhsm.h"
#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct key_change {
    struct owner_key key;
    const char *weakest;    /* the template from --weakest, or NULL */
    uint8_t rule[HASH_LEN]; /* the rule that names that template */
    bool names_type, removes, drops_rules;
    bool has_changed, have_rules_changed;
    struct key_import import; /* its memory is NULL without --import */
    struct vault vault;
};

static int identify_key(const struct tokend_config *c, const struct owner_key_options *o, struct owner_key *ret,
                        struct err *err)
{
    struct share_fields f = {.network = bytes_str(c->network), .policy_name = bytes_str(o->policy)};
    struct note_key owner;

    if (o->use == NULL || o->owner == NULL || o->policy == NULL || o->id == NULL)
        return err_set(err, ERR_USAGE, "key: --use, --owner, --policy and --id are required");
    if (!str_equal(o->use, "sign") && !str_equal(o->use, "decrypt"))
        return err_set(err, ERR_USAGE, "--use: must be sign or decrypt");
    if (note_key_parse(o->owner, &owner, NULL) != 0)
        return err_set(err, ERR_USAGE, "--owner: must be a key as listed under `owners` in the policy (NAME+ID+KEY)");
    if (!name_ok(f.policy_name))
        return err_set(err, ERR_USAGE, "--policy: must be the policy's name, not its file");
    if (hex_decode(bytes_str(o->id), f.envelope_id, ENVELOPE_ID_LEN) != 0)
        return err_set(err, ERR_USAGE, "--id: must be the envelope's id, 32 hex digits in lower case");

    memcpy(f.owner, owner.public, sizeof(f.owner));
    ret->use = str_equal(o->use, "sign") ? KEY_USE_SIGN : KEY_USE_DECRYPT;
    if (o->type != NULL && key_type_parse(o->type, &ret->type) != 0)
        return err_set(err, ERR_USAGE, "--type: must be " KEY_TYPE_NAMES);
    if (ret->use == KEY_USE_DECRYPT && ret->type != KEY_TYPE_P256)
        return err_set(err, ERR_USAGE, "--type: only a p256 key can decrypt");
    context_key(&f, ret->use, ret->id);
    return 0;
}

static int identify_rule(const struct owner_key_options *o, struct key_change *job, struct err *err)
{
    if (o->remove + (o->weakest != NULL) + o->unprotect > 1)
        return err_set(err, ERR_USAGE, "key: give only one of --weakest, --unprotect and --remove");
    if (o->change && o->weakest == NULL)
        return err_set(err, ERR_USAGE, "--change: requires --weakest");
    if (o->weakest != NULL && !name_ok(bytes_str(o->weakest)))
        return err_set(err, ERR_USAGE, "--weakest: must be the name of a template of the policy");

    job->weakest = o->weakest;
    job->drops_rules = o->change || o->unprotect || o->remove;
    if (o->weakest != NULL)
        context_key_weakest(job->key.id, bytes_str(o->weakest), job->rule);
    return 0;
}

static int read_import(struct key_change *job, struct err *err)
{
    if (job->drops_rules)
        return err_set(err, ERR_USAGE, "--import: cannot be combined with --remove, --change or --unprotect");
    if (isatty(STDIN_FILENO) == 1)
        return err_set(err, ERR_USAGE, "--import: give the key in a file or a pipe, because a terminal would show it");
    if (key_import_read(STDIN_FILENO, &job->import, err) != 0)
        return err_wrap(err, err->code, "--import");

    const bool needs_type = job->names_type || job->key.use == KEY_USE_DECRYPT;
    if (needs_type && job->import.type != job->key.type)
        return err_set(err, ERR_USAGE, "--import: the key has the type %s, but the options ask for %s",
                       key_type_name(job->import.type), key_type_name(job->key.type));
    job->key.type = job->import.type;
    job->key.is_imported = true;
    return 0;
}

static bool has_changed_token(const struct key_change *job)
{
    return job->has_changed || job->have_rules_changed;
}

static bool is_wanted(const struct key_change *job, const uint8_t rule[HASH_LEN])
{
    return job->weakest != NULL && hash_equal(rule, job->rule);
}

/* Removes the unwanted rules, except those among the first keep_count. */
static int drop_rules(struct key_change *job, size_t keep_count, struct err *err)
{
    for (size_t i = keep_count; i < job->key.rule_count; i++) {
        if (is_wanted(job, job->key.rules[i]))
            continue;
        job->have_rules_changed = true;
        TRY(keys_rule_remove(&job->vault.p, &job->key, job->key.rules[i], err));
    }
    return keys_rules_read(&job->vault.p, &job->key, err);
}

/* The new rule is created before the old one is removed, so that an interruption leaves the key protected. */
static int change_rules(struct key_change *job, struct err *err)
{
    TRY(keys_rules_read(&job->vault.p, &job->key, err));

    size_t wanted = 0;
    for (size_t i = 0; i < job->key.rule_count; i++)
        wanted += is_wanted(job, job->key.rules[i]);
    if (job->weakest != NULL && job->key.rule_count > wanted && !job->drops_rules)
        return err_set(err, ERR_USAGE,
                       "--weakest: this key has another weakest template. Add --change to replace it, which weakens "
                       "the key if %s comes earlier in the policy",
                       job->weakest);

    if (job->weakest != NULL && wanted == 0) {
        TRY(drop_rules(job, KEYS_RULES_MAX - 1, err));
        job->have_rules_changed = true;
        TRY(keys_rule_create(&job->vault.p, &job->key, job->rule, err));
    }

    if (job->drops_rules)
        return drop_rules(job, 0, err);
    return 0;
}

static int test_key(struct key_change *job, struct err *err)
{
    TRY(vault_load(&job->vault, err));
    const struct owner_key *key = vault_owner_key(&job->vault, job->key.use, job->key.id);
    if (key == NULL)
        return err_set(err, ERR_KEYS, "the token does not list the key that it has just generated");
    job->key = *key;
    return canary_owner_key(&job->vault, key, err);
}

static int check_same_key(struct key_change *job, struct err *err)
{
    TRY(test_key(job, err));
    const struct key_import *from = &job->import;
    if (job->key.type == from->type && memcmp(job->key.public, from->public, key_type_public_len(from->type)) == 0)
        return 0;
    return err_set(err, ERR_USAGE,
                   "--import: the token has another key for this name and policy. Use a new name, or first destroy "
                   "that key with --remove");
}

static int create_and_test(struct key_change *job, struct err *err)
{
    struct pkcs11 *p = &job->vault.p;
    const char *type = key_type_name(job->key.type);
    if (job->key.is_imported && keys_owner_import(p, &job->key, &job->import, err) != 0)
        return err_wrap(err, err->code,
                        "this token refuses to import a key of type %s. Use a node whose HSM can import, which "
                        "`enfilade-tokend probe` shows, or generate a new key without --import",
                        type);
    if (!job->key.is_imported && keys_owner_create(p, &job->key, err) != 0)
        return err_wrap(err, err->code, "this token cannot generate a key of type %s", type);

    if (test_key(job, err) != 0)
        return err_wrap(err, err->code, "this token cannot %s with an owner's key", context_use_name(job->key.use));
    return 0;
}

static int create(struct key_change *job, struct err *err)
{
    const int rc = create_and_test(job, err);
    if (rc == 0)
        return 0;

    /* Remove the key that does not work, and its rule only if the key is gone. */
    struct err ignored = {0};
    if (keys_owner_remove(&job->vault.p, &job->key, &ignored) == 0 && job->weakest != NULL)
        (void)!keys_rule_remove(&job->vault.p, &job->key, job->rule, &ignored);
    return rc;
}

/* Only the list of keys is read at first, so that a key which fails to load can still be removed. */
static int change(struct key_change *job, struct err *err)
{
    struct vault *v = &job->vault;
    TRY(keys_owner_list(&v->p, v->owner_keys, &v->owner_key_count, err));
    const struct owner_key *found = vault_owner_key(v, job->key.use, job->key.id);
    const bool exists = found != NULL;

    if (exists && job->names_type && found->type != job->key.type)
        return err_set(err, ERR_USAGE,
                       "--type: this key exists and has the type %s. Another key needs another name or id",
                       key_type_name(found->type));

    job->has_changed = exists == job->removes;
    if (job->removes) {
        TRY(keys_owner_remove(&v->p, &job->key, err));
        return change_rules(job, err);
    }

    if (!exists && job->drops_rules)
        return err_set(err, ERR_KEYS, "the token does not have this key: check --use, --owner, --policy and --id");
    if (!exists && v->owner_key_count == KEYS_OWNER_MAX)
        return err_set(err, ERR_FULL, "this token already holds the maximum of %d owners' keys; remove one first",
                       KEYS_OWNER_MAX);

    if (exists && job->import.memory != NULL) {
        TRY(check_same_key(job, err));
        return change_rules(job, err);
    }

    TRY(change_rules(job, err)); /* first, so that a new key never exists without its rule */
    if (exists)
        return test_key(job, err);
    return create(job, err);
}

static int change_in_copy(const struct tokend_config *c, struct key_change *job, struct err *err)
{
    if (job->removes)
        TRY(door_clear(c->socket, err));

    struct tokend_config copy;
    TRY(softhsm_copy_beside(c, &copy, err));
    bool is_in_copy = false;
    int rc = init_open_copy(&copy, PKCS11_MAIN, &job->vault.p, &is_in_copy, err);
    if (rc == 0)
        rc = change(job, err);

    pkcs11_unload(&job->vault.p);
    if (rc == 0 && has_changed_token(job) && is_in_copy)
        rc = softhsm_exchange(c, &copy, err);
    softhsm_drop_beside(c);
    return rc;
}

static int check_stored(struct key_change *job, struct err *err)
{
    const struct owner_key *key = vault_owner_key(&job->vault, job->key.use, job->key.id);
    if (key == NULL || memcmp(key->public, job->key.public, key_type_public_len(key->type)) != 0)
        return err_set(err, ERR_KEYS, "the token has not stored the key that it generated");
    if (job->weakest != NULL && (key->rule_count != 1 || !is_wanted(job, key->rules[0])))
        return err_set(err, ERR_KEYS, "the token has not stored the key's weakest template: the key is not protected");
    return 0;
}

/* People will encrypt to the public key that is printed, so check that a new worker finds this same key. */
static int verify_stored(const struct tokend_config *c, struct key_change *job, struct err *err)
{
    int rc = vault_open(c, &job->vault, err);
    if (rc == 0)
        rc = check_stored(job, err);
    vault_close(c, &job->vault);
    return rc;
}

static int print_result(const struct tokend_config *c, const struct key_change *job, struct err *err)
{
    static const char *const verbs[2][2] = {{"already has", "has made"}, {"does not have", "has removed"}};

    const char *verb =
        job->import.memory != NULL && job->has_changed ? "has imported" : verbs[job->removes][job->has_changed];
    (void)fprintf(stderr, "tokend: node %s %s this key to %s with\n", c->node, verb, context_use_name(job->key.use));
    if (job->removes)
        return 0;

    if (job->weakest != NULL)
        (void)fprintf(
            stderr,
            "tokend: the key can be used only under template %s and the templates that follow it in the policy\n",
            job->weakest);
    else if (job->key.rule_count > 0)
        (void)fputs("tokend: the key keeps its weakest template\n", stderr);
    else
        (void)fputs("tokend: if the policy has templates, the owner can use the key under any of them; use --weakest "
                    "to prevent that\n",
                    stderr);

    uint8_t spki[KEY_TYPE_SPKI_MAX];
    size_t len = key_type_to_spki(job->key.type, job->key.public, spki);
    if (PEM_write(stdout, PEM_STRING_PUBLIC, "", spki, (long)len) <= 0 ||
        fputs(job->key.is_imported ? "imported\n" : "", stdout) < 0 || fflush(stdout) != 0)
        return err_set(err, ERR_IO, "the public key cannot be written; run the same command again");
    return 0;
}

static void key_change_done(struct key_change *job)
{
    key_import_done(&job->import);
}

int owner_key_run(const struct tokend_config *c, const struct owner_key_options *o, struct err *err)
{
    CLEANUP(key_change_done) struct key_change job = {.names_type = o->type != NULL, .removes = o->remove};
    TRY(identify_key(c, o, &job.key, err));
    TRY(identify_rule(o, &job, err));
    TRY(secret_setup(err));
    if (o->import)
        TRY(read_import(&job, err));

    int lock = -1;
    TRY(softhsm_lock(c, true, &lock, err));
    int rc = change_in_copy(c, &job, err);
    if (rc == 0 || has_changed_token(&job)) /* an HSM that replicates keys may have a new one in either case */
        vault_change_stamp(c);
    if (rc == 0 && has_changed_token(&job) && !job.removes)
        rc = verify_stored(c, &job, err);
    (void)close(lock);
    TRY(rc);

    return print_result(c, &job, err);
}
