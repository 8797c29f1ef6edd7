/* precheck: checks before signing that a well-formed policy can be met and names only things that exist.
 *
 * Nodes do not run these checks, so a policy that is already signed stays valid. Errors name the line and column. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_PRECHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_PRECHECK_H

#include "common/documents/user_text.h"

/* Parses a file that a user wrote (common/documents/user_text.h). An unsigned policy also gets its `zones`. */
MUST_CHECK int precheck_read(struct bytes file, const char *source, struct buf *ret_file,
                             char ret_said[USER_TEXT_NOTICE_MAX], struct document **ret, struct err *err);
/* Checks that nodes can verify a policy's evidence, that its zones match tzdata, and that each stage can be met.
 * Other documents go to network_precheck. ERR_CONFIG. */
MUST_CHECK int precheck_document(const struct document *d, const char *source, struct err *err);
/* Checks only that this build can verify the evidence that a policy asks for. Other documents pass. ERR_CONFIG. */
MUST_CHECK int precheck_evidence(const struct document *d, struct err *err);
/* Checks that the regions, operators, vendors and CAs in a policy exist. roster and root may be NULL. ERR_CONFIG. */
MUST_CHECK int precheck_names(const struct document *policy, const char *source, const struct roster *roster,
                              const struct root *root, struct err *err);

struct trait_filter { /* the values that a stage allows for one trait; an empty list allows all */
    name_text *names;
    size_t count;
};
struct trait_filter precheck_filter(const struct policy_stage *s, enum trait trait);
bool precheck_filter_allows(struct trait_filter f, const char *name);
/* Must the members of stages a and b differ in this trait? */
bool precheck_keeps_apart(const struct policy_template *t, size_t a, size_t b, enum trait trait);

/* Such a stage is no mistake, although nobody can pass it. */
bool precheck_stage_is_empty(const struct document *policy, const struct policy_stage *s);

/* Does a stage ask for evidence of this format, or of any if it is NULL? */
bool precheck_asks_evidence(const struct document *policy, const char *format);

#endif
