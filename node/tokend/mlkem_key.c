/* mlkem_key: creates the wrapping key in the token, verifies its attributes, and unwraps the ML-KEM seed with it. */
#include "node/tokend/mlkem_key.h"
#include "common/base/macros.h"
#include "node/tokend/objects.h"
#include <string.h>

#define KEY_LEN 32
#define WHAT "key " MLKEM_KEY_LABEL

/* Four different AES blocks. Changing them would change the key of every node. */
static const char wrapped_seed[] = "enfilade mlkem 1enfilade mlkem 2enfilade mlkem 3enfilade mlkem 4";
_Static_assert(sizeof(wrapped_seed) == MLKEM_SEED_LEN + 1, "it is as long as a seed");

static const struct flag {
    CK_ATTRIBUTE_TYPE type;
    const char *name;
    bool value, is_written;
} flags[] = {
    {CKA_PRIVATE, "PRIVATE", true, true},
    {CKA_SENSITIVE, "SENSITIVE", true, true},
    {CKA_EXTRACTABLE, "EXTRACTABLE", false, true},
    {CKA_DECRYPT, "DECRYPT", true, true},
    {CKA_ENCRYPT, "ENCRYPT", false, true},
    {CKA_WRAP, "WRAP", false, true},
    {CKA_UNWRAP, "UNWRAP", false, true},
    {CKA_DERIVE, "DERIVE", false, true},
    {CKA_ALWAYS_SENSITIVE, "ALWAYS_SENSITIVE", true, false},
    {CKA_NEVER_EXTRACTABLE, "NEVER_EXTRACTABLE", true, false},
};
#define FLAG_COUNT COUNT_OF(flags)

static void add_name(struct template *t)
{
    template_number(t, CKA_CLASS, CKO_SECRET_KEY);
    template_flag(t, CKA_TOKEN, true);
    template_bytes(t, CKA_LABEL, bytes_str(MLKEM_KEY_LABEL));
}

/* *ret is CK_INVALID_HANDLE if there is none. */
static int find(const struct partition *token, CK_OBJECT_HANDLE *ret, struct err *err)
{
    struct template t = {.count = 0};
    CK_OBJECT_HANDLE at[2];
    CK_ULONG count = 0;
    add_name(&t);
    TRY(objects_find(token, &t, at, 2, &count, err));

    if (count > 1)
        return err_set(err, ERR_KEYS, WHAT ": the token holds more than one");
    *ret = count == 1 ? at[0] : CK_INVALID_HANDLE;
    return 0;
}

static bool is_waived(const struct partition *token, const struct flag *f)
{
    return (token->accept & waiver_find(f->name)) != 0;
}

static int check_flags(const struct partition *token, CK_OBJECT_HANDLE key, struct err *err)
{
    CK_ATTRIBUTE_TYPE types[FLAG_COUNT];
    struct value values[FLAG_COUNT];
    for (size_t i = 0; i < FLAG_COUNT; i++)
        types[i] = flags[i].type;
    TRY(objects_read_all(token, key, types, FLAG_COUNT, values, err));

    for (size_t i = 0; i < FLAG_COUNT; i++) {
        bool is_right = values[i].len == sizeof(CK_BBOOL) && (values[i].at[0] != CK_FALSE) == flags[i].value;
        if (!is_right && !is_waived(token, &flags[i]))
            return err_set(err, ERR_KEYS, WHAT ": attribute %s must be %s", flags[i].name,
                           flags[i].value ? "TRUE" : "FALSE");
    }
    return 0;
}

static int decrypt(const struct partition *token, CK_OBJECT_HANDLE key, struct secret *seed, struct err *err)
{
    uint8_t iv[16] = {0}, wrapped[MLKEM_SEED_LEN];
    CK_MECHANISM m = {CKM_AES_CBC, iv, sizeof(iv)};
    CK_ULONG len = MLKEM_SEED_LEN;
    memcpy(wrapped, wrapped_seed, sizeof(wrapped));

    TRY(pkcs11_ok(token->call->C_DecryptInit(token->session, &m, key), err, WHAT ": C_DecryptInit"));
    CK_RV rv = token->call->C_Decrypt(token->session, wrapped, sizeof(wrapped), secret_write(seed), &len);
    TRY(pkcs11_ok(rv, err, WHAT ": C_Decrypt"));

    /* A module that has reconnected may have given the handle to another key. */
    if (len != MLKEM_SEED_LEN || !objects_has(token, key, CKA_LABEL, bytes_str(MLKEM_KEY_LABEL)))
        return err_set(err, ERR_TOKEN, WHAT ": C_Decrypt returned %lu bytes, or used another key", len);
    return 0;
}

static int unwrap(const struct partition *token, CK_OBJECT_HANDLE key, struct secret **ret_seed,
                  uint8_t ret_public[MLKEM_PUBLIC_LEN], struct err *err)
{
    TRY(check_flags(token, key, err));

    struct secret *seed = NULL;
    if (secret_new(MLKEM_SEED_LEN, &seed) != 0)
        return err_set(err, ERR_NOMEM, "out of locked memory");

    int rc = decrypt(token, key, seed, err);
    if (rc == 0)
        rc = mlkem_public(seed, ret_public, err);
    if (rc != 0) {
        secret_free(seed);
        return rc;
    }

    *ret_seed = seed;
    return 0;
}

int mlkem_key_load(const struct pkcs11 *p, struct secret **ret_seed, uint8_t ret_public[MLKEM_PUBLIC_LEN],
                   struct err *err)
{
    if (mlkem_require(NULL) != 0)
        return 0;

    CK_OBJECT_HANDLE key = CK_INVALID_HANDLE;
    TRY(find(&p->token[PKCS11_MAIN], &key, err));
    if (key == CK_INVALID_HANDLE)
        return 0;
    return unwrap(&p->token[PKCS11_MAIN], key, ret_seed, ret_public, err);
}

static int generate(const struct partition *token, CK_OBJECT_HANDLE *ret, struct err *err)
{
    struct template t = {.count = 0};
    CK_MECHANISM m = {CKM_AES_KEY_GEN, NULL, 0};
    add_name(&t);
    template_number(&t, CKA_KEY_TYPE, CKK_AES);
    template_number(&t, CKA_VALUE_LEN, KEY_LEN);

    for (size_t i = 0; i < FLAG_COUNT; i++)
        if (flags[i].is_written && (flags[i].value || !is_waived(token, &flags[i])))
            template_flag(&t, flags[i].type, flags[i].value);
    if ((token->accept & WAIVER_BIT(ALLOWED_MECHANISMS)) == 0)
        template_number(&t, CKA_ALLOWED_MECHANISMS, CKM_AES_CBC);
    if ((token->accept & WAIVER_BIT(MODIFIABLE)) == 0)
        template_flag(&t, CKA_MODIFIABLE, false); /* must come last for SoftHSM */

    return pkcs11_ok(token->call->C_GenerateKey(token->write_session, &m, t.at, t.count, ret), err,
                     WHAT ": C_GenerateKey");
}

/* A key that does not work is removed again, because workers would fail to load it. */
static int generate_and_test(const struct partition *token, struct err *err)
{
    CK_OBJECT_HANDLE key = CK_INVALID_HANDLE;
    TRY(generate(token, &key, err));

    struct secret *seed = NULL;
    uint8_t public[MLKEM_PUBLIC_LEN];
    int rc = unwrap(token, key, &seed, public, err);
    if (rc != 0)
        (void)token->call->C_DestroyObject(token->write_session, key);
    secret_free(seed);
    return rc;
}

int mlkem_key_create(const struct pkcs11 *p, bool *ret_is_new, struct err *err)
{
    const struct partition *token = &p->token[PKCS11_MAIN];
    CK_OBJECT_HANDLE key = CK_INVALID_HANDLE;
    TRY(find(token, &key, err));
    *ret_is_new = key == CK_INVALID_HANDLE;
    if (!*ret_is_new)
        return 0;

    int rc = generate_and_test(token, err);
    if (rc != 0)
        return err_wrap(err, rc, "post-quantum sealing needs a token that stores an AES-256 key for CBC");
    return 0;
}
