/* post_quantum: what a policy's `post_quantum` requires of envelopes, nodes and connections. */
#ifndef ENFILADE_ADMISSION_POST_QUANTUM_H
#define ENFILADE_ADMISSION_POST_QUANTUM_H

#include "common/documents/types.h"

/* Checks that this policy may open the envelope. Errors: ERR_POLICY. */
MUST_CHECK int post_quantum_check_envelope(const struct document *policy, const struct envelope *e, struct err *err);

/* Checks that the node can hold a hybrid share. Errors: ERR_POLICY, with a message that says how its operator adds the
 * key. */
MUST_CHECK int post_quantum_check_node(const struct roster_node *node, struct err *err);

/* Returns whether a walk that opens `e` must use hybrid TLS, and a new envelope for its value must be hybrid. `e` is
 * NULL for a new value. If `e` is hybrid, this is true under any policy, because a classical connection or envelope
 * would expose the value to a quantum computer. */
bool post_quantum_applies(const struct policy *p, const struct envelope *e);

/* Returns "hybrid" or "classical". For a hybrid envelope whose value was sealed classically before, it returns
 * "once-classical". */
const char *post_quantum_sealing(const struct envelope *e);

#endif
