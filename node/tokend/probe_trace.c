/* probe_trace: wraps the three calls that make keys from templates. */
#include "node/tokend/probe_trace.h"
#include "common/base/macros.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>

/* clang-format off */
#define NAMED(name) {CKA_##name, "CKA_" #name}
static const struct suspect {
    CK_ATTRIBUTE_TYPE type;
    const char *name;
} suspects[] = { /* the least essential first */
    NAMED(ALLOWED_MECHANISMS), NAMED(COPYABLE), NAMED(MODIFIABLE), NAMED(SIGN_RECOVER), NAMED(VERIFY_RECOVER),
    NAMED(VERIFY), NAMED(SIGN), NAMED(ENCRYPT), NAMED(DECRYPT), NAMED(WRAP), NAMED(UNWRAP), NAMED(DERIVE),
    NAMED(EXTRACTABLE), NAMED(SENSITIVE), NAMED(PRIVATE), NAMED(ID), NAMED(LABEL), NAMED(VALUE_LEN), NAMED(TOKEN),
};
/* clang-format on */

struct call {
    enum probe_trace_call kind;
    CK_SESSION_HANDLE session;
    CK_MECHANISM *mechanism;
    CK_OBJECT_HANDLE key;
    CK_BYTE *wrapped;
    CK_ULONG wrapped_len;
    struct template of[2]; /* the new key's, and that of a new pair's public key */
};

static CK_FUNCTION_LIST *module, traced;
static CK_RV refusal; /* of the last call */
static char explanation[64];
static struct probe_trace_failure failure;

static void copy_template(const CK_ATTRIBUTE *at, CK_ULONG count, struct template *ret)
{
    assert(count <= TEMPLATE_MAX);
    memcpy(ret->at, at, count * sizeof(*at));
    ret->count = count;
}

static CK_RV perform(struct call *c, CK_OBJECT_HANDLE *ret, CK_OBJECT_HANDLE *ret_public)
{
    struct template *t = c->of;
    if (c->kind == PROBE_TRACE_DERIVE)
        return module->C_DeriveKey(c->session, c->mechanism, c->key, t->at, t->count, ret);
    if (c->kind == PROBE_TRACE_UNWRAP)
        return module->C_UnwrapKey(c->session, c->mechanism, c->key, c->wrapped, c->wrapped_len, t->at, t->count, ret);
    return module->C_GenerateKeyPair(c->session, c->mechanism, t[1].at, t[1].count, t->at, t->count, ret_public, ret);
}

/* Removes the attribute from c. */
static bool works_without(struct call *c, CK_ATTRIBUTE_TYPE type)
{
    const CK_ULONG count = c->of[0].count + c->of[1].count;
    template_drop(&c->of[0], type);
    template_drop(&c->of[1], type);
    if (c->of[0].count + c->of[1].count == count)
        return false;

    CK_OBJECT_HANDLE made[2] = {CK_INVALID_HANDLE, CK_INVALID_HANDLE};
    const bool works = perform(c, &made[0], &made[1]) == CKR_OK;
    for (size_t i = 0; works && i < COUNT_OF(made); i++)
        if (made[i] != CK_INVALID_HANDLE)
            (void)module->C_DestroyObject(c->session, made[i]);
    pkcs11_call_done();
    return works;
}

/* Omits each attribute alone. A module may refuse several, so it then omits more and more, and names the last. */
static const struct suspect *find_refused(const struct call *failed)
{
    for (size_t i = 0; i < COUNT_OF(suspects); i++) {
        struct call c = *failed;
        if (works_without(&c, suspects[i].type))
            return &suspects[i];
    }

    struct call c = *failed;
    for (size_t i = 0; i < COUNT_OF(suspects); i++)
        if (works_without(&c, suspects[i].type))
            return &suspects[i];
    return NULL;
}

static bool is_about_template(CK_RV rv)
{
    return rv == CKR_ATTRIBUTE_READ_ONLY || rv == CKR_ATTRIBUTE_TYPE_INVALID || rv == CKR_ATTRIBUTE_VALUE_INVALID ||
           rv == CKR_TEMPLATE_INCONSISTENT;
}

static CK_RV trace(struct call *c, const CK_ATTRIBUTE *at, CK_ULONG count, CK_OBJECT_HANDLE *ret,
                   CK_OBJECT_HANDLE *ret_public)
{
    copy_template(at, count, &c->of[0]);
    const CK_RV rv = perform(c, ret, ret_public);
    const struct suspect *refused = is_about_template(rv) ? find_refused(c) : NULL;

    refusal = refused != NULL ? rv : CKR_OK;
    failure = (struct probe_trace_failure){};
    if (rv != CKR_OK)
        failure = (struct probe_trace_failure){.call = c->kind, .mechanism = c->mechanism->mechanism};
    if (refused != NULL) {
        failure.has_attribute = true;
        failure.attribute = refused->type;
        (void)snprintf(explanation, sizeof(explanation), ", because of the attribute %s", refused->name);
    }
    return rv;
}

struct probe_trace_failure probe_trace_take_failure(void)
{
    const struct probe_trace_failure last = failure;
    failure = (struct probe_trace_failure){};
    return last;
}

static CK_RV generate(CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_ATTRIBUTE *public, CK_ULONG public_count,
                      CK_ATTRIBUTE *at, CK_ULONG count, CK_OBJECT_HANDLE *ret_public, CK_OBJECT_HANDLE *ret)
{
    struct call c = {.kind = PROBE_TRACE_GENERATE, .session = s, .mechanism = m};
    copy_template(public, public_count, &c.of[1]);
    return trace(&c, at, count, ret, ret_public);
}

static CK_RV derive(CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_OBJECT_HANDLE key, CK_ATTRIBUTE *at, CK_ULONG count,
                    CK_OBJECT_HANDLE *ret)
{
    struct call c = {.kind = PROBE_TRACE_DERIVE, .session = s, .mechanism = m, .key = key};
    return trace(&c, at, count, ret, NULL);
}

static CK_RV unwrap(CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_OBJECT_HANDLE key, CK_BYTE *wrapped, CK_ULONG len,
                    CK_ATTRIBUTE *at, CK_ULONG count, CK_OBJECT_HANDLE *ret)
{
    struct call c = {.kind = PROBE_TRACE_UNWRAP, .session = s, .mechanism = m, .key = key, .wrapped_len = len};
    c.wrapped = wrapped;
    return trace(&c, at, count, ret, NULL);
}

static CK_FUNCTION_LIST *wrap(CK_FUNCTION_LIST *loaded)
{
    module = loaded;
    traced = *loaded;
    traced.C_GenerateKeyPair = generate;
    traced.C_DeriveKey = derive;
    traced.C_UnwrapKey = unwrap;
    return &traced;
}

static const char *explain(CK_RV rv)
{
    const bool is_explained = rv == refusal;
    refusal = CKR_OK;
    return is_explained ? explanation : "";
}

const struct pkcs11_tracer probe_trace = {wrap, explain};
