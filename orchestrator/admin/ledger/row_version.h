/* row_version: what some of the nodes that hold an entry's row say about it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_ROW_VERSION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_ROW_VERSION_H

#include "common/base/bytes.h"
#include "proto/salts_get.h"

#define ROW_VERSIONS_MAX 20u       /* more than the nodes that keep a row */
#define ROW_DESCRIPTION_MAX 65536u /* more than the longest details with every byte escaped */

struct row_version {
    struct bytes details;              /* an EntryDetails that matches the entry */
    char holders[HOLDERS_MAX_LEN + 1]; /* the nodes that have sent it, separated by commas */
};

/* Appends the holders and what they say, as printable ASCII. */
void row_version_describe(const struct row_version *v, struct buf *out);

#endif
