/* rotation: changes the key sets of a token. With SoftHSM it works on a copy, which then replaces the original. */
#include "node/tokend/rotation.h"
#include "common/base/file.h"
#include "node/tokend/canary.h"
#include "node/tokend/door.h"
#include "node/tokend/init.h"
#include "node/tokend/master.h"
#include "node/tokend/provision.h"
#include "node/tokend/softhsm.h"
#include <string.h>
#include <unistd.h>

struct rotation {
    bool destroys, has_changed;
    uint8_t newest_seal[EC_POINT_LEN];
    struct vault vault;
};

/* Afterwards the vault has only the newest set. */
static int test_newest(struct vault *v, struct err *err)
{
    if (v->keys.has_next)
        keys_promote(&v->keys);
    int rc = canary_release(v, err);
    if (rc != 0)
        return err_wrap(err, rc, "the old keys are kept, because the new ones do not work");
    return 0;
}

static int create(struct rotation *job, struct err *err)
{
    struct vault *v = &job->vault;
    TRY(keys_check_no_foreign(&v->p, err));
    TRY(keys_find_sets(&v->p, &v->keys, err));
    TRY(keys_set_create(&v->p, v->keys.set + 1, &job->has_changed, err));

    TRY(keys_load(&v->p, &v->keys, err));
    if (!v->keys.has_next)
        return err_set(err, ERR_KEYS, "the token does not list the keys that it has just generated");

    TRY(test_newest(v, err));
    memcpy(job->newest_seal, v->keys.public[KEY_SEAL], EC_POINT_LEN);
    return 0;
}

static int destroy(struct rotation *job, struct err *err)
{
    struct vault *v = &job->vault;
    TRY(keys_load(&v->p, &v->keys, err));
    if (!bytes_equal(BYTES_OF(job->newest_seal), keys_public(&v->keys, keys_newest(&v->keys, KEY_SEAL))))
        return err_set(err, ERR_USAGE,
                       "nothing was destroyed, because the key to keep is not the token's newest seal key");

    TRY(test_newest(v, err));
    if (v->keys.set > 1)
        TRY(keys_set_destroy(&v->p, v->keys.set - 1, &job->has_changed, err));
    return 0;
}

static int change_in_copy(const struct tokend_config *c, struct rotation *job, struct err *err)
{
    struct tokend_config copy;
    struct vault *v = &job->vault;
    TRY(softhsm_copy_beside(c, &copy, err));

    bool is_in_copy = false;
    int rc = init_open_copy(&copy, PKCS11_MAIN, &v->p, &is_in_copy, err);
    if (rc == 0 && job->destroys)
        rc = destroy(job, err);
    else if (rc == 0)
        rc = create(job, err);
    pkcs11_unload(&v->p);

    if (rc == 0 && job->has_changed && is_in_copy)
        rc = softhsm_exchange(c, &copy, err);
    softhsm_drop_beside(c);
    return rc;
}

/* Secrets will be sealed to the published key, so check what a new worker finds. */
static int verify_stored(const struct tokend_config *c, struct rotation *job, struct keys *ret, struct err *err)
{
    int rc = vault_open(c, &job->vault, err);
    *ret = job->vault.keys;
    vault_close(c, &job->vault);
    TRY(rc);

    if (ret->has_next == job->destroys ||
        !bytes_equal(BYTES_OF(job->newest_seal), keys_public(ret, keys_newest(ret, KEY_SEAL))))
        return err_set(err, ERR_KEYS, "the token has not stored the change of its keys");
    return 0;
}

/* The workers are replaced even if nothing has changed, because an earlier run may have ended just before that. */
static int run(const struct tokend_config *c, struct rotation *job, const char *out, struct err *err)
{
    if (out == NULL)
        return err_set(err, ERR_USAGE, "--out DIR is required");

    char public[TOKEND_PATH_MAX];
    TRY(file_join(out, "public.yaml", public, sizeof(public), err));
    TRY(file_make_folder(out, 0700, err));
    TRY(provision_check_absent(public, err));
    TRY(secret_setup(err));

    struct keys keys;
    int lock = -1;
    TRY(softhsm_lock(c, true, &lock, err));
    int rc = change_in_copy(c, job, err);
    if (rc == 0)
        rc = verify_stored(c, job, &keys, err);
    (void)close(lock);
    TRY(rc);

    TRY(door_signal(c->socket, MASTER_SIGNAL_KEYS, err));
    return init_write_public(c, &keys, public, err);
}

int rotation_begin(const struct tokend_config *c, const char *out, struct err *err)
{
    struct rotation job = {.destroys = false};
    return run(c, &job, out, err);
}

int rotation_destroy(const struct tokend_config *c, const char *keep, const char *out, struct err *err)
{
    struct rotation job = {.destroys = true};
    if (keep == NULL || text_base64_exact(keep, "--keep", job.newest_seal, EC_POINT_LEN, NULL) != 0)
        return err_set(err, ERR_USAGE, "--keep: must be the newest public seal key, in base64 as in public.yaml");
    return run(c, &job, out, err);
}
