/* module: the entry points of PKCS#11 2.40 for one token that is read-only, needs no login and only signs. */
#include "orchestrator/pkcs11/object.h"
#include "orchestrator/pkcs11/recent_refusals.h"
#include "orchestrator/pkcs11/signing.h"
#include <pthread.h>
#include <string.h>

#define SLOT 0
#define SESSIONS_MAX 256
#define VERSION                                                                                                        \
    {                                                                                                                  \
        ENF_VERSION_MAJOR, ENF_VERSION_MINOR                                                                           \
    }

struct session {
    bool is_open, is_read_write, is_finding;
    uint8_t found[OBJECT_LAST / 8 + 1]; /* a bit for each handle that was found and not yet handed out */
    struct signing *signing;            /* NULL: no C_SignInit */
    const struct listed_key *signer;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    bool is_initialized, is_inherited, is_logged_in, watches_forks;
    struct key_list list;
    struct session sessions[SESSIONS_MAX];
} module;

/* ---- the lock, and fork */

static void take_lock(void)
{
    (void)pthread_mutex_lock(&lock);
}

static void release_lock(void)
{
    (void)pthread_mutex_unlock(&lock);
}

static CK_RV leave(CK_RV rv)
{
    release_lock();
    return rv;
}

/* A child may call C_Initialize again, as the standard requires, or simply continue. The library's handle belongs to
 * the parent. */
static void on_forked(void)
{
    module.list.e = NULL;
    module.is_inherited = true;
    release_lock();
}

/* If this returns CKR_OK, the lock is held. */
static CK_RV enter(CK_SESSION_HANDLE handle, struct session **ret)
{
    take_lock();
    if (!module.is_initialized)
        return leave(CKR_CRYPTOKI_NOT_INITIALIZED);
    if (handle == 0 || handle > SESSIONS_MAX || !module.sessions[handle - 1].is_open)
        return leave(CKR_SESSION_HANDLE_INVALID);
    *ret = &module.sessions[handle - 1];
    return CKR_OK;
}

/* `out` is an argument that must not be NULL. */
static CK_RV check_slot(CK_SLOT_ID slot, const void *out)
{
    take_lock();
    if (!module.is_initialized)
        return leave(CKR_CRYPTOKI_NOT_INITIALIZED);
    if (slot != SLOT)
        return leave(CKR_SLOT_ID_INVALID);
    return leave(out == NULL ? CKR_ARGUMENTS_BAD : CKR_OK);
}

static void end_signing(struct session *s)
{
    signing_free(s->signing);
    s->signing = NULL;
}

static void end_all_sessions(void)
{
    for (size_t i = 0; i < SESSIONS_MAX; i++)
        end_signing(&module.sessions[i]);
    memset(module.sessions, 0, sizeof(module.sessions));
    module.is_logged_in = false;
}

/* The arguments are ignored. GnuTLS always sets CKF_LIBRARY_CANT_CREATE_OS_THREADS and gives up on a module that needs
 * threads. The library's threads block all signals and never call the program. POSIX mutexes protect as well as any
 * that the program could offer. */
static CK_RV initialize(void *)
{
    take_lock();
    if (module.is_initialized && !module.is_inherited)
        return leave(CKR_CRYPTOKI_ALREADY_INITIALIZED);
    if (!module.watches_forks && pthread_atfork(take_lock, release_lock, on_forked) != 0)
        return leave(CKR_HOST_MEMORY);

    end_all_sessions();
    module.watches_forks = true;
    module.is_initialized = true;
    module.is_inherited = false;
    return leave(CKR_OK);
}

static CK_RV finalize(void *reserved)
{
    if (reserved != NULL)
        return CKR_ARGUMENTS_BAD;

    take_lock();
    if (!module.is_initialized)
        return leave(CKR_CRYPTOKI_NOT_INITIALIZED);

    end_all_sessions();
    key_list_close(&module.list);
    module.is_initialized = false;
    return leave(CKR_OK);
}

/* ---- information about the slot and token */

static void pad(unsigned char *field, size_t size, const char *text)
{
    for (size_t i = 0; i < size; i++)
        field[i] = *text != '\0' ? (unsigned char)*text++ : ' ';
}
#define PAD(field, text) pad(field, sizeof(field), text)

static CK_RV get_info(CK_INFO *ret)
{
    CK_RV rv = check_slot(SLOT, ret);
    if (rv != CKR_OK)
        return rv;

    *ret = (CK_INFO){.cryptokiVersion = {2, 40}, .libraryVersion = VERSION};
    PAD(ret->manufacturerID, "Enfilade");
    PAD(ret->libraryDescription, "Keys behind attestation chains");
    return CKR_OK;
}

static CK_RV get_slot_info(CK_SLOT_ID slot, CK_SLOT_INFO *ret)
{
    CK_RV rv = check_slot(slot, ret);
    if (rv != CKR_OK)
        return rv;

    *ret = (CK_SLOT_INFO){.flags = CKF_TOKEN_PRESENT, .firmwareVersion = VERSION};
    PAD(ret->manufacturerID, "Enfilade");
    PAD(ret->slotDescription, "client.yaml");
    return CKR_OK;
}

static CK_RV get_token_info(CK_SLOT_ID slot, CK_TOKEN_INFO *ret)
{
    CK_RV rv = check_slot(slot, ret);
    if (rv != CKR_OK)
        return rv;

    *ret = (CK_TOKEN_INFO){.flags = CKF_TOKEN_INITIALIZED | CKF_WRITE_PROTECTED,
                           .ulMaxSessionCount = SESSIONS_MAX,
                           .firmwareVersion = VERSION};
    ret->ulSessionCount = ret->ulMaxRwSessionCount = ret->ulRwSessionCount = CK_UNAVAILABLE_INFORMATION;
    ret->ulTotalPublicMemory = ret->ulFreePublicMemory = CK_UNAVAILABLE_INFORMATION;
    ret->ulTotalPrivateMemory = ret->ulFreePrivateMemory = CK_UNAVAILABLE_INFORMATION;

    PAD(ret->label, "enfilade");
    PAD(ret->manufacturerID, "Enfilade");
    PAD(ret->model, "network");
    PAD(ret->serialNumber, "0");
    PAD(ret->utcTime, "");
    return CKR_OK;
}

static CK_RV give_list(CK_SLOT_ID slot, const CK_ULONG *items, size_t item_count, CK_ULONG *ret, CK_ULONG *count)
{
    CK_RV rv = check_slot(slot, count);
    if (rv != CKR_OK)
        return rv;

    if (ret != NULL && *count < item_count)
        rv = CKR_BUFFER_TOO_SMALL;
    else if (ret != NULL)
        memcpy(ret, items, item_count * sizeof(*items));
    *count = item_count;
    return rv;
}

static CK_RV get_slot_list([[maybe_unused]] CK_BBOOL with_token, CK_SLOT_ID *ret, CK_ULONG *count)
{
    return give_list(SLOT, &(CK_SLOT_ID){SLOT}, 1, ret, count);
}

static CK_RV get_mechanism_list(CK_SLOT_ID slot, CK_MECHANISM_TYPE *ret, CK_ULONG *count)
{
    CK_MECHANISM_TYPE all[SIGNING_MECHANISMS_MAX];
    size_t all_count = signing_mechanisms(KEY_TYPE_COUNT, all);
    return give_list(slot, all, all_count, ret, count);
}

static CK_RV get_mechanism_info(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO *ret)
{
    CK_RV rv = check_slot(slot, ret);
    return rv == CKR_OK ? signing_mechanism_info(type, ret) : rv;
}

/* ---- sessions */

/* OpenSSH opens only read-write sessions, although it writes nothing. */
static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, void *, [[maybe_unused]] CK_NOTIFY notify,
                          CK_SESSION_HANDLE *ret)
{
    CK_RV rv = check_slot(slot, ret);
    if (rv != CKR_OK)
        return rv;
    if ((flags & CKF_SERIAL_SESSION) == 0)
        return CKR_SESSION_PARALLEL_NOT_SUPPORTED;

    take_lock();
    for (CK_ULONG i = 0; i < SESSIONS_MAX; i++)
        if (!module.sessions[i].is_open) {
            module.sessions[i] = (struct session){.is_open = true, .is_read_write = (flags & CKF_RW_SESSION) != 0};
            *ret = i + 1;
            return leave(CKR_OK);
        }
    return leave(CKR_SESSION_COUNT);
}

static CK_RV close_session(CK_SESSION_HANDLE handle)
{
    struct session *s;
    CK_RV rv = enter(handle, &s);
    if (rv != CKR_OK)
        return rv;

    end_signing(s);
    s->is_open = false;

    bool has_others = false;
    for (size_t i = 0; i < SESSIONS_MAX; i++)
        has_others |= module.sessions[i].is_open;
    module.is_logged_in &= has_others;
    return leave(CKR_OK);
}

static CK_RV close_all_sessions(CK_SLOT_ID slot)
{
    CK_RV rv = check_slot(slot, &module);
    if (rv != CKR_OK)
        return rv;

    take_lock();
    end_all_sessions();
    return leave(CKR_OK);
}

static CK_RV get_session_info(CK_SESSION_HANDLE handle, CK_SESSION_INFO *ret)
{
    static const CK_STATE states[2][2] = {{CKS_RO_PUBLIC_SESSION, CKS_RO_USER_FUNCTIONS},
                                          {CKS_RW_PUBLIC_SESSION, CKS_RW_USER_FUNCTIONS}};
    struct session *s;
    CK_RV rv = ret != NULL ? enter(handle, &s) : CKR_ARGUMENTS_BAD;
    if (rv != CKR_OK)
        return rv;

    *ret = (CK_SESSION_INFO){.slotID = SLOT,
                             .state = states[s->is_read_write][module.is_logged_in],
                             .flags = CKF_SERIAL_SESSION | (s->is_read_write ? CKF_RW_SESSION : 0)};
    return leave(CKR_OK);
}

static CK_RV set_logged_in(CK_SESSION_HANDLE handle, bool is_logged_in)
{
    struct session *s;
    CK_RV rv = enter(handle, &s);
    if (rv != CKR_OK)
        return rv;

    module.is_logged_in = is_logged_in;
    return leave(CKR_OK);
}

/* Some programs log in even if the token needs no login. The PIN is ignored, because the nodes decide who may sign. */
static CK_RV login(CK_SESSION_HANDLE handle, CK_USER_TYPE user, [[maybe_unused]] CK_UTF8CHAR *pin,
                   [[maybe_unused]] CK_ULONG pin_len)
{
    return user == CKU_SO ? CKR_USER_TYPE_INVALID : set_logged_in(handle, true);
}

static CK_RV logout(CK_SESSION_HANDLE handle)
{
    return set_logged_in(handle, false);
}

/* ---- objects */

static CK_RV get_attribute_value(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *all, CK_ULONG count)
{
    struct session *s;
    CK_RV rv = all != NULL || count == 0 ? enter(handle, &s) : CKR_ARGUMENTS_BAD;
    if (rv != CKR_OK)
        return rv;

    struct object o = object_find(&module.list, object);
    return leave(o.key != NULL ? object_read(o, all, count) : CKR_OBJECT_HANDLE_INVALID);
}

static uint8_t found_bit(CK_OBJECT_HANDLE object)
{
    return (uint8_t)(1U << object % 8);
}

static CK_RV find_init(CK_SESSION_HANDLE handle, CK_ATTRIBUTE *all, CK_ULONG count)
{
    struct session *s;
    CK_ATTRIBUTE name = {.pValue = NULL};
    CK_RV rv = all != NULL || count == 0 ? enter(handle, &s) : CKR_ARGUMENTS_BAD;
    if (rv != CKR_OK)
        return rv;

    if (s->is_finding)
        return leave(CKR_OPERATION_ACTIVE);

    for (CK_ULONG i = 0; i < count; i++)
        if (all[i].type == CKA_LABEL || all[i].type == CKA_ID)
            name = all[i];
    if (!key_list_load(&module.list, name.pValue, name.ulValueLen))
        return leave(CKR_DEVICE_ERROR);

    memset(s->found, 0, sizeof(s->found));
    for (CK_OBJECT_HANDLE i = 1; i <= OBJECT_LAST; i++) {
        struct object o = object_find(&module.list, i);
        if (o.key != NULL && object_matches(o, all, count))
            s->found[i / 8] |= found_bit(i);
    }
    s->is_finding = true;
    return leave(CKR_OK);
}

static CK_RV find(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE *ret, CK_ULONG max, CK_ULONG *ret_count)
{
    struct session *s;
    CK_RV rv = ret != NULL && ret_count != NULL ? enter(handle, &s) : CKR_ARGUMENTS_BAD;
    if (rv != CKR_OK)
        return rv;

    if (!s->is_finding)
        return leave(CKR_OPERATION_NOT_INITIALIZED);

    *ret_count = 0;
    for (CK_OBJECT_HANDLE i = 1; i <= OBJECT_LAST && *ret_count < max; i++) {
        if ((s->found[i / 8] & found_bit(i)) != 0)
            ret[(*ret_count)++] = i;
        s->found[i / 8] &= (uint8_t)~found_bit(i);
    }
    return leave(CKR_OK);
}

static CK_RV find_final(CK_SESSION_HANDLE handle)
{
    struct session *s;
    CK_RV rv = enter(handle, &s);
    if (rv != CKR_OK)
        return rv;

    rv = s->is_finding ? CKR_OK : CKR_OPERATION_NOT_INITIALIZED;
    s->is_finding = false;
    return leave(rv);
}

/* ---- signing */

static CK_RV explain(CK_RV rv, const struct listed_key *key, const struct err *err)
{
    if (rv != CKR_OK && err->code != 0)
        key_list_print(key->name, err->text);
    return rv;
}

static CK_RV sign_init(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
    struct session *s;
    struct err err = {0};
    CK_RV rv = enter(handle, &s);
    if (rv != CKR_OK)
        return rv;

    if (mechanism == NULL) { /* cancels, as in PKCS#11 3.0; a program would otherwise have to sign to cancel */
        end_signing(s);
        return leave(CKR_OK);
    }

    struct object o = object_find(&module.list, key);
    if (s->signing != NULL)
        return leave(CKR_OPERATION_ACTIVE);
    if (o.key == NULL || o.class != CKO_PRIVATE_KEY)
        return leave(o.key == NULL ? CKR_KEY_HANDLE_INVALID : CKR_KEY_FUNCTION_NOT_PERMITTED);

    s->signer = o.key;
    return leave(explain(signing_new(mechanism, o.key->type, &s->signing, &err), o.key, &err));
}

/* If this returns CKR_OK, the lock is held and the session has an operation. */
static CK_RV enter_signing(CK_SESSION_HANDLE handle, struct session **ret)
{
    CK_RV rv = enter(handle, ret);
    if (rv == CKR_OK && (*ret)->signing == NULL)
        return leave(CKR_OPERATION_NOT_INITIALIZED);
    return rv;
}

static CK_RV add_data(struct signing *signing, const CK_BYTE *data, CK_ULONG len, struct err *err)
{
    if (data == NULL && len > 0)
        return CKR_ARGUMENTS_BAD;
    return signing_update(signing, BYTES(data, len), err);
}

static CK_RV sign_update(CK_SESSION_HANDLE handle, CK_BYTE *data, CK_ULONG len)
{
    struct session *s;
    struct err err = {0};
    CK_RV rv = enter_signing(handle, &s);
    if (rv != CKR_OK)
        return rv;

    rv = add_data(s->signing, data, len, &err);
    if (rv != CKR_OK)
        end_signing(s);
    return leave(explain(rv, s->signer, &err));
}

static CK_RV walk(struct enf *e, const struct listed_key *key, struct signing *signing, CK_BYTE *ret, struct err *err)
{
    if (e == NULL)
        return CKR_DEVICE_ERROR;

    struct bytes input;
    CK_RV rv = signing_finish(signing, &input, err);
    if (rv != CKR_OK)
        return rv;

    take_lock();
    if (recent_refusals_find(key->name, input, err))
        return leave(CKR_FUNCTION_REJECTED);
    release_lock();

    int rc = key_list_sign(e, key, input, signing_uses_pss(signing), ret, err);
    if (rc == 0)
        return CKR_OK;

    if (rc == ENF_ERR_REFUSED) {
        take_lock();
        recent_refusals_add(key->name, input, err);
        release_lock();
    }
    return enf_exit_code(rc) == enf_exit_code(ENF_ERR_POLICY) ? CKR_FUNCTION_REJECTED : CKR_DEVICE_ERROR;
}

static CK_RV sign(CK_SESSION_HANDLE handle, CK_BYTE *data, CK_ULONG len, CK_BYTE *ret, CK_ULONG *ret_len)
{
    struct session *s;
    struct err err = {0};
    CK_RV rv = enter_signing(handle, &s);
    if (rv != CKR_OK)
        return rv;

    const struct listed_key key = *s->signer;
    const size_t signature_len = key_type_signature_len(key.type);

    /* A size query; the operation stays active. */
    if (ret_len != NULL && (ret == NULL || *ret_len < signature_len)) {
        *ret_len = signature_len;
        return leave(ret == NULL ? CKR_OK : CKR_BUFFER_TOO_SMALL);
    }

    /* The operation is taken out of the session, so that no lock is held during the walk. */
    struct signing *signing = s->signing;
    s->signing = NULL;
    struct enf *e = key_list_handle(&module.list);
    release_lock();

    rv = ret_len != NULL ? add_data(signing, data, len, &err) : CKR_ARGUMENTS_BAD;
    if (rv == CKR_OK)
        rv = walk(e, &key, signing, ret, &err);
    if (rv == CKR_OK)
        *ret_len = signature_len;

    signing_free(signing);
    return explain(rv, &key, &err);
}

static CK_RV sign_final(CK_SESSION_HANDLE handle, CK_BYTE *ret, CK_ULONG *ret_len)
{
    return sign(handle, NULL, 0, ret, ret_len);
}

/* ---- the function list */

static CK_RV unsupported(void)
{
    return CKR_FUNCTION_NOT_SUPPORTED;
}

/* clang-format off */
#define NO(name) .C_##name = (CK_C_##name)(void (*)(void))unsupported
static CK_FUNCTION_LIST functions = {
    .version = {2, 40},
    .C_Initialize = initialize, .C_Finalize = finalize, .C_GetFunctionList = C_GetFunctionList,
    .C_GetInfo = get_info, .C_GetSlotList = get_slot_list, .C_GetSlotInfo = get_slot_info,
    .C_GetTokenInfo = get_token_info, .C_GetMechanismList = get_mechanism_list,
    .C_GetMechanismInfo = get_mechanism_info,
    .C_OpenSession = open_session, .C_CloseSession = close_session, .C_CloseAllSessions = close_all_sessions,
    .C_GetSessionInfo = get_session_info, .C_Login = login, .C_Logout = logout,
    .C_GetAttributeValue = get_attribute_value,
    .C_FindObjectsInit = find_init, .C_FindObjects = find, .C_FindObjectsFinal = find_final,
    .C_SignInit = sign_init, .C_Sign = sign, .C_SignUpdate = sign_update, .C_SignFinal = sign_final,
    NO(InitToken), NO(InitPIN), NO(SetPIN), NO(GetOperationState), NO(SetOperationState), NO(CreateObject),
    NO(CopyObject), NO(DestroyObject), NO(GetObjectSize), NO(SetAttributeValue), NO(EncryptInit), NO(Encrypt),
    NO(EncryptUpdate), NO(EncryptFinal), NO(DecryptInit), NO(Decrypt), NO(DecryptUpdate), NO(DecryptFinal),
    NO(DigestInit), NO(Digest), NO(DigestUpdate), NO(DigestKey), NO(DigestFinal),
    NO(SignRecoverInit), NO(SignRecover), NO(VerifyInit), NO(Verify), NO(VerifyUpdate), NO(VerifyFinal),
    NO(VerifyRecoverInit), NO(VerifyRecover), NO(DigestEncryptUpdate), NO(DecryptDigestUpdate), NO(SignEncryptUpdate),
    NO(DecryptVerifyUpdate), NO(GenerateKey), NO(GenerateKeyPair), NO(WrapKey), NO(UnwrapKey), NO(DeriveKey),
    NO(SeedRandom), NO(GenerateRandom), NO(GetFunctionStatus), NO(CancelFunction), NO(WaitForSlotEvent),
};
/* clang-format on */

__attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST **ret)
{
    if (ret == NULL)
        return CKR_ARGUMENTS_BAD;
    *ret = &functions;
    return CKR_OK;
}
