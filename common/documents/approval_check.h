/* approval_check: which of the things that approvers sign count for one session at one stage.
 *
 * Node, workload and approver's tool all judge by these functions. Pure: time is passed in. */
#ifndef ENFILADE_COMMON_DOCUMENTS_APPROVAL_CHECK_H
#define ENFILADE_COMMON_DOCUMENTS_APPROVAL_CHECK_H

#include "common/documents/approval.h"
#include "common/documents/shelf.h"

#define APPROVAL_SHORT_ID_LEN 16u /* hex digits */

struct approval_context {
    const struct approvals_terms *terms; /* the policy's */
    unsigned need;                       /* members that the stage needs */
    struct approval asked;               /* what a yes says, but for from, times, comment and signature */
};
struct approval_session {
    const struct document *chain, *policy, *envelope; /* the chain names the other two */
    uint64_t stage;                                   /* from 1 */
    const uint8_t *sid;                               /* [HASH_LEN] */
    struct bytes device, reason;                      /* device: its id in the inventory, or empty */
};
/* ERR_NOT_FOUND: that stage asks nobody. ERR_FORMAT: device or reason are too long, or not printable. */
MUST_CHECK int approval_context_init(const struct approval_session *s, struct approval_context *ret);
/* The same from a node's Request, by the shelf's documents. *ret_chain is the caller's, and is set whenever it could be
 * read. ERR_DOCUMENTS: the policy or envelope that it names is not there; ERR_FORMAT, ERR_NOT_FOUND. */
MUST_CHECK int approval_context_from_request(const struct shelf *shelf, const struct msg_request *request,
                                             struct document **ret_chain, struct approval_context *ret);

/* Does this yes, no or standing approval count? ERR_APPROVALS, and err says why not. */
MUST_CHECK int approval_check(const struct approval_context *c, const struct document *status, uint64_t now_ms,
                              const struct approval *a, struct err *err);

struct approval_tally { /* zeroed at first; borrows what it is given */
    const struct approval *yes[APPROVALS_COUNT_MAX], *no;
    unsigned count; /* different people; no more than the terms ask for */
};
/* Adds `a` if it counts. The signatures of a standing approval get a tally of their own. */
void approval_tally_add(const struct approval_context *c, const struct document *status, uint64_t now_ms,
                        const struct approval *a, struct approval_tally *tally);

/* By which people name a request (it covers all that a yes says of it, but `from`), or a standing approval. */
void approval_short_id(const struct approval *a, char ret[APPROVAL_SHORT_ID_LEN + 1]);
uint64_t approval_uses_for_node(const struct approval *standing, const char *node); /* of its uses; 0: none */
/* That key's person in any set of the policy, or NULL. */
const struct approver *approval_find_approver(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN]);

#endif
