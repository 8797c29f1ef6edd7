/* feed_items: checks the entries of a Feed, and compares them with the shelf and the store. */
#include "node/sync/feed_items.h"
#include "common/base/cleanup.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_team.h"
#include "node/documents/record_store.h"
#include <stdlib.h>
#include <string.h>

/* ---- reading */

static bool classify(const struct msg_document_version *entry, struct feed_item *ret)
{
    enum document_type type = document_type_from(entry->type);
    bool has_baselines = type == DOCUMENT_INVENTORY || type == DOCUMENT_STATUS;
    bool is_stored = document_type_info(type)->has_history;
    *ret = (struct feed_item){.row = {.type = type, .version = entry->version}};

    if (bytes_is(entry->name, SHELF_BASELINE)) {
        ret->kind = FEED_KIND_BASELINE;
        return has_baselines;
    }
    if (bytes_is(entry->name, FEED_STORED)) {
        ret->kind = FEED_KIND_STORED;
        return is_stored;
    }
    return entry->name.len == 0 && (has_baselines || is_stored);
}

static int add_documents(const struct msg_feed *feed, bool stored, struct feed_items *items)
{
    for (size_t i = 0; i < feed->current.count; i++) {
        struct feed_item item;
        if (feed->current.at[i].hash.len != HASH_LEN)
            return ERR_FORMAT;
        if (!classify(&feed->current.at[i], &item) || (item.kind == FEED_KIND_STORED) != stored)
            continue;

        memcpy(item.row.hash, feed->current.at[i].hash.p, HASH_LEN);
        items->at[items->count++] = item;
    }
    return 0;
}

static int add_secrets(enum document_type type, const struct msg_secret_version *entries, size_t count,
                       struct feed_items *items)
{
    for (size_t i = 0; i < count; i++) {
        const struct msg_secret_version *v = &entries[i];
        struct feed_item item = {.row = {.type = type, .version = v->generation, .origin = v->origin},
                                 .kind = FEED_KIND_STORED};
        if (v->hash.len != HASH_LEN || v->owner.len != ED25519_PUBLIC_LEN || v->id.len != ENVELOPE_ID_LEN ||
            (v->repairs.len != 0 && v->repairs.len != HASH_LEN))
            return ERR_FORMAT;

        if (v->repairs.len > 0 && type == DOCUMENT_ENVELOPE)
            memcpy(item.row.repairs, v->repairs.p, HASH_LEN);
        memcpy(item.row.hash, v->hash.p, HASH_LEN);
        memcpy(item.row.owner, v->owner.p, ED25519_PUBLIC_LEN);
        memcpy(item.row.id, v->id.p, ENVELOPE_ID_LEN);
        items->at[items->count++] = item;
    }
    return 0;
}

static int add_all(const struct msg_feed *feed, struct feed_items *items)
{
    TRY(add_documents(feed, false, items));
    items->current_count = items->count;

    TRY(add_documents(feed, true, items));
    TRY(add_secrets(DOCUMENT_RECORD, feed->records.at, feed->records.count, items));
    return add_secrets(DOCUMENT_ENVELOPE, feed->envelopes.at, feed->envelopes.count, items);
}

int feed_items_read(const struct msg_feed *feed, const struct shelf *shelf, struct feed_items *ret)
{
    const struct document *root = shelf_root(shelf);
    const size_t count = feed->current.count + feed->records.count + feed->envelopes.count;
    struct feed_items items = {.at = calloc(count + 1, sizeof(*items.at))};
    if (items.at == NULL)
        return ERR_NOMEM;

    int rc = add_all(feed, &items);
    if (rc != 0) {
        feed_items_done(&items);
        return rc;
    }

    size_t root_count = 0, newer_count = 0;
    for (size_t i = 0; i < items.current_count; i++) {
        if (items.at[i].row.type != DOCUMENT_ROOT)
            continue;
        root_count++;
        newer_count += root == NULL || items.at[i].row.version > root->version;
    }
    items.has_newer_root = newer_count > 0;
    items.lacks_root_pages = newer_count == root_count && root_count >= SHELF_ROOTS_RECENT;

    *ret = items;
    return 0;
}

void feed_items_done(struct feed_items *items)
{
    free(items->at);
    *items = (struct feed_items){.at = NULL};
}

/* ---- comparing */

/* Two nodes may keep different repair records with the same effect, so a delivered copy that was not refused counts
 * whatever its digest is. */
static enum feed_presence repairs_presence(const struct feed_item *item, const struct papers *p)
{
    const struct feed_row *row = &item->row;
    if (papers_has_repairs(p, row->hash, row->repairs))
        return FEED_PRESENT;

    const struct document *held = shelf_find_hash(p->node->shelf, row->type, row->hash);
    if (held != NULL && hash_equal(held->envelope.repairs.digest, row->repairs))
        return FEED_UNWRITTEN;
    if (!item->was_delivered || item->may_be_refused)
        return FEED_MISSING;
    if (held == NULL || papers_has_repairs(p, row->hash, held->envelope.repairs.digest))
        return FEED_PRESENT;
    return FEED_UNWRITTEN;
}

/* A root from before the first one cannot be verified here, and a newer one comes with the current documents. */
static bool is_pruned_root(const struct shelf *shelf, const struct feed_row *row)
{
    return shelf_roots_are_pruned(shelf) && row->version > shelf_roots_at(shelf, 0)->version &&
           row->version < shelf_root(shelf)->version && shelf_find_hash(shelf, DOCUMENT_ROOT, row->hash) == NULL;
}

/* Of two records with one number, the node has kept the right one once it has seen both. While the stored record
 * may be one that does not count, it makes no other unwanted. */
static bool is_unwanted(const struct feed_item *item, const struct papers *p)
{
    const struct node *n = p->node;
    const struct feed_row *row = &item->row;
    const bool is_undecided = papers_await_sweep(p) || shelf_team_next_missing(n->shelf, &(size_t){0}) != NULL;
    if (!document_type_info(row->type)->is_of_secret || (row->type == DOCUMENT_RECORD && is_undecided))
        return false;

    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    if (store_begin(n->store, false, &t, NULL) != 0)
        return false;

    const struct secret_version v = {row->version, row->origin != 0 ? row->origin : row->version};
    struct stored_state stored = {.deleted_below = 0};
    bool was_deleted = row->type == DOCUMENT_ENVELOPE && record_store_was_deleted(t, row->owner, row->id, v);
    bool has_state = row->type == DOCUMENT_RECORD && record_store_state(t, row->owner, row->id, &stored) == 0;

    if (!has_state)
        return was_deleted;
    return stored.state.number > row->version || (stored.state.number == row->version && item->was_delivered);
}

static enum feed_presence stored_presence(const struct feed_item *item, const struct papers *p)
{
    const struct shelf *shelf = p->node->shelf;
    const struct feed_row *row = &item->row;
    if (row->type == DOCUMENT_ROOT && !is_pruned_root(shelf, row))
        return FEED_PRESENT;
    if (papers_is_stored(p, row->type, row->hash))
        return feed_store_repairs(row).len > 0 ? repairs_presence(item, p) : FEED_PRESENT;
    if (shelf_find_hash(shelf, row->type, row->hash) != NULL)
        return FEED_UNWRITTEN;
    return is_unwanted(item, p) ? FEED_PRESENT : FEED_MISSING;
}

enum feed_presence feed_item_presence(const struct feed_item *item, const struct papers *p)
{
    const struct shelf *shelf = p->node->shelf;
    const struct feed_row *row = &item->row;
    if (item->kind == FEED_KIND_STORED)
        return stored_presence(item, p);

    if (row->type == DOCUMENT_POLICY || row->type == DOCUMENT_REMOVAL)
        return shelf_find_hash(shelf, row->type, row->hash) != NULL ? FEED_PRESENT : FEED_MISSING;

    const struct document *held =
        item->kind == FEED_KIND_BASELINE ? shelf_baseline(shelf, row->type) : shelf_find(shelf, row->type, BYTES_NONE);
    /* A different text with the same version counts as missing, so that the conflict is logged. */
    bool is_held = held != NULL && (held->version > row->version || hash_equal(held->hash, row->hash));
    return is_held ? FEED_PRESENT : FEED_MISSING;
}

bool feed_items_wants(const struct feed_items *items, size_t index, const struct papers *p)
{
    const struct feed_item *item = &items->at[index];
    if (item->was_delivered)
        return false;

    /* A new root can invalidate the signatures of what this node holds, and can restart the versions. */
    const bool depends_on_root = item->row.type != DOCUMENT_ROOT && item->row.type != DOCUMENT_REMOVAL;
    if (items->has_newer_root && item->kind != FEED_KIND_STORED && depends_on_root)
        return true;
    if (feed_item_presence(item, p) == FEED_MISSING)
        return true;

    const struct document *policy =
        item->row.type == DOCUMENT_POLICY ? shelf_find_hash(p->node->shelf, DOCUMENT_POLICY, item->row.hash) : NULL;
    if (policy == NULL)
        return false;

    /* A policy gets a new row when an owner objects to repairs, or when a further holder signs it. */
    const bool has_teams = shelf_root(p->node->shelf)->root.team_line_count > 0;
    const bool may_gain_lines = policy->policy.repair.is_allowed || has_teams;
    return policy_owners_lacks_signature(policy) || (may_gain_lines && item->kind == FEED_KIND_STORED);
}

bool feed_items_deliver(struct feed_items *items, size_t from, size_t to, struct bytes note)
{
    uint8_t hash[HASH_LEN];
    bool was_asked = false;
    if (note_hash(note, hash, NULL) != 0)
        return false;

    for (size_t i = from; i < to; i++) {
        struct feed_item *item = &items->at[i];
        if (item->was_asked && !item->was_delivered && hash_equal(item->row.hash, hash)) {
            item->was_delivered = true;
            was_asked = true;
        }
    }
    return was_asked;
}
