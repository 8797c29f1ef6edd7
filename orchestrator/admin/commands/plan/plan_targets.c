/* plan_targets: asks prefix_policies about the drafts. */
#include "orchestrator/admin/commands/plan/plan_targets.h"
#include "common/base/cleanup.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/analysis/prefix_list.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/shell_word.h"
#include <string.h>

bool plan_targets_awaits_owner(const struct document *policy, const struct root *root, const struct document *roster)
{
    return policy_first_awaits_owner(policy) && policy_first_is_empty(policy, root, roster);
}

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

        const struct document *held = shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(name));
        if (plan_policy_differs(p, draft))
            prefix_policies_add(ret, draft->document, true);
        else
            prefix_policies_add(ret, held,
                                plan_targets_awaits_owner(held, ret->root, plan_current(p, DOCUMENT_ROSTER)));
        ret->at[ret->count - 1].is_halted = plan_is_halted(p, "policy", name);
    }
}

void plan_targets_open_policies(const struct planning *p, struct prefix_policies *ret)
{
    open_policies(p, false, ret);
}

void plan_targets_open_with_halted(const struct planning *p, struct prefix_policies *ret)
{
    open_policies(p, true, ret);
}

struct description plan_targets_label(const struct planning *p, const char *policy)
{
    CLEANUP(prefix_policies_done) struct prefix_policies all = {};
    open_policies(p, true, &all);
    return policy_label(&all, policy);
}

struct planned_policy *plan_targets_resolve(const struct planning *p, const struct prefix_policies *s,
                                            const char *target)
{
    const char *name = plan_target_policy(target);
    if (name != NULL)
        return prefix_policies_find(s, name) != NULL ? plan_find_policy(p, name) : NULL;

    const struct document *own = prefix_policies_own_of(s, target);
    return own != NULL ? plan_find_policy(p, own->name) : NULL;
}

bool plan_targets_include(const struct plan_targets *targets, const char *policy)
{
    for (size_t i = 0; i < targets->count; i++)
        if (str_equal(targets->at[i]->document->name, policy))
            return true;
    return false;
}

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
    return err_set(err, ERR_CONFIG,
                   "the policy of %s* is halted or removed. Lift a halt first, with `enfilade plan --lift-halt "
                   "policy/%s`. Only if it was removed for good, add --team %s=OWNER, which writes a new one",
                   o->prefix, halted->document->name, o->prefix);
}

/* A stored policy lacks its line if release 0.7 has edited it. */
static const struct document *find_lost_claim(const struct prefix_policies *s, const struct root_owner *o)
{
    for (size_t i = 0; i < s->count; i++) {
        const char *name = s->at[i].document->name;
        const size_t len = strlen(name);
        const bool is_named_after = strncmp(name, o->prefix, len) == 0 && str_equal(o->prefix + len, "/");
        if (is_named_after && prefix_policies_is_further(s, &s->at[i], o->key.public))
            return s->at[i].document;
    }
    return NULL;
}

int plan_targets_explain_absence(const struct planning *p, const struct prefix_policies *s, const struct root_owner *o,
                                 const char *others, struct err *err)
{
    TRY(check_claims(p, s, o, err));
    const struct document *lost = find_lost_claim(s, o);
    if (lost != NULL)
        return err_set(err, ERR_CONFIG,
                       "the names %s* have no policy of their own, but policy %s may have lost the line that says so. "
                       "Export the network with `enfilade plan --export network.yaml`, add the line '# Policy %s "
                       "serves the names %s*' to policies/%s.yaml, and plan that file",
                       o->prefix, lost->name, lost->name, o->prefix, lost->name);

    const struct note_key *holders[TEAM_MEMBERS_MAX] = {&o->key};
    (void)team_members(s->root, o, TEAM_HOLDER, holders);
    return err_set(err, ERR_CONFIG,
                   "the names %s* have no policy of their own that is in force. To give "
                   "them one, add --team %s=%s%s%.300s",
                   o->prefix, o->prefix, shell_word(change_key_name(s->network, holders[0])).text,
                   others[0] != '\0' ? ". To use an existing policy, give " : "", others);
}

/* A stored policy of release 0.7 may serve all prefixes of a key. */
static int check_shared(const struct planning *p, const struct prefix_policies *s, const struct root_owner *o,
                        const struct plan_targets *found, struct err *err)
{
    struct description others = {""};
    for (size_t i = 0; i < s->count; i++) {
        if (!prefix_policies_may_serve(s, &s->at[i], o))
            continue;
        if (plan_targets_include(found, s->at[i].document->name))
            return 0;
        if (s->at[i].claim.is_claimed && !prefix_policies_is_signed(s, &s->at[i], o))
            return err_set(err, ERR_INTEGRITY,
                           "nothing was signed, because this would also accept a version of policy %s that lacks the "
                           "signature of an owner of %s*. Review it with `enfilade plan --export FILE`",
                           s->at[i].document->name, o->prefix);
        description_add(&others, " or ", "--for policy/%s", s->at[i].document->name);
    }
    return plan_targets_explain_absence(p, s, o, others.text, err);
}

static void include(struct plan_targets *targets, struct planned_policy *draft)
{
    if (draft != NULL && !plan_targets_include(targets, draft->document->name))
        targets->at[targets->count++] = draft;
}

/* A halt may be lifted, so what tightens a prefix must reach its halted policies too. */
int plan_targets_add(struct planning *p, const char *target, struct plan_targets *to, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies all = {};
    open_policies(p, true, &all);
    if (to->at == NULL)
        to->at = alloc_in(&p->memory, p->policy_count + 1, sizeof(struct planned_policy *));

    const struct root_owner *o = root_find_prefix(all.root, target);
    if (o == NULL) {
        struct planned_policy *draft = plan_targets_resolve(p, &all, target);
        include(to, draft);
        return draft != NULL ? 0
                             : err_set(err, ERR_CONFIG, "%s: the network has no such policy, or it has ended", target);
    }

    CLEANUP(prefix_list_done) struct prefix_list l = {};
    prefix_list_init(&l, &all, o, (struct prefix_filter){});
    for (size_t i = 0; i < l.count; i++)
        if (l.at[i].kind <= PREFIX_OLD)
            include(to, plan_find_policy(p, l.at[i].policy->name));
    return 0;
}

int plan_targets_find_with_old(struct planning *p, struct plan_targets *ret, struct err *err)
{
    *ret = (struct plan_targets){};
    for (EACH_MEMBER(i, p->options->access->targets))
        TRY(plan_targets_add(p, json_object_iter_key(i), ret, err));
    return 0;
}

int plan_targets_find(struct planning *p, struct plan_targets *ret, struct err *err)
{
    json_t *targets = p->options->access->targets;
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    plan_targets_open_policies(p, &s);

    *ret = (struct plan_targets){alloc_in(&p->memory, p->policy_count + 1, sizeof(struct planned_policy *)), 0};
    for (EACH_MEMBER(i, targets)) {
        const char *target = json_object_iter_key(i);
        struct planned_policy *draft = plan_targets_resolve(p, &s, target);
        if (draft == NULL && plan_target_policy(target) != NULL)
            return err_set(err, ERR_CONFIG, "--for %s: the network has no such policy, or it is halted or has ended",
                           target);
        include(ret, draft);
    }

    for (EACH_MEMBER(i, targets)) {
        const struct root_owner *o = root_find_prefix(s.root, json_object_iter_key(i));
        if (o != NULL && prefix_policies_own(&s, o) == NULL)
            TRY(check_shared(p, &s, o, ret, err));
    }
    return 0;
}
