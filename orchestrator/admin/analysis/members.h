/* members: chooses the nodes that hold the shares of a new version. It does no I/O.
 *
 * Within a template, a node serves one stage only, and any `need` members of each stage satisfy the policy together.
 * Of the nodes that share an attested device, only one is considered. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_MEMBERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_MEMBERS_H

#include "common/admission/tolerance.h"
#include "orchestrator/seal/seal.h"

/* A spare is a member of a stage beyond its need. Each spare is also one more node that an attacker could use, so a
 * stage gets more only if it cannot otherwise survive the loss of a region or operator. */
#define MEMBERS_SPARES_MAX 2u

struct members_request {
    const struct document *policy, *roster, *status;
    size_t weakest; /* the index of the first template to seal for */

    /* These arrays have an element for each node of the roster. */
    const bool *is_up;       /* NULL if all nodes are up */
    const bool *is_leaving;  /* a signed change removes the node, so it is not chosen; NULL if none is leaving */
    const bool *is_attested; /* the node's key attestation was verified; NULL if none was */

    /* The nodes that hold a token key. Only they serve the last stage, and they serve no other. */
    const name_text *holders;
    size_t holder_count;
};

/* The members survive the loss of any one operator and of any one region if the roster allows it. If it allows only
 * one of the two, the operators come first. Each stage then gets as many spares as the other stages allow.
 *
 * All secrets of a policy get the same members. `is_up` matters only if too few of those are up to open the secret.
 * Errors: ERR_POLICY if the roster cannot satisfy a template, ERR_UNAVAILABLE if it could with more nodes up,
 * ERR_NOMEM. */
MUST_CHECK int members_choose(const struct members_request *r, struct seal_stage ret[STAGES_ALL_MAX], size_t *ret_count,
                              struct err *err);

/* Returns the limit of a version that has these members, if all nodes work. */
struct tolerance members_count_spares(const struct members_request *r, const struct seal_stage *stages, size_t count);
/* The same for the members that members_choose returns if all key attestations verify, or else -1 and its reason.
 * r.status may be NULL. */
struct tolerance members_tolerance(struct members_request r);

/* Returns ERR_POLICY, with advice, unless the last stage needs one node, as that of a token key must. */
MUST_CHECK int members_check_key_stage(const struct policy_template *t, struct err *err);

/* Returns how many of a stage's members the loss of one region, operator or vendor can take away. */
size_t members_largest_group(const struct document *roster, const struct seal_stage *stage, enum trait trait);
/* Computes the rank that orders equally suitable nodes; the lowest is chosen first. Each policy has its own order, and
 * a node's rank does not depend on the other nodes. */
void members_rank(const struct policy *policy, const struct roster_node *node, uint8_t ret[HASH_LEN]);

/* Returns the envelope that a put with these members would store, without shares. It is allocated in `memory`. */
struct document *members_envelope(const struct document *roster, const struct seal_stage *stages, size_t count,
                                  struct arena *memory);

size_t members_count_nodes(const struct roster *roster, enum node_role role); /* 0 if roster is NULL */

bool members_include(const struct envelope_stage *stage, const char *node);

#endif
