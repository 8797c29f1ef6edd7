/* simple_call: enf_unseal and enf_error, which know no requests.
 *
 * The request of each thread's last call is kept in the queue, because its visits and its error stay on show. */
#ifndef ENFILADE_ORCHESTRATOR_API_SIMPLE_CALL_H
#define ENFILADE_ORCHESTRATOR_API_SIMPLE_CALL_H

#include "orchestrator/api/call.h"

#define SIMPLE_CALL_KEPT_MAX 256 /* threads; the oldest makes room */

/* err: why there was not even a request. */
MUST_CHECK int simple_call_unseal(struct enf *e, const char *name, const char *chain_path, struct enf_secret **ret,
                                  struct err *err);
const char *simple_call_error(struct queue *q);

#endif
