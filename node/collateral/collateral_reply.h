/* collateral_reply: answers a request to list or fetch this node's collateral. */
#ifndef ENFILADE_NODE_COLLATERAL_COLLATERAL_REPLY_H
#define ENFILADE_NODE_COLLATERAL_COLLATERAL_REPLY_H

#include "node/base/node.h"

#define COLLATERAL_REPLY_LABELS_MAX 1024u /* labels in a message, as in proto/shape.c */

struct collateral_reply {
    struct message message; /* points into this struct and into the collateral set */
    uint8_t digest[HASH_LEN];
    struct msg_collateral_label labels[COLLATERAL_REPLY_LABELS_MAX];
    struct msg_piece items[COLLATERAL_BATCH_MAX];
};
/* Answers a CollateralListGet with the next page of labels. Answers a CollateralGet with the requested items that
 * this node has, up to one batch. */
void collateral_reply(const struct collateral_set *s, const struct message *question, struct collateral_reply *ret);
/* The same for an operator, who can also ask for the samples of collateral_missing.h. */
void collateral_reply_with_missing(struct node *n, const struct message *question, struct collateral_reply *ret);
/* Takes over the samples of a visit that has ended. */
void collateral_reply_note(struct node *n, struct collateral_notes *notes, const uint8_t address[16], bool is_guest);

#endif
