/* guard: works out the network's state at each phase, and checks every version in each of them. */
#include "orchestrator/admin/guard/guard.h"
#include "common/admission/tolerance.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/documents/audit_levels.h"
#include "common/documents/policy_end.h"
#include "common/documents/policy_owners.h"
#include "common/documents/repair.h"
#include "common/documents/secret_kind.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/guard/guard_nodes.h"
#include "orchestrator/admin/guard/guard_root.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/versions/versions.h"
#include "orchestrator/documents/depot.h"
#include <assert.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define ENTRIES_MAX (SHELF_POLICIES_MAX + 3)

/* The last two lack the links that do not work now. In the last one, all nodes work. */
enum { DURING, SETTLED, LINKED, ALL_LINKED, STATE_KINDS };

struct compared_policy {                                   /* one that both the first and the last status name */
    const char *name;                                      /* NULL for the other entries of the last status */
    const struct document *versions[GUARD_PHASES_MAX + 1]; /* after so many phases; NULL if not available */
    struct document *loaded[GUARD_PHASES_MAX + 1];         /* references to those that the statuses name */
    bool is_new;
    bool *has_envelope; /* if it is new: for each owner of the last version */
};

struct checking {
    const struct guard_question *question;
    struct guard_report *report;
    size_t last; /* the number of phases */
    bool has_new_nodes, has_new_policy;
    bool refuses_certificates; /* the last root refuses some that the first one admits */
    struct guard_readers readers;
    /* After so many phases: while the nodes that the phase adds are starting, and once they serve. */
    struct impact_state during[GUARD_PHASES_MAX + 1], settled[GUARD_PHASES_MAX + 1];
    struct impact_node *nodes[GUARD_PHASES_MAX + 1][STATE_KINDS];
    struct compared_policy policies[ENTRIES_MAX];
};

/* ---- the states */

static struct guard_state state_after(const struct checking *k, size_t phases)
{
    return phases == 0 ? k->question->before : k->question->after[phases - 1];
}

static void find_states(struct checking *k)
{
    for (size_t phases = 0; phases <= k->last; phases++) {
        const struct document *roster = state_after(k, phases).roster;
        const struct document *status = state_after(k, k->question->counts_stops ? phases : k->last).status;
        k->during[phases] = (struct impact_state){roster, status, NULL};
        k->settled[phases] = k->during[phases];
        if (phases > 0 && guard_nodes_differ(k->during[phases - 1].roster, roster))
            k->has_new_nodes = true;
    }
}

static struct guard_readers_side side_of(const struct checking *k, struct guard_state state,
                                         const struct document *status)
{
    const struct shelf *s = k->question->documents->shelf;
    return (struct guard_readers_side){state.root != NULL ? state.root : shelf_root(s),
                                       status,
                                       {.inventory = state.inventory != NULL ? state.inventory : shelf_inventory(s)}};
}

/* Only the last phase matters to readers, because a step that revokes may leave the policies to the next one. */
static void find_callers(struct checking *k)
{
    const struct guard_question *q = k->question;
    const struct guard_state last = state_after(k, k->last);
    struct guard_readers *r = &k->readers;
    r->before = side_of(k, q->before, q->revoking != NULL ? q->before.status : last.status);
    r->after = side_of(k, last, q->revoking != NULL ? q->revoking : last.status);

    k->refuses_certificates =
        r->before.root != r->after.root && guard_root_admits_less(&r->before.root->root, &r->after.root->root);
}

static int find_serving(struct checking *k, struct err *err)
{
    CLEANUP(guard_nodes_done) struct guard_nodes nodes;
    TRY(guard_nodes_ask(k->question, &nodes, err));

    for (size_t phases = 0; phases <= k->last; phases++) {
        const struct impact_state state = k->during[phases];
        if (state.roster == NULL)
            continue;

        const struct document *before = phases > 0 ? k->during[phases - 1].roster : state.roster;
        struct impact_node **kinds = k->nodes[phases];
        kinds[DURING] = guard_nodes_during(&nodes, before, state.roster, state.status);
        kinds[SETTLED] = guard_nodes_during(&nodes, state.roster, state.roster, state.status);
        k->during[phases].nodes = kinds[DURING];
        k->settled[phases].nodes = kinds[SETTLED];
        if (!k->question->counts_failures)
            continue;

        kinds[LINKED] = guard_nodes_during(&nodes, state.roster, state.roster, state.status);
        kinds[ALL_LINKED] = guard_nodes_during(&(struct guard_nodes){0}, state.roster, state.roster, state.status);
        guard_nodes_cut_links(&nodes, state.roster, kinds[LINKED]);
        guard_nodes_cut_links(&nodes, state.roster, kinds[ALL_LINKED]);
    }

    return 0;
}

static bool stops_more(const struct checking *k)
{
    const struct status *before = &k->during[0].status->status, *after = &k->during[k->last].status->status;
    return after->halt_count > before->halt_count || after->revocation_count > before->revocation_count;
}

static bool may_refuse(const struct checking *k)
{
    return k->has_new_nodes || k->has_new_policy || k->refuses_certificates || stops_more(k);
}

/* ---- policies */

static bool is_newly_halted(const struct checking *k, size_t phases, const char *name)
{
    return status_lists_policy_halt(k->during[phases].status, name) &&
           !status_lists_policy_halt(k->during[0].status, name);
}

static void find_versions(const struct checking *k, struct compared_policy *p)
{
    for (size_t phases = 0; phases <= k->last; phases++) {
        const struct guard_state state = state_after(k, phases);
        p->loaded[phases] = active_versions_find(
            k->question->documents, active_versions_entry(&state.status->status, DOCUMENT_POLICY, p->name));
        p->versions[phases] = p->loaded[phases];
        for (size_t i = 0; i < state.policy_count; i++)
            if (str_equal(state.policies[i]->name, p->name))
                p->versions[phases] = state.policies[i];
    }
}

static void find_policies(struct checking *k)
{
    const struct status *after = &state_after(k, k->last).status->status;
    for (size_t i = 0; i < after->document_count && i < ENTRIES_MAX; i++) {
        const struct status_entry *is = &after->documents[i];
        const struct status_entry *was = active_versions_entry(&k->question->before.status->status, is->type, is->name);
        struct compared_policy *p = &k->policies[i];
        if (is->type != DOCUMENT_POLICY || was == NULL)
            continue;

        p->name = is->name;
        find_versions(k, p);

        const struct document *last = p->versions[k->last];
        p->is_new = last != NULL && !hash_equal(was->hash, last->hash);
        k->has_new_policy = k->has_new_policy || p->is_new;
        if (!p->is_new)
            continue;

        p->has_envelope = alloc_zeroed(last->policy.owner_count + 1, sizeof(bool));
    }
}

static struct compared_policy *find_policy(struct checking *k, const struct envelope *e)
{
    for (struct compared_policy *p = k->policies; p < k->policies + ENTRIES_MAX; p++)
        if (p->name != NULL && str_equal(p->name, e->policy_name))
            return p;
    return NULL;
}

/* Envelopes may be distributed without passing through this directory. An owner who has none here is assumed to have
 * some if that owner signed the active version, or if the directory has no envelope of the policy at all. */
static void check_absent_owners(struct checking *k, const struct compared_policy *p)
{
    const struct document *before = p->versions[0], *next = p->versions[k->last];
    const struct policy *after = &next->policy;
    bool has_any = false;
    for (size_t i = 0; i < after->owner_count; i++)
        has_any = has_any || p->has_envelope[i];

    for (size_t i = 0; i < after->owner_count; i++) {
        const struct note_key *was = policy_owners_find(before, after->owners[i].public);
        bool had_signed = policy_owners_has_signed(before, after->owners[i].public, NULL);
        bool may_have_secrets = before == NULL || had_signed || (was != NULL && !has_any);
        if (policy_owners_has_signed(next, after->owners[i].public, NULL) || p->has_envelope[i] || !may_have_secrets)
            continue;

        k->report->blames[p - k->policies] = true;
        guard_report_add(k->report, GUARD_NETWORK,
                         "owner %s has not signed version %" PRIu64 " of policy %s, which closes every secret that "
                         "this owner sealed under an earlier one; have the owner sign it (`enfilade document sign`)",
                         after->owners[i].name, next->version, after->name);
    }
}

/* ---- quorums */

static void check_quorums(struct checking *k, size_t phases)
{
    const struct impact_state *after = &k->during[phases];
    const struct roster *r = &after->roster->roster;
    unsigned levels = 0;
    for (const struct compared_policy *p = k->policies; p < k->policies + ENTRIES_MAX; p++)
        if (p->name != NULL)
            levels |= audit_levels_of_policy(p->versions[phases]);

    CLEANUP(buf_done) struct buf silent = {.max = ERR_TEXT_MAX / 4};
    for (size_t i = 0; i < r->count; i++)
        if ((r->nodes[i].roles & NODE_MIRROR) != 0 && !after->nodes[i].serves)
            buf_printf(&silent, "%s %s", silent.len == 0 ? "; not serving:" : "", r->nodes[i].name);

    for (size_t i = 0; i < r->count; i++) {
        unsigned need = impact_broken_quorum(&k->settled[phases - 1], after, i, levels);
        if (need > 0)
            guard_report_add(k->report, GUARD_NETWORK, "the log of %s would need %u mirrors and have %u%.*s",
                             r->nodes[i].name, need, after->nodes[i].have, (int)silent.len,
                             silent.len > 0 ? (const char *)silent.p : "");
    }
}

/* ---- one version */

static const struct note_key *find_owner(struct checking *k, const struct envelope *e)
{
    const struct compared_policy *p = find_policy(k, e);
    const struct shelf *shelf = k->question->documents->shelf;
    const struct note_key *owner =
        policy_owners_find(shelf_find(shelf, DOCUMENT_POLICY, bytes_str(e->policy_name)), e->owner);
    return owner == NULL && p != NULL ? policy_owners_find(p->versions[0], e->owner) : owner;
}

static const struct note_key *find_member(const struct checking *k, const struct document *envelope)
{
    const struct document *root = shelf_root(k->question->documents->shelf);
    const struct team_signature s = team_signature_of(envelope);
    const struct team_line *grant = team_find_grant(root, s.team, s.name, s.key, s.role);
    return grant != NULL ? &grant->key : NULL;
}

/* The shelf cannot do this, because it refuses the envelopes of an owner whom the new policy removes. */
static int verify_envelope(void *arg, const struct indexed_envelope *e, struct err *err)
{
    const struct compared_policy *p = find_policy(arg, &e->document->envelope);
    const struct note_key *owner = find_owner(arg, &e->document->envelope);
    struct bytes text;
    bool is_signed = false;

    if (owner == NULL && p != NULL && p->versions[0] == NULL)
        return 0; /* the active version may list this owner */
    if (owner != NULL && e->document->signed_by.role != TEAM_FIRST_KEY)
        owner = find_member(arg, e->document);
    if (owner != NULL && note_verify_forms(SIGNATURE_ANY_FORM, e->note, owner, 1, &is_signed, &text, NULL) == 0 &&
        is_signed)
        return 0;
    return err_set(err, ERR_SIGNATURE, "%s: no owner of its policy has signed it", e->path);
}

/* Unlike an expiry, an end date is no accident, so halting that policy takes nothing from its owners. */
static bool has_ended(struct checking *k, const struct envelope *e)
{
    const struct compared_policy *p = find_policy(k, e);
    const uint64_t end_ms = p != NULL && p->versions[0] != NULL ? policy_end_ms(p->versions[0]) : 0;
    return end_ms != 0 && end_ms <= now_ms();
}

/* `p` is NULL if the policy is not to be considered. `repaired` is the envelope as it will be from the repairs on. */
static enum impact_effect worst_effect(struct checking *k, const struct compared_policy *p,
                                       const struct document *envelope, const struct document *repaired,
                                       struct err *ret_why)
{
    const struct guard_question *q = k->question;
    const char *name = envelope->envelope.policy_name;
    enum impact_effect worst = IMPACT_NONE;
    for (size_t phases = 1; phases <= k->last && worst != IMPACT_CLOSED; phases++) {
        const bool is_repaired = repaired != envelope && phases > q->repair_phase;
        struct impact_policies policies = {NULL, NULL};
        struct err why = {0};

        /* A destroyed key does not come back, so it is no excuse that the policy closes the secret now. */
        if (p != NULL)
            policies = (struct impact_policies){q->seal == NULL ? p->versions[0] : NULL, p->versions[phases]};

        enum impact_effect effect = impact_on_secret(&k->settled[is_repaired ? q->repair_phase : 0], &k->during[phases],
                                                     policies, is_repaired ? repaired : envelope, &why);
        if (is_newly_halted(k, phases, name) && !has_ended(k, &envelope->envelope)) {
            effect = IMPACT_CLOSED;
            (void)err_set(&why, ERR_HALTED, "its policy %s is halted", name);
        }

        if (effect > worst) {
            worst = effect;
            *ret_why = why;
        }
    }
    return worst;
}

/* A version that its members or its stages keep closed already has no reader to lose. */
static enum guard_readers_effect effect_on_readers(struct checking *k, const struct compared_policy *p,
                                                   const struct document *d, struct err *ret_why)
{
    const struct guard_question *q = k->question;
    if (p == NULL || p->versions[0] == NULL || p->versions[k->last] == NULL || mutant("GUARD_READERS"))
        return READERS_REMAIN;
    if (!p->is_new && !k->refuses_certificates && q->revoking == NULL)
        return READERS_REMAIN;

    const enum guard_readers_effect effect =
        guard_readers_judge(&k->readers, &p->versions[0]->policy, &p->versions[k->last]->policy, &d->envelope, ret_why);
    const bool is_halted = status_lists_policy_halt(k->during[k->last].status, p->name);
    if (effect == READERS_REMAIN || (effect != READERS_LOCKED_OUT && (q->skips_removals || is_halted)))
        return READERS_REMAIN;

    const struct impact_state all_work = {k->settled[0].roster, k->settled[0].status, NULL};
    const int rc = impact_opens_repaired(&all_work, p->versions[0], d, &(struct err){});
    return rc == 0 || rc == ERR_NOMEM ? effect : READERS_REMAIN;
}

/* Call this once v->effect has the effect of the nodes and the stages. */
static void add_readers(struct checking *k, const struct compared_policy *p, struct guard_version *v)
{
    struct err why = {};
    const enum guard_readers_effect effect =
        v->effect != IMPACT_CLOSED ? effect_on_readers(k, p, v->envelope, &why) : READERS_REMAIN;
    const bool is_removal_to_list = effect != READERS_REMAIN && v->effect == IMPACT_NONE && !v->is_removed;
    if (effect != READERS_LOCKED_OUT && !is_removal_to_list)
        return;

    v->readers = effect;
    v->why = why;
    if (effect == READERS_LOCKED_OUT)
        v->effect = IMPACT_CLOSED;
}

static void report_version(struct checking *k, const struct guard_version *v)
{
    const struct document *d = v->envelope;
    enum guard_finding kind = v->may_close ? GUARD_REMOVED : GUARD_VERSION;
    if (v->effect == IMPACT_NONE)
        kind = GUARD_UNREAD;

    k->report->closed_count += kind == GUARD_VERSION && v->effect != IMPACT_OUTAGE;
    k->report->locked_count += kind == GUARD_VERSION && v->readers == READERS_LOCKED_OUT;
    guard_report_add(k->report, kind, "version %" PRIu64 " of secret %s (envelope %s) of owner %s %s close: %s",
                     d->version, d->envelope.secret_name[0] != '\0' ? d->envelope.secret_name : d->envelope.operation,
                     d->name, v->owner != NULL ? v->owner->name : hex_text(BYTES_OF(d->envelope.owner)).text,
                     v->effect == IMPACT_UNVERIFIED ? "may" : "would", v->why.text);
}

static bool has_expired(const struct document *d)
{
    return secret_kind_expiry_ms(&d->envelope, d->expires_ms) <= now_ms();
}

static void note_owner(const struct checking *k, struct compared_policy *p, const struct envelope *e)
{
    if (p == NULL || !p->is_new)
        return;

    const struct document *policy = p->versions[k->last];
    const struct note_key *owner = policy_owners_find(policy, e->owner);
    if (owner != NULL)
        p->has_envelope[owner - policy->policy.owners] = true;
}

static int margin_if_all_work(const struct impact_state *s, const struct document *policy, const struct document *d)
{
    return impact_margin(&(struct impact_state){s->roster, s->status, NULL}, policy, d);
}

/* Mirrors can only lower the count of spare members. A secret that they close is a finding of its own. */
static int count_failures(const struct checking *k, size_t phases, int kind, const struct document *policy,
                          const struct document *d, int spare_members)
{
    const struct impact_state s = {k->settled[phases].roster, k->settled[phases].status, k->nodes[phases][kind]};
    if (s.nodes == NULL || spare_members <= 0)
        return spare_members;

    const int count = tolerance_of_envelope(&(struct tolerance_question){s, policy, .envelope = d}, NULL).margin;
    return count > 0 ? count : 0;
}

static void find_margins(const struct checking *k, const struct compared_policy *p, const struct document *repaired,
                         struct guard_version *v)
{
    const struct document *before = p != NULL ? p->versions[0] : NULL, *after = p != NULL ? p->versions[k->last] : NULL;
    const struct impact_state *start = &k->settled[0], *end = &k->settled[k->last];
    v->margin_before = margin_if_all_work(start, before, v->envelope);
    v->margin_now = impact_margin(start, before, v->envelope);
    v->margin_after = impact_margin(end, after, repaired);

    v->failures.before = count_failures(k, 0, ALL_LINKED, before, v->envelope, v->margin_before);
    v->failures.now = count_failures(k, 0, LINKED, before, v->envelope, v->margin_now);
    v->failures.after = count_failures(k, k->last, LINKED, after, repaired, v->margin_after);

    /* A share that returns to its former holder is missing only if that node is down. */
    v->loses_member = margin_if_all_work(end, after, repaired) < v->margin_before || v->margin_after < v->margin_now;
}

/* Does the change take a share from a member that works? That share could be moved, or the member could stay. */
static bool takes_working_member(const struct checking *k, const struct document *d)
{
    const struct impact_state *end = &k->settled[k->last];
    struct tolerance_members now, after;
    (void)tolerance_of_envelope(&(struct tolerance_question){k->settled[0], .envelope = d}, &now);
    (void)tolerance_of_envelope(&(struct tolerance_question){*end, .envelope = d}, &after);

    for (size_t i = 0; i < d->envelope.stage_count; i++)
        if ((after.must_move[i] & ~now.lost[i]) != 0)
            return true;
    return false;
}

static void weigh_removed(const struct checking *k, const struct document *repaired, struct guard_version *v)
{
    if (v->effect == IMPACT_OUTAGE)
        v->effect = IMPACT_NONE; /* it can still be restored once the nodes serve */

    v->may_close = v->effect != IMPACT_CLOSED || !k->question->keeps_removed || !takes_working_member(k, repaired);
    if (v->may_close)
        return;

    const struct err cause = v->why;
    (void)err_set(&v->why, cause.code,
                  "%.300s. That version is removed or withdrawn, but can be restored until its owner runs `enfilade "
                  "secret destroy %s`",
                  cause.text, repaired->envelope.secret_name[0] != '\0' ? repaired->envelope.secret_name : "NAME");
}

/* For a version that only the revocation of a workload concerns. */
static void judge_revocation(struct checking *k, const struct compared_policy *p, struct guard_version *v)
{
    add_readers(k, p, v);
    if (v->readers == READERS_REMAIN)
        return;

    report_version(k, v);
    if (k->question->on_version != NULL)
        k->question->on_version(k->question->arg, v);
}

/* An expired envelope can be renewed, so it must not lose its members. It does not hold back a policy. */
static int judge(struct checking *k, struct guard_version *v, struct err *err)
{
    const struct guard_question *q = k->question;
    const struct document *d = v->envelope, *repaired = d;
    struct compared_policy *p = has_expired(d) ? NULL : find_policy(k, &d->envelope);
    const bool has_new_policy = p != NULL && p->is_new;

    note_owner(k, p, &d->envelope);
    if (!has_new_policy && !k->has_new_nodes && !k->refuses_certificates && !stops_more(k)) {
        judge_revocation(k, p, v);
        return 0;
    }

    CLEANUP_POINTER(document_unref) struct document *returned = NULL; /* a removed successor's shares go back */
    v->margin_unrepaired = v->failures.unrepaired = INT_MAX;
    const struct compared_policy *own = find_policy(k, &d->envelope);
    if (q->predict_repair != NULL && own != NULL && own->versions[q->repair_phase] != NULL) {
        const struct impact_state *then = &k->settled[q->repair_phase];
        if (d->envelope.repairs.count > 0 && repair_apply(d, then->roster, then->status, &returned) != 0)
            return err_nomem(err);

        const struct chain_world w = {own->versions[q->repair_phase], returned != NULL ? returned : d, then->roster,
                                      then->status};
        v->margin_unrepaired = margin_if_all_work(then, w.policy, w.envelope);
        v->failures.unrepaired =
            count_failures(k, q->repair_phase, ALL_LINKED, w.policy, w.envelope, v->margin_unrepaired);
        TRY(q->predict_repair(q->arg, v, &w, &repaired, err));
    }

    v->effect = worst_effect(k, p, d, repaired, &v->why);
    add_readers(k, p, v);
    if (v->is_removed)
        weigh_removed(k, repaired, v);

    if (v->effect != IMPACT_NONE || v->readers != READERS_REMAIN)
        report_version(k, v);
    if (v->effect != IMPACT_NONE && has_new_policy && !v->is_removed)
        k->report->blames[p - k->policies] = true;

    if (q->on_version != NULL) {
        find_margins(k, p, repaired, v);
        q->on_version(q->arg, v);
    }
    return 0;
}

static bool has_share_under(const struct envelope *e, const uint8_t seal[EC_POINT_LEN])
{
    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++)
        for (size_t i = 0; i < s->count; i++)
            if (memcmp(s->members[i].seal, seal, EC_POINT_LEN) == 0)
                return true;
    return false;
}

static int find_effective(const struct checking *k, const struct document *envelope, struct document **ret,
                          struct err *err)
{
    const struct impact_state *now = &k->during[k->during[0].roster != NULL ? 0 : k->last];
    if (repair_apply(envelope, now->roster, now->status, ret) != 0)
        return err_nomem(err);
    return 0;
}

static int check_version(void *arg, const struct stored_version *stored, struct err *err)
{
    struct checking *k = arg;
    CLEANUP_POINTER(document_unref) struct document *effective = NULL;
    TRY(find_effective(k, stored->envelope, &effective, err));

    struct guard_version v = {
        .envelope = effective, .owner = find_owner(k, &effective->envelope), .is_removed = !versions_is_in_use(stored)};
    const bool is_wanted = k->question->seal == NULL || has_share_under(&effective->envelope, k->question->seal);
    if (!is_wanted)
        return 0;
    return judge(k, &v, err);
}

/* ---- one envelope of each layout */

static bool concerns_all_policies(const struct checking *k)
{
    return k->has_new_nodes || k->refuses_certificates || k->question->revoking != NULL ||
           k->during[k->last].status->status.revocation_count > k->during[0].status->status.revocation_count;
}

/* The other versions may be readable if this one is removed, and may have other dates. So it counts as readable, and
 * is judged both with its policy and, like an expired one, without. */
static bool wants_layout(void *checking, struct document *sample)
{
    struct checking *k = checking;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (find_effective(k, sample, &d, NULL) != 0)
        return true;

    struct compared_policy *p = find_policy(k, &d->envelope);
    struct guard_version v = {.envelope = d};
    if (effect_on_readers(k, p, d, &v.why) != READERS_REMAIN)
        return true;
    if (!may_refuse(k))
        return false;
    if (worst_effect(k, p, d, d, &v.why) != IMPACT_NONE || worst_effect(k, NULL, d, d, &v.why) != IMPACT_NONE)
        return true;

    const struct guard_question *q = k->question;
    find_margins(k, p, d, &v);
    const bool may_be_absent = p != NULL && p->is_new && has_expired(d); /* for check_absent_owners */
    if (may_be_absent || (q->wants_versions != NULL && q->wants_versions(q->arg, &v)))
        return true;

    note_owner(k, p, &d->envelope);
    return false;
}

/* ---- the whole check */

static bool may_read(const struct remote *r)
{
    for (size_t i = 0; i < r->count; i++)
        if ((r->nodes[i]->rights & LOGIN_READ) != 0)
            return true;
    return false;
}

static int check_versions(struct checking *k, struct err *err)
{
    const char *names[ENTRIES_MAX];
    size_t count = 0;
    for (const struct compared_policy *p = k->policies; p < k->policies + ENTRIES_MAX; p++)
        if (p->name != NULL && (p->is_new || is_newly_halted(k, k->last, p->name)))
            names[count++] = p->name;

    const struct guard_question *q = k->question;
    const struct versions_query versions = {.remote = q->documents->remote,
                                            .files = q->documents,
                                            .verify = verify_envelope,
                                            .status = state_after(k, k->last).status,
                                            .scope = VERSIONS_NOT_SET_ASIDE,
                                            .wants_layout = q->seal == NULL ? wants_layout : NULL,
                                            .policies = names,
                                            .policy_count = concerns_all_policies(k) ? 0 : count,
                                            .shows_progress = !q->is_quiet,
                                            .arg = k};
    struct err why = {0};

    k->report->is_offline = q->documents->remote == NULL;
    why.code = versions_each(&versions, check_version, &why);
    if (why.code == ERR_NOMEM)
        return err_nomem(err);
    if (why.code != 0 && versions.remote != NULL && !may_read(versions.remote))
        (void)err_set(&why, why.code, "your key cannot list them before it is part of the network");
    if (why.code != 0 && may_refuse(k))
        guard_report_set_unknown(k->report, &why);
    else
        k->report->unlisted = why;
    return 0;
}

static int run(struct checking *k, struct err *err)
{
    find_states(k);
    find_policies(k);
    find_callers(k);
    if (!may_refuse(k))
        return k->question->revoking != NULL ? check_versions(k, err) : 0;

    if (k->has_new_nodes || (k->question->documents->remote != NULL && k->during[k->last].roster != NULL))
        TRY(find_serving(k, err));
    TRY(check_versions(k, err));

    for (const struct compared_policy *p = k->policies; p < k->policies + ENTRIES_MAX; p++)
        if (p->is_new)
            check_absent_owners(k, p);
    for (size_t phases = 1; phases <= k->last; phases++)
        if (k->during[phases].nodes != NULL && k->question->seal == NULL)
            check_quorums(k, phases);
    return 0;
}

int guard_check(const struct guard_question *q, struct guard_report *ret, struct err *err)
{
    assert(q->phase_count > 0 && q->phase_count <= GUARD_PHASES_MAX);
    guard_report_init(ret);
    struct checking *k = alloc_zeroed(1, sizeof(*k));

    k->question = q;
    k->report = ret;
    k->last = q->phase_count;
    int rc = run(k, err);

    for (size_t phases = 0; phases <= k->last; phases++) {
        for (size_t i = 0; i < ENTRIES_MAX; i++)
            document_unref(k->policies[i].loaded[phases]);
        for (size_t kind = 0; kind < STATE_KINDS; kind++)
            free(k->nodes[phases][kind]);
    }
    for (size_t i = 0; i < ENTRIES_MAX; i++)
        free(k->policies[i].has_envelope);
    guard_readers_done(&k->readers);
    free(k);
    return rc;
}
