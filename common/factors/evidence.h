/* evidence: the factor that asks for evidence of one format; its terms are a struct reference. */
#ifndef ENFILADE_FACTORS_EVIDENCE_H
#define ENFILADE_FACTORS_EVIDENCE_H

#include "common/evidence/reference.h"
#include "common/factors/factor.h"

extern const struct factor_type evidence_factor;
const char *evidence_asked(const struct factor *f); /* the format; NULL: f is another factor */
/* Those that any leaf of the tree reads in evidence of this format, a bit each. */
struct registers evidence_registers(const struct factor *tree, const char *format);

#endif
