/* describe_inside: the parts of describe.c that compare one type of document. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_INSIDE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_INSIDE_H

#include "orchestrator/admin/change/describe.h"

void describe_root(const struct document *before, const struct document *next, struct change_words *w);
void describe_former(const struct roster *before, const struct roster *next, struct change_words *w);
MUST_CHECK int describe_policy(const struct change *c, const struct change_document *d, struct change_words *w,
                               struct err *err);
/* `before` is NULL for a new node. Errors: ERR_DOCUMENTS, and those of key_attestation_verify. */
MUST_CHECK int describe_attestation(const struct change *c, const struct roster_node *before,
                                    const struct roster_node *n, struct change_words *w, struct err *err);

#endif
