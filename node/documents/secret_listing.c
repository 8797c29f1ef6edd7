/* secret_listing: seeks once for each row of an answer, so its cost does not depend on the rows that it skips. */
#include "node/documents/secret_listing.h"
#include "common/base/macros.h"
#include "node/documents/record_store.h"
#include "node/documents/secret_index.h"
#include <string.h>

/* A chunk ends after every secret whose id is divisible by this. The ends therefore do not move when other secrets
 * come and go, and a change affects only one chunk. */
#define CHUNK_SECRETS 32u
#define ENOUGH_ROWS (SECRET_LISTING_PAGE * 3 / 4) /* after so many, a page in chunks ends together with a chunk */
#define OWNER_AND_ID_LEN (ED25519_PUBLIC_LEN + ENVELOPE_ID_LEN)

struct seek {
    const struct msg_secrets_get *request;
    struct secret_index_name name; /* with a prefix: that of the secret whose rows are being read */
    struct secret_index_key key;   /* The search starts after this key, and replaces it with the one that it finds. */
    size_t common_len;             /* All requested keys begin with this many bytes of it. */
    bool is_found, is_at_end;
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

static int seek_row(struct store_txn *t, struct seek *s)
{
    const struct secret_index_key from = s->key;
    s->is_found = false;
    return store_scan(t, STORE_FEED, BYTES_OF_VALUE(from), on_row, s);
}

/* Finds no row, without being at the end, if the next name belongs to another owner. */
static int next_row(struct store_txn *t, struct seek *s)
{
    const struct msg_secrets_get *request = s->request;
    TRY(seek_row(t, s));
    if (s->is_found)
        return 0;

    int rc = ERR_NOT_FOUND;
    if (request->prefix.len > 0)
        rc = secret_index_next_name(t, request->prefix, &s->name);
    s->is_at_end = rc == ERR_NOT_FOUND;
    if (rc != 0)
        return s->is_at_end ? 0 : rc;

    const uint8_t *owner = s->name.at + s->name.len - OWNER_AND_ID_LEN;
    const bool is_wanted = request->owner.len == 0 || bytes_equal(request->owner, BYTES(owner, ED25519_PUBLIC_LEN));
    memcpy(s->key.owner, owner, sizeof(s->key.owner));
    memcpy(s->key.id, owner + sizeof(s->key.owner), sizeof(s->key.id));
    memset(s->key.numbers, is_wanted ? 0 : 0xff, sizeof(s->key.numbers));
    return seek_row(t, s);
}

static struct secret_position position_of(const struct seek *s)
{
    const size_t name_len = s->request->prefix.len > 0 ? s->name.len - OWNER_AND_ID_LEN : 0;
    struct secret_position p = {.len = name_len + SECRET_LISTING_POSITION_LEN};
    memcpy(p.at, s->name.at, name_len);
    memcpy(p.at + name_len, (const uint8_t *)&s->key + sizeof(s->key.prefix), SECRET_LISTING_POSITION_LEN);
    return p;
}

static bool is_well_formed(const struct msg_secrets_get *request)
{
    const size_t name_max = request->prefix.len > 0 ? SECRET_NAME_MAX + 1 : 0, after_len = request->after.len;
    const bool has_owner = request->owner.len > 0;

    const bool is_owner_valid = !has_owner || request->owner.len == ED25519_PUBLIC_LEN;
    const bool is_id_valid =
        request->id.len == 0 || (has_owner && request->id.len == ENVELOPE_ID_LEN && request->prefix.len == 0);
    const bool is_after_valid = after_len == 0 || (after_len >= SECRET_LISTING_POSITION_LEN &&
                                                   after_len <= name_max + SECRET_LISTING_POSITION_LEN);
    return is_owner_valid && request->prefix.len <= SECRET_NAME_MAX && is_id_valid && is_after_valid;
}

static void start_at_name(struct seek *s)
{
    const struct msg_secrets_get *request = s->request;
    struct bytes from = request->prefix;
    if (request->after.len > 0)
        from = BYTES(request->after.p, request->after.len - sizeof(s->key.numbers));

    memcpy(s->name.at, from.p, from.len);
    s->name.len = from.len;

    s->common_len = offsetof(struct secret_index_key, numbers);
    if (request->after.len == 0 || (request->owner.len > 0 && !bytes_equal(request->owner, BYTES_OF(s->key.owner))))
        memset(s->key.numbers, 0xff, sizeof(s->key.numbers));
}

static int read_request(const struct msg_secrets_get *request, struct seek *ret)
{
    struct secret_index_key *k = &ret->key;
    if (!is_well_formed(request))
        return ERR_FORMAT;

    *ret = (struct seek){.request = request, .common_len = sizeof(k->prefix) + request->owner.len + request->id.len};
    memcpy(k->prefix, SECRET_INDEX_PREFIX, sizeof(k->prefix));
    if (request->after.len > 0)
        memcpy((uint8_t *)k + sizeof(k->prefix), request->after.p + request->after.len - SECRET_LISTING_POSITION_LEN,
               SECRET_LISTING_POSITION_LEN);

    if (request->prefix.len > 0)
        start_at_name(ret);
    else if (request->owner.len > 0)
        memcpy(k->owner, request->owner.p, sizeof(k->owner));
    if (request->id.len > 0)
        memcpy(k->id, request->id.p, sizeof(k->id));
    return 0;
}

struct msg_secret_version secret_listing_entry(const struct feed_row *row)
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
    page->versions[i] = secret_listing_entry(&page->rows[i]);
    page->versions[i].delete_ms = removals_delete_ms(t, &page->windows, found->hash);
}

static int add_record(struct store_txn *t, struct secret_page *page, const struct feed_row *found)
{
    struct stored_state stored;
    TRY(record_store_state(t, found->owner, found->id, &stored));

    size_t i = page->message.secrets.records.count++;
    page->record_rows[i] = *found;
    page->record_rows[i].version = stored.state.number;
    page->records[i] = secret_listing_entry(&page->record_rows[i]);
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

static int add_row(struct store_txn *t, const struct document *status, struct seek *s, struct secret_page *page)
{
    if (s->row.version == SECRET_INDEX_RECORD)
        return add_record(t, page, &s->row);
    if (s->request->all_versions == 0 && s->request->id.len == 0) {
        memset(s->key.numbers, 0xff, sizeof(s->key.numbers)); /* skip this secret's other versions */
        return add_current(t, status, page, &s->row);
    }

    if (s->request->all_versions != 0 || is_readable(t, status, &s->row))
        add_version(t, page, &s->row);
    return 0;
}

static bool ends_chunk(const struct secret_index_key *last, const struct secret_index_key *next)
{
    return last->id[ENVELOPE_ID_LEN - 1] % CHUNK_SECRETS == 0 &&
           memcmp(last, next, offsetof(struct secret_index_key, numbers)) != 0;
}

static void end_chunk(struct secret_page *page, const struct seek *last)
{
    page->chunks[page->chunk_count++] = (struct secret_chunk){.version_count = page->message.secrets.versions.count,
                                                              .record_count = page->message.secrets.records.count,
                                                              .last = position_of(last)};
}

static int list_layouts(struct store_txn *t, const struct msg_secrets_get *request, struct secret_page *page)
{
    struct layout_position *at = &page->last_layout;
    const bool has_other_filter = request->owner.len + request->id.len + request->prefix.len > 0;
    const bool is_after_valid = request->after.len == 0 || request->after.len == sizeof(*at);
    if (has_other_filter || request->in_chunks != 0 || !is_after_valid)
        return ERR_FORMAT;
    if (!envelope_store_is_indexed(t))
        return ERR_STORAGE;

    memset(at, 0, sizeof(*at));
    if (request->after.len > 0)
        memcpy(at, request->after.p, sizeof(*at));

    for (size_t i = 0; i < SECRET_LISTING_PAGE; i++) {
        const int rc = layout_index_next(t, request->policy, at, &page->rows[i]);
        if (rc != 0)
            return rc == ERR_NOT_FOUND ? 0 : rc;
        page->versions[page->message.secrets.versions.count++] = secret_listing_entry(&page->rows[i]);
    }
    page->message.secrets.next = BYTES(at, sizeof(*at));
    return 0;
}

int secret_listing_read(struct store_txn *t, const struct msg_secrets_get *request, const struct document *status,
                        bool (*is_stored)(struct store_txn *t, const uint8_t hash[HASH_LEN]), struct secret_page *ret)
{
    ret->message = (struct message){.type = MESSAGE_SECRETS,
                                    .secrets = {.versions = {.at = ret->versions}, .records = {.at = ret->records}}};
    ret->chunk_count = 0;
    if (request->layouts != 0)
        return list_layouts(t, request, ret);

    struct seek s;
    TRY(read_request(request, &s));

    struct seek last = s;
    size_t count = 0;
    for (; count < SECRET_LISTING_PAGE; count++, last = s) {
        TRY(next_row(t, &s));
        if (s.is_at_end)
            break;

        if (request->in_chunks != 0 && count > 0 && ends_chunk(&last.key, &s.key)) {
            if (count >= ENOUGH_ROWS || ret->chunk_count + 1 == SECRETS_CHUNKS_MAX)
                break;
            end_chunk(ret, &last);
        }

        if (s.is_found && (s.row.version == SECRET_INDEX_RECORD || is_stored(t, s.row.hash)))
            TRY(add_row(t, status, &s, ret));
    }

    if (count > 0)
        end_chunk(ret, &last);
    if (!s.is_at_end) {
        const struct secret_position *end = &ret->chunks[ret->chunk_count - 1].last;
        ret->message.secrets.next = BYTES(end->at, end->len);
    }
    return 0;
}
