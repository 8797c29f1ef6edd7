/* lint_quantum: says what a policy protects against a quantum computer, and what stays classical. */
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/cli/description.h"

static void report_nodes(const struct roster *roster, struct diagnostics *r)
{
    struct description lacking = {""};
    for (size_t i = 0; i < roster->count; i++)
        if ((roster->nodes[i].roles & NODE_HSM) != 0 && roster->nodes[i].mlkem.len == 0)
            description_add(&lacking, ", ", "%s", roster->nodes[i].name);
    if (lacking.text[0] != '\0')
        diagnostics_warn(
            r, TOPIC_QUANTUM, "no-mlkem", "",
            "these nodes cannot hold new shares until their operators run `enfilade node post-quantum`: %s",
            lacking.text);
}

void lint_quantum_envelopes(const struct policy_context *s, struct diagnostics *r)
{
    enum post_quantum rule = s->policy->policy.post_quantum;
    if (rule == POST_QUANTUM_UNSET)
        return;

    for (size_t i = 0; i < s->group_count; i++) {
        const struct document *d = s->groups[i].envelope;
        const struct envelope *e = &d->envelope;
        const struct description who = policy_context_name_group(&s->groups[i], false);

        if (e->key.use != KEY_USE_NONE)
            diagnostics_warn(r, TOPIC_QUANTUM, "classical-key", d->name,
                             "%s is a P-256 key in a token, which stays classical however it is sealed", who.text);
        else if (!e->is_hybrid || e->was_classical)
            diagnostics_warn(
                r, TOPIC_QUANTUM, "classical-value", d->name,
                "%s %s sealed classically: change its value, because putting the same value again does not "
                "protect it",
                who.text, e->is_hybrid ? "was once" : "is");
    }
}

void lint_quantum(const struct policy_context *s, struct diagnostics *r)
{
    enum post_quantum rule = s->policy->policy.post_quantum;
    if (rule == POST_QUANTUM_UNSET) {
        diagnostics_note(r, TOPIC_QUANTUM, "classical", "",
                         "sealing is classical, so a future quantum computer could open copies of the envelopes; "
                         "`post_quantum` prevents that for new values");
        return;
    }

    diagnostics_note(r, TOPIC_QUANTUM, "hybrid", "",
                     "new envelopes and all walks use ML-KEM-768 too, so owners, nodes and workloads need OpenSSL 3.5");
    diagnostics_note(r, TOPIC_QUANTUM, "stays-classical", "",
                     "signatures, certificates, evidence, chain tags and keys in tokens stay classical, and a value "
                     "that was ever sealed classically must be changed");
    if (rule == POST_QUANTUM_TRANSITION)
        diagnostics_warn(r, TOPIC_QUANTUM, "transition", "",
                         "classical envelopes still open: change their values, and then set `post_quantum: required`");

    if (s->roster != NULL)
        report_nodes(s->roster, r);
    lint_quantum_envelopes(s, r);
}
