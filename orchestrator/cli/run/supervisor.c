/* supervisor: one poll loop over a signalfd and the requests for the secrets. */
#include "orchestrator/cli/run/supervisor.h"
#include "common/base/clock.h"
#include "orchestrator/cli/run/memory_directory.h"
#include "orchestrator/cli/run/program.h"
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define CHECK_MS 60000
#define STOP_MS 90000 /* from SIGTERM to SIGKILL, as systemd does */
#define TICK_MS 1000  /* while something waits for a time and not for a descriptor */

static const struct {
    const char *name;
    int number;
} forwarded[] = {{"HUP", SIGHUP},   {"INT", SIGINT},   {"QUIT", SIGQUIT},  {"TERM", SIGTERM},
                 {"USR1", SIGUSR1}, {"USR2", SIGUSR2}, {"WINCH", SIGWINCH}};

enum state { OPENING, RUNNING, RESTARTING, ENDED };

struct supervisor {
    const struct supervisor_options *options;
    bool json, restarts;
    int change_signal; /* 0 if the secrets are not watched */
    struct run_user user, owner;
    struct sources sources;
    struct bindings bindings;
    struct memory_directory directory;
    struct program program;

    enum state state;
    int signals, exit_code;
    pid_t pid;
    uint64_t kill_ms;      /* while RESTARTING */
    bool is_asked_to_stop; /* by the user, so the command is never restarted again */
};

/* ---- options */

static int read_on_change(struct supervisor *s, const char *text, struct err *err)
{
    const char *name = strncasecmp(text, "SIG", 3) == 0 ? text + 3 : text;
    s->restarts = strcmp(text, "restart") == 0;
    s->change_signal = s->restarts ? SIGTERM : 0;
    for (size_t i = 0; i < sizeof(forwarded) / sizeof(forwarded[0]); i++)
        if (strcasecmp(name, forwarded[i].name) == 0)
            s->change_signal = forwarded[i].number;
    if (s->change_signal == 0)
        return err_set(err, ERR_USAGE, "--on-change: give restart, or one of HUP, INT, QUIT, TERM, USR1, USR2, WINCH");
    bool ends_command = s->change_signal == SIGTERM || s->change_signal == SIGINT;
    if (s->options->env.count > 0 && !ends_command)
        return err_set(err, ERR_USAGE,
                       "--on-change %s: a running command cannot get a new value in --env: use --file, or "
                       "--on-change restart",
                       text);
    return 0;
}

static bool has_files(const struct supervisor_options *o)
{
    return o->file.count + o->template.count > 0;
}

static int check_combination(const struct supervisor_options *o, struct err *err)
{
    if (o->exec && (has_files(o) || o->on_change != NULL))
        return err_set(err, ERR_USAGE, "--exec works only with --env: files and --on-change need a process that stays");
    if (!has_files(o) && (o->directory != NULL || o->file_owner != NULL))
        return err_set(err, ERR_USAGE, "--dir and --file-owner need --file or --template");
    if (o->check_every != NULL && o->on_change == NULL)
        return err_set(err, ERR_USAGE, "--check-every needs --on-change");
    return 0;
}

static int find_user(const char *text, const char *option, struct run_user *ret, struct err *err)
{
    TRY(run_user_find(text, option, ret, err));
    if (geteuid() != 0 && ret->uid != geteuid())
        return err_set(err, ERR_USAGE, "%s: only root can name another user", option);
    return 0;
}

static int read_options(struct supervisor *s, uint64_t *ret_check_ms, struct err *err)
{
    const struct supervisor_options *o = s->options;
    const struct cli_list *lists[] = {
        [BINDING_ENV] = &o->env, [BINDING_FILE] = &o->file, [BINDING_TEMPLATE] = &o->template};
    TRY(check_combination(o, err));
    for (enum binding_kind kind = BINDING_ENV; kind <= BINDING_TEMPLATE; kind++)
        for (size_t i = 0; i < lists[kind]->count; i++)
            TRY(bindings_add(&s->bindings, kind, lists[kind]->at[i], &s->sources, err));
    if (o->user != NULL)
        TRY(find_user(o->user, "--user", &s->user, err));
    if (o->file_owner != NULL)
        TRY(find_user(o->file_owner, "--file-owner", &s->owner, err));
    if (o->on_change != NULL)
        TRY(read_on_change(s, o->on_change, err));
    *ret_check_ms = o->on_change != NULL ? CHECK_MS : 0;
    return o->check_every != NULL ? cli_span(o->check_every, "check-every", ret_check_ms, err) : 0;
}

/* ---- delivering values */

static void warn(const struct supervisor *s, struct err *err)
{
    (void)err_wrap(err, err->code, "warning: the command keeps the values that it has");
    (void)cli_fail(err, s->json);
}

static int deliver(struct supervisor *s, bool *ret_is_changed, struct err *err)
{
    TRY(bindings_compute(&s->bindings, &s->sources, err));
    if (s->directory.is_open)
        TRY(memory_directory_update(&s->directory, err));
    *ret_is_changed = false;
    for (size_t i = 0; i < s->bindings.count; i++) {
        struct binding *b = &s->bindings.at[i];
        *ret_is_changed = *ret_is_changed || bindings_is_changed(b);
        memcpy(b->delivered_hash, b->hash, HASH_LEN);
    }
    return 0;
}

/* Unless new versions are expected, this process keeps no secret and no connection. */
static int start_command(struct supervisor *s, struct err *err)
{
    bool is_changed;
    TRY(deliver(s, &is_changed, err));
    if (s->change_signal == 0)
        sources_close(&s->sources);
    TRY(program_start(&s->program, &s->bindings, s->directory.path, s->options->exec ? NULL : &s->pid, err));
    bindings_wipe(&s->bindings);
    s->state = RUNNING;
    return 0;
}

static void notify_command(struct supervisor *s, const struct source *source)
{
    if (s->state != RUNNING || (s->restarts && s->is_asked_to_stop))
        return;
    if (!s->json)
        fprintf(stderr, "enfilade: secret '%s' has changed (version %llu): %s the command\n", source->name,
                (unsigned long long)enf_secret_generation(source->secret), s->restarts ? "restarting" : "signalling");
    (void)kill(s->pid, s->change_signal);
    if (s->restarts) {
        s->state = RESTARTING;
        s->kill_ms = clock_system_monotonic_ms() + STOP_MS;
    }
}

/* Takes over the secret. A version that cannot be used is dropped, so that it does not hold back other secrets. */
static int take_secret(struct supervisor *s, struct source *source, struct enf_secret *secret, struct err *err)
{
    struct enf_secret *old = source->secret;
    bool is_changed = false;
    source->secret = secret;
    int rc = s->state != OPENING ? deliver(s, &is_changed, err) : 0;
    bindings_wipe(&s->bindings);
    if (rc != 0)
        source->secret = old;
    enf_secret_free(rc != 0 ? secret : old);
    if (is_changed)
        notify_command(s, source);
    return rc;
}

static int step_source(struct supervisor *s, struct source *source, struct err *err)
{
    struct enf_secret *secret = NULL;
    struct err why = {0};
    int rc = sources_step(source, &secret, &why);
    if (secret != NULL)
        rc = take_secret(s, source, secret, &why);
    if (rc != 0 && source->secret == NULL)
        return err_set(err, rc, "%s", why.text);
    if (rc != 0)
        warn(s, &why);
    return 0;
}

/* ---- signals */

static int take_signals(struct supervisor *s, struct err *err)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    sigaddset(&set, SIGPIPE); /* the command must not lose its files because our stderr was closed */
    for (size_t i = 0; i < sizeof(forwarded) / sizeof(forwarded[0]); i++)
        sigaddset(&set, forwarded[i].number);
    (void)signal(SIGCHLD, SIG_DFL);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    s->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    return s->signals >= 0 ? 0 : err_set(err, ERR_IO, "signalfd: %s", strerror(errno));
}

/* As the first process of a container, we also inherit the orphans. An attester's process is left to its thread. */
static int reap(struct supervisor *s, struct err *err)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG | __WNOTHREAD)) > 0;) {
        if (pid != s->pid)
            continue;
        s->pid = 0;
        if (s->state == RESTARTING && !s->is_asked_to_stop)
            return start_command(s, err);
        s->exit_code = program_exit_code(status);
        s->state = ENDED;
    }
    return 0;
}

static bool is_ignored(int number)
{
    struct sigaction action;
    return number == SIGWINCH || (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN);
}

/* The command gets the terminal's signals by itself, except for a hangup, which goes only to the session's leader. */
static void on_signal(struct supervisor *s, int number, bool is_from_terminal)
{
    if (s->state == OPENING && !is_ignored(number)) {
        s->exit_code = PROGRAM_EXIT_SIGNAL + number;
        s->state = ENDED;
    }
    if (s->pid <= 0)
        return;
    s->is_asked_to_stop = s->is_asked_to_stop || number == SIGTERM || number == SIGINT || number == SIGQUIT;
    if (!is_from_terminal || number == SIGHUP)
        (void)kill(s->pid, number);
}

static int read_signals(struct supervisor *s, struct err *err)
{
    struct signalfd_siginfo info;
    while (read(s->signals, &info, sizeof(info)) == (ssize_t)sizeof(info))
        if (info.ssi_signo != SIGCHLD && info.ssi_signo != SIGPIPE)
            on_signal(s, (int)info.ssi_signo, info.ssi_code > 0);
    return reap(s, err);
}

/* ---- the loop */

static int run_round(struct supervisor *s, struct err *err)
{
    struct pollfd fds[SOURCES_MAX + 1] = {{.fd = s->signals, .events = POLLIN}};
    size_t count = s->sources.count;
    int timeout_ms = s->state == RESTARTING ? TICK_MS : -1;
    for (size_t i = 0; i < count; i++) {
        struct err why = {0};
        fds[i + 1].events = POLLIN;
        if (sources_prepare(&s->sources, &s->sources.at[i], &fds[i + 1].fd, &why) == 0)
            continue;
        if (s->state == OPENING)
            return err_set(err, why.code, "%s", why.text);
        timeout_ms = TICK_MS; /* out of memory or descriptors, which must not end the command */
    }
    (void)poll(fds, count + 1, timeout_ms);
    TRY(read_signals(s, err));
    for (size_t i = 0; i < count && s->state != ENDED; i++)
        if (fds[i + 1].revents != 0)
            TRY(step_source(s, &s->sources.at[i], err));
    if (s->state == RESTARTING && clock_system_monotonic_ms() >= s->kill_ms)
        (void)kill(s->pid, SIGKILL);
    return s->state == OPENING && sources_are_open(&s->sources) ? start_command(s, err) : 0;
}

static int supervise(struct supervisor *s, const struct walk_call *call, char **command, struct err *err)
{
    const struct supervisor_options *o = s->options;
    const struct run_user *user = o->user != NULL ? &s->user : NULL;
    uint64_t check_ms = 0;
    program_init(&s->program, command, user);
    TRY(read_options(s, &check_ms, err));
    TRY(take_signals(s, err));
    if (has_files(o))
        TRY(memory_directory_open(&s->directory, o->directory, &s->bindings, o->file_owner != NULL ? &s->owner : user,
                                  err));
    TRY(sources_open(&s->sources, call, check_ms, err));
    while (s->state != ENDED)
        TRY(run_round(s, err));
    return 0;
}

int supervisor_run(const struct supervisor_options *o, const struct walk_call *call, char **command)
{
    static struct supervisor s; /* large */
    struct err err = {0};
    s.options = o;
    s.json = call->json;
    s.signals = -1;
    int rc = supervise(&s, call, command, &err);
    memory_directory_close(&s.directory);
    sources_close(&s.sources);
    bindings_done(&s.bindings);
    if (s.signals >= 0)
        (void)close(s.signals);
    return rc == 0 ? s.exit_code : cli_fail(&err, call->json);
}
