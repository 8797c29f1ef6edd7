/* key_pair: has the attributes that every key must have, and writes and compares them.
 *
 * Session copies save a quarter of a release's time. Reading the attributes back detects what a holder of the PIN has
 * changed in the modifiable originals. */
#include "node/tokend/key_pair.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/crypto/ec.h"
#include "node/tokend/key_import.h"
#include <stdio.h>
#include <string.h>

#define ID_TRIAL 0xee /* the second byte of CKA_ID */
#define ID_SET 0x40   /* added to the first byte of CKA_ID in later sets; the second byte is the set's number */

const struct key_row key_rows[KEY_COUNT] = {
#define KEY_ROW(name, label, token, usage, mechanism, len) {label, PKCS11_##token, USAGE_##usage, mechanism, len},
    KEY_TABLE(KEY_ROW)
#undef KEY_ROW
};

static const uint8_t oid_p256[] = {0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07}; /* secp256r1 */
static const uint8_t oid_p384[] = {0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x22};                   /* secp384r1 */
static const CK_MECHANISM_TYPE rsa_mechanisms[] = {CKM_RSA_PKCS, CKM_RSA_PKCS_PSS};

/* Tokens spell Ed25519 in three ways, and some accept only one. */
static const uint8_t oid_ed25519[] = {0x06, 0x03, 0x2b, 0x65, 0x70}; /* RFC 8410 */
static const uint8_t name_ed25519[] = {0x13, 0x0c, 'e', 'd', 'w', 'a', 'r', 'd', 's', '2', '5', '5', '1', '9'};
static const uint8_t gnu_oid_ed25519[] = {0x06, 0x09, 0x2b, 0x06, 0x01, 0x04, 0x01, 0xda, 0x47, 0x0f, 0x01}; /* Luna */
static const struct bytes spellings[] = {
    {oid_ed25519, sizeof(oid_ed25519)},
    {name_ed25519, sizeof(name_ed25519)},
    {gnu_oid_ed25519, sizeof(gnu_oid_ed25519)},
};
/* The mechanisms that generate such keys: the standard's, Luna's, and the one that Azure Cloud HSM uses. */
static const CK_MECHANISM_TYPE generators[] = {CKM_EC_EDWARDS_KEY_PAIR_GEN, 0x80000c01, CKM_EC_KEY_PAIR_GEN};

/* The value that a flag must have. A flag that is not `written` is set by the token itself, and only read back. */
enum must { NO, YES, IF_SIGN, IF_DERIVE };
struct flag {
    CK_ATTRIBUTE_TYPE type;
    const char *name;
    enum must must;
    bool written;
};
#define FLAG(name, must, written)                                                                                      \
    {                                                                                                                  \
        CKA_##name, #name, must, written                                                                               \
    }
static const struct flag private_flags[] = {
    FLAG(PRIVATE, YES, true),
    FLAG(SENSITIVE, YES, true),
    FLAG(EXTRACTABLE, NO, true),
    FLAG(DERIVE, IF_DERIVE, true),
    FLAG(SIGN, IF_SIGN, true),
    FLAG(SIGN_RECOVER, NO, true),
    FLAG(DECRYPT, NO, true),
    FLAG(UNWRAP, NO, true),
    FLAG(ALWAYS_SENSITIVE, YES, false),
    FLAG(NEVER_EXTRACTABLE, YES, false),
    FLAG(ALWAYS_AUTHENTICATE, NO, false),
    FLAG(WRAP_WITH_TRUSTED, NO, false),
};
static const struct flag in_use = FLAG(MODIFIABLE, NO, true); /* of the copy, where there is one */

struct key_pair key_pair_of(const struct pkcs11 *p, size_t key, const char *prefix)
{
    struct key_pair k = {
        .row = &key_rows[key], .token = &p->token[key_rows[key].token], .mechanism = key_rows[key].mechanism};
    k.type = k.mechanism == CKM_EDDSA ? KEY_TYPE_ED25519 : KEY_TYPE_P256;

    if (k.mechanism == CKM_ECDH1_DERIVE)
        k.mechanism = p->dialect.ecdh;
    else if (k.mechanism == CKM_EDDSA)
        k.mechanism = p->dialect.eddsa;

    (void)snprintf(k.label, sizeof(k.label), "%s%s", prefix, k.row->label);
    return k;
}

bool key_pair_label_begins(const struct value *label, const char *prefix)
{
    return bytes_start_with(BYTES(label->at, label->len), prefix);
}

static bool must_be(const struct flag *f, const struct key_row *row)
{
    return f->must == YES || f->must == (row->usage == USAGE_SIGN ? IF_SIGN : IF_DERIVE);
}

static struct bytes nist_curve(const struct key_pair *k)
{
    return k->type == KEY_TYPE_P384 ? BYTES_OF(oid_p384) : BYTES_OF(oid_p256);
}

static bool is_curve(const struct key_pair *k, const struct value *params)
{
    if (k->type != KEY_TYPE_ED25519)
        return objects_value_is(params, nist_curve(k));

    for (size_t i = 0; i < COUNT_OF(spellings); i++)
        if (objects_value_is(params, spellings[i]))
            return true;
    return false;
}

static const char *curve_name(const struct key_pair *k)
{
    if (k->type == KEY_TYPE_ED25519)
        return "Ed25519";
    return k->type == KEY_TYPE_P384 ? "P-384" : "P-256";
}

static struct bytes mechanisms_of(const struct key_pair *k)
{
    return key_type_is_rsa(k->type) ? BYTES_OF(rsa_mechanisms) : BYTES_OF_VALUE(k->mechanism);
}

/* A token may list the mechanisms in any order. */
static bool are_mechanisms(const struct key_pair *k, const struct value *listed)
{
    const CK_MECHANISM_TYPE reversed[] = {rsa_mechanisms[1], rsa_mechanisms[0]};
    return objects_value_is(listed, mechanisms_of(k)) ||
           (key_type_is_rsa(k->type) && objects_value_is(listed, BYTES_OF(reversed)));
}

/* ---- finding */

int key_pair_find_half(const struct key_pair *k, CK_OBJECT_CLASS class, CK_OBJECT_HANDLE ret[2], CK_ULONG *ret_count,
                       struct err *err)
{
    struct template t = {.count = 0};
    template_number(&t, CKA_CLASS, class);
    template_bytes(&t, CKA_LABEL, bytes_str(k->label));
    if (k->id.len > 0)
        template_bytes(&t, CKA_ID, k->id);
    return objects_find(k->token, &t, ret, 2, ret_count, err);
}

int key_pair_find(const struct key_pair *k, CK_OBJECT_CLASS class, CK_OBJECT_HANDLE *ret, struct err *err)
{
    CK_OBJECT_HANDLE at[2];
    CK_ULONG count = 0;
    TRY(key_pair_find_half(k, class, at, &count, err));

    if (count != 1)
        return err_set(err, ERR_KEYS, "key %s: the token holds %s %s key", k->label,
                       count == 0 ? "no" : "more than one", class == CKO_PRIVATE_KEY ? "private" : "public");
    *ret = at[0];
    return 0;
}

/* ---- making and removing */

static void private_template(struct template *t, const struct key_pair *k)
{
    if ((k->token->accept & WAIVER_BIT(ALLOWED_MECHANISMS)) == 0)
        template_bytes(t, CKA_ALLOWED_MECHANISMS, mechanisms_of(k));

    for (const struct flag *f = private_flags; f < private_flags + COUNT_OF(private_flags); f++) {
        bool value = must_be(f, k->row);
        bool is_waived = (k->token->accept & waiver_find(f->name)) != 0;
        if (f->written && (value || !is_waived))
            template_flag(t, f->type, value);
    }

    /* Yubico's module 2.6 turns an RSA key into a wrap key if its template has this attribute at all, even as FALSE. It
     * is still read back. */
    if (k->token->is_yubihsm)
        template_drop(t, CKA_UNWRAP);
}

static void public_template(struct template *t, const struct key_pair *k)
{
    /* NSS tests each new key that may sign. */
    bool may_sign = k->row->usage == USAGE_SIGN || (k->token->accept & WAIVER_BIT(SIGN)) != 0;
    template_flag(t, CKA_VERIFY, may_sign);
    template_flag(t, CKA_WRAP, false);
    template_flag(t, CKA_ENCRYPT, false);

    /* The other flags protect nothing, and some tokens refuse them. Existing keys in SoftHSM have them. */
    if (!k->token->is_softhsm)
        return;
    template_flag(t, CKA_PRIVATE, false);
    template_flag(t, CKA_VERIFY_RECOVER, false);
    template_flag(t, CKA_DERIVE, false);
}

static void add_parameters(struct template *t, const struct key_pair *k, struct bytes curve)
{
    if (key_type_is_rsa(k->type))
        template_bytes(t, CKA_PUBLIC_EXPONENT, KEY_TYPE_RSA_EXPONENT);
    else
        template_bytes(t, CKA_EC_PARAMS, curve);
}

/* `half` has the public and then the private key. */
static void finish_templates(struct template half[2], const struct key_pair *k, struct bytes id, bool is_stored)
{
    public_template(&half[0], k);
    private_template(&half[1], k);
    for (size_t i = 0; i < 2; i++) {
        template_bytes(&half[i], CKA_LABEL, bytes_str(k->label));
        template_bytes(&half[i], CKA_ID, id);
        template_flag(&half[i], CKA_TOKEN, is_stored);
        if ((k->token->accept & WAIVER_BIT(MODIFIABLE)) == 0) /* must come last for SoftHSM */
            template_flag(&half[i], CKA_MODIFIABLE, i == 1 && k->token->is_softhsm);
    }
}

static CK_RV generate(const struct key_pair *k, CK_MECHANISM_TYPE generator, struct bytes curve, bool is_stored,
                      CK_OBJECT_HANDLE *ret)
{
    const struct partition *token = k->token;
    bool is_trial = !str_equal(k->label, k->row->label);
    uint8_t id[] = {(uint8_t)(k->row - key_rows + 1), is_trial ? ID_TRIAL : KEY_PAIR_ID_FIRST};
    const uint8_t set_id[] = {(uint8_t)(id[0] + ID_SET), (uint8_t)k->set};
    const struct bytes usual_id = k->set > 1 ? BYTES_OF(set_id) : BYTES(id, token->is_softhsm ? 1 : 2);

    struct template half[2] = {{.count = 0}, {.count = 0}};
    if (key_type_is_rsa(k->type))
        template_number(&half[0], CKA_MODULUS_BITS, 8 * key_type_public_len(k->type));
    add_parameters(&half[0], k, curve);
    finish_templates(half, k, k->id.len > 0 ? k->id : usual_id, is_stored);

    CK_MECHANISM m = {generator, NULL, 0};
    CK_OBJECT_HANDLE public = CK_INVALID_HANDLE;
    CK_RV rv = token->call->C_GenerateKeyPair(token->write_session, &m, half[0].at, half[0].count, half[1].at,
                                              half[1].count, &public, ret);
    pkcs11_call_done();
    return rv;
}

/* Tries each spelling, and the next mechanism only if the token lacks this one. Returns the first error. */
static CK_RV generate_ed25519(const struct key_pair *k, bool is_stored, CK_OBJECT_HANDLE *ret)
{
    CK_RV first = CKR_OK, rv = CKR_MECHANISM_INVALID;
    for (size_t i = 0; i < COUNT_OF(generators) && rv == CKR_MECHANISM_INVALID; i++) {
        if (i > 0 && !pkcs11_offers(k->token, generators[i], CKF_GENERATE_KEY_PAIR))
            continue;
        for (size_t j = 0; j < COUNT_OF(spellings) && rv != CKR_OK; j++) {
            rv = generate(k, generators[i], spellings[j], is_stored, ret);
            if (first == CKR_OK)
                first = rv;
        }
    }
    return rv == CKR_OK ? CKR_OK : first;
}

/* Before version 0.24, OpenSC reports a new key as not sensitive until the module is loaded again. */
static bool is_misreported(const struct partition *token, CK_OBJECT_HANDLE o)
{
    static const CK_BBOOL no = CK_FALSE;
    return objects_has(token, o, CKA_SENSITIVE, BYTES(&no, 1)) && !objects_has(token, o, CKA_TOKEN, BYTES(&no, 1));
}

int key_pair_create(struct pkcs11 *p, const struct key_pair *k, bool is_stored, struct err *err)
{
    CK_OBJECT_HANDLE made = CK_INVALID_HANDLE;
    const CK_MECHANISM_TYPE generator = key_type_is_rsa(k->type) ? CKM_RSA_PKCS_KEY_PAIR_GEN : CKM_EC_KEY_PAIR_GEN;
    CK_RV rv;
    if (k->type == KEY_TYPE_ED25519)
        rv = generate_ed25519(k, is_stored, &made);
    else
        rv = generate(k, generator, nist_curve(k), is_stored, &made);
    TRY(pkcs11_ok(rv, err, "key %s: C_GenerateKeyPair", k->label));

    if (is_misreported(k->token, made))
        return pkcs11_reload(p, err);
    return 0;
}

static CK_RV create_object(const struct partition *token, struct template *t)
{
    CK_OBJECT_HANDLE made = CK_INVALID_HANDLE;
    const CK_RV rv = token->call->C_CreateObject(token->write_session, t->at, t->count, &made);
    pkcs11_call_done();
    return rv;
}

/* Yubico's module does not know these attributes when it imports an Ed25519 key, not even as FALSE. Leaving them out
 * waives nothing, because key_pair_load reads them back. */
static CK_RV create_private(const struct partition *token, struct template *t)
{
    static const CK_ATTRIBUTE_TYPE optional[] = {CKA_SIGN_RECOVER, CKA_DECRYPT, CKA_UNWRAP, CKA_MODIFIABLE};
    const CK_RV rv = create_object(token, t);
    if (rv != CKR_ATTRIBUTE_TYPE_INVALID)
        return rv;

    for (size_t i = 0; i < COUNT_OF(optional); i++)
        template_drop(t, optional[i]);
    return create_object(token, t);
}

static int import_with_curve(const struct key_pair *k, const struct key_import *from, struct bytes curve,
                             bool is_stored, struct err *err)
{
    const struct bytes public = BYTES(from->public, key_type_public_len(k->type));
    const CK_KEY_TYPE curve_type = k->type == KEY_TYPE_ED25519 ? CKK_EC_EDWARDS : CKK_EC;
    struct template half[2] = {{.count = 0}, {.count = 0}};
    for (size_t i = 0; i < 2; i++) {
        template_number(&half[i], CKA_CLASS, i == 0 ? CKO_PUBLIC_KEY : CKO_PRIVATE_KEY);
        template_number(&half[i], CKA_KEY_TYPE, key_type_is_rsa(k->type) ? CKK_RSA : curve_type);
        add_parameters(&half[i], k, curve);
        if (key_type_is_rsa(k->type))
            template_bytes(&half[i], CKA_MODULUS, public);
    }

    uint8_t point[2 + KEY_TYPE_PUBLIC_MAX] = {0x04, (uint8_t) public.len}; /* a DER OCTET STRING */
    memcpy(point + 2, public.p, public.len);
    if (!key_type_is_rsa(k->type))
        template_bytes(&half[0], CKA_EC_POINT, BYTES(point, 2 + public.len));
    for (const CK_ATTRIBUTE *a = from->numbers.at; a < from->numbers.at + from->numbers.count; a++)
        template_bytes(&half[1], a->type, BYTES(a->pValue, a->ulValueLen));
    finish_templates(half, k, k->id, is_stored);

    /* The public key comes first, because tokend does not start with only a private one. A token may refuse it because
     * it derives that object itself, so only loading the pair shows whether it is missing. */
    TRY(key_pair_remove_half(k, CKO_PUBLIC_KEY, err));
    (void)create_object(k->token, &half[0]);
    return pkcs11_ok(create_private(k->token, &half[1]), err, "C_CreateObject");
}

int key_pair_import(const struct key_pair *k, const struct key_import *from, bool is_stored, struct err *err)
{
    if (k->type != KEY_TYPE_ED25519)
        return import_with_curve(k, from, nist_curve(k), is_stored, err);

    int rc = ERR_KEYS;
    for (size_t i = 0; i < COUNT_OF(spellings) && rc != 0; i++)
        rc = import_with_curve(k, from, spellings[i], is_stored, err);
    return rc;
}

int key_pair_destroy_half(const struct key_pair *k, CK_OBJECT_HANDLE o, struct err *err)
{
    CK_RV rv = k->token->call->C_DestroyObject(k->token->write_session, o);
    return pkcs11_ok(rv, err, "key %s: C_DestroyObject", k->label);
}

int key_pair_remove_half(const struct key_pair *k, CK_OBJECT_CLASS class, struct err *err)
{
    CK_OBJECT_HANDLE at[2];
    CK_ULONG count = 0;
    TRY(key_pair_find_half(k, class, at, &count, err));
    for (CK_ULONG i = 0; i < count; i++)
        TRY(key_pair_destroy_half(k, at[i], err));
    return 0;
}

int key_pair_remove(const struct key_pair *k, struct err *err)
{
    TRY(key_pair_remove_half(k, CKO_PRIVATE_KEY, err));
    return key_pair_remove_half(k, CKO_PUBLIC_KEY, err);
}

/* ---- comparing */

/* Reports a wrong attribute. If `accept` could waive it, it is not an error yet: it is added to `unmet`, unless it is
 * waived already. */
static int differs(const struct key_pair *k, const char *name, const char *how, struct unmet_rules *unmet,
                   struct err *err)
{
    unsigned rule = waiver_find(name);
    if (rule == 0)
        return err_set(err, ERR_KEYS, "key %s: attribute %s is %s", k->label, name, how);

    if (unmet->set == 0)
        (void)err_set(&unmet->first, ERR_KEYS, "key %s: attribute %s is %s", k->label, name, how);
    unmet->set |= rule & ~k->token->accept;
    return 0;
}

static int compare_flag(const struct key_pair *k, const struct value *v, const struct flag *f,
                        struct unmet_rules *unmet, struct err *err)
{
    const bool is_about_origin = f->type == CKA_ALWAYS_SENSITIVE || f->type == CKA_NEVER_EXTRACTABLE;
    if (is_about_origin && k->is_imported)
        return 0;

    bool want = must_be(f, k->row);
    if (v->len == 0 && !f->written && !want)
        return 0; /* an optional restriction that this token does not have */
    if (v->len != sizeof(CK_BBOOL))
        return differs(k, f->name, want ? "missing and must be TRUE" : "missing and must be FALSE", unmet, err);
    if ((v->at[0] != CK_FALSE) == want || mutant("KEY_ATTRIBUTES"))
        return 0;
    return differs(k, f->name, want ? "FALSE and must be TRUE" : "TRUE and must be FALSE", unmet, err);
}

/* ret_modifiable is left to the caller, because it matters only for the object that will be used. */
static int compare_private(const struct key_pair *k, CK_OBJECT_HANDLE o, struct unmet_rules *unmet,
                           struct value *ret_modifiable, struct err *err)
{
    enum { MODIFIABLE = COUNT_OF(private_flags), MECHANISMS, ALL };
    CK_ATTRIBUTE_TYPE types[ALL] = {[MODIFIABLE] = CKA_MODIFIABLE, [MECHANISMS] = CKA_ALLOWED_MECHANISMS};
    struct value v[ALL];
    bool has_mechanisms = (k->token->accept & WAIVER_BIT(ALLOWED_MECHANISMS)) == 0;
    for (size_t i = 0; i < COUNT_OF(private_flags); i++)
        types[i] = private_flags[i].type;
    TRY(objects_read_all(k->token, o, types, has_mechanisms ? ALL : MECHANISMS, v, err));

    if (has_mechanisms && !are_mechanisms(k, &v[MECHANISMS]))
        TRY(differs(k, "ALLOWED_MECHANISMS", "not the expected value", unmet, err));
    for (size_t i = 0; i < COUNT_OF(private_flags); i++)
        TRY(compare_flag(k, &v[i], &private_flags[i], unmet, err));
    *ret_modifiable = v[MODIFIABLE];
    return 0;
}

/* A token may put zeros before a number. */
static struct bytes without_leading_zeros(struct bytes number)
{
    while (number.len > 0 && number.p[0] == 0)
        number = BYTES(number.p + 1, number.len - 1);
    return number;
}

static int read_modulus(const struct key_pair *k, CK_OBJECT_HANDLE o, uint8_t *ret, struct err *err)
{
    uint8_t room[KEY_TYPE_PUBLIC_MAX + 1];
    struct value exponent;
    CK_ATTRIBUTE a = {CKA_MODULUS, room, sizeof(room)};

    TRY(objects_read(k->token, o, CKA_PUBLIC_EXPONENT, &exponent, err));
    TRY(pkcs11_ok(k->token->call->C_GetAttributeValue(k->token->session, o, &a, 1), err, "C_GetAttributeValue"));

    const struct bytes modulus = without_leading_zeros(BYTES(room, a.ulValueLen <= sizeof(room) ? a.ulValueLen : 0));
    if (key_type_check(k->type, modulus) != 0 ||
        !bytes_equal(without_leading_zeros(BYTES(exponent.at, exponent.len)), KEY_TYPE_RSA_EXPONENT))
        return err_set(err, ERR_KEYS, "key %s: attribute MODULUS or PUBLIC_EXPONENT is not the expected one", k->label);
    memcpy(ret, modulus.p, modulus.len);
    return 0;
}

/* EC_POINT is the point, or a DER OCTET STRING of it. The canary verifies that it belongs to the private key. */
int key_pair_read_public(const struct key_pair *k, uint8_t *ret, struct err *err)
{
    CK_OBJECT_HANDLE o = CK_INVALID_HANDLE;
    TRY(key_pair_find(k, CKO_PUBLIC_KEY, &o, err));
    if (key_type_is_rsa(k->type))
        return read_modulus(k, o, ret, err);

    static const CK_ATTRIBUTE_TYPE types[] = {CKA_EC_PARAMS, CKA_EC_POINT};
    struct value values[COUNT_OF(types)];
    const struct value *params = &values[0], *point = &values[1];
    TRY(objects_read_all(k->token, o, types, COUNT_OF(types), values, err));
    if (!is_curve(k, params))
        return err_set(err, ERR_KEYS, "key %s: attribute EC_PARAMS is not the expected curve, %s", k->label,
                       curve_name(k));

    size_t len = key_type_public_len(k->type);
    bool is_der = point->len == len + 2 && point->at[0] == 0x04 && point->at[1] == len;
    size_t head = is_der ? 2 : 0;
    if (point->len != head + len || key_type_check(k->type, BYTES(point->at + head, len)) != 0)
        return err_set(err, ERR_KEYS, "key %s: attribute EC_POINT is not a public key", k->label);
    memcpy(ret, point->at + head, len);
    return 0;
}

/* Replaces *o by a session copy. SoftHSM accepts only these two attributes, and only in this order. */
static bool copy_one(const struct partition *token, CK_OBJECT_HANDLE *o)
{
    struct template t = {.count = 0};
    CK_OBJECT_HANDLE copy = CK_INVALID_HANDLE;
    template_flag(&t, CKA_TOKEN, false);
    template_flag(&t, CKA_MODIFIABLE, false);

    if (!token->is_softhsm || token->call->C_CopyObject(token->session, *o, t.at, t.count, &copy) != CKR_OK)
        return false;
    *o = copy;
    return true;
}

int key_pair_load(const struct key_pair *k, CK_OBJECT_HANDLE *ret, bool *ret_is_copy, uint8_t *ret_public,
                  struct unmet_rules *unmet, struct err *err)
{
    struct value modifiable;
    TRY(key_pair_find(k, CKO_PRIVATE_KEY, ret, err));
    TRY(compare_private(k, *ret, unmet, &modifiable, err));
    TRY(key_pair_read_public(k, ret_public, err));

    /* The copy is the object that will be used, so its attributes are verified too. */
    *ret_is_copy = copy_one(k->token, ret);
    if (*ret_is_copy)
        TRY(compare_private(k, *ret, unmet, &modifiable, err));
    TRY(compare_flag(k, &modifiable, &in_use, unmet, err));

    /* Nobody should waive a rule for all keys in order to import one. */
    if (k->is_imported && unmet->set != 0)
        return err_set(err, ERR_KEYS, "%s", unmet->first.text);
    return 0;
}

const char *key_pair_accept_field(enum pkcs11_token token)
{
    return token == PKCS11_MAIN ? "accept" : "log_accept";
}

int key_pair_refuse_unmet(const struct unmet_rules *unmet, enum pkcs11_token token, struct err *err)
{
    char names[WAIVER_NAMES_MAX];
    if (unmet->set == 0)
        return 0;
    return err_set(err, ERR_KEYS,
                   "%s; if the key was not modified and the HSM does not support this attribute, add %s: [%s]",
                   unmet->first.text, key_pair_accept_field(token), waiver_names(unmet->set, names));
}
