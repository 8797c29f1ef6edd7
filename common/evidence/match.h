/* match: are verified claims good enough? */
#ifndef ENFILADE_EVIDENCE_MATCH_H
#define ENFILADE_EVIDENCE_MATCH_H

#include "common/evidence/reference.h"

struct match_overrides { /* granted beside the policy; zeroed: none */
    bool enrolled, debug, no_collateral;
    uint64_t vmpl;
    const char *const *tcb; /* statuses */
    size_t tcb_count;
};

/* CHECK_NONE, or the first check that fails; words in both cases. want NULL: there is no policy,
 * and only what is grave counts. */
enum check match_claims(const struct evidence_format *f, const struct reference *want, const struct claims *c,
                        const struct match_overrides *overrides, struct explanation *ret);
/* The same without caveats and defaults: only the values that `want` names. */
enum check match_values(const struct reference *want, const struct claims *c, struct explanation *ret);
/* Is it met where a policy leaves its key out? Words when not. */
bool match_default(const struct claim_rule *rule, const struct claims *c, struct explanation *ret);

#endif
