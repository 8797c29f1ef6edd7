/* call: the caller's side of a request, as enfilade.h describes it. The request must belong to this process. */
#ifndef ENFILADE_API_CALL_H
#define ENFILADE_API_CALL_H

#include "orchestrator/api/queue.h"

MUST_CHECK int call_new(struct enf *e, enum request_kind kind, const char *name, struct enf_request **ret,
                        struct err *err);
/* The same for 1 to ENF_NAMES_MAX names. ERR_USAGE. */
MUST_CHECK int call_new_many(struct enf *e, enum request_kind kind, const char *const *names, size_t count,
                             struct enf_request **ret, struct err *err);
void call_free(struct enf_request *r);
int call_fail_before_start(struct enf_request *r,
                           /* Makes a request fail when it is started. The first reason counts. */
                           const struct err *why);
/* Sets how often a watch asks the servers. Call it before the start. */
void call_set_fetch_period(struct enf_request *r, uint64_t ms);
/* Makes the time in the queue not count towards the deadline. Call it before the start. */
void call_wait_in_queue(struct enf_request *r);
/* Makes a request for several secrets continue after one has failed. Call it before the start. */
void call_try_all(struct enf_request *r);
/* If the secrets need more than one walk, the request then succeeds without any, so that the caller can run the walks
 * in parallel. call_group_at is the same number for secrets that belong into one request, and 0 without a split. */
void call_allow_split(struct enf_request *r);
size_t call_group_at(const struct enf_request *r, size_t index);
/* For a name that may be a value which was written in the wrong place. Until a secret with that name has been found,
 * the request's error and notices have the label in its place. The label must outlive the handle. */
void call_set_label(struct enf_request *r, size_t index, const char *label);
int call_start(struct enf_request *r);
int call_step(struct enf_request *r);
int call_perform(struct enf_request *r);

#endif
