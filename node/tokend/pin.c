/* pin: a new PIN, for a new node or in the place of the old one. */
#include "node/tokend/pin.h"
#include "common/base/file.h"
#include "node/tokend/pkcs11.h"
#include "node/tokend/sessions.h"
#include "node/tokend/softhsm.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIN_BYTES 32
#define PIN_PATH_MAX (TOKEND_PATH_MAX + 8)

int pin_random(struct secret **ret, struct err *err)
{
    struct secret *raw = NULL, *hex = NULL;
    int rc = secret_random(PIN_BYTES, &raw);
    if (rc == 0)
        rc = secret_new(2 * PIN_BYTES + 1, &hex);
    if (rc == 0) {
        hex_encode(secret_borrow(raw), (char *)secret_write(hex));
        rc = secret_copy(BYTES(secret_borrow(hex).p, 2 * PIN_BYTES), ret); /* without the NUL */
    }
    secret_free(raw);
    secret_free(hex);
    return rc == 0 ? 0 : err_set(err, rc, "pin: out of memory, or no random numbers are available");
}

/* link() refuses an existing name. */
int pin_write(const char *path, const struct secret *pin, struct err *err)
{
    char temp[PIN_PATH_MAX + 8];
    (void)snprintf(temp, sizeof(temp), "%s.part", path);
    (void)unlink(temp); /* of one that was cut off */
    int rc = file_write_private(temp, secret_borrow(pin), err);
    if (rc != 0)
        return err_wrap(err, rc, "pin_file");
    if (chmod(temp, 0400) != 0 || link(temp, path) != 0)
        rc = err_set(err, errno == EEXIST ? ERR_USAGE : ERR_IO, "pin_file: %s: %s", path, strerror(errno));
    (void)unlink(temp);
    return rc == 0 ? file_sync_folder(path, err) : rc;
}

/* ---- change */

struct change {
    const struct tokend_config *config;
    struct secret *old, *new;
    char new_path[PIN_PATH_MAX];
    bool is_taken;         /* by the first token */
    bool resumed;          /* the new PIN is that of a change that was cut off */
    unsigned copied_count; /* of the changed tokens that are in the private copy */
};

static int take_pins(struct change *x, struct err *err)
{
    TRY(pkcs11_pin(x->config->pin_file, &x->old, err));
    (void)snprintf(x->new_path, sizeof(x->new_path), "%s.new", x->config->pin_file);
    x->resumed = access(x->new_path, F_OK) == 0;
    if (x->resumed)
        return pkcs11_pin(x->new_path, &x->new, err);
    TRY(pin_random(&x->new, err));
    return pin_write(x->new_path, x->new, err);
}

static CK_RV login(CK_FUNCTION_LIST *call, CK_SESSION_HANDLE s, const struct secret *pin)
{
    struct bytes text = secret_borrow(pin);
    return call->C_Login(s, CKU_USER, (CK_UTF8CHAR *)(uintptr_t)text.p, text.len);
}

/* pin_file has the only copy of the old PIN, so it is replaced only after the new one has worked. */
static int try_new(const struct change *x, CK_FUNCTION_LIST *call, CK_SESSION_HANDLE s, const char *label,
                   struct err *err)
{
    (void)call->C_Logout(s);
    CK_RV rv = login(call, s, x->new);
    if (rv == CKR_PIN_EXPIRED) /* the token knows this PIN, and the next change needs it */
        return 0;

    int rc = pkcs11_ok(rv, err, "token %s: C_Login", label);
    if (rc != 0)
        return err_wrap(err, rc, "pin_file keeps the old PIN, because a login with the new one in %s failed",
                        x->new_path);
    return 0;
}

static int change_one(struct change *x, CK_FUNCTION_LIST *call, const char *label, struct err *err)
{
    CK_SLOT_ID slot;
    CK_SESSION_HANDLE s = CK_INVALID_HANDLE;
    CK_TOKEN_INFO info;
    struct bytes old = secret_borrow(x->old), new = secret_borrow(x->new);
    TRY(pkcs11_find(call, label, &slot, err));
    TRY(pkcs11_ok(call->C_GetTokenInfo(slot, &info), err, "token %s: C_GetTokenInfo", label));
    TRY(pkcs11_pin_allowed(info.flags, label, err));

    bool is_copied = false;
    TRY(softhsm_holds(x->config, BYTES_OF(info.serialNumber), &is_copied, err));
    x->copied_count += is_copied;

    TRY(pkcs11_ok(sessions_open(call, slot, true, &s), err, "token %s: C_OpenSession", label));
    CK_RV rv = login(call, s, x->old);
    if (rv == CKR_PIN_INCORRECT && x->resumed && login(call, s, x->new) == CKR_OK)
        return 0;              /* it has the new one already */
    if (rv != CKR_PIN_EXPIRED) /* then C_SetPIN is what it waits for, without a login */
        TRY(pkcs11_pin_verdict(rv, x->config->pin_file, label, err));
    rv = call->C_SetPIN(s, (CK_UTF8CHAR *)(uintptr_t)old.p, old.len, (CK_UTF8CHAR *)(uintptr_t) new.p, new.len);
    bool is_unfit = rv == CKR_PIN_LEN_RANGE || rv == CKR_PIN_INVALID;
    if (is_unfit && x->is_taken) /* to write over the new PIN would lose the first token */
        return err_set(err, ERR_CONFIG,
                       "token %s: its PIN rules reject the PIN that the other token accepted: keep %s, set "
                       "log_pin_file to a copy of pin_file, and run this command again",
                       label, x->new_path);
    if (is_unfit)
        return err_set(err, ERR_CONFIG,
                       "token %s: its PIN rules reject the new PIN (it accepts %lu to %lu characters): write a "
                       "suitable PIN into %s and run this command again",
                       label, info.ulMinPinLen, info.ulMaxPinLen, x->new_path);
    TRY(pkcs11_ok(rv, err, "token %s: C_SetPIN", label));
    return try_new(x, call, s, label, err);
}

static int change_tokens(struct change *x, struct err *err)
{
    struct tokend_config mine;
    struct pkcs11 p = {.is_one_token = false};
    bool is_shared = x->config->log_token[0] != '\0' && x->config->log_pin_file[0] == '\0';
    TRY(softhsm_copy(x->config, &mine, err));
    int rc = pkcs11_load(&mine, &p, err);
    if (rc == 0)
        rc = change_one(x, p.token[PKCS11_MAIN].call, mine.token, err);
    x->is_taken = rc == 0;
    if (rc == 0 && is_shared)
        rc = change_one(x, p.token[PKCS11_LOG].call, mine.log_token, err);
    pkcs11_unload(&p);
    if (rc == 0 && x->copied_count > 0)
        rc = softhsm_put_back(x->config, &mine, x->copied_count, err);
    softhsm_drop(x->config, getpid());
    return rc;
}

int pin_change(const struct tokend_config *c, struct err *err)
{
    struct change x = {.config = c};
    int lock = -1;
    TRY(secret_setup(err));
    TRY(softhsm_lock(c, true, &lock, err));
    int rc = take_pins(&x, err);
    if (rc == 0)
        rc = change_tokens(&x, err);
    if (rc == 0 && rename(x.new_path, c->pin_file) != 0)
        rc = err_set(err, ERR_IO, "pin_file: %s: %s", c->pin_file, strerror(errno));
    if (rc == 0)
        rc = file_sync_folder(c->pin_file, err);
    (void)close(lock);
    secret_free(x.old);
    secret_free(x.new);
    return rc;
}
