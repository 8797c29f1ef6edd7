/* object: a table of attributes. */
#include "orchestrator/pkcs11/object.h"
#include <string.h>

#define POINT_LEN 65
#define CURVE_AT 13 /* in a SubjectPublicKeyInfo of P-256, the curve's OID (RFC 5480) */
#define CURVE_LEN 10

enum half { NEITHER, OF_PRIVATE = 1, OF_PUBLIC = 2, OF_BOTH = 3 };

static const struct {
    CK_ATTRIBUTE_TYPE type;
    enum half has, is_true;
} flags[] = {
    {CKA_TOKEN, OF_BOTH, OF_BOTH},
    {CKA_PRIVATE, OF_BOTH, NEITHER}, /* no login is needed */
    {CKA_LOCAL, OF_BOTH, OF_BOTH},
    {CKA_MODIFIABLE, OF_BOTH, NEITHER},
    {CKA_COPYABLE, OF_BOTH, NEITHER},
    {CKA_DESTROYABLE, OF_BOTH, NEITHER},
    {CKA_DERIVE, OF_BOTH, NEITHER},
    {CKA_SIGN, OF_PRIVATE, OF_PRIVATE},
    {CKA_SENSITIVE, OF_PRIVATE, OF_PRIVATE},
    {CKA_ALWAYS_SENSITIVE, OF_PRIVATE, OF_PRIVATE},
    {CKA_NEVER_EXTRACTABLE, OF_PRIVATE, OF_PRIVATE},
    {CKA_EXTRACTABLE, OF_PRIVATE, NEITHER},
    {CKA_ALWAYS_AUTHENTICATE, OF_PRIVATE, NEITHER},
    {CKA_SIGN_RECOVER, OF_PRIVATE, NEITHER},
    {CKA_DECRYPT, OF_PRIVATE, NEITHER},
    {CKA_UNWRAP, OF_PRIVATE, NEITHER},
    {CKA_VERIFY, OF_PUBLIC, OF_PUBLIC},
    {CKA_VERIFY_RECOVER, OF_PUBLIC, NEITHER},
    {CKA_ENCRYPT, OF_PUBLIC, NEITHER},
    {CKA_WRAP, OF_PUBLIC, NEITHER},
};

struct value {
    uint8_t at[sizeof(((struct listed_key *)NULL)->name)];
    size_t len;
};

static bool set(struct value *v, const void *data, size_t len)
{
    memcpy(v->at + v->len, data, len);
    v->len += len;
    return true;
}

static bool set_number(struct value *v, CK_ULONG number)
{
    return set(v, &number, sizeof(number));
}

/* Returns false if the object has no such attribute. */
static bool value_of(struct object o, CK_ATTRIBUTE_TYPE type, struct value *v)
{
    static const uint8_t octet_string[] = {0x04, POINT_LEN};
    enum half half = o.is_private ? OF_PRIVATE : OF_PUBLIC;
    v->len = 0;
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++)
        if (flags[i].type == type && (flags[i].has & half) != 0)
            return set(v, &(CK_BBOOL){(flags[i].is_true & half) != 0}, sizeof(CK_BBOOL));
    switch (type) {
    case CKA_CLASS:
        return set_number(v, o.is_private ? CKO_PRIVATE_KEY : CKO_PUBLIC_KEY);
    case CKA_KEY_TYPE:
        return set_number(v, CKK_EC);
    case CKA_ALLOWED_MECHANISMS:
        return set_number(v, CKM_ECDSA);
    case CKA_LABEL:
    case CKA_ID:
        return set(v, o.key->name, strlen(o.key->name));
    case CKA_PUBLIC_KEY_INFO:
        return set(v, o.key->spki, KEY_LIST_SPKI_LEN);
    case CKA_EC_PARAMS:
        return set(v, o.key->spki + CURVE_AT, CURVE_LEN);
    case CKA_EC_POINT:
        return set(v, octet_string, sizeof(octet_string)) &&
               set(v, o.key->spki + KEY_LIST_SPKI_LEN - POINT_LEN, POINT_LEN);
    default:
        return type == CKA_SUBJECT || type == CKA_START_DATE || type == CKA_END_DATE; /* empty */
    }
}

struct object object_find(const struct key_list *list, CK_OBJECT_HANDLE handle)
{
    CK_ULONG index = (handle - 1) / 2;
    bool is_there = handle > 0 && index < list->count && list->keys[index].can_sign;
    return (struct object){is_there ? &list->keys[index] : NULL, handle % 2 == 1};
}

CK_RV object_read(struct object o, CK_ATTRIBUTE *all, CK_ULONG count)
{
    CK_RV rv = CKR_OK;
    for (CK_ULONG i = 0; i < count; i++) {
        CK_ATTRIBUTE *a = &all[i];
        struct value v;
        CK_RV fault = CKR_OK;
        if (!value_of(o, a->type, &v))
            fault = a->type == CKA_VALUE && o.is_private ? CKR_ATTRIBUTE_SENSITIVE : CKR_ATTRIBUTE_TYPE_INVALID;
        else if (a->pValue != NULL && a->ulValueLen < v.len)
            fault = CKR_BUFFER_TOO_SMALL;
        else if (a->pValue != NULL)
            memcpy(a->pValue, v.at, v.len);
        a->ulValueLen = fault == CKR_OK ? v.len : CK_UNAVAILABLE_INFORMATION;
        rv = fault != CKR_OK ? fault : rv;
    }
    return rv;
}

bool object_matches(struct object o, const CK_ATTRIBUTE *all, CK_ULONG count)
{
    struct value v;
    for (CK_ULONG i = 0; i < count; i++)
        if (!value_of(o, all[i].type, &v) || all[i].ulValueLen != v.len ||
            (v.len > 0 && (all[i].pValue == NULL || memcmp(all[i].pValue, v.at, v.len) != 0)))
            return false;
    return true;
}
