/* secret_listing: seeks once for each row of an answer, so its cost does not depend on the rows that it skips. */
#include "node/documents/secret_listing.h"
#include "node/documents/record_store.h"
#include "node/documents/secret_index.h"
#include <string.h>

struct seek {
    struct secret_index_key key; /* The search starts after this key, and replaces it with the one that it finds. */
    size_t common_len;           /* All requested keys begin with this many bytes of it. */
    bool is_found;
    struct feed_row row;
};

static bool on_row(void *arg, struct bytes key, struct bytes value)
{
    struct seek *s = arg;
    if (key.len != sizeof(s->key) || value.len != HASH_LEN || memcmp(key.p, &s->key, s->common_len) != 0)
        return false;
    if (memcmp(key.p, &s->key, key.len) == 0)
        return true;
    memcpy(&s->key, key.p, key.len);
    struct cursor numbers = {BYTES_OF(s->key.numbers)};
    s->is_found = cursor_u64be(&numbers, &s->row.version) == 0;
    s->row.version = ~s->row.version;
    memcpy(s->row.owner, s->key.owner, ED25519_PUBLIC_LEN);
    memcpy(s->row.id, s->key.id, ENVELOPE_ID_LEN);
    memcpy(s->row.hash, value.p, HASH_LEN);
    return false;
}

static int read_request(const struct msg_secrets_get *request, struct seek *ret)
{
    struct secret_index_key *k = &ret->key;
    bool has_owner = request->owner.len > 0, has_id = request->id.len > 0;
    if ((has_owner && request->owner.len != sizeof(k->owner)) ||
        (has_id && (!has_owner || request->id.len != sizeof(k->id))) ||
        (request->after.len > 0 && request->after.len != SECRET_LISTING_POSITION_LEN))
        return ERR_FORMAT;
    *ret = (struct seek){.common_len = sizeof(k->prefix) + request->owner.len + request->id.len};
    memcpy(k->prefix, SECRET_INDEX_PREFIX, sizeof(k->prefix));
    if (request->after.len > 0)
        memcpy((uint8_t *)k + sizeof(k->prefix), request->after.p, request->after.len);
    if (has_owner)
        memcpy(k->owner, request->owner.p, sizeof(k->owner));
    if (has_id)
        memcpy(k->id, request->id.p, sizeof(k->id));
    return 0;
}

static struct msg_secret_version entry_of(const struct feed_row *row)
{
    return (struct msg_secret_version){.owner = BYTES_OF(row->owner),
                                       .id = BYTES_OF(row->id),
                                       .generation = row->version,
                                       .hash = BYTES_OF(row->hash),
                                       .repairs = feed_store_repairs(row),
                                       .origin = row->origin};
}

static void add_version(struct store_txn *t, struct secret_page *page, const struct feed_row *found)
{
    size_t i = page->message.secrets.versions.count++;
    page->rows[i] = *found;
    feed_store_complete_row(t, &page->rows[i]);
    page->versions[i] = entry_of(&page->rows[i]);
    page->versions[i].delete_ms = removals_delete_ms(t, &page->windows, found->hash);
}

static int add_record(struct store_txn *t, struct secret_page *page, const struct feed_row *found)
{
    struct stored_state stored;
    TRY(record_store_state(t, found->owner, found->id, &stored));
    size_t i = page->message.secrets.records.count++;
    page->record_rows[i] = *found;
    page->record_rows[i].version = stored.state.number;
    page->records[i] = entry_of(&page->record_rows[i]);
    return 0;
}

static int add_current(struct store_txn *t, const struct document *status, struct secret_page *page,
                       const struct feed_row *found)
{
    struct shelf_secret secret = {.issued_ms = 0};
    struct feed_row row = *found;
    TRY(secret_state_read(status, NULL, row.owner, row.id, &secret.state, NULL));
    TRY(record_store_read_secret(t, row.owner, row.id, &secret));
    row.version = secret.best.generation;
    memcpy(row.hash, secret.hash, HASH_LEN);
    if (shelf_secret_has_current(&secret))
        add_version(t, page, &row);
    return 0;
}

static bool is_readable(struct store_txn *t, const struct document *status, const struct feed_row *row)
{
    struct envelope_record c = {.generation = row->version, .origin = feed_store_origin(t, row->hash)};
    memcpy(c.owner, row->owner, sizeof(c.owner));
    memcpy(c.id, row->id, sizeof(c.id));
    return record_store_is_readable(t, status, &c);
}

int secret_listing_read(struct store_txn *t, const struct msg_secrets_get *request, const struct document *status,
                        bool (*is_stored)(struct store_txn *t, const uint8_t hash[HASH_LEN]), struct secret_page *ret)
{
    struct seek s;
    TRY(read_request(request, &s));
    ret->message = (struct message){.type = MESSAGE_SECRETS,
                                    .secrets = {.versions = {.at = ret->versions}, .records = {.at = ret->records}}};
    for (size_t i = 0; i < SECRET_LISTING_PAGE; i++) {
        struct secret_index_key from = s.key;
        s.is_found = false;
        TRY(store_scan(t, STORE_FEED, BYTES(&from, sizeof(from)), on_row, &s));
        if (!s.is_found)
            return 0;
        if (s.row.version == SECRET_INDEX_RECORD) {
            TRY(add_record(t, ret, &s.row));
        } else if (!is_stored(t, s.row.hash)) {
            continue;
        } else if (request->all_versions == 0 && request->id.len == 0) {
            TRY(add_current(t, status, ret, &s.row));
            memset(s.key.numbers, 0xff, sizeof(s.key.numbers)); /* skip this secret's other versions */
        } else if (request->all_versions != 0 || is_readable(t, status, &s.row)) {
            add_version(t, ret, &s.row);
        }
    }
    memcpy(ret->next, (const uint8_t *)&s.key + sizeof(s.key.prefix), sizeof(ret->next));
    ret->message.secrets.next = BYTES_OF(ret->next);
    return 0;
}
