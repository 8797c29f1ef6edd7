/* export_data: prints the signed documents, envelopes and collateral in a node's store, for `enfilade node backup`. */
#ifndef ENFILADE_NODE_OPERATOR_EXPORT_DATA_H
#define ENFILADE_NODE_OPERATOR_EXPORT_DATA_H

#include "node/base/config.h"

/* Writes the rows of common/documents/data_export.h to stdout. The node may be running. ERR_STORAGE, ERR_IO,
 * ERR_NOMEM. */
MUST_CHECK int export_data(const struct node_config *config, struct err *err);

#endif
