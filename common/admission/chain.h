/* chain: checks whether the signed documents admit a chain.
 *
 * Every node and every workload runs the same check, which does no I/O. generate.h chooses among the admissible
 * chains. */
#ifndef ENFILADE_ADMISSION_CHAIN_H
#define ENFILADE_ADMISSION_CHAIN_H

#include "common/admission/member_set.h"

struct chain_world {
    /* `envelope` is the effective envelope, with its repair records applied (common/documents/repair.h). */
    const struct document *policy, *envelope, *roster, *status;
};

/* Checks a chain that lists one envelope. These are the rules:
 *
 *   - All documents belong to one network and have not expired. The chain names this policy and this envelope.
 *   - The status names this version of the policy, so that nobody can go back to a weaker one.
 *   - The envelope's owner is an owner in the policy, and has sealed for this version or signed it. Otherwise the
 *     policy's signers alone could weaken the rules for a secret.
 *   - The policy and the envelope both have the chain's operation and template. The chain's class may use that
 *     template.
 *   - The chain's not_after is in (now, now + chain_lifetime], so that a passed stage does not count indefinitely.
 *   - The chain, the policy and the envelope have the same stages in the same order.
 *   - Each stage's `need` equals the envelope's and is not below the policy's. The stage lists at least that many
 *     members.
 *   - Each member holds its slot in the envelope, and passes rules_node. Together they pass member_pool_check.
 *   - Neither the chain nor a member is revoked, the envelope's generation is not withdrawn, and no halt applies.
 *   - If the chain has an input to sign or decrypt, the envelope has a key for that use.
 *   - The policy requires a measurement in every pinned stage. Otherwise the pin would not restrict who gets a share.
 *   - The envelope passes post_quantum_check_envelope.
 *
 * Errors: ERR_CHAIN, ERR_STALE (the status names another version of the policy), ERR_POLICY, ERR_REVOKED, ERR_HALTED,
 * ERR_EXPIRED. The message says which rule failed. */
MUST_CHECK int chain_check(const struct chain_world *w, const struct document *chain, uint64_t now_ms, struct err *err);

/* The same for a chain with any number of envelopes, which take the place of w->envelope and have the chain's order.
 * Each must pass chain_check, and together they must pass batch.h. After an error, *ret_secret is the number (from 1)
 * of the first envelope that has failed, or 0 if all have. */
MUST_CHECK int chain_check_all(const struct chain_world *w, struct document *const *envelopes,
                               const struct document *chain, uint64_t now_ms, size_t *ret_secret, struct err *err);

/* The same for a node. It lets the chain list a member of the owner's envelope that a repair has replaced, because
 * a workload may not have the repair record yet. The node must not count that member. */
MUST_CHECK int chain_check_at_node(const struct chain_world *w, struct document *const *envelopes,
                                   const struct document *chain, uint64_t now_ms, size_t *ret_secret, struct err *err);

/* Looks up the chain's members in the roster, and returns them in the chain's order. The errors are those that
 * chain_check returns for the template and the stages. */
MUST_CHECK int chain_member_pool(const struct chain_world *w, const struct document *chain, struct member_pool *ret,
                                 struct err *err);

struct chain_position {
    uint64_t stage, slot; /* from 1 */
};

/* Checks that these members of an admissible chain may serve one walk together. A node passes itself and the members
 * whose links it was shown. Errors: ERR_CHAIN. */
MUST_CHECK int chain_check_member_set(const struct chain_world *w, const struct document *chain,
                                      const struct chain_position *seats, size_t count, struct err *err);

#endif
