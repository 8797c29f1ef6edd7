/* plan_targets: asks prefix_policies about the drafts. */
#include "orchestrator/admin/commands/plan/plan_targets.h"
#include "common/base/cleanup.h"
#include "common/documents/revoked.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include "orchestrator/cli/description.h"

static void open_policies(const struct planning *p, bool has_halted, struct prefix_policies *ret)
{
    if (p->policies == NULL) {
        prefix_policies_open(ret, p->live->shelf);
        ret->root = &plan_final_root(p)->root;
        return;
    }

    prefix_policies_init(ret, p->live->shelf, plan_final_root(p));
    for (size_t i = 0; i < p->policy_count; i++) {
        const struct planned_policy *draft = &p->policies[i];
        const char *name = draft->document->name;
        if ((!has_halted && plan_is_halted(p, "policy", name)) || draft->document->expires_ms <= p->now_ms)
            continue;

        if (revoked_is_removed_policy(p->status, bytes_str(name)))
            continue;

        const bool differs = plan_policy_differs(p, draft);
        prefix_policies_add(
            ret, differs ? draft->document : shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(name)), differs);
    }
}

void plan_targets_open_policies(const struct planning *p, struct prefix_policies *ret)
{
    open_policies(p, false, ret);
}

struct planned_policy *plan_targets_resolve(const struct planning *p, const struct prefix_policies *s,
                                            const char *target)
{
    const char *name = plan_target_policy(target);
    for (size_t i = 0; name != NULL && i < s->count; i++)
        if (str_equal(s->at[i].document->name, name))
            return plan_find_policy(p, name);

    const struct root_owner *o = name == NULL ? prefix_policies_find_prefix(s, target) : NULL;
    const struct document *own = o != NULL ? prefix_policies_own(s, o) : NULL;
    return own != NULL ? plan_find_policy(p, own->name) : NULL;
}

static bool includes(const struct plan_targets *targets, const char *policy)
{
    for (size_t i = 0; i < targets->count; i++)
        if (str_equal(targets->at[i]->document->name, policy))
            return true;
    return false;
}

/* A halt may be lifted, so a workload must also be able to leave a halted policy. */
static struct planned_policy *resolve_halted(const struct planning *p, const char *target)
{
    CLEANUP(prefix_policies_done) struct prefix_policies all;
    open_policies(p, true, &all);
    struct planned_policy *draft = plan_targets_resolve(p, &all, target);
    return draft != NULL && plan_is_halted(p, "policy", draft->document->name) ? draft : NULL;
}

static int check_claims(const struct planning *p, const struct prefix_policies *s, const struct root_owner *o,
                        struct err *err)
{
    if (prefix_policies_count_claims(s, o) > 1)
        return err_set(err, ERR_CONFIG,
                       "several policies serve the names %s*. Name one with --for policy/NAME, or remove the others "
                       "with `enfilade remove policy/NAME`",
                       o->prefix);

    const struct planned_policy *halted = resolve_halted(p, o->prefix);
    if (halted == NULL)
        return 0;
    return err_set(
        err, ERR_CONFIG,
        "policy %s of the names %s* is halted or removed. Lift a halt first, with `enfilade plan --lift-halt "
        "policy/%s`. Only if it was removed for good, add --team %s=OWNER, which writes a new one",
        halted->document->name, o->prefix, halted->document->name, o->prefix);
}

/* Release 0.7 gave one policy to all prefixes of a key, and its `add` named them all. */
static int check_shared(const struct planning *p, const struct prefix_policies *s, const struct root_owner *o,
                        const struct plan_targets *found, struct err *err)
{
    struct description others = {""};
    for (size_t i = 0; i < s->count; i++) {
        if (!prefix_policies_may_serve(s, &s->at[i], o))
            continue;
        if (includes(found, s->at[i].document->name))
            return 0;
        if (s->at[i].claim.is_claimed && !prefix_policies_is_signed(s, &s->at[i], o))
            return err_set(err, ERR_INTEGRITY,
                           "nothing was signed, because this would also accept a version of policy %s that lacks the "
                           "signature of an owner of %s*. Review it with `enfilade plan --export FILE`",
                           s->at[i].document->name, o->prefix);
        description_add(&others, " or ", "--for policy/%s", s->at[i].document->name);
    }

    TRY(check_claims(p, s, o, err));
    const struct note_key *holders[TEAM_MEMBERS_MAX] = {&o->key};
    (void)team_members(s->root, o, TEAM_HOLDER, holders);
    return err_set(err, ERR_CONFIG,
                   "the names %s* have no policy of their own that is in force. To give "
                   "them one, add --team %s=%s%s%.300s",
                   o->prefix, o->prefix, change_key_name(s->network, holders[0]),
                   others.text[0] != '\0' ? ". To use an existing policy, give " : "", others.text);
}

int plan_targets_find(struct planning *p, bool needs_policies, struct plan_targets *ret, struct err *err)
{
    json_t *targets = p->options->access->targets;
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    plan_targets_open_policies(p, &s);

    *ret =
        (struct plan_targets){alloc_in(&p->memory, json_object_size(targets) + 1, sizeof(struct planned_policy *)), 0};
    for (EACH_MEMBER(i, targets)) {
        const char *target = json_object_iter_key(i);
        struct planned_policy *draft = plan_targets_resolve(p, &s, target);
        if (draft == NULL && !needs_policies)
            draft = resolve_halted(p, target);
        if (draft == NULL && plan_target_policy(target) != NULL)
            return err_set(err, ERR_CONFIG, "--for %s: the network has no such policy, or it is halted or has ended",
                           target);
        if (draft != NULL && !includes(ret, draft->document->name))
            ret->at[ret->count++] = draft;
    }

    for (EACH_MEMBER(i, targets)) {
        const struct root_owner *o = prefix_policies_find_prefix(&s, json_object_iter_key(i));
        if (needs_policies && o != NULL && prefix_policies_own(&s, o) == NULL)
            TRY(check_shared(p, &s, o, ret, err));
    }
    return 0;
}
