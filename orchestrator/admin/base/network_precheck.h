/* network_precheck: checks before signing that a well-formed root or roster would work.
 *
 * Nodes do not run these checks, so a document that is already signed stays valid. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_NETWORK_PRECHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_NETWORK_PRECHECK_H

#include "common/documents/document.h"

/* Checks that a roster's addresses can be dialled, and that a root's device CAs can issue certificates for as long
 * as the root is valid, or today if it has no end. Other documents pass. ERR_CONFIG: the message names the field, the
 * problem and the remedy. */
MUST_CHECK int network_precheck(const struct document *d, uint64_t now_ms, struct err *err);
/* The same for an unsigned text. Also returns the errors of document_parse. */
MUST_CHECK int network_precheck_text(struct bytes text, uint64_t now_ms, struct err *err);

#endif
