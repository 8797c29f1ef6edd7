/* feed_server: builds the pages of this node's feed, and keeps the requests that wait for a change. */
#include "node/sync/feed_server.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "node/documents/secret_listing.h"
#include "node/sync/feed_items.h"
#include "node/sync/reservation_copy.h"
#include <stdlib.h>
#include <string.h>

/* The roots, the newest lists of removals, the roster, the inventory and the status with their baselines, and the
 * policies that the status names. */
#define LISTS_MAX 32u
#define CURRENT_MAX (SHELF_ROOTS_UNPAGED + LISTS_MAX + 5u + SHELF_POLICIES_MAX)
#define DOCUMENTS_MAX (CURRENT_MAX + FEED_PAGE_DOCUMENTS)
#define ENTRIES_PER_TICK 16384u /* a few milliseconds on the loop; further requests wait for the next tick */
#define ENTRIES_PER_ANSWER 32u  /* what an empty answer counts as */

_Static_assert(DOCUMENTS_MAX <= 2048, "the limit of Feed.current");

struct feed_cursor {
    struct feed_position position;
    uint8_t digest[HASH_LEN];
};

struct waiter {
    struct feed_cursor cursor;
    bool wants_current;
    uint64_t until_ms; /* monotonic */
    caller_reply reply;
    void *arg;
    struct waiter *next;
};

struct feed_server {
    const struct papers *papers;
    bool is_stopped;
    struct waiter *waiters, **last; /* oldest first */
    size_t waiter_count;

    uint64_t changes; /* the node's count of changes when `newest` and the current documents were read, plus 1 */
    struct feed_cursor newest;
    size_t current_count;

    /* The answer that is being built. The current documents stay at the beginning of the first two arrays. */
    struct msg_document_version documents[DOCUMENTS_MAX];
    uint8_t hashes[DOCUMENTS_MAX][HASH_LEN];
    struct msg_secret_version envelopes[FEED_PAGE_ENVELOPES], records[FEED_PAGE_ENVELOPES];
    struct feed_row rows[FEED_PAGE_ENVELOPES];
    size_t document_count, envelope_count, record_count;
    bool has_more;
};

int feed_server_new(const struct papers *p, struct feed_server **ret)
{
    struct feed_server *f = calloc(1, sizeof(*f));
    if (f == NULL)
        return ERR_NOMEM;

    f->papers = p;
    f->last = &f->waiters;
    *ret = f;
    return 0;
}

void feed_server_free(struct feed_server *f)
{
    free(f);
}

/* ---- the current documents */

static void add_document(struct feed_server *f, enum document_type type, const char *name, uint64_t version,
                         const uint8_t hash[HASH_LEN])
{
    size_t i = f->document_count++;
    memcpy(f->hashes[i], hash, HASH_LEN);
    f->documents[i] = (struct msg_document_version){.type = bytes_str(document_type_name(type)),
                                                    .name = bytes_str(name),
                                                    .version = version,
                                                    .hash = BYTES_OF(f->hashes[i])};
}

static void add_current(struct feed_server *f, const struct document *d, const char *name)
{
    if (d != NULL && f->document_count < CURRENT_MAX)
        add_document(f, d->type, name, d->version, d->hash);
}

static void add_root(void *arg, struct document *d)
{
    add_current(arg, d, "");
}

/* The other node needs these before the rows that they decide about. It finds older ones among the rows. */
static void add_lists(struct feed_server *f)
{
    const struct shelf *shelf = f->papers->node->shelf;
    const struct document *root = shelf_root(shelf);
    const size_t end = f->document_count + LISTS_MAX;
    for (size_t i = root != NULL ? root->root.team_line_count : 0; i-- > 0 && f->document_count < end;)
        add_current(f, shelf_find_hash(shelf, DOCUMENT_REMOVAL, root->root.team_lines[i].list_hash), "");
}

static void add_with_baseline(struct feed_server *f, enum document_type type)
{
    const struct shelf *shelf = f->papers->node->shelf;
    const struct document *d = shelf_find(shelf, type, BYTES_NONE), *baseline = shelf_baseline(shelf, type);
    if (baseline != d)
        add_current(f, baseline, SHELF_BASELINE);
    add_current(f, d, "");
}

/* The status comes last, so that the other node has the documents that it names before it accepts it. */
static void list_current(struct feed_server *f)
{
    const struct shelf *shelf = f->papers->node->shelf;
    const struct document *status = shelf_status(shelf);

    f->document_count = 0;
    shelf_roots_each_of_tail(shelf, add_root, f);
    add_lists(f);
    add_with_baseline(f, DOCUMENT_ROSTER);
    add_with_baseline(f, DOCUMENT_INVENTORY);

    const size_t end = CURRENT_MAX - 2;
    if (status != NULL)
        for (size_t i = 0; i < status->status.document_count && f->document_count < end; i++)
            if (status->status.documents[i].type == DOCUMENT_POLICY)
                add_current(f, shelf_find_hash(shelf, DOCUMENT_POLICY, status->status.documents[i].hash), "");
    add_with_baseline(f, DOCUMENT_STATUS);

    f->current_count = f->document_count;
    sha256(BYTES(f->hashes, f->current_count * HASH_LEN), f->newest.digest);
}

/* A new root invalidates documents whose successors follow in the same batch. Other nodes get them together. */
static bool is_changing_keys(const struct feed_server *f)
{
    const struct shelf *shelf = f->papers->node->shelf;
    return f->papers->intakes != NULL &&
           (shelf_roster(shelf) == NULL || shelf_inventory(shelf) == NULL || shelf_status(shelf) == NULL);
}

static void refresh(struct feed_server *f)
{
    const struct node *n = f->papers->node;
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    uint64_t changes = n->counters.documents + f->papers->written_count + 1;
    if (changes == f->changes || (f->changes != 0 && is_changing_keys(f)))
        return;

    list_current(f);
    if (store_begin(n->store, false, &t, NULL) == 0 && feed_store_head(t, &f->newest.position) == 0)
        f->changes = changes;
}

/* ---- answering */

static bool on_row(void *arg, const struct feed_row *found)
{
    struct feed_server *f = arg;
    const size_t row_count = f->envelope_count + f->record_count;
    f->has_more = row_count == FEED_PAGE_ENVELOPES || f->document_count == f->current_count + FEED_PAGE_DOCUMENTS;
    if (f->has_more)
        return false;

    if (found->type == DOCUMENT_NONE) /* an envelope that is set aside */
        return true;
    if (!document_type_info(found->type)->is_of_secret) {
        add_document(f, found->type, FEED_STORED, found->version, found->hash);
        return true;
    }

    struct feed_row *row = &f->rows[row_count];
    *row = *found;
    struct msg_secret_version *entry =
        row->type == DOCUMENT_RECORD ? &f->records[f->record_count++] : &f->envelopes[f->envelope_count++];
    *entry = secret_listing_entry(row);
    return true;
}

static int read_page(struct feed_server *f, struct feed_position *at, struct err *err)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    f->document_count = f->current_count;
    f->envelope_count = f->record_count = 0;
    f->has_more = false;

    TRY(store_begin(f->papers->node->store, false, &t, err));
    int rc = feed_store_each(t, at, on_row, f);
    if (rc != 0)
        return err_set(err, rc, "the feed cannot be read: %s", err_advice_text(rc));
    return 0;
}

/* Returns the number of entries that it sent. */
static size_t answer(struct feed_server *f, const struct waiter *w)
{
    struct feed_position at = w->cursor.position;
    struct err err = {.code = 0};
    uint8_t cursor[8 + 2 * HASH_LEN];
    if (read_page(f, &at, &err) != 0) {
        w->reply(w->arg, NULL, &err);
        return 0;
    }

    u64be_put(at.number, cursor);
    memcpy(cursor + 8, at.chain, HASH_LEN);
    memcpy(cursor + 8 + HASH_LEN, f->newest.digest, HASH_LEN);

    bool knows_current = !w->wants_current && hash_equal(w->cursor.digest, f->newest.digest);
    size_t first = knows_current ? f->current_count : 0;
    const struct message m = {.type = MESSAGE_FEED,
                              .feed = {.current = {f->documents + first, f->document_count - first},
                                       .envelopes = {f->envelopes, f->envelope_count},
                                       .cursor = BYTES_OF(cursor),
                                       .has_more = f->has_more,
                                       .records = {f->records, f->record_count}}};
    w->reply(w->arg, &m, NULL);
    return m.feed.current.count + m.feed.envelopes.count + m.feed.records.count;
}

static bool is_due(const struct feed_server *f, const struct waiter *w)
{
    const struct feed_position *at = &w->cursor.position, *head = &f->newest.position;
    if (f->is_stopped || clock_monotonic_ms(&f->papers->node->clock) >= w->until_ms)
        return true;

    const bool is_at_head = at->number == head->number && hash_equal(at->chain, head->chain);
    return !is_at_head || !hash_equal(w->cursor.digest, f->newest.digest);
}

static struct feed_cursor parse_cursor(struct bytes text)
{
    struct feed_cursor cursor = {.position = {.number = 0}};
    struct cursor c = {text};
    if (text.len == 8 + 2 * HASH_LEN && cursor_u64be(&c, &cursor.position.number) == 0) {
        memcpy(cursor.position.chain, c.left.p, HASH_LEN);
        memcpy(cursor.digest, c.left.p + HASH_LEN, HASH_LEN);
    }
    return cursor;
}

void feed_server_answer(struct feed_server *f, const struct msg_feed_get *request, caller_reply reply, void *arg)
{
    if (request->reservations_after.len > 0) {
        reservation_copy_answer(f->papers->node, request->reservations_after, reply, arg);
        return;
    }

    uint64_t wait_ms = min_u64(request->wait_ms, FEED_WAIT_MAX_MS);
    const struct waiter w = {.cursor = parse_cursor(request->cursor),
                             .wants_current = wait_ms == 0,
                             .until_ms = clock_monotonic_ms(&f->papers->node->clock) + wait_ms,
                             .reply = reply,
                             .arg = arg};

    refresh(f);
    const bool must_answer_now = is_due(f, &w) || f->waiter_count == FEED_WAITERS_MAX;
    struct waiter *kept = must_answer_now ? NULL : malloc(sizeof(*kept));
    if (kept == NULL) {
        (void)answer(f, &w);
        return;
    }

    *kept = w;
    *f->last = kept;
    f->last = &kept->next;
    f->waiter_count++;
}

void feed_server_tick(struct feed_server *f)
{
    size_t entries = 0;
    if (f->waiters != NULL)
        refresh(f);
    for (struct waiter **place = &f->waiters; *place != NULL && (entries < ENTRIES_PER_TICK || f->is_stopped);) {
        struct waiter *w = *place;
        if (!is_due(f, w)) {
            place = &w->next;
            continue;
        }

        *place = w->next;
        if (w->next == NULL)
            f->last = place;
        f->waiter_count--;

        entries += ENTRIES_PER_ANSWER + answer(f, w);
        free(w);
    }
}

void feed_server_stop(struct feed_server *f)
{
    f->is_stopped = true;
    feed_server_tick(f);
}
