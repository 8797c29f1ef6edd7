/* approval_verify: decides whether a request has the approvals that the list demands for its policy.
 * Pure: no token, no files, no clock. */
#ifndef ENFILADE_NODE_TOKEND_APPROVAL_VERIFY_H
#define ENFILADE_NODE_TOKEND_APPROVAL_VERIFY_H

#include "node/tokend/request.h"

/* The node has checked the approvals a moment ago by the same clock, but its request may have waited in a queue. */
#define APPROVAL_VERIFY_SLACK_MS 300000u

struct approval_facts {
    struct bytes rules;    /* of the list */
    struct bytes workload; /* whose TPM has quoted; empty if the policy is unchecked */
    uint64_t now_ms;
};

/* `r` is what request_check has made of `m`. Each approval must cover the session id, and so the chain with its digest
 * and the key to which tokend encrypts its answer. That is why approvals that the node has seen before gain it nothing.
 *
 * Errors: ERR_APPROVALS, ERR_POLICY (the policy needs approvals and lacks the chain's template), ERR_FORMAT. */
MUST_CHECK int approval_verify(const struct approval_facts *f, const struct msg_token_release *m,
                               const struct release *r, struct err *err);

#endif
