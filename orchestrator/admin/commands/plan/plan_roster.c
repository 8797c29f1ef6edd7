/* plan_roster: finds the rosters that lead to the file's nodes without breaking a quorum on the way.
 *
 * Nodes that are down are removed first, because they raise the quorums without helping to reach them. Then nodes are
 * updated and added, and running nodes are removed last. Each roster takes as many of these edits as is safe. Where
 * shares may be repaired, the new nodes get a phase before that of the removal, so that the shares can move. */
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/audit_levels.h"
#include "common/documents/roster_attestation.h"
#include "common/documents/roster_successors.h"
#include "common/documents/succession.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/change_repair.h"
#include "orchestrator/admin/change/change_waiting.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"
#include "orchestrator/admin/commands/plan/plan_successors.h"
#include "orchestrator/admin/guard/guard_nodes.h"
#include "orchestrator/admin/join/fork_guard.h"
#include "orchestrator/admin/join/next_roster.h"
#include "orchestrator/admin/join/roster_entry.h"
#include "orchestrator/client/join/join_items.h"
#include <stdlib.h>
#include <string.h>

struct building {
    struct planning *plan;
    struct join_request *requests; /* for each node of the file; empty if its entry stays */
    struct document next, trial;   /* the roster of the open phase, and the same with one more edit */
    struct guard_nodes nodes;
    size_t edit_count;    /* in `next` */
    struct roster wanted; /* the file's nodes and successors */
};

/* ---- what the file wants */

static int has_fingerprint(const struct roster_node *n, const char *network, const char *fingerprint, bool *ret,
                           struct err *err)
{
    char own[JOIN_FINGERPRINT_LEN + 1];
    TRY(join_request_node_fingerprint(n, network, own, err));
    *ret = str_equal(own, fingerprint);
    return 0;
}

static int fetch_entry(struct planning *p, const struct file_member *wanted, struct join_request *ret, struct err *err)
{
    const struct roster_node *listed = roster_entry_current(p->live->shelf, wanted->name);
    const bool is_revoked = status_revokes(p->status, REVOKED_NODE, bytes_str(wanted->name));
    bool stays = listed != NULL;
    if (listed != NULL && wanted->fingerprint != NULL)
        TRY(has_fingerprint(listed, p->file->network, wanted->fingerprint, &stays, err));
    if (stays)
        return 0;

    if (is_revoked)
        return err_set(
            err, ERR_CONFIG,
            "%s: node %s was removed or revoked; join under a new name, or see `enfilade plan --lift-revocation`",
            p->options->path, wanted->name);

    TRY(plan_fetch(p, JOIN_NODE, wanted->name, wanted->fingerprint, ret, err));
    if (roster_entry_check_name(p->live->shelf, ret->node, NULL) != 0)
        return err_set(err, ERR_CONFIG,
                       "%s: the roster has %s with other keys, on which its log and its shares depend; restore its "
                       "backup, or join under a new name",
                       p->options->path, wanted->name);
    return 0;
}

static int check_entry(const struct building *b, const struct roster_node *n, struct err *err)
{
    const struct loader *live = b->plan->live;
    if (next_roster_check_addresses(&b->next.roster, n, err) != 0)
        return err_wrap(err, ERR_CONFIG, "%s", b->plan->options->path);
    return fork_guard_check_replaced(live->remote, roster_entry_current(live->shelf, n->name), n, err);
}

/* ---- phases */

static bool is_safe(const struct building *b, const struct document *before, const struct document *next)
{
    const struct planning *p = b->plan;
    struct impact_node *old_nodes = guard_nodes_during(&b->nodes, before, before, p->status);
    struct impact_node *new_nodes = guard_nodes_during(&b->nodes, before, next, p->status);
    const struct impact_state was = {before, p->status, old_nodes}, is = {next, p->status, new_nodes};
    unsigned levels = audit_levels_in_force(p->live->shelf) | AUDIT_LEVEL_BIT(AUDIT_CONFIRMED);

    bool holds = succession_roster_for(before, next, audit_levels_have(levels, AUDIT_MAJORITY), NULL) == 0;
    for (size_t i = 0; holds && i < next->roster.count; i++)
        holds = impact_broken_quorum(&was, &is, i, levels) == 0;

    free(old_nodes);
    free(new_nodes);
    return holds;
}

static int end_phase(struct building *b, struct err *err)
{
    struct planning *p = b->plan;
    if (p->roster_count == CHANGE_PHASES_MAX)
        return err_set(err, ERR_CONFIG, "this needs more than %u rosters in turn; change fewer nodes at once",
                       CHANGE_PHASES_MAX);

    const struct document *last = plan_final_roster(p);
    TRY(roster_successors_inherit(&b->wanted, NULL, 0, &b->next.roster, &p->memory, err));
    TRY(plan_next_version(p, last, b->next, &p->rosters[p->roster_count], err));
    p->roster_count++;
    b->edit_count = 0;
    return 0;
}

static int find_wanted(struct building *b, struct err *err)
{
    struct planning *p = b->plan;
    struct roster wanted = {.count = p->file->nodes_count};
    wanted.nodes = alloc_in(&p->memory, wanted.count, sizeof(*wanted.nodes));

    for (size_t i = 0; i < wanted.count; i++) {
        const struct roster_node *fetched = b->requests[i].node;
        wanted.nodes[i] = fetched != NULL ? *fetched : *roster_entry_current(p->live->shelf, p->file->nodes[i].name);
    }
    b->wanted = wanted;
    return plan_successors(p, &b->wanted, err);
}

static bool has_same_successors(const struct roster *a, const struct roster *b)
{
    for (size_t i = 0; i < a->successor_count; i++)
        if (!roster_successors_has(b, a->successors[i].replaced, a->successors[i].successor))
            return false;
    return a->successor_count == b->successor_count;
}

static int add_edit(struct building *b, const char *name, const struct roster_node *entry, struct err *err)
{
    next_roster_edit(&b->next.roster, name, entry, &b->trial.roster);
    if (b->edit_count > 0 && b->next.roster.count > 0 && !is_safe(b, plan_final_roster(b->plan), &b->trial))
        TRY(end_phase(b, err));

    const struct roster spare = b->next.roster;
    b->next.roster = b->trial.roster;
    b->trial.roster = spare;
    b->edit_count++;
    return 0;
}

/* Where repairs are allowed, a halted node counts as serving, because it can pass its shares on after the lift. So does
 * one that has stopped since the proposal was made. A successor that is given up has nothing to pass on. */
static bool is_removed_last(const struct building *b, const struct roster_node *n)
{
    const struct planning *p = b->plan;
    const struct document *current = plan_current(p, DOCUMENT_ROSTER);
    const bool is_given_up =
        change_repair_is_incoming(&current->roster, n->name) && change_waiting_last_roster(p->options->pending) != NULL;
    if (is_given_up || status_revokes(p->status, REVOKED_NODE, bytes_str(n->name)))
        return false;
    if (p->options->proposal != NULL && change_repair_awaits(p->options->proposal, n))
        return true;

    struct document status = *p->status;
    if (change_repair_is_allowed(p->live->shelf))
        status.status.halt_count = 0;
    return guard_nodes_serves(&b->nodes, current, &status, n);
}

static int remove_nodes(struct building *b, bool those_last, struct err *err)
{
    const struct roster *current = &plan_current(b->plan, DOCUMENT_ROSTER)->roster;
    for (const struct roster_node *n = current->nodes; n < current->nodes + current->count; n++)
        if (!network_file_has_node(b->plan->file, n->name) && is_removed_last(b, n) == those_last)
            TRY(add_edit(b, n->name, NULL, err));
    return 0;
}

/* Returns the highest version that a roster may have which this plan gives up, or 0. The nodes may no longer have the
 * change that has added a successor, so this allows for as many rosters as any change can have. */
static uint64_t find_floor(const struct planning *p)
{
    const struct document *current = plan_current(p, DOCUMENT_ROSTER);
    const bool is_any_waiting = change_waiting_last_roster(p->options->pending) != NULL;
    const uint64_t known = change_waiting_signed_roster(p->options->pending, p->options->proposal);
    if (mutant("ROSTER_FLOOR"))
        return 0;

    for (const struct roster_node *n = current->roster.nodes; n < current->roster.nodes + current->roster.count; n++)
        if (!network_file_has_node(p->file, n->name) &&
            (is_any_waiting || change_repair_is_incoming(&current->roster, n->name)))
            return max_u64(known, current->version + CHANGE_PHASES_MAX);
    return 0;
}

static bool needs_repair_phase(const struct building *b)
{
    const struct planning *p = b->plan;
    const struct document *last = plan_final_roster(p);
    bool adds = false, removes = false;
    for (size_t i = 0; i < b->next.roster.count; i++) {
        const struct roster_node *n = &b->next.roster.nodes[i];
        adds = adds || ((n->roles & NODE_HSM) != 0 && roster_find(last, bytes_str(n->name)) == NULL);
        removes = removes || ((n->roles & NODE_HSM) != 0 && !network_file_has_node(p->file, n->name));
    }
    return adds && removes && change_repair_is_allowed(p->live->shelf);
}

static int build(struct building *b, struct err *err)
{
    struct planning *p = b->plan;
    const struct network_file *f = p->file;
    const struct document *current = plan_current(p, DOCUMENT_ROSTER);
    bool has_edits = f->nodes_count != current->roster.count;
    for (size_t i = 0; i < f->nodes_count; i++) {
        TRY(fetch_entry(p, &f->nodes[i], &b->requests[i], err));
        has_edits |= b->requests[i].node != NULL;
    }
    TRY(find_wanted(b, err));
    p->roster_floor = find_floor(p);

    const struct guard_question now = {.documents = p->live, .before.roster = current, .is_untrusted = true};
    if (has_edits)
        TRY(guard_nodes_ask(&now, &b->nodes, err));

    /* New keys of the roster role first sign the roster as it is, in the phase that never waits. */
    if (has_edits && p->root != NULL && plan_must_reissue(p, current, ROLE_ROSTER) &&
        change_guard_has_policies(p->status))
        TRY(end_phase(b, err));

    TRY(remove_nodes(b, false, err));
    for (size_t i = 0; i < f->nodes_count; i++)
        if (b->requests[i].node != NULL)
            TRY(add_edit(b, f->nodes[i].name, b->requests[i].node, err));
    if (needs_repair_phase(b))
        TRY(end_phase(b, err));
    TRY(remove_nodes(b, true, err));

    for (size_t i = 0; i < f->nodes_count; i++)
        if (b->requests[i].node != NULL)
            TRY(check_entry(b, b->requests[i].node, err));

    bool differs = has_edits || b->next.roster.retention_days != current->roster.retention_days ||
                   !has_same_successors(&b->wanted, &current->roster);
    if (differs || plan_must_reissue(p, current, ROLE_ROSTER))
        TRY(end_phase(b, err));
    return 0;
}

int plan_roster(struct planning *p, struct err *err)
{
    const struct network_file *f = p->file;
    const struct document *current = plan_current(p, DOCUMENT_ROSTER);
    struct building b = {.plan = p, .next = *current, .trial = *current};
    next_roster_init(&current->roster, f->nodes_count, &p->memory, &b.next.roster);
    if (f->retention_days != NULL)
        b.next.roster.retention_days = f->parsed_retention_days;
    next_roster_init(&b.next.roster, f->nodes_count, &p->memory, &b.trial.roster);

    b.requests = alloc_in(&p->memory, f->nodes_count, sizeof(*b.requests));

    int rc = build(&b, err);
    for (size_t i = 0; i < f->nodes_count; i++)
        join_request_done(&b.requests[i]);
    guard_nodes_done(&b.nodes);
    return rc;
}

/* ---- key attestations */

struct attestation_search {
    const struct roster_node *node;
    struct change_draft *draft;
};

static bool take_attestation(void *arg, struct bytes body)
{
    const struct attestation_search *s = arg;
    if (!roster_attestation_is(s->node, body))
        return false;
    change_draft_attestation(s->draft, body);
    return true;
}

int plan_roster_attestations(const struct planning *p, struct change_draft *d, struct err *err)
{
    const struct roster *next = &plan_final_roster(p)->roster;
    for (const struct roster_node *n = next->nodes; n < next->nodes + next->count; n++) {
        if (!roster_attestation_is_new(roster_entry_current(p->live->shelf, n->name), n))
            continue;

        int rc = join_items_find(p->live->remote, join_items_topic(n->attestation.hash, NULL), take_attestation,
                                 &(struct attestation_search){n, d}, err);
        if (rc == ERR_NOT_FOUND)
            return err_set(err, rc, "no node has the key attestation of %s: run `enfilade node attest` there again",
                           n->name);
        TRY(rc);
    }
    return 0;
}
