/* layout_index: seeks once for each layout, so its cost does not depend on the number of envelopes. */
#include "node/documents/layout_index.h"
#include "common/base/macros.h"
#include "common/documents/envelope_layout.h"
#include "node/store/store_rows.h"
#include <string.h>

#define LAYOUT_PREFIX "layout/"
#define HASH_PREFIX "layout-of/"

struct layout_key { /* It has only byte arrays, so it is its own encoding. */
    uint8_t prefix[sizeof(LAYOUT_PREFIX) - 1];
    struct layout_position position;
    uint8_t hash[HASH_LEN];
};

static struct layout_key key_of(const uint8_t hash[HASH_LEN])
{
    struct layout_key k = {};
    memcpy(k.prefix, LAYOUT_PREFIX, sizeof(k.prefix));
    memcpy(k.hash, hash, HASH_LEN);
    return k;
}

static void set_policy(struct layout_position *p, struct bytes name)
{
    uint8_t hash[HASH_LEN];
    sha256(name, hash);
    memcpy(p->policy, hash, sizeof(p->policy));
}

int layout_index_find(struct store_txn *t, const uint8_t hash[HASH_LEN], struct layout_position *ret)
{
    struct bytes position;
    TRY(store_get(t, STORE_FEED, HASH_KEY(HASH_PREFIX, hash), &position));
    if (position.len != sizeof(*ret))
        return ERR_STORAGE;
    memcpy(ret, position.p, position.len);
    return 0;
}

int layout_index_delete(struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    struct layout_key key = key_of(hash);

    const int rc = layout_index_find(t, hash, &key.position);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;

    TRY(store_delete(t, STORE_FEED, BYTES_OF_VALUE(key)));
    return store_delete(t, STORE_FEED, HASH_KEY(HASH_PREFIX, hash));
}

int layout_index_put(struct store_txn *t, const struct document *envelope, struct err *err)
{
    struct layout_key key = key_of(envelope->hash);
    set_policy(&key.position, bytes_str(envelope->envelope.policy_name));
    TRY(envelope_layout_digest(envelope, key.position.layout));

    TRY(layout_index_delete(t, envelope->hash));
    TRY(store_put(t, STORE_FEED, BYTES_OF_VALUE(key), bytes_str(""), false, err));
    return store_put(t, STORE_FEED, HASH_KEY(HASH_PREFIX, envelope->hash), BYTES_OF_VALUE(key.position), false, err);
}

int layout_index_next(struct store_txn *t, struct bytes policy, struct layout_position *at, struct feed_row *ret)
{
    struct layout_key key = {.position = *at};
    size_t common_len = sizeof(key.prefix);
    memcpy(key.prefix, LAYOUT_PREFIX, sizeof(key.prefix));
    memset(key.hash, 0xff, HASH_LEN);
    if (policy.len > 0) {
        set_policy(&key.position, policy);
        common_len += sizeof(at->policy);
    }

    /* A store that release 0.4 or earlier has written to can have rows of deleted envelopes in this index. */
    int rc = ERR_NOT_FOUND;
    while (rc == ERR_NOT_FOUND) {
        uint8_t no_value = 0;
        TRY(feed_store_next_key(t, &key, sizeof(key), common_len, &no_value, 0));
        rc = feed_store_find(t, key.hash, ret);
    }

    *at = key.position;
    return rc;
}
