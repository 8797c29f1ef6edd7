/* evidence: the factor that asks for evidence of one format; its terms are a struct reference. */
#ifndef ENFILADE_FACTORS_EVIDENCE_H
#define ENFILADE_FACTORS_EVIDENCE_H

#include "common/evidence/reference.h"
#include "common/factors/factor.h"

extern const struct factor_type evidence_factor;
const char *evidence_asked(const struct factor *f);                /* the format; NULL: f is another factor */
const struct evidence_format *evidence_of(const struct factor *f); /* NULL too when nothing meets it */
bool evidence_allows_guests(const struct factor *leaf);            /* a workload that nobody enrolled can meet it */
bool evidence_needs_collateral(const struct factor *leaf);
bool evidence_uses_item(const struct factor *leaf, const char *item_name);

/* ---- evidence_tree.c: of all leaves of a tree */

bool evidence_is_asked(const struct factor *tree, const struct evidence_format *f);
MUST_CHECK int evidence_anchors(const struct factor *tree, const struct evidence_format *f,
                                struct anchors *to); /* adds them; ERR_FULL */
struct registers evidence_registers(const struct factor *tree, const char *format);
/* An accessory stands only where a TEE is needed too; the anchors fit. ERR_FORMAT. */
MUST_CHECK int evidence_check_placement(struct reader *r, const struct factor *top);
/* Before it is signed: every format is known, every key is one and no test key. ERR_CONFIG. */
MUST_CHECK int evidence_check_usable(const struct factor *tree, struct err *err);

#endif
