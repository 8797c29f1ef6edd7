/* evidence: verifies a piece of evidence or an item of collateral, in any format.
 *
 * Pure: no clock, no network, no files. Verified means that structure, signatures and chains hold.
 * Whether the claims are good enough, match.h says. */
#ifndef ENFILADE_EVIDENCE_EVIDENCE_H
#define ENFILADE_EVIDENCE_EVIDENCE_H

#include "common/evidence/device.h"
#include "common/evidence/explanation.h"
#include "common/evidence/format.h"

#define EVIDENCE_MAX (64u * 1024u) /* bytes of one Evidence on the wire */

enum { BANK_SHA256, BANK_SHA384, BANK_SHA512, BANK_COUNT };
struct registers { /* which ones a policy reads, where an attester can choose: a bit each */
    uint32_t bank[BANK_COUNT];
    bool boot_age; /* and the time since the machine was started */
};

extern const struct evidence_format *const evidence_formats[];  /* ends with NULL */
const struct evidence_format *evidence_find(struct bytes name); /* NULL when unknown */
void evidence_names(struct buf *out);                           /* of all formats, for people: "tpm2, snp" */
const struct evidence_verifier *evidence_verifier_of(const struct evidence_format *f);

/* The caller sets piece, now_ms and what else it has, and owes claims_done(&q->claims) whatever
 * comes of it. ERR_EVIDENCE, ERR_FORMAT, ERR_TOO_LONG, ERR_SIGNATURE, ERR_BIND: claims.failed has
 * the reason. ERR_NOMEM. */
MUST_CHECK int evidence_verify(const struct evidence_format *f, struct verification *q);
/* Was it made for this visit? ERR_BIND. */
MUST_CHECK int evidence_check_bind(const struct evidence_format *f, const struct claims *c, const uint8_t bind[64]);

/* Authenticates an item of collateral up to its vendor's root, and labels it. ERR_EXPIRED: it is
 * genuine but out of date at now_ms; *ret is written then too. ERR_EVIDENCE, ERR_FORMAT, ERR_NOMEM.
 */
MUST_CHECK int evidence_endorse(const struct piece *item, uint64_t now_ms, struct collateral_label *ret,
                                struct err *err);

#endif
