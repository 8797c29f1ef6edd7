/* visit_quote: passes the quote of the workload's enrolled TPM on to tokend, which verifies it again. */
#include "common/admission/tpm_policy.h"
#include "common/evidence/tpm2/tpm2.h"
#include "node/release/visit_inside.h"

void visit_quote_keep(void *visit, const struct appraise_evidence *e, const struct piece *piece)
{
    struct visit *v = visit;
    const bool is_enrolled = v->device != NULL && hash_equal(v->device->ak_hash, e->claims.key_hash);
    if (e->format == &tpm2_format && is_enrolled && v->quote.len == 0)
        (void)!tpm2_pack_evidence(piece, &v->quote); /* tokend notices a missing quote */
}

static enum tpm_check_attempt next_attempt(const struct visit *v)
{
    const struct policy *p = &v->policy->policy;
    const bool is_omitted = v->device != NULL && !tpm_policy_may_admit(p, v->device->id) &&
                            tpm_policy_is_checked(p, v->inventory, v->status);
    if (is_omitted || v->handover.has_timed_out)
        return TPM_ATTEMPT_UNLISTED;
    return v->has_been_refused ? TPM_ATTEMPT_LAST : TPM_ATTEMPT_FIRST;
}

void visit_quote_add(struct visit *v, struct msg_token_release *r)
{
    v->attempt = tpm_feed_is_wanted(v->node->tpm_feed) ? next_attempt(v) : TPM_ATTEMPT_NONE;
    r->quote = (struct msg_token_quote){.attempt = v->attempt};
    if (v->attempt == TPM_ATTEMPT_NONE || v->quote.len == 0 || !buf_ok(&v->quote))
        return;

    r->quote.evidence = buf_view(&v->quote);
    r->quote.kem_hash = BYTES_OF(v->kem_hash);
    r->quote.nonce = BYTES_OF(v->nonce);
    r->quote.exporter = BYTES_OF(v->exporter);
    r->quote.client_leaf_hash = BYTES_OF(v->peer.leaf_hash);
    r->quote.server_key_hash = BYTES_OF(v->peer.own_key_hash);
    r->quote.bindings = v->attest->bindings;
}

/* The node has admitted the workload, so the fault lies with this host. ERR_TOKEN sends the workload to another
 * member. */
void visit_quote_take_refusal(struct visit *v, const struct err *why)
{
    if (v->attempt == TPM_ATTEMPT_FIRST)
        v->has_been_refused = true;
    else if (v->handover.has_timed_out)
        (void)err_set(&v->err, ERR_BUSY, "tokend is still making the list for its TPM check");
    else if (v->attempt == TPM_ATTEMPT_UNLISTED)
        (void)err_set(&v->err, ERR_DEVICE, "policy %s admits %s to this stage, but not to all its stages",
                      v->policy->name, v->device->id);
    else
        (void)err_set(&v->err, ERR_TOKEN, "%s. Run `enfilade node tpm-check` as root on this host", why->text);
}
