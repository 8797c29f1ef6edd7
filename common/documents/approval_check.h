/* approval_check: decides which approvals, refusals and standing approvals count for one session at one stage.
 *
 * The node, the workload and the approver's tool all use these functions. The caller passes in the time. */
#ifndef ENFILADE_COMMON_DOCUMENTS_APPROVAL_CHECK_H
#define ENFILADE_COMMON_DOCUMENTS_APPROVAL_CHECK_H

#include "common/documents/approval.h"
#include "common/documents/shelf.h"

#define APPROVAL_SHORT_ID_LEN 16u /* hex digits */

struct approval_context {                /* what one stage asks its approvers about one session */
    const struct approvals_terms *terms; /* from the policy */
    unsigned need;                       /* members that the stage needs */
    enum signature_forms forms;          /* from the root */
    struct approval asked;               /* the approval to sign, without `from`, times, comment and signature */
};
struct approval_session {
    const struct document *chain, *policy, *envelope; /* the chain names the other two */
    const struct document *root;
    uint64_t stage;              /* from 1 */
    const uint8_t *sid;          /* [HASH_LEN] */
    struct bytes device, reason; /* device: its id in the inventory, or empty */
};
/* Errors: ERR_NOT_FOUND if the stage requires no approvals; ERR_FORMAT if the device or reason is too long or not
 * printable. */
MUST_CHECK int approval_context_init(const struct approval_session *s, struct approval_context *ret);
/* The same for a Request message from a node, with the documents on the shelf. *ret_chain is set whenever the chain
 * could be parsed, even after an error, and the caller must release it. Errors: ERR_DOCUMENTS if the chain's policy or
 * envelope is missing; ERR_FORMAT, ERR_NOT_FOUND. */
MUST_CHECK int approval_context_from_request(const struct shelf *shelf, const struct msg_request *request,
                                             struct document **ret_chain, struct approval_context *ret);

/* Returns 0 if this approval, refusal or standing approval counts. Otherwise returns ERR_APPROVALS with the reason. */
MUST_CHECK int approval_check(const struct approval_context *c, const struct document *status, uint64_t now_ms,
                              const struct approval *a, struct err *err);
/* Returns ERR_APPROVALS, with the reason, if fewer people may approve this session than the stage needs. */
MUST_CHECK int approval_check_approvers(const struct approval_context *c, const struct document *status,
                                        struct err *err);

struct approval_tally { /* zero it first; it borrows the approvals that are added */
    const struct approval *yes[APPROVALS_COUNT_MAX], *no;
    unsigned count; /* distinct approvers, up to the number that the policy requires */
};
/* Adds `a` if it counts. Use a separate tally for the signatures of each standing approval. */
void approval_tally_add(const struct approval_context *c, const struct document *status, uint64_t now_ms,
                        const struct approval *a, struct approval_tally *tally);
/* Adds `a` if it approves this request and its signer is revoked. Such a tally is for the log, and decides nothing. */
void approval_tally_add_revoked(const struct approval_context *c, const struct document *status,
                                const struct approval *a, struct approval_tally *tally);

/* Writes the id by which people refer to a request or a standing approval. A request's id covers everything that an
 * approval says about it, except `from`. */
void approval_short_id(const struct approval *a, char ret[APPROVAL_SHORT_ID_LEN + 1]);
uint64_t approval_uses_for_node(const struct approval *standing, const char *node); /* 0 if the node is not listed */
/* Returns the approver with this key in any set of the policy, or NULL. */
const struct approver *approval_find_approver(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN]);

#endif
