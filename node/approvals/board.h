/* board: the requests that wait for approvers at this node, and what approvers have signed.
 *
 *              visit: all else is met        Await                  a grant; `until`; a minute without its workload
 *   (nothing) ───────────────────────► FILED ─────► ANNOUNCED ─────────────────────────────────────────────► (gone)
 *                                      in memory    on the disk, and shown to approvers
 *
 * Notes are kept apart from requests, until they expire: a member that was not asked yet knows the answer already.
 * Everything is in memory, on the loop's thread, and written through to the store. listener.h has the connections. */
#ifndef ENFILADE_NODE_APPROVALS_BOARD_H
#define ENFILADE_NODE_APPROVALS_BOARD_H

#include "common/documents/consent.h"
#include "node/base/node.h"

#define BOARD_REQUESTS_MAX 256u      /* announced; as many may be filed, and of those the oldest makes room */
#define BOARD_REQUESTS_PER_DEVICE 8u /* announced and not approved; all guests count as one device */
#define BOARD_GRACE_MS 60000u        /* that a request outlives the connection of its workload */
#define BOARD_NOTES_MAX 2048u
#define BOARD_NOTES_PER_PERSON 64u /* then their oldest yes or no makes room */

/* An announced request will not be granted: for the ledger. no: NULL unless somebody refused. */
typedef void (*board_denied)(void *arg, const struct msg_request *request, const struct consent_case *c,
                             const struct document *policy, const struct approval *no, const struct err *why);

struct board;
/* Reads the store, blocking; the shelf is loaded. ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int board_new(struct node *n, board_denied denied, void *arg, struct board **ret, struct err *err);
void board_free(struct board *b); /* after its listeners and the store thread; NULL is fine */
void board_tick(struct board *b); /* about once a second */

/* A request that is there keeps its end. ERR_APPROVALS: it is there with another reason; ERR_TOO_LONG (the chain),
 * ERR_NOMEM. */
MUST_CHECK int board_file(struct board *b, const struct consent_case *c, struct document *policy,
                          const struct msg_request *request, uint64_t *ret_until_ms, struct err *err);
/* Adds each yes and no to this session. The tally is good until the loop runs again. */
void board_tally(const struct board *b, const struct consent_case *c, uint64_t now_ms, struct consent_tally *tally);
/* The signatures of a standing approval that covers the case and that this node counts: one with uses left, if there
 * is any. False: none. */
bool board_standing(const struct board *b, const struct consent_case *c, uint64_t now_ms, struct consent_tally *ret);
bool board_is_withdrawn(const struct board *b, const struct approval *standing);
void board_used(struct board *b, const struct approval *standing, uint64_t count); /* as the store has counted */
void board_granted(struct board *b, const struct consent_case *c);

#endif
