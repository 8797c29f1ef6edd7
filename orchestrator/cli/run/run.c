/* run: enfilade run: parses the options of both forms, and implements the one that passes a secret through a pipe. */
#include "common/base/io.h"
#include "orchestrator/cli/run/program.h"
#include "orchestrator/cli/run/supervisor.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define SECRET_FD 3

struct handover {
    struct secret *secret;
    size_t used;
    int fd; /* on which the command finds it */
    char **command;
    struct err *refused;
};

static int on_begin(void *arg, uint64_t plain_len)
{
    struct handover *h = arg;
    secret_free(h->secret); /* of a walk that was made in vain */
    h->secret = NULL;
    h->used = 0;
    if (plain_len > SECRET_MAX)
        return ERR_TOO_LONG;
    return secret_new_apart((size_t)plain_len, &h->secret) == 0 ? 0 : secret_fault((size_t)plain_len, h->refused);
}

static int on_piece(void *arg, struct bytes piece)
{
    struct handover *h = arg;
    if (piece.len > secret_len(h->secret) - h->used)
        return ERR_TOO_LONG;
    if (piece.len > 0)
        memcpy(secret_write(h->secret) + h->used, piece.p, piece.len);
    h->used += piece.len;
    return 0;
}

/* The pipe's reading end becomes the command's descriptor, nothing else of ours is left open. Returns an exit code. */
static int become(int reading, const struct handover *h)
{
    if (reading != h->fd ? dup2(reading, h->fd) == h->fd : fcntl(reading, F_SETFD, 0) == 0) {
        signal(SIGPIPE, SIG_DFL);
        execvp(h->command[0], h->command);
    }
    return program_fail(h->command[0]);
}

static volatile pid_t running; /* the command */

/* What somebody sends to us is meant for the command. What the terminal sends it has got by itself, but for the hangup:
 * that is told to the session's leader alone, which we may be. */
static void pass_on(int number, siginfo_t *info, void *context)
{
    int kept = errno;
    (void)context;
    if ((info->si_code <= 0 || number == SIGHUP) && running > 0)
        (void)kill(running, number);
    errno = kept;
}

/* The command begins with the signals as they are here before this. */
static pid_t start(int reading, const struct handover *h)
{
    static const int passed[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
    struct sigaction action = {.sa_sigaction = pass_on, .sa_flags = SA_SIGINFO | SA_RESTART};
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    pid_t child = fork();
    if (child > 0) {
        running = child;
        for (size_t i = 0; i < sizeof(passed) / sizeof(passed[0]); i++)
            (void)sigaction(passed[i], &action, NULL);
    }
    sigprocmask(SIG_SETMASK, &before, NULL);
    if (child == 0)
        _exit(become(reading, h));
    return child;
}

static int await(pid_t child)
{
    int status;
    while (waitpid(child, &status, 0) < 0) {
        if (errno != EINTR)
            return EXIT_INTERNAL;
    }
    running = 0;
    return program_exit_code(status);
}

/* The secret is wiped as soon as the pipe has it. */
static void hand_over(struct handover *h, int writing)
{
    (void)!io_write_all(writing, secret_borrow(h->secret)); /* the command need not read all of it */
    close(writing);
    secret_free(h->secret);
    h->secret = NULL;
}

static int fail(const char *what)
{
    fprintf(stderr, "enfilade: %s: %s\n", what, strerror(errno));
    return EXIT_INTERNAL;
}

static int run_child(struct handover *h, const int ends[2])
{
    pid_t child = start(ends[0], h);
    if (child < 0)
        return fail("cannot start a process");
    close(ends[0]);
    hand_over(h, ends[1]);
    return await(child);
}

/* Nobody stays to feed the pipe, so it must hold all at once. */
static int run_instead(struct handover *h, const int ends[2])
{
    int len = (int)secret_len(h->secret);
    if (fcntl(ends[1], F_GETPIPE_SZ) < len && fcntl(ends[1], F_SETPIPE_SZ, len) < len)
        return fail("--exec: the secret does not fit into a pipe: raise fs.pipe-max-size, or omit --exec");
    hand_over(h, ends[1]);
    return become(ends[0], h);
}

static int run_command(struct handover *h, bool exec)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return fail("cannot create a pipe");
    return exec ? run_instead(h, ends) : run_child(h, ends);
}

/* Descriptors 0 to 3 must not be handed out to our own sockets. */
static void reserve_descriptors(void)
{
    int fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd < SECRET_FD)
        fd = open("/dev/null", O_RDWR);
    if (fd > SECRET_FD)
        close(fd);
    else if (fd == SECRET_FD)
        (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
}

/* The words before "--" are ours, those after it the command's. */
static size_t split(struct operands operands)
{
    for (size_t i = 0; i < operands.count; i++) {
        if (strcmp(operands.at[i], "--") == 0)
            return i;
    }
    return operands.count;
}

static int run_with_variables(const struct supervisor_options *o, const struct walk_call *c, bool has_pipe,
                              char **command)
{
    if (has_pipe)
        return cli_usage("run: give either a name for the pipe, or --file, --template and --env");
    if (c->version != NULL || c->chain != NULL || c->explain || c->report != NULL || c->table)
        return cli_usage("run: --version, --chain, --explain, --report and --table apply only to a secret in a pipe");
    return supervisor_run(o, c, command);
}

struct arguments {
    struct supervisor_options supervisor;
    struct walk_call call;
    const char *fd;
};

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct arguments *a = arguments;
    const struct supervisor_options *o = &a->supervisor;
    size_t ours = split(operands);
    bool has_variables = o->env.count + o->file.count + o->template.count > 0;
    if ((!has_variables && ours != 1) || ours + 1 >= operands.count)
        return cli_usage("run: give --file, --template, --env or one secret's name, then -- and the command");
    char **command = (char **)(operands.at + ours + 1); /* execvp does not change them */
    if (has_variables)
        return run_with_variables(o, &a->call, ours > 0 || a->fd != NULL, command);
    if (o->on_change != NULL || o->check_every != NULL || o->user != NULL || o->file_owner != NULL ||
        o->directory != NULL)
        return cli_usage("run: --on-change, --user, --file-owner and --dir need --file, --template or --env");
    uint64_t number = SECRET_FD;
    if (a->fd != NULL)
        TRY(cli_value(text_u64(a->fd, "--fd", 0, 1023, &number, err), err));
    reserve_descriptors();
    struct handover h = {.fd = (int)number, .command = command, .refused = &a->call.refused};
    int exit_code = walk_call_run(&a->call, operands.at[0], on_begin, on_piece, &h);
    if (exit_code == EXIT_DONE)
        exit_code = run_command(&h, o->exec);
    secret_free(h.secret);
    return exit_code;
}

static const struct command_option options[] = {
    OPTION_LIST(struct arguments, supervisor.file, "file", "VAR=SECRET",
                "Put the secret into a file in memory that only the command's user can read, and the file's path into "
                "the variable. The file is deleted when the command ends. Can be repeated."),
    OPTION_LIST(struct arguments, supervisor.template, "template", "VAR=FILE",
                "The same for a copy of FILE, in which each {{ SECRET }} is replaced. Can be repeated."),
    OPTION_LIST(struct arguments, supervisor.env, "env", "VAR=SECRET",
                "Put the secret itself into the variable. The command's children inherit it, and other processes of "
                "its user can read it in /proc. Can be repeated."),
    OPTION_TEXT(struct arguments, supervisor.on_change, "on-change", "ACTION",
                "When a secret gets a new value, replace the files and send this signal, such as HUP. With `restart`, "
                "stop the command and start it again."),
    OPTION_TEXT(struct arguments, supervisor.check_every, "check-every", "SPAN",
                "How often to ask for new versions (default: 60s)."),
    OPTION_TEXT(struct arguments, supervisor.user, "user", "USER[:GROUP]", "Run the command as this user."),
    OPTION_TEXT(struct arguments, supervisor.file_owner, "file-owner", "USER",
                "Give the files to this user, for a command that changes its user by itself."),
    OPTION_TEXT(struct arguments, supervisor.directory, "dir", "DIR",
                "Keep the files in this directory on tmpfs, as DIR/VAR (default: a new directory)."),
    OPTION_FLAG(struct arguments, supervisor.exec, "exec",
                "Replace this process with the command. Not with files or --on-change."),
    OPTION_TEXT(struct arguments, fd, "fd", "N",
                "With NAME: use descriptor N, for example because socket activation uses 3."),
    WALK_CALL_ROWS(struct arguments, call),
};

const struct command command_run = {
    .operands = "[NAME] -- COMMAND [ARGUMENT...]",
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "All secrets are opened first. If one fails, the command is not started. SIGTERM, SIGINT, SIGHUP, SIGQUIT, "
        "SIGUSR1 and SIGUSR2 are forwarded to it. A secret may have up to 256 KiB. SECRET is a name, or NAME#FIELD for "
        "one field of a JSON or dotenv secret.\n"
        "\n"
        "With NAME in place of --file, --template and --env, the command reads that one secret from a pipe on its "
        "descriptor 3. --fd, --version, --chain, --explain, --report and --table apply only to this form.",
    .example = "enfilade run --file PASSWORD_FILE=shop/db --on-change HUP -- ./server --port 8080",
    .exit_codes = "that of the command, or 128 + n if signal n killed it. If a secret cannot be opened, that of "
                  "`enfilade secret get`.",
    .keeps_dashes = true,
    .run = run,
};
