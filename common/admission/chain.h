/* chain: is this chain admissible?
 *
 * chain_check is the one pure function that every node and every workload runs on a chain; generate.h chooses among
 * the admissible ones. */
#ifndef ENFILADE_ADMISSION_CHAIN_H
#define ENFILADE_ADMISSION_CHAIN_H

#include "common/admission/member_set.h"

struct chain_world {
    const struct document *policy, *envelope, *roster, *status; /* the envelope is the effective one */
};

/* All documents of one network and unexpired; the status names this version of the policy; the policy may open the
 * envelope (its owner is the policy's, and the envelope names the policy by hash or its owner signed the policy); both
 * list the operation and have the chain's template, which its class may use; stage names and order are equal in all
 * three, members are the envelope's (slot and node), `need` equals the envelope's and is not below the policy's, at
 * least `need` members, member filters, member_pool_check, roster seal key and profile equal the envelope's, nobody
 * revoked, generation not withdrawn, no halt, not_after in (now, now + chain_lifetime], an input only for the use of
 * the envelope's key, every pinned stage demands a measurement. Errors: ERR_CHAIN, ERR_STALE (the status names another
 * version of the policy), ERR_POLICY, ERR_REVOKED, ERR_HALTED, ERR_EXPIRED; text says which rule. */
MUST_CHECK int chain_check(const struct chain_world *w, const struct document *chain, uint64_t now_ms, struct err *err);

/* The same for a chain with any number of envelopes, which take the place of w->envelope and have the chain's order.
 * Each must pass chain_check, and together they must pass batch.h. After an error, *ret_secret is the number (from 1)
 * of the first envelope that has failed, or 0 if all have. */
MUST_CHECK int chain_check_all(const struct chain_world *w, struct document *const *envelopes,
                               const struct document *chain, uint64_t now_ms, size_t *ret_secret, struct err *err);
/* The same for a node. It lets the chain list a member of the owner's envelope that a repair has replaced, because
 * older workloads know no repair records. The node must not count that member. */
MUST_CHECK int chain_check_at_node(const struct chain_world *w, struct document *const *envelopes,
                                   const struct document *chain, uint64_t now_ms, size_t *ret_secret, struct err *err);

/* Its members as the roster knows them, in its order. Errors: chain_check's for template and stages. */
MUST_CHECK int chain_member_pool(const struct chain_world *w, const struct document *chain, struct member_pool *ret,
                                 struct err *err);

struct chain_position {
    uint64_t stage, slot; /* from 1 */
};
/* May these members of an admissible chain serve one walk? A node asks it of those whose links it is shown, and itself.
 * ERR_CHAIN. */
MUST_CHECK int chain_check_member_set(const struct chain_world *w, const struct document *chain,
                                      const struct chain_position *seats, size_t count, struct err *err);

#endif
