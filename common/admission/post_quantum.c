/* post_quantum: the rules for hybrid sealing, which nodes, workloads and sealers share. */
#include "common/admission/post_quantum.h"
#include <string.h>

int post_quantum_check_envelope(const struct document *policy, const struct envelope *e, struct err *err)
{
    enum post_quantum rule = policy->policy.post_quantum;

    /* During a transition, only envelopes that were sealed for another version of the policy may be classical. */
    bool is_sealed_for_it = hash_equal(e->policy_hash, policy->hash);
    bool must_be_hybrid = rule == POST_QUANTUM_REQUIRED || (rule == POST_QUANTUM_TRANSITION && is_sealed_for_it);
    if (must_be_hybrid && !e->is_hybrid)
        return err_set(
            err, ERR_POLICY,
            "policy %s requires post-quantum sealing, but the envelope is sealed classically; its owner must "
            "change the value and seal the new one",
            policy->policy.name);
    return 0;
}

int post_quantum_check_node(const struct roster_node *node, struct err *err)
{
    if (node->mlkem.len > 0)
        return 0;
    return err_set(err, ERR_POLICY,
                   "node %s has no ML-KEM key, which post-quantum sealing needs; its operator adds one with `enfilade "
                   "node post-quantum`",
                   node->name);
}

bool post_quantum_applies(const struct policy *p, const struct envelope *e)
{
    return p->post_quantum != POST_QUANTUM_UNSET || (e != NULL && e->is_hybrid);
}

const char *post_quantum_sealing(const struct envelope *e)
{
    if (!e->is_hybrid)
        return "classical";
    return e->was_classical ? "once-classical" : "hybrid";
}
