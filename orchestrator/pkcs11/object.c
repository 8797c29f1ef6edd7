/* object: a table of attributes. */
#include "orchestrator/pkcs11/object.h"
#include "common/base/macros.h"
#include "orchestrator/pkcs11/signing.h"
#include <stdio.h>
#include <string.h>

#define CATEGORY_TOKEN_USER 1 /* values of CKA_CERTIFICATE_CATEGORY */
#define CATEGORY_AUTHORITY 2

enum classes { OF_NONE, OF_PRIVATE = 1, OF_PUBLIC = 2, OF_KEYS = 3, OF_CERTIFICATE = 4, OF_ALL = 7 };

static const struct {
    CK_ATTRIBUTE_TYPE type;
    enum classes has, is_true;
} flags[] = {
    {CKA_TOKEN, OF_ALL, OF_ALL},
    {CKA_PRIVATE, OF_ALL, OF_NONE}, /* no login is needed */
    {CKA_MODIFIABLE, OF_ALL, OF_NONE},
    {CKA_COPYABLE, OF_ALL, OF_NONE},
    {CKA_DESTROYABLE, OF_ALL, OF_NONE},
    {CKA_LOCAL, OF_KEYS, OF_KEYS},
    {CKA_DERIVE, OF_KEYS, OF_NONE},
    {CKA_SIGN, OF_PRIVATE, OF_PRIVATE},
    {CKA_SENSITIVE, OF_PRIVATE, OF_PRIVATE},
    {CKA_ALWAYS_SENSITIVE, OF_PRIVATE, OF_PRIVATE},
    {CKA_NEVER_EXTRACTABLE, OF_PRIVATE, OF_PRIVATE},
    {CKA_EXTRACTABLE, OF_PRIVATE, OF_NONE},
    {CKA_ALWAYS_AUTHENTICATE, OF_PRIVATE, OF_NONE},
    {CKA_SIGN_RECOVER, OF_PRIVATE, OF_NONE},
    {CKA_DECRYPT, OF_PRIVATE, OF_NONE},
    {CKA_UNWRAP, OF_PRIVATE, OF_NONE},
    {CKA_VERIFY, OF_PUBLIC, OF_PUBLIC},
    {CKA_VERIFY_RECOVER, OF_PUBLIC, OF_NONE},
    {CKA_ENCRYPT, OF_PUBLIC, OF_NONE},
    {CKA_WRAP, OF_PUBLIC, OF_NONE},
    {CKA_TRUSTED, OF_CERTIFICATE, OF_NONE},
};

struct value {
    const void *at; /* into the key, or into room */
    size_t len;
    union {
        CK_BBOOL flag;
        CK_ULONG numbers[SIGNING_MECHANISMS_MAX];
        char text[KEY_LIST_NAME_MAX + 32];
        uint8_t bytes[KEY_TYPE_SPKI_MAX];
    } room;
};

static bool set(struct value *v, struct bytes data)
{
    v->at = data.p;
    v->len = data.len;
    return true;
}

static bool set_number(struct value *v, CK_ULONG number)
{
    v->room.numbers[0] = number;
    return set(v, BYTES(v->room.numbers, sizeof(number)));
}

/* The functions *_value return false if the object has no such attribute. */

static bool rsa_value(const struct listed_key *key, CK_ATTRIBUTE_TYPE type, struct value *v)
{
    switch (type) {
    case CKA_KEY_TYPE:
        return set_number(v, CKK_RSA);
    case CKA_MODULUS:
        return set(v, BYTES(key->public, key_type_public_len(key->type)));
    case CKA_MODULUS_BITS:
        return set_number(v, 8 * key_type_public_len(key->type));
    case CKA_PUBLIC_EXPONENT:
        return set(v, KEY_TYPE_RSA_EXPONENT);
    default:
        return false;
    }
}

static bool curve_value(const struct listed_key *key, CK_ATTRIBUTE_TYPE type, struct value *v)
{
    enum { OCTET_STRING = 0x04, OID_AT = 13 }; /* the curve's OID in a SubjectPublicKeyInfo (RFC 5480) */
    const size_t len = key_type_public_len(key->type);
    const bool is_edwards = key->type == KEY_TYPE_ED25519;
    uint8_t *der = v->room.bytes;

    switch (type) {
    case CKA_KEY_TYPE:
        return set_number(v, is_edwards ? CKK_EC_EDWARDS : CKK_EC);
    case CKA_EC_PARAMS:
        if (is_edwards)
            return set(v, bytes_str("\023\014edwards25519")); /* a PrintableString */
        (void)key_type_to_spki(key->type, key->public, der);
        return set(v, BYTES(der + OID_AT, 2 + (size_t)der[OID_AT + 1]));
    case CKA_EC_POINT:
        der[0] = OCTET_STRING;
        der[1] = (uint8_t)len;
        memcpy(der + 2, key->public, len);
        return set(v, BYTES(der, 2 + len));
    default:
        return false;
    }
}

static bool key_value(const struct listed_key *key, CK_ATTRIBUTE_TYPE type, struct value *v)
{
    switch (type) {
    case CKA_ALLOWED_MECHANISMS:
        return set(v, BYTES(v->room.numbers, signing_mechanisms(key->type, v->room.numbers) * sizeof(CK_ULONG)));
    case CKA_PUBLIC_KEY_INFO:
        return set(v, BYTES(v->room.bytes, key_type_to_spki(key->type, key->public, v->room.bytes)));
    case CKA_SUBJECT:
        return set(v, BYTES_NONE);
    default:
        return key_type_is_rsa(key->type) ? rsa_value(key, type, v) : curve_value(key, type, v);
    }
}

static bool certificate_value(struct object o, CK_ATTRIBUTE_TYPE type, struct value *v)
{
    static const CK_ATTRIBUTE_TYPE parts[CERTIFICATE_PARTS] = {[CERTIFICATE_VALUE] = CKA_VALUE,
                                                               [CERTIFICATE_SUBJECT] = CKA_SUBJECT,
                                                               [CERTIFICATE_ISSUER] = CKA_ISSUER,
                                                               [CERTIFICATE_SERIAL] = CKA_SERIAL_NUMBER};
    const struct certificate *c = &o.key->certificates.at[o.certificate];
    for (size_t i = 0; i < CERTIFICATE_PARTS; i++)
        if (type == parts[i])
            return set(v, BYTES(c->der[i], c->len[i]));

    if (type == CKA_CERTIFICATE_CATEGORY)
        return set_number(v, o.certificate == 0 ? CATEGORY_TOKEN_USER : CATEGORY_AUTHORITY);
    return type == CKA_CERTIFICATE_TYPE && set_number(v, CKC_X_509);
}

/* Programs pair a key with the certificate that has its id, so an issuer's certificate gets another one. */
static struct bytes name_of(struct object o, struct value *v)
{
    if (o.certificate == 0)
        return bytes_str(o.key->name);
    (void)snprintf(v->room.text, sizeof(v->room.text), "%s:ca%zu", o.key->name, o.certificate);
    return bytes_str(v->room.text);
}

static bool value_of(struct object o, CK_ATTRIBUTE_TYPE type, struct value *v)
{
    const enum classes key_class = o.class == CKO_PRIVATE_KEY ? OF_PRIVATE : OF_PUBLIC;
    const enum classes class = o.class == CKO_CERTIFICATE ? OF_CERTIFICATE : key_class;

    for (size_t i = 0; i < COUNT_OF(flags); i++)
        if (flags[i].type == type && (flags[i].has & class) != 0) {
            v->room.flag = (flags[i].is_true & class) != 0;
            return set(v, BYTES_OF_VALUE(v->room.flag));
        }

    switch (type) {
    case CKA_CLASS:
        return set_number(v, o.class);
    case CKA_LABEL:
    case CKA_ID:
        return set(v, name_of(o, v));
    case CKA_START_DATE:
    case CKA_END_DATE:
        return set(v, BYTES_NONE);
    default:
        return o.class == CKO_CERTIFICATE ? certificate_value(o, type, v) : key_value(o.key, type, v);
    }
}

struct object object_find(const struct key_list *list, CK_OBJECT_HANDLE handle)
{
    const CK_ULONG index = (handle - 1) / OBJECTS_PER_KEY, place = (handle - 1) % OBJECTS_PER_KEY;
    if (handle == 0 || index >= list->count || !list->keys[index].can_sign)
        return (struct object){.key = NULL};

    const struct listed_key *key = &list->keys[index];
    if (place < 2)
        return (struct object){key, place == 0 ? CKO_PRIVATE_KEY : CKO_PUBLIC_KEY, 0};
    return (struct object){place - 2 < key->certificates.count ? key : NULL, CKO_CERTIFICATE, place - 2};
}

CK_RV object_read(struct object o, CK_ATTRIBUTE *all, CK_ULONG count)
{
    CK_RV rv = CKR_OK;
    for (CK_ULONG i = 0; i < count; i++) {
        CK_ATTRIBUTE *a = &all[i];
        struct value v;
        CK_RV fault = CKR_OK;
        if (!value_of(o, a->type, &v))
            fault = a->type == CKA_VALUE && o.class == CKO_PRIVATE_KEY ? CKR_ATTRIBUTE_SENSITIVE
                                                                       : CKR_ATTRIBUTE_TYPE_INVALID;
        else if (a->pValue != NULL && a->ulValueLen < v.len)
            fault = CKR_BUFFER_TOO_SMALL;
        else if (a->pValue != NULL && v.len > 0)
            memcpy(a->pValue, v.at, v.len);

        a->ulValueLen = fault == CKR_OK ? v.len : CK_UNAVAILABLE_INFORMATION;
        if (fault != CKR_OK)
            rv = fault;
    }
    return rv;
}

bool object_matches(struct object o, const CK_ATTRIBUTE *all, CK_ULONG count)
{
    for (CK_ULONG i = 0; i < count; i++) {
        struct value v;
        if (!value_of(o, all[i].type, &v) || all[i].ulValueLen != v.len)
            return false;
        if (v.len > 0 && (all[i].pValue == NULL || memcmp(all[i].pValue, v.at, v.len) != 0))
            return false;
    }
    return true;
}
