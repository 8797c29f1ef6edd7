/* tolerance: says whether enough members of a version serve, how many more node failures it tolerates in the worst
 * case, and which of its shares must move. It does no I/O. Commands and the nodes' metric all get that from here.
 *
 * A node that fails is lost both as a member and as a mirror. A member that is left with too few mirrors is lost too,
 * so one failure can cost a stage several members. Only the mirrors in impact_node.cosigners count, which is how a
 * missing link enters the result. An unverified share may keep a stage open, but is never a spare. If there are too
 * many combinations to try, as with dozens of nodes and several missing links, the result is the largest number that
 * was proved. */
#ifndef ENFILADE_COMMON_ADMISSION_TOLERANCE_H
#define ENFILADE_COMMON_ADMISSION_TOLERANCE_H

#include "common/admission/chain.h"
#include "common/admission/impact_state.h"

/* The tightest of the limits that were added so far. Zero it before adding the first. */
struct tolerance {
    int margin;    /* further failures that are tolerated, as in the health report; negative: nodes that are missing */
    char why[320]; /* describes the limit; empty if there is none yet */
    bool is_limited_by_mirrors;
};

struct tolerance_question {          /* all borrowed */
    struct impact_state network;     /* its status may be NULL */
    const struct document *policy;   /* NULL if it is not known; any `need` members then suffice */
    const struct document *envelope; /* an effective one */
    bool ignores_mirrors;
    /* NULL, or for each of envelope.stages the members that the caller has found unusable for another reason */
    const uint16_t *excluded;
};

struct tolerance_members {              /* for each of envelope.stages, a bit for each member */
    uint16_t lost[STAGES_ALL_MAX];      /* it does not count now, for whatever reason */
    uint16_t must_move[STAGES_ALL_MAX]; /* it never counts again: its node has left, is revoked or lacks the seal key */
};

/* Returns the limit of the template that tolerates the most. `ret_members` may be NULL. */
struct tolerance tolerance_of_envelope(const struct tolerance_question *q, struct tolerance_members *ret_members);

/* The two parts of a template's limit, for a caller that reports on its stages. The second lowers the least of the
 * stages' limits if `distinct` or `apart` forbids members of different stages to serve together. */
struct tolerance tolerance_of_stage(const struct tolerance_question *q, const struct envelope_sharing *sharing,
                                    size_t stage);
void tolerance_add_between_stages(struct tolerance *least, const struct tolerance_question *q,
                                  const struct envelope_sharing *sharing);

void tolerance_add(struct tolerance *least, const struct tolerance *limit);
enum audit_level tolerance_audit_level(const struct document *policy); /* the strongest of its stages */
/* Adds the limit that the quorum of this level sets, for a log with this many mirrors of which `reachable` answer. */
void tolerance_add_mirrors(struct tolerance *least, enum audit_level level, size_t mirrors, size_t reachable);

#endif
