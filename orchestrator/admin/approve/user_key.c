/* user_key: selects the backend for a key, and signs with keys in PEM files. */
#include "orchestrator/admin/approve/user_key.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static int file_sign(void *holder, struct bytes text, uint8_t ret[ED25519_SIGNATURE_LEN], struct err *err)
{
    return ed25519_sign(holder, text, ret) == 0 ? 0 : err_set(err, ERR_INTERNAL, "the key did not sign");
}

static void file_close(void *holder)
{
    ed25519_key_free(holder);
}

/* Reads only as many bytes as `head` has, so it reads nothing secret. */
static bool begins_with(const char *path, const char *head)
{
    char found[32];
    size_t len = strlen(head);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    bool does = fd >= 0 && pread(fd, found, len, 0) == (ssize_t)len && memcmp(found, head, len) == 0;
    if (fd >= 0)
        (void)close(fd);
    return does;
}

static int open_file(const char *path, struct user_key *ret, struct err *err)
{
    struct ed25519_key *key = NULL;
    if (begins_with(path, "-----BEGIN OPENSSH"))
        return user_key_open_ssh_private(path, ret, err);
    if (begins_with(path, "ssh-") || begins_with(path, "ecdsa-") || begins_with(path, "sk-"))
        return user_key_open_ssh_public(path, ret, err);
    TRY(ed25519_key_load(path, &key, err));
    *ret = (struct user_key){.sign = file_sign, .close = file_close, .holder = key};
    ed25519_key_public(key, ret->public);
    return 0;
}

int user_key_open(const struct user_key_source *key_source, struct user_key *ret, struct err *err)
{
    *ret = (struct user_key){.holder = NULL};
    if ((key_source->key == NULL) == (key_source->module == NULL))
        return err_set(err, ERR_USAGE, "name your key with --key FILE, or your token's library with --module FILE");
    if (key_source->key != NULL &&
        (key_source->token != NULL || key_source->label != NULL || key_source->pin_file != NULL))
        return err_set(err, ERR_USAGE,
                       "--token, --key-label and --pin-file are only valid with --module, not with --key");
#ifdef WITHOUT_TOKENS
    int rc = key_source->key != NULL
                 ? open_file(key_source->key, ret, err)
                 : err_set(err, ERR_USAGE, "this program was built without libp11-kit-dev, so it cannot use tokens");
#else
    int rc = key_source->key != NULL ? open_file(key_source->key, ret, err) : user_key_open_token(key_source, ret, err);
#endif
    if (rc != 0)
        user_key_close(ret);
    return rc;
}

void user_key_close(struct user_key *p)
{
    if (p->holder != NULL)
        p->close(p->holder);
    p->holder = NULL;
}

int user_key_sign(const struct user_key *p, struct bytes text, uint8_t ret[ED25519_SIGNATURE_LEN], struct err *err)
{
    TRY(p->sign(p->holder, text, ret, err));
    if (ed25519_verify(p->public, text, BYTES(ret, ED25519_SIGNATURE_LEN)) != 0)
        return err_set(err, ERR_SIGNATURE, "the new signature does not match the public key");
    return 0;
}
