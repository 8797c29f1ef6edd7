/* describe_leaving_keys: says what becomes of a key that loses its last role while policies still list it. */
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/key_impact.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/admin/guard/guard_nodes.h"

/* The change may leave out the policies that it does not touch. describe_access says if this machine lacks one. */
static void open_policies(const struct change *c, size_t phases, const struct shelf *live, struct prefix_policies *ret)
{
    const struct status *status = &c->base_status->status;
    prefix_policies_init(ret, live, change_find(c, phases, DOCUMENT_ROOT, ""));
    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++) {
        const struct document *policy = change_find(c, phases, DOCUMENT_POLICY, e->name);
        if (policy == NULL)
            policy = shelf_find_hash(live, DOCUMENT_POLICY, e->hash);
        if (policy != NULL && !change_has_edit(c, CHANGE_HALT_POLICY, e->name))
            prefix_policies_add(ret, policy, false);
    }

    for (const struct change_document *d = c->documents; d < c->documents + c->document_count; d++)
        if (d->next->type == DOCUMENT_POLICY && d->before == NULL)
            prefix_policies_add(ret, d->next, true);
}

/* ---- the policies */

struct leavers {
    const struct change *change;
    const struct document *root;
    const struct prefix_policies *policies;
    struct change_words *words;
};

static void describe_listing(const struct leavers *k, const struct note_key *key, const struct document *policy)
{
    const bool is_revoked = change_has_edit(k->change, CHANGE_REVOKE_KEY, hex_text(BYTES_OF(key->public)).text) ||
                            status_revokes(k->change->base_status, REVOKED_APPROVER, BYTES_OF(key->public));
    const enum words_section section = is_revoked ? WORDS_AFTERWARDS : WORDS_WARNINGS;
    const char *verb = is_revoked ? "still lists the revoked" : "still trusts the";

    const struct note_key *approver = policy_approvers_find(policy, key->public);
    const char *name = change_key_name(policy->network, key);
    if (approver != NULL)
        change_words_add(k->words, section, "Policy %s %s key of %s for approvals, so another change must follow. %s.",
                         policy->name, verb, name, policy_approvers_advice(k->root, policy, approver).text);
    if (policy_approvers_has_other_use(policy, key))
        change_words_add(k->words, section, "Policy %s %s key of %s, for example for vouchers. Replace it there.",
                         policy->name, verb, name);
}

static void describe_listings(void *leavers, const struct note_key *key)
{
    const struct leavers *k = leavers;
    for (size_t i = 0; i < k->policies->count; i++)
        describe_listing(k, key, k->policies->at[i].document);
}

void describe_leaving_keys(const struct change *c, const struct change_document *root, const struct shelf *live,
                           struct change_words *w)
{
    CLEANUP(prefix_policies_done) struct prefix_policies policies;
    open_policies(c, c->phase_count, live, &policies);
    policy_approvers_each_leaver(&root->before->root, &root->next->root, describe_listings,
                                 &(struct leavers){c, root->next, &policies, w});
}

/* ---- the secrets */

static void describe_secret(void *words, const char *name, const char *effect)
{
    struct change_words *w = words;
    change_words_add(w, WORDS_SECRETS, "After the revocation, secret %s is %s.", name, effect);
    description_add(&w->closed_by_keys, ", ", "%s", name);
}

static void describe_cause(void *words, const char *cause)
{
    change_words_add(words, WORDS_SECRETS, "After the revocation, %s.", cause);
}

/* Edited policies follow the revocation in a step of their own. If nodes come or go, that step may wait for days. */
static size_t count_prompt_phases(const struct change *c)
{
    const struct document *roster = change_last_roster(c);
    return guard_nodes_differ(shelf_roster(c->base), roster) ? 1 : c->phase_count;
}

void describe_revoked_keys(const struct change *c, const struct loader *live, struct change_words *w)
{
    CLEANUP(arena_done) struct arena memory = {0};
    struct note_key *keys = alloc_in(&memory, c->phase_count * CHANGE_EDITS_MAX, sizeof(*keys));
    const struct document *status = shelf_last_status(live->shelf);
    size_t count = 0;
    for (const struct change_phase *phase = c->phases; phase < c->phases + c->phase_count; phase++)
        for (const struct change_edit *e = phase->edits; e < phase->edits + phase->edit_count; e++)
            if (e->kind == CHANGE_REVOKE_KEY && !status_revokes(status, REVOKED_APPROVER, BYTES_OF(e->key->public)))
                keys[count++] = *e->key;
    if (count == 0)
        return;

    CLEANUP(prefix_policies_done) struct prefix_policies policies;
    open_policies(c, count_prompt_phases(c), live->shelf, &policies);

    const struct key_impact_question q = {live,  c->phases[0].root, status,         &policies, keys,
                                          count, describe_secret,   describe_cause, w};
    struct err why = {0};
    if (key_impact_check(&q, &why) == 0)
        return;

    change_words_add(w, WORDS_SECRETS, "The secrets that the revocation closes could not be listed: %s.", why.text);
    description_add(&w->closed_by_keys, ", ", "secrets that could not be listed");
}
