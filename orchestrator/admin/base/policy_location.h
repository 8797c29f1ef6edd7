/* policy_location: builds error messages that point to a stage or a factor in a policy's text. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_POLICY_LOCATION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_POLICY_LOCATION_H

#include "common/documents/document.h"

#define POLICY_LOCATION_PATH_MAX 200

struct policy_location {
    const struct document *policy;
    const char *source;
    const struct policy_stage *stage;
    const struct factor *factor; /* in that stage's tree; NULL: the stage itself */
};

/* Writes a path such as "templates[1].stages[0].factors.all[2].time.zone". key is appended unless it is NULL. */
void policy_location_path(const struct policy_location *at, const char *key, char ret[POLICY_LOCATION_PATH_MAX]);
/* Returns ERR_CONFIG with the message "SOURCE: line N, column C: PATH: policy NAME: stage NAME: …". */
MUST_CHECK int policy_location_fail(const struct policy_location *at, const char *key, struct err *err,
                                    const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Calls visit for each leaf factor of each stage, and stops at the first error. */
typedef int (*policy_location_visit)(void *arg, const struct policy_location *at, struct err *err);
MUST_CHECK int policy_location_each_leaf(const struct document *policy, const char *source, policy_location_visit visit,
                                         void *arg, struct err *err);

#endif
