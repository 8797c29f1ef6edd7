/* guest_evidence: reads the JSON in which a Confidential Containers guest returns its TDX or SEV-SNP evidence. */
#ifndef ENFILADE_ORCHESTRATOR_JWT_GUEST_EVIDENCE_H
#define ENFILADE_ORCHESTRATOR_JWT_GUEST_EVIDENCE_H

#include "common/evidence/verification.h"

/* Returns a piece of the format tdx or snp, whose data q owns. It verifies nothing. Errors, in q->err: ERR_FORMAT,
 * ERR_NOMEM. */
MUST_CHECK int guest_evidence_read(struct verification *q, struct bytes text, struct piece *ret);

#endif
