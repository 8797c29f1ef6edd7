/* refusal_cause: has the parts of a Refusal's `cause` that status recognises. */
#ifndef ENFILADE_PROTO_REFUSAL_CAUSE_H
#define ENFILADE_PROTO_REFUSAL_CAUSE_H

/* The cause begins with this if no node is known to have granted the workload. A reader may show it as it is. */
#define REFUSAL_CAUSE_NEVER "never granted: "
#define REFUSAL_CAUSE_UNNAMED "the policy does not name this workload"
#define REFUSAL_CAUSE_FACTOR "(factor " /* the failed factor's name and a parenthesis follow, and end the cause */

#endif
