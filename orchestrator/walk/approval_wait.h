/* approval_wait: waits for the approvers of a stage, and collects their approvals for all members.
 *
 * A member answers Pending when every factor except the approvals is met. If the stage cannot be completed without
 * such members, approval_wait_start keeps a connection open to each of them. Only then do approvers see the request.
 * The nodes forward what approvers sign, and this module verifies it. A lost connection is retried until the wait
 * ends. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_APPROVAL_WAIT_H
#define ENFILADE_ORCHESTRATOR_WALK_APPROVAL_WAIT_H

#include "orchestrator/base/notices.h"
#include "orchestrator/documents/depot.h"

struct approval_wait_options { /* chosen by the workload */
    const char *reason;        /* shown to the approvers; NULL: none */
    uint64_t wait_ms;          /* for each stage; with 0 no approver is asked */
    struct notices *notices;   /* receives progress notices; may be NULL */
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
/* *ret is NULL if the stage requires no approvals. Errors: ERR_USAGE if unicode_line_encode refuses the reason,
 * ERR_NOMEM. */
MUST_CHECK int approval_wait_new(const struct approval_wait_order *order, struct approval_wait **ret, struct err *err);
void approval_wait_free(struct approval_wait *p); /* ends a wait without calling `done`; NULL is fine */
/* Adds the reason, the remaining time and the approvals to an Attest message. The views are valid until the loop
 * runs again. p may be NULL. */
void approval_wait_fill_attest(struct approval_wait *p, struct msg_attest *attest);
/* For a member's ERR_APPROVALS: replaces the text if too few people may approve. p may be NULL. */
void approval_wait_explain_denial(const struct approval_wait *p, struct err *why);

/* Called once, from the loop. If err is NULL, visit the members again. Otherwise the walk has failed: with
 * ERR_REFUSED and the approver's comment, with ERR_APPROVALS if the time ran out, or with the reason why no member
 * accepts the request. */
typedef void (*approval_wait_done)(void *arg, const struct err *err);
/* `members` has the bit 1 << index for each member of the chain's stage that answered Pending. The wait has its own
 * deadline. */
void approval_wait_start(struct approval_wait *p, unsigned members, approval_wait_done done, void *arg);

#endif
