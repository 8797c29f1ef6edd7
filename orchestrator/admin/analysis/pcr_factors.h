/* pcr_factors: finds the factors that pin PCRs in a stage's JSON tree, for the code that edits a draft. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PCR_FACTORS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PCR_FACTORS_H

#include "common/factors/factor.h"
#include <jansson.h>

#define PCR_COUNT 24u
#define PCR_KEY_MAX 32 /* such as "pcrs_sha384.11" */
#define PCR_BIT(index) (UINT32_C(1) << (index))
/* The head of a `for` loop in which the iterator i visits the members of a JSON object. */
#define EACH_MEMBER(i, object)                                                                                         \
    void *(i) = json_object_iter(object);                                                                              \
    (i) != NULL;                                                                                                       \
    (i) = json_object_iter_next(object, i)

struct pcr_factor { /* it borrows from the stage */
    json_t *factor, *evidence;
    json_t *parent, *grandparent; /* the factors around it, or NULL */
    json_t *names;                /* the patterns of the nearest device_name that is required with it, or NULL */
};

struct pcr_factors {
    struct pcr_factor at[FACTOR_LEAVES_MAX];
    size_t count;
};

/* Returns a new list of the stages of all templates, or NULL if memory runs out. `policy` may be NULL. */
json_t *pcr_factors_stages(json_t *policy);
/* Lists the evidence factors of format tpm2. `stage` may be NULL. */
void pcr_factors_list(json_t *stage, struct pcr_factors *ret);
bool pcr_factors_is_for(const struct pcr_factor *f, const char *workload);
uint32_t pcr_factors_listed(json_t *evidence);  /* a bit for each PCR of the SHA-256 bank */
uint32_t pcr_factors_bits(json_t *values);      /* the same for values like {"pcrs.7": HEX} */
json_t *pcr_factors_fewest(const json_t *list); /* the `evidence` object that lists the fewest PCRs, or NULL */
/* Returns a bit for each PCR that both `evidence` objects list, and for which `now` has a value that `was` lacks. */
uint32_t pcr_factors_changed(json_t *was, json_t *now);

/* Returns the values in a request's `evidence`, like {"pcrs.7": HEX}. Without memory, some may be missing. */
json_t *pcr_factors_enrolled(struct bytes evidence);
/* The same for an `evidence` object. A PCR with several values gets their list. */
json_t *pcr_factors_values(const json_t *evidence);
/* Adds the value to `values` and returns true if this row of a refusal is from the quote of an enrolled TPM. */
bool pcr_factors_read_quoted(struct bytes name, struct bytes actual, json_t *values);

/* An `any` has at most 16 children, so a stage's longer list is written as an `any` of several. These functions convert
 * between the two forms, and leave any other stage as it is. They return false if memory runs out. */
bool pcr_factors_split_list(json_t *stage);
bool pcr_factors_join_lists(json_t *stage);

#endif
