/* list_write: writes the file of common/walk/tpm_list.h for the documents in force. */
#ifndef ENFILADE_NODE_TPM_LIST_LIST_WRITE_H
#define ENFILADE_NODE_TPM_LIST_LIST_WRITE_H

#include "common/documents/shelf.h"

/* The shelf comes from list_state_build. The list has a row for each policy that the status names and does not halt at
 * this node, unless it has expired. It omits revoked workloads, and those without an attestation key. ERR_NOMEM,
 * ERR_DOCUMENTS. */
MUST_CHECK int list_write(const struct shelf *s, const char *node, uint64_t now_ms, struct buf *out, struct err *err);

#endif
