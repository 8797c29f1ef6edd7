/* survey_workloads: combines what the nodes say in their Health. It evaluates no rule itself. */
#include "orchestrator/admin/commands/status/survey_workloads.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include "proto/refusal_cause.h"
#include <string.h>

#define TEXT(b) (int)(b).len, (b).len > 0 ? (const char *)(b).p : ""

/* ---- closures */

/* A closure that has closed a secret is reported with that secret, and one of an unused policy does not matter.
 * survey_unadmitted reports the policies that await a workload. */
static bool needs_own_finding(const struct survey *s, const struct msg_closure *c)
{
    if (c->awaits_enrolment != 0)
        return false;

    bool is_used = false;
    for (size_t i = 0; i < s->secret_count; i++) {
        if (s->secrets[i].has_expired || !bytes_is(c->policy, s->secrets[i].envelope->envelope.policy_name))
            continue;
        if (s->secrets[i].margin < 0)
            return false;
        is_used = true;
    }
    return is_used && !status_halts(s->status, BYTES_NONE, c->policy);
}

static void find_closures(struct survey *s, const struct survey_node *n)
{
    const struct closure_list all = survey_nodes_closures(n);
    for (size_t i = 0; i < all.count; i++) {
        const struct msg_closure *c = &all.at[i];
        if (!needs_own_finding(s, c))
            continue;

        name_text policy;
        WORDS_COPY_BYTES(policy, c->policy);
        struct description cause = printed_text("%.*s: %.*s", TEXT(c->template_name), TEXT(c->cause));
        findings_add_with(
            s, (struct finding){.name = FINDING_POLICY_CLOSED, .node = n, .policy = policy, .cause = cause.text},
            "%s lets no workload pass %s%.*s%spolicy %.*s: %.*s", n->entry->name,
            c->template_name.len > 0 ? "template " : "", TEXT(c->template_name), c->template_name.len > 0 ? " of " : "",
            TEXT(c->policy), TEXT(c->cause));
    }
}

/* ---- refusals */

struct refusal_list {
    const struct msg_refusal **at;
    const struct survey_node **from;
    size_t count;
};

static bool is_alike(const struct msg_refusal *a, const struct msg_refusal *b)
{
    return bytes_equal(a->policy, b->policy) && bytes_equal(a->cause, b->cause) && a->is_unverified == b->is_unverified;
}

static bool is_first(const struct refusal_list *l, size_t index, bool compares_names)
{
    for (size_t i = 0; i < index; i++)
        if (is_alike(l->at[i], l->at[index]) &&
            (!compares_names || bytes_equal(l->at[i]->workload, l->at[index]->workload)))
            return false;
    return true;
}

/* Without names, two nodes may mean the same workloads, so the result is a lower bound. */
static size_t count_alike(const struct refusal_list *l, size_t first, struct access_names *ret_names)
{
    size_t most = 0, at_node = 0;
    const struct survey_node *node = NULL;
    for (size_t i = first; i < l->count; i++) {
        if (!is_alike(l->at[i], l->at[first]))
            continue;

        at_node = l->from[i] == node ? at_node + 1 : 1;
        node = l->from[i];
        most = max_u64(most, at_node);

        name_text name;
        WORDS_COPY_BYTES(name, l->at[i]->workload);
        if (name[0] != '\0' && is_first(l, i, true))
            access_names_add(ret_names, name);
    }
    return max_u64(ret_names->count, most);
}

static const char *advice_for(struct bytes cause)
{
    if (!bytes_contain(cause, REFUSAL_CAUSE_FACTOR "evidence:tpm2)"))
        return "";
    if (bytes_contain(cause, err_advice_text(ERR_DEVICE)))
        return ". If the machine has another TPM than the enrolled one, `enfilade enroll` there says how to go on";
    return ". If an update has changed the PCRs, run `enfilade plan --admit PATTERN` with a name or a pattern of names";
}

static struct bytes without_never(struct bytes cause)
{
    const size_t mark = bytes_start_with(cause, REFUSAL_CAUSE_NEVER) ? strlen(REFUSAL_CAUSE_NEVER) : 0;
    return mark > 0 ? BYTES(cause.p + mark, cause.len - mark) : cause;
}

/* If only the name is missing, as after `remove --for`, the stage and the factor add nothing. */
static struct bytes shorten(struct bytes cause)
{
    const struct bytes unnamed = bytes_str(REFUSAL_CAUSE_UNNAMED);
    if (cause.len > 0 && memmem(cause.p, cause.len, unnamed.p, unnamed.len) != NULL)
        return unnamed;
    return without_never(cause);
}

static void add_refusal(struct survey *s, const struct refusal_list *l, size_t first)
{
    const struct msg_refusal *r = l->at[first];
    if (r->is_unverified != 0 && r->policy.len > 0) {
        findings_add(s, FINDING_WORKLOAD_EVIDENCE_UNVERIFIED, NULL,
                     "unverified, because anybody can send one: under policy %.*s, %.*s", TEXT(r->policy),
                     TEXT(r->cause));
        return;
    }

    struct access_names names = {.count = 0};
    const size_t count = count_alike(l, first, &names);
    struct description who = printed_text("%zu workload%s", count, count == 1 ? "" : "s");
    if (names.count > 0)
        description_add(&who, " ", "(%s)", access_names_describe(&names).text);

    const char *verb = count == 1 ? "is" : "are";
    const struct bytes cause = shorten(r->cause);
    name_text policy;
    WORDS_COPY_BYTES(policy, r->policy);
    struct description reason = who;
    description_add(&reason, ": ", "%.*s", TEXT(cause));

    if (r->is_unverified != 0)
        findings_add(s, FINDING_WORKLOAD_CERTIFICATE_REFUSED, NULL,
                     "unverified, because anybody can send a copy: the certificate of %s is refused: %.*s", who.text,
                     TEXT(r->cause));
    else if (r->policy.len == 0)
        findings_add(s, FINDING_WORKLOAD_REFUSED_EVERYWHERE, NULL, "%s %s refused under every policy: %.*s", who.text,
                     verb, TEXT(r->cause));
    else if (bytes_start_with(r->cause, REFUSAL_CAUSE_NEVER))
        findings_add_with(
            s, (struct finding){.name = FINDING_WORKLOAD_NEVER_GRANTED, .policy = policy, .cause = reason.text},
            "%s %s only ever been refused under policy %.*s: %.*s. `enfilade audit explain --workload NAME` "
            "says why%s",
            who.text, count == 1 ? "has" : "have", TEXT(r->policy), TEXT(cause), advice_for(r->cause));
    else
        findings_add_with(
            s, (struct finding){.name = FINDING_WORKLOAD_REFUSED, .policy = policy, .cause = reason.text},
            "%s that passed policy %.*s before %s refused: %.*s. `enfilade audit explain --workload NAME` says why%s",
            who.text, TEXT(r->policy), verb, TEXT(cause), advice_for(r->cause));
}

/* A node that has not served a workload learns of another node's grant only after some seconds. */
static bool is_contradicted(const struct survey *s, const struct msg_refusal *r)
{
    if (!bytes_start_with(r->cause, REFUSAL_CAUSE_NEVER) || r->workload.len == 0)
        return false;

    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        for (size_t i = 0; n->health != NULL && i < n->health->health.refusals.count; i++) {
            const struct msg_refusal *other = &n->health->health.refusals.at[i];
            const bool is_same = bytes_equal(other->workload, r->workload) && bytes_equal(other->policy, r->policy);
            if (is_same && bytes_equal(other->cause, without_never(r->cause)) && other->is_unverified == 0)
                return true;
        }
    }
    return false;
}

static void find_refusals(struct survey *s)
{
    size_t total = 0;
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        total += n->health != NULL ? n->health->health.refusals.count : 0;

    struct refusal_list l = {.at = alloc_in(&s->memory, total + 1, sizeof(void *)),
                             .from = alloc_in(&s->memory, total + 1, sizeof(void *))};

    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        for (size_t i = 0; n->health != NULL && i < n->health->health.refusals.count; i++) {
            l.at[l.count] = &n->health->health.refusals.at[i];
            l.from[l.count] = n;
            l.count += !is_contradicted(s, l.at[l.count]);
        }
    }

    for (size_t i = 0; i < l.count; i++)
        if (is_first(&l, i, false))
            add_refusal(s, &l, i);
}

void survey_workloads_find(struct survey *s)
{
    find_refusals(s);
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        if (s->status != NULL && (n->entry->roles & NODE_HSM) != 0)
            find_closures(s, n);
}
