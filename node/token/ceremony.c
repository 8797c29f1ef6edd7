/* ceremony: a kept key comes or goes, in a copy of SoftHSM's folder that then takes the original's place. */
#include "node/token/ceremony.h"
#include "node/token/canary.h"
#include "node/token/door.h"
#include "node/token/init.h"
#include "node/token/softhsm.h"
#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct ceremony {
    struct kept_key key;
    bool removes, has_changed;
    struct vault vault;
};

static int name_key(const struct tokend_config *c, const struct ceremony_order *o, struct kept_key *ret,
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

static int try_key(struct ceremony *y, struct err *err)
{
    TRY(vault_load(&y->vault, err));
    const struct kept_key *key = vault_kept(&y->vault, y->key.use, y->key.id);
    if (key == NULL)
        return err_set(err, ERR_KEYS, "the token does not show the key that it has made");
    y->key = *key;
    return canary_use(&y->vault, key, err);
}

/* The list alone is read first, so that a key which does not load can be removed. */
static int change(struct ceremony *y, struct err *err)
{
    struct vault *v = &y->vault;
    struct err ignored = {0};
    bool is_there = false;
    TRY(keys_kept_list(&v->p, v->kept, &v->kept_count, err));
    for (size_t i = 0; i < v->kept_count; i++)
        is_there |= memcmp(v->kept[i].id, y->key.id, HASH_LEN) == 0;
    y->has_changed = is_there == y->removes;
    if (y->removes)
        return keys_kept_remove(&v->p, &y->key, err);
    if (is_there)
        return try_key(y, err);
    if (v->kept_count == KEYS_KEPT_MAX)
        return err_set(err, ERR_FULL, "this token holds %d keys of owners, the most: remove one", KEYS_KEPT_MAX);
    TRY(keys_kept_create(&v->p, &y->key, err));
    int rc = try_key(y, err);
    if (rc != 0)
        (void)!keys_kept_remove(&v->p, &y->key, &ignored);
    return rc != 0 ? err_wrap(err, rc, "this token cannot %s so", context_use_name(y->key.use)) : 0;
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
    if (rc == 0 && y->has_changed) {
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
    const struct kept_key *key = rc == 0 ? vault_kept(&y->vault, y->key.use, y->key.id) : NULL;
    if (rc == 0 && (key == NULL || memcmp(key->public, y->key.public, EC_POINT_LEN) != 0))
        rc = err_set(err, ERR_KEYS, "the token has not stored the key that it has made");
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
    ec_point_spki(y->key.public, spki);
    if (PEM_write(stdout, PEM_STRING_PUBLIC, "", spki, sizeof(spki)) <= 0 || fflush(stdout) != 0)
        return err_set(err, ERR_IO, "the public key cannot be written: give the same command again");
    return 0;
}

int ceremony_run(const struct tokend_config *c, const struct ceremony_order *o, struct err *err)
{
    struct ceremony y = {.removes = o->remove != NULL};
    int lock = -1;
    TRY(name_key(c, o, &y.key, err));
    TRY(secret_setup(err));
    TRY(softhsm_lock(c, true, &lock, err));
    int rc = change_in_copy(c, &y, err);
    if (rc == 0 && y.has_changed && !y.removes)
        rc = find_again(c, &y, err);
    (void)close(lock);
    return rc == 0 ? tell(c, &y, err) : rc;
}
