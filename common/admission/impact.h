/* impact: works out which secrets a change of documents would make unopenable, and which quorums it would break.
 *
 * It does no I/O. The caller passes in the documents before and after the change, and which nodes are serving. A secret
 * counts as open if chain_choose finds a chain for it, so the result agrees with what workloads and nodes decide.
 * Factors are not evaluated. Halts and expiry dates are ignored, because they would hide the secrets that stay closed
 * after the halt is lifted or the document is renewed. */
#ifndef ENFILADE_ADMISSION_IMPACT_H
#define ENFILADE_ADMISSION_IMPACT_H

#include "common/admission/impact_state.h"

/* Returns the number of mirrors that a node needs if the change leaves it with too few, and otherwise 0. `node` is an
 * index in after->roster, and only a serving node counts. `audit_levels` is the set of levels to check
 * (audit_levels.h). after->nodes must not be NULL. */
unsigned impact_broken_quorum(const struct impact_state *before, const struct impact_state *after, size_t node,
                              unsigned audit_levels);

/* Returns 0 if the envelope can be opened while this version of its policy is current. An unknown policy (NULL) is
 * assumed to open it. Errors: those of chain_choose, with the reason. ERR_NOMEM and ERR_FULL mean that the question
 * could not be answered. */
MUST_CHECK int impact_opens(const struct impact_state *s, const struct document *policy,
                            const struct document *envelope, struct err *err);
/* The same, after applying the envelope's repair records for this state. */
MUST_CHECK int impact_opens_repaired(const struct impact_state *s, const struct document *policy,
                                     const struct document *envelope, struct err *err);

/* Returns how many more members an effective envelope can lose, or a negative number if members are missing. Mirrors
 * are ignored. `policy` may be NULL. */
int impact_margin(const struct impact_state *s, const struct document *policy, const struct document *envelope);

enum impact_effect {
    IMPACT_NONE,       /* it still opens, or it did not open before */
    IMPACT_UNVERIFIED, /* a member leaves while another share of its stage is unverified, so it may be closed */
    IMPACT_OUTAGE,     /* closed until more nodes serve */
    IMPACT_CLOSED,     /* closed even if every node serves */
};
struct impact_policies {
    const struct document *before, *after; /* the versions of the envelope's policy; NULL: not known */
};

/* Returns what the change does to one secret. ret_why is set unless the effect is IMPACT_NONE. If the effect cannot be
 * determined, the secret counts as closed. The envelope's repair records are applied again for each state. */
enum impact_effect impact_on_secret(const struct impact_state *before, const struct impact_state *after,
                                    struct impact_policies policies, const struct document *envelope,
                                    struct err *ret_why);

#endif
