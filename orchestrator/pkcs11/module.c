/* module: the entry points of PKCS#11 2.40 for one token that is read-only, needs no login and signs with CKM_ECDSA. */
#include "orchestrator/pkcs11/object.h"
#include <pthread.h>
#include <string.h>

#define SLOT 0
#define SESSIONS_MAX 256
#define DIGEST_MAX 64
#define VERSION                                                                                                        \
    {                                                                                                                  \
        ENF_VERSION_MAJOR, ENF_VERSION_MINOR                                                                           \
    }

struct session {
    bool is_open, is_finding;
    bool found[OBJECT_LAST + 1]; /* and not yet handed out */
    CK_OBJECT_HANDLE signer;     /* 0: no C_SignInit */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    bool is_initialized, is_inherited, watches_forks;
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

static CK_RV check_session(CK_SESSION_HANDLE handle)
{
    struct session *s;
    CK_RV rv = enter(handle, &s);
    return rv == CKR_OK ? leave(rv) : rv;
}

/* `out` is an argument that must not be NULL. */
static CK_RV check_slot(CK_SLOT_ID slot, const void *out)
{
    take_lock();
    if (!module.is_initialized)
        return leave(CKR_CRYPTOKI_NOT_INITIALIZED);
    return leave(slot != SLOT ? CKR_SLOT_ID_INVALID : out == NULL ? CKR_ARGUMENTS_BAD : CKR_OK);
}

static CK_RV initialize(void *given)
{
    const CK_C_INITIALIZE_ARGS *a = given;
    if (a != NULL && (a->flags & CKF_LIBRARY_CANT_CREATE_OS_THREADS) != 0)
        return CKR_NEED_TO_CREATE_THREADS;
    if (a != NULL && a->CreateMutex != NULL && (a->flags & CKF_OS_LOCKING_OK) == 0)
        return CKR_CANT_LOCK;
    take_lock();
    if (module.is_initialized && !module.is_inherited)
        return leave(CKR_CRYPTOKI_ALREADY_INITIALIZED);
    if (!module.watches_forks && pthread_atfork(take_lock, release_lock, on_forked) != 0)
        return leave(CKR_HOST_MEMORY);
    memset(module.sessions, 0, sizeof(module.sessions));
    module.watches_forks = module.is_initialized = true;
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

static CK_RV list_one(CK_SLOT_ID slot, CK_ULONG item, CK_ULONG *ret, CK_ULONG *count)
{
    CK_RV rv = check_slot(slot, count);
    if (rv != CKR_OK)
        return rv;
    if (ret != NULL && *count == 0)
        rv = CKR_BUFFER_TOO_SMALL;
    else if (ret != NULL)
        *ret = item;
    *count = 1;
    return rv;
}

static CK_RV get_slot_list(CK_BBOOL with_token, CK_SLOT_ID *ret, CK_ULONG *count)
{
    (void)with_token;
    return list_one(SLOT, SLOT, ret, count);
}

static CK_RV get_mechanism_list(CK_SLOT_ID slot, CK_MECHANISM_TYPE *ret, CK_ULONG *count)
{
    return list_one(slot, CKM_ECDSA, ret, count);
}

static CK_RV get_mechanism_info(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO *ret)
{
    CK_RV rv = check_slot(slot, ret);
    if (rv != CKR_OK || type != CKM_ECDSA)
        return rv != CKR_OK ? rv : CKR_MECHANISM_INVALID;
    *ret = (CK_MECHANISM_INFO){256, 256, CKF_HW | CKF_SIGN | CKF_EC_F_P | CKF_EC_NAMEDCURVE | CKF_EC_UNCOMPRESS};
    return CKR_OK;
}

/* ---- sessions */

static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, void *arg, CK_NOTIFY notify, CK_SESSION_HANDLE *ret)
{
    CK_RV rv = check_slot(slot, ret);
    (void)arg;
    (void)notify;
    if (rv != CKR_OK)
        return rv;
    if ((flags & CKF_SERIAL_SESSION) == 0)
        return CKR_SESSION_PARALLEL_NOT_SUPPORTED;
    if ((flags & CKF_RW_SESSION) != 0)
        return CKR_TOKEN_WRITE_PROTECTED;
    take_lock();
    for (CK_ULONG i = 0; i < SESSIONS_MAX; i++)
        if (!module.sessions[i].is_open) {
            module.sessions[i] = (struct session){.is_open = true};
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
    s->is_open = false;
    return leave(CKR_OK);
}

static CK_RV close_all_sessions(CK_SLOT_ID slot)
{
    CK_RV rv = check_slot(slot, &module);
    if (rv != CKR_OK)
        return rv;
    take_lock();
    memset(module.sessions, 0, sizeof(module.sessions));
    return leave(CKR_OK);
}

static CK_RV get_session_info(CK_SESSION_HANDLE handle, CK_SESSION_INFO *ret)
{
    CK_RV rv = ret != NULL ? check_session(handle) : CKR_ARGUMENTS_BAD;
    if (rv == CKR_OK)
        *ret = (CK_SESSION_INFO){.slotID = SLOT, .state = CKS_RO_PUBLIC_SESSION, .flags = CKF_SERIAL_SESSION};
    return rv;
}

/* Some programs log in even if the token needs no login. The PIN is ignored, because the nodes decide who may sign. */
static CK_RV login(CK_SESSION_HANDLE handle, CK_USER_TYPE user, CK_UTF8CHAR *pin, CK_ULONG pin_len)
{
    (void)pin;
    (void)pin_len;
    return user == CKU_SO ? CKR_USER_TYPE_INVALID : check_session(handle);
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
    for (CK_OBJECT_HANDLE i = 1; i <= OBJECT_LAST; i++) {
        struct object o = object_find(&module.list, i);
        s->found[i] = o.key != NULL && object_matches(o, all, count);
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
        if (s->found[i])
            ret[(*ret_count)++] = i;
        s->found[i] = false;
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

static CK_RV sign_init(CK_SESSION_HANDLE handle, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
    struct session *s;
    CK_RV rv = mechanism != NULL ? enter(handle, &s) : CKR_ARGUMENTS_BAD;
    if (rv != CKR_OK)
        return rv;
    struct object o = object_find(&module.list, key);
    if (s->signer != 0)
        return leave(CKR_OPERATION_ACTIVE);
    if (mechanism->mechanism != CKM_ECDSA)
        return leave(CKR_MECHANISM_INVALID);
    if (o.key == NULL || !o.is_private)
        return leave(o.key == NULL ? CKR_KEY_HANDLE_INVALID : CKR_KEY_FUNCTION_NOT_PERMITTED);
    s->signer = key;
    return leave(CKR_OK);
}

/* ECDSA reads the leftmost 256 bits of a digest as a number. */
static CK_RV walk(struct enf *e, const struct listed_key *key, const CK_BYTE *data, size_t len, CK_BYTE *ret)
{
    uint8_t digest[KEY_LIST_DIGEST_LEN] = {0};
    size_t used = len < sizeof(digest) ? len : sizeof(digest);
    memcpy(digest + sizeof(digest) - used, data, used);
    int rc = key_list_sign(e, key->name, digest, ret);
    if (rc == 0)
        return CKR_OK;
    return enf_exit_code(rc) == enf_exit_code(ENF_ERR_POLICY) ? CKR_FUNCTION_REJECTED : CKR_DEVICE_ERROR;
}

static CK_RV sign(CK_SESSION_HANDLE handle, CK_BYTE *data, CK_ULONG len, CK_BYTE *ret, CK_ULONG *ret_len)
{
    struct session *s;
    CK_RV rv = enter(handle, &s);
    if (rv != CKR_OK)
        return rv;
    if (s->signer == 0)
        return leave(CKR_OPERATION_NOT_INITIALIZED);
    /* A size query; the operation stays active. */
    if (ret_len != NULL && (ret == NULL || *ret_len < KEY_LIST_SIGNATURE_LEN)) {
        *ret_len = KEY_LIST_SIGNATURE_LEN;
        return leave(ret == NULL ? CKR_OK : CKR_BUFFER_TOO_SMALL);
    }
    const struct listed_key key = *object_find(&module.list, s->signer).key;
    s->signer = 0;
    if (data == NULL || ret_len == NULL)
        return leave(CKR_ARGUMENTS_BAD);
    if (len == 0 || len > DIGEST_MAX)
        return leave(CKR_DATA_LEN_RANGE);
    struct enf *e = key_list_handle(&module.list);
    release_lock();
    *ret_len = KEY_LIST_SIGNATURE_LEN;
    return e != NULL ? walk(e, &key, data, len, ret) : CKR_DEVICE_ERROR;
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
    .C_GetSessionInfo = get_session_info, .C_Login = login, .C_Logout = check_session,
    .C_GetAttributeValue = get_attribute_value,
    .C_FindObjectsInit = find_init, .C_FindObjects = find, .C_FindObjectsFinal = find_final,
    .C_SignInit = sign_init, .C_Sign = sign,
    NO(InitToken), NO(InitPIN), NO(SetPIN), NO(GetOperationState), NO(SetOperationState), NO(CreateObject),
    NO(CopyObject), NO(DestroyObject), NO(GetObjectSize), NO(SetAttributeValue), NO(EncryptInit), NO(Encrypt),
    NO(EncryptUpdate), NO(EncryptFinal), NO(DecryptInit), NO(Decrypt), NO(DecryptUpdate), NO(DecryptFinal),
    NO(DigestInit), NO(Digest), NO(DigestUpdate), NO(DigestKey), NO(DigestFinal), NO(SignUpdate), NO(SignFinal),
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
