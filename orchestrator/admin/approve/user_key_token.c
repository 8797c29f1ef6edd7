/* user_key_token: signs with an Ed25519 key in a PKCS#11 token. The PIN comes from a file, the terminal or the
 * reader's PIN pad. */
#include "common/base/file.h"
#include "orchestrator/admin/approve/terminal.h"
#include "orchestrator/admin/approve/user_key.h"
#include <dlfcn.h>
#include <p11-kit/pkcs11.h>
#include <stdlib.h>
#include <string.h>

#define SLOTS_MAX 64u
#define ID_MAX 128u

struct holder {
    CK_FUNCTION_LIST *call; /* NULL: not initialised */
    CK_SESSION_HANDLE session;
    CK_OBJECT_HANDLE key;
    CK_BBOOL always_asks;
    struct secret *pin; /* stored only if the key needs it for each signature; NULL with a PIN pad */
};

static int failed(const char *what, CK_RV rv, struct err *err)
{
    return err_set(err, ERR_TOKEN, "the token: %s failed with 0x%lx", what, (unsigned long)rv);
}

static int log_in(const struct holder *h, CK_USER_TYPE as, struct err *err)
{
    struct bytes pin = h->pin != NULL ? secret_borrow(h->pin) : BYTES_NONE;
    while (pin.len > 0 && (pin.p[pin.len - 1] == '\n' || pin.p[pin.len - 1] == '\r'))
        pin.len--;
    CK_RV rv = h->call->C_Login(h->session, as, (CK_UTF8CHAR *)pin.p, pin.len);
    if (rv == CKR_PIN_INCORRECT || rv == CKR_PIN_LEN_RANGE || rv == CKR_PIN_LOCKED)
        return err_set(err, ERR_CONFIG, rv == CKR_PIN_LOCKED ? "the token's PIN is locked" : "the PIN is wrong");
    return rv == CKR_OK || rv == CKR_USER_ALREADY_LOGGED_IN ? 0 : failed("C_Login", rv, err);
}

static int token_sign(void *holder, struct bytes text, uint8_t ret[ED25519_SIGNATURE_LEN], struct err *err)
{
    const struct holder *h = holder;
    CK_MECHANISM mechanism = {.mechanism = CKM_EDDSA};
    CK_ULONG len = ED25519_SIGNATURE_LEN;
    CK_RV rv = h->call->C_SignInit(h->session, &mechanism, h->key);
    if (rv == CKR_OK && h->always_asks)
        TRY(log_in(h, CKU_CONTEXT_SPECIFIC, err));
    if (rv == CKR_OK)
        rv = h->call->C_Sign(h->session, (CK_BYTE *)text.p, text.len, ret, &len);
    return rv == CKR_OK ? 0 : failed("signing", rv, err);
}

/* The library stays loaded, because some leave threads running. */
static void token_close(void *holder)
{
    struct holder *h = holder;
    if (h->call != NULL)
        (void)h->call->C_Finalize(NULL);
    secret_free(h->pin);
    free(h);
}

static int load(struct holder *h, const char *module, struct err *err)
{
    CK_C_GetFunctionList get = NULL;
    CK_FUNCTION_LIST *call = NULL;
    void *library = dlopen(module, RTLD_NOW | RTLD_LOCAL);
    void *symbol = library != NULL ? dlsym(library, "C_GetFunctionList") : NULL;
    if (symbol == NULL)
        return err_set(err, ERR_CONFIG, "--module: cannot load a PKCS#11 library: %s", dlerror());
    memcpy((void *)&get, (const void *)&symbol, sizeof(get));
    CK_RV rv = get(&call);
    if (rv == CKR_OK)
        rv = call->C_Initialize(NULL);
    if (rv != CKR_OK)
        return failed("C_Initialize", rv, err);
    h->call = call;
    return 0;
}

static bool has_label(const CK_TOKEN_INFO *info, const char *label)
{
    size_t len = sizeof(info->label);
    while (len > 0 && info->label[len - 1] == ' ')
        len--;
    return label == NULL || bytes_is(BYTES(info->label, len), label);
}

static int open_session(struct holder *h, const char *label, CK_FLAGS *ret_flags, struct err *err)
{
    CK_SLOT_ID slots[SLOTS_MAX], slot = 0;
    CK_ULONG count = SLOTS_MAX;
    unsigned found = 0;
    CK_RV rv = h->call->C_GetSlotList(CK_TRUE, slots, &count);
    if (rv != CKR_OK)
        return failed("C_GetSlotList", rv, err);
    for (CK_ULONG i = 0; i < count && i < SLOTS_MAX; i++) {
        CK_TOKEN_INFO info;
        if (h->call->C_GetTokenInfo(slots[i], &info) != CKR_OK || (info.flags & CKF_TOKEN_INITIALIZED) == 0 ||
            !has_label(&info, label))
            continue;
        found++;
        slot = slots[i];
        *ret_flags = info.flags;
    }
    if (found != 1)
        return err_set(err, ERR_NOT_FOUND, "%u tokens match: connect yours, and select it with --token LABEL", found);
    rv = h->call->C_OpenSession(slot, CKF_SERIAL_SESSION, NULL, NULL, &h->session);
    return rv == CKR_OK ? 0 : failed("C_OpenSession", rv, err);
}

/* Finds the only Ed25519 key of this class. `also` is a further attribute to match, unless it is empty. */
static int find(const struct holder *h, CK_OBJECT_CLASS class, CK_ATTRIBUTE also, CK_OBJECT_HANDLE *ret,
                struct err *err)
{
    CK_KEY_TYPE type = CKK_EC_EDWARDS;
    CK_ATTRIBUTE like[] = {{CKA_CLASS, &class, sizeof(class)}, {CKA_KEY_TYPE, &type, sizeof(type)}, also};
    CK_OBJECT_HANDLE found[2];
    CK_ULONG count = 0;
    CK_RV rv = h->call->C_FindObjectsInit(h->session, like, also.ulValueLen > 0 ? 3 : 2);
    if (rv == CKR_OK) {
        rv = h->call->C_FindObjects(h->session, found, 2, &count);
        (void)h->call->C_FindObjectsFinal(h->session);
    }
    if (rv != CKR_OK)
        return failed("C_FindObjects", rv, err);
    if (count != 1)
        return err_set(err, ERR_NOT_FOUND,
                       "the token has %s %s Ed25519 key that matches: select one with --key-label LABEL",
                       count == 0 ? "no" : "more than one", class == CKO_PRIVATE_KEY ? "private" : "public");
    *ret = found[0];
    return 0;
}

/* Tokens return the public point either raw or as a DER octet string. */
static int find_pair(struct holder *h, const char *label, uint8_t ret[ED25519_PUBLIC_LEN], struct err *err)
{
    uint8_t id[ID_MAX], point[2 + ED25519_PUBLIC_LEN];
    CK_OBJECT_HANDLE public = 0;
    CK_ATTRIBUTE by_label = {CKA_LABEL, (void *)label, label != NULL ? strlen(label) : 0};
    CK_ATTRIBUTE by_id = {CKA_ID, id, sizeof(id)}, value = {CKA_EC_POINT, point, sizeof(point)};
    CK_ATTRIBUTE asks = {CKA_ALWAYS_AUTHENTICATE, &h->always_asks, sizeof(h->always_asks)};
    TRY(find(h, CKO_PRIVATE_KEY, by_label, &h->key, err));
    (void)h->call->C_GetAttributeValue(h->session, h->key, &asks, 1);
    bool has_id = h->call->C_GetAttributeValue(h->session, h->key, &by_id, 1) == CKR_OK && by_id.ulValueLen > 0;
    TRY(find(h, CKO_PUBLIC_KEY, has_id ? by_id : by_label, &public, err));
    if (h->call->C_GetAttributeValue(h->session, public, &value, 1) != CKR_OK ||
        (value.ulValueLen != ED25519_PUBLIC_LEN && value.ulValueLen != sizeof(point)))
        return err_set(err, ERR_CONFIG, "the token's key is not an Ed25519 key");
    memcpy(ret, point + value.ulValueLen - ED25519_PUBLIC_LEN, ED25519_PUBLIC_LEN);
    return 0;
}

int user_key_open_token(const struct user_key_source *key_source, struct user_key *ret, struct err *err)
{
    CK_FLAGS flags = 0;
    struct holder *h = calloc(1, sizeof(*h));
    if (h == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    *ret = (struct user_key){.sign = token_sign, .close = token_close, .holder = h};
    TRY(load(h, key_source->module, err));
    TRY(open_session(h, key_source->token, &flags, err));
    if (key_source->pin_file != NULL)
        TRY(file_read_private(key_source->pin_file, &h->pin, NULL, err));
    else if ((flags & CKF_LOGIN_REQUIRED) != 0 && (flags & CKF_PROTECTED_AUTHENTICATION_PATH) == 0)
        TRY(terminal_pin(&h->pin, err));
    if ((flags & CKF_LOGIN_REQUIRED) != 0)
        TRY(log_in(h, CKU_USER, err));
    TRY(find_pair(h, key_source->label, ret->public, err));
    if (!h->always_asks) {
        secret_free(h->pin);
        h->pin = NULL;
    }
    return 0;
}
