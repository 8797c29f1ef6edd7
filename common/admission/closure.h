/* closure: says why no workload can pass a stage (node/documents/closures.h), or open one secret. */
#ifndef ENFILADE_ADMISSION_CLOSURE_H
#define ENFILADE_ADMISSION_CLOSURE_H

#include "common/documents/document.h"
#include "proto/message.h"

struct closure_list {
    const struct msg_closure *at;
    size_t count;
};

/* Returns why nobody passes this stage, or NULL. `stage` counts from 1, and 0 stands for any stage. */
const struct msg_closure *closure_of_stage(struct closure_list l, const char *policy, const char *template,
                                           uint64_t stage);
/* Returns NULL unless all of the envelope's templates have a closure. One that awaits enrolment is preferred. */
const struct msg_closure *closure_of_envelope(struct closure_list l, const struct envelope *e);

/* With `own_secrets`, a secret can be closed although its stages are open for others. Returns ERR_POLICY if the name
 * belongs to no caller, or ERR_REVOKED if that caller is revoked. All other factors count as met. */
MUST_CHECK int closure_check_caller(const struct document *status, const struct policy *p, const struct envelope *e,
                                    struct err *err);

#endif
