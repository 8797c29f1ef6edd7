/* record_admission: compares a record with the one before it and with the stored envelopes. */
#include "node/documents/record_admission.h"
#include "common/base/cleanup.h"
#include "common/documents/owner_record.h"
#include "common/documents/policy_owners.h"
#include "common/documents/schema.h"
#include "common/documents/shelf_roots.h"
#include "node/documents/record_store.h"
#include "node/documents/removals.h"
#include "node/documents/stored_versions.h"
#include "node/documents/team_admission.h"
#include <inttypes.h>
#include <string.h>

/* ---- quotas */

static int read_charged(struct store_txn *t, const uint8_t *owner, uint64_t removed_quota, uint64_t *ret)
{
    uint64_t all = 0, removed = 0;
    TRY(envelope_store_bytes(t, owner, &all));
    TRY(removals_bytes(t, owner, &removed));
    *ret = record_admission_charged(all, removed, removed_quota);
    return 0;
}

int record_admission_check_space(const struct node *n, struct store_txn *t, const struct document *d,
                                 const uint8_t owner[ED25519_PUBLIC_LEN], struct err *err)
{
    uint64_t store = (uint64_t)(n->config->store_gib > 0 ? n->config->store_gib : 1) << 30, own = 0, all = 0;
    TRY(read_charged(t, owner, store / STORE_DIVISOR_REMOVED_PER_OWNER, &own));
    TRY(read_charged(t, NULL, store / STORE_DIVISOR_REMOVED_ALL_OWNERS, &all));

    bool is_own = own + d->note.len > store / STORE_DIVISOR_PER_OWNER;
    if (!is_own && all + d->note.len <= store / STORE_DIVISOR_ALL_OWNERS)
        return 0;

    return err_set(err, ERR_FULL,
                   "%s %s, version %" PRIu64 ": %s envelopes have used their %" PRIu64
                   " MiB of the store; withdraw old versions as their owner, destroy removed ones, or raise store_gib "
                   "in the limits of node.yaml, and restart",
                   document_type_name(d->type), d->name, d->version, is_own ? "its owner's" : "all owners'",
                   (store / (is_own ? STORE_DIVISOR_PER_OWNER : STORE_DIVISOR_ALL_OWNERS)) >> 20);
}

/* ---- the first record of a secret */

struct owner_search {
    const uint8_t *owner;
    bool is_found;
};

static void find_owner(void *arg, struct document *d)
{
    struct owner_search *s = arg;
    if (policy_owners_find(d, s->owner) != NULL)
        s->is_found = true;
}

/* A full quota must not prevent a removal. That adds at most one record for each envelope that had room. */
static int check_first(const struct node *n, struct store_txn *t, const struct document *record, struct err *err)
{
    const struct owner_record *o = &record->record;
    struct owner_search search = {.owner = o->owner};
    struct envelope_record newest;
    const int rc = envelope_store_find(t, o->owner, o->id, UINT64_MAX, UINT64_MAX, &newest);
    if (rc != ERR_NOT_FOUND)
        return rc;

    shelf_each(n->shelf, find_owner, &search);
    if (!search.is_found)
        return err_set(err, ERR_DOCUMENTS, "record %s: no policy lists its owner", record->name);
    return record_admission_check_space(n, t, record, o->owner, err);
}

/* ---- records that need the policy role */

static bool reopens(const struct document *previous, const struct document *next)
{
    return previous != NULL && (next->record.bounds.removed_below < previous->record.bounds.removed_below ||
                                next->record.bounds.withdrawn_below < previous->record.bounds.withdrawn_below);
}

static int compare_with_versions(struct store_txn *t, const struct document *previous, const struct document *record,
                                 struct err *err)
{
    CLEANUP(stored_versions_done) struct stored_versions v = {.count = 0};
    if (reopens(previous, record))
        TRY(stored_versions_read(t, &record->record, false, &v));
    return secret_state_check_unapproved(previous, record, v.at, v.count, err);
}

/* Nodes hold different envelopes at any moment, and must still end with the same record. So only the lock counts for a
 * replica. If the keys that approved it have been replaced since, it is accepted and destroys nothing. */
static int check_unapproved(struct store_txn *t, const struct document *previous, const struct document *record,
                            bool is_replica, struct err *err)
{
    struct err why = {.code = 0};
    int rc = 0;
    if (!is_replica)
        rc = compare_with_versions(t, previous, record, &why);
    else if (previous != NULL && record->record.locked_below < previous->record.locked_below)
        rc = err_set(&why, ERR_THRESHOLD, "it reopens a version with weaker rules");

    if (rc == ERR_THRESHOLD)
        return err_set(err, rc, "record %" PRIu64 " needs the signatures of the policy role too: %.300s",
                       record->version, why.text);
    return rc;
}

static int check_next(const struct node *n, struct store_txn *t, const struct document *previous,
                      const struct document *record, bool is_replica, struct err *err)
{
    if (previous == NULL)
        TRY(check_first(n, t, record, err));
    else if (!owner_record_replaces(record, previous))
        return err_set(err, ERR_STALE, "the node has record %" PRIu64 " of this secret", previous->version);

    TRY(team_admission_check_record(n, t, previous, record, is_replica, err));
    if (record->record.is_approved || record->signed_by.role == TEAM_NEW_OWNER)
        return 0;
    TRY(check_unapproved(t, previous, record, is_replica, err));
    if (record->note.len <= OWNER_RECORD_MAX)
        return 0;
    return record_admission_check_space(n, t, record, record->record.owner, err);
}

/* The secret's state shows that the node has accepted this very record, so a copy may replace the damaged note. */
static bool replaces_damaged(struct store_txn *t, const struct document *record)
{
    struct stored_state s;
    struct bytes note;
    return record_store_state(t, record->record.owner, record->record.id, &s) == 0 &&
           hash_equal(s.hash, record->hash) && record_store_note(t, record->hash, &note) == ERR_NOT_FOUND;
}

int record_admission_check(const struct node *n, struct store_txn *t, const struct document *record, bool is_replica,
                           struct err *err)
{
    const struct owner_record *o = &record->record;
    CLEANUP_POINTER(document_unref) struct document *stored = NULL;
    TRY(secret_state_check_number(record->version, clock_now_ms(&n->clock), err));

    const struct document *previous = shelf_find_record(n->shelf, o->owner, o->id);
    if (previous == NULL && replaces_damaged(t, record))
        return 0;

    int rc = 0;
    if (previous == NULL)
        rc = record_store_newest(t, o->owner, o->id, &stored);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return rc;
    return check_next(n, t, previous != NULL ? previous : stored, record, is_replica, err);
}

/* ---- destructions whose approvers have been replaced */

struct closed_search {
    struct secret_state state;
    bool is_found;
};

static bool find_closed(void *arg, const struct envelope_record *c)
{
    struct closed_search *s = arg;
    s->is_found = secret_state_is_closed(&s->state, envelope_record_version(c));
    return !s->is_found;
}

bool record_admission_is_past_destruction(const struct node *n, struct store_txn *t, const struct document *record)
{
    const struct owner_record *o = &record->record;
    if (!o->destroys || o->is_approved)
        return false;

    struct closed_search closed = {.state.bounds = o->bounds};
    if (envelope_store_each_of(t, o->owner, o->id, find_closed, &closed) != 0 || closed.is_found)
        return false;

    for (size_t i = 0; i < shelf_roots_count(n->shelf); i++)
        if (document_check_role(record->note, &shelf_roots_at(n->shelf, i)->root, ROLE_POLICY, NULL) == 0)
            return true;
    return false;
}
