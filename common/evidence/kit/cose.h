/* cose: parses a COSE_Sign1 (RFC 9052 §4) into the arguments for key_verify. */
#ifndef ENFILADE_EVIDENCE_COSE_H
#define ENFILADE_EVIDENCE_COSE_H

#include "common/evidence/kit/item.h"

#define COSE_SIGN1_TAG 18

struct cose {
    bool is_tagged, has_unprotected;
    const char *alg; /* of the protected header: ES256, ES384 or ES512 */
    struct bytes protected, payload, signature;
    struct bytes signed_bytes; /* its Sig_structure */
};

MUST_CHECK int cose_parse(struct verification *q, struct bytes data, struct cose *ret);

#endif
