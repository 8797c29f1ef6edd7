/* change_draft: collects the phases, and puts the base before them at the end. */
#include "orchestrator/admin/change/change_draft.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/base/yaml.h"
#include "common/documents/lifetime.h"
#include "common/documents/policy_end.h"
#include "common/documents/schema.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/change/change_base.h"
#include "orchestrator/admin/change/change_drop.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_lines.h"
#include "orchestrator/admin/change/change_rows.h"
#include "orchestrator/admin/publish/next_version.h"
#include <stdio.h>
#include <string.h>

#define MANY_POLICIES 256u
#define RENEWED_POLICIES_MAX 64u
#define POLICY_AHEAD_MS (365 * DAY_MS + CHANGE_RENEW_AHEAD_MS) /* so that a yearly renewal is enough */

void change_draft_init(struct change_draft *d, const struct shelf *base)
{
    *d = (struct change_draft){.base = base};
    buf_init(&d->names, CHANGE_MAX);
    buf_init(&d->older_roots, CHANGE_MAX);
    buf_init(&d->base_parts, CHANGE_MAX);
    buf_init(&d->phases, CHANGE_MAX);
}

void change_draft_done(struct change_draft *d)
{
    buf_done(&d->names);
    buf_done(&d->older_roots);
    buf_done(&d->base_parts);
    buf_done(&d->phases);
}

void change_draft_older_root(struct change_draft *d, struct bytes note)
{
    change_lines_write_block("base", note, &d->older_roots);
}

static void open_phase(struct change_draft *d)
{
    if (!d->has_open_phase)
        buf_printf(&d->phases, "step: %zu\n", ++d->phase_count);
    d->has_open_phase = true;
}

void change_draft_end_phase(struct change_draft *d)
{
    d->has_open_phase = false;
    d->edit_count = 0;
}

void change_draft_document(struct change_draft *d, struct bytes text)
{
    open_phase(d);
    change_lines_write_block("document", text, &d->phases);
    d->raises_level |= document_text_forms(text) > document_forms(shelf_root(d->base));

    name_text name = "";
    const struct yaml_claim claim = {"name", name, sizeof(name)};
    if (bytes_start_with(text, "enfilade: policy/") && yaml_claims(text, &claim, 1, NULL) == 0)
        buf_printf(&d->names, "\n%s\n", name);
}

static bool has_many_policies(const struct change_draft *d)
{
    return shelf_last_status(d->base)->status.document_count > MANY_POLICIES + 3;
}

void change_draft_same_policy(struct change_draft *d, const struct document *policy, bool saves_room)
{
    if (!saves_room && !has_many_policies(d)) {
        change_draft_document(d, policy->text);
        return;
    }

    buf_printf(&d->phases, "same-policy: %s\n", policy->name);
    buf_printf(&d->names, "\n%s\n", policy->name);
}

bool change_draft_may_renew_policy(const struct change_draft *d)
{
    return d->renewed_policy_count < RENEWED_POLICIES_MAX || !has_many_policies(d);
}

void change_draft_keep_baseline(struct change_draft *d, const struct document *root)
{
    const struct document *baseline = shelf_baseline(d->base, DOCUMENT_STATUS);
    if (baseline == NULL)
        return;

    /* New status keys would inherit a version that a thief has raised. A lift that was never finished is not kept. */
    if (baseline->version > INT64_MAX / 4 || baseline->version > shelf_last_status(d->base)->version)
        return;

    d->keeps_baseline = document_check_role(baseline->note, &root->root, ROLE_ROOT, NULL) != 0 ||
                        document_check_role(baseline->note, &root->root, ROLE_STATUS, NULL) != 0;
    if (d->keeps_baseline)
        change_draft_document(d, baseline->text);
}

static void write_edit(struct change_draft *d, const char *key, const char *name)
{
    open_phase(d);
    buf_printf(&d->phases, "%s: %s\n", key, name);
    buf_printf(&d->names, "\n%s\n", name);
}

void change_draft_edit(struct change_draft *d, enum change_edit_kind kind, const char *name)
{
    if (d->edit_count == CHANGE_EDITS_MAX)
        change_draft_end_phase(d);
    write_edit(d, change_edit_key(kind), name);
    d->edit_count++;
}

void change_draft_remove_policy(struct change_draft *d, const char *name)
{
    write_edit(d, CHANGE_REMOVE_POLICY_KEY, name);
}

void change_draft_attestation(struct change_draft *d, struct bytes text)
{
    d->has_attestation = true;
    change_lines_write_block("key-attestation", text, &d->phases);
}

/* ---- parts */

static void write_part(const char *key, const struct parts *p, const uint8_t hash[HASH_LEN], struct buf *out)
{
    CLEANUP(buf_done) struct buf text = {.max = CHANGE_MAX};
    out->failed |= !parts_write_text(p, hash, &text) || !buf_ok(&text);
    change_lines_write_block(key, buf_view(&text), out);
}

static int write_own_parts(const char *key, struct parts *p, const struct parts *other, struct buf *out,
                           struct err *err)
{
    if (p == NULL)
        return 0;

    write_part(key, p, p->hash, out);
    for (unsigned i = 0; i < p->count; i++) {
        if (parts_have_in_common(p, other, i))
            continue;
        TRY(parts_load(p, i, err));
        write_part(key, p, p->hashes[i], out);
    }
    return 0;
}

int change_draft_parts(struct change_draft *d, struct parts *next, struct err *err)
{
    const struct document *inventory = shelf_inventory(d->base);
    struct parts *base = inventory != NULL ? inventory->parts : NULL;
    if (base != NULL)
        TRY(parts_load_index(base, err));

    if (next != NULL)
        return change_rows_write(base, next, &d->phases, err);

    TRY(write_own_parts("base-part", base, NULL, &d->base_parts, err));
    if (buf_ok(&d->base_parts) && buf_ok(&d->phases) && d->base_parts.len + d->phases.len <= CHANGE_MAX)
        return 0;

    return err_set(err, ERR_FULL,
                   "the change is too long with the parts of the inventory; change fewer workloads at once");
}

int change_draft_lifts(struct change_draft *d, const struct change_edit *lifts, size_t count, struct err *err)
{
    const struct document *status = shelf_last_status(d->base);
    CLEANUP_POINTER(parts_unref) struct parts *next = NULL;
    CLEANUP(buf_done) struct buf text = {0};

    TRY(change_lifting_status(status, lifts, count, &text, err));
    change_draft_document(d, buf_view(&text));

    if (lifts->kind == CHANGE_DROP_DEVICES)
        TRY(change_draft_parts(d, lifts->drop->inventory->parts, err));

    /* Every reader builds the next parts from those of the base, to see that nothing else is lifted. */
    if (change_lifts_row(status, lifts, count)) {
        TRY(write_own_parts("base-part", status->parts, NULL, &d->base_parts, err));
        TRY(change_lifting_parts(status, lifts, count, &next, err));
        TRY(write_own_parts("part", next, status->parts, &d->phases, err));
    }

    for (size_t i = 0; i < count; i++)
        change_draft_edit(d, lifts[i].kind, lifts[i].name);
    return 0;
}

/* ---- the whole text */

enum base_roots { ROOTS_RECENT, ROOTS_WITH_NEW_ROLES, ROOTS_NEWEST };

struct writing {
    const struct change_draft *draft;
    enum base_roots roots;
    bool has_all_policies;
    const struct document *last_root; /* that was written */
    struct buf *out;
};

static bool has_new_roles(const struct document *before, const struct document *root)
{
    for (enum role role = 0; role < ROLE_COUNT; role++)
        if (before == NULL || !shelf_roots_have_same_role(before, root, role))
            return true;
    return false;
}

static void write_earlier_root(void *arg, struct document *d)
{
    struct writing *w = arg;
    if (d == shelf_root(w->draft->base) || (w->roots == ROOTS_WITH_NEW_ROLES && !has_new_roles(w->last_root, d)))
        return;

    change_lines_write_block("base", d->note, w->out);
    w->last_root = d;
}

static bool is_left_out(const struct writing *w, const struct document *d)
{
    if (d->type != DOCUMENT_POLICY || w->has_all_policies ||
        d != shelf_policy_in_force(w->draft->base, bytes_str(d->name)))
        return false;

    char line[sizeof(d->name) + 2];
    (void)snprintf(line, sizeof(line), "\n%s\n", d->name);
    return !bytes_contain(buf_view(&w->draft->names), line);
}

static void write_base(void *arg, struct document *d)
{
    const struct writing *w = arg;
    if (is_left_out(w, d))
        return;

    const bool is_written_apart = d->type == DOCUMENT_ROOT || d->type == DOCUMENT_STATUS;
    if (document_type_info(d->type)->is_of_network && !is_written_apart && d->type != DOCUMENT_REMOVAL &&
        d == shelf_find(w->draft->base, d->type, bytes_str(d->name)))
        change_lines_write_block("base", d->note, w->out);
}

/* Replaces the text in *out, and returns whether it fits. */
static bool write_text(const struct change_draft *d, uint64_t now_ms, enum base_roots roots, bool has_all_policies,
                       struct buf *out)
{
    const struct document *status = shelf_last_status(d->base);
    struct writing w = {.draft = d, .roots = roots, .has_all_policies = has_all_policies, .out = out};
    buf_done(out);
    buf_init(out, CHANGE_MAX);

    buf_printf(out, "enfilade: change/v1\nnetwork: %s\ncreated: %s\n", status->network, time_text(now_ms).text);
    if (d->restore_since_ms != 0)
        buf_printf(out, "restore-since: %s\n", time_text(d->restore_since_ms).text);
    if (d->raises_level)
        buf_printf(out, CHANGE_RAISE_KEY ": %u\n", STATUS_LEVEL_SSHSIG);

    if (roots == ROOTS_RECENT)
        buf_put(out, buf_view(&d->older_roots));
    if (roots != ROOTS_NEWEST)
        shelf_roots_each_of_tail(d->base, write_earlier_root, &w);
    change_lines_write_block("base", shelf_root(d->base)->note, out);
    shelf_each(d->base, write_base, &w);
    change_lines_write_block("base", status->note, out);
    if (d->keeps_baseline)
        change_lines_write_block("base", shelf_baseline(d->base, DOCUMENT_STATUS)->note, out);

    buf_put(out, buf_view(&d->base_parts));
    buf_put(out, buf_view(&d->phases));
    buf_str(out, "end: change\n");
    return buf_ok(out) && (roots != ROOTS_RECENT || buf_ok(&d->older_roots));
}

/* Writes the change with as much of the base as its readers need, and returns whether it fits. */
static bool write_best_text(const struct change_draft *d, uint64_t now_ms, struct buf *out)
{
    /* Only an earlier root verifies the status of a key that was replaced, and no node can be asked in a restore. */
    const struct document *status = shelf_last_status(d->base);
    if (status != shelf_status(d->base) || d->restore_since_ms != 0)
        return write_text(d, now_ms, ROOTS_RECENT, true, out) || write_text(d, now_ms, ROOTS_WITH_NEW_ROLES, true, out);

    if (!change_base_may_be_short(&status->status) && write_text(d, now_ms, ROOTS_RECENT, true, out))
        return true;

    /* Any policy may name the root certificate of a key attestation. */
    return write_text(d, now_ms, ROOTS_NEWEST, d->has_attestation, out);
}

int change_draft_finish(const struct change_draft *d, uint64_t now_ms, struct change **ret, struct err *err)
{
    if (shelf_last_status(d->base) == NULL)
        return err_set(err, ERR_DOCUMENTS, "the network's status document is missing");

    CLEANUP(buf_done) struct buf text = {0};
    const bool are_pieces_whole = buf_ok(&d->names) && buf_ok(&d->phases) && buf_ok(&d->base_parts);
    if (!are_pieces_whole || !write_best_text(d, now_ms, &text))
        return err_set(err, ERR_FULL, "a change may have at most %u bytes; make several", CHANGE_MAX);
    return change_parse(buf_view(&text), "the new change", ret, NULL, err);
}

/* ---- renewal */

int change_draft_renew(struct change_draft *d, const struct document *old, uint64_t now_ms, uint64_t lifetime_ms,
                       struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    TRY(next_version_text(d->base, old, now_ms, lifetime_ms, &text, err));
    d->renewed_policy_count += old->type == DOCUMENT_POLICY;
    change_draft_document(d, buf_view(&text));
    return 0;
}

const struct document *change_draft_policy(const struct shelf *base, const struct status_entry *e)
{
    return e->type == DOCUMENT_POLICY ? shelf_find(base, DOCUMENT_POLICY, bytes_str(e->name)) : NULL;
}

/* One that was renewed today is left out, so that the next change has room for the others. */
static bool policy_expires_soon(const struct document *policy, uint64_t now_ms)
{
    const bool is_fresh = now_ms < policy->issued_ms + DAY_MS && !next_version_is_due(policy, now_ms);
    return !is_fresh && policy->expires_ms < now_ms + POLICY_AHEAD_MS;
}

bool change_draft_policy_is_due(const struct shelf *base, const struct document *policy, uint64_t now_ms,
                                uint64_t lifetime_ms)
{
    if (policy == NULL || policy_end_ms(policy) != 0 || status_lists_policy_halt(shelf_last_status(base), policy->name))
        return false;
    return lifetime_ms != lifetime_of(policy) || policy->issued_ms > now_ms + CLOCK_SKEW_MS ||
           policy_expires_soon(policy, now_ms);
}

/* A policy needs its owners' signatures. It keeps its old date until the root has lost its own, which comes much
 * sooner, so that an absent owner cannot hold that up. */
static uint64_t proposed_lifetime(const struct shelf *base, const struct document *d, uint64_t now_ms)
{
    const bool waits = d->type == DOCUMENT_POLICY && lifetime_of(shelf_root(base)) != LIFETIME_ENDLESS &&
                       !policy_expires_soon(d, now_ms);
    return waits ? lifetime_of(d) : lifetime_renewed(d);
}

bool change_draft_renewal_is_due(const struct shelf *base, uint64_t now_ms)
{
    const struct document *status = shelf_last_status(base);
    if (status == NULL)
        return false;

    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        const struct document *d = shelf_find(base, e->type, bytes_str(e->name));
        if (d == NULL || status_lists_policy_halt(status, d->name))
            continue;

        const bool expires_soon = next_version_is_due(d, now_ms) && d->expires_ms < now_ms + CHANGE_RENEW_AHEAD_MS;
        if (expires_soon || proposed_lifetime(base, d, now_ms) != lifetime_of(d))
            return true;
    }
    return false;
}

static int renew_all(struct change_draft *d, uint64_t now_ms, struct err *err)
{
    const struct document *status = shelf_last_status(d->base);
    for (enum document_type type = DOCUMENT_ROOT; type <= DOCUMENT_INVENTORY; type++) {
        const struct document *old = shelf_find(d->base, type, BYTES_NONE);
        if (old == NULL)
            return err_set(err, ERR_DOCUMENTS, "the network's %s is missing", document_type_name(type));
        TRY(change_draft_renew(d, old, now_ms, lifetime_renewed(old), err));
    }

    if (status == NULL)
        return 0;

    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct document *policy = change_draft_policy(d->base, &status->status.documents[i]);
        const uint64_t lifetime_ms = policy != NULL ? proposed_lifetime(d->base, policy, now_ms) : 0;
        if (change_draft_policy_is_due(d->base, policy, now_ms, lifetime_ms) && change_draft_may_renew_policy(d))
            TRY(change_draft_renew(d, policy, now_ms, lifetime_ms, err));
    }
    return 0;
}

int change_draft_renewal(const struct shelf *base, uint64_t now_ms, struct change **ret, struct err *err)
{
    CLEANUP(change_draft_done) struct change_draft d;
    change_draft_init(&d, base);
    TRY(renew_all(&d, now_ms, err));
    return change_draft_finish(&d, now_ms, ret, err);
}
