/* approvers: parses the key `approvers` of a policy, which lists named sets of people. It is private to this
 * directory. */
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

/* Call it after p's stages and chain_lifetime_ms have been read. It reads the sets, and connects each `approvals`
 * factor to its set. It refuses an unknown set, a count larger than the set, a waiting time longer than a chain can
 * live, and a second such factor in one stage. Errors: those of the reader. */
MUST_CHECK int approvers_read(struct reader *r, const struct raw_approver_set *raw, size_t count, struct policy *p);

#endif
