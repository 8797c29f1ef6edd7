/* collateral_reply: answers questions about a stock. */
#ifndef ENFILADE_NODE_COLLATERAL_COLLATERAL_REPLY_H
#define ENFILADE_NODE_COLLATERAL_COLLATERAL_REPLY_H

#include "common/collateral/collateral_set.h"

#define COLLATERAL_REPLY_LABELS_MAX 1024u /* labels in a message, as in proto/shape.c */

struct collateral_reply {
    struct message message; /* views of the rest, and of the stock */
    uint8_t digest[HASH_LEN];
    struct msg_collateral_label labels[COLLATERAL_REPLY_LABELS_MAX];
    struct msg_piece items[COLLATERAL_BATCH_MAX];
};
/* To a CollateralListGet the next page; to a CollateralGet those that are here, up to a batch. */
void collateral_reply(const struct collateral_set *s, const struct message *question, struct collateral_reply *ret);

#endif
