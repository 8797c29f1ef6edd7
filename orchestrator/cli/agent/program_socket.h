/* program_socket: the socket for local programs, which are identified by the user and group ids that the kernel
 * reports.
 *
 * Each connection carries one request and one answer (agent_protocol.h).
 *
 *     reading ──a full line, and access allowed──► walking ──► answered
 *        └── access denied, or too slow ──► refused
 *
 * If the caller disconnects, its walk is cancelled. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_AGENT_PROGRAM_SOCKET_H
#define ENFILADE_ORCHESTRATOR_CLI_AGENT_PROGRAM_SOCKET_H

#include "orchestrator/cli/agent/agent_io.h"

#define PROGRAM_SOCKET_NAME "socket"

struct program_socket;

/* e and a are borrowed. ERR_CONFIG, ERR_IO, ERR_NOMEM. */
MUST_CHECK int program_socket_open(struct enf *e, const struct access *a, struct program_socket **ret, struct err *err);
void program_socket_close(struct program_socket *all); /* refuses waiting callers; NULL is fine */
/* Adds the descriptors to a round. Call it at least once a second. */
void program_socket_poll(struct program_socket *all, struct agent_io_round *r);

#endif
