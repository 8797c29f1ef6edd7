/* link_expiry: computes when a link expires that depends on approvals or on a time window.
 *
 * Such a link expires with the first of its approvals, or when the stage's time windows close. The `within_s` of every
 * later stage that may require approvals is added, because the workload may have to wait that long. The issuing node
 * writes the result into the link. Later nodes compute it again from the policy, and use the issuer's value only if it
 * is earlier. The caller passes in the time. */
#ifndef ENFILADE_COMMON_ADMISSION_LINK_EXPIRY_H
#define ENFILADE_COMMON_ADMISSION_LINK_EXPIRY_H

#include "common/admission/appraise.h"
#include "proto/message.h"

struct link_expiry_walk { /* the chain must have passed chain_check */
    const struct document *policy, *chain;
    const struct document *status; /* NULL: revocations are not checked */
};

/* Returns the not_after_ms that the issuer writes into a link. Stages count from 1. visit_approvals_expiry_ms is when
 * the first of the approvals that were used expires, or 0 if none was used. */
uint64_t link_expiry_time(const struct link_expiry_walk *w, uint64_t stage, const struct appraise_verdict *verdict,
                          uint64_t issued_ms, uint64_t visit_approvals_expiry_ms);
/* Returns the milliseconds that the stages after this one may spend waiting for approvals. */
uint64_t link_expiry_allowance(const struct link_expiry_walk *w, uint64_t stage);

/* Returns whether the stage's links can expire before the chain does. */
bool link_expiry_is_limited(const struct link_expiry_walk *w, uint64_t stage);

/* Checks that these links are still valid at now_ms. It verifies no signature or proof; common/ledger/links.h does
 * that. If ret_end_ms is not NULL, it receives the earliest expiry among the links and the chain.
 *
 * Errors: ERR_APPROVALS if an approval has expired or is revoked, or its signer is revoked; ERR_TIME if a time window
 * has closed; ERR_FORMAT, ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int link_expiry_check(const struct link_expiry_walk *w, const struct msg_link *links, size_t count,
                                 uint64_t now_ms, uint64_t *ret_end_ms, struct err *err);

#endif
