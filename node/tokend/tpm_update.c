/* tpm_update: locks the directory, runs the program, and renames its output. */
#include "node/tokend/tpm_update.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "node/tokend/tpm_files.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define NEW_LIST TPM_CHECK_LIST ".new"

/* A vendor's module may get credentials from the environment, so the program gets only these variables. */
static const char *const passed_on[] = {
    "LD_LIBRARY_PATH=", "OPENSSL_CONF=", "OPENSSL_MODULES=", "JOURNAL_STREAM=",
#ifdef MUTANTS
    "ENFILADE_MUTANT=",
#endif
};

static void choose_variables(char *ret[COUNT_OF(passed_on) + 1])
{
    size_t count = 0;
    for (char **variable = environ; *variable != NULL; variable++)
        for (size_t i = 0; i < COUNT_OF(passed_on); i++)
            if (count < COUNT_OF(passed_on) && str_starts_with(*variable, passed_on[i]))
                ret[count++] = *variable;
    ret[count] = NULL;
}

static _Noreturn void become_program(const struct tokend_config *c, pid_t parent, int in, int out)
{
    const struct tpm_paths *p = tpm_files_paths();
    char now[24], *variables[COUNT_OF(passed_on) + 1];
    (void)snprintf(now, sizeof(now), "%llu", (unsigned long long)clock_system_now_ms());
    choose_variables(variables);

    const bool is_bound = prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0 && getppid() == parent;
    if (is_bound && dup2(in, STDIN_FILENO) >= 0 && dup2(out, STDOUT_FILENO) >= 0 && close_range(3, ~0u, 0) == 0)
        (void)execle(p->program, TPM_CHECK_PROGRAM, c->network, c->node, now, p->directory, p->documents, (char *)NULL,
                     variables);

    log_warn("the list was not replaced: %s cannot be started: %s", p->program, strerror(errno));
    _exit(EXIT_INTERNAL);
}

/* A program that exits has logged its own reason. */
static bool run_program(const struct tokend_config *c, int in, int out)
{
    int status = 0;
    const pid_t self = getpid(), pid = fork();
    if (pid == 0)
        become_program(c, self, in, out);

    const bool has_exited = pid > 0 && TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) == pid && WIFEXITED(status);
    if (!has_exited)
        log_warn("the list was not replaced: " TPM_CHECK_PROGRAM " has not run to its end (signal %d)",
                 WTERMSIG(status));
    return has_exited && WEXITSTATUS(status) == 0;
}

static int fail(void)
{
    log_warn("the list was not replaced: %s: %s", tpm_files_paths()->directory, strerror(errno));
    return EXIT_INTERNAL;
}

/* The process exits afterwards, which closes the files and releases the lock. */
int tpm_update_serve(const struct tokend_config *c, int fd)
{
    const int directory = open(tpm_files_paths()->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0 || TEMP_FAILURE_RETRY(flock(directory, LOCK_EX)) != 0)
        return fail();

    (void)unlinkat(directory, NEW_LIST, 0);
    const int out = openat(directory, NEW_LIST, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (out < 0)
        return fail();
    if (!run_program(c, fd, out)) {
        (void)unlinkat(directory, NEW_LIST, 0);
        return EXIT_DENIED;
    }

    if (fsync(out) != 0 || renameat(directory, NEW_LIST, directory, TPM_CHECK_LIST) != 0 || fsync(directory) != 0)
        return fail();
    (void)unlinkat(directory, TPM_CHECK_FLOORS, 0);
    (void)send(fd, TPM_CHECK_ACCEPTED, strlen(TPM_CHECK_ACCEPTED), MSG_NOSIGNAL);
    return EXIT_DONE;
}
