/* pcr_changes: says what the PCR values that a stage gains or loses mean to a signer. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PCR_CHANGES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PCR_CHANGES_H

#include "common/documents/document.h"

/* The trees are the factors of one stage. `was` is NULL if the stage is new. */
void pcr_changes_describe(const struct factor *was, const struct factor *now,
                          void (*say)(void *arg, const char *sentence), void *arg);
/* Does a stage of `now` accept a new value for a PCR of some workload? */
bool pcr_changes_has_new_values(const struct policy *was, const struct policy *now);

#endif
