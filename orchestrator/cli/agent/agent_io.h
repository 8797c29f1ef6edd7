/* agent_io: what the agent's two kinds of socket share: the poll set, running a walk, sending, and the journal. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_AGENT_AGENT_IO_H
#define ENFILADE_ORCHESTRATOR_CLI_AGENT_AGENT_IO_H

#include "common/base/bytes.h"
#include "orchestrator/cli/agent/access.h"
#include "orchestrator/enfilade.h"
#include <poll.h>
#include <sys/un.h>

#define AGENT_IO_CALLERS_MAX 128
#define AGENT_IO_POLLED_MAX (3 * ACCESS_SECRETS_MAX + 2 * AGENT_IO_CALLERS_MAX + 2)

/* The descriptors for one call of poll(2). A step must check for itself whether there is work, and its arg must
 * outlive the round. */
typedef void (*agent_io_step)(void *arg);
struct agent_io_round {
    struct pollfd fds[AGENT_IO_POLLED_MAX];
    agent_io_step steps[AGENT_IO_POLLED_MAX];
    void *args[AGENT_IO_POLLED_MAX];
    size_t count;
};
void agent_io_poll(struct agent_io_round *r, int fd, short events, agent_io_step step, void *arg);
short agent_io_events(int fd); /* the current POLLIN and POLLHUP bits */

/* Returns ERR_CONFIG if the path is too long for a socket. */
MUST_CHECK int agent_io_address(const char *folder, const char *name, struct sockaddr_un *ret, struct err *err);
/* Creates a non-blocking listening socket, and replaces any file of that name. Errors: ERR_CONFIG, ERR_IO. */
MUST_CHECK int agent_io_listen(const struct sockaddr_un *at, unsigned mode, int *ret_fd, struct err *err);

/* Starts a walk and stores it in *request, or continues that walk. Returns ENF_PENDING while it runs. Otherwise the
 * request has been freed, and the result is a non-empty secret or an error. */
int agent_io_walk(struct enf *e, const struct access_secret *s, struct enf_request **request, struct enf_secret **ret,
                  struct err *err);
/* Enlarges the socket's send buffer to hold the longest secret. Returns false if it is still too small for `len`
 * bytes. */
bool agent_io_grow_buffer(int fd, size_t len);
/* Sends with a single non-blocking call, which no signal can split. Returns false unless all data was sent. */
bool agent_io_send(int fd, struct bytes data);

/* Logs an error so that `systemctl status UNIT` shows it. Does nothing without the journal, or if `unit` is a
 * pattern. */
void agent_io_log_for_unit(const char *unit, const char *text);

#endif
