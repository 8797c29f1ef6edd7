/* walk_end: says how a walk and its request for approval have ended. It does no I/O.
 *
 * A report knows more about a walk than a proof does, so each states its facts, and the rule is the same. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_WALK_END_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_WALK_END_H

#include "common/documents/types.h"
#include "proto/request_ending.h"

enum outcome {
    OUTCOME_GRANTED,
    OUTCOME_REFUSED,
    OUTCOME_UNFINISHED, /* no node refused, but it has too few grants for its envelope or policy */
    OUTCOME_COUNT
};

struct walk_facts {
    bool has_passed_stages; /* its envelope is known, and enough members of each stage have granted */
    bool has_enough_grants; /* by their number. Entries name no stage, so two may be from the same one. */
    bool may_lack_grants;   /* those that it lacks may be in entries that are missing */
    bool is_denied;         /* a node has logged a denial */
    bool denial_may_stand;  /* nothing shows that the walk went on after that */
};

struct walk_end {
    enum outcome outcome;
    bool is_certain; /* unless a node has released its share without an entry */
};

struct walk_end walk_end_of(struct walk_facts facts);
const char *walk_end_outcome_name(enum outcome outcome);
/* Returns the fewest grants with which a walk passes a template of this policy, apart from its last stages. */
unsigned walk_end_fewest_grants(const struct policy *policy, size_t skipped_stage_count);

/* Members may see different endings, and the one with the highest weight counts. It is 0 for REQUEST_PENDING and
 * unknown values. has_restarted: the member had just started, so it cannot know whether the workload had waited. */
unsigned walk_end_weight(uint64_t ending, bool has_restarted);
const char *walk_end_request_name(uint64_t ending); /* "unknown" if the weight is 0 */

#define WALK_END_REQUEST_COUNT 7u
extern const enum request_ending walk_end_requests[WALK_END_REQUEST_COUNT]; /* by falling weight */

#endif
