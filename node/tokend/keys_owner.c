/* keys_owner: labels and lists the keys that a token holds for owners, and the keys that stand for their rules. */
#include "common/base/macros.h"
#include "node/tokend/key_pair.h"
#include "node/tokend/keys.h"
#include <stdio.h>
#include <string.h>

#define OWNER_LABEL_ID_LEN 8 /* bytes of the id that its label repeats */
#define IMPORTED_SUFFIX "-i" /* some HSMs allow only 40 characters in a label */
#define RULE_PREFIX KEYS_OWNER_PREFIX "rule-"

/* ---- owners' keys */

static struct key_pair owner_pair(const struct pkcs11 *p, const struct owner_key *key)
{
    struct key_pair k = key_pair_of(p, key->use == KEY_USE_SIGN ? KEY_IDENTITY : KEY_KEM, "");
    char hex[2 * OWNER_LABEL_ID_LEN + 1];
    hex_encode(BYTES(key->id, OWNER_LABEL_ID_LEN), hex);

    const char *suffix = key->is_imported ? IMPORTED_SUFFIX : "";
    if (key->type == KEY_TYPE_P256)
        (void)snprintf(k.label, sizeof(k.label), KEYS_OWNER_PREFIX "%s-%s%s", context_use_name(key->use), hex, suffix);
    else
        (void)snprintf(k.label, sizeof(k.label), KEYS_OWNER_PREFIX "sign-%s-%s%s", key_type_name(key->type), hex,
                       suffix);

    if (key->type == KEY_TYPE_ED25519)
        k.mechanism = p->dialect.eddsa;
    k.type = key->type;
    k.is_imported = key->is_imported;
    k.id = BYTES_OF(key->id);
    return k;
}

/* Finds the use and the type that give this label. */
static bool find_use_and_type(struct pkcs11 *p, const struct value *id, const struct value *label,
                              struct owner_key *ret)
{
    const bool is_imported = memmem(label->at, label->len, IMPORTED_SUFFIX, strlen(IMPORTED_SUFFIX)) != NULL;
    for (enum key_use use = KEY_USE_SIGN; use <= KEY_USE_DECRYPT; use++) {
        *ret = (struct owner_key){.use = use, .is_imported = is_imported};
        memcpy(ret->id, id->at, HASH_LEN);
        for (; ret->type < KEY_TYPE_COUNT; ret->type++) {
            struct key_pair k = owner_pair(p, ret);
            if (objects_value_is(label, bytes_str(k.label)))
                return true;
        }
    }
    return false;
}

static int identify_owner_key(struct pkcs11 *p, CK_OBJECT_HANDLE o, const struct value *label, struct owner_key *ret,
                              struct err *err)
{
    struct value id;
    TRY(objects_read(&p->token[PKCS11_MAIN], o, CKA_ID, &id, err));

    if (id.len == HASH_LEN && find_use_and_type(p, &id, label, ret))
        return 0;
    return err_set(err, ERR_KEYS,
                   "the main token holds a key " KEYS_OWNER_PREFIX "... that `enfilade-tokend key` did not create");
}

int keys_owner_list(struct pkcs11 *p, struct owner_key ret[KEYS_OWNER_MAX], size_t *ret_count, struct err *err)
{
    struct template t = {.count = 0};
    CK_OBJECT_HANDLE at[KEY_PAIR_SHARED_MAX];
    CK_ULONG count = 0;
    template_number(&t, CKA_CLASS, CKO_PRIVATE_KEY);
    template_flag(&t, CKA_TOKEN, true);
    TRY(objects_find(&p->token[PKCS11_MAIN], &t, at, COUNT_OF(at), &count, err));

    *ret_count = 0;
    for (CK_ULONG i = 0; i < count; i++) {
        struct value label;
        TRY(objects_read(&p->token[PKCS11_MAIN], at[i], CKA_LABEL, &label, err));
        if (!key_pair_label_begins(&label, KEYS_OWNER_PREFIX) || key_pair_label_begins(&label, RULE_PREFIX))
            continue;

        if (*ret_count == KEYS_OWNER_MAX)
            return err_set(err, ERR_KEYS, "the main token holds more than %d owners' keys", KEYS_OWNER_MAX);
        TRY(identify_owner_key(p, at[i], &label, &ret[(*ret_count)++], err));
    }

    for (size_t i = 0; i < *ret_count; i++)
        TRY(keys_rules_read(p, &ret[i], err));
    return 0;
}

int keys_owner_create(struct pkcs11 *p, const struct owner_key *k, struct err *err)
{
    struct key_pair pair = owner_pair(p, k);
    TRY(key_pair_remove_half(&pair, CKO_PUBLIC_KEY, err)); /* what an interrupted removal left */
    return key_pair_create(p, &pair, true, err);
}

int keys_owner_import(struct pkcs11 *p, const struct owner_key *k, const struct key_import *from, struct err *err)
{
    const struct key_pair pair = owner_pair(p, k);
    return key_pair_import(&pair, from, true, err);
}

int keys_owner_remove(struct pkcs11 *p, const struct owner_key *k, struct err *err)
{
    for (unsigned i = 0; i < 2 * KEY_TYPE_COUNT; i++) {
        struct owner_key each = {.use = k->use, .type = i / 2, .is_imported = i % 2 == 1};
        memcpy(each.id, k->id, HASH_LEN);
        struct key_pair pair = owner_pair(p, &each);
        TRY(key_pair_remove(&pair, err));
    }
    return 0;
}

int keys_owner_load(struct pkcs11 *p, struct owner_key *k, struct err *err)
{
    struct key_pair pair = owner_pair(p, k);
    struct unmet_rules unmet = {.set = 0};
    TRY(key_pair_load(&pair, &k->private, &k->is_copy, k->public, &unmet, err));
    return key_pair_refuse_unmet(&unmet, PKCS11_MAIN, err);
}

int keys_owner_read_public(struct pkcs11 *p, struct owner_key *k, struct err *err)
{
    const struct key_pair pair = owner_pair(p, k);
    return key_pair_read_public(&pair, k->public, err);
}

void keys_owner_fingerprint(const struct owner_key *k, uint8_t ret[HASH_LEN])
{
    context_key_fingerprint(k->id, BYTES(k->public, key_type_public_len(k->type)), ret);
}

int keys_owner_exists(struct pkcs11 *p, const struct owner_key *k, bool *ret, struct err *err)
{
    struct key_pair pair = owner_pair(p, k);
    CK_OBJECT_HANDLE at[2];
    CK_ULONG count = 0;
    TRY(key_pair_find_half(&pair, CKO_PRIVATE_KEY, at, &count, err));
    *ret = count > 0;
    return 0;
}

bool keys_owner_confirm(struct pkcs11 *p, const struct owner_key *k)
{
    return k->is_copy || objects_has(&p->token[PKCS11_MAIN], k->private, CKA_ID, BYTES_OF(k->id));
}

/* ---- the rules of owners' keys */

static struct key_pair rule_pair(const struct pkcs11 *p, const struct owner_key *key, struct bytes rule)
{
    struct key_pair k = key_pair_of(p, KEY_IDENTITY, "");
    char hex[2 * OWNER_LABEL_ID_LEN + 1];
    hex_encode(BYTES(key->id, OWNER_LABEL_ID_LEN), hex);
    (void)snprintf(k.label, sizeof(k.label), RULE_PREFIX "%s", hex);
    k.id = rule;
    return k;
}

int keys_rules_read(struct pkcs11 *p, struct owner_key *k, struct err *err)
{
    struct key_pair pair = rule_pair(p, k, BYTES_NONE);
    struct template t = {.count = 0};
    CK_OBJECT_HANDLE at[KEYS_RULES_MAX + 1];
    CK_ULONG count = 0;
    template_number(&t, CKA_CLASS, CKO_PRIVATE_KEY);
    template_bytes(&t, CKA_LABEL, bytes_str(pair.label));
    TRY(objects_find(pair.token, &t, at, COUNT_OF(at), &count, err));

    for (CK_ULONG i = 0; i < count; i++) {
        struct value id;
        TRY(objects_read(pair.token, at[i], CKA_ID, &id, err));
        if (i == KEYS_RULES_MAX || id.len != HASH_LEN)
            return err_set(err, ERR_KEYS, "the main token holds a key %s that `enfilade-tokend key` did not create",
                           pair.label);
        memcpy(k->rules[i], id.at, HASH_LEN);
    }
    k->rule_count = count;
    return 0;
}

int keys_rule_create(struct pkcs11 *p, const struct owner_key *k, const uint8_t rule[HASH_LEN], struct err *err)
{
    struct key_pair pair = rule_pair(p, k, BYTES(rule, HASH_LEN));
    TRY(key_pair_remove_half(&pair, CKO_PUBLIC_KEY, err)); /* what an interrupted removal left */
    return key_pair_create(p, &pair, true, err);
}

int keys_rule_remove(struct pkcs11 *p, const struct owner_key *k, const uint8_t rule[HASH_LEN], struct err *err)
{
    struct key_pair pair = rule_pair(p, k, BYTES(rule, HASH_LEN));
    return key_pair_remove(&pair, err);
}
