/* diff_envelopes: reports which sealed secrets still open under a new version of their policy, and what the others
 * need. */
#include "common/admission/post_quantum.h"
#include "common/admission/rules.h"
#include "common/documents/policy_owners.h"
#include "orchestrator/admin/analysis/diff_inside.h"
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/admin/analysis/recovery_findings.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/cli/description.h"
#include <string.h>

static bool has_signed(struct bytes file, const struct note_key *owner)
{
    struct bytes text;
    bool has = false;
    return note_verify_forms(SIGNATURE_ANY_FORM, file, owner, 1, &has, &text, NULL) == 0 && has;
}

static int check_stage(const struct policy_context *s, const struct policy_stage *wanted,
                       const struct envelope_stage *sealed, struct err *why)
{
    size_t admitted = 0;
    if (!str_equal(wanted->name, sealed->name))
        return err_set(why, ERR_CHAIN, "it has stage %s where the policy has %s", sealed->name, wanted->name);
    if (sealed->need < wanted->need)
        return err_set(why, ERR_CHAIN, "its stage %s needs %u, but the policy requires %u", sealed->name, sealed->need,
                       wanted->need);

    for (size_t i = 0; i < sealed->count; i++) {
        const struct roster_node *n = NULL;
        admitted +=
            s->roster_document == NULL || rules_node(wanted, &sealed->members[i], s->roster_document, &n, NULL) == 0;
    }
    if (admitted < sealed->need)
        return err_set(why, ERR_CHAIN, "the policy admits %zu of the members of its stage %s, which needs %u", admitted,
                       sealed->name, sealed->need);
    return 0;
}

static int check_sharing(const struct policy_context *s, const struct envelope_sharing *sharing, struct err *why)
{
    const struct policy_template *t = policy_template(&s->policy->policy, sharing->template);
    if (t == NULL || t->stage_count != sharing->stage_count)
        return err_set(why, ERR_CHAIN, "it is sealed for other %s", t == NULL ? "templates" : "stages");

    for (size_t i = 0; i < t->stage_count; i++)
        TRY(check_stage(s, &t->stages[i], &sharing->stages[i], why));

    if (s->roster != NULL && !lint_can_walk(s, t, sharing))
        return err_set(why, ERR_CHAIN, "no choice of its members is as diverse as the policy requires");
    return 0;
}

static void report_envelope(const struct policy_context *s, const struct envelope_group *kind, struct bytes file,
                            struct diagnostics *r)
{
    const struct document *d = kind->envelope;
    const struct policy *p = &s->policy->policy;
    const struct envelope *e = &d->envelope;
    const struct note_key *owner = policy_owners_find(s->policy, e->owner);
    struct err why = {.code = 0};
    const struct description who = policy_context_name_group(kind, true);
    size_t fitting = 0;

    for (size_t i = 0; i < e->sharing_count; i++)
        fitting += check_sharing(s, &e->sharings[i], &why) == 0;

    if (owner == NULL ||
        !precheck_filter_allows((struct trait_filter){p->operations, p->operation_count}, e->operation)) {
        diagnostics_warn(r, TOPIC_ENVELOPES, "shut", d->name, "%s no longer opens: its %s is not listed", who.text,
                         owner == NULL ? "owner" : "operation");
        return;
    }
    if (post_quantum_check_envelope(s->policy, e, &why) != 0) {
        diagnostics_warn(r, TOPIC_ENVELOPES, "shut", d->name, "%s no longer opens: %s", who.text, why.text);
        return;
    }

    if (fitting < e->sharing_count)
        diagnostics_warn(r, TOPIC_ENVELOPES, "reseal", d->name, "%s must be put again%s: %s", who.text,
                         fitting > 0 ? " to open under every template" : "", why.text);
    if (fitting == 0)
        return;

    if (hash_equal(e->policy_hash, s->policy->hash) || has_signed(file, owner))
        diagnostics_note(r, TOPIC_ENVELOPES, "opens", d->name, "%s opens under the new version", who.text);
    else
        diagnostics_warn(r, TOPIC_ENVELOPES, "sign", d->name, "%s opens only when its owner %s has signed this version",
                         who.text, owner->name);
}

void diff_envelopes(const struct policy_context *s, const struct document *was, struct bytes file,
                    struct diagnostics *r)
{
    const struct policy *old = &was->policy;
    for (size_t i = 0; i < s->group_count; i++)
        report_envelope(s, &s->groups[i], file, r);

    if (old->post_quantum == POST_QUANTUM_UNSET && s->policy->policy.post_quantum != POST_QUANTUM_UNSET)
        lint_quantum(s, r);
    else
        lint_quantum_envelopes(s, r);
    recovery_findings_envelopes(s, r);
    policy_context_warn_unchecked(s, TOPIC_ENVELOPES, r);

    if (s->envelope_count > 0 || hash_equal(was->hash, s->policy->hash))
        return;
    diagnostics_note(r, TOPIC_ENVELOPES, "none", "", "no envelopes are known: name their directory with --documents");
    for (size_t i = 0; i < old->owner_count; i++) {
        const struct note_key *owner = policy_owners_find(s->policy, old->owners[i].public);
        if (owner != NULL && !has_signed(file, owner))
            diagnostics_note(r, TOPIC_ENVELOPES, "owner", owner->name,
                             "the envelopes of %s open only when that key has signed this version", owner->name);
    }
}
