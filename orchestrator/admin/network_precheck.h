/* network_precheck: would a document work that is well-formed? Asked before it is signed; what is signed already is
 * left in peace.
 */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_PRECHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_PRECHECK_H

#include "common/documents/document.h"

/* A roster's addresses can be called; a root's device CAs can certify devices for as long as the root is
 * valid; other documents pass. ERR_CONFIG: text names the field, what is wrong
 * with it, and the remedy. */
MUST_CHECK int network_precheck(const struct document *d, uint64_t now_ms, struct err *err);
/* The same for a text. Also document_parse's errors. */
MUST_CHECK int network_precheck_text(struct bytes text, uint64_t now_ms, struct err *err);

#endif
