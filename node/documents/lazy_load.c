/* lazy_load: implements the shelf's callbacks for the store. */
#include "node/documents/lazy_load.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_archive.h"
#include "node/documents/envelope_store.h"
#include "node/documents/record_store.h"
#include "node/documents/roster_history.h"
#include "node/documents/stored_notes.h"
#include "node/documents/team_admission.h"
#include <stdio.h>
#include <string.h>

/* ---- policies */

struct newest_scan {
    const char *prefix;
    const struct document *status; /* the policies that it has removed are left out; may be NULL */
    struct notes *notes;
    struct document_claim claim; /* the highest version so far of the policy that is being read */
    struct bytes note;
    int rc;
};

static void keep_newest(struct newest_scan *n)
{
    if (n->rc == 0 && n->note.len > 0 && !revoked_is_removed_policy(n->status, bytes_str(n->claim.name)))
        n->rc = notes_add(n->notes, n->note, "store");
    n->note = BYTES_NONE;
}

static bool on_version(void *arg, struct bytes key, struct bytes value)
{
    struct newest_scan *n = arg;
    struct document_claim claim;
    if (!bytes_start_with(key, n->prefix))
        return false;
    if (document_peek(value, &claim, NULL) != 0) {
        n->rc = notes_add(n->notes, value, "store");
        return n->rc == 0;
    }

    if (!str_equal(claim.name, n->claim.name))
        keep_newest(n);
    if (n->note.len == 0 || claim.version > n->claim.version) {
        n->claim = claim;
        n->note = value;
    }
    return n->rc == 0;
}

static int find_newest(struct store_txn *t, struct newest_scan n)
{
    TRY(store_scan(t, STORE_DOCUMENTS, bytes_str(n.prefix), on_version, &n));
    keep_newest(&n);
    return n.rc;
}

int lazy_load_newest_policies(struct store_txn *t, const struct document *status, struct notes *ret)
{
    return find_newest(t, (struct newest_scan){.prefix = STORED_POLICY_PREFIX, .status = status, .notes = ret});
}

static void load_removed_policy(const struct node *n, struct store_txn *t, struct bytes name)
{
    char prefix[sizeof(STORED_POLICY_PREFIX) + sizeof(name_text)];
    (void)snprintf(prefix, sizeof(prefix), STORED_POLICY_PREFIX "%.*s/", PRINTF_BYTES(name));

    struct notes found = {.count = 0};
    if (find_newest(t, (struct newest_scan){.prefix = prefix, .notes = &found}) == 0 && found.count > 0) {
        const struct bytes note = found.at[found.count - 1].text;
        const struct document *held = shelf_find(n->shelf, DOCUMENT_POLICY, name);
        if (held == NULL || !bytes_equal(held->note, note))
            (void)!shelf_restore_archived(n->shelf, note, NULL);
    }
    notes_done(&found);
}

static bool is_stored(void *arg, const struct document *d)
{
    const struct node *n = arg;
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct bytes note;
    return store_begin(n->store, false, &t, NULL) == 0 && stored_notes_find(t, d->type, d->hash, &note) == 0 &&
           bytes_equal(note, d->note);
}

static int find_intact(struct node *n, struct store_txn *t, enum document_type type, const uint8_t hash[HASH_LEN],
                       struct bytes *ret)
{
    const int rc = stored_notes_find_intact(t, type, hash, ret);
    n->has_found_damage |= rc == ERR_INTEGRITY;
    return rc;
}

/* A damaged document is treated as absent. */
static struct bytes copy_note(void *arg, enum document_type type, const uint8_t hash[HASH_LEN], struct arena *memory)
{
    struct node *n = arg;
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct bytes note = BYTES_NONE;
    bool is_found = store_begin(n->store, false, &t, NULL) == 0 && find_intact(n, t, type, hash, &note) == 0;
    uint8_t *copy = is_found ? arena_alloc(memory, note.len, 1) : NULL;
    note = copy != NULL ? BYTES(memcpy(copy, note.p, note.len), note.len) : BYTES_NONE;
    return note;
}

/* ---- loading */

/* A document whose signers have lost their role is treated as absent. */
static int load(struct node *n, struct store_txn *t, enum document_type type, const uint8_t hash[HASH_LEN])
{
    struct bytes note;
    if (shelf_find_hash(n->shelf, type, hash) != NULL)
        return 0;

    int rc = find_intact(n, t, type, hash, &note);
    if (rc == 0)
        rc = shelf_restore_archived(n->shelf, note, NULL);
    return rc == ERR_FULL || rc == ERR_NOMEM || rc == ERR_STORAGE ? rc : 0;
}

/* Loads the first envelope of the same secret at or after this position, if there is one. */
static int load_next(struct node *n, struct store_txn *t, struct envelope_record from, uint64_t generation,
                     uint64_t issued_ms)
{
    struct envelope_record c;
    const int rc = envelope_store_find(t, from.owner, from.id, generation, issued_ms, &c);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;

    if (generation != UINT64_MAX && c.generation != generation)
        return 0;
    return load(n, t, DOCUMENT_ENVELOPE, c.hash);
}

static int load_current(struct node *n, struct store_txn *t, const struct envelope_record *newest)
{
    struct shelf_secret secret = {.issued_ms = 0};
    TRY(secret_state_read(NULL, shelf_find_record(n->shelf, newest->owner, newest->id), newest->owner, newest->id,
                          &secret.state, NULL));
    TRY(record_store_read_secret(t, newest->owner, newest->id, &secret));

    if (secret.best.generation == 0)
        return 0;
    return load(n, t, DOCUMENT_ENVELOPE, secret.hash);
}

/* Loads each owner's newest generation, and also the current one or the one that the name asks for. */
static void load_by_name(struct node *n, struct store_txn *t, struct bytes name)
{
    struct envelope_record from = {.generation = UINT64_MAX, .issued_ms = UINT64_MAX}, c;
    uint64_t generation = 0;
    if (!secret_name_parse_want(name, from.id, &generation) && hex_decode(name, from.id, ENVELOPE_ID_LEN) != 0)
        return;

    for (unsigned i = 0; i < LAZY_LOAD_OWNERS_MAX && envelope_store_seek(t, &from, &c) == 0; i++) {
        if (memcmp(c.id, from.id, ENVELOPE_ID_LEN) != 0 || load(n, t, DOCUMENT_ENVELOPE, c.hash) != 0)
            return;
        int rc;
        if (generation != 0)
            rc = load_next(n, t, c, generation, UINT64_MAX);
        else
            rc = load_current(n, t, &c);
        if (rc != 0)
            return;
        from = c;
        from.generation = 0; /* continue after this owner's records */
    }
}

/* Loads the newest generation first, so that an older one is never on the shelf without it. */
static void load_envelope(struct node *n, struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    struct bytes note, text;
    if (find_intact(n, t, DOCUMENT_ENVELOPE, hash, &note) != 0 || note_text(note, &text, NULL) != 0)
        return;

    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    const bool is_envelope = document_parse(text, "store", &d, NULL) == 0 && d->type == DOCUMENT_ENVELOPE;
    if (is_envelope && load_next(n, t, envelope_record_of(d), UINT64_MAX, UINT64_MAX) == 0)
        (void)load(n, t, DOCUMENT_ENVELOPE, hash);
}

static void load_records(const struct node *n, struct store_txn *t, struct bytes name)
{
    struct bytes notes[LAZY_LOAD_OWNERS_MAX];
    uint8_t id[ENVELOPE_ID_LEN];
    if (hex_decode(name, id, sizeof(id)) != 0)
        return;
    for (size_t i = record_store_notes_of(t, id, notes, LAZY_LOAD_OWNERS_MAX); i-- > 0;)
        (void)!shelf_restore_archived(n->shelf, notes[i], NULL);
}

static void load_missing(void *arg, enum document_type type, struct bytes name, const uint8_t *hash)
{
    struct node *n = arg;
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    if (store_begin(n->store, false, &t, NULL) != 0)
        return;

    if (type == DOCUMENT_ENVELOPE && hash != NULL)
        load_envelope(n, t, hash);
    else if (type == DOCUMENT_ENVELOPE)
        load_by_name(n, t, name);
    else if (type == DOCUMENT_RECORD)
        load_records(n, t, name);
    else if (hash != NULL)
        (void)load(n, t, type, hash);
    else if (type == DOCUMENT_POLICY)
        load_removed_policy(n, t, name);
}

/* ---- admitting a new envelope */

/* A node never asks another node for what it has deleted, so such a replica comes from its operator's import. */
static int check_new(const struct node *n, struct store_txn *t, const struct document *d, bool is_replica,
                     struct err *err)
{
    const struct envelope *e = &d->envelope;
    if (envelope_store_has(t, d->hash))
        return 0;

    const struct secret_version v = secret_version_of(d);
    const bool stays_deleted = is_replica ? record_store_was_destroyed(t, e->owner, e->id, v)
                                          : record_store_was_deleted(t, e->owner, e->id, v);
    if (stays_deleted)
        return err_set(err, ERR_STALE, "envelope %s, version %llu: its owner has removed it, and it was deleted",
                       d->name, (unsigned long long)d->version);

    TRY(secret_state_check_number(d->version, clock_now_ms(&n->clock), err));

    TRY(team_admission_check_envelope(n, t, d, is_replica, err));
    return record_admission_check_space(n, t, d, e->owner, err);
}

/* Loads the stored envelopes that the new one must be compared with: the newest of all, the newest of the same
 * generation, and the one with the same time of issue. Renewals of one generation differ only in their dates. */
static int load_comparable(struct node *n, struct store_txn *t, const struct document *d)
{
    TRY(load_next(n, t, envelope_record_of(d), UINT64_MAX, UINT64_MAX));
    TRY(load_next(n, t, envelope_record_of(d), d->version, UINT64_MAX));
    return load_next(n, t, envelope_record_of(d), d->version, d->issued_ms);
}

static int admit(void *arg, const struct document *d, bool is_replica, struct err *err)
{
    struct node *n = arg;
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct err why = {.code = 0};
    int rc = store_begin(n->store, false, &t, &why);
    if (rc == 0)
        rc = check_new(n, t, d, is_replica, &why);
    if (rc == 0 && shelf_is_partial(n->shelf, DOCUMENT_ENVELOPE))
        rc = load_comparable(n, t, d);

    if (rc != 0 && why.code == 0)
        return err_set(err, rc, "envelope %s cannot be compared with the stored ones: %s", d->name,
                       err_advice_text(rc));
    if (rc != 0)
        return err_set(err, rc, "%s", why.text);
    return 0;
}

/* ---- records */

static int admit_record(void *arg, struct document *record, bool is_replica, struct err *err)
{
    const struct node *n = arg;
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct err why = {.code = 0};
    int rc = store_begin(n->store, false, &t, &why);
    if (rc == 0)
        rc = record_admission_check(n, t, record, is_replica, &why);
    if (rc == 0 && is_replica && record_admission_is_past_destruction(n, t, record))
        record->record.is_approved = true;

    if (rc == 0)
        return 0;
    return err_set(err, rc, "%s", why.code != 0 ? why.text : err_advice_text(rc));
}

static int read_secret(void *arg, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                       struct shelf_secret *secret)
{
    const struct node *n = arg;
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    TRY(store_begin(n->store, false, &t, NULL));
    return record_store_read_secret(t, owner, id, secret);
}

void lazy_load_attach(struct node *n)
{
    const struct shelf_archive archive = {.holds = is_stored,
                                          .recall = load_missing,
                                          .admit = admit,
                                          .copy = copy_note,
                                          .arg = n,
                                          .admit_record = admit_record,
                                          .read_secret = read_secret,
                                          .each_past_roster = roster_history_read};
    shelf_set_partial(n->shelf, DOCUMENT_RECORD); /* none is read at the start */
    shelf_set_archive(n->shelf, &archive);
}
