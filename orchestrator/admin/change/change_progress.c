/* change_progress: a change has no state of its own, so its progress follows from the documents alone. */
#include "orchestrator/admin/change/change_progress.h"
#include "common/base/mutant.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_roots.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *change_state_name(enum change_state state)
{
    static const char *const names[] = {"waiting", "ready", "applying", "applied", "outdated", "cancelled"};
    return names[state];
}

static bool is_same(const struct document *a, const struct document *b)
{
    return a != NULL && b != NULL && hash_equal(a->hash, b->hash);
}

static const struct document *find_live(const struct shelf *live, const struct document *like)
{
    return shelf_find(live, like->type, bytes_str(like->name));
}

static bool leaves_out(const struct shelf *base, enum document_type type, const char *name)
{
    return type == DOCUMENT_POLICY && shelf_find(base, type, bytes_str(name)) == NULL;
}

static bool names_policy(const struct document *status, const char *name, const uint8_t hash[HASH_LEN])
{
    const struct status_entry *e = status_find_entry(&status->status, DOCUMENT_POLICY, bytes_str(name));
    return e != NULL && hash_equal(e->hash, hash);
}

static const struct document *find_root(const struct shelf *s, uint64_t version)
{
    for (size_t i = 0; i < shelf_roots_count(s); i++)
        if (shelf_roots_at(s, i)->version == version)
            return shelf_roots_at(s, i);
    return NULL;
}

bool change_progress_has_base(const struct change *c, const struct shelf *live)
{
    return is_same(c->base_root, find_root(live, c->base_root->version));
}

static bool starts_from(const struct shelf *base, const struct document *d)
{
    if (d->type == DOCUMENT_ROOT)
        return is_same(d, find_root(base, d->version));
    if (leaves_out(base, d->type, d->name))
        return names_policy(shelf_last_status(base), d->name, d->hash);
    return is_same(d, find_live(base, d));
}

/* A partial shelf lacks a policy only if the status names its newest version (remote_policies.h). The result then is
 * `stub`, with only the version and the hash. */
static const struct document *find_newest(const struct shelf *live, const struct document *like, struct document *stub)
{
    const struct document *held = find_live(live, like);
    if (held != NULL || like->type != DOCUMENT_POLICY || !shelf_is_partial(live, DOCUMENT_POLICY))
        return held;

    const struct status_entry *e =
        status_find_entry(&shelf_last_status(live)->status, like->type, bytes_str(like->name));
    if (e == NULL)
        return NULL;
    stub->version = e->version;
    memcpy(stub->hash, e->hash, HASH_LEN);
    return stub;
}

/* Is this one of the documents that the change publishes? */
static bool is_published_by(const struct change *c, const struct document *d)
{
    for (size_t i = 0; i < c->document_count; i++)
        if (is_same(c->documents[i].next, d) && !is_same(c->documents[i].before, d))
            return true;
    return false;
}

static bool has_edit(const struct document *status, const struct change_edit *e)
{
    char halt[sizeof(e->name) + 8];
    if (e->removes)
        return revoked_is_removed_policy(status, bytes_str(e->name));
    if (e->kind == CHANGE_DROP_DEVICES) /* the documents of its phase show it */
        return true;
    if (e->kind == CHANGE_RESET_CLOCK)
        return status->status.clock_resets >= strtoull(e->name, NULL, 10);
    if (e->kind == CHANGE_REVOKE_NODE)
        return status_revokes(status, REVOKED_NODE, bytes_str(e->name));
    if (e->kind == CHANGE_REVOKE_KEY)
        return status_revokes(status, REVOKED_APPROVER, BYTES_OF(e->key->public));
    if (e->kind == CHANGE_LIFT_REVOCATION)
        return !status_revokes(status, REVOKED_NODE, bytes_str(e->name));
    if (e->kind == CHANGE_LIFT_WITHDRAWAL)
        return change_find_withdrawal(status, e->name) == NULL;
    if (e->kind == CHANGE_LIFT_DEVICE)
        return revoked_check_device(status, bytes_str(e->name), NULL) == 0;
    if (e->kind == CHANGE_REVOKE_DEVICE)
        return revoked_check_device(status, bytes_str(e->name), NULL) == ERR_REVOKED;

    (void)snprintf(halt, sizeof(halt), "policy/%s", e->name);
    return e->kind == CHANGE_HALT_POLICY ? change_has_halt(status, halt) : !change_has_halt(status, e->name);
}

static bool is_named(const struct document *status, const struct document *d)
{
    if (d->type == DOCUMENT_REMOVAL) /* the root names it */
        return true;

    const struct status_entry *e = status_find_entry(&status->status, d->type, bytes_str(d->name));
    return e != NULL && e->version >= d->version;
}

bool change_progress_has_new_edit(const struct change *c, const struct document *before, const struct document *next)
{
    for (const struct change_phase *phase = c->phases; phase < c->phases + c->phase_count; phase++)
        for (size_t i = 0; i < phase->edit_count; i++)
            if (has_edit(next, &phase->edits[i]) && !has_edit(before, &phase->edits[i]))
                return true;
    return false;
}

static bool is_done(const struct change_phase *phase, const struct shelf *live)
{
    const struct document *status = shelf_status(live);
    if (status == NULL) /* a replaced key's status may name anything */
        return false;

    for (size_t i = 0; i < phase->document_count; i++) {
        struct document stub;
        const struct document *d = phase->documents[i].next, *held = find_newest(live, d, &stub);
        if (d->type == DOCUMENT_STATUS ? status->version <= d->version
                                       : held == NULL || held->version < d->version || !is_named(status, d))
            return false;
    }

    for (size_t i = 0; i < phase->edit_count; i++)
        if (!has_edit(status, &phase->edits[i]))
            return false;
    return true;
}

/* ---- has the network changed in another way? */

struct comparing {
    const struct change *change;
    const struct shelf *live;
    bool has_begun;
    struct change_progress *progress;
};

static void set_outdated(struct comparing *k, enum document_type type, const char *name)
{
    if (k->progress->state == CHANGE_OUTDATED)
        return;

    k->progress->state = CHANGE_OUTDATED;
    (void)snprintf(k->progress->why, sizeof(k->progress->why), "it does not start from the current %s%s%s",
                   document_type_name(type), name[0] != '\0' ? " " : "", name);
}

static void compare(struct comparing *k, enum document_type type, const char *name)
{
    struct document stub;
    const struct document *known = change_find(k->change, k->change->phase_count, type, name);
    const struct document *held =
        known != NULL ? find_newest(k->live, known, &stub) : shelf_find(k->live, type, bytes_str(name));
    const struct document *base = shelf_find(k->change->base, type, bytes_str(name));
    /* A new root removes the documents of the keys that it replaces, until their successors arrive. An older version of
     * a policy, which other keys have signed, is then the newest one. */
    const bool is_missing = held == NULL || (base != NULL && held->version < base->version);
    const bool may_be_missing = base == NULL || k->has_begun;
    const bool is_from_change = k->has_begun && is_published_by(k->change, held);
    const bool is_expected = is_missing ? may_be_missing : is_same(held, base) || is_from_change;
    if (!is_expected)
        set_outdated(k, type, name);
}

static void compare_entry(struct comparing *k, const struct status_entry *e)
{
    const struct change *c = k->change;
    if (!leaves_out(c->base, e->type, e->name)) {
        compare(k, e->type, e->name);
        return;
    }

    const struct document *held = shelf_find(k->live, e->type, bytes_str(e->name));
    if (!names_policy(c->base_status, e->name, held != NULL ? held->hash : e->hash))
        set_outdated(k, e->type, e->name);
}

/* Once it has begun, a change is finished even if a document that it does not touch was replaced. */
static void compare_documents(struct comparing *k)
{
    const struct change *c = k->change;
    const struct status *status = &shelf_last_status(k->live)->status;
    compare(k, DOCUMENT_ROOT, "");

    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next->type != DOCUMENT_STATUS)
            compare(k, c->documents[i].next->type, c->documents[i].next->name);
    if (k->has_begun)
        return;

    for (size_t i = 0; i < status->document_count; i++)
        compare_entry(k, &status->documents[i]);
}

static bool has_only_rosters(const struct change_phase *phase)
{
    for (size_t i = 0; i < phase->edit_count; i++)
        if (phase->edits[i].kind != CHANGE_REVOKE_NODE)
            return false;
    return phase->document_count == 1 && phase->documents[0].next->type == DOCUMENT_ROSTER;
}

bool change_progress_needs_only_roster(const struct change_signatures *s, size_t phases_done,
                                       const struct document *root)
{
    const struct change *c = s->change;
    for (size_t i = phases_done; i < c->phase_count; i++)
        if (!has_only_rosters(&c->phases[i]))
            return false;

    /* Nothing pins the change's own root, so its signers must hold the role in this one. */
    const struct role_keys *role = &root->root.role[ROLE_ROSTER];
    const struct change_need need = {.keys = role->keys, .count = role->count, .threshold = role->threshold};
    const bool is_signed = change_signatures_lacking(s, &need) == 0 || mutant("WAITING_SIGNERS");
    return is_signed && change_roster(c, phases_done) != shelf_roster(c->base);
}

static size_t count_done(const struct change *c, const struct shelf *live)
{
    size_t count = 0;
    while (count < c->phase_count && is_done(&c->phases[count], live))
        count++;
    return count;
}

/* Edits leave no version behind. Without this, a change could be applied again after the root role has undone it. */
static bool was_status_overridden(const struct change *c, const struct shelf *live)
{
    const struct document *baseline = shelf_baseline(live, DOCUMENT_STATUS);

    /* A key is revoked together with a new root, so nobody can have undone that before a status names the root. */
    const bool has_root = is_named(shelf_last_status(live), c->phases[0].root);
    bool has_edits = false;
    for (const struct change_phase *phase = c->phases; phase < c->phases + c->phase_count; phase++)
        for (size_t i = 0; i < phase->edit_count; i++)
            has_edits = has_edits || phase->edits[i].kind != CHANGE_REVOKE_KEY || has_root;

    if (shelf_last_status(live)->version > c->base_status->version + CHANGE_LIFT_GAP / 2)
        return has_edits;
    const bool has_newer_baseline = baseline != NULL && baseline->version > c->base_status->version;
    return has_edits && has_newer_baseline && !is_published_by(c, baseline);
}

/* A status of the root role that does not name a phase's new roster was signed before that phase, and so has not
 * undone it. A change that waits for a repair therefore continues after a lift. */
static bool continues_after_lift(const struct change *c, size_t phases_done, const struct shelf *live)
{
    const struct document *baseline = shelf_baseline(live, DOCUMENT_STATUS);
    if (phases_done == 0 || baseline == NULL || baseline->version <= c->base_status->version)
        return false;

    const struct document *roster = change_roster(c, phases_done + 1);
    return roster != change_roster(c, phases_done) && !is_named(baseline, roster);
}

static struct change_progress outdated(const char *why)
{
    struct change_progress p = {.state = CHANGE_OUTDATED};
    WORDS_COPY(p.why, why);
    return p;
}

static struct change_progress compare_with(const struct change_signatures *s, const struct shelf *live)
{
    const struct change *c = s->change;
    const bool is_complete = change_signatures_are_complete(s);
    struct change_progress p = {.state = is_complete ? CHANGE_READY : CHANGE_WAITING};
    struct comparing k = {.change = c, .live = live, .progress = &p};
    if (shelf_last_status(live) == NULL || shelf_root(live) == NULL)
        return outdated("it does not start from a root and status known here");

    struct document stub;
    if (is_complete)
        for (size_t i = 0; i < c->document_count; i++)
            k.has_begun = k.has_begun || is_published_by(c, find_newest(live, c->documents[i].next, &stub));

    const size_t phases_done = is_complete ? count_done(c, live) : 0;
    const bool has_own_roster = c->restore_since_ms == 0 && is_published_by(c, shelf_roster(live));
    if (!has_own_roster || !change_progress_needs_only_roster(s, phases_done, shelf_root(live)))
        compare_documents(&k);
    const bool is_unbegun_restore = c->restore_since_ms != 0 && !k.has_begun;
    if (is_unbegun_restore && (p.state == CHANGE_OUTDATED || !change_restore_covers(c, live)))
        return outdated("this machine has newer documents, so copy its cache to the backups");
    if (p.state == CHANGE_OUTDATED)
        return p;

    p.phases_done = phases_done;
    if (p.phases_done == c->phase_count)
        p.state = CHANGE_APPLIED;
    else if (was_status_overridden(c, live) && !continues_after_lift(c, p.phases_done, live))
        p = outdated("the root role has signed a status since it was planned");
    else if (k.has_begun || p.phases_done > 0)
        p.state = CHANGE_APPLYING;
    return p;
}

/* ---- how has it ended? */

/* New status keys may begin with a lower version. */
bool change_progress_is_past_base(const struct change *c, const struct document *status)
{
    const struct status_entry *root = status_find_entry(&status->status, DOCUMENT_ROOT, bytes_str(""));
    return status->version > c->base_status->version || (root != NULL && root->version > c->base_root->version);
}

static bool has_same_status_keys(const struct change *c, const struct shelf *live)
{
    return shelf_roots_have_same_role(c->base_root, shelf_root(live), ROLE_STATUS);
}

/* The network has not reached this version, or has another document with it. */
static bool was_never_published(const struct change *c, const struct change_document *d, const struct shelf *live)
{
    const struct document *next = d->next, *status = shelf_last_status(live);
    if (next->type == DOCUMENT_STATUS)
        return status->version <= next->version && has_same_status_keys(c, live);
    if (next->type == DOCUMENT_ROOT && find_root(live, next->version) != NULL)
        return !starts_from(live, next);

    const struct status_entry *e = status_find_entry(&status->status, next->type, bytes_str(next->name));
    if (e == NULL)
        return next->type == DOCUMENT_POLICY && d->before == NULL &&
               !revoked_is_removed_policy(status, bytes_str(next->name));
    return e->version < next->version || (e->version == next->version && !hash_equal(e->hash, next->hash));
}

/* This machine may lack the part of the status that has a workload's revocation. */
static bool lacks_edit(const struct document *status, const struct change_edit *e)
{
    if (e->kind == CHANGE_REVOKE_DEVICE)
        return revoked_check_device(status, bytes_str(e->name), NULL) == 0;
    return e->kind < CHANGE_LIFT_HALT && !has_edit(status, e);
}

static bool is_refuted(const struct change *c, const struct shelf *live)
{
    const struct document *status = shelf_last_status(live);
    if (status == NULL || shelf_root(live) == NULL || !change_progress_is_past_base(c, status))
        return false;

    for (size_t i = 0; i < c->document_count; i++)
        if (was_never_published(c, &c->documents[i], live))
            return true;
    if (was_status_overridden(c, live) || !has_same_status_keys(c, live)) /* the edits may have been lifted */
        return false;

    for (const struct change_phase *phase = c->phases; phase < c->phases + c->phase_count; phase++)
        for (size_t i = 0; i < phase->edit_count; i++)
            if (lacks_edit(status, &phase->edits[i]))
                return true;
    return false;
}

/* The administrators end a half-applied change by removing a node that it has added, which also revokes that node. */
static bool has_revoked_new_node(const struct change *c, const struct shelf *live)
{
    const struct roster *last = &change_last_roster(c)->roster;
    for (const struct roster_node *n = last->nodes; n < last->nodes + last->count; n++)
        if (roster_find(shelf_roster(c->base), bytes_str(n->name)) == NULL &&
            status_revokes(shelf_last_status(live), REVOKED_NODE, bytes_str(n->name)))
            return true;
    return false;
}

struct change_progress change_progress_of(const struct change_signatures *s, const struct shelf *live)
{
    struct change_progress p = compare_with(s, live);
    p.is_refuted = p.state == CHANGE_OUTDATED && is_refuted(s->change, live) && !mutant("ENDING_REFUTED");
    p.is_given_up = p.is_refuted && change_signatures_are_complete(s) && has_revoked_new_node(s->change, live);
    return p;
}

static bool is_all_done(const struct change *c, const struct shelf *shelf)
{
    return shelf_last_status(shelf) != NULL && count_done(c, shelf) == c->phase_count;
}

bool change_progress_was_applied(const struct change_signatures *s, const struct shelf *live, const struct shelf *proof)
{
    const struct change *c = s->change;
    const struct document *last = NULL;
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next->type != DOCUMENT_STATUS && !is_same(c->documents[i].next, c->documents[i].before))
            last = c->documents[i].next;

    if (last != NULL && !starts_from(proof, last))
        return false;

    /* A lift or a reset of the clock shows only in a status, and a later status may have the halt again. */
    const bool has_effect = is_all_done(c, proof) || (!change_lifts_halts(c) && is_all_done(c, live));
    return has_effect && change_signatures_are_complete(s);
}

/* Changes of different documents conflict too. The effect on secrets depends on the roster and the policies together,
 * so the description of one would be wrong after the other. */
bool change_progress_conflicts(const struct change *a, const struct change *b)
{
    if (a->document_count == 0 || b->document_count == 0)
        return false;
    return a->drop != NULL || b->drop != NULL || change_lifts_halts(a) == change_lifts_halts(b);
}
