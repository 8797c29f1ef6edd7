/* serving: what the agent's two kinds of socket share: the round of poll(2), a walk, sending, the journal. */
#ifndef ENFILADE_CLI_AGENT_SERVING_H
#define ENFILADE_CLI_AGENT_SERVING_H

#include "common/base/bytes.h"
#include "orchestrator/cli/agent/access.h"
#include "orchestrator/enfilade.h"
#include <poll.h>
#include <sys/un.h>

#define SERVING_CALLERS_MAX 128
#define SERVING_POLLED_MAX (3 * ACCESS_SECRETS_MAX + 2 * SERVING_CALLERS_MAX + 2)

/* What one round waits for. A step looks itself whether there is work, and its arg outlives the round. */
typedef void (*serving_step)(void *arg);
struct serving_round {
    struct pollfd fds[SERVING_POLLED_MAX];
    serving_step steps[SERVING_POLLED_MAX];
    void *args[SERVING_POLLED_MAX];
    size_t count;
};
void serving_poll(struct serving_round *r, int fd, short events, serving_step step, void *arg);
short serving_events(int fd); /* of POLLIN and POLLHUP, now */
uint64_t serving_now_ms(void);

/* ERR_CONFIG: too long for a socket. */
MUST_CHECK int serving_address(const char *folder, const char *name, struct sockaddr_un *ret, struct err *err);
/* Replaces what has that name. The descriptor does not block. ERR_CONFIG, ERR_IO. */
MUST_CHECK int serving_listen(const struct sockaddr_un *at, unsigned mode, int *ret_fd, struct err *err);

/* Starts the walk into *request, or takes it further. ENF_PENDING; else the request is gone, and there is a secret
 * that is not empty, or an error. */
int serving_walk(struct enf *e, const struct access_secret *s, struct enf_request **request, struct enf_secret **ret,
                 struct err *err);
/* Makes room for the longest secret in this socket; false when the kernel gives less than len needs. */
bool serving_make_room(int fd, size_t len);
/* One call, which no signal divides and which does not wait for the reader. False: not all of it went. */
bool serving_send(int fd, struct bytes data);

/* An error that `systemctl status UNIT` shows, too. Nothing without the journal, or for a pattern. */
void serving_tell_unit(const char *unit, const char *text);

#endif
