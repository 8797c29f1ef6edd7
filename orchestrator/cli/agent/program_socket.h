/* program_socket: the socket for local programs, who are known by the ids that the kernel tells.
 *
 * One question for each connection:   NAME "\n"
 * and one answer:                     "ok " LENGTH "\n" SECRET   or   "error " CODE " " TEXT "\n"
 *
 *     reading ──a whole line, and he may──► walking ──► answered
 *        └── he may not, or is too slow ──► refused        a caller that hangs up cancels his walk */
#ifndef ENFILADE_ORCHESTRATOR_CLI_AGENT_PROGRAM_SOCKET_H
#define ENFILADE_ORCHESTRATOR_CLI_AGENT_PROGRAM_SOCKET_H

#include "orchestrator/cli/agent/agent_io.h"

#define PROGRAM_SOCKET_NAME "socket"
#define PROGRAM_SOCKET_LINE_MAX (4 * ERR_TEXT_MAX + 64) /* of an answer's first line */

struct program_socket;

/* e and a are borrowed. ERR_CONFIG, ERR_IO, ERR_NOMEM. */
MUST_CHECK int program_socket_open(struct enf *e, const struct access *a, struct program_socket **ret, struct err *err);
void program_socket_close(struct program_socket *all); /* refuses whoever waits; NULL is fine */
void program_socket_poll(struct program_socket *all, struct agent_io_round *r); /* about once a second, at least */

#endif
