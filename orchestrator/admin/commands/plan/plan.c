/* plan: puts the next documents into phases. The first phase has everything but the further rosters.
 *
 * If that phase revokes, halts or replaces a key, it must never wait for the guard. Edited nodes and policies then
 * follow in the next phase. */
#include "orchestrator/admin/commands/plan/plan.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/documents/policy_end.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/commands/plan/plan_fleets.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"
#include "orchestrator/admin/commands/plan/plan_leaving_keys.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include "orchestrator/admin/commands/plan/plan_record.h"
#include "orchestrator/admin/commands/plan/plan_removals.h"
#include "orchestrator/admin/commands/plan/plan_unapplied.h"
#include "orchestrator/admin/commands/plan/plan_workload_owners.h"
#include "orchestrator/admin/guard/guard_nodes.h"
#include "orchestrator/admin/publish/capacity.h"
#include "orchestrator/cli/cli.h"
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define HALTED_STAY_MAX 509u /* with more policies, dropped ones leave the status */

/* ---- comparing */

static int read_file(struct planning *p, struct err *err)
{
    const char *path = p->options->path, *network = plan_current(p, DOCUMENT_ROOT)->network;
    CLEANUP(buf_done) struct buf text = {0};
    if (plan_has_files(p))
        TRY(file_read(path, NETWORK_FILE_MAX, &text, err));
    TRY(network_file_parse(plan_has_files(p) ? buf_view(&text) : p->options->text, path, &p->file, err));

    if (!str_equal(p->file->network, network))
        return err_set(err, ERR_CONFIG, "%s describes the network %s, but the configuration is for %s", path,
                       p->file->network, network);
    return 0;
}

static int compare(struct planning *p, struct err *err)
{
    TRY(read_file(p, err));
    if (p->options->admits != NULL && p->file->policies == NULL)
        return err_set(err, ERR_CONFIG, "--admit edits a policy, so %s needs the key `policies`", p->options->path);

    TRY(plan_root(p, err));
    TRY(plan_roster(p, err));
    TRY(plan_inventory(p, err));
    if (p->file->policies != NULL) {
        TRY(plan_read_policies(p, err));
        TRY(plan_first_policies(p, err));
        TRY(plan_fit(p, err));
        TRY(plan_approvers(p, err));
        TRY(plan_enter(p, err));
        TRY(plan_leave(p, err));
        TRY(plan_fleets_check(p, err));
    }

    TRY(plan_hardware_forms(p, err));
    TRY(plan_check_removals(p, err));
    plan_workload_owners(p);
    plan_name_differences(p);
    return 0;
}

/* ---- phases */

/* `next` is NULL unless the file changes the document. */
static int add_document(const struct planning *p, enum document_type type, enum role role, struct bytes next,
                        struct change_draft *d, struct err *err)
{
    if (next.len > 0)
        change_draft_document(d, next);
    else if (plan_must_reissue(p, plan_current(p, type), role) && (type != DOCUMENT_ROOT || p->options->renews))
        return change_draft_renew(d, plan_current(p, type), p->now_ms, plan_lifetime(p, plan_current(p, type)), err);
    return 0;
}

static bool is_edited(const struct planning *p, const struct planned_policy *draft)
{
    return shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(draft->document->name)) != NULL &&
           plan_policy_differs(p, draft);
}

static bool is_urgent(const struct planning *p)
{
    const struct status *status = &p->status->status;
    bool halts = false;
    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++)
        halts = halts || (plan_drops_policy(p, e) && !plan_is_halted(p, "policy", e->name));

    bool drops_key = change_guard_root_drops_key(&plan_current(p, DOCUMENT_ROOT)->root, &plan_final_root(p)->root);
    return (halts || drops_key || p->revocation_count > 0) && change_guard_has_policies(p->status);
}

/* If the policy role has new keys, they sign an unchanged policy as it is, so that its owners need not sign. */
static int add_policies(const struct planning *p, bool defers_edits, struct change_draft *d, struct err *err)
{
    const struct status *status = &p->status->status;
    for (const struct planned_policy *draft = p->policies; draft != NULL && draft < p->policies + p->policy_count;
         draft++) {
        if (plan_policy_differs(p, draft) && !(defers_edits && is_edited(p, draft)))
            change_draft_document(d, draft->document->text);
    }

    const bool saves_room = plan_size_repeats_by_name(p);
    size_t left_count = 0;
    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++) {
        const struct document *policy = change_draft_policy(p->live->shelf, e);
        const struct planned_policy *draft = policy != NULL ? plan_find_policy(p, e->name) : NULL;
        const bool differs = draft != NULL && plan_policy_differs(p, draft);
        if (policy == NULL || plan_drops_policy(p, e) || (differs && !defers_edits))
            continue;

        const bool may_renew = !differs && p->options->renews;
        if (may_renew && policy_end_ms(policy) != 0)
            (void)fprintf(stderr,
                          "enfilade: policy %s keeps its end date; to postpone it, change `expires` in its file\n",
                          policy->name);
        const uint64_t lifetime_ms = plan_lifetime(p, policy);
        const bool is_due = may_renew && !p->options->skips_policies &&
                            change_draft_policy_is_due(p->live->shelf, policy, p->now_ms, lifetime_ms);
        left_count += is_due && !change_draft_may_renew_policy(d);
        if (is_due && change_draft_may_renew_policy(d))
            TRY(change_draft_renew(d, policy, p->now_ms, lifetime_ms, err));
        else if (plan_must_reissue(p, policy, ROLE_POLICY))
            change_draft_same_policy(d, policy, saves_room);
    }

    if (left_count > 0)
        (void)fprintf(stderr,
                      "enfilade: %zu more policies are due; run `enfilade plan --renew` again after this change%s\n",
                      left_count, p->options->lifetime_ms != 0 ? ", with the same --expires" : "");
    return 0;
}

/* Mirrors keep a log under its node's name, so the name of a removed node must never come back. */
static void revoke_removed_nodes(const struct planning *p, size_t phase, struct change_draft *d)
{
    const struct roster *before = &(phase > 0 ? p->rosters[phase - 1] : plan_current(p, DOCUMENT_ROSTER))->roster;
    for (const struct roster_node *n = before->nodes; n < before->nodes + before->count; n++)
        if (roster_find(p->rosters[phase], bytes_str(n->name)) == NULL &&
            !status_revokes(p->status, REVOKED_NODE, bytes_str(n->name)))
            change_draft_edit(d, CHANGE_REVOKE_NODE, n->name);
}

static size_t count_new_policies(const struct planning *p)
{
    size_t count = 0;
    for (size_t i = 0; i < p->policy_count; i++) {
        const struct bytes name = bytes_str(p->policies[i].document->name);
        count += status_find_entry(&p->status->status, DOCUMENT_POLICY, name) == NULL &&
                 plan_policy_differs(p, &p->policies[i]);
    }
    return count;
}

/* A dropped policy stays in the status, halted, while there is room. Release 0.11 must plan the same steps. */
static bool must_remove_policies(const struct planning *p)
{
    const struct status *status = &p->status->status;
    const bool is_long = capacity_count_policies(status) + count_new_policies(p) > HALTED_STAY_MAX;
    return is_long || status->halt_count > HALTS_MAX / 2 || plan_size_is_low(p);
}

static void halt_dropped_policies(const struct planning *p, struct change_draft *d)
{
    const struct status *status = &p->status->status;
    const bool removes = must_remove_policies(p);
    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++) {
        if (!plan_drops_policy(p, e))
            continue;
        if (removes)
            change_draft_remove_policy(d, e->name);
        else if (!plan_is_halted(p, "policy", e->name))
            change_draft_edit(d, CHANGE_HALT_POLICY, e->name);
    }
}

static void add_edited_policies(const struct planning *p, struct change_draft *d)
{
    for (size_t i = 0; i < p->policy_count; i++)
        if (is_edited(p, &p->policies[i]))
            change_draft_document(d, p->policies[i].document->text);
}

/* Adds the rosters from `first` on, and with the first of them the edited policies if those were deferred. */
static void add_later_phases(const struct planning *p, size_t first, bool defers_edits, struct change_draft *d)
{
    for (size_t phase = first; phase == first || phase < p->roster_count; phase++) {
        change_draft_end_phase(d);
        if (phase < p->roster_count)
            change_draft_document(d, p->rosters[phase]->text);
        if (defers_edits && phase == first)
            add_edited_policies(p, d);
        if (phase < p->roster_count)
            revoke_removed_nodes(p, phase, d);
    }
}

static int add_phases(const struct planning *p, struct change_draft *d, struct err *err)
{
    const bool defers_edits = is_urgent(p);
    const bool begins_with_roster =
        p->roster_count > 0 && !(defers_edits && guard_nodes_differ(plan_current(p, DOCUMENT_ROSTER), p->rosters[0]));

    /* The documents of the first phase. */
    TRY(add_document(p, DOCUMENT_ROOT, ROLE_ROOT, p->root != NULL ? p->root->text : BYTES_NONE, d, err));
    for (size_t i = 0; i < p->removal_count; i++)
        change_draft_document(d, buf_view(&p->removals[i]));
    if (begins_with_roster)
        change_draft_document(d, p->rosters[0]->text);
    else if (p->roster_count == 0)
        TRY(add_document(p, DOCUMENT_ROSTER, ROLE_ROSTER, BYTES_NONE, d, err));
    TRY(add_document(p, DOCUMENT_INVENTORY, ROLE_INVENTORY, buf_view(&p->inventory), d, err));
    TRY(add_policies(p, defers_edits, d, err));
    if (p->root != NULL)
        change_draft_keep_baseline(d, p->root);
    if (p->inventory.len > 0)
        TRY(change_draft_parts(d, p->inventory_parts, err));

    /* Its revocations and halts. */
    if (begins_with_roster)
        revoke_removed_nodes(p, 0, d);
    TRY(plan_leaving_keys_revoke(p, p->options->in_policies, d, err));
    halt_dropped_policies(p, d);
    for (size_t i = 0; i < p->revocation_count; i++)
        change_draft_edit(d, CHANGE_REVOKE_DEVICE, p->revocations[i].name);

    add_later_phases(p, begins_with_roster ? 1 : 0, defers_edits, d);
    return 0;
}

/* ---- the whole plan */

/* An edited file loses its comments, so the old one is kept under a name that `plan` does not read. */
static int save_policy(const struct planning *p, const struct planned_policy *draft, struct err *err)
{
    char old[sizeof(draft->path.text) + 1];
    (void)snprintf(old, sizeof(old), "%s~", draft->path.text);
    TRY(file_make_folder(network_file_path(p->options->path, p->file->policies).text, 0755, err));
    if (draft->is_admitting && access(old, F_OK) != 0) /* the first copy has the comments */
        TRY(path_copy(draft->path.text, old, err));
    return file_write(draft->path.text, buf_view(&draft->unwritten), 0644, err);
}

static int save_policies(const struct planning *p, struct err *err)
{
    for (const struct planned_policy *draft = p->policies; draft != NULL && draft < p->policies + p->policy_count;
         draft++) {
        if (draft->unwritten.len == 0)
            continue;

        if (!p->options->is_dry_run)
            TRY(save_policy(p, draft, err));
        (void)fprintf(stderr, "enfilade: %s %s, %s\n",
                      p->options->is_dry_run ? "without --dry-run, this would write" : "wrote", draft->path.text,
                      draft->is_admitting
                          ? "with the new alternative and without comments; the old file gets a ~ after its name. "
                            "Pass the new one on to whoever plans changes"
                          : "a first policy for an owner who had none");
    }
    return 0;
}

/* The change is NULL if there is nothing to do. */
static int check_rosters(const struct shelf *live, const struct change *c, struct err *err)
{
    for (size_t i = 0; c != NULL && i < c->document_count; i++)
        if (c->documents[i].next->type == DOCUMENT_ROSTER)
            TRY(capacity_check_roster(live, c->documents[i].next, err));
    return 0;
}

static int check_applicable(const struct planning *p, struct err *err)
{
    if (p->inapplicable_count == 0 || (p->options->is_dry_run && !p->options->must_be_current))
        return 0;

    return err_set(err, ERR_CONFIG,
                   "nothing was proposed, because %.150s states what no plan can apply. Each line with \"not applied\" "
                   "says what to do. If you run an `enfilade add` or `enfilade remove` from there, your files become "
                   "outdated. Then run `enfilade plan --export network.yaml` in an empty directory, and repeat your "
                   "other edits there",
                   p->options->path);
}

static int make(struct planning *p, struct change_draft *d, struct change **ret, struct err *err)
{
    if (p->status == NULL || plan_current(p, DOCUMENT_ROSTER) == NULL || plan_current(p, DOCUMENT_INVENTORY) == NULL)
        return err_set(err, ERR_DOCUMENTS, "a plan needs the network's roster, inventory and status");
    if (p->options->path != NULL)
        TRY(compare(p, err));

    TRY(plan_size_check(p, err));
    TRY(add_phases(p, d, err));
    TRY(plan_roster_attestations(p, d, err));
    if (d->phase_count > 0)
        TRY(plan_size_finish(p, d, ret, err));

    TRY(check_rosters(p->live->shelf, *ret, err));
    TRY(capacity_check_policies(p->live->shelf, count_new_policies(p), err));
    TRY(plan_record_update(p, *ret, err)); /* first, because an outdated file differs in many ways */
    TRY(check_applicable(p, err));
    if (plan_has_files(p))
        TRY(save_policies(p, err));
    return 0;
}

static void planning_done(struct planning *p)
{
    document_unref(p->root);
    document_unref(p->unraised_root);
    for (size_t i = 0; i < p->removal_count; i++)
        buf_done(&p->removals[i]);
    for (size_t i = 0; i < p->roster_count; i++)
        document_unref(p->rosters[i]);
    buf_done(&p->inventory);
    parts_unref(p->inventory_parts);
    for (size_t i = 0; i < p->policy_count; i++) {
        buf_done(&p->policies[i].unwritten);
        document_unref(p->policies[i].document);
    }
    for (size_t i = 0; p->requests != NULL && i < p->file->workloads_count; i++)
        join_request_done(&p->requests[i]);
    network_file_free(p->file);
    arena_done(&p->memory);
}

int plan_make(const struct loader *live, const struct plan_options *o, struct change **ret, struct err *err)
{
    const uint64_t now_ms = o->now_ms != 0 ? o->now_ms : cli_now_s_ms();
    CLEANUP(planning_done)
    struct planning p = {.live = live, .options = o, .now_ms = now_ms, .status = shelf_last_status(live->shelf)};
    CLEANUP(change_draft_done) struct change_draft draft;
    struct change *c = NULL;

    change_draft_init(&draft, live->shelf);
    int rc = make(&p, &draft, &c, err);

    if (rc != 0)
        change_free(c);
    else
        *ret = c;
    return rc;
}
