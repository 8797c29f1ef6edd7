/* batch: decides which envelopes one chain may list together.
 *
 * chain.h compares each envelope with the chain, which gives them one policy, operation and template. These are the
 * further rules. All errors are ERR_CHAIN. */
#ifndef ENFILADE_COMMON_ADMISSION_BATCH_H
#define ENFILADE_COMMON_ADMISSION_BATCH_H

#include "common/documents/document.h"

/* The network's level must allow it, and no stage may take standing approvals, because those name one secret. */
MUST_CHECK int batch_check_template(const struct policy_template *t, unsigned level, struct err *err);
/* May this envelope follow the `count` earlier ones? It must be bound to its template, have no key and no pin, belong
 * to another secret of the same owner, and be hybrid exactly if they are. */
MUST_CHECK int batch_check_envelope(const struct document *envelope, struct document *const *earlier, size_t count,
                                    struct err *err);

#endif
