/* approval_state: the requests that are waiting for approval at this node, and the notes that approvers have signed.
 *
 *           a visit meets all           its workload            granted, expired, obsolete, or its
 *           other factors               sends Await             workload has been away for a minute
 *   (none) ──────────────────► FILED ───────────────► ANNOUNCED ───────────────────────────────► ENDED
 *                              in memory only         on disk, and shown to approvers          in memory only
 *
 * Notes are stored separately from requests, until they expire, so that a member already has the answer when the
 * workload first visits it. All state is in memory, belongs to the loop's thread, and is written through to the
 * store. subscriber.h describes the connections. */
#ifndef ENFILADE_NODE_APPROVALS_APPROVAL_STATE_H
#define ENFILADE_NODE_APPROVALS_APPROVAL_STATE_H

#include "common/documents/approval_check.h"
#include "node/base/node.h"
#include "proto/request_ending.h"

/* Limits announced requests. As many more may be filed, and the oldest of those is dropped for a new one. */
#define APPROVAL_STATE_REQUESTS_MAX 256u
/* These two do not count approved requests. All guests count as one device. */
#define APPROVAL_STATE_REQUESTS_PER_DEVICE 8u   /* whose workload waits for an answer */
#define APPROVAL_STATE_ANNOUNCED_PER_DEVICE 30u /* a minute */
#define APPROVAL_STATE_GRACE_MS 60000u          /* how long a request outlives its workload's connection */
#define APPROVAL_STATE_ENDED_MS 300000u         /* how long an ended request is remembered, unless it has a refusal */
#define APPROVAL_STATE_REFUSED_MAX 64u          /* ended requests with a refusal that has not expired */
#define APPROVAL_STATE_ENDED_MAX 192u           /* other ended requests */
/* Approvals may expire together with their request, so its denial names those that were valid this long ago. */
#define APPROVAL_STATE_LINGER_MS 5000u
#define APPROVAL_STATE_NOTES_MAX 2048u
#define APPROVAL_STATE_NOTES_PER_PERSON 64u /* beyond this, the approver's oldest yes or no is dropped */

struct request_denial { /* an announced request that has ended without a grant, or has answers that its grant lacks */
    const struct msg_request *request;
    const struct approval_context *c;
    const struct document *policy; /* NULL if the walk was granted, or may have been granted by other members */
    struct document *const *envelopes;
    size_t envelope_count;
    enum request_ending ending;
    struct approval_tally answers;
    const struct err *why;
};
/* The caller logs it. That happens again for the same request only if a further approver has answered. */
typedef void (*approval_denied_callback)(void *arg, const struct request_denial *d);

struct approval_state;
/* Reads the store and blocks. The shelf must be loaded. ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int approval_state_new(struct node *n, approval_denied_callback denied, void *arg,
                                  struct approval_state **ret, struct err *err);
/* Call this after the subscribers have left and the store's thread has stopped. b may be NULL. */
void approval_state_free(struct approval_state *b);
void approval_state_tick(struct approval_state *b); /* about once a second */

struct request_documents { /* of a visit; the request takes its own references */
    struct document *chain, *policy;
    struct document *const *envelopes; /* in the chain's order */
    uint64_t certificate_end_ms;       /* the workload's; 0 if it is not known */
};
/* Files a request. One that exists already keeps its deadline. ERR_APPROVALS (it exists with a different reason),
 * ERR_TOO_LONG (the chain), ERR_NOMEM. */
MUST_CHECK int approval_state_add_request(struct approval_state *b, const struct approval_context *c,
                                          const struct request_documents *documents, const struct msg_request *request,
                                          uint64_t *ret_until_ms, struct err *err);
/* Adds every yes and no for this session to the tally, which is valid until the loop runs again. */
void approval_state_tally(const struct approval_state *b, const struct approval_context *c, uint64_t now_ms,
                          struct approval_tally *tally);
/* Finds a standing approval that covers the request and counts at this node, and returns its signatures. It prefers
 * one that has uses left. Returns false if there is none. */
bool approval_state_standing(const struct approval_state *b, const struct approval_context *c, uint64_t now_ms,
                             struct approval_tally *ret);
bool approval_state_is_withdrawn(const struct approval_state *b, const struct approval *standing);
/* `count` is the number of uses that the store has recorded. */
void approval_state_set_used(struct approval_state *b, const struct approval *standing, uint64_t count);
/* Counts the requests whose workload is waiting, and which are neither refused nor fully approved. */
size_t approval_state_count_waiting(const struct approval_state *b); /* b may be NULL */
void approval_state_granted(struct approval_state *b, const struct approval_context *c);
/* Call this when a visit is denied although it has its approvals. */
void approval_state_failed(struct approval_state *b, const struct approval_context *c, const struct err *why);
/* Call this with the entries of another node's log that were just stored. Its grants show that a request has succeeded
 * without this member, which then logs no denial for it. */
void approval_state_on_copied(void *state, const char *author, const struct msg_segment *segment);

#endif
