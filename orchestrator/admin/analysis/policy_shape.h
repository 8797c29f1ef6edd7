/* policy_shape: chooses the stages of a default policy, so that they fit the roster. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_SHAPE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_SHAPE_H

#include "common/documents/document.h"

#define POLICY_SHAPE_STAGES_MAX 2u
#define POLICY_SHAPE_SAFE_NETWORK "HSM nodes of three operators, and four mirrors"

struct policy_shape {
    size_t stage_count;
    unsigned needs[POLICY_SHAPE_STAGES_MAX];
    bool separates_operators;              /* the policy keeps one operator's nodes from opening a secret */
    bool is_confirmed;                     /* the roster has mirrors for `audit: confirmed` */
    bool survives_node, survives_operator; /* survives_operator counts only shares, not mirrors */
};

/* Chooses the shape with these aims, the most important first: no operator can open a secret alone, any one node may
 * fail, no operator can destroy a secret, and an attacker needs many nodes. `status` may be NULL. Errors: ERR_NOMEM. */
MUST_CHECK int policy_shape_choose(const struct document *roster, const struct document *status,
                                   struct policy_shape *ret, struct err *err);
/* Returns the shape that a signing key needs on the same nodes: its node alone is the last stage. */
struct policy_shape policy_shape_for_keys(const struct policy_shape *chosen);
/* Does `chosen` meet more of those aims than a policy with the stages, needs and separation of `other`? */
bool policy_shape_is_better(const struct policy_shape *chosen, const struct policy_shape *other,
                            const struct document *roster);
bool policy_shape_is_safe(const struct policy_shape *shape); /* Does it meet the first three aims? */
/* Says on stderr which aims the roster is too small for. */
void policy_shape_warn(const struct policy_shape *shape, const char *policy);

/* Writes the policy's keys up to and including "stages:". */
void policy_shape_write_head(const struct policy_shape *shape, struct buf *out);
/* Writes the keys of one stage that precede its factors. */
void policy_shape_write_stage(const struct policy_shape *shape, size_t stage, struct buf *out);
/* Replaces those keys in a policy's JSON tree. `first` has the factors of the gate, if there is one. Returns false if
 * memory runs out. */
struct json_t;
bool policy_shape_apply(const struct policy_shape *shape, struct json_t *first, struct json_t *last,
                        struct json_t *rules);

#endif
