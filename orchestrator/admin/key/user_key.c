/* user_key: selects the backend for a key by the way it is named, or by the beginning of its file. */
#include "orchestrator/admin/key/user_key.h"
#include "common/base/file.h"
#include "common/base/normalize.h"
#include <ctype.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define URI_SCHEME "pkcs11:"
#define HEAD_LEN 64u

enum file_kind { FILE_PEM, FILE_SSH_PRIVATE, FILE_SSH_PUBLIC, FILE_URI };

#ifdef WITHOUT_TOKENS
int user_key_open_uri([[maybe_unused]] const char *uri, struct user_key *, struct err *err)
{
    return err_set(err, ERR_USAGE, "this program was built without libp11-kit-dev, so it cannot use tokens");
}

int user_key_open_module(const struct user_key_source *source, struct user_key *ret, struct err *err)
{
    return user_key_open_uri(source->module, ret, err);
}
#endif

static struct bytes trim(struct bytes text)
{
    while (text.len > 0 && isspace(text.p[0]))
        text = BYTES(text.p + 1, text.len - 1);
    while (text.len > 0 && isspace(text.p[text.len - 1]))
        text.len--;
    return text;
}

static bool begins_with(struct bytes text, const char *prefix)
{
    return text.len >= strlen(prefix) && strncasecmp((const char *)text.p, prefix, strlen(prefix)) == 0;
}

/* Returns the first bytes of the file as normalized text, or NULL. They may be part of a key. */
static struct secret *read_head(const char *path)
{
    struct secret *room = NULL, *raw = NULL, *text = NULL;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return NULL;

    ssize_t len = secret_new(HEAD_LEN, &room) == 0 ? pread(fd, secret_write(room), HEAD_LEN, 0) : -1;
    (void)close(fd);

    bool is_text = len > 0 && secret_copy(BYTES(secret_borrow(room).p, (size_t)len), &raw) == 0 &&
                   normalize_secret(raw, &text, NULL) == 0;
    secret_free(room);
    secret_free(raw);
    return is_text ? text : NULL;
}

/* A file that is unreadable or unknown counts as PEM, because that backend explains what is wrong with it. */
static enum file_kind kind_of(const char *path)
{
    struct secret *text = read_head(path);
    struct bytes head = text != NULL ? trim(secret_borrow(text)) : BYTES_NONE;

    enum file_kind kind = FILE_PEM;
    if (begins_with(head, "-----BEGIN OPENSSH"))
        kind = FILE_SSH_PRIVATE;
    else if (begins_with(head, "ssh-") || begins_with(head, "ecdsa-") || begins_with(head, "sk-"))
        kind = FILE_SSH_PUBLIC;
    else if (begins_with(head, URI_SCHEME))
        kind = FILE_URI;

    secret_free(text);
    return kind;
}

/* The URI names a library that this process will run, so no other user may be able to change the file. */
static int read_uri(const char *path, char ret[FILE_PRIVATE_MAX], struct err *err)
{
    struct secret *raw = NULL, *text = NULL;
    unsigned uid = 0;
    TRY(file_read_private(path, &raw, &uid, err));
    struct bytes line = normalize_secret(raw, &text, NULL) == 0 ? trim(secret_borrow(text)) : BYTES_NONE;

    int rc = 0;
    if (uid != geteuid() && uid != 0)
        rc = err_set(err, ERR_CONFIG, "%s: belongs to uid %u: chown it to uid %u", path, uid, (unsigned)geteuid());
    else if (line.len == 0 || line.len >= FILE_PRIVATE_MAX || memchr(line.p, '\n', line.len) != NULL)
        rc = err_set(err, ERR_CONFIG, "%s: must contain one PKCS#11 URI on one line, and nothing else", path);
    else
        *(char *)mempcpy(ret, line.p, line.len) = '\0';

    secret_free(raw);
    secret_free(text);
    return rc;
}

static int open_uri_file(const char *path, struct user_key *ret, struct err *err)
{
    char uri[FILE_PRIVATE_MAX];
    TRY(read_uri(path, uri, err));
    int rc = user_key_open_uri(uri, ret, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", path);
    return 0;
}

static int open_file(const char *path, struct user_key *ret, struct err *err)
{
    switch (kind_of(path)) {
    case FILE_SSH_PRIVATE:
        return user_key_open_ssh_private(path, ret, err);
    case FILE_SSH_PUBLIC:
        return user_key_open_ssh_public(path, ret, err);
    case FILE_URI:
        return open_uri_file(path, ret, err);
    default:
        return user_key_open_pem(path, ret, err);
    }
}

/* ---- a key that is opened once for the whole command */

static struct {
    char *name;
    struct ed25519_signer signer;
} shared;

static bool is_shared(const char *key)
{
    struct stat a, b;
    if (shared.name == NULL)
        return false;
    if (str_equal(key, shared.name))
        return true;
    if (stat(key, &a) != 0 || stat(shared.name, &b) != 0)
        return false;
    return a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

static void close_borrowed(void *)
{
}

int user_key_open_shared(const char *key, struct user_key *ret, struct err *err)
{
    TRY(user_key_open(key, ret, err));
    if (shared.name == NULL) {
        shared.name = strdup(key);
        shared.signer = ret->signer;
    }
    return 0;
}

int user_key_open(const char *key, struct user_key *ret, struct err *err)
{
    if (is_shared(key)) {
        *ret = (struct user_key){.signer = shared.signer, .close = close_borrowed};
        return 0;
    }

    *ret = (struct user_key){.close = NULL};
    int rc;
    if (begins_with(bytes_str(key), URI_SCHEME))
        rc = user_key_open_uri(key, ret, err);
    else
        rc = open_file(key, ret, err);
    if (rc != 0)
        user_key_close(ret);
    return rc;
}

int user_key_open_source(const struct user_key_source *source, struct user_key *ret, struct err *err)
{
    *ret = (struct user_key){.close = NULL};
    if ((source->key == NULL) == (source->module == NULL))
        return err_set(err, ERR_USAGE, "name your key with --key FILE, or your token's library with --module FILE");

    bool has_token_option = source->token != NULL || source->label != NULL || source->pin_file != NULL;
    if (source->key != NULL && has_token_option)
        return err_set(err, ERR_USAGE,
                       "--token, --key-label and --pin-file are only valid with --module, not with --key");

    if (source->key != NULL)
        return user_key_open(source->key, ret, err);
    int rc = user_key_open_module(source, ret, err);
    if (rc != 0)
        user_key_close(ret);
    return rc;
}

void user_key_close(struct user_key *p)
{
    if (p->signer.holder == shared.signer.holder && p->close != close_borrowed) {
        free(shared.name);
        shared.name = NULL;
    }

    if (p->signer.holder != NULL)
        p->close(p->signer.holder);
    p->signer.holder = NULL;
}

int user_key_sign(const struct user_key *p, struct bytes text, struct signature *ret, struct err *err)
{
    return p->signer.sign(p->signer.holder, text, ret, err);
}
