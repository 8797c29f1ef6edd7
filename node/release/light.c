/* light: which work of a visit is done on the loop, since a thread would cost more than the work.
 *
 * To wake a thread, and be woken by it, takes as much processor time as two signatures. So the loop itself does what is
 * known beforehand to take less than a TLS handshake, which it does for anybody. Signatures are checked there only for
 * a device whose visit is the only one: with company they are spread over the threads, and wait for their turn. */
#include "node/release/visit_inside.h"

#define SIGNATURES_MAX 8u      /* Ed25519 */
#define EVIDENCE_LEN_MAX 1024u /* a TPM's quote fits, with its PCRs; no chain of certificates does */

static bool is_alone(const struct visit *v)
{
    return v->previous == NULL && v->next == NULL;
}

/* At most: a confirmed link has one of each node. */
static size_t signatures_of_links(const struct visit *v)
{
    const struct msg_begin *b = &v->begin->begin;
    const struct policy_template *t = policy_template(&v->policy->policy, v->chain->chain.template);
    for (size_t i = 0; i + 1 < b->stage; i++)
        if (t->stages[i].audit == AUDIT_CONFIRMED)
            return b->links.count * v->roster->roster.count;
    return b->links.count;
}

/* Other kinds of chain ask for a search. */
static bool is_light_walk(const struct visit *v)
{
    return v->chain->chain.lineup == LINEUP_ANY && signatures_of_links(v) <= (is_alone(v) ? SIGNATURES_MAX : 0);
}

/* When documents have changed, the walk is judged again. */
static bool is_light_attest(const struct visit *v)
{
    const struct msg_attest *a = &v->attest->attest;
    size_t len = 0;
    for (size_t i = 0; i < a->evidence.count; i++)
        len += a->evidence.at[i].data.len;
    return !v->changed && a->approvals.count == 0 && a->vouchers.len == 0 &&
           len <= (is_alone(v) ? EVIDENCE_LEN_MAX : 0);
}

bool light_is(const struct visit *v, enum visit_state state)
{
    if (state == LOOKING) /* a few rows, on pages that grants write again and again; not while the disk owes a write */
        return node_log_is_idle(v->node->log);
    return state == JUDGING ? is_light_walk(v) : is_light_attest(v);
}
