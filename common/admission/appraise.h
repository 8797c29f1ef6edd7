/* appraise: do these facts meet the policy's factors?
 *
 * Pure: everything is passed in. Every leaf of the factor tree is judged, also after the first failure, so that the
 * operator sees all of them; the verdict's code is that of the first leaf, in the policy's order, that made it fail. */
#ifndef ENFILADE_ADMISSION_APPRAISE_H
#define ENFILADE_ADMISSION_APPRAISE_H

#include "common/documents/document.h"
#include "common/evidence/evidence.h"

#define APPRAISE_LEAVES_MAX FACTOR_LEAVES_MAX
#define APPRAISE_NAME_MAX 80
#define APPRAISE_EVIDENCE_MAX 8

struct appraise_leaf {
    char name[APPRAISE_NAME_MAX]; /* "evidence:tpm2", "device", "network", "time", "quota" */
    bool met;
    int code;                                                          /* 0 when met */
    char expected[EXPLANATION_TEXT_MAX], actual[EXPLANATION_TEXT_MAX]; /* words for the operator */
};

struct appraise_verdict {
    int code; /* 0: released as far as the factors go */
    struct appraise_leaf leaf[APPRAISE_LEAVES_MAX];
    size_t count;
};

/* ERR_FULL when the tree has more leaves than APPRAISE_LEAVES_MAX (documents refuse such a policy too). */
MUST_CHECK int appraise(const struct factor *tree, const struct appraise_facts *facts, struct appraise_verdict *ret);
/* Evaluates the tree before any evidence is verified, as if the caller had the best evidence and all approvals. A tree
 * has no negation, so a caller that fails here fails with any evidence. The verdict omits the factors that were assumed
 * to be met, and its code 0 means only that the evidence is worth verifying. */
MUST_CHECK int appraise_before_evidence(const struct factor *tree, const struct appraise_facts *facts,
                                        struct appraise_verdict *ret);
/* The names of the leaves, in the policy's order: what a Challenge asks. */
MUST_CHECK int appraise_names(const struct factor *tree, char (*ret_names)[APPRAISE_NAME_MAX], size_t max,
                              size_t *ret_count);

#endif
