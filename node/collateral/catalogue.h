/* catalogue: answers questions about a stock. */
#ifndef ENFILADE_NODE_CATALOGUE_H
#define ENFILADE_NODE_CATALOGUE_H

#include "common/collateral/stock.h"

#define CATALOGUE_PAGE_MAX 1024u /* labels in a message, as in proto/shape.c */

struct catalogue_answer {
    struct message message; /* views of the rest, and of the stock */
    uint8_t digest[HASH_LEN];
    struct msg_collateral_label labels[CATALOGUE_PAGE_MAX];
    struct msg_piece items[STOCK_BATCH_MAX];
};
/* To a CollateralListGet the next page; to a CollateralGet those that are here, up to a batch. */
void catalogue_answer(const struct stock *s, const struct message *question, struct catalogue_answer *ret);

#endif
