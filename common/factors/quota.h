/* quota: declares the terms of the factor that limits the number of grants. node/release/quota.c counts them. */
#ifndef ENFILADE_FACTORS_QUOTA_H
#define ENFILADE_FACTORS_QUOTA_H

#include "common/factors/factor.h"

#define QUOTA_COUNT_MAX 1000000u
#define QUOTA_WINDOW_MAX_S (UINT64_C(366) * 86400)

enum quota_per { QUOTA_PER_DEVICE, QUOTA_PER_SECRET, QUOTA_PER_POLICY }; /* these values are stored */

struct quota_terms {
    uint64_t count;     /* 1..QUOTA_COUNT_MAX grants */
    uint64_t window_ms; /* 1 s..QUOTA_WINDOW_MAX_S */
    enum quota_per per;
};
extern const struct factor_type quota_factor;

const struct quota_terms *quota_of(const struct factor *f); /* NULL if f is another kind of factor */
/* Checks that each quota is the only factor or is directly under the topmost all. Under any or at_least it would be
 * unclear whether a grant uses up the quota. Two quotas must not share a counter. Returns ERR_FORMAT. */
MUST_CHECK int quota_check_placement(struct reader *r, const struct factor *top);

#endif
