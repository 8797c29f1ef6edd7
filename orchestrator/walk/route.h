/* route: whom the next walk leaves out, when one failed over something that two stages blame on each other. Pure.
 *
 * Most lies show at once, and the plan asks an alternate. Two do not. A chain tag can only be
 * checked by using it: when an answer does not open, its member lied, or one of those whose tags went
 * into its key. And a link may be dated so that this host accepts it and a later node does not.
 * Each such *dispute* is a set of members of which at least one is faulty; nobody can tell which.
 *
 * When a stage fails, the route looks for members to leave out: one of each dispute and all that
 * failed by themselves, but so few that every stage keeps `need`. The faulty ones are such a choice,
 * as long as the chain bears them, and each failed walk rules out the choice that it tried. So a
 * way is found if there is one, within ROUTE_WALKS_MAX walks. Each is a new session, since grants
 * are bound to the links before them, and costs quota like any walk.
 *
 * Stages and members count from 0, members as in the plan. */
#ifndef ENFILADE_ORCHESTRATOR_ROUTE_H
#define ENFILADE_ORCHESTRATOR_ROUTE_H

#include "orchestrator/walk/plan.h"

#define ROUTE_WALKS_MAX 32u

struct route_set {
    uint16_t members[STAGE_MAX]; /* a bit each */
};

struct route { /* zero, then route_add for each stage */
    unsigned stage_count, need[STAGE_MAX], count[STAGE_MAX];
    unsigned rank[STAGE_MAX][SLOT_MAX];                      /* for the plan: grows with each disappointment */
    struct route_set left_out, used, oddly_dated, disputing; /* of the walk under way */
    struct route_set failed;                                 /* in stages that failed, and in no dispute there */
    struct route_set disputes[ROUTE_WALKS_MAX * SLOT_MAX];
    unsigned dispute_count, disputes_before; /* before: of the earlier walks */
    unsigned failed_walks;
};

enum route_matter {
    ROUTE_TAGS,  /* its answer does not open */
    ROUTE_LINKS, /* it refuses the links */
};

void route_add(struct route *r, unsigned need, unsigned count);
bool route_has(const struct route_set *s, unsigned stage, unsigned member);
/* plan_init, with what is known. */
void route_plan(const struct route *r, unsigned stage, uint64_t now_ms, struct plan *ret);
/* A member's link holds, but nodes with slightly different clocks might refuse it. */
void route_oddly_dated(struct route *r, unsigned stage, unsigned member);
/* Before plan_failed. Returns the suspects, this member among them; NULL: no other can be the cause. */
const struct route_set *route_dispute(struct route *r, unsigned stage, struct plan *p, unsigned member,
                                      enum route_matter matter);
void route_passed(struct route *r, unsigned stage, const struct plan *p); /* at PLAN_DONE */
/* At PLAN_OVER: is another walk worth it? */
bool route_again(struct route *r, unsigned stage, const struct plan *p);

#endif
