/* call: implements the caller's side of a request, as enfilade.h describes it.
 *
 * The request must have been created in this process, and not inherited across fork. */
#ifndef ENFILADE_API_CALL_H
#define ENFILADE_API_CALL_H

#include "orchestrator/api/queue.h"

/* Creates a request for one secret. An unknown name is reported when the request is started. Errors: ERR_NOMEM,
 * ERR_IO. */
MUST_CHECK int call_new(struct enf *e, enum request_kind kind, const char *name, struct enf_request **ret,
                        struct err *err);
/* The same for 1 to ENF_NAMES_MAX names. Returns ERR_USAGE for any other count, or if a name is NULL. */
MUST_CHECK int call_new_many(struct enf *e, enum request_kind kind, const char *const *names, size_t count,
                             struct enf_request **ret, struct err *err);
void call_free(struct enf_request *r);

/* Makes the request fail when it is started, and returns why->code. If it is called again, the first error is kept. */
int call_fail_before_start(struct enf_request *r, const struct err *why);
/* Sets how often a watch asks the servers. Call it before the start. */
void call_set_fetch_period(struct enf_request *r, uint64_t ms);
/* Sets for how long the request may go on beyond its deadline while nodes are busy. Call it before the start. */
void call_set_busy_wait(struct enf_request *r, uint64_t ms);
/* Excludes the time in the queue from the deadline. Call it before the start. */
void call_wait_in_queue(struct enf_request *r);
/* Makes a request for several secrets continue after one has failed. Call it before the start. */
void call_try_all(struct enf_request *r);

/* Lets the caller run several walks in parallel. If the secrets need more than one walk, the request then succeeds
 * without opening any of them, and only sorts them into groups. Call it before the start. */
void call_allow_split(struct enf_request *r);
/* Returns the secret's group, from 1, or 0 if the request was not split. The secrets of one group share a walk. */
size_t call_group_at(const struct enf_request *r, size_t index);

/* Hides a name that could be a secret value written in the wrong place. Until a secret with that name has been found,
 * the request's error and notices show the label instead. The label must outlive the handle. */
void call_set_label(struct enf_request *r, size_t index, const char *label);

/* These return ENF_PENDING while the request runs, and then its result. call_perform starts the request and blocks
 * until it has ended. */
int call_start(struct enf_request *r);
int call_step(struct enf_request *r);
int call_perform(struct enf_request *r);

#endif
