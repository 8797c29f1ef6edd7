/* denial: gives each refusal an id, a log entry, and a record that explains it and stays on this node.
 *
 * The workload learns only a coarse code and the id. The record holds the expected and the actual value of each factor,
 * and stays in STORE_DENIALS for denial_days. An id begins with the time (48 bits of milliseconds), so the oldest
 * record comes first in the table. It is deleted for a new one when there are DENIALS_MAX records.
 *
 * The limits keep a flood of refusals from filling the disk. Beyond DENIALS_PER_SOURCE a minute, the refusals of one
 * address (for IPv6, one /64) are only counted. They share one log entry with that count, and get no record or id.
 *
 * Guests have a lower limit for each address, and a limit for all of them together. Their records never displace
 * another record.
 *
 * The endings of requests for approval count for neither limit. Those with an approver's answer have one of their own,
 * and so have the others. What exceeds it is counted in an entry with the code `approvals`. */
#ifndef ENFILADE_NODE_DENIAL_H
#define ENFILADE_NODE_DENIAL_H

#include "common/admission/appraise.h"
#include "node/approvals/approval_state.h"
#include "node/base/node.h"

#define DENIAL_ID_LEN 16
#define DENIALS_PER_SOURCE 60u /* a minute */
#define DENIALS_PER_GUEST_SOURCE 20u
#define DENIALS_OF_GUESTS 60u
#define DENIALS_OF_ANSWERED_REQUESTS 1024u /* a minute, and one for each secret */
#define DENIALS_OF_UNANSWERED_REQUESTS 256u
#define DENIAL_SOURCES_MAX 1024u
#define DENIALS_MAX 100000u /* records */

struct denial_facts {
    const struct err *why;                   /* the error's code and message */
    const uint8_t *address;                  /* [16] */
    const char *address_text, *device;       /* device: its id, or "" */
    uint64_t stage, slot;                    /* 0: not known yet */
    const uint8_t *walk_id;                  /* [WALK_ID_LEN] or NULL */
    const uint8_t *policy_hash;              /* [HASH_LEN] or NULL */
    const struct appraise_verdict *verdict;  /* or NULL */
    const struct approval *refusal;          /* or NULL */
    const struct msg_entry_details *details; /* or NULL */
    const struct msg_request_ending *ending; /* or NULL */
    bool is_guest;
};

struct denials;
MUST_CHECK int denials_new(struct node *n, struct denials **ret);
void denials_free(struct denials *d);

/* Call it on the loop about once a minute. It logs the refusals that were only counted, and deletes old records. */
void denials_tick(struct denials *d);

/* Writes the log entry and the record, and calls done when they are durable. If the refusal is only counted, done is
 * called at once with an empty id. It is also called at once if the store or the token has failed. The facts are
 * copied. */
typedef void (*denial_done)(void *arg, struct bytes denial_id);
void denial_write(struct denials *d, const struct denial_facts *f, denial_done done, void *arg);
/* The same for each secret of a request. This is an approval_denied_callback, and arg is the struct denials. */
void denial_of_request(void *arg, const struct request_denial *r);

/* Reads a record, in a transaction on the store thread. Errors: ERR_NOT_FOUND. */
MUST_CHECK int denial_find(struct store_txn *t, struct bytes denial_id, struct bytes *ret_explain);

#endif
