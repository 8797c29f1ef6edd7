/* repair_slot: checks one slot of a RepairAsk against this node's documents, and translates it for tokend. */
#ifndef ENFILADE_NODE_REPAIR_REPAIR_SLOT_H
#define ENFILADE_NODE_REPAIR_REPAIR_SLOT_H

#include "common/admission/repair_route.h"
#include "node/base/node.h"

struct repair_slot { /* a zeroed one is empty */
    const struct msg_repair_ask *ask;
    const struct msg_repair_slot *asked;
    struct past_nodes *past;
    struct document *envelope, *policy, *roster, *status; /* references */
    struct repair_route route;
    const struct envelope_member *own; /* NULL at the successor, unless it reseals its own share */
    struct repair_record record;
    bool has_commitment; /* otherwise the successor computes it */

    struct err err;                  /* why the action was refused for this slot */
    bool is_done;                    /* tokend has answered, and `result` is set */
    struct msg_repair_result result; /* without code and text; it points into `memory` */
    struct arena memory;
};

/* Takes the current documents, and checks the route and this node's part in it. Set the first three members.
 * Errors: those of repair_route_make; ERR_DOCUMENTS (the envelope is not here), ERR_STALE (another node holds the slot
 * here), ERR_STAGE (this node has no part in this action), ERR_FORMAT. */
MUST_CHECK int repair_slot_check(struct repair_slot *s, const struct node *n, uint64_t now_ms, struct err *err);
/* Sends the action to tokend. For CHECK and AGREE, that is a query for the operator's consent. The errors are the
 * token's. */
MUST_CHECK int repair_slot_ask(const struct repair_slot *s, struct token *token, token_done done, void *arg);
/* Takes tokend's answer. ERR_TIME if the policy's waiting time has not passed since the consent. */
MUST_CHECK int repair_slot_take(struct repair_slot *s, const struct msg_token_repaired *answer, uint64_t now_ms,
                                struct err *err);
void repair_slot_done(struct repair_slot *s);

#endif
