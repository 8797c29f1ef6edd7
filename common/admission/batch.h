/* batch: decides which envelopes one chain may list together.
 *
 * chain.h compares each envelope with the chain, which gives them one policy, operation and template. These are the
 * further rules. All errors are ERR_CHAIN. */
#ifndef ENFILADE_COMMON_ADMISSION_BATCH_H
#define ENFILADE_COMMON_ADMISSION_BATCH_H

#include "common/documents/document.h"

/* Checks that a chain of this template may list several envelopes. No stage may take standing approvals. A standing
 * approval names one secret, and must not release the others. */
MUST_CHECK int batch_check_template(const struct policy_template *t, struct err *err);

/* Checks that this envelope may follow the `count` earlier ones. It must be bound to its template, have no key and no
 * pin, and belong to another secret of the same owner. Either all envelopes are hybrid, or none is. */
MUST_CHECK int batch_check_envelope(const struct document *envelope, struct document *const *earlier, size_t count,
                                    struct err *err);

#endif
