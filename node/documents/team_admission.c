/* team_admission: compares a document with the root's owners, and with what is stored of its secret. */
#include "node/documents/team_admission.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/recovery.h"
#include "common/documents/revoked.h"
#include "common/documents/schema.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "node/documents/record_history.h"
#include "node/documents/record_store.h"
#include "node/documents/stored_versions.h"
#include <inttypes.h>
#include <string.h>

/* Only a member needs the root to list an owner for the name. */
static int check_name(const struct node *n, const struct document *d, const char *name, struct err *err)
{
    const struct root *root = &shelf_root(n->shelf)->root;
    const struct root_owner *owner = root_owner_of(root, name);
    if (d->signed_by.role == TEAM_FIRST_KEY && (owner == NULL || name[0] == '\0'))
        return 0;

    if (owner == NULL || memcmp(owner->key.public, team_signature_of(d).team, ED25519_PUBLIC_LEN) != 0)
        return err_set(err, ERR_REVOKED, "the root no longer gives the name %s to this owner", name);
    return 0;
}

/* Another node may have stored a replica before the revocation, and all nodes must end with the same versions. */
static int check_revoked(const struct node *n, const struct document *d, bool is_replica, struct err *err)
{
    if (is_replica || mutant("REVOKED_MEMBER"))
        return 0;

    const int rc = revoked_check_member(shelf_last_status(n->shelf), team_signature_of(d).key);
    if (rc == ERR_REVOKED)
        return err_set(err, rc, "the key that signed it is revoked as a member; another holder must sign");
    return rc != 0 ? err_set(err, rc, "this node lacks a part of the status") : 0;
}

/* Its generation is 0 if the secret has no stored version. */
static int find_newest(struct store_txn *t, const uint8_t *owner, const uint8_t *id, struct envelope_record *ret)
{
    *ret = (struct envelope_record){.generation = 0};
    const int rc = envelope_store_find(t, owner, id, UINT64_MAX, UINT64_MAX, ret);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* ---- writers */

static int check_no_weaker(const struct node *n, struct store_txn *t, const struct envelope *e,
                           const uint8_t hash[HASH_LEN], struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *stored = NULL;
    const struct document *held = shelf_find_hash(n->shelf, DOCUMENT_ENVELOPE, hash);
    if (held == NULL) {
        struct bytes note;
        TRY(envelope_store_note(t, hash, &note));
        TRY(document_parse_note(note, "store", &stored, err));
        held = stored;
    }

    const struct document *policy = shelf_policy_in_force(n->shelf, bytes_str(e->policy_name));
    const bool has_recovery = recovery_state_on(&held->envelope, policy) == RECOVERY_CURRENT;
    const char *how = secret_state_weakness(e, &held->envelope);
    if (has_recovery && recovery_state_on(e, policy) != RECOVERY_CURRENT)
        how = "other recovery shares, or none";
    if (held->envelope.key.use != KEY_USE_NONE)
        how = "a value in place of a key";

    if (how != NULL)
        return err_set(err, ERR_POLICY, "only a holder may sign weaker rules than those of version %" PRIu64 ": %s",
                       held->version, how);
    return 0;
}

static bool is_rolled_back(const struct secret_state *state, struct secret_version v)
{
    return v.origin >= state->bounds.removed_below && !secret_state_prefers(state, v, (struct secret_version){});
}

/* The newest version counts if the secret was removed, or if it is about to become current. It does not if a holder has
 * rolled it back, because no version could match two policies. A node that copies or imports may then have no other. */
static int compare_with_secret(const struct node *n, struct store_txn *t, const struct document *d, bool is_replica,
                               struct err *err)
{
    const struct envelope *e = &d->envelope;
    struct shelf_secret secret = {.issued_ms = 0};
    TRY(record_store_read_secret(t, e->owner, e->id, &secret));
    if (is_replica && !secret_state_prefers(&secret.state, secret_version_of(d), secret.best))
        return 0;

    struct envelope_record newest;
    TRY(find_newest(t, e->owner, e->id, &newest));
    const struct document *held = shelf_find_envelope(n->shelf, e->owner, e->id); /* it may be unwritten */
    if (held != NULL && held->version > newest.generation)
        newest = envelope_record_of(held);
    if (newest.generation == 0 && secret.state.number != 0 && !is_replica)
        return err_set(err, ERR_POLICY, "the secret was removed and deleted, so a holder must put it first");

    const struct secret_version v = envelope_record_version(&newest);
    if (is_replica && secret.best.generation == 0 && is_rolled_back(&secret.state, v))
        return 0;
    if (newest.generation != 0 && (secret.best.generation == 0 || secret_state_prefers(&secret.state, v, secret.best)))
        TRY(check_no_weaker(n, t, e, newest.hash, err));
    if (secret.best.generation != 0)
        TRY(check_no_weaker(n, t, e, secret.hash, err));
    return 0;
}

/* A release checks the holder's signature again, so a replica needs none. */
static int check_policy(const struct node *n, const struct envelope *e, struct err *err)
{
    const struct document *policy = shelf_find_hash(n->shelf, DOCUMENT_POLICY, e->policy_hash);
    if (policy == NULL)
        return err_set(err, ERR_DOCUMENTS, "this node lacks that version of policy %s", e->policy_name);
    TRY(shelf_team_check_policy(n->shelf, policy, e->owner, e->secret_name, err));

    if (recovery_is_due(e, &policy->policy))
        return err_set(err, ERR_POLICY, "it lacks the recovery shares that policy %s asks for", e->policy_name);
    return 0;
}

int team_admission_check_envelope(const struct node *n, struct store_txn *t, const struct document *envelope,
                                  bool is_replica, struct err *err)
{
    const struct envelope *e = &envelope->envelope;
    TRY(check_revoked(n, envelope, is_replica, err));
    if (envelope->signed_by.role != TEAM_FIRST_KEY && !is_replica)
        TRY(check_name(n, envelope, e->secret_name, err));
    if (envelope->signed_by.role != TEAM_WRITER || mutant("WRITER_RULES"))
        return 0;

    if (secret_version_of(envelope).origin != e->generation || e->key.use != KEY_USE_NONE)
        return err_set(err, ERR_POLICY, "a writer may only put new values; a holder must reseal, or create a key");
    if (!is_replica)
        TRY(check_policy(n, e, err));
    return compare_with_secret(n, t, envelope, is_replica, err);
}

/* ---- a new owner's undo */

static struct secret_state state_of(const struct document *record)
{
    if (record == NULL)
        return (struct secret_state){.number = 0};

    const struct owner_record *o = &record->record;
    return (struct secret_state){.bounds = o->bounds, .current = o->current, .as_of = o->as_of};
}

static bool closes_more(struct secret_bounds a, struct secret_bounds b)
{
    return a.removed_below > b.removed_below || a.withdrawn_below > b.withdrawn_below;
}

/* Finds the last state in which the secret had a current version. The history lacks the records that release 0.4 has
 * stored, so the former owner's hint stands in for those. */
static int find_last_open(struct store_txn *t, const struct document *previous, const struct stored_versions *v,
                          struct secret_state *ret)
{
    *ret = state_of(previous);
    if (previous == NULL)
        return 0;

    struct record_history h;
    struct secret_bounds hint = previous->record.undo;
    TRY(record_history_read(t, previous->record.owner, previous->record.id, &h));
    for (size_t i = 0; i < h.count && secret_state_current(ret, v->at, v->count) == NULL; i++) {
        CLEANUP_POINTER(document_unref) struct document *d = NULL;
        TRY(document_parse_note(h.notes[i], "store", &d, NULL));
        *ret = state_of(d);
        hint = d->record.undo;
    }

    if (secret_state_current(ret, v->at, v->count) != NULL)
        return 0;
    if (h.is_complete)
        *ret = state_of(NULL);
    else
        ret->bounds = hint;
    return 0;
}

static int check_undo(struct store_txn *t, const struct document *previous, const struct document *record,
                      bool is_replica, struct err *err)
{
    CLEANUP(stored_versions_done) struct stored_versions v = {.count = 0};
    TRY(stored_versions_read(t, &record->record, false, &v));
    if (is_replica && v.count == 0)
        return 0;

    const struct secret_state before = state_of(previous), after = state_of(record);
    if (!is_replica && closes_more(after.bounds, before.bounds))
        return err_set(err, ERR_POLICY, "a new owner may only undo removals, and this record closes versions");

    struct stored_state stored;
    TRY(record_store_state(t, record->record.owner, record->record.id, &stored));
    const struct document *current = secret_state_current(&after, v.at, v.count);
    if (current == NULL || current->version < stored.deleted_below)
        return err_set(err, ERR_POLICY, "the version that was current before the removal has been deleted");
    if (is_replica && !closes_more(before.bounds, after.bounds))
        return 0;

    struct secret_state last;
    TRY(find_last_open(t, previous, &v, &last));
    if (current != secret_state_current(&last, v.at, v.count) || closes_more(last.bounds, after.bounds))
        return err_set(err, ERR_POLICY, "a new owner may only go back to the state before the secret was removed");
    return 0;
}

/* The keys that approved a replica may have been replaced since. */
static bool was_approved(const struct node *n, const struct document *record, bool is_replica)
{
    for (size_t i = 0; is_replica && i < shelf_roots_count(n->shelf); i++)
        if (document_check_role(record->note, &shelf_roots_at(n->shelf, i)->root, ROLE_POLICY, NULL) == 0)
            return true;
    return record->record.is_approved;
}

static int check_new_owner(const struct node *n, const struct document *record, const char *name, bool is_replica,
                           struct err *err)
{
    if (!team_is_new_owner(shelf_root(n->shelf), record->record.owner, name, record->signed_by.key.public))
        return err_set(err, ERR_REVOKED, "the root does not give the name %s to the record's signer", name);
    if (record->record.destroys)
        return err_set(err, ERR_POLICY, "a new owner cannot destroy the former owner's versions");
    if (!was_approved(n, record, is_replica))
        return err_set(err, ERR_THRESHOLD, "a new owner's record needs the signatures of the policy role too");
    return 0;
}

/* ---- records */

int team_admission_check_record(const struct node *n, struct store_txn *t, const struct document *previous,
                                const struct document *record, bool is_replica, struct err *err)
{
    TRY(check_revoked(n, record, is_replica, err));

    /* A record need not state its secret's name. */
    const struct owner_record *o = &record->record;
    char name[SECRET_NAME_MAX + 1];
    struct envelope_record newest;
    TRY(find_newest(t, o->owner, o->id, &newest));
    memcpy(name, o->secret_name, sizeof(name));
    if (name[0] == '\0')
        envelope_store_find_name(t, newest.hash, name);

    if (record->signed_by.role == TEAM_NEW_OWNER) {
        TRY(check_new_owner(n, record, name, is_replica, err));
        return check_undo(t, previous, record, is_replica, err);
    }

    /* A removal's list has kept it, or it may date from before the takeover and this node cannot have seen it yet. */
    const struct team_signature signature = team_signature_of(record);
    const bool is_kept = shelf_team_find_removal(shelf_root(n->shelf), &signature) != NULL;
    if (is_kept || (is_replica && (n->is_catching_up || newest.generation == 0)))
        return 0;
    return check_name(n, record, name, err);
}
