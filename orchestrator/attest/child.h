/* child: runs another program in its own process group, without passing on any of our descriptors. */
#ifndef ENFILADE_ATTEST_CHILD_H
#define ENFILADE_ATTEST_CHILD_H

#include "common/base/bytes.h"
#include <sys/types.h>

#define CHILD_MESSAGE_MAX 300

struct child {
    pid_t pid;
    int output;                          /* its stdout and stderr; -1 after end of file */
    char message[CHILD_MESSAGE_MAX + 1]; /* the end of that output, as one printable line */
};

/* `input` is the program's whole stdin, at most PIPE_BUF bytes. Errors: ERR_CONFIG if the program cannot be
 * executed, ERR_IO. */
MUST_CHECK int child_start(struct child *c, const char *const *argv, struct bytes input, struct err *err);
bool child_has_ended(struct child *c, int wait_ms);
/* Kills the rest of the process group and returns the status as waitpid does. Returns 0 if the host program has
 * already reaped the child, for example because it ignores SIGCHLD. */
int child_stop(struct child *c);

#endif
