/* link_expiry: how long a link holds that rests on approvals or on a time window.
 *
 * It ends with the first of its approvals, or when the stage's windows close; plus `within_s` of every later stage
 * that can ask people, since they may take that long. The issuer writes that end into the link. Later nodes compute it
 * again from the policy, and believe the issuer only where it says less. Pure: time is passed in. */
#ifndef ENFILADE_COMMON_ADMISSION_LINK_EXPIRY_H
#define ENFILADE_COMMON_ADMISSION_LINK_EXPIRY_H

#include "common/admission/appraise.h"
#include "proto/message.h"

struct link_expiry_walk { /* chain_check has passed */
    const struct document *policy, *chain;
    const struct document *status; /* NULL: revocations are not checked */
};

/* For the issuer: the link's not_after_ms. stage: from 1. visit_approvals_expiry_ms: when the first of the approvals
 * that were used expires; 0: none was. */
uint64_t link_expiry_time(const struct link_expiry_walk *w, uint64_t stage, const struct appraise_verdict *verdict,
                          uint64_t issued_ms, uint64_t visit_approvals_expiry_ms);
/* The time that stages after this one may spend waiting for people. */
uint64_t link_expiry_allowance(const struct link_expiry_walk *w, uint64_t stage);
bool link_expiry_is_limited(const struct link_expiry_walk *w, uint64_t stage); /* may its links end before the chain? */

/* Do these links still hold at now_ms? It checks no signature or proof: common/ledger/links.h does.
 * ret_end_ms, which may be NULL, gets the first end of any of them, or the chain's.
 * ERR_APPROVALS: an approval has expired, or is revoked, or its signer is. ERR_TIME: a window has closed.
 * ERR_FORMAT, ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int link_expiry_check(const struct link_expiry_walk *w, const struct msg_link *links, size_t count,
                                 uint64_t now_ms, uint64_t *ret_end_ms, struct err *err);

#endif
