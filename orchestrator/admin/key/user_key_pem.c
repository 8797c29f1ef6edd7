/* user_key_pem: signs with a key in a PEM or DER file, and asks for the passphrase if the file is encrypted. */
#include "common/crypto/key_file.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/client/terminal.h"

static int ask_passphrase(const char *path, struct secret **ret, struct err *err)
{
    int rc = terminal_secret("Passphrase for ", path, ret);
    if (rc == ERR_USAGE)
        return err_set(err, ERR_CONFIG,
                       "%s: an encrypted private key: type its passphrase on a terminal. For unattended use, put the "
                       "key into a token or ssh-agent",
                       path);
    if (rc != 0)
        return err_set(err, rc, "out of memory");
    return 0;
}

static void close_key(void *holder)
{
    ed25519_key_free(holder);
}

int user_key_open_pem(const char *path, struct user_key *ret, struct err *err)
{
    void *pkey = NULL;
    struct ed25519_key *key = NULL;
    TRY(key_file_load_asking(path, KEY_FILE_ED25519, ask_passphrase, &pkey, NULL, err));
    if (ed25519_key_adopt(pkey, &key) != 0)
        return err_set(err, ERR_INTERNAL, "%s: the key cannot be used", path);

    *ret = (struct user_key){.signer = ed25519_key_signer(key), .close = close_key};
    return 0;
}

int user_key_new_passphrase(const char *path, struct secret **ret, struct err *err)
{
    struct secret *first = NULL, *second = NULL;
    int rc = terminal_secret("New passphrase for ", path, &first);
    if (rc == 0)
        rc = terminal_secret("Repeat the passphrase for ", path, &second);

    if (rc != 0)
        (void)err_set(err, rc, "no passphrase: type one on a terminal. No key was written");
    else if (!secret_equal(first, second))
        rc = err_set(err, ERR_USAGE, "the two passphrases differ. No key was written");

    if (rc == 0)
        *ret = first;
    else
        secret_free(first);
    secret_free(second);
    return rc;
}

int user_key_save_encrypted(const struct ed25519_key *key, const char *path, struct err *err)
{
    struct secret *passphrase = NULL;
    TRY(user_key_new_passphrase(path, &passphrase, err));
    int rc = ed25519_key_save_encrypted(key, passphrase, path, err);
    secret_free(passphrase);
    return rc;
}
