/* secret_index: encodes the keys, and adds and deletes rows. */
#include "node/documents/secret_index.h"
#include "common/base/macros.h"
#include "node/store/store_rows.h"
#include <string.h>

#define NAME_PREFIX "named/"
#define NAME_PREFIX_LEN (sizeof(NAME_PREFIX) - 1)
#define OWNER_AND_ID_LEN (ED25519_PUBLIC_LEN + ENVELOPE_ID_LEN)

static struct secret_index_key key_of(const struct feed_row *envelope, uint64_t issued_ms)
{
    struct secret_index_key k;
    memcpy(k.prefix, SECRET_INDEX_PREFIX, sizeof(k.prefix));
    memcpy(k.owner, envelope->owner, sizeof(k.owner));
    memcpy(k.id, envelope->id, sizeof(k.id));
    u64be_put(~envelope->version, k.numbers);
    u64be_put(~issued_ms, k.numbers + 8);
    return k;
}

int secret_index_put(struct store_txn *t, const struct feed_row *envelope, uint64_t issued_ms, struct err *err)
{
    struct secret_index_key k = key_of(envelope, issued_ms);
    return store_put(t, STORE_FEED, BYTES_OF_VALUE(k), BYTES_OF(envelope->hash), false, err);
}

int secret_index_put_record(struct store_txn *t, const struct feed_row *record, struct err *err)
{
    struct feed_row row = *record;
    row.version = SECRET_INDEX_RECORD;
    return secret_index_put(t, &row, UINT64_MAX - 1, err);
}

int secret_index_delete(struct store_txn *t, const struct feed_row *envelope, uint64_t issued_ms)
{
    struct secret_index_key k = key_of(envelope, issued_ms);
    return store_drop(t, STORE_FEED, BYTES_OF_VALUE(k));
}

int secret_index_delete_record(struct store_txn *t, const struct feed_row *record)
{
    struct feed_row row = *record;
    row.version = SECRET_INDEX_RECORD;
    return secret_index_delete(t, &row, UINT64_MAX - 1);
}

int secret_index_next(struct store_txn *t, struct secret_index_key *key, uint8_t ret_hash[HASH_LEN])
{
    memcpy(key->prefix, SECRET_INDEX_PREFIX, sizeof(key->prefix));
    return feed_store_next_key(t, key, sizeof(*key), sizeof(key->prefix), ret_hash, HASH_LEN);
}

bool secret_index_is_record(const struct secret_index_key *key)
{
    return bytes_is_zero(BYTES(key->numbers, sizeof(uint64_t)));
}

/* ---- names */

struct name_key {
    uint8_t at[NAME_PREFIX_LEN + SECRET_INDEX_NAME_MAX + 1];
    size_t len;
};

static void add_to_key(struct name_key *k, struct bytes part)
{
    if (part.len > 0)
        memcpy(k->at + k->len, part.p, part.len);
    k->len += part.len;
}

/* The key ends with a zero byte, which follows a name, or makes a position exclusive. */
static struct name_key key_after(struct bytes text)
{
    struct name_key k = {.len = 0};
    add_to_key(&k, bytes_str(NAME_PREFIX));
    add_to_key(&k, text);
    k.len++;
    return k;
}

static struct name_key name_key_of(const struct feed_row *secret, struct bytes name)
{
    struct name_key k = key_after(name);
    add_to_key(&k, BYTES_OF(secret->owner));
    add_to_key(&k, BYTES_OF(secret->id));
    return k;
}

int secret_index_put_name(struct store_txn *t, const struct feed_row *secret, struct bytes name, struct err *err)
{
    if (name.len == 0 || name.len > SECRET_NAME_MAX)
        return 0;

    const struct name_key k = name_key_of(secret, name);
    return store_put(t, STORE_FEED, BYTES(k.at, k.len), bytes_str(""), false, err);
}

/* Finds the first key at or after `from`. ERR_NOT_FOUND unless its first common_len bytes are those of `from`. */
static int find_key(struct store_txn *t, struct bytes from, size_t common_len, struct bytes *ret)
{
    struct bytes value;
    TRY(store_seek(t, STORE_FEED, from, ret, &value));
    return ret->len > common_len && memcmp(ret->p, from.p, common_len) == 0 ? 0 : ERR_NOT_FOUND;
}

int secret_index_delete_name(struct store_txn *t, const struct feed_row *secret, struct bytes name)
{
    const struct secret_index_key rows = key_of(secret, 0);
    const size_t common_len = offsetof(struct secret_index_key, numbers);
    struct bytes found;
    if (name.len == 0 || name.len > SECRET_NAME_MAX)
        return 0;

    int rc = find_key(t, BYTES(&rows, common_len), common_len, &found);
    if (rc != ERR_NOT_FOUND)
        return rc;

    const struct name_key k = name_key_of(secret, name);
    return store_drop(t, STORE_FEED, BYTES(k.at, k.len));
}

int secret_index_next_name(struct store_txn *t, struct bytes prefix, struct secret_index_name *position)
{
    const struct name_key from = key_after(BYTES(position->at, position->len));
    struct bytes found;
    if (position->len < prefix.len || !bytes_equal(BYTES(position->at, prefix.len), prefix))
        return ERR_NOT_FOUND;

    TRY(find_key(t, BYTES(from.at, from.len), NAME_PREFIX_LEN + prefix.len, &found));
    const size_t len = found.len - NAME_PREFIX_LEN;
    if (len <= OWNER_AND_ID_LEN || len > sizeof(position->at))
        return ERR_STORAGE;

    memcpy(position->at, found.p + NAME_PREFIX_LEN, len);
    position->len = len;
    return 0;
}
