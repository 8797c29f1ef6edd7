/* approvers: a policy's key `approvers`: named sets of people. Private to this folder. */
#ifndef ENFILADE_DOCUMENTS_APPROVERS_H
#define ENFILADE_DOCUMENTS_APPROVERS_H

#include "common/documents/stages.h"
#include "common/factors/approvals.h"

#define APPROVER_SETS_MAX 16

struct raw_approver_set {
    char *name;
    struct raw_approver *people;
    unsigned people_count;
};
extern const cyaml_schema_value_t approver_set_schema;

/* After p's stages and chain_lifetime_ms were read: reads the sets, gives each factor `approvals` its own, and raises
 * p->level. Refuses a name without a set, a count that the set cannot reach, a wait that would outlast every chain, and
 * a second such factor in a stage. Errors: the reader's. */
MUST_CHECK int approvers_read(struct reader *r, const struct raw_approver_set *raw, size_t count, struct policy *p);

#endif
