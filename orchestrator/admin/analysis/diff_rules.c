/* diff_rules: compares every key of a policy with its earlier version.
 *
 * Each function finds what b allows and a does not. Called with the versions swapped, the same functions find what
 * has become stricter. A new policy key needs code here. */
#include "common/admission/guest.h"
#include "common/admission/rules.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/value_text.h"
#include "common/crypto/note_keys.h"
#include "common/documents/lifetime.h"
#include "common/documents/policy_end.h"
#include "common/factors/leaves.h"
#include "common/factors/quota.h"
#include "orchestrator/admin/analysis/build_findings.h"
#include "orchestrator/admin/analysis/diff_inside.h"
#include "orchestrator/admin/analysis/recovery_findings.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/base/time_zones.h"
#include "orchestrator/cli/description.h"
#include <inttypes.h>
#include <string.h>

struct pass {
    struct diagnostics *r;
    struct diagnostics *details; /* see diff_inside.h */
    struct span when;
    bool is_forward; /* b is the new version */
};

/* Reports something that b allows and a does not. */
static void allows(const struct pass *p, const char *code, const char *what, const char *name)
{
    const char *blank = name[0] != '\0' ? " " : "";
    if (p->is_forward)
        diagnostics_warn(p->r, TOPIC_WEAKER, code, name, "now allows %s%s%s", what, blank, name);
    else
        diagnostics_note(p->r, TOPIC_STRICTER, code, name, "no longer allows %s%s%s", what, blank, name);
}

/* Reports something that a requires and b does not. */
static void drops(const struct pass *p, const char *code, const char *what)
{
    if (p->is_forward)
        diagnostics_warn(p->r, TOPIC_WEAKER, code, "", "no longer requires %s", what);
    else
        diagnostics_note(p->r, TOPIC_STRICTER, code, "", "now requires %s", what);
}

static void loosens(const struct pass *p, bool does, const char *key, uint64_t a, uint64_t b)
{
    if (does && p->is_forward)
        diagnostics_warn(p->details, TOPIC_WEAKER, key, "", "%s goes from %" PRIu64 " to %" PRIu64, key, a, b);
    else if (does)
        diagnostics_note(p->r, TOPIC_STRICTER, key, "", "%s goes from %" PRIu64 " to %" PRIu64, key, b, a);
}

static void report_unknown(const struct pass *p, const char *code, const char *why)
{
    if (p->is_forward)
        diagnostics_warn(p->r, TOPIC_UNKNOWN, code, "", "%s", why);
}

/* ---- factors */

static void compare_trees(const struct pass *p, const struct factor *a, const struct factor *b)
{
    CLEANUP(hypothetical_done) struct hypothetical found;
    struct description who = {""};
    enum answer more = solver_admits_more(b, a, p->when, &found);
    if (more == ANSWER_YES) {
        description_add_situation(&who, &found, b, a);
        if (p->is_forward)
            diagnostics_warn(p->details, TOPIC_WEAKER, "factors", "", "now admits, for example, %s", who.text);
        else
            diagnostics_note(p->r, TOPIC_STRICTER, "factors", "", "now refuses, for example, %s", who.text);
    }

    if (more == ANSWER_UNKNOWN)
        report_unknown(p, "factors",
                       "its factors could not be proven as strict as before, and no example shows that they are not");
}

/* Quota counters are keyed by `per` and the window, so they start at zero when the window changes. */
static void compare_quota(const struct pass *p, const struct factor *old, const struct factor *b)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const struct quota_terms *a = quota_of(old);
    size_t count = factors_leaves(b, leaves);
    bool has_other = false;
    struct description text = {""};

    for (size_t i = 0; i < count; i++) {
        const struct quota_terms *q = quota_of(leaves[i]);
        has_other |= q != NULL;
        if (q != NULL && q->per == a->per && q->window_ms == a->window_ms) {
            loosens(p, q->count > a->count, "quota", a->count, q->count);
            return;
        }
    }

    description_add_factor(&text, "", old);
    if (has_other && p->is_forward)
        diagnostics_warn(p->r, TOPIC_UNKNOWN, "quota", "", "\"%s\" is gone; the other quotas count differently",
                         text.text);
    else
        drops(p, "quota", text.text);
}

/* compare_trees covers who must approve, and how many. */
static void compare_approvals(const struct pass *p, const struct approvals_terms *a, const struct approvals_terms *b)
{
    if (a == NULL || b == NULL)
        return;
    loosens(p, b->within_ms > a->within_ms, "within_s", a->within_ms / 1000, b->within_ms / 1000);
    loosens(p, b->standing_uses > a->standing_uses, "standing.uses", a->standing_uses, b->standing_uses);
    loosens(p, b->standing_lifetime_ms > a->standing_lifetime_ms, "standing.lifetime_s", a->standing_lifetime_ms / 1000,
            b->standing_lifetime_ms / 1000);

    if (!str_equal(a->text, b->text))
        report_unknown(p, "text", "approvers will read another text");
}

/* ---- a stage */

static void compare_filter(const struct pass *p, enum trait trait, struct trait_filter a, struct trait_filter b)
{
    if (a.count > 0 && b.count == 0)
        allows(p, trait_name(trait), "members of any", trait_name(trait));
    for (size_t i = 0; i < b.count; i++)
        if (!precheck_filter_allows(a, b.names[i]))
            allows(p, trait_name(trait), trait_name(trait), b.names[i]);
}

static void compare_audit(const struct pass *p, enum audit_level a, enum audit_level b)
{
    if (b >= a)
        return;
    if (b == AUDIT_MAJORITY && p->is_forward)
        drops(p, "audit", "audit: confirmed, only a majority: a quorum q of W mirrors tolerates 2q - W - 1 that lie");
    else
        drops(p, "audit", a == AUDIT_CONFIRMED ? "audit: confirmed" : "audit: majority");
}

static void compare_stages(const struct pass *p, const struct policy_stage *a, const struct policy_stage *b)
{
    static const char *const least_keys[TRAIT_COUNT] = {"min_regions", "min_operators", "min_vendors"};
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    size_t count = factors_leaves(&a->factors, leaves);

    loosens(p, b->need < a->need, "need", a->need, b->need);
    for (enum trait t = 0; t < TRAIT_COUNT; t++) {
        compare_filter(p, t, precheck_filter(a, t), precheck_filter(b, t));
        loosens(p, rules_min_distinct(b, t) < rules_min_distinct(a, t), least_keys[t], rules_min_distinct(a, t),
                rules_min_distinct(b, t));
    }

    compare_audit(p, a->audit, b->audit);
    if (a->shares == SHARES_IN_TOKEN && b->shares != a->shares)
        drops(p, "shares", "shares: in_token");
    if (a->hsm_keys == HSM_KEYS_ATTESTED && b->hsm_keys != a->hsm_keys)
        drops(p, "hsm_keys", "hsm_keys: attested");
    if (a->order == ORDER_IN_TURN && b->order != a->order)
        drops(p, "order", "order: in_turn");

    compare_trees(p, &a->factors, &b->factors);
    compare_approvals(p, approvals_in(&a->factors), approvals_in(&b->factors));
    for (size_t i = 0; i < count; i++)
        if (quota_of(leaves[i]) != NULL)
            compare_quota(p, leaves[i], &b->factors);
}

/* ---- a template */

static const struct policy_stage *find_stage(const struct policy_template *t, const char *name)
{
    for (size_t i = 0; i < t->stage_count; i++)
        if (str_equal(t->stages[i].name, name))
            return &t->stages[i];
    return NULL;
}

static void compare_apart(const struct pass *p, const struct policy_template *a, const struct policy_apart *rule,
                          const struct policy_template *b)
{
    const char *one = a->stages[rule->stage[0]].name, *other = a->stages[rule->stage[1]].name;
    const struct policy_stage *x = find_stage(b, one), *y = find_stage(b, other);
    const struct description text = printed_text("that %s and %s share no %s", one, other, trait_name(rule->by));
    if (x == NULL || y == NULL || !precheck_keeps_apart(b, (size_t)(x - b->stages), (size_t)(y - b->stages), rule->by))
        drops(p, "apart", text.text);
}

/* Quota counters are keyed by the names of the template and the stage. */
static void note_lost_quota(const struct pass *p, const struct policy_stage *gone)
{
    if (p->is_forward && factors_have_type(&gone->factors, &quota_factor))
        diagnostics_note(p->r, TOPIC_CHANGED, "quota", "", "if it was renamed, its quotas start at zero");
}

static void compare_templates(const struct pass *p, const struct policy_template *a, const struct policy_template *b)
{
    const struct policy_stage *last = b->stages;
    for (p->r->stage = a->stages; p->r->stage < a->stages + a->stage_count; p->r->stage++) {
        const struct policy_stage *same = find_stage(b, p->r->stage->name);
        if (same == NULL) {
            drops(p, "stage", "this stage");
            note_lost_quota(p, p->r->stage);
            continue;
        }

        if (same < last)
            report_unknown(p, "stages", "it has moved before a stage that it used to follow");
        last = same;
        compare_stages(p, p->r->stage, same);
    }
    p->r->stage = NULL;

    for (enum trait t = 0; t < TRAIT_COUNT; t++) {
        const struct description text = printed_text("a distinct %s of each member", trait_name(t));
        if ((a->distinct & ~b->distinct & 1u << t) != 0)
            drops(p, "distinct", text.text);
    }

    for (size_t i = 0; i < a->apart_count; i++)
        compare_apart(p, a, &a->apart[i], b);
}

/* ---- the whole policy */

static void compare_template_lists(const struct pass *p, const struct policy *a, const struct policy *b)
{
    const struct policy_template *last = a->templates;
    for (const struct policy_template *t = b->templates; t < b->templates + b->template_count; t++) {
        const struct policy_template *same = policy_template(a, t->name);
        p->r->template = t;
        if (same == NULL && p->is_forward)
            report_unknown(
                p, "template",
                "this template is new or renamed: its quotas start at zero, and `policy lint` shows what it requires");
        else if (same == NULL)
            allows(p, "template", "this template", "");
        if (same == NULL)
            continue;

        if (same < last)
            report_unknown(p, "templates", "it now counts as stronger than a template that it used to precede");
        last = same;
        compare_templates(p, same, t);
    }
    p->r->template = NULL;
}

/* A class restricts only the workloads that name it, but those rely on it. */
static void compare_class(const struct pass *p, const struct policy *a, const struct policy *b,
                          const struct policy_class *class)
{
    const struct policy_class *same = policy_class(a, class->name);
    const struct description text = printed_text("class %s to use template", class->name);
    if (same == NULL) {
        diagnostics_note(p->r, TOPIC_CHANGED, "class", class->name, "class %s is %s", class->name,
                         p->is_forward ? "new" : "gone");
        return;
    }

    for (size_t i = 0; i < b->template_count; i++) {
        const struct policy_template *t = policy_template(a, b->templates[i].name);
        if ((class->templates >> i & 1) != 0 && (t == NULL || (same->templates >> (t - a->templates) & 1) == 0))
            allows(p, "class", text.text, b->templates[i].name);
    }
}

static uint64_t days_of(const struct document *d)
{
    return (lifetime_of(d) + DAY_MS / 2) / DAY_MS;
}

static void compare_hsm_roots(const struct pass *p, struct bytes a, struct bytes b)
{
    for (size_t i = 0; i < b.len; i += HASH_LEN) {
        size_t j = 0;
        while (j < a.len && !hash_equal(a.p + j, b.p + i))
            j += HASH_LEN;

        if (j == a.len)
            allows(p, "hsm_roots", "key attestations under the root", hex_text(BYTES(b.p + i, HASH_LEN)).text);
    }
}

static void compare_repair(const struct pass *p, const struct policy_repair *a, const struct policy_repair *b)
{
    if (b->is_allowed && !a->is_allowed)
        allows(p, "repair", "repair, in which the operators of a stage's members give a share to another node", "");

    if (!a->is_allowed || !b->is_allowed)
        return;
    if (a->operator_count > 0 && b->operator_count == 0)
        allows(p, "repair_operators", "successors of any operator", "");
    for (size_t i = 0; i < b->operator_count; i++)
        if (!precheck_filter_allows((struct trait_filter){a->operators, a->operator_count}, b->operators[i]))
            allows(p, "repair_operators", "successors of the operator", b->operators[i]);
    loosens(p, b->wait_ms < a->wait_ms, "repair_wait_s", a->wait_ms / 1000, b->wait_ms / 1000);
}

static void compare_policies(const struct pass *p, const struct document *from, const struct document *to)
{
    const struct policy *a = &from->policy, *b = &to->policy;
    for (size_t i = 0; i < b->operation_count; i++)
        if (!precheck_filter_allows((struct trait_filter){a->operations, a->operation_count}, b->operations[i]))
            allows(p, "operation", "operation", b->operations[i]);
    for (size_t i = 0; i < b->owner_count; i++)
        if (note_keys_find(a->owners, a->owner_count, b->owners[i].public) == NULL)
            allows(p, "owner", "envelopes of a key named", b->owners[i].name);

    loosens(p, b->chain_lifetime_ms > a->chain_lifetime_ms, "chain_lifetime_s", a->chain_lifetime_ms / 1000,
            b->chain_lifetime_ms / 1000);
    const struct pass dates = {p->r, p->r, p->when, p->is_forward}; /* they are not conditions */
    const bool is_longer = days_of(to) > days_of(from);
    if (lifetime_of(to) != LIFETIME_ENDLESS)
        loosens(&dates, is_longer, "days-valid", days_of(from), days_of(to));
    else if (is_longer && p->is_forward && policy_end_ms(from) == 0)
        diagnostics_warn(p->r, TOPIC_WEAKER, "days-valid", "", "it no longer expires after %" PRIu64 " days",
                         days_of(from));

    if (guest_check_policy(&to->policy, NULL) == 0 && guest_check_policy(&from->policy, NULL) != 0)
        allows(p, "guests", "workloads without a device CA's certificate", "");
    if (b->quotes == QUOTES_PER_WALK && a->quotes != QUOTES_PER_WALK)
        allows(p, "quotes", "one quote for the whole walk, so that later stages accept a measurement from its start",
               "");

    if (a->post_quantum != POST_QUANTUM_UNSET && b->post_quantum == POST_QUANTUM_UNSET)
        drops(p, "post_quantum", "post-quantum sealing of new values, and OpenSSL 3.5 at owners, nodes and workloads");
    if (a->post_quantum == POST_QUANTUM_REQUIRED && b->post_quantum != POST_QUANTUM_REQUIRED)
        allows(p, "classical", "envelopes that were sealed classically", "");

    compare_repair(p, &a->repair, &b->repair);
    loosens(p, b->recovery_window_ms < a->recovery_window_ms, "recovery_window_s", a->recovery_window_ms / 1000,
            b->recovery_window_ms / 1000);
    compare_hsm_roots(p, a->hsm_roots, b->hsm_roots);

    compare_template_lists(p, a, b);
    for (size_t i = 0; i < b->class_count; i++)
        compare_class(p, a, b, &b->classes[i]);
}

static void compare_end_dates(const struct document *was, const struct document *now, struct diagnostics *r)
{
    if (policy_end_ms(was) == policy_end_ms(now))
        return;

    const struct value_text before = time_text(was->expires_ms);
    const struct value_text after = time_text(now->expires_ms);
    if (policy_end_ms(now) == 0)
        diagnostics_warn(r, TOPIC_WEAKER, "expires", "", "it no longer ends at %s", before.text);
    else if (policy_end_ms(was) != 0 && now->expires_ms > was->expires_ms)
        diagnostics_warn(r, TOPIC_WEAKER, "expires", "", "it ends at %s instead of %s", after.text, before.text);
    else
        diagnostics_note(r, TOPIC_CHANGED, "expires", "", "it now ends at %s, and its secrets then close", after.text);
}

void diff_rules(const struct document *was, const struct document *now, struct diagnostics *r,
                struct diagnostics *details)
{
    const struct span when = time_zones_span(now);
    struct pass forward = {r, details, when, true}, back = {details, details, when, false};
    if (!str_equal(was->name, now->name) || !str_equal(was->network, now->network))
        report_unknown(&forward, "name",
                       "it has another name or network: the old policy stays active, and quotas start at zero");
    else if (now->version <= was->version)
        diagnostics_note(r, TOPIC_CHANGED, "version", "", "nodes accept it only with a version above %" PRIu64,
                         was->version);

    compare_end_dates(was, now, r);
    compare_policies(&forward, was, now);
    compare_policies(&back, now, was);
    build_findings_diff(&was->policy, &now->policy, r);
    recovery_findings_diff(&was->policy, &now->policy, r);
}
