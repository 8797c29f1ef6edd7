/* approval_state: the requests that wait for approvers at this node, and what approvers have signed.
 *
 *              visit: all else is met        Await                  a grant; `until`; a minute without its workload
 *   (nothing) ───────────────────────► FILED ─────► ANNOUNCED ─────────────────────────────────────────────► (gone)
 *                                      in memory    on the disk, and shown to approvers
 *
 * Notes are kept apart from requests, until they expire: a member that was not asked yet knows the answer already.
 * Everything is in memory, on the loop's thread, and written through to the store. subscriber.h has the connections. */
#ifndef ENFILADE_NODE_APPROVALS_APPROVAL_STATE_H
#define ENFILADE_NODE_APPROVALS_APPROVAL_STATE_H

#include "common/documents/approval_check.h"
#include "node/base/node.h"

#define APPROVAL_STATE_REQUESTS_MAX 256u      /* announced; as many may be filed, and of those the oldest makes room */
#define APPROVAL_STATE_REQUESTS_PER_DEVICE 8u /* announced and not approved; all guests count as one device */
#define APPROVAL_STATE_GRACE_MS 60000u        /* that a request outlives the connection of its workload */
#define APPROVAL_STATE_NOTES_MAX 2048u
#define APPROVAL_STATE_NOTES_PER_PERSON 64u /* then their oldest yes or no makes room */

/* An announced request will not be granted: for the ledger. no: NULL unless somebody refused. */
typedef void (*approval_denied_callback)(void *arg, const struct msg_request *request, const struct approval_context *c,
                                         const struct document *policy, const struct approval *no,
                                         const struct err *why);

struct approval_state;
/* Reads the store, blocking; the shelf is loaded. ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int approval_state_new(struct node *n, approval_denied_callback denied, void *arg,
                                  struct approval_state **ret, struct err *err);
void approval_state_free(struct approval_state *b); /* after its listeners and the store thread; NULL is fine */
void approval_state_tick(struct approval_state *b); /* about once a second */

/* A request that is there keeps its end. ERR_APPROVALS: it is there with another reason; ERR_TOO_LONG (the chain),
 * ERR_NOMEM. */
MUST_CHECK int approval_state_add_request(struct approval_state *b, const struct approval_context *c,
                                          struct document *policy, const struct msg_request *request,
                                          uint64_t *ret_until_ms, struct err *err);
/* Adds each yes and no to this session. The tally is good until the loop runs again. */
void approval_state_tally(const struct approval_state *b, const struct approval_context *c, uint64_t now_ms,
                          struct approval_tally *tally);
/* The signatures of a standing approval that covers the case and that this node counts: one with uses left, if there
 * is any. False: none. */
bool approval_state_standing(const struct approval_state *b, const struct approval_context *c, uint64_t now_ms,
                             struct approval_tally *ret);
bool approval_state_is_withdrawn(const struct approval_state *b, const struct approval *standing);
void approval_state_set_used(struct approval_state *b, const struct approval *standing,
                             uint64_t count); /* as the store has counted */
void approval_state_granted(struct approval_state *b, const struct approval_context *c);

#endif
