/* tpm_quote: looks up the policy and the key, and then verifies the quote and its binding. */
#include "node/tokend/tpm_quote.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/evidence/tpm2/tpm2_wire.h"
#include <string.h>

static bool take(struct bytes from, uint8_t ret[HASH_LEN])
{
    if (from.len == HASH_LEN)
        memcpy(ret, from.p, HASH_LEN);
    return from.len == HASH_LEN;
}

static int take_fields(const struct msg_token_release *m, const struct request_self *self, struct bind_fields *ret,
                       struct err *err)
{
    _Static_assert(NONCE_LEN == HASH_LEN && sizeof(ret->exporter) == HASH_LEN, "all fields have one length");
    const struct msg_token_quote *q = &m->quote;
    *ret = (struct bind_fields){.node = self->node, .stage = m->stage, .slot = m->slot};
    TRY(request_sid(m, self, ret->sid, err));

    const bool is_complete = take(q->kem_hash, ret->kem_hash) && take(q->nonce, ret->nonce) &&
                             take(q->exporter, ret->exporter) && take(q->client_leaf_hash, ret->client_leaf_hash) &&
                             take(q->server_key_hash, ret->server_key_hash) && take(m->prevhash, ret->prevhash);
    if (!is_complete || q->bindings.len % BIND_LEN != 0)
        return err_set(err, ERR_FORMAT, "a field of the binding has the wrong length");
    return 0;
}

/* It is the node that knows whether the policy allows one quote for the whole walk. */
static bool is_bound(const struct bind_fields *f, struct bytes bindings, struct bytes extra_data)
{
    uint8_t report_data[BIND_LEN], for_walk[BIND_LEN], hash[HASH_LEN];
    context_bind(f, report_data);
    if (bindings.len > 0) {
        context_walk_bind(f, for_walk);
        const bool is_listed =
            context_bindings_have(bindings, report_data) || context_bindings_have(bindings, for_walk);
        if (!is_listed && !mutant("TPM_CHECK_OWN_BINDING"))
            return false;
        context_bindings(bindings, report_data);
    }

    sha256(BYTES_OF(report_data), hash);
    return bytes_equal(extra_data, BYTES_OF(hash)) || mutant("TPM_CHECK_BIND");
}

static int verify_signature(const struct msg_tpm_evidence *e, struct err *err)
{
    struct tpm2_public ak;
    struct tpm2_signature signature;
    TRY(tpm2_public_parse(e->ak, &ak, err));
    TRY(tpm2_public_check_ak(&ak, err));
    TRY(tpm2_signature_parse(e->signature, &signature, err));

    EVP_PKEY *key = tpm2_public_key(&ak);
    const int rc = tpm2_signature_verify(key, e->attest, &signature, err);
    EVP_PKEY_free(key);
    return rc;
}

int tpm_quote_check(const struct tpm_list *list, const struct msg_token_release *m, const struct request_self *self,
                    struct bytes *ret_workload, struct err *err)
{
    *ret_workload = BYTES_NONE;
    const struct tpm_list_policy policy = tpm_list_find(list, m->policy_name);
    if (policy.kind == TPM_LIST_MISSING && !mutant("TPM_CHECK_ROW"))
        return err_set(err, ERR_POLICY, "the list does not have that policy");
    if (policy.kind != TPM_LIST_CHECKED)
        return 0;

    CLEANUP_POINTER(message_free) struct message *evidence = NULL;
    if (m->quote.evidence.len == 0 || message_unpack(MESSAGE_TPM_EVIDENCE, m->quote.evidence, &evidence, NULL) != 0)
        return err_set(err, ERR_FORMAT, "the request has no quote");

    /* Only a listed key reaches the parsers of the TPM's structures. */
    const struct msg_tpm_evidence *e = &evidence->tpm_evidence;
    uint8_t key_hash[HASH_LEN];
    sha256(e->ak, key_hash);
    if (!tpm_list_admits(list, &policy, key_hash) && !mutant("TPM_CHECK_KEY"))
        return err_set(err, ERR_DEVICE, "the policy does not admit that attestation key");

    struct tpm2_attest attest;
    TRY(verify_signature(e, err));
    const int rc = tpm2_attest_parse(e->attest, &attest, err);
    if (rc != 0 && !mutant("TPM_CHECK_STRUCTURE"))
        return rc;

    struct bind_fields fields;
    TRY(take_fields(m, self, &fields, err));
    if (!is_bound(&fields, m->quote.bindings, attest.extra_data))
        return err_set(err, ERR_BIND, "the quote was made for another walk, node or stage");

    *ret_workload = tpm_list_workload_of(list, key_hash);
    return 0;
}
