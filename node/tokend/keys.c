/* keys: creates, loads and rotates the node's own keys. keys_owner.c has the owners' keys. */
#include "node/tokend/keys.h"
#include "common/base/macros.h"
#include "node/tokend/key_pair.h"
#include "node/tokend/mlkem_key.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>

#define SET_MAX 9999u
#define SET_KEYS (KEY_PLACES - KEY_COUNT)
#define NAMESAKES_MAX (0x100 - KEY_PAIR_ID_FIRST) /* keys with one label, after interrupted replacements */

static struct key_pair set_pair(const struct pkcs11 *p, size_t key, const char *prefix, unsigned set)
{
    struct key_pair k = key_pair_of(p, key, prefix);
    k.set = key >= KEY_KEM && key <= KEY_PEER ? set : 0;
    if (k.set > 1)
        (void)snprintf(k.label, sizeof(k.label), "%s-%u", k.row->label, set);
    return k;
}

static size_t row_of(size_t key)
{
    return key < KEY_COUNT ? key : key - KEY_NEXT_KEM + KEY_KEM;
}

static struct key_pair loaded_pair(const struct pkcs11 *p, const struct keys *k, size_t key)
{
    return set_pair(p, row_of(key), k->prefix, k->set + (key >= KEY_COUNT));
}

static size_t places_used(const struct keys *k)
{
    return k->has_next ? KEY_PLACES : KEY_COUNT;
}

struct bytes keys_public(const struct keys *k, enum key key)
{
    return BYTES(k->public[key], key_rows[row_of(key)].public_len);
}

struct bytes keys_next_public(const struct keys *k)
{
    return k->has_next ? BYTES(&k->public[KEY_NEXT_KEM], (size_t)SET_KEYS * EC_POINT_LEN) : BYTES_NONE;
}

enum key keys_next(enum key key)
{
    assert(key >= KEY_KEM && key <= KEY_PEER);
    return (enum key)(key - KEY_KEM + KEY_NEXT_KEM);
}

enum key keys_newest(const struct keys *k, enum key key)
{
    return k->has_next ? keys_next(key) : key;
}

void keys_promote(struct keys *k)
{
    assert(k->has_next);
    for (enum key key = KEY_KEM; key <= KEY_PEER; key++) {
        k->private[key] = k->private[keys_next(key)];
        k->is_copy[key] = k->is_copy[keys_next(key)];
        memcpy(k->public[key], k -> public[keys_next(key)], EC_POINT_LEN);
    }

    k->set++;
    k->has_next = false;
}

bool keys_are_session_copies(const struct keys *k)
{
    for (size_t i = 0; i < places_used(k); i++)
        if (!k->is_copy[i])
            return false;
    return true;
}

/* ---- sets */

/* Returns the number of the set that has a key with this label, or 0. */
static unsigned set_of(const struct value *label, size_t key)
{
    char text[KEY_PAIR_LABEL_MAX];
    if (label->len >= sizeof(text) || memchr(label->at, 0, label->len) != NULL ||
        !key_pair_label_begins(label, key_rows[key].label))
        return 0;

    (void)snprintf(text, sizeof(text), "%.*s", (int)label->len, (const char *)label->at);
    const char *suffix = text + strlen(key_rows[key].label);
    if (suffix[0] == '\0')
        return 1;

    uint64_t set = 0;
    if (suffix[0] != '-' || text_u64(suffix + 1, "set", 2, SET_MAX, &set, NULL) != 0)
        return 0;
    return (unsigned)set;
}

static int has_private_key(const struct key_pair *k, bool *ret, struct err *err)
{
    CK_OBJECT_HANDLE at[2];
    CK_ULONG count = 0;
    TRY(key_pair_find_half(k, CKO_PRIVATE_KEY, at, &count, err));
    *ret = count > 0;
    return 0;
}

static int count_set(const struct pkcs11 *p, unsigned set, size_t *ret, struct err *err)
{
    *ret = 0;
    for (size_t key = KEY_KEM; key <= KEY_PEER; key++) {
        struct key_pair k = set_pair(p, key, "", set);
        bool exists = false;
        TRY(has_private_key(&k, &exists, err));
        *ret += exists;
    }
    return 0;
}

static int find_highest_set(const struct pkcs11 *p, unsigned *ret, struct err *err)
{
    struct template t = {.count = 0};
    CK_OBJECT_HANDLE at[KEY_PAIR_SHARED_MAX];
    CK_ULONG count = 0;
    template_number(&t, CKA_CLASS, CKO_PRIVATE_KEY);
    template_flag(&t, CKA_TOKEN, true);
    TRY(objects_find(&p->token[PKCS11_MAIN], &t, at, COUNT_OF(at), &count, err));

    *ret = 1;
    for (CK_ULONG i = 0; i < count; i++) {
        struct value label;
        TRY(objects_read(&p->token[PKCS11_MAIN], at[i], CKA_LABEL, &label, err));
        unsigned set = set_of(&label, KEY_SEAL);
        if (set > *ret)
            *ret = set;
    }
    return 0;
}

/* If no set is complete, loading the chosen one names the missing key. */
int keys_find_sets(const struct pkcs11 *p, struct keys *k, struct err *err)
{
    TRY(find_highest_set(p, &k->set, err));
    if (k->set == 1)
        return 0;

    size_t older = 0, newer = 0;
    TRY(count_set(p, k->set - 1, &older, err));
    TRY(count_set(p, k->set, &newer, err));
    k->has_next = older == SET_KEYS && newer == SET_KEYS;
    if (older == SET_KEYS)
        k->set--;
    return 0;
}

int keys_set_create(struct pkcs11 *p, unsigned set, bool *has_changed, struct err *err)
{
    if (set > SET_MAX)
        return err_set(err, ERR_FULL, "the keys have been rotated %u times, which is the maximum", SET_MAX - 1);

    size_t left = 0;
    if (set > 2)
        TRY(count_set(p, set - 2, &left, err));
    if (left > 0)
        return err_set(err, ERR_USAGE, "the destruction of the old keys was interrupted: run that command again first");

    for (size_t key = KEY_KEM; key <= KEY_PEER; key++) {
        struct key_pair k = set_pair(p, key, "", set);
        bool exists = false;
        TRY(has_private_key(&k, &exists, err));
        if (exists)
            continue;

        *has_changed = true;
        TRY(key_pair_remove_half(&k, CKO_PUBLIC_KEY, err));
        TRY(key_pair_create(p, &k, true, err));
    }
    return 0;
}

int keys_set_destroy(struct pkcs11 *p, unsigned set, bool *has_changed, struct err *err)
{
    size_t left = 0;
    TRY(count_set(p, set, &left, err));
    *has_changed |= left > 0;

    for (size_t key = KEY_KEM; key <= KEY_PEER; key++) {
        struct key_pair k = set_pair(p, key, "", set);
        TRY(key_pair_remove(&k, err));
    }

    TRY(count_set(p, set, &left, err));
    if (left > 0)
        return err_set(err, ERR_KEYS, "the token still lists keys that it was told to destroy");
    return 0;
}

/* ---- the first keys */

int keys_create(struct pkcs11 *p, struct err *err)
{
    struct keys found = {.set = 0};
    TRY(keys_check_no_foreign(p, err));
    TRY(keys_find_sets(p, &found, err));

    for (size_t i = 0; i < KEY_COUNT; i++) {
        struct key_pair k = set_pair(p, i, "", found.set);
        bool exists = false;
        TRY(has_private_key(&k, &exists, err));
        if (exists)
            continue;

        int rc = key_pair_create(p, &k, true, err);
        if (rc != 0)
            return err_wrap(err, rc, "the token cannot generate a key (run enfilade-tokend probe to see what works)");
    }
    return 0;
}

int keys_overwrite(struct pkcs11 *p, enum key key, struct err *err)
{
    struct key_pair k = key_pair_of(p, key, "");
    TRY(key_pair_remove(&k, err));
    return key_pair_create(p, &k, true, err);
}

/* ---- loading */

static int load_one(struct pkcs11 *p, size_t key, const struct successor *s, struct keys *keys,
                    struct unmet_rules *unmet, struct err *err)
{
    struct key_pair k = loaded_pair(p, keys, key);
    if (s != NULL && s->key == key)
        k.id = BYTES_OF(s->id);
    return key_pair_load(&k, &keys->private[key], &keys -> is_copy[key], keys -> public[key], unmet, err);
}

static enum pkcs11_token home(const struct pkcs11 *p, size_t key)
{
    return p->is_one_token ? PKCS11_MAIN : key_rows[row_of(key)].token;
}

/* A label can hold any bytes, so "kem" followed by a NUL is not "kem". */
static bool is_ours(const struct pkcs11 *p, enum pkcs11_token token, CK_OBJECT_CLASS class, const struct value *label)
{
    if (class == CKO_SECRET_KEY)
        return token == PKCS11_MAIN && objects_value_is(label, bytes_str(MLKEM_KEY_LABEL));

    for (size_t k = 0; k < KEY_COUNT; k++)
        if (home(p, k) == token && objects_value_is(label, bytes_str(key_rows[k].label)))
            return true;
    if (token != PKCS11_MAIN)
        return false;

    for (size_t k = KEY_KEM; k <= KEY_PEER; k++)
        if (set_of(label, k) > 0)
            return true;
    return key_pair_label_begins(label, KEYS_OWNER_PREFIX);
}

/* Refuses stored keys that are not this node's. Whoever uses them has the same PIN, and so could use the node's keys.
 * Other workers' session objects do not count. */
static int refuse_foreign(struct pkcs11 *p, enum pkcs11_token token, CK_OBJECT_CLASS class, struct err *err)
{
    struct template t = {.count = 0};
    template_number(&t, CKA_CLASS, class);
    template_flag(&t, CKA_TOKEN, true);
    CK_OBJECT_HANDLE at[KEY_PLACES + KEYS_OWNER_MAX * (1 + KEYS_RULES_MAX) + 1];
    CK_ULONG count = 0;
    TRY(objects_find(&p->token[token], &t, at, COUNT_OF(at), &count, err));

    for (CK_ULONG i = 0; i < count; i++) {
        struct value label;
        TRY(objects_read(&p->token[token], at[i], CKA_LABEL, &label, err));
        if (is_ours(p, token, class, &label))
            continue;

        for (size_t k = 0; k < label.len; k++)
            if (label.at[k] < 0x20 || label.at[k] > 0x7e)
                label.at[k] = '?';
        return err_set(err, ERR_KEYS,
                       "the %s token holds a %s key that does not belong to this node (label \"%.*s\"); if it is "
                       "shared on purpose, add %s: [OTHER_KEYS]",
                       token == PKCS11_MAIN ? "main" : "log", class == CKO_PRIVATE_KEY ? "private" : "secret",
                       (int)label.len, (const char *)label.at, key_pair_accept_field(token));
    }
    return 0;
}

int keys_check_no_foreign(struct pkcs11 *p, struct err *err)
{
    for (int token = 0; token < (p->is_one_token ? 1 : PKCS11_TOKEN_COUNT); token++) {
        if ((p->token[token].accept & WAIVER_BIT(OTHER_KEYS)) != 0)
            continue;
        TRY(refuse_foreign(p, (enum pkcs11_token)token, CKO_PRIVATE_KEY, err));
        TRY(refuse_foreign(p, (enum pkcs11_token)token, CKO_SECRET_KEY, err));
    }
    return 0;
}

static int list_class(struct pkcs11 *p, enum pkcs11_token token, CK_OBJECT_CLASS class, const char *prefix,
                      struct buf *out, struct err *err)
{
    struct template t = {.count = 0};
    template_number(&t, CKA_CLASS, class);
    template_flag(&t, CKA_TOKEN, true);
    CK_OBJECT_HANDLE at[KEY_PAIR_SHARED_MAX];
    CK_ULONG count = 0;
    TRY(objects_find(&p->token[token], &t, at, COUNT_OF(at), &count, err));

    for (CK_ULONG i = 0; i < count; i++) {
        struct value label;
        TRY(objects_read(&p->token[token], at[i], CKA_LABEL, &label, err));
        if (!is_ours(p, token, class, &label))
            continue;

        buf_str(out, prefix);
        buf_printable(out, BYTES(label.at, label.len));
        buf_str(out, "\n");
    }
    return 0;
}

int keys_list(struct pkcs11 *p, enum pkcs11_token token, const char *prefix, struct buf *out, struct err *err)
{
    TRY(list_class(p, token, CKO_PRIVATE_KEY, prefix, out, err));
    return list_class(p, token, CKO_SECRET_KEY, prefix, out, err);
}

int keys_exists(const struct pkcs11 *p, enum key key, bool *ret, struct err *err)
{
    const struct key_pair k = key_pair_of(p, key, "");
    return has_private_key(&k, ret, err);
}

int keys_load(struct pkcs11 *p, struct keys *ret, struct err *err)
{
    return keys_load_with(p, NULL, ret, err);
}

int keys_load_with(struct pkcs11 *p, const struct successor *s, struct keys *ret, struct err *err)
{
    struct keys k = {.prefix = ""};
    TRY(keys_check_no_foreign(p, err));
    TRY(keys_find_sets(p, &k, err));

    struct unmet_rules unmet[PKCS11_TOKEN_COUNT] = {{.set = 0}, {.set = 0}};
    for (size_t i = 0; i < places_used(&k); i++)
        TRY(load_one(p, i, s, &k, &unmet[home(p, i)], err));

    TRY(key_pair_refuse_unmet(&unmet[PKCS11_MAIN], PKCS11_MAIN, err));
    TRY(key_pair_refuse_unmet(&unmet[PKCS11_LOG], PKCS11_LOG, err));
    *ret = k;
    return 0;
}

int keys_find_identity(struct pkcs11 *p, struct keys *k, struct err *err)
{
    struct key_pair pair = key_pair_of(p, KEY_IDENTITY, "");
    return key_pair_find(&pair, CKO_PRIVATE_KEY, &k->private[KEY_IDENTITY], err);
}

bool keys_confirm(struct pkcs11 *p, const struct keys *k, enum key key)
{
    struct key_pair pair = loaded_pair(p, k, key);
    return k->is_copy[key] || objects_has(pair.token, k->private[key], CKA_LABEL, bytes_str(pair.label));
}

/* ---- successors */

static int choose_id(const struct key_pair *k, struct successor *s, struct err *err)
{
    for (unsigned i = 0; i < NAMESAKES_MAX; i++) {
        const uint8_t id[] = {(uint8_t)(s->key + 1), (uint8_t)(KEY_PAIR_ID_FIRST + i)};
        struct template t = {.count = 0};
        CK_OBJECT_HANDLE o = CK_INVALID_HANDLE;
        CK_ULONG count = 0;

        template_bytes(&t, CKA_ID, BYTES_OF(id));
        TRY(objects_find(k->token, &t, &o, 1, &count, err));
        if (count == 0) {
            memcpy(s->id, id, sizeof(id));
            return 0;
        }
    }
    return err_set(err, ERR_KEYS, "key %s: no CKA_ID is free; remove the unused keys with this label", k->label);
}

int keys_successor_create(struct pkcs11 *p, struct successor *s, struct keys *k, struct err *err)
{
    struct key_pair pair = key_pair_of(p, s->key, "");
    TRY(choose_id(&pair, s, err));
    pair.id = BYTES_OF(s->id);
    TRY(key_pair_create(p, &pair, true, err));

    struct unmet_rules unmet = {.set = 0};
    k->prefix = "";
    TRY(load_one(p, s->key, s, k, &unmet, err));
    return key_pair_refuse_unmet(&unmet, home(p, s->key), err);
}

static int remove_predecessors(const struct key_pair *k, CK_OBJECT_CLASS class, struct err *err)
{
    struct template t = {.count = 0};
    CK_OBJECT_HANDLE at[NAMESAKES_MAX + 1];
    CK_ULONG count = 0;
    template_number(&t, CKA_CLASS, class);
    template_bytes(&t, CKA_LABEL, bytes_str(k->label));
    TRY(objects_find(k->token, &t, at, COUNT_OF(at), &count, err));

    for (CK_ULONG i = 0; i < count; i++) {
        struct value id;
        TRY(objects_read(k->token, at[i], CKA_ID, &id, err));
        if (!objects_value_is(&id, k->id))
            TRY(key_pair_destroy_half(k, at[i], err));
    }
    return 0;
}

int keys_successor_finish(struct pkcs11 *p, const struct successor *s, bool works, struct err *err)
{
    struct key_pair pair = key_pair_of(p, s->key, "");
    pair.id = BYTES_OF(s->id);
    if (!works && s->id[0] == 0) /* no id was chosen, so no successor was created */
        return 0;
    if (!works)
        return key_pair_remove(&pair, err);

    TRY(remove_predecessors(&pair, CKO_PRIVATE_KEY, err));
    return remove_predecessors(&pair, CKO_PUBLIC_KEY, err);
}

/* ---- trials */

int keys_trial_create(struct pkcs11 *p, enum key key, bool is_stored, struct err *err)
{
    struct key_pair pair = key_pair_of(p, key, KEYS_TRIAL);
    TRY(key_pair_remove(&pair, err));
    return key_pair_create(p, &pair, is_stored, err);
}

int keys_trial_load(struct pkcs11 *p, enum key key, struct keys *k, struct err *err)
{
    struct unmet_rules unmet = {.set = 0};
    k->prefix = KEYS_TRIAL;
    TRY(load_one(p, key, NULL, k, &unmet, err));
    return key_pair_refuse_unmet(&unmet, PKCS11_MAIN, err);
}

int keys_trial_import(struct pkcs11 *p, enum key key, const struct key_import *from, bool is_stored, struct keys *k,
                      struct err *err)
{
    struct unmet_rules unmet = {.set = 0};
    struct key_pair pair = key_pair_of(p, key, KEYS_TRIAL);
    TRY(key_pair_remove(&pair, err));

    pair.is_imported = true;
    pair.id = bytes_str(pair.label);
    TRY(key_pair_import(&pair, from, is_stored, err));
    return key_pair_load(&pair, &k->private[key], &k -> is_copy[key], k -> public[key], &unmet, err);
}

int keys_trial_remove_all(struct pkcs11 *p, struct err *err)
{
    for (size_t i = 0; i < KEY_COUNT; i++) {
        struct key_pair pair = key_pair_of(p, i, KEYS_TRIAL);
        TRY(key_pair_remove(&pair, err));
    }
    return 0;
}
