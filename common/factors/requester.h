/* requester: says whether somebody who may ask for a secret can meet a tree of factors.
 *
 * Each factor answers through `admits` in its own file. Whole policies are the subject of
 * common/admission/admission.h, which most code should use. */
#ifndef ENFILADE_FACTORS_REQUESTER_H
#define ENFILADE_FACTORS_REQUESTER_H

#include "common/factors/requester_facts.h"

/* Says whether the requester can meet all of these trees, which are the stages of one walk.
 *
 * Anybody could obtain a token, so a requester is not admitted by an alternative that asks for nothing of its own. If
 * an alternative asks for its name or its evidence, and also for other evidence, the answer is "perhaps". */
enum admitted requester_meets(const struct factor *const *trees, size_t count, const struct requester_facts *facts);
/* Returns false if the enrolled workload with this id can never meet the tree, whatever evidence it has. */
bool requester_may_meet(const struct factor *tree, const char *id);

#endif
