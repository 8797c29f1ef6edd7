/* memory_directory: the directory on tmpfs that holds the files of one `run`.
 *
 * Unless they are to stay, the files are deleted when the run ends. If it is killed, a child process that waits for its
 * end deletes them. If both are killed, the next run of that user does. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_MEMORY_DIRECTORY_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_MEMORY_DIRECTORY_H

#include "orchestrator/cli/run/bindings.h"
#include "orchestrator/cli/run/run_user.h"

struct memory_directory { /* zeroed, it is closed */
    /* The caller sets these before memory_directory_open, and zeroes the rest. The pointers are borrowed. */
    const struct bindings *bindings;
    const struct run_user *owner; /* of the files; NULL: the caller */
    bool stays;                   /* the files are never deleted */
    bool is_group_readable;
    bool marks_ready; /* the empty file ..ready says that all files are there */

    char path[PATH_MAX]; /* absolute */
    int fd, lifeline;    /* the cleaner waits until the lifeline is closed */
    pid_t cleaner;
    bool is_open, is_ours; /* is_ours: this run has created it */
    bool was_ready;        /* with marks_ready: an earlier run has left all files */
};

/* `path` is NULL for a new directory with a random name. It forks, so call it before any thread or secret exists.
 * Errors: ERR_CONFIG, ERR_IO. */
MUST_CHECK int memory_directory_open(struct memory_directory *d, const char *path, struct err *err);
/* Replaces the files whose values have changed. A reader sees either the whole old file or the whole new one. Errors:
 * ERR_CONFIG, ERR_IO. */
MUST_CHECK int memory_directory_update(const struct memory_directory *d, struct err *err);
void memory_directory_close(struct memory_directory *d);

#endif
