/* program: prepares everything before fork, because other threads may hold locks. */
#include "orchestrator/cli/run/program.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXIT_CANNOT_RUN 126
#define EXIT_NO_COMMAND 127
#define USER_VARIABLES 3

struct environment {
    char **at;
    size_t count;
    char *owned[BINDINGS_COUNT_MAX + USER_VARIABLES];
    size_t owned_count;
};

void program_init(struct program *p, char **command, const struct run_user *user)
{
    p->command = command;
    p->user = user;
    p->environment = environ; /* the library installs a copy if it adds a variable */
    (void)sigprocmask(SIG_BLOCK, NULL, &p->mask);
    for (int fd = 0; fd < PROGRAM_DESCRIPTORS_MAX; fd++)
        p->is_inherited[fd] = fcntl(fd, F_GETFD) >= 0;
}

/* The first value that is added for a variable counts. */
static void add(struct environment *env, char *entry)
{
    size_t len = strcspn(entry, "=") + 1;
    for (size_t i = 0; i < env->count; i++)
        if (strncmp(env->at[i], entry, len) == 0)
            return;
    env->at[env->count++] = entry;
}

static bool add_text(struct environment *env, const char *variable, const char *value, const char *file)
{
    char *entry = NULL;
    if (asprintf(&entry, "%s=%s%s%s", variable, value, file[0] != '\0' ? "/" : "", file) < 0)
        return false;
    env->owned[env->owned_count++] = entry;
    add(env, entry);
    return true;
}

static bool environment_make(struct environment *env, const struct program *p, const struct bindings *bindings,
                             const char *directory)
{
    size_t inherited = 0;
    while (p->environment != NULL && p->environment[inherited] != NULL)
        inherited++;
    env->at = (char **)calloc(inherited + bindings->count + USER_VARIABLES + 1, sizeof(*env->at));
    if (env->at == NULL)
        return false;
    for (size_t i = 0; i < bindings->count; i++) {
        const struct binding *b = &bindings->at[i];
        if (b->kind == BINDING_ENV)
            add(env, (char *)secret_write(b->value));
        else if (!add_text(env, b->variable, directory, b->variable))
            return false;
    }
    const struct run_user *u = p->user;
    if (u != NULL && u->name[0] != '\0' &&
        !(add_text(env, "HOME", u->home, "") && add_text(env, "USER", u->name, "") &&
          add_text(env, "LOGNAME", u->name, "")))
        return false;
    for (size_t i = 0; i < inherited; i++)
        add(env, p->environment[i]);
    return true;
}

int program_fail(const char *command)
{
    int code = errno == ENOENT ? EXIT_NO_COMMAND : EXIT_CANNOT_RUN;
    dprintf(STDERR_FILENO, "enfilade: cannot run %s: %s\n", command, strerror(errno));
    return code;
}

/* tpm2-tss opens the TPM without O_CLOEXEC, and the command must not get that descriptor. */
static _Noreturn void become(const struct program *p, char **environment)
{
    for (int fd = STDERR_FILENO + 1; fd < PROGRAM_DESCRIPTORS_MAX; fd++)
        if (!p->is_inherited[fd])
            (void)close(fd);
    if (p->user != NULL && !run_user_become(p->user)) {
        dprintf(STDERR_FILENO, "enfilade: --user: cannot become user %u: %s\n", p->user->uid, strerror(errno));
        _exit(EXIT_CANNOT_RUN);
    }
    (void)sigprocmask(SIG_SETMASK, &p->mask, NULL);
    execvpe(p->command[0], p->command, environment);
    _exit(program_fail(p->command[0]));
}

int program_start(const struct program *p, const struct bindings *bindings, const char *directory, pid_t *ret_pid,
                  struct err *err)
{
    struct environment env = {.count = 0};
    int rc = environment_make(&env, p, bindings, directory) ? 0 : err_set(err, ERR_NOMEM, "out of memory");
    if (rc == 0) {
        pid_t pid = ret_pid != NULL ? fork() : 0;
        if (pid == 0)
            become(p, env.at);
        if (pid < 0)
            rc = err_set(err, ERR_IO, "cannot start a process: %s", strerror(errno));
        else
            *ret_pid = pid;
    }
    for (size_t i = 0; i < env.owned_count; i++)
        free(env.owned[i]);
    free((void *)env.at);
    return rc;
}

int program_exit_code(int wait_status)
{
    return WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : PROGRAM_EXIT_SIGNAL + WTERMSIG(wait_status);
}
