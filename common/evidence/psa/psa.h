/* psa: reads the claims that a PSA token (RFC 9783) shares with the platform token of Arm CCA. */
#ifndef ENFILADE_EVIDENCE_PSA_H
#define ENFILADE_EVIDENCE_PSA_H

#include "common/evidence/format.h"
#include "common/evidence/kit/cose.h"
#include "common/evidence/kit/key.h"

struct psa_labels {
    int64_t profile, nonce, instance, implementation, lifecycle, software;
};
extern const struct psa_labels psa_labels;

bool psa_is_hash(struct bytes data); /* 32, 48 or 64 bytes */
/* Checks the shared claims, and writes those that PSA_RULES read. Software components may be absent. */
MUST_CHECK int psa_read(struct verification *q, const struct item *token, const struct psa_labels *labels);
/* Checks the signature and the lifecycle state. */
MUST_CHECK int psa_authenticate(struct verification *q, const struct cose *c);

/* clang-format off */
#define PSA_RULES(software_flags) \
    RULE("keys", KEYS, "signer", RULE_REQUIRED | RULE_SUGGESTED, .check = CHECK_TRUST), \
    RULE("implementation_id", HEX, "implementation_id", RULE_SUGGESTED, .len = 32), \
    RULE("instance_id", HEX, "instance_id", 0, .len = 33), \
    RULE("software", HEX, "software", RULE_SUGGESTED | (software_flags)), \
    RULE("software_signers", HEX, "software_signers", (software_flags))
/* clang-format on */

#endif
