/* admission: says whether a policy lets a requester open a secret: no, perhaps or yes.
 *
 * Everything that tells people, or tokend, who can open a secret asks this function. It needs no request; `appraise`
 * decides real ones. "No" is certain, unless the requester gets a token or evidence that would make it another reader.
 * "Perhaps" means that it depends on an address, a time, a voucher or a measurement that is not known here. "Yes"
 * assumes that the approvers agree and that no quota is used up. Halts, expiry and failed nodes stop all requesters
 * alike, and are the subject of rules.h and impact.h. */
#ifndef ENFILADE_ADMISSION_ADMISSION_H
#define ENFILADE_ADMISSION_ADMISSION_H

#include "common/documents/document.h"
#include "common/factors/requester.h"

/* Only the policy is required. What is left out stands in nobody's way. All pointers are borrowed. */
struct admission_question {
    const struct policy *policy;
    const struct envelope *envelope;        /* a stored version, which has a name, templates and pins */
    const char *secret_name;                /* used only without an envelope */
    const struct policy_template *template; /* only this one of the policy's templates */

    const struct document *root, *status;
    const struct note_key *revoking; /* keys that count as revoked too */
    size_t revoking_count;

    bool assumes_conditions; /* see struct requester_facts */
    requester_filter filter; /* for questions such as "can it pass without evidence?" */
    const void *filter_arg;
};

/* With ADMITTED_NO, `why` has the first obstacle that was met, such as revoked approvers, or else the code 0.
 * ERR_REVOKED means that the requester itself is revoked. It may be NULL. */
enum admitted admission_of(const struct admission_question *q, const struct requester *who, struct err *why);
/* The same for the factors of one stage alone. */
enum admitted admission_of_stage(const struct admission_question *q, const struct policy_stage *stage,
                                 const struct requester *who, struct err *why);
/* Returns whether admission_of does not refuse this row of the inventory. */
bool admission_may_open(const struct admission_question *q, const struct device *d);
/* Is this row admitted, but only together with a signed token? */
bool admission_needs_token(const struct admission_question *q, const struct device *d);
bool admission_is_no_token(const struct factor *leaf, const void *); /* a requester_filter */

struct approvals_terms;
/* Counts the people of the factor's set who could approve this requester. */
unsigned admission_count_approvers(const struct admission_question *q, const struct approvals_terms *t,
                                   const struct requester *who);

#endif
