/* subprocess: starts another program, with pipes to it if they are wanted, and waits for it.
 *
 * It uses posix_spawn, which does not run the fork handlers of a program that embeds us. Code that must change the
 * user or pass on secrets between fork and exec cannot use it. */
#ifndef ENFILADE_BASE_SUBPROCESS_H
#define ENFILADE_BASE_SUBPROCESS_H

#include "common/base/bytes.h"
#include <sys/types.h>

enum subprocess_output { SUBPROCESS_OUTPUT_SHARED, SUBPROCESS_OUTPUT_PIPE, SUBPROCESS_OUTPUT_DISCARDED };

struct subprocess_options {
    const char *const *words;       /* the program, which is looked up in PATH, its arguments, and NULL */
    const char *const *environment; /* NULL: ours */
    const char *directory;          /* NULL: ours */
    bool has_input_pipe;            /* otherwise it shares our stdin */
    struct bytes input;             /* waits in that pipe when the program starts; at most PIPE_BUF bytes */
    enum subprocess_output output;  /* its stdout */
    /* It gets a process group of its own, the default handling of all signals, and none of our other descriptors. Its
     * stderr goes where its stdout does. */
    bool is_isolated;
};

struct subprocess {
    pid_t pid;         /* 0 unless it was started and has not been waited for */
    int input, output; /* our ends of the pipes, or -1 */
};

/* Errors: ERR_CONFIG if the file is missing or not executable, and ERR_IO. Their texts do not name the program. */
MUST_CHECK int subprocess_start(const struct subprocess_options *o, struct subprocess *ret, struct err *err);
/* Closes *fd unless it is -1, and sets it to -1. */
void subprocess_close_pipe(int *fd);
/* Closes the pipes and waits. Returns the status as waitpid gives it, or -1 if there is no program to wait for. */
int subprocess_wait(struct subprocess *p);

/* Runs a program to its end, and appends its stdout to `output`. Errors: those of subprocess_start, and ERR_IO if the
 * output is too long. */
MUST_CHECK int subprocess_capture(struct subprocess_options o, struct buf *output, int *ret_status, struct err *err);
/* Runs a program with at least one argument, and discards its stdout. ERR_INTERNAL unless it exits with 0. */
MUST_CHECK int subprocess_run(const char *const *words, const char *directory, struct err *err);

#endif
