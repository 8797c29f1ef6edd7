/* impact: runs the chain generator for each secret, before and after the change. */
#include "common/admission/impact.h"
#include "common/admission/generate.h"
#include "common/admission/holders.h"
#include "common/admission/tolerance.h"
#include "common/base/cleanup.h"
#include "common/documents/audit_levels.h"
#include "common/documents/policy_owners.h"
#include "common/documents/repair.h"
#include <stdlib.h>
#include <string.h>

#define ANY_TIME_MS 1000000000000u /* expiry is ignored, so every time gives the same answer */

/* ---- quorums */

static const struct impact_node *find_node(const struct impact_state *s, const char *name)
{
    const struct roster_node *n = s->roster != NULL ? roster_find(s->roster, bytes_str(name)) : NULL;
    return n != NULL && s->nodes != NULL ? &s->nodes[n - s->roster->roster.nodes] : NULL;
}

unsigned impact_broken_quorum(const struct impact_state *before, const struct impact_state *after, size_t node,
                              unsigned audit_levels)
{
    const struct roster_node *n = &after->roster->roster.nodes[node];
    const struct impact_node *was = find_node(before, n->name), *is = &after->nodes[node];
    if ((n->roles & NODE_HSM) == 0 || !is->serves)
        return 0;

    for (enum audit_level level = AUDIT_CONFIRMED; level > AUDIT_LOCAL; level--) {
        bool had_quorum =
            before->roster == NULL || (was != NULL && was->serves && was->have >= impact_need(was, level));
        if (audit_levels_have(audit_levels, level) && had_quorum && is->have < impact_need(is, level))
            return impact_need(is, level);
    }
    return 0;
}

/* ---- secrets */

static bool is_member_available(const struct impact_state *s, const char *name)
{
    const struct impact_node *n = find_node(s, name);
    if (status_revokes(s->status, REVOKED_NODE, bytes_str(name)) || (n != NULL && !n->serves))
        return false;
    return s->roster == NULL || roster_find(s->roster, bytes_str(name)) != NULL;
}

int impact_margin(const struct impact_state *s, const struct document *policy, const struct document *envelope)
{
    const struct tolerance_question q = {*s, policy, envelope, .ignores_mirrors = true};
    return tolerance_of_envelope(&q, NULL).margin;
}

/* A rougher answer, for when the roster or the policy is not known. */
static int estimate(const struct impact_state *s, const struct document *policy, const struct document *envelope,
                    struct err *err)
{
    if (policy != NULL && !policy_owners_agree(policy, envelope))
        return err_set(err, ERR_POLICY, "its owner did not sign this version of policy %s", policy->name);

    const struct tolerance t = tolerance_of_envelope(&(struct tolerance_question){*s, .envelope = envelope}, NULL);
    if (t.margin < 0)
        return err_set(err, ERR_UNAVAILABLE, "%s", t.why);
    return 0;
}

/* Lists the members that cannot answer in their stage, and returns their number. ret has space for all members. */
static size_t list_down(const struct impact_state *s, const struct policy *p, const struct envelope *e,
                        struct chain_hint *ret)
{
    size_t count = 0;
    for (const struct envelope_sharing *sharing = e->sharings; sharing < e->sharings + e->sharing_count; sharing++) {
        const struct policy_template *t = policy_template(p, sharing->template);
        for (size_t i = 0; t != NULL && i < t->stage_count && i < sharing->stage_count; i++) {
            for (size_t m = 0; m < sharing->stages[i].count; m++) {
                const char *name = sharing->stages[i].members[m].node;
                const struct impact_node *n = find_node(s, name);
                if (n == NULL || (n->serves && n->have >= impact_need(n, t->stages[i].audit)))
                    continue;
                ret[count] = (struct chain_hint){.down = true};
                memcpy(ret[count++].node, name, sizeof(name_text));
            }
        }
    }
    return count;
}

int impact_opens(const struct impact_state *s, const struct document *policy, const struct document *envelope,
                 struct err *err)
{
    if (s->roster == NULL || policy == NULL)
        return estimate(s, policy, envelope, err);

    /* Shallow copies that never expire, and a status that names this policy, halts nothing and withdraws nothing. */
    struct document p = *policy, e = *envelope, roster = *s->roster, status = *s->status;
    struct status_entry named = {.type = DOCUMENT_POLICY, .version = policy->version};
    memcpy(named.name, policy->name, sizeof(named.name));
    memcpy(named.hash, policy->hash, HASH_LEN);
    p.expires_ms = UINT64_MAX;
    e.expires_ms = UINT64_MAX;
    roster.expires_ms = UINT64_MAX;
    status.expires_ms = UINT64_MAX;
    status.status.documents = &named;
    status.status.document_count = 1;
    status.status.halt_count = status.status.withdrawal_count = 0;
    status.parts = NULL;

    struct chain_request request = {.operation = e.envelope.operation, .now_ms = ANY_TIME_MS, .only_up = true};
    struct chain_hint *down = NULL;
    if (s->nodes != NULL) {
        down = calloc((size_t)STAGES_ALL_MAX * SLOT_MAX, sizeof(*down));
        request.hints = down;
        if (down == NULL)
            return err_nomem(err);
        request.hint_count = list_down(s, &p.policy, &e.envelope, down);
    }

    struct buf chain;
    int rc = chain_choose(&(struct chain_world){&p, &e, &roster, &status}, &request, &chain, err);
    buf_done(&chain);
    free(down);
    return rc;
}

int impact_opens_repaired(const struct impact_state *s, const struct document *policy, const struct document *envelope,
                          struct err *err)
{
    if (envelope->envelope.repairs.count == 0 || s->roster == NULL)
        return impact_opens(s, policy, envelope, err);

    CLEANUP_POINTER(document_unref) struct document *effective = NULL;
    if (repair_apply(envelope, s->roster, s->status, &effective) != 0)
        return err_nomem(err);
    return impact_opens(s, policy, effective, err);
}

static bool is_retired(const void *arg, const char *node)
{
    const struct impact_state *states = arg;
    return is_member_available(&states[0], node) && !is_member_available(&states[1], node);
}

static bool risks_unverified(const struct impact_state states[2], const struct document *envelope, struct err *ret_why)
{
    if (envelope->envelope.repairs.count == 0 || states[0].roster == NULL)
        return false;

    CLEANUP_POINTER(document_unref) struct document *effective = NULL;
    if (repair_apply(envelope, states[0].roster, states[0].status, &effective) != 0) {
        (void)err_nomem(ret_why);
        return true;
    }

    const struct envelope_member *unverified = NULL;
    const char *node = holders_find_needed(effective, is_retired, states, &unverified);
    if (node == NULL)
        return false;
    (void)err_set(ret_why, ERR_COMMITMENT,
                  "no walk has verified the share that was rebuilt for %s, so %s is still needed; open the secret "
                  "once",
                  unverified->node, node);
    return true;
}

static bool closes(const struct impact_state *before, const struct impact_state *after, struct impact_policies p,
                   const struct document *envelope, struct err *ret_why)
{
    if (impact_opens_repaired(after, p.after, envelope, ret_why) == 0)
        return false;

    /* If it is not known whether the secret opened before, assume that it did. */
    int rc = impact_opens_repaired(before, p.before, envelope, NULL);
    return rc == 0 || rc == ERR_NOMEM;
}

enum impact_effect impact_on_secret(const struct impact_state *before, const struct impact_state *after,
                                    struct impact_policies policies, const struct document *envelope,
                                    struct err *ret_why)
{
    const struct impact_state all_before = {before->roster, before->status, NULL};
    const struct impact_state all_after = {after->roster, after->status, NULL};
    if (closes(&all_before, &all_after, policies, envelope, ret_why))
        return IMPACT_CLOSED;

    /* Also check without the policies. A secret that only its policy keeps closed can be repaired, but not once its
     * members are gone. */
    if (before->roster != NULL && closes(&all_before, &all_after, (struct impact_policies){0}, envelope, ret_why))
        return IMPACT_CLOSED;

    if (after->nodes != NULL && closes(before, after, policies, envelope, ret_why))
        return IMPACT_OUTAGE;

    const struct impact_state states[2] = {all_before, all_after};
    return risks_unverified(states, envelope, ret_why) ? IMPACT_UNVERIFIED : IMPACT_NONE;
}
