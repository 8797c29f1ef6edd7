/* refusal_cause: marks the Refusal of a workload that no node is known to have granted. */
#ifndef ENFILADE_PROTO_REFUSAL_CAUSE_H
#define ENFILADE_PROTO_REFUSAL_CAUSE_H

/* Its `cause` begins with this text, which a reader may also show as it is. */
#define REFUSAL_CAUSE_NEVER "never granted: "

#endif
