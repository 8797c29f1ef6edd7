/* tolerance: computes how many nodes may fail, in the worst case, before a secret can no longer be opened. It does no
 * I/O. */
#ifndef ENFILADE_COMMON_ADMISSION_TOLERANCE_H
#define ENFILADE_COMMON_ADMISSION_TOLERANCE_H

#include "common/admission/chain.h"

/* The tightest of the limits that were added so far. Zero it before adding the first. */
struct tolerance {
    int margin;    /* further failures that are tolerated, as in the health report; negative: nodes that are missing */
    char why[320]; /* describes the limit; empty if there is none yet */
};

enum audit_level tolerance_audit_level(const struct document *policy); /* the strongest of its stages */
/* Adds the limit that the quorum of this level sets, for a log with this many mirrors of which `reachable` answer. */
void tolerance_add_mirrors(struct tolerance *tolerance, enum audit_level level, size_t mirrors, size_t reachable);
/* Adds the best case for secrets that will be sealed under this policy. */
void tolerance_add_policy(struct tolerance *tolerance, const struct document *policy, const struct document *roster);
/* Returns the failures that a stage tolerates. Of its available members, `unverified` have a rebuilt share that no walk
 * has confirmed. Such a share may keep a stage open, but is never counted as a spare. */
int tolerance_of_stage(unsigned need, int available, int unverified);
#define TOLERANCE_UNVERIFIED ", but no walk has verified a rebuilt share yet"
/* Adds the limits that the distinct regions, operators and vendors of a stage set. They matter once a member has
 * another of these than when the secret was sealed. `nodes` are its available members, at most SLOT_MAX. */
void tolerance_add_diversity(struct tolerance *tolerance, const struct policy_template *t, size_t stage, unsigned need,
                             const struct roster_node *const *nodes, size_t count);
/* Adds the limit of w->envelope, given which of its members are available. If w->policy or w->roster is NULL, the
 * members are taken to be diverse enough. */
void tolerance_add_envelope(struct tolerance *tolerance, const struct chain_world *w,
                            bool (*is_available)(const void *arg, const char *node), const void *arg);

#endif
