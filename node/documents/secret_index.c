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

/* A zero byte follows a name, or makes a position exclusive. */
#define KEY_AFTER(text) STORE_KEY(bytes_str(NAME_PREFIX), text, BYTES("", 1))
#define NAME_KEY(secret, name)                                                                                         \
    STORE_KEY(bytes_str(NAME_PREFIX), name, BYTES("", 1), BYTES_OF((secret)->owner), BYTES_OF((secret)->id))
_Static_assert(NAME_PREFIX_LEN + SECRET_INDEX_NAME_MAX + 1 <= STORE_JOINED_KEY_MAX, "every name and position fits");

int secret_index_put_name(struct store_txn *t, const struct feed_row *secret, struct bytes name, struct err *err)
{
    if (name.len == 0 || name.len > SECRET_NAME_MAX)
        return 0;

    return store_put(t, STORE_FEED, NAME_KEY(secret, name), bytes_str(""), false, err);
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

    return store_drop(t, STORE_FEED, NAME_KEY(secret, name));
}

int secret_index_next_name(struct store_txn *t, struct bytes prefix, struct secret_index_name *position)
{
    const struct bytes from = KEY_AFTER(BYTES(position->at, position->len));
    struct bytes found;
    if (position->len < prefix.len || !bytes_equal(BYTES(position->at, prefix.len), prefix))
        return ERR_NOT_FOUND;

    TRY(find_key(t, from, NAME_PREFIX_LEN + prefix.len, &found));
    const size_t len = found.len - NAME_PREFIX_LEN;
    if (len <= OWNER_AND_ID_LEN || len > sizeof(position->at))
        return ERR_STORAGE;

    memcpy(position->at, found.p + NAME_PREFIX_LEN, len);
    position->len = len;
    return 0;
}
