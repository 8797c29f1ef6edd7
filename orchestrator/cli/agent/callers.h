/* callers: the socket for local programs, who are known by the ids that the kernel tells.
 *
 * One question for each connection:   NAME "\n"
 * and one answer:                     "ok " LENGTH "\n" SECRET   or   "error " CODE " " TEXT "\n"
 *
 *     reading ──a whole line, and he may──► walking ──► answered
 *        └── he may not, or is too slow ──► refused        a caller that hangs up cancels his walk */
#ifndef ENFILADE_CLI_AGENT_CALLERS_H
#define ENFILADE_CLI_AGENT_CALLERS_H

#include "orchestrator/cli/agent/serving.h"

#define CALLERS_SOCKET "socket"
#define CALLERS_LINE_MAX (4 * ERR_TEXT_MAX + 64) /* of an answer's first line */

struct callers;

/* e and a are borrowed. ERR_CONFIG, ERR_IO, ERR_NOMEM. */
MUST_CHECK int callers_open(struct enf *e, const struct access *a, struct callers **ret, struct err *err);
void callers_close(struct callers *all);                         /* refuses whoever waits; NULL is fine */
void callers_poll(struct callers *all, struct serving_round *r); /* about once a second, at least */

#endif
