/* proof_fuzz: no file crashes the verifier of proofs, and one that it accepts without gaps covers some time.
 *
 * An input is the hash of the trusted root, followed by the proof.
 * Every signature verifies and every log's root is zero, so that altered entries reach the rules.
 * tests/integration/audit/proof_test.py saves the seeds in the directory that PROOF_SEEDS names. */
#include "orchestrator/admin/ledger/proof.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int __wrap_ed25519_verify(const uint8_t *public, struct bytes data, struct bytes sig);
void __wrap_merkle_range_root(const struct merkle_range *r, uint8_t ret[HASH_LEN]);

int __wrap_ed25519_verify(const uint8_t *public, struct bytes data, struct bytes sig)
{
    (void)public;
    (void)data;
    return sig.len == ED25519_SIGNATURE_LEN ? 0 : ERR_SIGNATURE;
}

void __wrap_merkle_range_root(const struct merkle_range *r, uint8_t ret[HASH_LEN])
{
    (void)r;
    memset(ret, 0, HASH_LEN);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    FILE *file = size > HASH_LEN ? fmemopen((void *)(uintptr_t)(data + HASH_LEN), size - HASH_LEN, "rb") : NULL;
    if (file == NULL)
        return 0;

    struct proof *p = NULL;
    struct err err = {0};
    const struct proof_question question = {data, .since_ms = PROOF_NO_END, .until_ms = PROOF_NO_END};
    const int rc = proof_read(file, &question, PROOF_NO_END, &p, &err);
    (void)fclose(file);
    if (rc != 0 && rc != ERR_INTEGRITY && rc != ERR_UNAVAILABLE)
        abort();
    if (rc != 0)
        return 0;

    const bool covers_some = p->covered_since_ms == p->since_ms && p->covered_until_ms > p->since_ms;
    if (p->gaps.len == 0 && (!covers_some || p->covered_until_ms > p->until_ms))
        abort();
    proof_free(p);
    return 0;
}
