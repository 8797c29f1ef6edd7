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

static const char help[] =
    "enfilade run [NAME] [options] -- COMMAND [ARGUMENT...]: run a command with secrets in files or variables\n"
    "\n"
    "All secrets are opened first. If one fails, the command is not started, and the exit code is that of `enfilade\n"
    "open`. Otherwise it is the command's, or 128 + n if signal n killed it. SIGTERM, SIGINT, SIGHUP, SIGQUIT, "
    "SIGUSR1\n"
    "and SIGUSR2 are forwarded. A secret may have up to 256 KiB. SECRET is a name, or NAME#FIELD for one field of a\n"
    "JSON or dotenv secret. The first three options can be repeated.\n"
    "\n"
    "  --file VAR=SECRET  Put the secret into a file in memory that only the command's user can read, and the file's\n"
    "                   path into the variable. The file is deleted when the command ends.\n"
    "  --template VAR=FILE  The same for a copy of FILE, in which each {{ SECRET }} is replaced.\n"
    "  --env VAR=SECRET  Put the secret itself into the variable. The command's children inherit it, and other\n"
    "                   processes of its user can read it in /proc.\n"
    "  --on-change ACTION  When a secret gets a new value, replace the files and send this signal, such as HUP. With\n"
    "                   `restart`, stop the command and start it again.\n"
    "  --check-every SPAN  How often to ask for new versions (default: 60s).\n"
    "  --user USER[:GROUP]  Run the command as this user.\n"
    "  --file-owner USER  Give the files to this user, for a command that changes its user by itself.\n"
    "  --dir DIR        Keep the files in this directory on tmpfs, as DIR/VAR (default: a new directory).\n"
    "  --exec           Replace this process with the command. Not with files or --on-change.\n"
    "\n"
    "With NAME in place of these options, the command reads that one secret from a pipe on its descriptor 3. --fd,\n"
    "--version, --chain, --explain, --report and --table apply only to this form.\n"
    "\n"
    "  --fd N           Use descriptor N, for example because socket activation uses 3.\n" WALK_CALL_HELP;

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
static int split(int argc, char **argv)
{
    for (int i = 0; i < argc; i++) {
        if (strcmp(argv[i], "--") == 0)
            return i;
    }
    return argc;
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

int verb_run(int argc, char **argv)
{
    const char *fd = NULL;
    struct supervisor_options o = {.exec = false};
    struct walk_call call = {0};
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {WALK_CALL_OPTIONS(call),
                                         {"exec", .flag = &o.exec},
                                         {"fd", .value = &fd},
                                         {"env", .list = &o.env},
                                         {"file", .list = &o.file},
                                         {"template", .list = &o.template},
                                         {"on-change", .value = &o.on_change},
                                         {"check-every", .value = &o.check_every},
                                         {"user", .value = &o.user},
                                         {"file-owner", .value = &o.file_owner},
                                         {"dir", .value = &o.directory}};
    int ours = split(argc, argv);
    int exit_code = cli_parse(ours, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    bool has_variables = o.env.count + o.file.count + o.template.count > 0;
    if ((!has_variables && words.count != 1) || ours + 1 >= argc)
        return cli_usage("run: give --file, --template, --env or one secret's name, then -- and the command");
    if (has_variables)
        return run_with_variables(&o, &call, words.count > 0 || fd != NULL, argv + ours + 1);
    if (o.on_change != NULL || o.check_every != NULL || o.user != NULL || o.file_owner != NULL || o.directory != NULL)
        return cli_usage("run: --on-change, --user, --file-owner and --dir need --file, --template or --env");
    struct err err = {0};
    uint64_t number = SECRET_FD;
    if (fd != NULL && text_u64(fd, "--fd", 0, 1023, &number, &err) != 0)
        return cli_usage("%s", err.text);
    reserve_descriptors();
    struct handover h = {.fd = (int)number, .command = argv + ours + 1, .refused = &call.refused};
    exit_code = walk_call_run(&call, words.at[0], on_begin, on_piece, &h);
    if (exit_code == EXIT_DONE)
        exit_code = run_command(&h, o.exec);
    secret_free(h.secret);
    return exit_code;
}
