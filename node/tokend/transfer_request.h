/* transfer_request: validates one action of a repair (node/token/repair.h) without using the token, files or the clock.
 */
#ifndef ENFILADE_NODE_TOKEND_TRANSFER_REQUEST_H
#define ENFILADE_NODE_TOKEND_TRANSFER_REQUEST_H

#include "common/walk/repair_context.h"
#include "node/token/repair.h"
#include "node/tokend/request.h"

struct party {
    uint64_t slot;
    struct bytes node;
    const uint8_t *seal; /* [EC_POINT_LEN], on the curve */
    struct bytes mlkem;  /* empty, or the key that the fingerprint covers */
    uint8_t fingerprint[PARTY_FINGERPRINT_LEN];
};

struct transfer {                           /* points into the request */
    const struct msg_token_repair *request; /* the fields that the action uses have the right lengths and counts */
    enum token_action action;
    struct share_fields share; /* of the repaired slot, in this token's profile */
    struct party successor, helpers[SLOT_MAX];
    size_t helper_count;
    size_t own; /* this node's index in helpers; 0 in ACCEPT, and helper_count if another member sends a query */
    bool is_hybrid;
    uint8_t repair[HASH_LEN]; /* context_repair */
};

/* Errors: ERR_FORMAT; ERR_STAGE if the parties do not fit the action, or this node is not the one that must perform it.
 */
MUST_CHECK int transfer_request_check(const struct msg_token_repair *m, const struct request_self *self,
                                      struct transfer *ret, struct err *err);

#endif
