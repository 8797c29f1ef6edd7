/* protection: applies the rules of tokend's list, and counts a member only if it has just reported that check. */
#include "orchestrator/admin/commands/secret/protection.h"
#include "common/admission/key_ids.h"
#include "common/admission/tpm_policy.h"
#include "common/documents/devices.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include "proto/tpm_check.h"

enum tokend_check { CHECK_TPM, CHECK_APPROVALS };

struct question {
    const struct survey *survey;
    const struct document *envelope;
    const struct policy *policy;
    enum tokend_check check;
};

/* ---- which nodes make the check */

static bool enforces(const struct question *q, const char *node)
{
    const struct survey_node *n = survey_nodes_find(q->survey, node);
    if (n == NULL || n->health == NULL || n->health->health.tpm_check != TPM_CHECK_ENFORCES)
        return false;
    if (n->health->health.has_stale_tpm_list != TPM_FAULT_NONE) /* it may still admit a workload that was removed */
        return false;
    return q->check == CHECK_TPM || n->health->health.verifies_approvals != 0;
}

/* A node keeps a key in its HSM after it has stopped being a member. */
static bool has_key(const struct survey_node *n, const struct document *envelope)
{
    return key_ids_is_due(envelope, n->entry->name) ||
           (n->health != NULL && key_ids_include(n->health->health.signing_keys, envelope));
}

static bool is_key(const struct document *envelope)
{
    return envelope->envelope.key.use != KEY_USE_NONE;
}

/* Visits the nodes of the roster that have a share or the key, and do not enforce. */
static void each_unprotected(const struct question *q, access_workloads_visit visit, void *arg)
{
    const struct document *d = q->envelope;
    for (const struct survey_node *n = q->survey->nodes; n < q->survey->nodes + q->survey->node_count; n++)
        if (!enforces(q, n->entry->name) &&
            (is_key(d) ? has_key(n, d) : envelope_has_member(&d->envelope, n->entry->name)))
            visit(arg, n->entry->name);
}

static struct access_names find_unprotected(const struct question *q)
{
    struct access_names names = {.count = 0};
    each_unprotected(q, access_names_add, &names);
    return names;
}

/* ---- whether it protects this secret */

static bool applies_to_policy(const struct question *q)
{
    if (q->check == CHECK_APPROVALS)
        return tpm_policy_needs_approvals(q->policy);
    return tpm_policy_is_checked(q->policy, shelf_inventory(q->survey->remote->shelf), q->survey->status);
}

static bool is_stage_protected(const struct question *q, const struct envelope_stage *stage)
{
    unsigned other_count = 0;
    for (size_t i = 0; i < stage->count; i++)
        other_count += !enforces(q, stage->members[i].node);
    return other_count < stage->need;
}

/* Returns the index of the first stage at which tokend makes the check. It refuses every stage of a template that the
 * policy lacks. For shares that are not bound to their template, a node can name any. */
static size_t first_checked_stage(const struct question *q, const struct envelope_sharing *sharing)
{
    const struct policy *p = q->policy;
    size_t first = 0;
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++) {
        const bool can_be_named = !q->envelope->envelope.is_bound || str_equal(t->name, sharing->template);
        if (q->check == CHECK_APPROVALS && can_be_named && t->stage_count - 1 > first)
            first = t->stage_count - 1;
    }
    return first;
}

static bool are_shares_protected(const struct question *q)
{
    const struct envelope *e = &q->envelope->envelope;
    for (const struct envelope_sharing *t = e->sharings; t < e->sharings + e->sharing_count; t++) {
        bool is_protected = false;
        for (size_t i = first_checked_stage(q, t); i < t->stage_count; i++)
            is_protected |= is_stage_protected(q, &t->stages[i]);
        if (!is_protected)
            return false;
    }
    return true;
}

static bool is_protected(const struct question *q)
{
    return applies_to_policy(q) && are_shares_protected(q) && (!is_key(q->envelope) || find_unprotected(q).count == 0);
}

/* ---- what it demands */

struct tpm_search {
    const struct question *question;
    access_workloads_visit visit;
    void *arg;
};

static int visit_if_admitted(void *arg, const struct device *d)
{
    const struct tpm_search *s = arg;
    if (tpm_policy_lists_key(d, s->question->survey->status) && tpm_policy_may_admit(s->question->policy, d->id))
        s->visit(s->arg, d->id);
    return 0;
}

/* Visits the workloads whose TPMs the list has for the policy. Returns false if a part of the inventory is missing. */
static bool each_tpm(const struct question *q, access_workloads_visit visit, void *arg)
{
    const struct document *inventory = shelf_inventory(q->survey->remote->shelf);
    return devices_each(inventory, visit_if_admitted, &(struct tpm_search){q, visit, arg}, NULL) == 0;
}

/* A node that is taken over chooses the template. */
static unsigned least_approvals(const struct policy *p)
{
    unsigned least = APPROVALS_COUNT_MAX;
    for (size_t i = 0; i < p->template_count; i++)
        if (tpm_policy_approvals(&p->templates[i])->count < least)
            least = tpm_policy_approvals(&p->templates[i])->count;
    return least;
}

static unsigned demanded_approvals(const struct survey *s, const struct document *envelope, const struct policy *p)
{
    return is_protected(&(struct question){s, envelope, p, CHECK_APPROVALS}) ? least_approvals(p) : 0;
}

bool protection_is_weaker(const struct survey *s, const struct document *envelope, const struct policy *p,
                          const struct document *other, const struct policy *other_policy)
{
    const bool lacks_tpm = !is_protected(&(struct question){s, envelope, p, CHECK_TPM}) &&
                           is_protected(&(struct question){s, other, other_policy, CHECK_TPM});
    return lacks_tpm || demanded_approvals(s, envelope, p) < demanded_approvals(s, other, other_policy);
}

/* ---- text */

static void write_tpms(const struct question *q, struct buf *out)
{
    struct access_names names = {.count = 0};
    if (!each_tpm(q, access_names_add, &names) || names.count == 0)
        buf_str(out, "a TPM that the policy admits");
    else
        buf_printf(out, "the TPM of %s%s", names.count > 1 ? "one of " : "", access_names_describe(&names).text);
}

static void write_demands(const struct question *tpm, const struct question *approvals, struct buf *out)
{
    const bool needs_tpm = is_protected(tpm), needs_approvals = is_protected(approvals);
    if (!needs_tpm && !needs_approvals) {
        buf_str(out, "  No check of the hosts is known to protect it.\n");
        return;
    }

    buf_str(out, "  The hosts still demand ");
    if (needs_tpm)
        write_tpms(tpm, out);
    if (needs_approvals) {
        const unsigned count = least_approvals(approvals->policy);
        buf_printf(out, "%s%u approval%s", needs_tpm ? ", and " : "", count, description_plural(count));
    }
    buf_str(out, ".\n");
}

static void write_reason(const struct question *q, struct buf *out)
{
    if (is_protected(q))
        return;

    const struct access_names others = find_unprotected(q);
    buf_printf(out, "  The %s does not protect it, because ",
               q->check == CHECK_TPM ? "TPM check" : "check of approvals");
    if (!applies_to_policy(q) && q->check == CHECK_TPM)
        buf_printf(out, "a stage of %s can be passed without an enrolled TPM.\n",
                   policy_label_on(q->survey->remote->shelf, q->policy->name).text);
    else if (!applies_to_policy(q))
        buf_printf(out, "the last stage of %s can be passed without them, or takes standing ones.\n",
                   policy_label_on(q->survey->remote->shelf, q->policy->name).text);
    else if (others.count > 0)
        buf_printf(out, "%s %s not report that check with a current list.\n", access_names_describe(&others).text,
                   others.count == 1 ? "does" : "do");
    else
        buf_str(out, "too many of its members have been removed, or it has fewer stages than its policy.\n");
}

void protection_write(const struct survey *s, const struct document *envelope, const struct policy *p, bool is_full,
                      struct buf *out)
{
    const struct question tpm = {s, envelope, p, CHECK_TPM}, approvals = {s, envelope, p, CHECK_APPROVALS};
    buf_str(out, "\nIf enfilade-node is taken over on every node\n");
    write_demands(&tpm, &approvals, out);
    if (!is_full)
        return;

    write_reason(&tpm, out);
    if (p->approver_set_count > 0)
        write_reason(&approvals, out);
    if (is_protected(&tpm) || is_protected(&approvals))
        buf_str(
            out,
            "  That does not hold if its value was ever under a policy that demanded less, or had shares on further "
            "nodes that do not make these checks. The nodes report their checks themselves.\n");
}

/* ---- JSON */

static void write_name_json(void *j, const char *name)
{
    json_text(j, NULL, name);
}

static void write_check_json(const struct question *q, const char *key, struct json *j)
{
    json_open(j, key, '{');
    json_flag(j, "protected", is_protected(q));
    json_flag(j, "policy_checked", applies_to_policy(q));
    json_open(j, "not_enforcing", '[');
    each_unprotected(q, write_name_json, j);
    json_close(j, ']');

    if (applies_to_policy(q) && q->check == CHECK_APPROVALS) {
        json_number(j, "count", least_approvals(q->policy));
    } else if (applies_to_policy(q)) {
        json_open(j, "workloads", '[');
        const bool is_complete = each_tpm(q, write_name_json, j);
        json_close(j, ']');
        json_flag(j, "workloads_complete", is_complete);
    }
    json_close(j, '}');
}

void protection_write_json(const struct survey *s, const struct document *envelope, const struct policy *p,
                           struct json *j)
{
    write_check_json(&(struct question){s, envelope, p, CHECK_TPM}, "tpm_check", j);
    write_check_json(&(struct question){s, envelope, p, CHECK_APPROVALS}, "approval_check", j);
}
