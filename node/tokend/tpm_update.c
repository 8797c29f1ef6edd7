/* tpm_update: locks the directory, runs the program, and renames its output. */
#include "node/tokend/tpm_update.h"
#include "common/base/clock.h"
#include "common/base/io.h"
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
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define NEW_LIST TPM_CHECK_LIST ".new"

/* A vendor's module may get credentials from the environment, so the program gets only these variables. */
static const char *const passed_on[] = {
    "LD_LIBRARY_PATH=",
    "OPENSSL_CONF=",
    "OPENSSL_MODULES=",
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

static _Noreturn void become_program(const struct tokend_config *c, pid_t parent, int in, int out, int reason)
{
    const struct tpm_paths *p = tpm_files_paths();
    char now[24], *variables[COUNT_OF(passed_on) + 1];
    (void)snprintf(now, sizeof(now), "%llu", (unsigned long long)clock_system_now_ms());
    choose_variables(variables);

    const bool is_bound = prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0 && getppid() == parent;
    if (dup2(reason, STDERR_FILENO) >= 0 && is_bound && dup2(in, STDIN_FILENO) >= 0 && dup2(out, STDOUT_FILENO) >= 0) {
        closefrom(STDERR_FILENO + 1);
        (void)execle(p->program, TPM_CHECK_PROGRAM, c->network, c->node, now, p->directory, p->documents,
                     p->shares_user ? "shared" : "separate", (char *)NULL, variables);
    }

    (void)dprintf(STDERR_FILENO, "%s cannot be started: %s", p->program, strerror(errno));
    _exit(EXIT_INTERNAL);
}

/* The program's standard error is its reason. ERR_STORAGE and ERR_INTEGRITY stand for the faults that have a cure. */
static int await_program(pid_t pid, int reason, struct err *err)
{
    char text[TPM_CHECK_REASON_MAX] = "";
    (void)!io_read_full(reason, text, sizeof(text) - 1, &(size_t){0});
    (void)close(reason);

    int status = 0;
    if (TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) != pid || !WIFEXITED(status))
        return err_set(err, ERR_INTERNAL, TPM_CHECK_PROGRAM " has ended with signal %d. %s", WTERMSIG(status), text);

    const int length = (int)strcspn(text, "\n");
    switch (WEXITSTATUS(status)) {
    case TPM_FAULT_NONE:
        return 0;
    case TPM_FAULT_NEEDS_RESET:
        return err_set(err, ERR_INTEGRITY, "%.*s", length, text);
    case TPM_FAULT_DISK:
        return err_set(err, ERR_STORAGE, "%s: %.*s", tpm_files_paths()->directory, length, text);
    default:
        return err_set(err, ERR_INTERNAL, "%.*s", length, text);
    }
}

static int run_program(const struct tokend_config *c, int in, int out, struct err *err)
{
    int reason[2];
    const pid_t self = getpid(), pid = pipe2(reason, O_CLOEXEC) == 0 ? fork() : -1;
    if (pid < 0)
        return err_errno(err, ERR_INTERNAL, TPM_CHECK_PROGRAM " cannot be started");
    if (pid == 0)
        become_program(c, self, in, out, reason[1]);

    (void)close(reason[1]);
    return await_program(pid, reason[0], err);
}

static int write_fault(struct err *err)
{
    const bool is_disk = errno == ENOSPC || errno == EDQUOT || errno == EIO;
    return err_set(err, is_disk ? ERR_STORAGE : ERR_IO, "%s cannot be written: %s", tpm_files_paths()->directory,
                   strerror(errno));
}

static int lock_directory(int *ret, struct err *err)
{
    const char *path = tpm_files_paths()->directory;
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return write_fault(err);
    TRY(tpm_files_check_directory(err));

    const int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0 || TEMP_FAILURE_RETRY(flock(directory, LOCK_EX)) != 0)
        return write_fault(err);

    *ret = directory;
    return 0;
}

static int replace_list(const struct tokend_config *c, int directory, int in, struct err *err)
{
    (void)unlinkat(directory, NEW_LIST, 0);
    const int out = openat(directory, NEW_LIST, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (out < 0)
        return write_fault(err);
    TRY(run_program(c, in, out, err));

    if (fsync(out) != 0 || renameat(directory, NEW_LIST, directory, TPM_CHECK_LIST) != 0 || fsync(directory) != 0)
        return write_fault(err);
    (void)unlinkat(directory, TPM_CHECK_REQUEST, 0);
    return 0;
}

/* The request has a block on the disk already, so the reason fits even if the disk is full. */
static void answer_request(int directory, const char *reason)
{
    const int fd = openat(directory, TPM_CHECK_REQUEST, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0 && ftruncate(fd, 1) == 0)
        (void)!pwrite(fd, reason, strlen(reason), 1);
}

static void answer_node(int fd, const struct err *why)
{
    enum tpm_list_fault fault = TPM_FAULT_OTHER;
    if (why->code == ERR_STORAGE)
        fault = TPM_FAULT_DISK;
    else if (why->code == ERR_INTEGRITY)
        fault = TPM_FAULT_NEEDS_RESET;

    char answer[1 + ERR_TEXT_MAX];
    (void)snprintf(answer, sizeof(answer), "%c%s", '0' + fault, why->text);
    (void)send(fd, answer, strnlen(answer, TPM_CHECK_REASON_MAX), MSG_NOSIGNAL);
}

/* The process exits afterwards, which closes the files and releases the lock. */
int tpm_update_serve(const struct tokend_config *c, int fd)
{
    struct err err = {0};
    int directory = -1;
    if (lock_directory(&directory, &err) == 0 && replace_list(c, directory, fd, &err) == 0) {
        (void)send(fd, TPM_CHECK_ACCEPTED, strlen(TPM_CHECK_ACCEPTED), MSG_NOSIGNAL);
        return EXIT_DONE;
    }

    log_warn("the list was not replaced: %s", err.text);
    if (directory >= 0) {
        (void)unlinkat(directory, NEW_LIST, 0);
        answer_request(directory, err.text);
    }
    answer_node(fd, &err);
    return EXIT_DENIED;
}
