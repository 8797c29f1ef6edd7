/* change_draft: collects the phases, and puts the base before them at the end. */
#include "orchestrator/admin/change/change_draft.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/base/yaml.h"
#include "common/documents/lifetime.h"
#include "common/documents/policy_end.h"
#include "common/documents/schema.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/change/change_base.h"
#include "orchestrator/admin/change/change_drop.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_rows.h"
#include "orchestrator/admin/publish/next_version.h"
#include "proto/level.h"
#include <stdio.h>
#include <string.h>

#define RENEWED_POLICIES_MAX 64u
#define POLICY_AHEAD_MS (365 * DAY_MS + CHANGE_RENEW_AHEAD_MS) /* so that a yearly renewal is enough */

void change_draft_init(struct change_draft *d, const struct shelf *base)
{
    /* Only an earlier root verifies the status of a key that was replaced. */
    const struct document *status = shelf_status(base);
    const bool may_be_short =
        status != NULL && status == shelf_last_status(base) && change_base_may_be_short(&status->status);
    *d = (struct change_draft){.base = base, .has_whole_base = !may_be_short};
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

static void write_block(const char *key, struct bytes text, struct buf *out)
{
    buf_printf(out, "%s: %zu\n", key, text.len);
    buf_put(out, text);
}

void change_draft_older_root(struct change_draft *d, struct bytes note)
{
    write_block("base", note, &d->older_roots);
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
    write_block("document", text, &d->phases);
    d->raises_level |= root_text_forms(text) > document_forms(shelf_root(d->base));

    /* A new root changes which signatures of each policy count. */
    d->has_whole_base |= bytes_start_with(text, "enfilade: root/");
    name_text name = "";
    const struct yaml_claim claim = {"name", name, sizeof(name)};
    if (bytes_start_with(text, "enfilade: policy/") && yaml_claims(text, &claim, 1, NULL) == 0)
        buf_printf(&d->names, "\n%s\n", name);
}

static bool has_many_policies(const struct change_draft *d)
{
    return shelf_last_status(d->base)->status.document_count > SHELF_POLICIES_EARLIER_MAX + 3;
}

void change_draft_same_policy(struct change_draft *d, const struct document *policy)
{
    if (d->has_whole_base && d->has_open_phase && has_many_policies(d))
        buf_printf(&d->phases, "same-policy: %s\n", policy->name);
    else
        change_draft_document(d, policy->text);
}

bool change_draft_may_renew_policy(const struct change_draft *d)
{
    return d->renewed_policy_count < RENEWED_POLICIES_MAX || !has_many_policies(d);
}

void change_draft_keep_baseline(struct change_draft *d, const struct document *root)
{
    const struct document *baseline = shelf_baseline(d->base, DOCUMENT_STATUS);
    if (baseline == NULL || shelf_level(d->base) < LEVEL_KEPT_BASELINE)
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
    d->has_whole_base = true; /* any of them may name its root certificate */
    write_block("key-attestation", text, &d->phases);
}

/* ---- parts */

static void write_part(const char *key, const struct parts *p, const uint8_t hash[HASH_LEN], struct buf *out)
{
    struct buf text;
    buf_init(&text, CHANGE_MAX);
    out->failed |= !parts_write_text(p, hash, &text) || !buf_ok(&text);
    write_block(key, buf_view(&text), out);
    buf_done(&text);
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

    if (next != NULL && shelf_level(d->base) >= LEVEL_CHANGE_ROWS)
        return change_rows_write(base, next, &d->phases, err);

    TRY(write_own_parts("base-part", base, next, &d->base_parts, err));
    TRY(write_own_parts("part", next, base, &d->phases, err));
    if (buf_ok(&d->base_parts) && buf_ok(&d->phases) && d->base_parts.len + d->phases.len <= CHANGE_MAX)
        return 0;

    TRY(level_require(shelf_level(d->base), LEVEL_CHANGE_ROWS, err, ERR_TOO_LONG, "a change with so many workloads"));
    return err_set(err, ERR_TOO_LONG,
                   "the change is too long with the parts of the inventory; change fewer workloads at once");
}

int change_draft_lifts(struct change_draft *d, const struct change_edit *lifts, size_t count, struct err *err)
{
    const struct document *status = shelf_last_status(d->base);
    struct parts *next = NULL;
    struct buf text = {0};
    int rc = change_lifting_status(status, lifts, count, &text, err);
    change_draft_document(d, buf_view(&text));
    buf_done(&text);
    TRY(rc);

    if (lifts->kind == CHANGE_DROP_DEVICES)
        TRY(change_draft_parts(d, lifts->drop->inventory->parts, err));

    /* Every reader builds the next parts from those of the base, to see that nothing else is lifted. */
    if (change_lifts_row(status, lifts, count)) {
        TRY(write_own_parts("base-part", status->parts, NULL, &d->base_parts, err));
        TRY(change_lifting_parts(status, lifts, count, &next, err));
        rc = write_own_parts("part", next, status->parts, &d->phases, err);
        parts_unref(next);
    }

    for (size_t i = 0; i < count; i++)
        change_draft_edit(d, lifts[i].kind, lifts[i].name);
    return rc;
}

/* ---- the whole text */

struct writing {
    const struct change_draft *draft;
    struct buf *out;
};

static void write_root(void *out, struct document *d)
{
    write_block("base", d->note, out);
}

static bool is_left_out(const struct change_draft *draft, const struct document *d)
{
    if (d->type != DOCUMENT_POLICY || draft->has_whole_base ||
        d != shelf_policy_in_force(draft->base, bytes_str(d->name)))
        return false;

    char line[sizeof(d->name) + 2];
    (void)snprintf(line, sizeof(line), "\n%s\n", d->name);
    return !bytes_contain(buf_view(&draft->names), line);
}

static void write_base(void *arg, struct document *d)
{
    const struct writing *w = arg;
    if (is_left_out(w->draft, d))
        return;

    const bool is_written_apart = d->type == DOCUMENT_ROOT || d->type == DOCUMENT_STATUS;
    if (document_type_info(d->type)->is_of_network && !is_written_apart && d->type != DOCUMENT_REMOVAL &&
        d == shelf_find(w->draft->base, d->type, bytes_str(d->name)))
        write_block("base", d->note, w->out);
}

int change_draft_finish(const struct change_draft *d, uint64_t now_ms, struct change **ret, struct err *err)
{
    const struct document *status = shelf_last_status(d->base);
    char created[CLOCK_TEXT_LEN + 1];
    if (status == NULL)
        return err_set(err, ERR_DOCUMENTS, "the network's status document is missing");

    clock_text(now_ms, created);
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, CHANGE_MAX);
    buf_printf(&text, "enfilade: change/v1\nnetwork: %s\ncreated: %s\n", status->network, created);
    if (d->restore_since_ms != 0) {
        char since[CLOCK_TEXT_LEN + 1];
        clock_text(d->restore_since_ms, since);
        buf_printf(&text, "restore-since: %s\n", since);
    }
    if (d->raises_level)
        buf_printf(&text, CHANGE_RAISE_KEY ": %u\n", LEVEL_SSHSIG);

    buf_put(&text, buf_view(&d->older_roots));
    if (d->has_whole_base)
        shelf_roots_each_of_tail(d->base, write_root, &text);
    else
        write_root(&text, shelf_root(d->base));
    shelf_each(d->base, write_base, &(struct writing){d, &text});
    write_block("base", status->note, &text);
    if (d->keeps_baseline)
        write_block("base", shelf_baseline(d->base, DOCUMENT_STATUS)->note, &text);
    buf_put(&text, buf_view(&d->base_parts));
    buf_put(&text, buf_view(&d->phases));
    buf_str(&text, "end: change\n");

    const bool are_pieces_whole = buf_ok(&d->phases) && buf_ok(&d->base_parts) && buf_ok(&d->older_roots);
    if (!buf_ok(&text) || !buf_ok(&d->names) || !are_pieces_whole)
        return err_set(err, ERR_TOO_LONG, "a change may have at most %u bytes; make several", CHANGE_MAX);
    return change_parse(buf_view(&text), "the new change", ret, NULL, err);
}

/* ---- renewal */

int change_draft_renew(struct change_draft *d, const struct document *old, uint64_t now_ms, uint64_t lifetime_ms,
                       struct err *err)
{
    struct buf text;
    TRY(next_version_text(d->base, old, now_ms, lifetime_ms, &text, err));
    d->renewed_policy_count += old->type == DOCUMENT_POLICY;
    change_draft_document(d, buf_view(&text));
    buf_done(&text);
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
