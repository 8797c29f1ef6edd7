/* collateral_poll: fetches newer collateral from the configuration servers, if any policy needs collateral. */
#ifndef ENFILADE_NODE_COLLATERAL_COLLATERAL_POLL_H
#define ENFILADE_NODE_COLLATERAL_COLLATERAL_POLL_H

#include "node/base/leaf.h"
#include "node/collateral/collateral_batch.h"

struct collateral_poll;
MUST_CHECK int collateral_poll_new(struct collateral_batch_queue *to, uv_loop_t *loop,
                                   struct collateral_poll **ret);           /* ERR_NOMEM */
void collateral_poll_tick(struct collateral_poll *r, const struct leaf *l); /* once a second; l may be NULL */
void collateral_poll_stop(struct collateral_poll *r);                       /* after the last tick */
void collateral_poll_free(struct collateral_poll *r);                       /* after the loop has ended */

#endif
