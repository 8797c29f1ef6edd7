/* provision: initialises the tokens of a new node and generates its keys. */
#include "node/tokend/provision.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "node/tokend/canary.h"
#include "node/tokend/pin.h"
#include "node/tokend/pkcs11_slots.h"
#include "node/tokend/softhsm.h"
#include "node/tokend/vault.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* Appended to pin_file's name. That file holds the user's and the security officer's PIN until the keys are
 * complete. */
#define PINS_SUFFIX ".making"
#define PIN_LEN 64u /* the length of what pin_random returns */

struct pins {
    struct secret *pin, *officer;
};

int provision_check_absent(const char *path, struct err *err)
{
    struct stat st;
    if (lstat(path, &st) == 0)
        return err_set(err, ERR_USAGE, "%s exists, and init never overwrites anything", path);
    if (errno != ENOENT)
        return err_errno(err, ERR_IO, path);
    return 0;
}

/* Unless the file exists, writes a softhsm2.conf whose token directory is next to it. */
static int write_softhsm_conf(const struct tokend_config *c, struct err *err)
{
    if (c->softhsm_conf[0] == '\0' || access(c->softhsm_conf, F_OK) == 0)
        return 0;

    char copy[TOKEND_PATH_MAX], real[PATH_MAX], tokens[PATH_MAX + 16];
    WORDS_COPY(copy, c->softhsm_conf);
    if (realpath(dirname(copy), real) == NULL)
        return err_set(err, ERR_IO, "softhsm_conf: %s: %s", c->softhsm_conf, strerror(errno));
    (void)snprintf(tokens, sizeof(tokens), "%s/tokens", real);
    if (mkdir(tokens, 0700) != 0 && errno != EEXIST)
        return err_errno(err, ERR_IO, tokens);

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, PATH_MAX + 200);
    buf_printf(&text,
               "directories.tokendir = %s\nobjectstore.backend = file\nlog.level = ERROR\nslots.removable = false\n",
               tokens);
    if (!buf_ok(&text))
        return ERR_NOMEM;
    return file_write(c->softhsm_conf, buf_view(&text), 0600, err);
}

static int find_free_slot(CK_FUNCTION_LIST *call, CK_SLOT_ID *ret_slot, struct err *err)
{
    CK_SLOT_ID slot[PKCS11_SLOTS_MAX];
    CK_ULONG count = 0;
    TRY(pkcs11_ok(call->C_GetSlotList(CK_TRUE, NULL, &count), err, "C_GetSlotList"));
    count = PKCS11_SLOTS_MAX;
    TRY(pkcs11_ok(call->C_GetSlotList(CK_TRUE, slot, &count), err, "C_GetSlotList"));

    for (CK_ULONG i = 0; i < count; i++) {
        CK_TOKEN_INFO info;
        if (call->C_GetTokenInfo(slot[i], &info) == CKR_OK && (info.flags & CKF_TOKEN_INITIALIZED) == 0) {
            *ret_slot = slot[i];
            return 0;
        }
    }
    return err_set(err, ERR_TOKEN,
                   "no free slot to initialise a token in; to use an existing token, run init --existing");
}

static int check_label_unused(CK_FUNCTION_LIST *call, const char *label, struct err *err)
{
    CK_SLOT_ID slot;
    struct err ignored = {0};
    int rc = pkcs11_find(call, label, &slot, &ignored);
    if (rc == ERR_NOT_FOUND)
        return 0;
    return err_set(err, ERR_USAGE,
                   "a token with the label \"%s\" exists, and init never overwrites anything. If its keys are not "
                   "needed, remove it with the token's own tool (SoftHSM: softhsm2-util --delete-token --token %s); to "
                   "use it, run init --existing",
                   label, label);
}

/* Without softhsm_conf, an interrupted init can leave a token behind, which is initialised again. C_InitToken succeeds
 * on it only with our security officer's PIN, which proves that the token is ours. */
static int find_slot(CK_FUNCTION_LIST *call, const char *label, CK_SLOT_ID *ret_slot, struct err *err)
{
    int rc = pkcs11_find(call, label, ret_slot, err);
    if (rc == ERR_NOT_FOUND)
        return find_free_slot(call, ret_slot, err);
    return rc;
}

static int init_token(CK_FUNCTION_LIST *call, const char *label, const struct pins *pins, struct err *err)
{
    CK_UTF8CHAR padded[32];
    memset(padded, ' ', sizeof(padded));
    memcpy(padded, label, strlen(label));

    CK_SLOT_ID slot;
    TRY(find_slot(call, label, &slot, err));
    CK_UTF8CHAR *officer = secret_write(pins->officer), *user = secret_write(pins->pin);
    CK_RV rv = call->C_InitToken(slot, officer, secret_len(pins->officer), padded);
    if (rv == CKR_PIN_INCORRECT) /* the token is not ours */
        TRY(check_label_unused(call, label, err));
    TRY(pkcs11_ok(rv, err, "token %s: C_InitToken", label));

    CK_SESSION_HANDLE s;
    TRY(pkcs11_find(call, label, &slot, err)); /* SoftHSM assigns a new slot number */
    TRY(pkcs11_ok(call->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &s), err,
                  "token %s: C_OpenSession", label));
    int rc =
        pkcs11_ok(call->C_Login(s, CKU_SO, officer, secret_len(pins->officer)), err, "token %s: C_Login (SO)", label);
    if (rc == 0)
        rc = pkcs11_ok(call->C_InitPIN(s, user, secret_len(pins->pin)), err, "token %s: C_InitPIN", label);
    (void)call->C_CloseSession(s);
    return rc;
}

/* ---- the temporary file with both PINs */

static int pins_path(const struct tokend_config *c, char ret[TOKEND_PATH_MAX], struct err *err)
{
    int n = snprintf(ret, TOKEND_PATH_MAX, "%s" PINS_SUFFIX, c->pin_file);
    if (n <= 0 || n >= TOKEND_PATH_MAX)
        return err_set(err, ERR_CONFIG, "pin_file: the path is too long");
    return 0;
}

static int pins_write(const char *path, struct err *err)
{
    struct secret *pin = NULL, *officer = NULL, *both = NULL;
    int rc = pin_random(&pin, err);
    if (rc == 0)
        rc = pin_random(&officer, err);
    if (rc == 0 && secret_new(secret_len(pin) + secret_len(officer), &both) != 0)
        rc = err_set(err, ERR_NOMEM, "pin: out of memory");
    if (rc == 0) {
        memcpy(secret_write(both), secret_borrow(pin).p, secret_len(pin));
        memcpy(secret_write(both) + secret_len(pin), secret_borrow(officer).p, secret_len(officer));
        rc = pin_write(path, both, err);
    }

    secret_free(pin);
    secret_free(officer);
    secret_free(both);
    return rc;
}

static int pins_read(const char *path, struct pins *pins, struct err *err)
{
    struct secret *both = NULL;
    TRY(file_read_private(path, &both, NULL, err));

    struct bytes text = secret_borrow(both);
    int rc = 0;
    if (text.len != 2 * PIN_LEN)
        rc = err_set(err, ERR_CONFIG, "%s was not written by an interrupted init", path);
    else if (secret_copy(BYTES(text.p, PIN_LEN), &pins->pin) != 0 ||
             secret_copy(BYTES(text.p + PIN_LEN, PIN_LEN), &pins->officer) != 0)
        rc = err_set(err, ERR_NOMEM, "pin: out of memory");
    secret_free(both);
    return rc;
}

/* If two inits run at once, the second is refused. */
static int pins_lock(const struct tokend_config *c, const char *path, int *ret_fd, struct err *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return err_errno(err, ERR_IO, path);

    int rc;
    if (flock(fd, LOCK_EX | LOCK_NB) != 0)
        rc = err_set(err, ERR_BUSY, "%s: another init is running", path);
    else
        rc = provision_check_absent(c->pin_file, err); /* another init may have just finished */

    if (rc == 0)
        *ret_fd = fd;
    else
        (void)close(fd);
    return rc;
}

static int create_tokens(const struct tokend_config *c, struct pkcs11 *p, const struct pins *pins, struct err *err)
{
    TRY(init_token(p->token[PKCS11_MAIN].call, c->token, pins, err));
    if (p->is_one_token)
        return 0;
    return init_token(p->token[PKCS11_LOG].call, c->log_token, pins, err);
}

static int create_keys(const struct tokend_config *c, struct vault *v, const struct pins *pins, struct err *err)
{
    int rc = pkcs11_login(&v->p, c, pins->pin, true, err);
    if (rc == 0)
        rc = keys_create(&v->p, err);
    return provision_verify_keys(v, rc, &(struct keys){.set = 0}, err);
}

int provision_verify_keys(struct vault *v, int rc, struct keys *ret, struct err *err)
{
    if (rc == 0)
        rc = keys_load(&v->p, &v->keys, err);
    if (rc == 0)
        rc = canary_run(v, err);

    pkcs11_unload(&v->p);
    TRY(rc);

    *ret = v->keys;
    return 0;
}

/* Runs before anything is created, and on the real token directory, which has all existing tokens. */
static int check_labels_unused(const struct tokend_config *c, struct err *err)
{
    struct pkcs11 p;
    TRY(pkcs11_load(c, &p, err));
    int rc = check_label_unused(p.token[PKCS11_MAIN].call, c->token, err);
    if (rc == 0 && !p.is_one_token)
        rc = check_label_unused(p.token[PKCS11_LOG].call, c->log_token, err);
    pkcs11_unload(&p);
    return rc;
}

static int create_in_staging(const struct tokend_config *c, const struct pins *pins, bool with_keys, struct err *err)
{
    struct tokend_config staging;
    struct vault v = {.stuck = false};
    TRY(softhsm_staging_create(c, &staging, err));
    TRY(pkcs11_load(&staging, &v.p, err));

    int rc = create_tokens(&staging, &v.p, pins, err);
    if (rc == 0 && with_keys)
        rc = create_keys(&staging, &v, pins, err);
    pkcs11_unload(&v.p);
    TRY(rc);

    sync(); /* SoftHSM does not sync its files */
    return softhsm_staging_mark_complete(c, err);
}

static int resume(const struct tokend_config *c, const char *path, bool with_keys, struct err *err)
{
    struct pins pins = {NULL, NULL};
    int rc = pins_read(path, &pins, err);
    if (rc == 0 && !softhsm_staging_is_complete(c))
        rc = create_in_staging(c, &pins, with_keys, err);
    if (rc == 0)
        rc = softhsm_staging_commit(c, err);
    if (rc == 0)
        rc = pin_write(c->pin_file, pins.pin, err);

    secret_free(pins.pin);
    secret_free(pins.officer);
    return rc;
}

static int provision(const struct tokend_config *c, bool with_keys, struct err *err)
{
    char path[TOKEND_PATH_MAX];
    TRY(pins_path(c, path, err));
    TRY(write_softhsm_conf(c, err));
    if (access(path, F_OK) != 0) { /* this is the first attempt */
        TRY(check_labels_unused(c, err));
        TRY(pins_write(path, err));
    }

    int lock = -1;
    TRY(pins_lock(c, path, &lock, err));
    int rc = resume(c, path, with_keys, err);
    (void)close(lock);
    return rc;
}

int provision_tokens(const struct tokend_config *c, struct err *err)
{
    bool has_uri = pkcs11_slots_is_uri(c->token) || pkcs11_slots_is_uri(c->log_token);
    if (has_uri || c->log_module[0] != '\0' || c->log_pin_file[0] != '\0')
        return err_set(err, ERR_USAGE,
                       "a URI, log_module and log_pin_file refer to existing tokens: run init --existing");
    return provision(c, true, err);
}

int provision_log_token(const struct tokend_config *c, struct err *err)
{
    const bool is_softhsm = strstr(c->log_module, "libsofthsm2") != NULL && c->softhsm_conf[0] != '\0';
    if (!is_softhsm || c->log_pin_file[0] == '\0' || pkcs11_slots_is_uri(c->log_token))
        return 0;

    struct tokend_config log = {.dialect = c->dialect};
    WORDS_COPY(log.module, c->log_module);
    WORDS_COPY(log.token, c->log_token);
    WORDS_COPY(log.pin_file, c->log_pin_file);
    WORDS_COPY(log.softhsm_conf, c->softhsm_conf);

    if (access(log.pin_file, F_OK) != 0)
        TRY(provision(&log, false, err));
    return provision_finish(&log, err);
}

int provision_finish(const struct tokend_config *c, struct err *err)
{
    char path[TOKEND_PATH_MAX];
    TRY(pins_path(c, path, err));
    softhsm_staging_remove(c);
    if (access(path, F_OK) == 0 && unlink(path) != 0) /* an operator's own PIN file may be on a read-only disk */
        return err_errno(err, ERR_IO, path);
    return 0;
}
