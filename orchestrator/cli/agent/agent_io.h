/* agent_io: what the agent's two kinds of socket share: the round of poll(2), a walk, sending, the journal. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_AGENT_AGENT_IO_H
#define ENFILADE_ORCHESTRATOR_CLI_AGENT_AGENT_IO_H

#include "common/base/bytes.h"
#include "orchestrator/cli/agent/access.h"
#include "orchestrator/enfilade.h"
#include <poll.h>
#include <sys/un.h>

#define AGENT_IO_CALLERS_MAX 128
#define AGENT_IO_POLLED_MAX (3 * ACCESS_SECRETS_MAX + 2 * AGENT_IO_CALLERS_MAX + 2)

/* What one round waits for. A step looks itself whether there is work, and its arg outlives the round. */
typedef void (*agent_io_step)(void *arg);
struct agent_io_round {
    struct pollfd fds[AGENT_IO_POLLED_MAX];
    agent_io_step steps[AGENT_IO_POLLED_MAX];
    void *args[AGENT_IO_POLLED_MAX];
    size_t count;
};
void agent_io_poll(struct agent_io_round *r, int fd, short events, agent_io_step step, void *arg);
short agent_io_events(int fd); /* of POLLIN and POLLHUP, now */
uint64_t agent_io_now_ms(void);

/* ERR_CONFIG: too long for a socket. */
MUST_CHECK int agent_io_address(const char *folder, const char *name, struct sockaddr_un *ret, struct err *err);
/* Replaces what has that name. The descriptor does not block. ERR_CONFIG, ERR_IO. */
MUST_CHECK int agent_io_listen(const struct sockaddr_un *at, unsigned mode, int *ret_fd, struct err *err);

/* Starts the walk into *request, or takes it further. ENF_PENDING; else the request is gone, and there is a secret
 * that is not empty, or an error. */
int agent_io_walk(struct enf *e, const struct access_secret *s, struct enf_request **request, struct enf_secret **ret,
                  struct err *err);
/* Makes room for the longest secret in this socket; false when the kernel gives less than len needs. */
bool agent_io_grow_buffer(int fd, size_t len);
/* One call, which no signal divides and which does not wait for the reader. False: not all of it went. */
bool agent_io_send(int fd, struct bytes data);

/* An error that `systemctl status UNIT` shows, too. Nothing without the journal, or for a pattern. */
void agent_io_log_for_unit(const char *unit, const char *text);

#endif
