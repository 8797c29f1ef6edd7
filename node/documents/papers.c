/* papers: loading, accepting and persisting documents. */
#include "node/documents/papers.h"
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/shelf_roots.h"
#include "node/documents/entry_details.h"
#include "node/documents/envelope_store.h"
#include "node/documents/feed_store.h"
#include "node/documents/fence.h"
#include "node/documents/lazy_load.h"
#include "node/documents/notes.h"
#include "node/documents/record_store.h"
#include "node/documents/removals.h"
#include "node/documents/roster_history.h"
#include "node/documents/set_aside.h"
#include "node/documents/stored_notes.h"
#include "node/documents/stored_parts.h"
#include "node/store/store_rows.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct paper { /* one accepted document on its way to the disk */
    struct log_append append;
    struct worker_job job; /* role config: no log */
    struct papers *owner;
    struct document *document;
    bool is_held, is_baseline; /* it is on the shelf; as a baseline (shelf_baseline), too */
    bool mends_parts;
    uint64_t now_ms;    /* when a recovery window would begin */
    struct paper *next; /* role config: in the same transaction */
    struct err err;
};

static bool is_trust(enum document_type type)
{
    return type == DOCUMENT_ROOT || type == DOCUMENT_ROSTER;
}

/* ---- to the disk */

static bool is_kept_by_hash(enum document_type type)
{
    switch (type) {
    case DOCUMENT_ENVELOPE:
    case DOCUMENT_POLICY:
    case DOCUMENT_CHAIN:
    case DOCUMENT_REMOVAL:
        return true;
    case DOCUMENT_ROOT:
    case DOCUMENT_ROSTER:
    case DOCUMENT_INVENTORY:
    case DOCUMENT_STATUS:
    case DOCUMENT_RECORD:
    case DOCUMENT_APPROVAL:
    case DOCUMENT_NONE:
    case DOCUMENT_TYPE_COUNT:
        break;
    }
    return false;
}

/* Documents of most types have one key, so a newer one replaces the older. Every root is kept, in order, because each
 * is verified by the one before it. Envelopes, policies, removals and chains are kept side by side, by their hash. */
static void put_key(struct buf *key, enum document_type type, const char *name, uint64_t version,
                    const uint8_t hash[HASH_LEN])
{
    buf_init(key, 256);
    buf_printf(key, "%s/%s", document_type_name(type), name);
    if (type == DOCUMENT_ROOT)
        buf_printf(key, "%020llu", (unsigned long long)version);
    if (is_kept_by_hash(type)) {
        buf_str(key, "/");
        buf_hex(key, BYTES(hash, HASH_LEN));
    }
}

/* A root or roster that is not on the shelf. */
static bool is_past(const struct paper *p)
{
    return is_trust(p->document->type) && !p->is_held;
}

/* A baseline has a row of its own beside the newest document, such as "status/step". */
static int put_note(struct store_txn *t, const struct paper *p, struct err *err)
{
    const struct document *d = p->document;
    CLEANUP(buf_done) struct buf key;
    put_key(&key, d->type, d->name, d->version, d->hash);
    if (!buf_ok(&key))
        return ERR_NOMEM;

    if (d->type == DOCUMENT_ROSTER)
        TRY(roster_history_put(t, buf_view(&key), d, err));
    if (d->type == DOCUMENT_POLICY)
        TRY(stored_notes_index_policy(t, d, err));
    if (p->is_held)
        TRY(store_put(t, STORE_DOCUMENTS, buf_view(&key), d->note, false, err));

    /* A policy is listed again when it has only gained a signature. roster_history_put has listed a roster. */
    if (document_type_info(d->type)->has_history && d->type != DOCUMENT_ROSTER)
        TRY(feed_store_add_document(t, d, err));
    if (!p->is_baseline)
        return 0;

    buf_str(&key, "step");
    if (!buf_ok(&key))
        return ERR_NOMEM;
    return store_put(t, STORE_DOCUMENTS, buf_view(&key), d->note, false, err);
}

static int put_document(struct store_txn *t, const struct paper *p, struct err *err)
{
    const struct document *d = p->document;
    if (d->type == DOCUMENT_ENVELOPE) {
        if (!set_aside_has_generation(t, d))
            TRY(fence_note_arrival(t, d, err));
        TRY(set_aside_settle(t, d, err));
        TRY(envelope_store_put(t, d, err));
        return removals_apply_envelope(t, d, p->now_ms, err);
    }
    if (d->type == DOCUMENT_RECORD) {
        TRY(record_store_remember(t, d, err));
        TRY(set_aside_settle(t, d, err));
        TRY(record_store_put(t, d, err));
        return removals_apply_record(t, d, p->now_ms, err);
    }
    if (is_past(p) && d->type == DOCUMENT_ROOT)
        return stored_notes_put_past_root(t, d, err);
    if (is_past(p))
        return roster_history_add_past(t, d, err);

    TRY(put_note(t, p, err));
    if (p->is_held)
        TRY(stored_parts_put(t, d, false, p->mends_parts, err));
    if (p->is_baseline)
        TRY(stored_parts_put(t, d, true, p->mends_parts && !p->is_held, err));
    return 0;
}

static int delete_document(struct store_txn *t, const struct note_item *item)
{
    CLEANUP(buf_done) struct buf key;
    put_key(&key, item->claim.type, item->claim.name, item->claim.version, item->hash);
    if (!buf_ok(&key))
        return ERR_NOMEM;

    TRY(store_drop(t, STORE_DOCUMENTS, buf_view(&key)));
    TRY(stored_notes_unindex_policy(t, item->hash));
    return feed_store_delete(t, item->hash);
}

/* The shelf evicts only what is written, so an envelope that is not there has all its accepted records on disk. */
static bool is_envelope_written(struct store_txn *t, const struct note_item *item, const struct document *held)
{
    struct bytes stored;
    if (held == NULL || held->envelope.repairs.count == 0)
        return envelope_store_has(t, item->hash);
    return envelope_store_note(t, item->hash, &stored) == 0 && bytes_equal(stored, held->note);
}

static bool is_note_written(struct store_txn *t, const struct note_item *item, const struct document *held)
{
    CLEANUP(buf_done) struct buf key;
    put_key(&key, item->claim.type, item->claim.name, item->claim.version, item->hash);

    struct bytes stored;
    return buf_ok(&key) && store_get(t, STORE_DOCUMENTS, buf_view(&key), &stored) == 0 &&
           bytes_equal(stored, held != NULL ? held->note : item->text);
}

bool papers_is_written(const struct papers *p, const struct note_item *item)
{
    const struct node *n = p->node;
    const struct document *d = shelf_find_hash(n->shelf, item->claim.type, item->hash);

    if (d != NULL && hash_equal(d->hash, n->config->root_hash))
        return true; /* the pinned root is in the configuration */
    if (item->claim.type == DOCUMENT_ROOT || item->claim.type == DOCUMENT_RECORD)
        return papers_is_stored(p, item->claim.type, item->hash);

    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    if (store_begin(n->store, false, &t, NULL) != 0)
        return false;
    return item->claim.type == DOCUMENT_ENVELOPE ? is_envelope_written(t, item, d) : is_note_written(t, item, d);
}

static void add_unwritten(struct papers *p, struct document *d)
{
    if (p->unwritten_count < PAPERS_UNWRITTEN_MAX)
        p->unwritten[p->unwritten_count++] = document_ref(d);
}

/* If the document was not written, papers_flush tries again. */
static void paper_done(struct paper *p, bool written)
{
    p->owner->writing--;
    p->owner->written_count += written;
    if (written && p->mends_parts && p->is_held)
        p->owner->damaged_parts &= ~(1u << p->document->type);

    if (!written)
        add_unwritten(p->owner, p->document);
    document_unref(p->document);
    free(p);
}

static int with_entry(struct log_append *a, struct store_txn *t, uint64_t entry_index,
                      [[maybe_unused]] uint64_t time_ms, struct err *err)
{
    struct paper *p = a->arg;
    TRY(entry_details_put_document(t, entry_index, p->document, err));
    return put_document(t, p, err);
}

static void on_appended(struct log_append *a, const struct err *err)
{
    if (err != NULL && err->code != ERR_TOKEN)
        log_warn("an accepted document could not be stored yet: %s", err->text);
    paper_done(a->arg, err == NULL || err->code == ERR_TOKEN); /* ERR_TOKEN: durable, the signature follows */
}

static void put_run(struct worker_job *job)
{
    struct paper *p = (struct paper *)((char *)job - offsetof(struct paper, job));
    struct store_txn *t = NULL;
    if (store_begin(p->owner->node->store, true, &t, &p->err) != 0)
        return;

    int rc = 0;
    for (const struct paper *each = p; each != NULL && rc == 0; each = each->next)
        rc = put_document(t, each, &p->err);
    rc = store_finish(t, rc, true, &p->err);
    (void)err_complete(&p->err, rc);
}

static void group_done(struct paper *first, bool written)
{
    for (struct paper *p = first, *next; p != NULL; p = next) {
        next = p->next;
        paper_done(p, written);
    }
}

static void put_done(struct worker_job *job, bool cancelled)
{
    struct paper *p = (struct paper *)((char *)job - offsetof(struct paper, job));
    if (p->err.code != 0)
        log_warn("an accepted document could not be stored yet: %s", p->err.text);
    group_done(p, !cancelled && p->err.code == 0);
}

/* This check keeps a document that was replaced meanwhile from overwriting its successor. It compares the notes, which
 * effective envelopes share if they differ only because of the roster or the status. */
static bool is_on_shelf(const struct node *n, const struct document *d)
{
    const struct document *held = shelf_find_hash(n->shelf, d->type, d->hash);
    return held != NULL && held->note.p == d->note.p;
}

/* A clock that is behind would otherwise shorten a recovery window. */
static uint64_t not_before_status(const struct node *n)
{
    const struct document *status = shelf_last_status(n->shelf);
    uint64_t now_ms = node_believed_ms(n);
    return status != NULL ? max_u64(status->issued_ms, now_ms) : now_ms;
}

/* On a node without a log, the document is added to the group, which is written in one transaction. So is a past root
 * or roster, which gets no entry in the log. */
static void write_one(struct papers *owner, struct document *d, struct paper **group)
{
    const struct node *n = owner->node;
    struct paper *p = calloc(1, sizeof(*p));
    if (p == NULL) {
        add_unwritten(owner, d);
        return;
    }

    p->owner = owner;
    p->document = document_ref(d);
    p->is_held = is_on_shelf(n, d);
    p->is_baseline = shelf_baseline(n->shelf, d->type) == d;
    p->now_ms = not_before_status(n);
    p->mends_parts = (owner->damaged_parts & 1u << d->type) != 0;
    p->append = (struct log_append){.entry = {.type = ENTRY_DOCUMENT, .document_hash = BYTES_OF(p->document->hash)},
                                    .with = with_entry,
                                    .done = on_appended,
                                    .arg = p};
    p->job = (struct worker_job){.run = put_run, .done = put_done};

    owner->writing++;
    if (!n->config->hsm || is_past(p)) {
        while (*group != NULL) /* in order, because a record is ignored after a newer one */
            group = &(*group)->next;
        *group = p;
    } else if (node_log_append(n->log, &p->append) != 0)
        paper_done(p, false);
}

void papers_flush(struct papers *p)
{
    const struct node *n = p->node;
    size_t count = p->unwritten_count;
    struct paper *group = NULL;
    if ((n->config->hsm && n->log == NULL) || count == 0)
        return;

    p->unwritten_count = 0;
    for (size_t i = 0; i < count; i++) { /* one that fails at once is added again, at an index up to i */
        struct document *d = p->unwritten[i];
        if (is_on_shelf(n, d) || shelf_baseline(n->shelf, d->type) == d || is_trust(d->type))
            write_one(p, d, &group);
        document_unref(d);
    }

    if (group != NULL && worker_submit(n->store_thread, &group->job) != 0)
        group_done(group, false);
}

void papers_keep_past(struct papers *p, struct document *d)
{
    add_unwritten(p, d);
}

void papers_forget(struct papers *p)
{
    for (size_t i = 0; i < p->unwritten_count; i++)
        document_unref(p->unwritten[i]);
    p->unwritten_count = 0;
}

bool papers_take_trust_changed(struct papers *p)
{
    bool changed = p->trust_changed;
    p->trust_changed = false;
    return changed;
}

bool papers_await_sweep(const struct papers *p)
{
    return p->team_changes != p->swept_team_changes;
}

bool papers_has_stored_envelope(const struct papers *p, const struct note_item *item)
{
    if (item->claim.type != DOCUMENT_ENVELOPE || !shelf_is_partial(p->node->shelf, DOCUMENT_ENVELOPE))
        return false;

    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct bytes stored;
    return store_begin(p->node->store, false, &t, NULL) == 0 && envelope_store_note(t, item->hash, &stored) == 0 &&
           bytes_equal(stored, item->text);
}

static int check_stored(const struct papers *p, enum document_type type, const uint8_t hash[HASH_LEN])
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct bytes note;
    TRY(store_begin(p->node->store, false, &t, NULL));
    return stored_notes_find_intact(t, type, hash, &note);
}

bool papers_is_stored(const struct papers *p, enum document_type type, const uint8_t hash[HASH_LEN])
{
    return check_stored(p, type, hash) == 0;
}

/* Checks the row of the roster, the inventory or the status that is in force, or of a baseline. */
static bool is_row_damaged(const struct papers *p, enum document_type type, bool is_baseline)
{
    char key[32];
    (void)snprintf(key, sizeof(key), "%s/%s", document_type_name(type), is_baseline ? "step" : "");

    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct bytes note;
    return store_begin(p->node->store, false, &t, NULL) == 0 &&
           store_get(t, STORE_DOCUMENTS, bytes_str(key), &note) == 0 && stored_notes_is_damaged(bytes_str(key), note);
}

void papers_store_again(struct papers *p, enum document_type type, const uint8_t hash[HASH_LEN])
{
    struct document *d = shelf_find_hash(p->node->shelf, type, hash), *baseline = shelf_baseline(p->node->shelf, type);
    if (d != NULL && (check_stored(p, type, hash) == ERR_INTEGRITY || is_row_damaged(p, type, false)))
        add_unwritten(p, d);
    else if (baseline != NULL && hash_equal(baseline->hash, hash) && is_row_damaged(p, type, true))
        add_unwritten(p, baseline);
}

bool papers_has_repairs(const struct papers *p, const uint8_t hash[HASH_LEN], const uint8_t digest[HASH_LEN])
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct feed_row row;
    return store_begin(p->node->store, false, &t, NULL) == 0 && feed_store_find(t, hash, &row) == 0 &&
           hash_equal(row.repairs, digest);
}

/* ---- accepting */

/* Where a document comes from: stored ones were accepted before, and only offered ones are stored. */
enum origin { STORED, PINNED, OFFERED };

/* A document that is kept by its hash replaces only its own damaged copy. */
static void resolve_damage(struct papers *p, const struct document *d)
{
    unsigned *count = &p->damaged_counts[d->type];
    if (*count == 0)
        return;

    if (!is_kept_by_hash(d->type))
        *count = 0;
    else if (check_stored(p, d->type, d->hash) == ERR_INTEGRITY)
        (*count)--;
    if (*count == 0)
        skipped_resolve(&p->of_store, d->type);
}

static void took(struct papers *p, const struct document *d, enum origin origin)
{
    struct document *mine = shelf_find_hash(p->node->shelf, d->type, d->hash);
    p->node->counters.documents++;
    skipped_resolve(&p->of_peers, d->type);
    if (origin == OFFERED)
        resolve_damage(p, d);
    p->trust_changed = p->trust_changed || is_trust(d->type);
    p->team_changes += d->type == DOCUMENT_ROOT || d->type == DOCUMENT_REMOVAL;

    if (origin != OFFERED || mine == NULL)
        return;
    if (d->type != DOCUMENT_CHAIN) /* chains are read from the directory at each start */
        add_unwritten(p, mine);
    if (d->type == DOCUMENT_ENVELOPE && d->envelope.repairs.count > 0) {
        const struct envelope *e = &d->envelope;
        struct document *renewed = shelf_find_generation(p->node->shelf, e->owner, e->id, e->generation);
        if (renewed != mine) /* the shelf has given it the same records */
            add_unwritten(p, renewed);
    }
}

/* A document that is too old to be accepted may still have become the baseline, which must be stored too. */
static void took_baseline(struct papers *p, enum document_type type, const struct document *before)
{
    struct document *baseline = shelf_baseline(p->node->shelf, type);
    if (baseline != NULL && baseline != before && !is_on_shelf(p->node, baseline))
        add_unwritten(p, baseline);
}

/* An expired document releases nothing, but its version and its revocations still count. It is accepted if the node
 * holds no valid one. From the node's own directory, it also replaces an older one that is still valid. */
static bool is_floor(const struct node *n, const struct document *d, bool is_own)
{
    const struct document *held = shelf_find(n->shelf, d->type, BYTES_NONE);
    uint64_t now_ms = node_believed_ms(n);
    bool replaces = d->type == DOCUMENT_ROSTER || d->type == DOCUMENT_INVENTORY || d->type == DOCUMENT_STATUS;
    return replaces && d->expires_ms <= now_ms && (is_own || held == NULL || held->expires_ms <= now_ms);
}

/* It is offered at the time of its issue, so that it must follow from the last one like any other. */
static unsigned take_floor(struct papers *p, struct bytes note, uint64_t issued_ms, const char *source)
{
    enum shelf_outcome outcome = SHELF_KNOWN;
    const struct document *mine = NULL;
    const int rc = mutant("EXPIRED_FOLLOWS")
                       ? shelf_restore(p->node->shelf, note, source, &outcome, &mine, NULL)
                       : shelf_offer(p->node->shelf, note, source, issued_ms, &outcome, &mine, NULL);
    if (rc != 0 || outcome != SHELF_ACCEPTED)
        return 0;
    took(p, mine, OFFERED);
    return 1;
}

static void take_own_floor(struct papers *p, struct bytes note, const char *source)
{
    struct bytes text;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (note_text(note, &text, NULL) != 0 || document_parse(text, source, &d, NULL) != 0)
        return;
    if (is_floor(p->node, d, true))
        (void)take_floor(p, note, d->issued_ms, source);
}

static int offer_one(struct papers *p, struct bytes note, const char *source, enum origin origin, struct err *err)
{
    const struct node *n = p->node;
    enum shelf_outcome outcome = SHELF_KNOWN;
    const struct document *d = NULL;
    struct document_claim claim = {.type = DOCUMENT_NONE};
    const struct document *baseline =
        document_peek(note, &claim, NULL) == 0 ? shelf_baseline(n->shelf, claim.type) : NULL;
    uint64_t now_ms = node_believed_ms(n);

    const bool has_all_parts = stored_parts_lend(n, note);
    if (!has_all_parts && origin == STORED)
        p->damaged_parts |= 1u << claim.type;

    int rc;
    if (origin == STORED)
        rc = shelf_restore(n->shelf, note, source, &outcome, &d, err);
    else
        rc = shelf_offer(n->shelf, note, source, now_ms, &outcome, &d, err);
    if (rc == 0 && outcome == SHELF_ACCEPTED)
        took(p, d, origin);

    if (origin == OFFERED && claim.type != DOCUMENT_NONE)
        took_baseline(p, claim.type, baseline);
    if (rc == ERR_EXPIRED && origin == OFFERED)
        take_own_floor(p, note, source);
    if (rc != 0 && err->code == 0)
        (void)err_set(err, rc, "%s: %s", source, err_advice_text(rc));
    return rc;
}

unsigned papers_shelve(struct papers *p, struct document *d, const struct shelf_judges *judges,
                       const struct document *policy, const char *source, struct err *err)
{
    const struct node *n = p->node;
    enum shelf_outcome outcome = SHELF_KNOWN;
    const struct document *mine = NULL, *baseline = shelf_baseline(n->shelf, d->type);
    struct err why = {.code = 0};
    uint64_t now_ms = node_believed_ms(n);

    shelf_preload_parts(n->shelf, d->parts); /* in case it is opened again */
    int rc = shelf_offer_opened(n->shelf, d, judges, policy, source, now_ms, &outcome, &mine, &why);
    if (rc == 0 && outcome == SHELF_ACCEPTED)
        took(p, mine, OFFERED);
    took_baseline(p, d->type, baseline);

    if (rc != 0 && rc != ERR_STALE && err->code == 0)
        *err = why;
    if (rc == ERR_EXPIRED && is_floor(n, d, false))
        return take_floor(p, d->note, d->issued_ms, source);
    return rc == 0 && outcome == SHELF_ACCEPTED ? 1 : 0;
}

/* ---- loading, before the loop runs */

struct stored {
    const char *type;
    struct notes *notes;
    size_t max;
    int rc;
};

static bool on_stored(void *arg, struct bytes key, struct bytes value)
{
    struct stored *s = arg;
    size_t len = strlen(s->type);
    if (key.len <= len || memcmp(key.p, s->type, len) != 0 || key.p[len] != '/')
        return false; /* here the next type begins */

    if (s->notes->count < s->max)
        s->rc = notes_add(s->notes, value, "store");
    else
        s->rc = ERR_FULL;
    return s->rc == 0;
}

/* The operator must know this, because the revocations in a skipped status are lost until another status arrives. */
static void say_unread(struct papers *p, enum document_type type, int code, const char *why)
{
    char words[ERR_TEXT_MAX];
    (void)snprintf(
        words, sizeof(words),
        "a stored %s is %s and was skipped; this node lacks its content until it has fetched it again: %.600s",
        document_type_name(type), code == ERR_FULL ? "over the limit" : "damaged", why);
    log_line(code == ERR_FULL ? LOG_LEVEL_WARN : LOG_LEVEL_ERROR, "%s", words);
    skipped_add(&p->of_store, type, words);
    p->damaged_counts[type]++;
    p->node->has_found_damage |= code != ERR_FULL;
}

static size_t max_loaded(enum document_type type)
{
    if (type == DOCUMENT_ENVELOPE)
        return SHELF_ENVELOPES_MAX;
    return type == DOCUMENT_POLICY ? SHELF_VERSIONS_MAX : NOTES_MAX;
}

/* Too many documents do not prevent the start. If there are more envelopes than fit, none is read now, and each is
 * loaded when it is needed. */
static int read_stored(struct papers *p, enum document_type type, struct notes *notes, struct err *err)
{
    struct store_txn *t = NULL;
    struct stored s = {.type = document_type_name(type), .notes = notes, .max = max_loaded(type)};

    TRY(store_begin(p->node->store, false, &t, err));
    int rc = 0;
    if (type == DOCUMENT_ENVELOPE && envelope_store_exceeds(t, s.max))
        s.rc = ERR_FULL;
    else
        rc = store_scan(t, STORE_DOCUMENTS, bytes_str(s.type), on_stored, &s);
    if (s.rc == ERR_FULL && type == DOCUMENT_POLICY) {
        notes_done(notes);
        shelf_set_partial(p->node->shelf, type);
        s.rc = lazy_load_newest_policies(t, shelf_last_status(p->node->shelf), notes);
    }
    store_abort(t);

    if (s.rc == ERR_FULL && type == DOCUMENT_ENVELOPE) {
        notes_done(notes);
        shelf_set_partial(p->node->shelf, type);
    } else if (s.rc == ERR_FULL)
        say_unread(p, type, ERR_FULL, "all later ones are skipped too");
    else if (rc == 0)
        rc = s.rc;
    if (rc != 0)
        return err_set(err, rc, "the stored documents cannot be read: %s", err_advice_text(rc));
    return 0;
}

/* Returns true if a stored document is refused for an ordinary reason: it was replaced, its signers have lost their
 * role, its owner has left the policy, or its signer has left the team. */
static bool is_outlived(const struct node *n, const struct note_item *item, int rc)
{
    const bool was_valid = rc == ERR_THRESHOLD && shelf_verifies_under_any_root(n->shelf, item->text);
    return rc == ERR_STALE || rc == ERR_REVOKED || was_valid ||
           (item->claim.type == DOCUMENT_ENVELOPE && (rc == ERR_SIGNATURE || rc == ERR_DOCUMENTS));
}

/* Restoring ignores the clock. If the shelf is full, expired documents make room, as they did while the node ran. */
static int restore_one(struct papers *p, struct bytes note, struct err *err)
{
    int rc = offer_one(p, note, "store", STORED, err);
    if (rc != ERR_FULL)
        return rc;
    rc = offer_one(p, note, "store", PINNED, err);
    return rc == ERR_EXPIRED ? ERR_STALE : rc;
}

/* What cannot be restored is offered again by others. Replaced policies, and chains, which are not stored any more, are
 * marked for deletion by their type; all others get DOCUMENT_NONE. Only its owner can have an envelope deleted. */
static void restore_all(struct papers *p, enum document_type type, struct notes *notes)
{
    struct err ignored = {.code = 0};
    notes_sort(notes, &ignored);
    for (size_t i = 0; i < notes->wrong_count; i++)
        say_unread(p, type, ERR_FORMAT, notes->wrong[i].text);

    for (size_t i = 0; i < notes->count; i++) {
        struct note_item *item = &notes->at[i];
        struct err why = {.code = 0};
        int rc = ERR_STALE;
        if (item->claim.type != DOCUMENT_CHAIN)
            rc = restore_one(p, item->text, &why);
        if (rc != 0 && !is_outlived(p->node, item, rc))
            say_unread(p, type, rc, why.text);
        p->node->has_found_damage |= rc == ERR_SIGNATURE; /* an altered envelope looks like an outlived one */

        if (!is_kept_by_hash(item->claim.type) || item->claim.type == DOCUMENT_ENVELOPE || rc != ERR_STALE)
            item->claim.type = DOCUMENT_NONE; /* stays on the disk */
    }
}

static int delete_dead(struct node *n, const struct notes *notes, struct err *err)
{
    struct store_txn *t = NULL;
    size_t count = 0;
    for (size_t i = 0; i < notes->count; i++)
        count += notes->at[i].claim.type != DOCUMENT_NONE;
    if (count == 0)
        return 0;

    TRY(store_begin(n->store, true, &t, err));
    int rc = 0;
    for (size_t i = 0; i < notes->count && rc == 0; i++)
        if (notes->at[i].claim.type != DOCUMENT_NONE)
            rc = delete_document(t, &notes->at[i]);

    if (rc == 0)
        return store_commit(t, err);
    store_abort(t);
    return err_set(err, rc, "expired documents cannot be deleted from the store");
}

/* Loads the policy versions that the status names, in case they were not restored. */
static void follow_status(struct node *n)
{
    const struct document *status = shelf_status(n->shelf);
    if (status == NULL)
        return;

    for (size_t i = 0; i < status->status.document_count; i++)
        if (status->status.documents[i].type == DOCUMENT_POLICY)
            shelf_load_archived(n->shelf, DOCUMENT_POLICY, BYTES_NONE, status->status.documents[i].hash);
}

/* A failure does not prevent the start, and the next start tries again. */
static void complete_feed(struct store *store)
{
    struct err why = {.code = 0};
    int rc = stored_notes_complete_feed(store, &why);
    if (rc == 0)
        rc = envelope_store_complete_feed(store, &why);
    if (rc != 0)
        log_warn(
            "cannot index the documents that an older release stored, so other nodes cannot copy them from here: %s",
            why.code != 0 ? why.text : err_advice_text(rc));
}

/* The rows only take up space, so a failure does not prevent the start either. */
static void drop_outlines(struct store *store)
{
    struct err why = {};
    if (envelope_store_drop_outlines(store, &why) != 0)
        log_warn("%s; the next start tries again", why.text);
}

static bool on_stored_root(void *arg, struct bytes key, struct bytes note)
{
    struct papers *p = arg;
    struct err why = {.code = 0};
    if (!bytes_start_with(key, STORED_ROOT_PREFIX))
        return false;

    int rc = offer_one(p, note, "store", STORED, &why);
    if (rc != 0 && rc != ERR_STALE)
        say_unread(p, DOCUMENT_ROOT, rc, why.text);
    return true;
}

/* There may be any number of roots, so they are not collected first. Their keys are in the order of their versions. */
static int load_stored_roots(struct papers *p, struct err *err)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    TRY(store_begin(p->node->store, false, &t, err));
    int rc = store_scan(t, STORE_DOCUMENTS, bytes_str(STORED_ROOT_PREFIX), on_stored_root, p);
    if (rc != 0)
        return err_set(err, rc, "the stored roots cannot be read: %s", err_advice_text(rc));
    return 0;
}

static int load_stored_type(struct papers *p, enum document_type type, struct err *err)
{
    CLEANUP(notes_done) struct notes notes = {.count = 0};
    TRY(read_stored(p, type, &notes, err));
    restore_all(p, type, &notes);
    return delete_dead(p->node, &notes, err);
}

/* In this order, each type finds the documents that verify it on the shelf, and the status says which policies to load.
 */
static int load_stored(struct papers *p, struct err *err)
{
    static const enum document_type order[] = {DOCUMENT_REMOVAL, DOCUMENT_ROSTER,   DOCUMENT_INVENTORY, DOCUMENT_STATUS,
                                               DOCUMENT_POLICY,  DOCUMENT_ENVELOPE, DOCUMENT_CHAIN};
    _Static_assert(sizeof(order) / sizeof(order[0]) == DOCUMENT_TYPE_COUNT - 4,
                   "a node loads all types here but none, approval, root and record");

    lazy_load_attach(p->node);
    TRY(load_stored_roots(p, err));
    TRY(envelope_store_migrate(p->node->store, err));
    for (size_t i = 0; i < COUNT_OF(order); i++)
        TRY(load_stored_type(p, order[i], err));

    complete_feed(p->node->store);
    drop_outlines(p->node->store);
    follow_status(p->node);
    return 0;
}

/* A status or inventory may take back what this node heard last, by one in between that the root role signed. */
static bool has_missed_one(const struct node *n, enum document_type type)
{
    return (type == DOCUMENT_STATUS && shelf_last_status(n->shelf) != NULL) ||
           (type == DOCUMENT_INVENTORY && shelf_find(n->shelf, type, BYTES_NONE) != NULL);
}

static void leave_out(struct papers *p, const struct err *why, bool is_mistake)
{
    skipped_add(&p->of_folder, DOCUMENT_NONE, why->text);
    if (is_mistake && p->mistake.code == 0)
        p->mistake = *why; /* the caller says it */
    else
        log_warn("%s", why->text);
}

/* An expired document in the directory is no mistake of the operator, because its successor may still arrive. */
static int load_folder(struct papers *p, struct err *err)
{
    const struct node *n = p->node;
    struct notes notes = {.count = 0};
    struct err first = {.code = 0};
    int rc = notes_read_folder(&notes, n->config->documents, err);
    notes_sort(&notes, &first);

    if (rc == 0)
        for (size_t i = 0; i < notes.wrong_count; i++)
            leave_out(p, &notes.wrong[i], true);

    for (size_t i = 0; i < notes.count; i++) {
        struct err why = {.code = 0};
        if (papers_has_stored_envelope(p, &notes.at[i]))
            continue;
        int code = offer_one(p, notes.at[i].text, notes.at[i].source, OFFERED, &why);
        bool lacks_parts = code == ERR_DOCUMENTS && shelf_incomplete(n->shelf, notes.at[i].claim.type) != NULL;
        bool waits =
            code == ERR_EXPIRED || lacks_parts || (code == ERR_THRESHOLD && has_missed_one(n, notes.at[i].claim.type));
        if (code != 0 && code != ERR_STALE)
            leave_out(p, &why, !waits);
    }

    notes_done(&notes);
    return rc;
}

static int load_pinned_root(struct papers *p, struct err *err)
{
    const char *path = p->node->config->root;
    CLEANUP(buf_done) struct buf root;
    buf_init(&root, NOTE_MAX);
    TRY(file_read(path, NOTE_MAX, &root, err));

    *err = (struct err){.code = 0};
    return offer_one(p, buf_view(&root), path, PINNED, err);
}

int papers_load(struct papers *p, struct err *err)
{
    const struct node *n = p->node;
    p->mistake = (struct err){.code = 0};

    TRY(load_pinned_root(p, err));
    if (n->store != NULL)
        TRY(load_stored(p, err));
    p->stored_root = shelf_root(n->shelf)->version;
    if (n->config->documents != NULL)
        TRY(load_folder(p, err));
    return 0;
}
