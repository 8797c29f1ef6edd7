/* next_readers: keeps a new current version from taking a secret from its present readers unnoticed.
 *
 * Workloads ask for the current version, so it does not help them that an earlier one stays open. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_NEXT_READERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_NEXT_READERS_H

#include "common/documents/shelf.h"
#include "orchestrator/cli/description.h"

struct remote;

/* Of `next`, these functions read only the names of the secret, the policy and the templates, and the pins. */

/* Returns a text like "web-1 and web-2 and a caller with a token for SUBJECT". */
struct description next_readers_describe(const struct shelf *s, const struct envelope *next);

/* Returns ERR_POLICY, and names the readers of `current` that could not open `next`. With allows_outage, it only warns
 * of them. `current` may be NULL. It has no readers if it has expired or its policy is halted. */
MUST_CHECK int next_readers_check(const struct shelf *s, const struct document *current, const struct envelope *next,
                                  bool allows_outage, struct err *err);
/* The same for each envelope among these notes that would become current. Also the errors of remote_secret.h. */
MUST_CHECK int next_readers_check_notes(struct remote *r, const struct bytes *notes, size_t count, bool allows_outage,
                                        struct err *err);

#endif
