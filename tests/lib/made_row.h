/* made_row: a grant together with the true row that its author would store beside it, for tests. */
#ifndef ENFILADE_TESTS_MADE_ROW_H
#define ENFILADE_TESTS_MADE_ROW_H

#include "common/documents/approval.h"
#include "common/documents/entry_row.h"

#define MADE_ROW_NETWORK "example.test"

struct made_row { /* it points into itself, so it cannot be copied */
    struct msg_entry entry;
    struct msg_salt row;
    struct msg_entry_details details; /* a test may change these two, and then calls made_row_pack */
    struct msg_key_input input;

    uint8_t salt[HASH_LEN], owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN], device_key[HASH_LEN];
    uint8_t secret[HASH_LEN], subject[HASH_LEN], link_hash[HASH_LEN], walk_id[WALK_ID_LEN];
    struct approval approval;
    struct msg_approver approver;
    struct buf link_body, packed_details, packed_input, note;
};

/* Workload web-1 has used the key of shop/db, with alice's approval. The input has a chain of this length, which sets
 * the size of the row. The same arguments give the same bytes. */
void made_row_new(struct made_row *r, uint64_t index, uint64_t time_ms, size_t chain_len);
void made_row_pack(struct made_row *r);
void made_row_done(struct made_row *r); /* a zeroed one is fine */

#endif
