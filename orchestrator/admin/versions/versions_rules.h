/* versions_rules: compares the rules of two versions of one secret, because each version opens under its own. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_RULES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_RULES_H

#include "orchestrator/cli/description.h"
#include "orchestrator/client/remote/remote.h"

struct versions_rules { /* NULL or 0: as in the version with which these are compared */
    const char *policy, *operation, *weakest;
    uint64_t end_ms;
};

enum versions_difference : unsigned {
    VERSIONS_OTHER_POLICY = 1,
    VERSIONS_OTHER_OPERATION = 2,
    VERSIONS_OTHER_WEAKEST = 4,
    VERSIONS_LATER_END = 8, /* which includes having no end */
};

struct versions_rules versions_rules_of(const struct document *envelope); /* it borrows from the envelope */
/* Returns how the envelope differs from `rules`, as a set of versions_difference. */
unsigned versions_rules_compare(const struct document *envelope, struct versions_rules rules);
/* Returns what the envelope has instead, as in "policy shop and no end date". */
struct description versions_rules_describe(const struct document *envelope, unsigned differences);

/* For a command that cannot withdraw: ERR_USAGE if `rules` differ from those of `current`, with the advice to give
 * --earlier keep. */
MUST_CHECK int versions_rules_check_next(const struct document *current, struct versions_rules rules, struct err *err);
/* The same for each note that is a new version of a named secret, or that brings the end of its current version before
 * that of an earlier one. Further errors: those of remote_secret_get. */
MUST_CHECK int versions_rules_check_notes(struct remote *r, const struct bytes *notes, size_t count, struct err *err);

#endif
