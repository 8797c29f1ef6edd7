/* former_shares: lists the shares of a secret that nodes have kept, although they are no longer its members. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_FORMER_SHARES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_FORMER_SHARES_H

#include "common/documents/past_nodes.h"
#include "orchestrator/admin/analysis/access.h"

/* Initialises ret_shares with an array of struct access_former_share, which borrows from the effective envelope. It
 * consults `past` only for nodes that the roster lacks. Call buf_done in any case. Errors: ERR_NOMEM. */
MUST_CHECK int former_shares_find(const struct document *envelope, const struct document *roster,
                                  struct past_nodes *past, struct buf *ret_shares, struct err *err);

#endif
