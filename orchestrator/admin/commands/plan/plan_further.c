/* plan_further: chooses all drafts before it edits one, because an edit invalidates the list. */
#include "orchestrator/admin/commands/plan/plan_further.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include <inttypes.h>
#include <stdio.h>

#define SECRETS_SHOWN 20u

/* ---- the list */

/* A newcomer signs only what somebody with a role has proposed, and that person has seen the versions. */
static bool follows_proposal(const struct planning *p)
{
    const struct remote *r = p->live->remote;
    return p->options->proposal != NULL && r != NULL && r->key != NULL &&
           !policy_approvers_has_role(&plan_current(p, DOCUMENT_ROOT)->root, r->key->signer.public);
}

int plan_further_search(const struct planning *p, struct prefix_list *l, struct err *err)
{
    if (follows_proposal(p))
        return 0;

    const int rc = prefix_list_search(l, p->live->remote, PREFIX_SEARCH_ALL, err);
    return rc == 0 ? 0 : err_wrap(err, rc, "the policies of %s* could not be listed", l->prefix->prefix);
}

struct choice {
    const struct planning *plan;
    const struct plan_tightening *tightening;
    json_t *kept; /* {POLICY: {SECRET: who keeps it}} */
    struct plan_targets required, optional;
};

static bool matters(void *choice, const struct prefix_entry *e, const struct document *envelope)
{
    const struct choice *c = choice;
    const struct plan_tightening *t = c->tightening;
    if (plan_targets_include(t->done, e->policy->name) || (envelope != NULL && mutant("LEAVE_VERSIONS")))
        return false;

    const char *who = t->find(t->arg, e->policy, envelope);
    if (who != NULL && envelope != NULL) {
        json_auto_t *part = json_pack("{s{ss}}", e->policy->name, envelope->envelope.secret_name, who);
        (void)json_object_update_recursive(c->kept, part);
    }
    return who != NULL;
}

/* ---- a policy that must stay as it is */

/* Returns a prefix that the policy protects too, and that the arguments do not name. */
static const char *find_unnamed(const struct planning *p, const struct prefix_entry *e)
{
    for (EACH_MEMBER(i, e->others))
        if (json_object_get(p->options->access->targets, json_object_iter_key(i)) == NULL)
            return json_object_iter_key(i);
    return NULL;
}

/* Returns why the policy cannot be edited, and what to do instead. The text is empty if it can. */
static struct description find_obstacle(const struct planning *p, const struct prefix_entry *e)
{
    const char *name = e->policy->name, *unnamed = find_unnamed(p, e);
    if (e->is_former)
        return printed_text("has the versions of a former owner. Once the new owner has put what is still needed, "
                            "close them with `enfilade remove policy/%s --force`. If that policy protects other "
                            "secrets too, add policy/%s to --for instead, or have the former owner withdraw them",
                            name, name);
    if (unnamed != NULL && json_object_size(e->secrets) == 0)
        return printed_text("also protects %s*. To change it for those names too, add policy/%s to --for", unnamed,
                            name);
    if (unnamed != NULL)
        return printed_text("also protects %s*. To change it for those names too, add policy/%s to --for. Or put each "
                            "secret again with the --policy of its prefix, and run `enfilade secret withdraw NAME "
                            "--before N` with the new version",
                            unnamed, name);
    if (e->kind == PREFIX_FURTHER && !e->is_signed)
        return printed_text("lacks the signature of an owner. Review it with `enfilade plan --export FILE`, or close "
                            "it with `enfilade remove policy/%s`",
                            name);
    return (struct description){};
}

static int refuse(const struct choice *c, const struct prefix_list *l, const struct prefix_entry *e,
                  const char *obstacle, struct err *err)
{
    const struct plan_tightening *t = c->tightening;
    const json_t *kept = json_object_get(c->kept, e->policy->name);
    size_t count = 0;
    for (EACH_MEMBER(i, e->secrets))
        if (count++ < SECRETS_SHOWN)
            (void)fprintf(stderr, "enfilade: %s could still %s %s under policy %s, up to version %" PRIu64 "\n",
                          json_string_value(json_object_get(kept, json_object_iter_key(i))), t->deed,
                          json_object_iter_key(i), e->policy->name,
                          (uint64_t)json_integer_value(json_object_iter_value(i)));

    return err_set(err, ERR_CONFIG, "%s could still %s secrets of %s* under policy %s, which %s%s%s",
                   t->find(t->arg, e->policy, NULL), t->deed, l->prefix->prefix, e->policy->name, obstacle,
                   t->advice[0] != '\0' ? ". " : "", t->advice);
}

/* ---- choosing and editing */

static void choose_proposed(struct choice *c, const struct prefix_list *l)
{
    const struct change *proposal = c->plan->options->proposal;
    for (const struct prefix_entry *e = l->at + l->count; e < l->at + l->total_count; e++) {
        const char *name = e->policy->name;
        const bool is_edited = change_find(proposal, proposal->phase_count, DOCUMENT_POLICY, name) !=
                               change_find(proposal, 0, DOCUMENT_POLICY, name);
        if (is_edited && e->kind == PREFIX_FURTHER && e->is_signed)
            c->optional.at[c->optional.count++] = plan_find_policy(c->plan, name);
    }
}

static int choose(struct choice *c, const struct root_owner *o, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies all = {};
    CLEANUP(prefix_list_done) struct prefix_list l = {};
    plan_targets_open_with_halted(c->plan, &all);
    prefix_list_init(&l, &all, o, (struct prefix_filter){matters, c});
    TRY(plan_further_search(c->plan, &l, err));
    if (follows_proposal(c->plan))
        choose_proposed(c, &l);

    for (const struct prefix_entry *e = l.at; e < l.at + l.count; e++) {
        if (e->kind <= PREFIX_OLD)
            continue;

        const struct description obstacle = find_obstacle(c->plan, e);
        struct plan_targets *chosen = prefix_list_is_removed(&l, e) ? &c->optional : &c->required;
        if (obstacle.text[0] == '\0')
            chosen->at[chosen->count++] = plan_find_policy(c->plan, e->policy->name);
        else if (chosen == &c->required)
            return refuse(c, &l, e, obstacle.text, err);
    }
    return 0;
}

static void try_edit(const struct plan_tightening *t, struct planned_policy *draft)
{
    struct planned_policy trial = {.document = document_ref(draft->document)};
    const bool is_edited = t->edit(t->arg, &trial, &(struct err){}) == 0;
    document_unref(is_edited ? draft->document : trial.document);
    if (is_edited)
        draft->document = trial.document;
}

int plan_further_tighten(struct planning *p, const struct root_owner *o, const struct plan_tightening *t,
                         struct err *err)
{
    json_auto_t *kept = json_object();
    struct choice c = {.plan = p, .tightening = t, .kept = kept};
    c.required.at = alloc_in(&p->memory, p->policy_count + 1, sizeof(struct planned_policy *));
    c.optional.at = alloc_in(&p->memory, p->policy_count + 1, sizeof(struct planned_policy *));
    TRY(choose(&c, o, err));

    for (size_t i = 0; i < c.required.count; i++)
        TRY(t->edit(t->arg, c.required.at[i], err));
    for (size_t i = 0; i < c.optional.count; i++)
        try_edit(t, c.optional.at[i]);
    return 0;
}
