/* token_session: takes the PIN from a file, the terminal or the reader's PIN pad. */
#include "orchestrator/admin/key/token_session.h"
#include "common/base/file.h"
#include "orchestrator/client/terminal.h"
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#define SLOTS_MAX 64u

int token_session_failed(const char *what, CK_RV rv, struct err *err)
{
    return err_set(err, ERR_TOKEN, "the token: %s failed with 0x%lx", what, (unsigned long)rv);
}

int token_session_log_in(const struct token_session *h, CK_USER_TYPE as, struct err *err)
{
    struct bytes pin = h->pin != NULL ? secret_borrow(h->pin) : BYTES_NONE;
    while (pin.len > 0 && (pin.p[pin.len - 1] == '\n' || pin.p[pin.len - 1] == '\r'))
        pin.len--;

    CK_RV rv = h->call->C_Login(h->session, as, (CK_UTF8CHAR *)pin.p, pin.len);
    if (rv == CKR_PIN_INCORRECT || rv == CKR_PIN_LEN_RANGE || rv == CKR_PIN_LOCKED)
        return err_set(err, ERR_CONFIG, rv == CKR_PIN_LOCKED ? "the token's PIN is locked" : "the PIN is wrong");
    return rv == CKR_OK || rv == CKR_USER_ALREADY_LOGGED_IN ? 0 : token_session_failed("C_Login", rv, err);
}

static int load(struct token_session *h, const struct token_selector *s, struct err *err)
{
    CK_C_GetFunctionList get = NULL;
    CK_FUNCTION_LIST *call = NULL;
    void *library = dlopen(s->module, RTLD_NOW | RTLD_LOCAL);
    void *symbol = library != NULL ? dlsym(library, "C_GetFunctionList") : NULL;
    if (symbol == NULL)
        return err_set(err, ERR_CONFIG, "%s: cannot load a PKCS#11 library: %s", s->advice->module, dlerror());

    memcpy((void *)&get, (const void *)&symbol, sizeof(get));
    CK_RV rv = get(&call);
    if (rv == CKR_OK)
        rv = call->C_Initialize(NULL);
    if (rv != CKR_OK && rv != CKR_CRYPTOKI_ALREADY_INITIALIZED)
        return token_session_failed("C_Initialize", rv, err);

    h->has_initialized = rv == CKR_OK;
    h->call = call;
    return 0;
}

static int open_session(struct token_session *h, const struct token_selector *s, CK_FLAGS flags,
                        CK_TOKEN_INFO *ret_token, struct err *err)
{
    CK_SLOT_ID slots[SLOTS_MAX], slot = 0;
    CK_ULONG count = SLOTS_MAX;
    CK_RV rv = h->call->C_GetSlotList(CK_TRUE, slots, &count);
    if (rv != CKR_OK)
        return token_session_failed("C_GetSlotList", rv, err);

    unsigned found = 0;
    for (CK_ULONG i = 0; i < count && i < SLOTS_MAX; i++) {
        CK_TOKEN_INFO info;
        if (h->call->C_GetTokenInfo(slots[i], &info) != CKR_OK)
            continue;
        if ((info.flags & CKF_TOKEN_INITIALIZED) == 0 || !token_selector_matches(s, &info))
            continue;
        found++;
        slot = slots[i];
        *ret_token = info;
    }
    if (found != 1)
        return err_set(err, ERR_NOT_FOUND, "%u tokens match: connect yours, and select it with %s", found,
                       s->advice->token);

    CK_SESSION_HANDLE session = CK_INVALID_HANDLE;
    rv = h->call->C_OpenSession(slot, CKF_SERIAL_SESSION | flags, NULL, NULL, &session);
    if (rv != CKR_OK)
        return token_session_failed("C_OpenSession", rv, err);
    h->session = session;
    return 0;
}

/* The prompt names the token, because one command may use several, and a token locks after a few wrong PINs. */
static int ask_pin(struct token_session *h, const struct token_selector *s, const CK_TOKEN_INFO *token, struct err *err)
{
    char label[sizeof(token->label) + 1] = "";
    size_t len = sizeof(token->label);
    while (len > 0 && token->label[len - 1] == ' ')
        len--;
    memcpy(label, token->label, len);

    int rc = terminal_secret("PIN of the token ", label, &h->pin);
    if (rc != 0)
        return err_set(err, rc, "no PIN: type it on a terminal, or name a file with %s", s->advice->pin_file);
    return 0;
}

static const char *type_name(CK_KEY_TYPE type)
{
    return type == CKK_EC ? "P-256" : "Ed25519";
}

/* Finds the only key of this type and class that has this label and id. An empty one matches every key. */
static int find(const struct token_session *h, CK_KEY_TYPE type, CK_OBJECT_CLASS class, struct bytes label,
                struct bytes id, const struct token_advice *advice, CK_OBJECT_HANDLE *ret, struct err *err)
{
    CK_ATTRIBUTE like[4] = {{CKA_CLASS, &class, sizeof(class)}, {CKA_KEY_TYPE, &type, sizeof(type)}};
    CK_ULONG like_count = 2, count = 0;
    CK_OBJECT_HANDLE found[2];
    if (label.len > 0)
        like[like_count++] = (CK_ATTRIBUTE){CKA_LABEL, (void *)label.p, label.len};
    if (id.len > 0)
        like[like_count++] = (CK_ATTRIBUTE){CKA_ID, (void *)id.p, id.len};

    CK_RV rv = h->call->C_FindObjectsInit(h->session, like, like_count);
    if (rv == CKR_OK) {
        rv = h->call->C_FindObjects(h->session, found, 2, &count);
        (void)h->call->C_FindObjectsFinal(h->session);
    }
    if (rv != CKR_OK)
        return token_session_failed("C_FindObjects", rv, err);

    if (count != 1)
        return err_set(err, ERR_NOT_FOUND, "the token has %s %s %s key that matches: select one with %s",
                       count == 0 ? "no" : "more than one", class == CKO_PRIVATE_KEY ? "private" : "public",
                       type_name(type), advice->label);
    *ret = found[0];
    return 0;
}

/* The public key is found by the private key's id or, if that has none, by the label. Tokens return the point either
 * raw or as a DER octet string. */
int token_session_find_pair(struct token_session *h, const struct token_selector *s, CK_KEY_TYPE type,
                            uint8_t *ret_public, struct err *err)
{
    const size_t len = type == CKK_EC ? EC_POINT_LEN : ED25519_PUBLIC_LEN;
    uint8_t id[TOKEN_ATTRIBUTE_MAX], point[2 + EC_POINT_LEN];
    CK_OBJECT_HANDLE public = 0;
    struct bytes label = BYTES(s->label.value, s->label.len);
    CK_ATTRIBUTE own_id = {CKA_ID, id, sizeof(id)}, value = {CKA_EC_POINT, point, sizeof(point)};
    CK_ATTRIBUTE asks = {CKA_ALWAYS_AUTHENTICATE, &h->always_asks, sizeof(h->always_asks)};

    TRY(find(h, type, CKO_PRIVATE_KEY, label, BYTES(s->id.value, s->id.len), s->advice, &h->key, err));
    (void)h->call->C_GetAttributeValue(h->session, h->key, &asks, 1);

    bool has_id = h->call->C_GetAttributeValue(h->session, h->key, &own_id, 1) == CKR_OK && own_id.ulValueLen > 0;
    if (has_id)
        TRY(find(h, type, CKO_PUBLIC_KEY, BYTES_NONE, BYTES(id, own_id.ulValueLen), s->advice, &public, err));
    else
        TRY(find(h, type, CKO_PUBLIC_KEY, label, BYTES_NONE, s->advice, &public, err));

    CK_RV rv = h->call->C_GetAttributeValue(h->session, public, &value, 1);
    if (rv != CKR_OK || (value.ulValueLen != len && value.ulValueLen != 2 + len))
        return err_set(err, ERR_CONFIG, "the token's key is not %s %s key", type == CKK_EC ? "a" : "an",
                       type_name(type));
    memcpy(ret_public, point + value.ulValueLen - len, len);

    /* The PIN stays in memory only if the key asks for it at each use. */
    if (!h->always_asks) {
        secret_free(h->pin);
        h->pin = NULL;
    }
    return 0;
}

int token_session_open(const struct token_selector *s, CK_FLAGS flags, void **ret_session, struct err *err)
{
    CK_TOKEN_INFO token = {.flags = 0};
    struct token_session *h = calloc(1, sizeof(*h));
    if (h == NULL)
        return err_nomem(err);
    *ret_session = h;

    TRY(load(h, s, err));
    TRY(open_session(h, s, flags, &token, err));

    bool needs_login = (token.flags & CKF_LOGIN_REQUIRED) != 0;
    if (s->pin_file[0] != '\0')
        TRY(file_read_private(s->pin_file, &h->pin, NULL, err));
    else if (needs_login && (token.flags & CKF_PROTECTED_AUTHENTICATION_PATH) == 0)
        TRY(ask_pin(h, s, &token, err));

    if (!needs_login)
        return 0;
    return token_session_log_in(h, CKU_USER, err);
}

/* The library stays loaded, because some leave threads running. */
void token_session_close(void *session)
{
    struct token_session *h = session;
    if (h->session != CK_INVALID_HANDLE)
        (void)h->call->C_CloseSession(h->session);
    if (h->has_initialized)
        (void)h->call->C_Finalize(NULL);
    secret_free(h->pin);
    free(h);
}
