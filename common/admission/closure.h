/* closure: looks up why a node lets no workload pass a stage (node/documents/closures.h). */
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

#endif
