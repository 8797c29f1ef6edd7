/* precheck: what is asked of a policy before it is signed, beyond its form.
 *
 * Nodes ask none of it: what was signed once stays readable. Errors name line and column. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PRECHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PRECHECK_H

#include "common/documents/user_text.h"

/* user_text_parse; a policy that nobody has signed yet also gets its `zones`. */
MUST_CHECK int precheck_read(struct bytes file, const char *source, struct buf *ret_file,
                             char ret_said[USER_TEXT_NOTICE_MAX], struct document **ret, struct err *err);
/* Nodes can verify its evidence, its zones are tzdata's, and somebody can meet each stage. Other documents get
 * network_precheck. ERR_CONFIG. */
MUST_CHECK int precheck_document(const struct document *d, const char *source, struct err *err);
/* Checks only that this build can verify the evidence that a policy asks for. Other documents pass. ERR_CONFIG. */
MUST_CHECK int precheck_evidence(const struct document *d, struct err *err);
/* The regions, operators, vendors and CAs that it names exist. Roster and root may be NULL. ERR_CONFIG. */
MUST_CHECK int precheck_names(const struct document *policy, const char *source, const struct roster *roster,
                              const struct root *root, struct err *err);

struct trait_filter { /* what a stage allows of one trait; no names: anything */
    name_text *names;
    size_t count;
};
struct trait_filter precheck_filter(const struct policy_stage *s, enum trait trait);
bool precheck_filter_allows(struct trait_filter f, const char *name);
/* May the members of these two stages share no value of the trait? */
bool precheck_keeps_apart(const struct policy_template *t, size_t a, size_t b, enum trait trait);

#endif
