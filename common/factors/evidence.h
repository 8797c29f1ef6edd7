/* evidence: declares the factor that requires evidence of one format. Its terms are a struct reference. */
#ifndef ENFILADE_FACTORS_EVIDENCE_H
#define ENFILADE_FACTORS_EVIDENCE_H

#include "common/evidence/reference.h"
#include "common/factors/factor.h"

extern const struct factor_type evidence_factor;

/* Returns the name of the format, or NULL if f is another kind of factor. */
const char *evidence_asked(const struct factor *f);
/* Returns the format, or NULL if f is another kind of factor or its format is unknown. */
const struct evidence_format *evidence_of(const struct factor *f);
/* Returns whether the leaf asks for evidence that a workload without an enrolled device can have. */
bool evidence_allows_guests(const struct factor *leaf);

/* Returns whether a node needs a vendor's collateral or an issuer's keys to accept evidence for the leaf. */
bool evidence_needs_collateral(const struct factor *leaf);
/* Returns whether the item of collateral with this name is used to verify the leaf's evidence. */
bool evidence_uses_item(const struct factor *leaf, const char *item_name);

struct builds_used;
/* Adds the build statements and signatures by which the evidence meets the leaves of facts->tree. */
void evidence_list_builds(const struct appraise_facts *facts, struct builds_used *to);

/* ---- evidence_tree.c: queries over all leaves of a tree */

/* Calls `visit` for each leaf with the key `builds` or `pcr11_keys`. */
void evidence_each_with_builds(const struct factor *tree, void (*visit)(void *arg, const struct reference *want),
                               void *arg);
/* Returns whether any leaf has the key `pcr11_keys`. */
bool evidence_asks_pcr_signature(const struct factor *tree);
bool evidence_is_asked(const struct factor *tree, const struct evidence_format *f);
/* Adds the keys and roots that the tree trusts for this format to `to`. Errors: ERR_FULL. */
MUST_CHECK int evidence_anchors(const struct factor *tree, const struct evidence_format *f, struct anchors *to);
/* Returns all registers that the tree's leaves of this format refer to. */
struct registers evidence_registers(const struct factor *tree, const char *format);

/* Checks that accessory evidence is required only together with a TEE's, and that the anchors are within their limit.
 * Returns ERR_FORMAT. */
MUST_CHECK int evidence_check_placement(struct reader *r, const struct factor *top);
/* Checks a policy before signing: every format must be known, and every key must be valid and not a published test key.
 * Returns ERR_CONFIG. */
MUST_CHECK int evidence_check_usable(const struct factor *tree, struct err *err);

#endif
