/* objects: finds objects in a token and reads their attributes. */
#include "node/tokend/objects.h"
#include <assert.h>

bool objects_value_is(const struct value *v, struct bytes want)
{
    return bytes_equal(BYTES(v->at, v->len), want);
}

/* Modules may return the objects in several pieces. */
int objects_find(const struct partition *token, struct template *t, CK_OBJECT_HANDLE *ret, CK_ULONG max,
                 CK_ULONG *ret_count, struct err *err)
{
    if (token->session == CK_INVALID_HANDLE) /* pkcs11_reload has failed */
        return err_set(err, ERR_TOKEN, "the token is not open");
    TRY(pkcs11_ok(token->call->C_FindObjectsInit(token->session, t->at, t->count), err, "C_FindObjectsInit"));

    CK_ULONG more = 1;
    int rc = 0;
    for (*ret_count = 0; rc == 0 && more > 0 && *ret_count < max; *ret_count += more)
        rc = pkcs11_ok(token->call->C_FindObjects(token->session, ret + *ret_count, max - *ret_count, &more), err,
                       "C_FindObjects");

    CK_RV final = token->call->C_FindObjectsFinal(token->session);
    TRY(rc);
    return pkcs11_ok(final, err, "C_FindObjectsFinal");
}

int objects_read(const struct partition *token, CK_OBJECT_HANDLE o, CK_ATTRIBUTE_TYPE type, struct value *ret,
                 struct err *err)
{
    CK_ATTRIBUTE a = {type, ret->at, sizeof(ret->at)};
    CK_RV rv = token->call->C_GetAttributeValue(token->session, o, &a, 1);
    ret->len = rv == CKR_OK && a.ulValueLen <= sizeof(ret->at) ? a.ulValueLen : 0;
    if (rv == CKR_ATTRIBUTE_TYPE_INVALID || rv == CKR_BUFFER_TOO_SMALL)
        rv = CKR_OK;
    return pkcs11_ok(rv, err, "C_GetAttributeValue");
}

/* The standard says that one unknown attribute does not affect the others, but some modules stop there. So every
 * attribute that the call did not return is requested again on its own. */
int objects_read_all(const struct partition *token, CK_OBJECT_HANDLE o, const CK_ATTRIBUTE_TYPE *types, size_t count,
                     struct value *ret, struct err *err)
{
    CK_ATTRIBUTE at[OBJECTS_READ_MAX];
    assert(count <= OBJECTS_READ_MAX);
    for (size_t i = 0; i < count; i++)
        at[i] = (CK_ATTRIBUTE){types[i], ret[i].at, sizeof(ret[i].at)};

    CK_RV rv = token->call->C_GetAttributeValue(token->session, o, at, count);
    bool has_values = rv == CKR_OK || rv == CKR_ATTRIBUTE_TYPE_INVALID || rv == CKR_BUFFER_TOO_SMALL;
    pkcs11_call_done();

    for (size_t i = 0; i < count; i++) {
        ret[i].len = at[i].ulValueLen;
        if (!has_values || ret[i].len == 0 || ret[i].len >= sizeof(ret[i].at))
            TRY(objects_read(token, o, types[i], &ret[i], err));
    }
    return 0;
}

bool objects_has(const struct partition *token, CK_OBJECT_HANDLE o, CK_ATTRIBUTE_TYPE type, struct bytes want)
{
    struct value v;
    return objects_read(token, o, type, &v, NULL) == 0 && objects_value_is(&v, want);
}
