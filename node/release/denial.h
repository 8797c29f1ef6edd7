/* denial: every refusal gets an id, an entry in the ledger and, on this node only, a record that explains it.
 *
 * The workload learns a coarse code and the id. Expected and actual per factor stay in STORE_DENIALS for denial_days.
 * Above DENIALS_PER_SOURCE a minute the refusals of one address (IPv6: one /64) are counted together: one entry with a
 * count, no record, no id. Records are bounded too: the oldest goes when there are DENIALS_MAX. An id begins with the
 * time (48 bits of ms), so that the oldest come first in the table.
 *
 * Guests have smaller shares, one of them for all together, and their records never displace another. */
#ifndef ENFILADE_NODE_DENIAL_H
#define ENFILADE_NODE_DENIAL_H

#include "common/admission/appraise.h"
#include "common/documents/approval_check.h"
#include "node/base/node.h"

#define DENIAL_ID_LEN 16
#define DENIALS_PER_SOURCE 60u /* a minute */
#define DENIALS_PER_GUEST_SOURCE 20u
#define DENIALS_OF_GUESTS 60u
#define DENIAL_SOURCES_MAX 1024u
#define DENIALS_MAX 100000u /* records */

struct denial_facts {
    const struct err *why;                   /* code and words */
    const uint8_t *address;                  /* [16] */
    const char *address_text, *device;       /* device: its id, or "" */
    uint64_t stage, slot;                    /* 0: not known yet */
    const uint8_t *walk_id;                  /* [WALK_ID_LEN] or NULL */
    const uint8_t *policy_hash;              /* [HASH_LEN] or NULL */
    const struct appraise_verdict *verdict;  /* or NULL */
    const struct approval *refusal;          /* or NULL */
    const struct msg_entry_details *details; /* or NULL */
    bool is_guest;
};

struct denials;
MUST_CHECK int denials_new(struct node *n, struct denials **ret);
void denials_free(struct denials *d);
/* Called on the loop about once a minute: writes the counted ones, deletes old records. */
void denials_tick(struct denials *d);
/* Writes entry and record; done once they are durable, or at once (id_len 0) when they are only counted. When log or
 * token is the very thing that failed the refusal does not wait for them. facts are copied. */
typedef void (*denial_done)(void *arg, struct bytes denial_id);
void denial_write(struct denials *d, const struct denial_facts *f, denial_done done, void *arg);
/* The same for an approval request that is refused or expires outside a visit. This is an approval_denied_callback, and
 * arg is the struct denials. */
void denial_of_request(void *arg, const struct msg_request *request, const struct approval_context *c,
                       const struct document *policy, const struct approval *no, const struct err *why);
/* Reads a record back, on the store thread's transaction. ERR_NOT_FOUND. */
MUST_CHECK int denial_find(struct store_txn *t, struct bytes denial_id, struct bytes *ret_explain);

#endif
