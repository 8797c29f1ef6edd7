/* roster_history: rows in the table of documents, sorted by the time of issue. */
#include "node/documents/roster_history.h"
#include "common/base/cleanup.h"
#include "node/base/node.h"
#include "node/documents/feed_store.h"
#include <string.h>

#define PREFIX ROSTER_HISTORY_PREFIX
#define PREFIX_LEN (sizeof(PREFIX) - 1)
#define KEY_LEN (PREFIX_LEN + 8 + HASH_LEN)

struct scan {
    bool (*visit)(void *arg, struct bytes note); /* NULL: the rows are only counted */
    void *arg;
    size_t count;
    uint8_t oldest[KEY_LEN];
};

static bool on_row(void *arg, struct bytes key, struct bytes value)
{
    struct scan *s = arg;
    if (key.len != KEY_LEN || memcmp(key.p, PREFIX, PREFIX_LEN) != 0)
        return false;

    if (s->count == 0)
        memcpy(s->oldest, key.p, KEY_LEN);
    s->count++;
    return s->visit == NULL || s->visit(s->arg, value);
}

int roster_history_each(struct store_txn *t, bool (*visit)(void *arg, struct bytes note), void *arg)
{
    struct scan s = {.visit = visit, .arg = arg};
    return store_scan(t, STORE_DOCUMENTS, bytes_str(PREFIX), on_row, &s);
}

int roster_history_read(void *node, past_roster_visit visit, void *arg)
{
    const struct node *n = node;
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    TRY(store_begin(n->store, false, &t, NULL));
    return roster_history_each(t, visit, arg);
}

static int put(struct store_txn *t, const struct document *roster, struct bytes note, struct err *err)
{
    uint8_t key[KEY_LEN];
    struct scan s = {.count = 0};

    memcpy(key, PREFIX, PREFIX_LEN);
    u64be_put(roster->issued_ms, key + PREFIX_LEN);
    memcpy(key + PREFIX_LEN + 8, roster->hash, HASH_LEN);
    TRY(store_put(t, STORE_DOCUMENTS, BYTES_OF(key), note, false, err));

    /* If the history is now too long, delete the oldest roster. */
    TRY(store_scan(t, STORE_DOCUMENTS, bytes_str(PREFIX), on_row, &s));
    TRY(feed_store_add_document(t, roster, err));
    if (s.count <= ROSTER_HISTORY_MAX)
        return 0;
    TRY(feed_store_delete(t, s.oldest + PREFIX_LEN + 8));
    return store_delete(t, STORE_DOCUMENTS, BYTES_OF(s.oldest));
}

int roster_history_add_past(struct store_txn *t, const struct document *roster, struct err *err)
{
    struct scan s = {.count = 0};
    TRY(store_scan(t, STORE_DOCUMENTS, bytes_str(PREFIX), on_row, &s));

    if (s.count >= ROSTER_HISTORY_MAX)
        return 0;
    return put(t, roster, roster->note, err);
}

/* A damaged roster is skipped, so that it cannot prevent its successor from being stored. */
static int put_replaced(struct store_txn *t, struct bytes stored, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *roster = NULL;
    struct bytes text;
    if (note_text(stored, &text, NULL) != 0 || document_parse(text, "store", &roster, NULL) != 0)
        return 0;

    CLEANUP(buf_done) struct buf note;
    buf_init(&note, NOTE_MAX);
    buf_put(&note, stored); /* copied, because the first write invalidates the view */
    if (!buf_ok(&note))
        return ERR_NOMEM;
    return put(t, roster, buf_view(&note), err);
}

static bool is_other(void *stored, struct bytes note)
{
    struct bytes *wanted = stored;
    if (bytes_equal(note, *wanted))
        *wanted = BYTES_NONE;
    return wanted->len > 0;
}

int roster_history_put(struct store_txn *t, struct bytes key, const struct document *roster, struct err *err)
{
    struct bytes replaced = BYTES_NONE;
    if (store_get(t, STORE_DOCUMENTS, key, &replaced) == 0)
        TRY(roster_history_each(t, is_other, &replaced)); /* empties `replaced` if the history has it already */
    if (replaced.len > 0)
        TRY(put_replaced(t, replaced, err));

    return put(t, roster, roster->note, err);
}
