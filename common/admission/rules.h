/* rules: the judgements that more than one place passes: chain_check, chain_generate, and a node at each step of a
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

#endif
