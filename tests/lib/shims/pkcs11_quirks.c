/* pkcs11_quirks: a PKCS#11 module for tests that wraps another and behaves as users of HSMs report.
 *
 * It is copied into a folder, where `inner.so` leads to the wrapped module and each quirk is a
 * file of its name (tests/integration/hsm/README.md has the list). Files are looked at in every call. */
#include <dlfcn.h>
#include <limits.h>
#include <openssl/sha.h>
#include <p11-kit/pkcs11.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ATTRIBUTES_MAX 32
#define NEW_KEYS_MAX 8
#define LUNA_GENERATE 0x80000c01
#define LUNA_EDDSA 0x80000c03
#define SWAP_COUNT (sizeof(swaps) / sizeof(swaps[0]))
#define KEY_LEN 32
#define POINT_LEN 65
#define SHORT_PIN_MAX 32
#define SHORT_TEXT_MAX 256
#define CHECK(call)                                                                                                    \
    do {                                                                                                               \
        CK_RV said = (call);                                                                                           \
        if (said != CKR_OK)                                                                                            \
            return said;                                                                                               \
    } while (0)

static CK_FUNCTION_LIST *inner, mine;
static off_t idle_at_start;
static CK_OBJECT_HANDLE new_keys[NEW_KEYS_MAX]; /* generated since C_Initialize */
static size_t new_key_count;
static struct swap { /* two objects that change places when the file grows */
    const char *file, *label_prefixes[2];
    off_t size_at_start;
    CK_OBJECT_HANDLE object[2];
} swaps[] = {
    {.file = "reconnected", .label_prefixes = {"kem", "peer"}},
    {.file = "reconnected-logs", .label_prefixes = {"log", "mirror"}},
    {.file = "reconnected-cache", .label_prefixes = {"enf-04", "enf-04"}},
};
static CK_BYTE standard_curve[] = "\x06\x03\x2b\x65\x70",
               named_curve[] = "\x13\x0c"
                               "edwards25519",
               luna_curve[] = "\x06\x09\x2b\x06\x01\x04\x01\xda\x47\x0f\x01";
static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;

static const char *beside(const char *name)
{
    static char path[PATH_MAX];
    Dl_info self;
    (void)dladdr(&mine, &self);
    int folder_len = (int)(strrchr(self.dli_fname, '/') - self.dli_fname);
    (void)snprintf(path, sizeof(path), "%.*s/%s", folder_len, self.dli_fname, name);
    return path;
}

static off_t size_of(const char *name)
{
    struct stat st;
    return stat(beside(name), &st) == 0 ? st.st_size : -1;
}

static bool has(const char *name)
{
    return size_of(name) >= 0;
}

/* ---- the way to the device */

static CK_RV reach(void)
{
    if (has("firewall"))
        for (;;) /* that connection is lost for good */
            (void)poll(NULL, 0, -1);
    if (has("removed"))
        return CKR_DEVICE_REMOVED;
    return size_of("idle") != idle_at_start ? CKR_SESSION_HANDLE_INVALID : CKR_OK;
}

/* The worst that new handles can do: two keys change places, and every call succeeds. */
static CK_OBJECT_HANDLE meant(CK_OBJECT_HANDLE o)
{
    for (const struct swap *w = swaps; w < swaps + SWAP_COUNT; w++)
        if (size_of(w->file) != w->size_at_start && (o == w->object[0] || o == w->object[1]))
            return o == w->object[0] ? w->object[1] : w->object[0];
    return o;
}

static void remember(CK_SESSION_HANDLE s, CK_OBJECT_HANDLE o)
{
    char label[64] = "";
    CK_ATTRIBUTE a = {CKA_LABEL, label, sizeof(label) - 1};
    (void)inner->C_GetAttributeValue(s, o, &a, 1);
    for (struct swap *w = swaps; w < swaps + SWAP_COUNT; w++)
        for (size_t i = 0; i < 2 && w->object[0] != o; i++)
            if (w->object[i] == 0 && strncmp(label, w->label_prefixes[i], strlen(w->label_prefixes[i])) == 0)
                w->object[i] = o;
}

static bool is_new(CK_OBJECT_HANDLE o)
{
    for (size_t i = 0; i < NEW_KEYS_MAX; i++)
        if (new_keys[i] == o)
            return true;
    return false;
}

static CK_RV initialize(void *args)
{
    if (has("own-directory"))
        (void)setenv("SOFTHSM2_CONF", beside("softhsm2.conf"), 1);
    idle_at_start = size_of("idle");
    memset(new_keys, 0, sizeof(new_keys));
    for (struct swap *w = swaps; w < swaps + SWAP_COUNT; w++) {
        w->size_at_start = size_of(w->file);
        w->object[0] = w->object[1] = 0;
    }
    return inner->C_Initialize(args);
}

static CK_RV token_info(CK_SLOT_ID slot, CK_TOKEN_INFO *ret)
{
    if (has("removed"))
        return CKR_TOKEN_NOT_PRESENT;
    CHECK(inner->C_GetTokenInfo(slot, ret));
    memset(ret->manufacturerID, 'Q', sizeof(ret->manufacturerID));
    if (has("locked"))
        ret->flags |= CKF_USER_PIN_LOCKED;
    if (has("short-pins"))
        ret->ulMaxPinLen = SHORT_PIN_MAX;
    return CKR_OK;
}

static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, void *arg, CK_NOTIFY notify, CK_SESSION_HANDLE *ret)
{
    CHECK(reach());
    if (has("write-sessions") && (flags & CKF_RW_SESSION) == 0)
        return CKR_FUNCTION_FAILED;
    return inner->C_OpenSession(slot, flags, arg, notify, ret);
}

static CK_RV login(CK_SESSION_HANDLE s, CK_USER_TYPE user, CK_UTF8CHAR *pin, CK_ULONG len)
{
    return has("locked") ? CKR_PIN_LOCKED : inner->C_Login(s, user, pin, len);
}

static CK_RV set_pin(CK_SESSION_HANDLE s, CK_UTF8CHAR *old, CK_ULONG old_len, CK_UTF8CHAR *pin, CK_ULONG len)
{
    if (has("short-pins") && len > SHORT_PIN_MAX)
        return CKR_PIN_LEN_RANGE;
    if (has("forgets-pin"))
        return CKR_OK;
    return inner->C_SetPIN(s, old, old_len, pin, len);
}

/* ---- attributes */

static CK_RV known(const CK_ATTRIBUTE *at, CK_ULONG count)
{
    for (const CK_ATTRIBUTE *a = at; a < at + count; a++)
        if ((a->type == CKA_ALLOWED_MECHANISMS || a->type == CKA_COPYABLE) && has("few-attributes"))
            return CKR_ATTRIBUTE_TYPE_INVALID;
    return reach();
}

/* Is the attribute in the template, while the quirk that refuses it is on? */
static bool refuses(const char *quirk, CK_ATTRIBUTE_TYPE type, const CK_ATTRIBUTE *at, CK_ULONG count)
{
    for (CK_ULONG i = 0; i < count; i++)
        if (at[i].type == type)
            return has(quirk);
    return false;
}

static bool is_curve(const CK_ATTRIBUTE *a, const CK_BYTE *der)
{
    return a->type == CKA_EC_PARAMS && a->pValue != NULL && a->ulValueLen == 2U + der[1] &&
           memcmp(a->pValue, der, a->ulValueLen) == 0;
}

static CK_RV get_attribute(CK_SESSION_HANDLE s, CK_OBJECT_HANDLE o, CK_ATTRIBUTE *at, CK_ULONG count)
{
    CHECK(known(at, count));
    remember(s, o);
    CHECK(inner->C_GetAttributeValue(s, meant(o), at, count));
    for (CK_ATTRIBUTE *a = at; a < at + count; a++) {
        if (a->type == CKA_EC_POINT && a->pValue != NULL && has("bare-points")) {
            a->ulValueLen -= 2;
            memmove(a->pValue, (char *)a->pValue + 2, a->ulValueLen);
        }
        if (a->type == CKA_SENSITIVE && a->pValue != NULL && is_new(o) && has("late-attributes"))
            *(CK_BBOOL *)a->pValue = CK_FALSE;
        if ((is_curve(a, standard_curve) || is_curve(a, named_curve)) && has("luna-ed25519")) {
            a->ulValueLen = sizeof(luna_curve) - 1;
            memcpy(a->pValue, luna_curve, a->ulValueLen);
        }
    }
    return CKR_OK;
}

/* Accepts one mechanism and one spelling for Ed25519, and translates them into the standard's. */
static CK_RV translate_ed25519(CK_MECHANISM *m, CK_ATTRIBUTE *curve)
{
    bool is_luna = has("luna-ed25519");
    if (!is_luna && !has("azure-ed25519"))
        return CKR_OK;
    if (curve->type != CKA_EC_PARAMS)
        return CKR_TEMPLATE_INCOMPLETE;
    if (!is_curve(curve, standard_curve) && !is_curve(curve, named_curve) && !is_curve(curve, luna_curve))
        return CKR_OK;
    if (m->mechanism != (is_luna ? LUNA_GENERATE : CKM_EC_KEY_PAIR_GEN))
        return CKR_MECHANISM_INVALID;
    if (!is_curve(curve, is_luna ? luna_curve : standard_curve))
        return CKR_CURVE_NOT_SUPPORTED;
    m->mechanism = CKM_EC_EDWARDS_KEY_PAIR_GEN;
    *curve = (CK_ATTRIBUTE){CKA_EC_PARAMS, standard_curve, sizeof(standard_curve) - 1};
    return CKR_OK;
}

static CK_RV generate(CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_ATTRIBUTE *public, CK_ULONG public_count,
                      CK_ATTRIBUTE *at, CK_ULONG count, CK_OBJECT_HANDLE *ret_public, CK_OBJECT_HANDLE *ret)
{
    if (m->mechanism == CKM_EC_EDWARDS_KEY_PAIR_GEN && has("no-ed25519"))
        return CKR_MECHANISM_INVALID;
    if (refuses("no-sensitive", CKA_SENSITIVE, at, count))
        return CKR_TEMPLATE_INCONSISTENT;
    CHECK(translate_ed25519(m, public));
    CHECK(known(at, count));
    for (const CK_ATTRIBUTE *a = at; a < at + count; a++)
        if (a->type == CKA_TOKEN && !*(CK_BBOOL *)a->pValue && has("stored-keys"))
            return CKR_ATTRIBUTE_VALUE_INVALID;
    CHECK(inner->C_GenerateKeyPair(s, m, public, public_count, at, count, ret_public, ret));
    new_keys[new_key_count++ % NEW_KEYS_MAX] = *ret;
    return CKR_OK;
}

/* ---- mechanisms */

static CK_RV renumber(CK_MECHANISM *m)
{
    if (has("luna-ed25519") && m->mechanism == CKM_EDDSA)
        return CKR_MECHANISM_INVALID;
    if (has("luna-ed25519") && m->mechanism == LUNA_EDDSA)
        m->mechanism = CKM_EDDSA;
    if (!has("own-numbers"))
        return CKR_OK;
    if (m->mechanism == CKM_ECDH1_DERIVE || m->mechanism == CKM_EDDSA)
        return CKR_MECHANISM_INVALID;
    m->mechanism &= ~CKM_VENDOR_DEFINED;
    return CKR_OK;
}

static CK_RV ecdh_readable(CK_SESSION_HANDLE s, CK_ECDH1_DERIVE_PARAMS p, CK_OBJECT_HANDLE key, CK_OBJECT_HANDLE *ret)
{
    CK_ULONG class = CKO_SECRET_KEY, type = CKK_AES, len = KEY_LEN;
    CK_ATTRIBUTE at[] = {{CKA_CLASS, &class, sizeof(class)}, {CKA_KEY_TYPE, &type, sizeof(type)},
                         {CKA_VALUE_LEN, &len, sizeof(len)}, {CKA_SENSITIVE, &no, 1},
                         {CKA_EXTRACTABLE, &yes, 1},         {CKA_DERIVE, &yes, 1}};
    CK_ECDH1_DERIVE_PARAMS plain = {CKD_NULL, 0, NULL, p.ulPublicDataLen, p.pPublicData};
    CK_MECHANISM m = {CKM_ECDH1_DERIVE, &plain, sizeof(plain)};
    return inner->C_DeriveKey(s, &m, key, at, sizeof(at) / sizeof(at[0]), ret);
}

static CK_RV create(CK_SESSION_HANDLE s, CK_ATTRIBUTE *at, CK_ULONG count, CK_OBJECT_HANDLE *ret)
{
    for (CK_ULONG i = 0; i < count; i++)
        if (at[i].type == CKA_CLASS && *(CK_OBJECT_CLASS *)at[i].pValue == CKO_PRIVATE_KEY && has("no-private-import"))
            return CKR_TEMPLATE_INCONSISTENT;
    for (CK_ULONG i = 0; i < count; i++)
        if (at[i].type == CKA_UNWRAP && has("import-no-unwrap"))
            return CKR_ATTRIBUTE_TYPE_INVALID;
    return inner->C_CreateObject(s, at, count, ret);
}

/* Both vendor's numbers are made up. */
static CK_ULONG kdf_number(void)
{
    if (has("unusual-kdf"))
        return 0x80004711;
    return has("vendor-kdf") ? 0x80000006 : CKD_SHA256_KDF;
}

/* X9.63 with SHA-256, which SoftHSM lacks. */
static CK_RV ecdh_kdf(CK_SESSION_HANDLE s, CK_ECDH1_DERIVE_PARAMS p, CK_OBJECT_HANDLE key, const CK_ATTRIBUTE *at,
                      CK_ULONG count, CK_OBJECT_HANDLE *ret)
{
    unsigned char input[KEY_LEN + 4 + KEY_LEN] = {[KEY_LEN + 3] = 1}, value[KEY_LEN];
    CK_ATTRIBUTE z = {CKA_VALUE, input, KEY_LEN}, made[ATTRIBUTES_MAX];
    if (p.kdf != kdf_number() || p.ulSharedDataLen != KEY_LEN || count > ATTRIBUTES_MAX)
        return CKR_MECHANISM_PARAM_INVALID;
    CHECK(ecdh_readable(s, p, key, ret));
    CHECK(inner->C_GetAttributeValue(s, *ret, &z, 1));
    CHECK(inner->C_DestroyObject(s, *ret));
    memcpy(input + KEY_LEN + 4, p.pSharedData, KEY_LEN);
    (void)SHA256(input, sizeof(input), value);
    for (CK_ULONG i = 0; i < count; i++)
        made[i] = at[i].type == CKA_VALUE_LEN ? (CK_ATTRIBUTE){CKA_VALUE, value, KEY_LEN} : at[i];
    return inner->C_CreateObject(s, made, count, ret);
}

static bool is_read_only(CK_SESSION_HANDLE s)
{
    CK_SESSION_INFO info;
    return inner->C_GetSessionInfo(s, &info) == CKR_OK && (info.flags & CKF_RW_SESSION) == 0;
}

static CK_RV derive(CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_OBJECT_HANDLE key, CK_ATTRIBUTE *at, CK_ULONG count,
                    CK_OBJECT_HANDLE *ret)
{
    if (has("no-derive"))
        return CKR_FUNCTION_NOT_SUPPORTED;
    if (has("write-objects") && is_read_only(s))
        return CKR_SESSION_READ_ONLY;
    if (has("useless-read-sessions") && is_read_only(s))
        return CKR_FUNCTION_FAILED;
    CHECK(known(at, count));
    CHECK(renumber(m));
    if (m->mechanism != CKM_ECDH1_DERIVE)
        return inner->C_DeriveKey(s, m, meant(key), at, count, ret);
    CK_ECDH1_DERIVE_PARAMS p = *(CK_ECDH1_DERIVE_PARAMS *)m->pParameter;
    if (p.ulPublicDataLen != (has("der-points") ? POINT_LEN + 2 : POINT_LEN))
        return CKR_MECHANISM_PARAM_INVALID;
    if (has("kdf-only"))
        return ecdh_kdf(s, p, meant(key), at, count, ret);
    if (has("readable") && p.kdf == CKD_NULL)
        return ecdh_readable(s, p, meant(key), ret);
    return inner->C_DeriveKey(s, m, meant(key), at, count, ret);
}

static CK_MECHANISM_TYPE wrap_number(void)
{
    if (has("luna-wrap"))
        return 0x80000170;
    return has("cloudhsm-wrap") ? 0x80002109 : CKM_AES_KEY_WRAP;
}

static CK_RV mechanism_info(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO *ret)
{
    if (has("luna-ed25519") && (type == LUNA_GENERATE || type == LUNA_EDDSA))
        type = type == LUNA_EDDSA ? CKM_EDDSA : CKM_EC_EDWARDS_KEY_PAIR_GEN;
    return inner->C_GetMechanismInfo(slot, type == wrap_number() ? CKM_AES_KEY_WRAP : type, ret);
}

static CK_RV wrap(CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_OBJECT_HANDLE kek, CK_OBJECT_HANDLE key, CK_BYTE *ret,
                  CK_ULONG *ret_len)
{
    CK_MECHANISM standard = {CKM_AES_KEY_WRAP, NULL, 0};
    CHECK(m->mechanism == wrap_number() ? reach() : CKR_MECHANISM_INVALID);
    return inner->C_WrapKey(s, &standard, kek, key, ret, ret_len);
}

static CK_RV unwrap(CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_OBJECT_HANDLE kek, CK_BYTE *data, CK_ULONG len,
                    CK_ATTRIBUTE *at, CK_ULONG count, CK_OBJECT_HANDLE *ret)
{
    CK_MECHANISM standard = {CKM_AES_KEY_WRAP, NULL, 0};
    CHECK(m->mechanism == wrap_number() ? known(at, count) : CKR_MECHANISM_INVALID);
    if (refuses("unwrap-no-verify", CKA_VERIFY, at, count) || refuses("unwrap-no-sign", CKA_SIGN, at, count))
        return CKR_ATTRIBUTE_TYPE_INVALID;
    if (refuses("unwrap-extractable", CKA_EXTRACTABLE, at, count))
        return CKR_ATTRIBUTE_READ_ONLY;
    if (has("unwrap-extractable") && count < ATTRIBUTES_MAX) { /* SoftHSM's default is false */
        CK_ATTRIBUTE all[ATTRIBUTES_MAX] = {{CKA_EXTRACTABLE, &yes, 1}};
        memcpy(all + 1, at, count * sizeof(*at));
        return inner->C_UnwrapKey(s, &standard, kek, data, len, all, count + 1, ret);
    }
    if (!has("unwrap-length"))
        return inner->C_UnwrapKey(s, &standard, kek, data, len, at, count, ret);
    CK_ATTRIBUTE others[ATTRIBUTES_MAX]; /* SoftHSM refuses the length */
    CK_ULONG other_count = 0;
    for (CK_ULONG i = 0; i < count && i < ATTRIBUTES_MAX; i++)
        if (at[i].type != CKA_VALUE_LEN || *(CK_ULONG *)at[i].pValue != len - 8)
            others[other_count++] = at[i];
    if (other_count == count)
        return CKR_ATTRIBUTE_TYPE_INVALID;
    return inner->C_UnwrapKey(s, &standard, kek, data, len, others, other_count, ret);
}

static CK_RV sign_init(CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_OBJECT_HANDLE key)
{
    CHECK(reach());
    CHECK(renumber(m));
    if (has("useless-new-keys") && is_new(key))
        return CKR_KEY_FUNCTION_NOT_PERMITTED;
    return inner->C_SignInit(s, m, meant(key));
}

static CK_RV sign(CK_SESSION_HANDLE s, CK_BYTE *data, CK_ULONG len, CK_BYTE *ret, CK_ULONG *ret_len)
{
    CHECK(inner->C_Sign(s, data, len, ret, ret_len));
    if (len > SHORT_TEXT_MAX && has("short-texts"))
        return CKR_DATA_LEN_RANGE;
    if (ret != NULL && has("faulty-signatures"))
        ret[*ret_len - 1] ^= 1;
    return CKR_OK;
}

CK_RV C_GetFunctionList(CK_FUNCTION_LIST **function_list)
{
    CK_C_GetFunctionList get;
    void *library = dlopen(beside("inner.so"), RTLD_NOW | RTLD_LOCAL);
    *(void **)&get = library != NULL ? dlsym(library, "C_GetFunctionList") : NULL;
    if (get == NULL || get(&inner) != CKR_OK)
        return CKR_GENERAL_ERROR;
    mine = *inner;
    mine.C_InitToken = NULL; /* who calls one of these three crashes */
    mine.C_InitPIN = NULL;
    mine.C_CopyObject = NULL;
    mine.C_Initialize = initialize;
    mine.C_GetTokenInfo = token_info;
    mine.C_OpenSession = open_session;
    mine.C_Login = login;
    mine.C_SetPIN = set_pin;
    mine.C_GetAttributeValue = get_attribute;
    mine.C_GenerateKeyPair = generate;
    mine.C_CreateObject = create;
    mine.C_DeriveKey = derive;
    mine.C_GetMechanismInfo = mechanism_info;
    mine.C_WrapKey = wrap;
    mine.C_UnwrapKey = unwrap;
    mine.C_SignInit = sign_init;
    mine.C_Sign = sign;
    *function_list = &mine;
    return CKR_OK;
}
