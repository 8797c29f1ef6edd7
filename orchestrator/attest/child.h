/* child: another program, run in a process group of its own, with none of our descriptors. */
#ifndef ENFILADE_ATTEST_CHILD_H
#define ENFILADE_ATTEST_CHILD_H

#include "common/base/bytes.h"
#include <sys/types.h>

#define CHILD_MESSAGE_MAX 300

struct child {
    pid_t pid;
    int output;                          /* its stdout and stderr; -1 after their end */
    char message[CHILD_MESSAGE_MAX + 1]; /* the last of them, as one printable line */
};

/* input: all of its stdin, at most PIPE_BUF bytes. ERR_CONFIG (no such program), ERR_IO. */
MUST_CHECK int child_start(struct child *c, const char *const *argv, struct bytes input, struct err *err);
bool child_has_ended(struct child *c, int wait_ms);
/* Kills what is left of its group. Gives the status as waitpid does; 0 where the program that
 * embeds us has taken it (it ignores SIGCHLD, or waits for every child). */
int child_stop(struct child *c);

#endif
