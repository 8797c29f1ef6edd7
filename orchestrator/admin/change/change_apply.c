/* change_apply: checks that a phase may be published now, and turns it into a status_request. */
#include "orchestrator/admin/change/change_apply.h"
#include "common/base/cleanup.h"
#include "common/documents/parts.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/succession.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_claim.h"
#include "orchestrator/admin/change/change_drop.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_repair.h"
#include "orchestrator/admin/change/change_rows.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/publish/signing.h"
#include "orchestrator/admin/publish/status_keys.h"
#include "orchestrator/admin/publish/status_publish.h"
#include "orchestrator/client/remote/remote_policies.h"
#include "orchestrator/client/remote/remote_voters.h"
#include <stdlib.h>
#include <string.h>

#define STATUS_VERSION_MAX (INT64_MAX / 2) /* no network reaches this in ordinary use */
#define STATUS_GROWTH_LEN 1024u            /* what a phase adds to the status, as a rule */

_Static_assert(CHANGE_EDITS_MAX <= RENEW_CHANGES_MAX, "the edits of a phase fit one status");

struct applying {
    struct remote *remote;
    const struct user_key *key;
    const struct change_signatures *signatures;
    size_t phase;
    unsigned skips;
    bool has_claim;
};

/* ---- may the phase be published now? */

bool change_apply_has_key(const struct remote *r, const struct user_key *key, const struct change *c, size_t phase)
{
    const struct role_keys *role = &change_root_for(c, phase, shelf_root(r->shelf))->root.role[ROLE_STATUS];
    return key != NULL && role_keys_include(role, key->signer.public);
}

bool change_apply_replaces_status_keys(const struct change *c)
{
    return !succession_binds(&c->base_root->root, &c->phases[0].root->root, DOCUMENT_STATUS);
}

static bool has_status(const struct remote_node *node, const struct document *status)
{
    if (status == NULL || node->view == NULL || node->view->view.is_catching_up != 0)
        return false;

    for (size_t i = 0; i < node->view->view.documents.count; i++) {
        const struct msg_document_version *d = &node->view->view.documents.at[i];
        if (document_type_from(d->type) == DOCUMENT_STATUS && d->version >= status->version)
            return true;
    }
    return false;
}

bool change_apply_is_stored(const struct remote *r)
{
    const struct document *status = shelf_status(r->shelf);
    size_t count = 0;
    for (size_t i = 0; i < r->count; i++)
        count += r->nodes[i]->is_voter && has_status(r->nodes[i], status);
    return count >= r->majority;
}

/* The quorums after a phase may count on the nodes that earlier phases have added, so those must be running. */
static int check_previous_phase(const struct remote *r, const struct change *c, size_t phase, struct err *err)
{
    const struct document *first = change_roster(c, 0);
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *node = r->nodes[i];
        bool is_running = node->view != NULL && node->view->view.is_catching_up == 0;
        if (remote_voters_is_revoked(r, node) || is_running || roster_find(first, bytes_str(node->name)) != NULL)
            continue;

        if (phase >= change_repair_phase(c)) /* readers add change_waiting_advice */
            return err_set(err, ERR_BUSY, "waiting for the new node %s to start", node->name);
        return err_set(err, ERR_BUSY,
                       "waiting for the new node %s to start; run `enfilade node start` on %s. If it will never work, "
                       "the administrators run `enfilade remove %s`, which drops the remaining steps",
                       node->name, node->name, node->name);
    }

    if (!change_apply_is_stored(r))
        return err_set(err, ERR_BUSY, "waiting for the nodes to store the previous step");
    return 0;
}

static int check_state(const struct change_progress *progress, struct err *err)
{
    if (change_progress_can_be_applied(progress))
        return 0;
    if (progress->state == CHANGE_OUTDATED)
        return err_set(err, ERR_USAGE, "it is outdated: %s%s", progress->why,
                       progress->is_refuted ? "; plan it again" : ". " CHANGE_UNKNOWN_ENDING);
    return err_set(err, ERR_USAGE, "it is %s", change_state_name(progress->state));
}

/* ---- publishing */

static struct revocation revocation_of(const struct note_key *key)
{
    struct revocation r = {.kind = REVOKED_APPROVER};
    memcpy(r.hash, key->public, sizeof(r.hash));
    return r;
}

static int collect_edits(const struct change_phase *phase, struct renew_changes *c, struct halt *lifted,
                         struct err *err)
{
    for (size_t i = 0; i < phase->edit_count; i++) {
        const struct change_edit *e = &phase->edits[i];

        if (e->kind == CHANGE_RESET_CLOCK) /* the next status takes it from the baseline */
            continue;
        if (e->kind == CHANGE_REVOKE_NODE)
            c->revoke_nodes[c->revoke_node_count++] = e->name;
        else if (e->kind == CHANGE_REVOKE_DEVICE)
            c->revoke_devices[c->revoke_device_count++] = e->name;
        else if (e->kind == CHANGE_REVOKE_KEY)
            c->revoke_hashes[c->revoke_hash_count++] = revocation_of(e->key);
        else if (e->removes)
            c->removed_policies[c->removed_policy_count++] = e->name;
        else if (e->kind == CHANGE_HALT_POLICY)
            c->halt_policies[c->halt_policy_count++] = e->name;
        else if (e->kind == CHANGE_LIFT_REVOCATION)
            c->lifted_nodes[c->lifted_node_count++] = e->name;
        else if (e->kind == CHANGE_LIFT_DEVICE)
            c->lifted_devices[c->lifted_device_count++] = e->name;
        else if (e->kind == CHANGE_DROP_DEVICES)
            c->dropped_devices = &e->drop->ids;
        else if (e->kind == CHANGE_LIFT_WITHDRAWAL)
            c->lifted_withdrawals[c->lifted_withdrawal_count++] = e->name;
        else if (!change_halt_parse(e->name, &lifted[c->lifted_count++]))
            return err_set(err, ERR_FORMAT, "%s has a malformed name", change_edit_key(e->kind));
    }

    c->lifted = lifted;
    return 0;
}

/* The root role has signed the status that lifts something. Like any status, it also needs a status key. */
static int sign_lifting_status(const struct applying *a, struct buf *note, struct err *err)
{
    const struct role_keys *role = &a->signatures->change->phases[a->phase].root->root.role[ROLE_STATUS];
    const struct ed25519_signer *key = &a->key->signer;
    return signing_add_by(note, key, signing_find_name(role->keys, role->count, key->public), err);
}

static int before_signing(void *arg, uint64_t version, struct err *err)
{
    struct applying *a = arg;
    if (version > STATUS_VERSION_MAX) /* a new key would inherit the exhausted numbers */
        return err_set(err, ERR_FULL,
                       "a status key has used up the version numbers; plan a change that replaces all status keys "
                       "with --out FILE, and run `enfilade change apply FILE`");

    TRY(change_claim_take(a->remote, a->signatures, a->phase, version, err));
    a->has_claim = true;
    return 0;
}

/* Another policy may be waiting for its owners, and the holders were not told that it would become active. */
static bool is_in_phase(const void *arg, const struct status_entry *e)
{
    const struct change_phase *phase = arg;
    for (size_t i = 0; i < phase->document_count; i++)
        if (status_entry_names(e, phase->documents[i].next))
            return true;
    return false;
}

/* The old keys could delete the pending change or use up the status's numbers. The new root ends their rights, and no
 * secret opens from then until the new key has signed. A pending change therefore keeps the usual order.
 * The status has no number yet, so a trial text stands for it. */
static int publish_root_first(const struct applying *a, const struct bytes *notes, size_t count, struct err *err)
{
    const struct change *c = a->signatures->change;
    if ((a->skips & CHANGE_SKIP_OLD_KEYS) == 0 || a->phase > 0 || !change_apply_replaces_status_keys(c))
        return 0;

    const size_t len = shelf_last_status(a->remote->shelf)->text.len + STATUS_GROWTH_LEN;
    struct err why = {0};
    if (hardware_key_try_plain(&a->key->signer, len, &why) != 0)
        return err_set(err, ERR_CONFIG, "the new status key has not signed a trial text of %zu bytes: %.400s. %s", len,
                       why.text, "If it cannot, plan another change. " CHANGE_SIGNER_ADVICE);
    return remote_publish(a->remote, &(struct remote_batch){.notes = notes, .count = count}, NULL, err);
}

/* Returns a reference to the parts of the current baseline, or NULL. The cache drops them with that baseline. */
static struct parts *hold_baseline_parts(const struct remote *r)
{
    const struct document *baseline = shelf_baseline(r->shelf, DOCUMENT_STATUS);
    if (baseline == NULL || baseline->parts == NULL || parts_load_all(baseline->parts, NULL) != 0)
        return NULL;
    return parts_ref(baseline->parts);
}

/* This follows the next status, so that no node takes the baseline for the current one. The nodes keep it, but answer
 * that it is old, and a failure must not hold back the removal of a key. */
static void publish_kept_baseline(const struct applying *a, struct buf *note, struct parts *parts)
{
    if (sign_lifting_status(a, note, NULL) != 0)
        return;

    shelf_preload_parts(a->remote->shelf, parts);
    (void)!remote_publish_note(a->remote, buf_view(note), NULL);
}

static int add_part_text(const struct parts *p, const uint8_t hash[HASH_LEN], struct arena *memory, struct bytes *ret,
                         struct err *err)
{
    CLEANUP(buf_done) struct buf text = {.max = DOCUMENT_MAX};
    if (!parts_write_text(p, hash, &text) || !buf_ok(&text))
        return err_nomem(err);

    *ret = BYTES(alloc_copy(memory, buf_view(&text)), text.len);
    return 0;
}

/* Builds the parts of an inventory from its rows, unless an earlier attempt has published them. */
static int add_built_parts(const struct applying *a, const struct change_document *d, struct arena *memory,
                           struct bytes *notes, size_t *count, struct err *err)
{
    if (d->rows == NULL || shelf_find_hash(a->remote->shelf, DOCUMENT_INVENTORY, d->next->hash) != NULL)
        return 0;
    TRY(change_rows_verify(a->signatures->change, a->remote->shelf, err));

    const struct parts *p = d->next->parts;
    TRY(add_part_text(p, p->hash, memory, &notes[(*count)++], err));
    for (unsigned i = 0; i < p->count; i++)
        if (!parts_have_in_common(p, d->before->parts, i))
            TRY(add_part_text(p, p->hashes[i], memory, &notes[(*count)++], err));
    return 0;
}

/* `signed_notes` has a place for each document, and `notes` for each document and part. */
static int publish_phase(struct applying *a, uint64_t span_ms, struct buf *signed_notes, struct bytes *notes,
                         struct err *err)
{
    const struct change_phase *phase = &a->signatures->change->phases[a->phase];
    struct renew_changes changes = {.allows_outage = true, /* change_guard has checked the phase */
                                    .is_roster_checked = true,
                                    .is_approved = is_in_phase,
                                    .approval = phase,
                                    .are_names_checked = true};
    struct halt lifted[CHANGE_EDITS_MAX];
    TRY(collect_edits(phase, &changes, lifted, err));

    size_t count = 0;
    for (; count < phase->document_count; count++) {
        TRY(change_signatures_note(a->signatures, &phase->documents[count], &signed_notes[count], err));
        notes[count] = buf_view(&signed_notes[count]);
    }
    const bool lifts = change_lifts_halts(a->signatures->change);
    if (lifts) {
        count--; /* it is published as the baseline */
        TRY(sign_lifting_status(a, &signed_notes[count], err));
    }

    const struct change_document *kept = a->phase == 0 ? change_kept_baseline(a->signatures->change) : NULL;
    CLEANUP_POINTER(parts_unref) struct parts *kept_parts = kept != NULL ? hold_baseline_parts(a->remote) : NULL;
    if (kept != NULL)
        count--;

    CLEANUP(arena_done) struct arena memory = {0};
    for (size_t i = 0; i < phase->document_count; i++)
        TRY(add_built_parts(a, &phase->documents[i], &memory, notes, &count, err));
    for (size_t i = 0; i < phase->part_count; i++)
        notes[count++] = phase->parts[i];
    TRY(publish_root_first(a, notes, count, err));
    remote_use_key(a->remote, a->key);

    const struct status_request request = {.changes = &changes,
                                           .span_ms = span_ms,
                                           .notes = notes,
                                           .note_count = count,
                                           .baseline =
                                               lifts ? buf_view(&signed_notes[phase->document_count - 1]) : BYTES_NONE,
                                           .version_floor = kept != NULL ? kept->next->version : 0,
                                           .before_signing = before_signing,
                                           .arg = a};
    int rc = status_publish(a->remote, &request, NULL, err);
    if (rc == 0 && kept != NULL)
        publish_kept_baseline(a, &signed_notes[phase->document_count - 1], kept_parts);
    if (rc == 0 || a->has_claim)
        return rc;

    struct change_progress now = change_progress_of(a->signatures, a->remote->shelf); /* status_publish has synced */
    bool is_overtaken = now.state == CHANGE_OUTDATED || now.phases_done != a->phase;
    if (is_overtaken)
        return err_set(err, ERR_STALE, "another signer was faster");
    return rc;
}

/* The guard must see each policy that the change concerns. A removed policy whose halt it lifts is named again. */
static void select_policies(struct remote *r, const struct change *c, const struct change_phase *phase)
{
    for (size_t i = 0; i < phase->edit_count; i++) {
        struct halt h;
        if (phase->edits[i].kind == CHANGE_LIFT_HALT && change_halt_parse(phase->edits[i].name, &h) &&
            h.policy[0] != '\0')
            remote_policies_select(r, h.policy);
    }

    for (size_t i = 0; i < c->document_count && remote_policies_are_partial(r->shelf); i++) {
        const struct document *d = c->documents[i].next;
        if (d->type == DOCUMENT_POLICY)
            remote_policies_select(r, d->name);
        else if (d->type != DOCUMENT_INVENTORY && d->type != DOCUMENT_STATUS)
            remote_policies_select_all(r);
    }
    if (change_has_edit(c, CHANGE_REVOKE_NODE, NULL))
        remote_policies_select_all(r);
}

int change_apply_check_returning_keys(const struct change *c, const struct shelf *live, struct err *err)
{
    for (size_t i = 0; i < c->phase_count && c->restore_since_ms == 0; i++)
        TRY(status_keys_check_next(live, c->base_root, c->phases[i].root, err));
    return 0;
}

int change_apply(struct remote *r, const struct user_key *key, const struct change_signatures *s,
                 uint64_t status_span_ms, unsigned skips, struct err *err)
{
    select_policies(r, s->change, &s->change->phases[0]); /* a lift has one phase */
    TRY(remote_policies_sync(r, err));

    struct change_progress progress = change_progress_of(s, r->shelf);
    struct applying a = {.remote = r, .key = key, .signatures = s, .phase = progress.phases_done, .skips = skips};
    TRY(check_state(&progress, err));
    const struct document *root = change_root_for(s->change, a.phase, shelf_root(r->shelf));
    TRY(change_hardware_check_signers(&root->root, CHANGE_SIGNER_ADVICE, err));
    if (!change_apply_has_key(r, key, s->change, a.phase))
        return err_set(err, ERR_USAGE,
                       "its step %zu needs another key: one of the status keys in root %llu, such as %s. `enfilade "
                       "change apply` takes that key with --key",
                       a.phase + 1, (unsigned long long)root->version, root->root.role[ROLE_STATUS].keys[0].name);
    TRY(status_publish_check_key(r, key, err));

    /* Those who have signed may have connected after the key was removed, and then their machines cannot know it. */
    if (a.phase == 0 && (skips & CHANGE_SKIP_GUARD) == 0)
        TRY(change_apply_check_returning_keys(s->change, r->shelf, err));
    if (a.phase > 0)
        TRY(check_previous_phase(r, s->change, a.phase, err));
    if ((skips & CHANGE_SKIP_REPAIR) == 0)
        TRY(change_repair_check_phase(r, s->change, a.phase, err));
    if ((skips & (CHANGE_SKIP_REPAIR | CHANGE_SKIP_GUARD)) == 0)
        TRY(change_guard_check_phase(r, s, a.phase, err));

    const struct change_phase *phase = &s->change->phases[a.phase];
    struct buf *signed_notes = alloc_zeroed(phase->document_count + 1, sizeof(*signed_notes));
    struct bytes *notes = alloc_zeroed(phase->document_count + phase->part_count + PARTS_MAX + 1, sizeof(*notes));
    int rc = publish_phase(&a, status_span_ms, signed_notes, notes, err);

    /* The next change may follow before anybody looks again. After a failure, change_lost_record_and_mark tries. */
    if (rc == 0 && a.phase + 1 == s->change->phase_count)
        (void)!change_pending_record(r, s->change, ENDING_APPLIED, &(struct err){0});

    for (size_t i = 0; i < phase->document_count; i++)
        buf_done(&signed_notes[i]);
    free(signed_notes);
    free(notes);
    return rc;
}
