/* mlkem_command: changes the token, and then reads the key back as a worker would. */
#include "node/tokend/mlkem_command.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "node/tokend/door.h"
#include "node/tokend/init.h"
#include "node/tokend/master.h"
#include "node/tokend/mlkem_key.h"
#include "node/tokend/softhsm.h"
#include "node/tokend/vault.h"
#include <unistd.h>

static int create(const struct tokend_config *c, struct err *err)
{
    struct tokend_config copy;
    TRY(softhsm_copy_beside(c, &copy, err));

    struct pkcs11 p = {.is_one_token = false};
    bool is_new = false, is_in_copy = false;
    int rc = init_open_copy(&copy, PKCS11_MAIN, &p, &is_in_copy, err);
    if (rc == 0)
        rc = mlkem_key_create(&p, &is_new, err);
    pkcs11_unload(&p);

    if (rc == 0 && is_new && is_in_copy)
        rc = softhsm_exchange(c, &copy, err);
    softhsm_drop_beside(c);
    return rc;
}

static int write_public(const uint8_t public[MLKEM_PUBLIC_LEN], const char *out, struct err *err)
{
    char path[TOKEND_PATH_MAX];
    TRY(file_join(out, "mlkem.pub", path, sizeof(path), err));

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, (size_t)2 * MLKEM_PUBLIC_LEN);
    buf_base64(&text, BYTES(public, MLKEM_PUBLIC_LEN));
    buf_str(&text, "\n");
    if (!buf_ok(&text))
        return err_nomem(err);
    return file_write(path, buf_view(&text), 0644, err);
}

static int publish(const struct tokend_config *c, const char *out, struct err *err)
{
    struct vault v;
    int rc = vault_open(c, &v, err);
    if (rc == 0 && v.mlkem.seed == NULL)
        rc = err_set(err, ERR_KEYS,
                     "the token has no key " MLKEM_KEY_LABEL ": restore a backup that has it, or replace the node");
    if (rc == 0)
        rc = write_public(v.mlkem.public, out, err);
    vault_close(c, &v);
    return rc;
}

int mlkem_command_run(const struct tokend_config *c, const char *out, bool is_existing, struct err *err)
{
    if (mlkem_require(err) != 0)
        return err_wrap(err, ERR_CONFIG, "no key was generated");

    int lock = -1;
    TRY(secret_setup(err));
    TRY(softhsm_lock(c, true, &lock, err));
    int rc = 0;
    if (!is_existing)
        rc = create(c, err);
    if (rc == 0)
        rc = publish(c, out, err);
    (void)close(lock);
    TRY(rc);

    if (is_existing)
        return 0;
    return door_signal(c->socket, MASTER_SIGNAL_KEYS, err);
}
