/* restock: asks the configuration servers for newer collateral, while a policy may use any. */
#ifndef ENFILADE_NODE_RESTOCK_H
#define ENFILADE_NODE_RESTOCK_H

#include "node/base/leaf.h"
#include "node/collateral/delivery.h"

struct restock;
MUST_CHECK int restock_new(struct deliveries *to, uv_loop_t *loop, struct restock **ret); /* ERR_NOMEM */
void restock_tick(struct restock *r, const struct leaf *l); /* once a second; l may be NULL */
void restock_stop(struct restock *r);                       /* after the last tick */
void restock_free(struct restock *r);                       /* after the loop has ended */

#endif
