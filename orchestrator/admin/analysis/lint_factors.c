/* lint_factors: reports which factors a workload needs to pass a policy, and whose approval. */
#include "common/admission/guest.h"
#include "common/base/cleanup.h"
#include "common/documents/devices.h"
#include "common/documents/draft.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/network.h"
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/admin/analysis/vendor_advice.h"
#include "orchestrator/admin/base/policy_location.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/base/time_zones.h"
#include "orchestrator/cli/description.h"
#include <limits.h>
#include <string.h>

/* ---- the weakest way */

struct way {
    unsigned effort; /* UINT_MAX if the factors cannot be met */
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    size_t count;
};

static struct way easiest(const struct factor *f, struct span when)
{
    struct way ways[FACTOR_CHILDREN_MAX], sum = {.effort = 0};
    if (solver_can_meet(f, NULL, when) == ANSWER_NO)
        return (struct way){.effort = UINT_MAX};
    if (f->kind == FACTOR_LEAF)
        return (struct way){factors_strength(f).effort, {f}, 1};

    for (size_t i = 0; i < f->child_count; i++)
        ways[i] = easiest(&f->children[i], when);

    /* Add up the children that the factor needs, beginning with the easiest. */
    for (size_t i = 0; i < f->child_count; i++) {
        size_t easier = 0;
        for (size_t j = 0; j < f->child_count; j++)
            easier += ways[j].effort < ways[i].effort || (ways[j].effort == ways[i].effort && j < i);
        if (easier >= factors_need(f) || ways[i].effort == UINT_MAX)
            continue;
        sum.effort += ways[i].effort;
        for (size_t j = 0; j < ways[i].count; j++)
            sum.leaves[sum.count++] = ways[i].leaves[j];
    }
    return sum;
}

struct cost {
    unsigned nodes, effort;
};

static bool is_empty(const struct policy_context *s, const struct policy_template *t)
{
    for (size_t i = 0; i < t->stage_count; i++)
        if (precheck_stage_is_empty(s->policy, &t->stages[i]))
            return true;
    return false;
}

static struct cost report_easiest(const struct policy_context *s, const struct policy_template *t,
                                  struct diagnostics *r)
{
    struct cost sum = {0, 0};
    for (r->stage = t->stages; r->stage < t->stages + t->stage_count; r->stage++) {
        struct way way = easiest(&r->stage->factors, time_zones_span(s->policy));
        struct description text = {""};
        for (size_t i = 0; i < way.count; i++)
            description_add_factor(&text, "; ", way.leaves[i]);

        diagnostics_note(r, TOPIC_WEAKEST, "way", "", "%u node%s for %s", r->stage->need,
                         r->stage->need == 1 ? " asks" : "s ask", text.text);
        sum.nodes += r->stage->need;
        sum.effort += way.effort;
    }
    r->stage = NULL;

    diagnostics_note(r, TOPIC_WEAKEST, "nodes", "",
                     "an attacker who meets none of these factors must compromise %u node%s", sum.nodes,
                     description_plural(sum.nodes));
    return sum;
}

/* ---- factors that can be bypassed */

static bool is_not_of(const struct factor *leaf, const void *type)
{
    return leaf->type != type;
}

bool lint_always_needs_approvals(const struct policy *p)
{
    return !policy_leaves_pass(p, NULL, is_not_of, &approvals_factor);
}

static bool is_met_by_anyone(const struct factor *leaf, const void *)
{
    const enum factor_needs needs = factors_strength(leaf).needs;
    return needs == NEEDS_NOTHING || needs == NEEDS_UNKNOWN;
}

static bool admits_certificates(const struct policy *p, const struct policy_template *t)
{
    const struct requester holder = {REQUESTER_CERTIFIED, .has_any_evidence = true};
    return admission_of(&(struct admission_question){p, .template = t}, &holder, NULL) != ADMITTED_NO;
}

static bool is_met_by_one_approver(const struct factor *leaf, const void *person)
{
    const struct approvals_terms *t = approvals_in(leaf);
    return t == NULL || (t->count == 1 && approver_by_key(t->set, person) != NULL);
}

static bool is_met_without_approver(const struct factor *leaf, const void *person)
{
    const struct approvals_terms *t = approvals_in(leaf);
    return t == NULL || t->set->count - (approver_by_key(t->set, person) != NULL) >= t->count;
}

static bool is_in_earlier_set(const struct policy *p, size_t set, const uint8_t *key)
{
    for (size_t i = 0; i < set; i++)
        if (approver_by_key(&p->approver_sets[i], key) != NULL)
            return true;
    return false;
}

static void report_approvers(const struct policy *p, const struct policy_template *t, struct diagnostics *r)
{
    bool asks = false;
    for (size_t i = 0; i < t->stage_count; i++)
        asks |= approvals_in(&t->stages[i].factors) != NULL;

    if (policy_leaves_pass(p, t, is_not_of, &approvals_factor)) {
        if (asks)
            diagnostics_note(r, TOPIC_WEAKEST, "no-approval", "", "a workload can pass without any approval");
        return;
    }

    for (size_t set = 0; set < p->approver_set_count; set++) {
        for (size_t i = 0; i < p->approver_sets[set].count; i++) {
            const struct note_key *who = &p->approver_sets[set].people[i].key;
            if (is_in_earlier_set(p, set, who->public))
                continue;
            if (policy_leaves_pass(p, t, is_met_by_one_approver, who->public))
                diagnostics_warn(r, TOPIC_ALONE, "approver", who->name,
                                 "approver %s alone can give all required approvals", who->name);

            r->cause = LINT_APPROVER;
            if (!policy_leaves_pass(p, t, is_met_without_approver, who->public))
                diagnostics_warn(r, TOPIC_FAILURE, "approver", who->name,
                                 "nothing opens while approver %s is unavailable", who->name);
            r->cause = LINT_OTHER;
        }
    }
}

static void report_gaps(const struct policy_context *s, const struct policy_template *t, struct diagnostics *r)
{
    bool is_confirmed = false;
    if (!is_empty(s, t) && policy_leaves_pass(&s->policy->policy, t, is_not_of, &evidence_factor))
        diagnostics_warn(r, TOPIC_WEAKEST, "no-evidence", "",
                         "a workload can pass without evidence: no stage checks which software uses its key");

    if (guest_check_policy(&s->policy->policy, NULL) == 0)
        diagnostics_note(r, TOPIC_WEAKEST, "guests", "",
                         "workloads that are not enrolled are admitted on their evidence alone");
    else if (admits_certificates(&s->policy->policy, t))
        diagnostics_warn(
            r, TOPIC_WEAKEST, "not-enrolled", "",
            "a workload that is not in the inventory can pass with a device CA's certificate, and cannot be revoked");

    for (r->stage = t->stages; r->stage < t->stages + t->stage_count; r->stage++) {
        is_confirmed |= r->stage->audit != AUDIT_LOCAL;
        if (policy_leaves_pass_stage(r->stage, is_met_by_anyone, NULL))
            diagnostics_warn(r, TOPIC_FACTORS, "anybody", "",
                             "a caller can pass it without proving its identity or its software");
    }
    r->stage = NULL;

    if (!is_confirmed)
        diagnostics_warn(
            r, TOPIC_FACTORS, "unconfirmed", "",
            "no stage has audit: confirmed, so a secret may be released before any other node has the log entry");
}

/* ---- factors that do not do what they seem to */

static void report_conflicts(const struct policy_template *t, struct span when, struct diagnostics *r)
{
    for (r->stage = t->stages; r->stage < t->stages + t->stage_count; r->stage++)
        for (const struct policy_stage *before = t->stages; before < r->stage; before++)
            if (solver_can_meet(&before->factors, &r->stage->factors, when) == ANSWER_NO)
                diagnostics_warn(
                    r, TOPIC_FACTORS, "clash", before->name,
                    "no workload can meet both this stage and stage %s at the same time and from the same address",
                    before->name);
    r->stage = NULL;
}

static void report_networks(const struct network_terms *t, struct diagnostics *r)
{
    static const uint8_t first[16] = {[10] = 0xff, 0xff};
    for (struct cidr *c = t->cidrs; c < t->cidrs + t->cidr_count; c++) {
        char text[NETWORK_TEXT_MAX];
        network_address_text(c->address, text);
        if (c->prefix <= 96 && network_holds(&(struct network_terms){c, 1}, first))
            diagnostics_warn(r, TOPIC_FACTORS, "any-address", "", "%s/%u admits every IPv4 address", text,
                             network_prefix(c));
    }
}

static int fits_pattern(void *pattern, const struct device *d)
{
    return device_pattern_matches(pattern, d->id);
}

static void report_patterns(const struct document *inventory, const struct device_name_terms *t, struct diagnostics *r)
{
    CLEANUP(row_set_done) struct row_set ids = {.column = DEVICE_ID};
    if (devices_index(inventory, NULL, &ids, NULL) != 0) /* any pattern may match in a missing part */
        return;

    for (const struct device_pattern *p = t->patterns; p < t->patterns + t->count; p++) {
        struct device named;
        const bool fits = p->has_star ? devices_each(inventory, fits_pattern, (void *)p, NULL) != 0
                                      : devices_in_index(inventory, &ids, p->head, &named);
        const struct description pattern = printed_text("%s%s%s", p->head, p->has_star ? "*" : "", p->tail);
        if (!fits)
            diagnostics_warn(r, TOPIC_FACTORS, "no-device", pattern.text, "no workload in the inventory matches %s",
                             pattern.text);
    }
}

static void report_tree(const struct policy_context *s, const struct factor *f, struct diagnostics *r)
{
    char path[POLICY_LOCATION_PATH_MAX];
    const bool has_placeholder = precheck_stage_is_empty(s->policy, r->stage);
    if (!has_placeholder && solver_can_meet(f, NULL, time_zones_span(s->policy)) == ANSWER_NO) {
        policy_location_path(&(struct policy_location){s->policy, "", r->stage, f}, NULL, path);
        diagnostics_warn(r, TOPIC_FACTORS, "dead", path, "no workload can meet the factor in line %u",
                         draft_line(s->policy, path));
        return;
    }

    for (size_t i = 0; i < f->child_count; i++)
        report_tree(s, &f->children[i], r);
    if (evidence_of(f) != NULL) {
        lint_evidence(f->terms, r);
        vendor_advice_warn_of_age(f->terms, s->now_ms);
    }
    if (f->type == &network_factor)
        report_networks(f->terms, r);
    if (f->type == &device_name_factor && !device_name_is_spiffe(f) && s->inventory != NULL && !has_placeholder)
        report_patterns(s->inventory, f->terms, r);
}

static void report_approver(const struct policy_context *s, const struct approver *who, struct diagnostics *r)
{
    if (s->status != NULL && status_revokes(s->status, REVOKED_APPROVER, BYTES_OF(who->key.public)))
        diagnostics_warn(r, TOPIC_FACTORS, "revoked", who->key.name,
                         "approver %s is revoked: there are fewer approvers than the policy lists", who->key.name);

    if (s->inventory == NULL)
        return;

    /* A mistyped id would let a person approve their own request. */
    for (size_t i = 0; i < who->device_count; i++)
        if (devices_by_id(s->inventory, bytes_str(who->devices[i]), &(struct device){.id = ""}, NULL) == ERR_NOT_FOUND)
            diagnostics_warn(r, TOPIC_FACTORS, "no-device", who->devices[i],
                             "approver %s's own workload %s is not in the inventory", who->key.name, who->devices[i]);
}

/* `before` is the cost of the previous template, and becomes that of this one. */
static void report_order(const struct policy_context *s, const struct policy_template *t, struct cost *before,
                         struct diagnostics *r)
{
    const struct cost own = report_easiest(s, t, r);
    if (own.nodes < before->nodes || own.effort < before->effort)
        diagnostics_warn(
            r, TOPIC_WEAKEST, "order", t[-1].name,
            "it %s than %s, which is listed before it: secrets put for that template also open under this one",
            own.nodes < before->nodes ? "needs fewer nodes" : "seems to ask for less", t[-1].name);
    *before = own;
}

void lint_factors(const struct policy_context *s, struct diagnostics *r)
{
    const struct policy *p = &s->policy->policy;
    struct cost before = {0, 0};
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++) {
        r->template = t;
        if (is_empty(s, t)) {
            diagnostics_note(r, TOPIC_WEAKEST, "no-workload", "",
                             "it has no workload yet; `enfilade add --workloads NAME --for policy/%s` adds one",
                             p->name);
            before = (struct cost){0, 0};
        } else {
            report_order(s, t, &before, r);
            report_conflicts(t, time_zones_span(s->policy), r);
        }

        report_gaps(s, t, r);
        lint_guests(s, t, r);
        report_approvers(p, t, r);
        lint_tokens(s, t, r);
        for (r->stage = t->stages; r->stage < t->stages + t->stage_count; r->stage++)
            report_tree(s, &r->stage->factors, r);
        r->stage = NULL;
    }

    r->template = NULL;
    if (p->quotes == QUOTES_PER_WALK)
        diagnostics_warn(
            r, TOPIC_FACTORS, "quotes", "",
            "one quote serves the whole walk: a later stage accepts a measurement from before the first, up to "
            "30 s old, and misses a change of the workload in between. Remove `quotes: per_walk` to "
            "measure at each stage");

    lint_chips(s, r);
    for (size_t i = 0; i < p->approver_set_count; i++)
        for (size_t j = 0; j < p->approver_sets[i].count; j++)
            report_approver(s, &p->approver_sets[i].people[j], r);
}
