/* rules: the judgements that more than one place passes: chain_check, chain_choose, and a node at each step of a
 * visit. One fact has one answer and one code, wherever it is judged. */
#ifndef ENFILADE_ADMISSION_RULES_H
#define ENFILADE_ADMISSION_RULES_H

#include "common/documents/document.h"

/* Is this the one version of the policy that the status names? ERR_STALE: it names another one; ERR_POLICY: it names
 * none of that name. Whether the policy has expired is the caller's question. */
MUST_CHECK int rules_policy_in_force(const struct document *status, const struct document *policy, struct err *err);
/* Neither the policy nor the whole network is halted. ERR_HALTED. */
MUST_CHECK int rules_not_halted(const struct document *status, const char *policy, struct err *err);
/* Neither revoked nor halted. ERR_REVOKED, ERR_HALTED. */
MUST_CHECK int rules_in_service(const struct document *status, const char *stage, const char *node, struct err *err);
/* Does the stage admit this node's region, operator, vendor and profile? ERR_CHAIN. */
MUST_CHECK int rules_filters(const struct policy_stage *p, const struct roster_node *n, struct err *err);
/* The envelope's member as the roster knows it now, if the policy's stage admits it. ERR_CHAIN. */
MUST_CHECK int rules_node(const struct policy_stage *p, const struct envelope_member *m, const struct document *roster,
                          const struct roster_node **ret_node, struct err *err);
/* Do any `need` of nodes[0..count) have as many distinct regions, operators and vendors as the policy wants? With fewer
 * than `need` nodes: could they still? Taking a node away never breaks it. ERR_CHAIN. */
MUST_CHECK int rules_diverse(const struct policy_stage *p, const struct roster_node *const *nodes, size_t count,
                             unsigned need, struct err *err);
/* May node a serve stage `at_a` (from 0) in a walk in which node b serves stage `at_b`, which may be the same? Not if
 * they are one node, or the template's `distinct` or `apart` forbid it. ERR_CHAIN. */
MUST_CHECK int rules_check_pair(const struct policy_template *t, size_t at_a, const struct roster_node *a, size_t at_b,
                                const struct roster_node *b, struct err *err);
MUST_CHECK int rules_check_different_nodes(const struct roster_node *a, const struct roster_node *b,
                                           struct err *err); /* two nodes? */
const char *rules_trait(const struct roster_node *n, enum trait trait);
unsigned rules_min_distinct(const struct policy_stage *p, enum trait trait); /* its min_regions, and so on */

#endif
