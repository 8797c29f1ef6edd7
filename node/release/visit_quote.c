/* visit_quote: passes the quote of the workload's enrolled TPM on to tokend, which verifies it again. */
#include "common/admission/tpm_policy.h"
#include "common/base/log.h"
#include "common/evidence/tpm2/tpm2.h"
#include "node/release/visit_inside.h"

void visit_quote_keep(void *visit, const struct appraise_evidence *e, const struct piece *piece)
{
    struct visit *v = visit;
    const bool is_enrolled = v->device != NULL && hash_equal(v->device->ak_hash, e->claims.key_hash);
    if (e->format == &tpm2_format && is_enrolled && v->quote.len == 0)
        (void)!tpm2_pack_evidence(piece, &v->quote); /* tokend notices a missing quote */
}

void visit_quote_add(struct visit *v, struct msg_token_release *r)
{
    if (v->quote.len == 0 || !buf_ok(&v->quote))
        return;

    r->quote.evidence = buf_view(&v->quote);
    r->quote.kem_hash = BYTES_OF(v->kem_hash);
    r->quote.nonce = BYTES_OF(v->nonce);
    r->quote.exporter = BYTES_OF(v->exporter);
    r->quote.client_leaf_hash = BYTES_OF(v->peer.leaf_hash);
    r->quote.server_key_hash = BYTES_OF(v->peer.own_key_hash);
    r->quote.bindings = v->attest->bindings;
}

static bool is_omitted_from_list(const struct visit *v)
{
    const struct policy *p = &v->policy->policy;
    return v->device != NULL && !tpm_policy_may_admit(p, v->device->id) &&
           tpm_policy_is_checked(p, v->inventory, v->status);
}

/* The node has admitted the workload, so the fault lies with this host. Both codes send it to another member. */
static void give_up(struct visit *v, const struct err *why)
{
    const struct tpm_feed_report r = tpm_feed_report(v->node->tpm_feed);
    if (r.fault == TPM_FAULT_NONE)
        (void)err_set(&v->err, ERR_TOKEN, "tokend disagrees with the node: %s", why->text);
    else
        (void)err_set(&v->err, r.fault == TPM_FAULT_DISK ? ERR_STORAGE : ERR_TOKEN,
                      "tokend refuses, and cannot update its list: %s", r.reason);
    log_warn("a visit under policy %s is denied, because %s", v->policy->name, v->err.text);
}

void visit_quote_take_refusal(struct visit *v, const struct err *why)
{
    if (is_omitted_from_list(v))
        (void)err_set(&v->err, ERR_DEVICE, "policy %s admits %s to this stage, but not to all its stages",
                      v->policy->name, v->device->id);
    else if (!v->has_been_refused)
        v->has_been_refused = true;
    else if (v->handover.has_timed_out)
        (void)err_set(&v->err, ERR_BUSY, "tokend is still making its list");
    else
        give_up(v, why);
}
