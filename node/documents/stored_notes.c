/* stored_notes: uses indexes for envelopes and policies, and scans the keys of rosters, which are few. */
#include "node/documents/stored_notes.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/document.h"
#include "node/documents/envelope_store.h"
#include "node/documents/feed_store.h"
#include "node/documents/record_store.h"
#include "node/documents/roster_history.h"
#include "node/store/store_rows.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PAST_ROOT_PREFIX "past-root/"
#define POLICY_NAME_PREFIX "policy-name/"

struct search {
    const char *prefix;
    struct bytes suffix, note;
};

static bool on_key(void *arg, struct bytes key, struct bytes value)
{
    struct search *s = arg;
    if (!bytes_start_with(key, s->prefix))
        return false;
    if (bytes_end_with(key, s->suffix))
        s->note = value;
    return s->note.len == 0;
}

int stored_notes_put_past_root(struct store_txn *t, const struct document *root, struct err *err)
{
    TRY(store_put(t, STORE_DOCUMENTS, HASH_KEY(PAST_ROOT_PREFIX, root->hash), root->note, false, err));
    return feed_store_add_document(t, root, err);
}

static int find_root(struct store_txn *t, const uint8_t hash[HASH_LEN], struct bytes *ret)
{
    struct feed_row row;
    char key[64];
    TRY(feed_store_find(t, hash, &row));
    if (row.type != DOCUMENT_ROOT)
        return ERR_NOT_FOUND;

    (void)snprintf(key, sizeof(key), STORED_ROOT_PREFIX "%020" PRIu64, row.version);
    int rc = store_get(t, STORE_DOCUMENTS, HASH_KEY(PAST_ROOT_PREFIX, hash), ret);
    return rc == ERR_NOT_FOUND ? store_get(t, STORE_DOCUMENTS, bytes_str(key), ret) : rc;
}

static int find_by_key(struct store_txn *t, const char *prefix, struct bytes suffix, struct bytes *ret)
{
    struct search s = {.prefix = prefix, .suffix = suffix};
    TRY(store_scan(t, STORE_DOCUMENTS, bytes_str(prefix), on_key, &s));
    *ret = s.note;
    return s.note.len > 0 ? 0 : ERR_NOT_FOUND;
}

int stored_notes_index_policy(struct store_txn *t, const struct document *policy, struct err *err)
{
    return store_put(t, STORE_FEED, HASH_KEY(POLICY_NAME_PREFIX, policy->hash), bytes_str(policy->name), false, err);
}

int stored_notes_unindex_policy(struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    return store_drop(t, STORE_FEED, HASH_KEY(POLICY_NAME_PREFIX, hash));
}

/* Earlier releases kept no index of names, so all keys are scanned for a policy that one of them has stored. */
static int find_policy(struct store_txn *t, const uint8_t hash[HASH_LEN], struct bytes *ret)
{
    struct feed_row row;
    TRY(feed_store_find(t, hash, &row));

    char prefix[sizeof(STORED_POLICY_PREFIX) + sizeof(name_text)] = STORED_POLICY_PREFIX;
    struct bytes name;
    if (store_get(t, STORE_FEED, HASH_KEY(POLICY_NAME_PREFIX, hash), &name) == 0 && name_ok(name))
        (void)snprintf(prefix, sizeof(prefix), STORED_POLICY_PREFIX "%.*s/", PRINTF_BYTES(name));

    return find_by_key(t, prefix, bytes_str(hex_text(BYTES(hash, HASH_LEN)).text), ret);
}

int stored_notes_find(struct store_txn *t, enum document_type type, const uint8_t hash[HASH_LEN], struct bytes *ret)
{
    switch (type) {
    case DOCUMENT_RECORD:
        return record_store_note(t, hash, ret);
    case DOCUMENT_ENVELOPE:
        return envelope_store_note(t, hash, ret);
    case DOCUMENT_ROOT:
        return find_root(t, hash, ret);
    case DOCUMENT_ROSTER:
        return find_by_key(t, ROSTER_HISTORY_PREFIX, BYTES(hash, HASH_LEN), ret);
    case DOCUMENT_POLICY:
        return find_policy(t, hash, ret);
    case DOCUMENT_REMOVAL:
        return find_by_key(t, "removal/", bytes_str(hex_text(BYTES(hash, HASH_LEN)).text), ret);
    case DOCUMENT_INVENTORY:
    case DOCUMENT_STATUS:
    case DOCUMENT_CHAIN:
    case DOCUMENT_APPROVAL:
    case DOCUMENT_NONE:
    case DOCUMENT_TYPE_COUNT:
        break;
    }
    return ERR_NOT_FOUND;
}

/* ---- damage */

int stored_notes_find_intact(struct store_txn *t, enum document_type type, const uint8_t hash[HASH_LEN],
                             struct bytes *ret)
{
    uint8_t actual[HASH_LEN];
    TRY(stored_notes_find(t, type, hash, ret));
    return note_hash(*ret, actual, NULL) == 0 && hash_equal(actual, hash) ? 0 : ERR_INTEGRITY;
}

bool stored_notes_is_damaged(struct bytes key, struct bytes value)
{
    uint8_t hash[HASH_LEN];
    if (bytes_start_with(key, "part/")) {
        sha256(value, hash);
        return !bytes_end_with(key, BYTES_OF(hash));
    }

    const uint8_t *slash = memchr(key.p, '/', key.len);
    const enum document_type type = document_type_from(BYTES(key.p, slash != NULL ? (size_t)(slash - key.p) : 0));
    const bool is_past = bytes_start_with(key, PAST_ROOT_PREFIX) || bytes_start_with(key, ROSTER_HISTORY_PREFIX);
    if (type == DOCUMENT_NONE && !is_past)
        return false;
    if (note_hash(value, hash, NULL) != 0)
        return true;
    if (is_past)
        return !bytes_end_with(key, BYTES_OF(hash));

    const bool names_hash = type == DOCUMENT_ENVELOPE || type == DOCUMENT_POLICY || type == DOCUMENT_REMOVAL;
    return names_hash && !bytes_end_with(key, bytes_str(hex_text(BYTES_OF(hash)).text));
}

/* ---- a store that an older release has written to */

struct unlisted {
    struct store_txn *txn;
    const char *prefix;
    struct buf rows; /* an array of struct feed_row */
};

static bool on_note(void *arg, struct bytes key, struct bytes value)
{
    struct unlisted *u = arg;
    struct feed_row row = {.type = DOCUMENT_NONE}, listed;
    struct document_claim claim;
    if (!bytes_start_with(key, u->prefix))
        return false;

    if (note_hash(value, row.hash, NULL) != 0)
        return true;
    if (feed_store_find(u->txn, row.hash, &listed) != ERR_NOT_FOUND || document_peek(value, &claim, NULL) != 0)
        return true;

    row.type = claim.type;
    row.version = claim.version;
    buf_put(&u->rows, BYTES_OF_VALUE(row));
    return buf_ok(&u->rows);
}

static int find_unlisted(struct store *s, struct unlisted *u, struct err *err)
{
    static const char *const prefixes[] = {STORED_POLICY_PREFIX, ROSTER_HISTORY_PREFIX, STORED_ROOT_PREFIX};
    TRY(store_begin(s, false, &u->txn, err));
    int rc = 0;
    for (size_t i = 0; i < COUNT_OF(prefixes) && rc == 0; i++) {
        u->prefix = prefixes[i];
        rc = store_scan(u->txn, STORE_DOCUMENTS, bytes_str(u->prefix), on_note, u);
    }
    store_abort(u->txn);
    return rc == 0 && !buf_ok(&u->rows) ? ERR_NOMEM : rc;
}

static int add_rows(struct store *s, struct bytes rows, struct err *err)
{
    struct store_txn *t = NULL;
    struct feed_row row;
    TRY(store_begin(s, true, &t, err));
    int rc = 0;
    for (size_t at = 0; at < rows.len && rc == 0; at += sizeof(row)) {
        memcpy(&row, rows.p + at, sizeof(row));
        rc = feed_store_add(t, &row, err);
    }

    return store_finish(t, rc, true, err);
}

int stored_notes_complete_feed(struct store *s, struct err *err)
{
    struct unlisted u = {.txn = NULL};
    buf_init(&u.rows, (size_t)64 * 1024 * 1024);
    int rc = find_unlisted(s, &u, err);
    if (rc == 0 && u.rows.len > 0)
        rc = add_rows(s, buf_view(&u.rows), err);
    buf_done(&u.rows);
    return rc;
}
