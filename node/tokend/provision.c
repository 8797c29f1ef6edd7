/* provision: two tokens in the making. */
#include "node/tokend/provision.h"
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

/* Behind pin_file's name: the PIN and the security officer's of tokens whose keys are not whole. */
#define MAKING ".making"
#define PIN_LEN 64u /* of pin_random */

struct making {
    struct secret *pin, *officer;
};

int provision_check_absent(const char *path, struct err *err)
{
    struct stat st;
    if (lstat(path, &st) == 0)
        return err_set(err, ERR_USAGE, "%s exists: init never writes over anything", path);
    return errno == ENOENT ? 0 : err_set(err, ERR_IO, "%s: %s", path, strerror(errno));
}

/* A softhsm2.conf that keeps its tokens beside itself, unless there is one. */
static int write_softhsm_conf(const struct tokend_config *c, struct err *err)
{
    char copy[TOKEND_PATH_MAX], real[PATH_MAX], tokens[PATH_MAX + 16];
    if (c->softhsm_conf[0] == '\0' || access(c->softhsm_conf, F_OK) == 0)
        return 0;
    (void)snprintf(copy, sizeof(copy), "%s", c->softhsm_conf);
    if (realpath(dirname(copy), real) == NULL)
        return err_set(err, ERR_IO, "softhsm_conf: %s: %s", c->softhsm_conf, strerror(errno));
    (void)snprintf(tokens, sizeof(tokens), "%s/tokens", real);
    if (mkdir(tokens, 0700) != 0 && errno != EEXIST)
        return err_set(err, ERR_IO, "%s: %s", tokens, strerror(errno));
    struct buf text;
    buf_init(&text, PATH_MAX + 200);
    buf_printf(&text,
               "directories.tokendir = %s\nobjectstore.backend = file\nlog.level = ERROR\nslots.removable = false\n",
               tokens);
    int rc = buf_ok(&text) ? file_write(c->softhsm_conf, buf_view(&text), 0600, err) : ERR_NOMEM;
    buf_done(&text);
    return rc;
}

static int free_slot(CK_FUNCTION_LIST *call, CK_SLOT_ID *ret_slot, struct err *err)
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
                   "no free slot to initialise a token in; for one that is there, give init --existing");
}

static int refuse_token(CK_FUNCTION_LIST *call, const char *label, struct err *err)
{
    CK_SLOT_ID slot;
    struct err ignored = {0};
    int rc = pkcs11_find(call, label, &slot, &ignored);
    if (rc == ERR_NOT_FOUND)
        return 0;
    return err_set(err, ERR_USAGE,
                   "a token with the label \"%s\" exists: init never writes over anything. If nobody needs its keys, "
                   "remove it with the token's own tool (SoftHSM: softhsm2-util --delete-token --token %s); to use it, "
                   "give init --existing",
                   label, label);
}

/* One that an interrupted init made (without softhsm_conf) is made anew: the security officer's PIN proves that it is
 * that one. */
static int find_slot(CK_FUNCTION_LIST *call, const char *label, CK_SLOT_ID *ret_slot, struct err *err)
{
    int rc = pkcs11_find(call, label, ret_slot, err);
    return rc == ERR_NOT_FOUND ? free_slot(call, ret_slot, err) : rc;
}

static int init_token(CK_FUNCTION_LIST *call, const char *label, const struct making *m, struct err *err)
{
    CK_SLOT_ID slot;
    CK_SESSION_HANDLE s;
    CK_UTF8CHAR padded[32];
    memset(padded, ' ', sizeof(padded));
    memcpy(padded, label, strlen(label));
    TRY(find_slot(call, label, &slot, err));
    CK_UTF8CHAR *officer = secret_write(m->officer), *user = secret_write(m->pin);
    CK_RV rv = call->C_InitToken(slot, officer, secret_len(m->officer), padded);
    if (rv == CKR_PIN_INCORRECT) /* of somebody else's token */
        TRY(refuse_token(call, label, err));
    TRY(pkcs11_ok(rv, err, "token %s: C_InitToken", label));
    TRY(pkcs11_find(call, label, &slot, err)); /* SoftHSM gives it another number */
    TRY(pkcs11_ok(call->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &s), err,
                  "token %s: C_OpenSession", label));
    int rc = pkcs11_ok(call->C_Login(s, CKU_SO, officer, secret_len(m->officer)), err, "token %s: C_Login (SO)", label);
    if (rc == 0)
        rc = pkcs11_ok(call->C_InitPIN(s, user, secret_len(m->pin)), err, "token %s: C_InitPIN", label);
    (void)call->C_CloseSession(s);
    return rc;
}

/* ---- PINs of tokens in the making: in a file beside pin_file until the keys are whole */

static int making_path(const struct tokend_config *c, char ret[TOKEND_PATH_MAX], struct err *err)
{
    int n = snprintf(ret, TOKEND_PATH_MAX, "%s" MAKING, c->pin_file);
    return n > 0 && n < TOKEND_PATH_MAX ? 0 : err_set(err, ERR_CONFIG, "pin_file: the path is too long");
}

static int making_write(const char *path, struct err *err)
{
    struct secret *pin = NULL, *officer = NULL, *both = NULL;
    int rc = pin_random(&pin, err);
    if (rc == 0)
        rc = pin_random(&officer, err);
    if (rc == 0 && secret_new(secret_len(pin) + secret_len(officer), &both) != 0)
        rc = err_set(err, ERR_NOMEM, "pin: no memory");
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

static int making_read(const char *path, struct making *m, struct err *err)
{
    struct secret *both = NULL;
    TRY(file_read_private(path, &both, NULL, err));
    struct bytes text = secret_borrow(both);
    int rc = text.len != 2 * PIN_LEN ? err_set(err, ERR_CONFIG, "%s is not of an init that was cut off", path) : 0;
    if (rc == 0 && (secret_copy(BYTES(text.p, PIN_LEN), &m->pin) != 0 ||
                    secret_copy(BYTES(text.p + PIN_LEN, PIN_LEN), &m->officer) != 0))
        rc = err_set(err, ERR_NOMEM, "pin: no memory");
    secret_free(both);
    return rc;
}

/* Of two inits at once the second is refused. */
static int making_lock(const struct tokend_config *c, const char *path, int *ret_fd, struct err *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return err_set(err, ERR_IO, "%s: %s", path, strerror(errno));
    int rc = flock(fd, LOCK_EX | LOCK_NB) != 0
                 ? err_set(err, ERR_BUSY, "%s: another init is at work", path)
                 : provision_check_absent(c->pin_file, err); /* it came to its end just now */
    if (rc == 0)
        *ret_fd = fd;
    else
        (void)close(fd);
    return rc;
}

static int make_tokens(const struct tokend_config *c, struct pkcs11 *p, const struct making *m, struct err *err)
{
    TRY(init_token(p->token[PKCS11_MAIN].call, c->token, m, err));
    if (!p->is_one_token)
        TRY(init_token(p->token[PKCS11_LOG].call, c->log_token, m, err));
    TRY(pkcs11_login(p, c, m->pin, true, err));
    return keys_create(p, err);
}

int provision_verify_keys(struct vault *v, int rc, struct keys *ret, struct err *err)
{
    if (rc == 0)
        rc = keys_load(&v->p, &v->keys, err);
    if (rc == 0)
        rc = canary_run(v, err);
    pkcs11_unload(&v->p);
    if (rc == 0)
        *ret = v->keys;
    return rc;
}

/* Whose labels are they? Asked before anything is made, where all tokens are. */
static int refuse_tokens(const struct tokend_config *c, struct err *err)
{
    struct pkcs11 p;
    TRY(pkcs11_load(c, &p, err));
    int rc = refuse_token(p.token[PKCS11_MAIN].call, c->token, err);
    if (rc == 0 && !p.is_one_token)
        rc = refuse_token(p.token[PKCS11_LOG].call, c->log_token, err);
    pkcs11_unload(&p);
    return rc;
}

static int make_keys(const struct tokend_config *c, const struct making *m, struct err *err)
{
    struct tokend_config apart;
    struct vault v = {.stuck = false};
    struct keys keys;
    TRY(softhsm_staging_create(c, &apart, err));
    TRY(pkcs11_load(&apart, &v.p, err));
    TRY(provision_verify_keys(&v, make_tokens(&apart, &v.p, m, err), &keys, err));
    sync(); /* SoftHSM does not */
    return softhsm_staging_mark_complete(c, err);
}

static int work(const struct tokend_config *c, const char *path, struct err *err)
{
    struct making m = {NULL, NULL};
    int rc = making_read(path, &m, err);
    if (rc == 0 && !softhsm_staging_is_complete(c))
        rc = make_keys(c, &m, err);
    if (rc == 0)
        rc = softhsm_staging_commit(c, err);
    if (rc == 0)
        rc = pin_write(c->pin_file, m.pin, err);
    secret_free(m.pin);
    secret_free(m.officer);
    return rc;
}

int provision_tokens(const struct tokend_config *c, struct err *err)
{
    char path[TOKEND_PATH_MAX];
    int lock = -1;
    if (pkcs11_slots_is_uri(c->token) || pkcs11_slots_is_uri(c->log_token) || c->log_module[0] != '\0' ||
        c->log_pin_file[0] != '\0')
        return err_set(err, ERR_USAGE,
                       "a URI, log_module and log_pin_file name tokens that exist: give init --existing");
    TRY(making_path(c, path, err));
    TRY(write_softhsm_conf(c, err));
    if (access(path, F_OK) != 0) { /* a first try */
        TRY(refuse_tokens(c, err));
        TRY(making_write(path, err));
    }
    TRY(making_lock(c, path, &lock, err));
    int rc = work(c, path, err);
    (void)close(lock);
    return rc;
}

int provision_finish(const struct tokend_config *c, struct err *err)
{
    char path[TOKEND_PATH_MAX];
    TRY(making_path(c, path, err));
    softhsm_staging_remove(c);
    return unlink(path) == 0 || errno == ENOENT ? 0 : err_set(err, ERR_IO, "%s: %s", path, strerror(errno));
}
