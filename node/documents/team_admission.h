/* team_admission: the rules for what writers, revoked members, former owners and new owners sign.
 *
 * Nodes hold different versions at any moment, and must still end with the same ones. So a replica is refused only if
 * it would do harm at this node now. Call these functions on the loop, with verified documents. */
#ifndef ENFILADE_NODE_DOCUMENTS_TEAM_ADMISSION_H
#define ENFILADE_NODE_DOCUMENTS_TEAM_ADMISSION_H

#include "node/base/node.h"

/* For an envelope that is not stored yet. ERR_POLICY, ERR_REVOKED, ERR_DOCUMENTS, ERR_STORAGE. */
MUST_CHECK int team_admission_check_envelope(const struct node *n, struct store_txn *t, const struct document *envelope,
                                             bool is_replica, struct err *err);
/* For a record that would replace `previous`, which may be NULL. ERR_REVOKED (the signer is revoked, or the name has
 * another owner), ERR_POLICY, ERR_THRESHOLD, ERR_DOCUMENTS, ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int team_admission_check_record(const struct node *n, struct store_txn *t, const struct document *previous,
                                           const struct document *record, bool is_replica, struct err *err);

#endif
