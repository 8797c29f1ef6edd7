/* tpm_list: checks the lengths once, and then finds rows by their position. */
#include "common/walk/tpm_list.h"
#include <stdlib.h>
#include <string.h>

static int take_section(struct cursor *c, struct bytes *ret_bytes, struct bytes *ret_hash)
{
    uint64_t len = 0;
    TRY(cursor_u64be(c, &len));
    if (len > c->left.len)
        return ERR_FORMAT;

    TRY(cursor_take(c, (size_t)len, ret_bytes));
    return cursor_take(c, HASH_LEN, ret_hash);
}

/* The first section has the number 0. */
static int read_section(struct bytes file, unsigned number, struct bytes *ret)
{
    struct cursor c = {file};
    struct bytes magic, section, hash;
    if (cursor_take(&c, strlen(TPM_LIST_MAGIC), &magic) != 0 || !bytes_is(magic, TPM_LIST_MAGIC))
        return ERR_INTEGRITY;
    for (unsigned i = 0; i <= number; i++)
        if (take_section(&c, &section, &hash) != 0)
            return ERR_INTEGRITY;

    uint8_t found[HASH_LEN];
    sha256(section, found);
    if (!hash_equal(found, hash.p))
        return ERR_INTEGRITY;

    *ret = section;
    return 0;
}

static uint64_t policy_len(const struct tpm_list *l)
{
    return TPM_LIST_NAME_LEN + 1 + ((uint64_t)l->key_count + 7) / 8;
}

static int take_list(struct cursor *c, struct tpm_list *l)
{
    uint32_t root_len = 0;
    TRY(cursor_u64be(c, &l->made_ms));
    TRY(cursor_u64be(c, &l->status_version));
    TRY(cursor_u32be(c, &root_len));
    TRY(cursor_take(c, root_len, &l->root));
    TRY(cursor_u32be(c, &l->key_count));
    TRY(cursor_u32be(c, &l->policy_count));

    const uint64_t keys_len = (uint64_t)l->key_count * TPM_LIST_KEY_LEN, policies_len = l->policy_count * policy_len(l);
    if (keys_len + policies_len > c->left.len)
        return ERR_FORMAT;
    TRY(cursor_take(c, (size_t)keys_len, &l->keys));
    TRY(cursor_take(c, (size_t)policies_len, &l->policies));

    uint32_t rules_len = 0;
    l->has_rules = c->left.len > 0;
    if (l->has_rules)
        TRY(cursor_u32be(c, &rules_len));
    l->rules = c->left;
    return rules_len == c->left.len ? 0 : ERR_FORMAT;
}

int tpm_list_parse(struct bytes file, struct tpm_list *ret)
{
    struct cursor c;
    struct tpm_list l;
    TRY(read_section(file, 0, &c.left));
    if (take_list(&c, &l) != 0)
        return ERR_INTEGRITY;

    *ret = l;
    return 0;
}

int tpm_list_documents(struct bytes file, struct bytes *ret)
{
    return read_section(file, 1, ret);
}

struct bytes tpm_list_name_at(const uint8_t padded[TPM_LIST_NAME_LEN])
{
    return BYTES(padded, strnlen((const char *)padded, TPM_LIST_NAME_LEN));
}

struct tpm_list_policy tpm_list_policy_at(const struct tpm_list *l, size_t index)
{
    const size_t len = (size_t)policy_len(l);
    const uint8_t *row = l->policies.p + index * len, kind = row[TPM_LIST_NAME_LEN];
    return (struct tpm_list_policy){.name = tpm_list_name_at(row),
                                    .bits = BYTES(row + TPM_LIST_NAME_LEN + 1, len - TPM_LIST_NAME_LEN - 1),
                                    .kind = kind <= TPM_LIST_CHECKED ? (enum tpm_list_kind)kind : TPM_LIST_MISSING};
}

struct bytes tpm_list_key_at(const struct tpm_list *l, size_t index)
{
    return BYTES(l->keys.p + index * TPM_LIST_KEY_LEN, HASH_LEN);
}

struct bytes tpm_list_workload_at(const struct tpm_list *l, size_t index)
{
    return tpm_list_name_at(l->keys.p + index * TPM_LIST_KEY_LEN + HASH_LEN);
}

bool tpm_list_admits_at(const struct tpm_list_policy *p, size_t key_index)
{
    return key_index / 8 < p->bits.len && (p->bits.p[key_index / 8] >> key_index % 8 & 1) != 0;
}

struct tpm_list_policy tpm_list_find(const struct tpm_list *l, struct bytes policy_name)
{
    for (size_t i = 0; i < l->policy_count; i++) {
        const struct tpm_list_policy p = tpm_list_policy_at(l, i);
        if (bytes_equal(p.name, policy_name))
            return p;
    }
    return (struct tpm_list_policy){.kind = TPM_LIST_MISSING};
}

static int compare_hashes(const void *a, const void *b)
{
    return memcmp(a, b, HASH_LEN);
}

static const uint8_t *find_key(const struct tpm_list *l, const uint8_t key_hash[HASH_LEN])
{
    return bsearch(key_hash, l->keys.p, l->key_count, TPM_LIST_KEY_LEN, compare_hashes);
}

struct bytes tpm_list_workload_of(const struct tpm_list *l, const uint8_t key_hash[HASH_LEN])
{
    const uint8_t *found = find_key(l, key_hash);
    return found != NULL ? tpm_list_name_at(found + HASH_LEN) : BYTES_NONE;
}

bool tpm_list_admits(const struct tpm_list *l, const struct tpm_list_policy *p, const uint8_t key_hash[HASH_LEN])
{
    const uint8_t *found = find_key(l, key_hash);
    return found != NULL && tpm_list_admits_at(p, (size_t)(found - l->keys.p) / TPM_LIST_KEY_LEN);
}
