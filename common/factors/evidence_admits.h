/* evidence_admits: says whether a requester can have the evidence that a factor asks for. */
#ifndef ENFILADE_FACTORS_EVIDENCE_ADMITS_H
#define ENFILADE_FACTORS_EVIDENCE_ADMITS_H

#include "common/factors/requester_facts.h"

enum admitted evidence_admits(const void *terms, const struct requester_facts *facts); /* the factor's `admits` */
/* Returns whether the requester is described by a token from an issuer that this factor trusts. */
bool evidence_admits_issuer(const struct reference *want, const struct requester *who);

#endif
