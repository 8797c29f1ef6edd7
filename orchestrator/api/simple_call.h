/* simple_call: implements enf_unseal and enf_error with a request that the caller never sees.
 *
 * The queue keeps the request of each thread's last call, because the caller may still read its visits and its error
 * text. */
#ifndef ENFILADE_ORCHESTRATOR_API_SIMPLE_CALL_H
#define ENFILADE_ORCHESTRATOR_API_SIMPLE_CALL_H

#include "orchestrator/api/call.h"

#define SIMPLE_CALL_KEPT_MAX 256 /* threads; beyond that, the oldest request is freed */

/* err is set only if the request could not be set up. Other errors are stored in the request. */
MUST_CHECK int simple_call_unseal(struct enf *e, const char *name, const char *chain_path, struct enf_secret **ret,
                                  struct err *err);
MUST_CHECK int simple_call_unseal_many(struct enf *e, const char *const *names, size_t count,
                                       struct enf_secret **ret_secrets, struct err *err);
const char *simple_call_error(struct queue *q);

#endif
