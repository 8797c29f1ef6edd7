/* approval_wait: a stage's wait for its approvers, and the approvals that it has collected for all its members.
 *
 * A member that answers Pending has found every other factor met. When the stage cannot be completed without such
 * members, approval_wait_start holds a connection to each; only then do approvers see the request. Nodes push what
 * approvers sign, and none of it is believed before it is verified here. A lost connection is dialled again until the
 * end. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_APPROVAL_WAIT_H
#define ENFILADE_ORCHESTRATOR_WALK_APPROVAL_WAIT_H

#include "orchestrator/base/notices.h"
#include "orchestrator/documents/depot.h"

#define APPROVAL_WAIT_POLICY_LIMIT UINT64_MAX /* as long as the policy allows */

struct approval_wait_options { /* the workload's */
    const char *reason;        /* shown to the approvers; NULL: none */
    uint64_t wait_ms;          /* at each stage; 0: nobody is asked */
    struct notices *notices;   /* hears of the progress; may be NULL */
};
struct approval_wait_order { /* borrowed until approval_wait_free */
    uv_loop_t *loop;
    struct depot *depot;
    const char *source;
    const struct document *chain, *policy, *envelope;
    unsigned stage;                  /* from 1 */
    const uint8_t *sid, *device_key; /* [HASH_LEN] each */
    struct approval_wait_options approval_options;
};

struct approval_wait;
/* *ret is NULL for a stage that asks nobody. ERR_USAGE: the reason is not a text that unicode_line_encode takes.
 * ERR_NOMEM.
 */
MUST_CHECK int approval_wait_new(const struct approval_wait_order *order, struct approval_wait **ret, struct err *err);
void approval_wait_free(struct approval_wait *p); /* ends a wait without its done; NULL is fine */
/* Adds reason, time and approvals; the views hold until the loop runs again. p may be NULL. */
void approval_wait_fill_attest(struct approval_wait *p, struct msg_attest *attest);

/* Once, from the loop. err NULL: visit the members again. Else the walk is over: ERR_REFUSED with the approver's
 * words, ERR_APPROVALS when the time is up, or why no member keeps the request. */
typedef void (*approval_wait_done)(void *arg, const struct err *err);
/* members: bits 1 << index in the chain's stage, of those that answered Pending. It has a deadline of its own. */
void approval_wait_start(struct approval_wait *p, unsigned members, approval_wait_done done, void *arg);

#endif
