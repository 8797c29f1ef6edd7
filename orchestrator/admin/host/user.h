/* user: accesses files and runs programs as a service's user.
 *
 * Root never reads or writes inside a service's directory with its own rights, because a compromised service could
 * have put a symbolic link there. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_HOST_USER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_HOST_USER_H

#include "common/base/bytes.h"
#include "orchestrator/admin/base/admin.h"
#include <sys/types.h>

struct user {
    const char *name; /* NULL for the user who runs this command */
    uid_t uid;
    gid_t gid;
    const char *directory; /* where its programs run; NULL: "/" */
};
#define USER_SELF (&(const struct user){.name = NULL})

MUST_CHECK int user_find(const char *name, struct user *ret, struct err *err); /* ERR_CONFIG */
/* Creates the directory and makes the user its owner. Its parent must belong to the caller. */
MUST_CHECK int user_make_directory(const struct user *u, const char *path, unsigned mode, struct err *err);
/* These are file_read, file_write (mode 0600) and file_remove_tree with the user's rights. */
MUST_CHECK int user_read(const struct user *u, const char *path, struct buf *ret, struct err *err);
MUST_CHECK int user_write(const struct user *u, const char *path, struct bytes text, struct err *err);
void user_remove(const struct user *u, const char *path);
int user_open(const struct user *u, const char *path); /* for reading; returns a descriptor, or -1 */
/* Calls a function with the user's rights to files. */
MUST_CHECK int user_call(const struct user *u, int (*function)(void *arg, struct err *err), void *arg, struct err *err);
/* Copies a PIN or a key through locked memory. Replaces `to` atomically. */
MUST_CHECK int user_copy_secret(const struct user *reader, const char *from, const struct user *writer, const char *to,
                                struct err *err);

#define USER_WORDS_MAX 288 /* `node consent` passes on two lists of options */
struct user_command {
    const char *words[USER_WORDS_MAX]; /* program and arguments; the last stays NULL */
    const char *directory;             /* where it runs; NULL: the user's directory */
    const char *in, *out;              /* files, opened with our rights; NULL: /dev/null */
    int out_fd;                        /* a descriptor in place of `out`, unless it is 0 */
    bool prints;                       /* it writes to this process's output, in place of `out` */
};
/* These append to `words`, unless the value is NULL or the flag is not set. */
void user_command_add_option(struct user_command *c, const char *name, const char *value);
void user_command_add_flag(struct user_command *c, const char *name, bool is_set);
/* Runs a program and waits for it. It is killed if this process dies. Its exit code 2 becomes ERR_CONFIG, 4 becomes
 * ERR_UNAVAILABLE, and any other failure ERR_IO. */
MUST_CHECK int user_run(const struct user *u, const struct user_command *c, struct err *err);
/* The same, while `reader` consumes the program's output from a pipe. An error of the reader ends the program. */
MUST_CHECK int user_run_reading(const struct user *u, const struct user_command *c,
                                int (*reader)(void *arg, int fd, struct err *err), void *arg, struct err *err);

/* Starts a program that outlives this process, with its output appended to c->out. It holds a lock on `pid_file`
 * while it runs (background.h). ERR_IO. */
MUST_CHECK int user_start(const struct user *u, const struct user_command *c, const char *pid_file, struct err *err);

#endif
