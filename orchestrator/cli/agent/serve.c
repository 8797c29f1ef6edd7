/* serve: `enfilade agent`, the loop that serves the sockets and keeps one watch for each secret. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/notify.h"
#include "orchestrator/cli/agent/program_socket.h"
#include "orchestrator/cli/agent/systemd_sockets.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/warnings.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#define ROUND_MS 1000
#define WATCH_AGAIN_MS 10000 /* the delay after a watch has failed */

struct watch {
    const char *name;
    struct enf_request *request;
    uint64_t again_ms;
    int failure; /* the error that was logged last */
};

struct agent {
    struct access *access;
    struct enf *e;
    struct systemd_sockets *systemd;
    struct program_socket *programs;
    struct watch watches[ACCESS_SECRETS_MAX];
    int folder, signals;
    bool is_stopping;
};

/* ---- events from the library */

static void on_unknown(const char *secret, const char *kind, const char *name)
{
    log_warn("secret '%s': this host has no %s '%s'; restart the agent once it exists", secret, kind, name);
}

/* A password that was written in place of a name is often a valid name, but then hardly ever has a slash. */
static bool may_quote_value(const struct enf_notice *n)
{
    char quoted[SECRET_NAME_MAX + 3];
    (void)snprintf(quoted, sizeof(quoted), "'%s'", n->name);
    return str_equal(n->what, "waiting") && strchr(n->name, '/') == NULL && strstr(n->text, quoted) != NULL;
}

static enum log_level level_of(const struct enf_notice *n)
{
    if (n->severity == ENF_NOTE)
        return LOG_LEVEL_INFO;
    return n->severity == ENF_WARNING ? LOG_LEVEL_WARN : LOG_LEVEL_ERROR;
}

static void on_notice(void *arg, const struct enf_notice *n)
{
    const struct agent *a = arg;
    const struct access_secret *listed = access_find(a->access, n->name);
    if (listed != NULL && may_quote_value(n)) {
        log_info("secrets[%td].name: no secret with that name is available; trying again", listed - a->access->secrets);
        return;
    }

    log_line(level_of(n), "%s", n->text);
}

static void watch_end(struct watch *w, int rc)
{
    const struct enf_result *r = enf_result_of(w->request);
    if (rc == 0)
        log_info("secret '%s' has changed:%s%s%s", w->name, (r->changed & ENF_CHANGED_SECRET) != 0 ? " envelope" : "",
                 (r->changed & ENF_CHANGED_POLICY) != 0 ? " policy" : "",
                 (r->changed & ENF_CHANGED_DEVICE) != 0 ? " device certificate" : "");
    else if (rc != w->failure)
        log_warn("secret '%s' could not be opened now: %s", w->name, r->text);

    w->failure = rc;
    w->again_ms = clock_system_monotonic_ms() + (rc == 0 ? ROUND_MS : WATCH_AGAIN_MS);
    enf_request_free(w->request);
    w->request = NULL;
}

static void watch_step(void *arg)
{
    struct watch *w = arg;
    int rc = enf_step(w->request);
    if (rc != ENF_PENDING)
        watch_end(w, rc);
}

static void watch_poll(const struct agent *a, struct watch *w, struct agent_io_round *r)
{
    bool is_due = w->request == NULL && clock_system_monotonic_ms() >= w->again_ms;
    if (is_due && enf_request_watch(a->e, w->name, &w->request) == 0) {
        if (a->access->is_warm)
            (void)enf_set_warm(w->request);
        int rc = enf_start(w->request);
        if (rc != ENF_PENDING)
            watch_end(w, rc);
    }

    if (w->request != NULL)
        agent_io_poll(r, enf_fd(w->request), POLLIN, watch_step, w);
}

/* ---- start */

/* Uses a signalfd, so that signals are handled between steps and never during a delivery. */
static int take_signals(struct agent *a, struct err *err)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGHUP);

    (void)signal(SIGPIPE, SIG_IGN);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    a->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    if (a->signals < 0)
        return err_set(err, ERR_IO, "signalfd: %s", strerror(errno));
    return 0;
}

/* Anyone who can write to the directory could replace our sockets. */
static int take_folder(struct agent *a, struct err *err)
{
    const char *path = a->access->sockets;
    struct stat st;
    TRY(file_make_folder(path, 0755, err));
    a->folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (a->folder < 0 || fstat(a->folder, &st) != 0)
        return file_fault(path, errno, "opened", err);

    if (st.st_uid != geteuid() || (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
        return err_set(err, ERR_CONFIG, "sockets: %s must be owned by the agent's user, and not writable by others",
                       path);
    if (flock(a->folder, LOCK_EX | LOCK_NB) != 0)
        return err_set(err, ERR_CONFIG, "sockets: another agent is using %s", path);
    return 0;
}

static int open_client(struct agent *a, const char *config, struct err *err)
{
    int rc = enf_open(a->access->client, &a->e);
    if (rc != 0)
        return err_set(err, rc, "%s", enf_error(NULL));

    for (size_t i = 0; i < a->access->count; i++) {
        const char *wanted = a->access->secrets[i].name;
        struct client_operation known;
        if (config_resolve(a->e->config, wanted, &known, NULL) != 0)
            return err_set(err, ERR_CONFIG, "%s: secrets[%zu].name: %s has no secret or owner for that name", config, i,
                           a->access->client);
        a->watches[i].name = wanted;
    }

    enf_observe_notices(a->e, on_notice, a);
    return 0;
}

static int agent_open(struct agent *a, const char *config, struct err *err)
{
    TRY(take_signals(a, err));
    TRY(access_load(config, on_unknown, &a->access, err));
    TRY(open_client(a, config, err));
    TRY(take_folder(a, err));
    TRY(systemd_sockets_open(a->e, a->access, &a->systemd, err));
    return program_socket_open(a->e, a->access, &a->programs, err);
}

static void agent_close(struct agent *a)
{
    systemd_sockets_close(a->systemd);
    program_socket_close(a->programs);
    for (size_t i = 0; i < ACCESS_SECRETS_MAX; i++)
        enf_request_free(a->watches[i].request);
    enf_close(a->e);
    access_free(a->access);
    if (a->folder >= 0)
        (void)close(a->folder);
    if (a->signals >= 0)
        (void)close(a->signals);
}

/* ---- the loop */

static void on_signal(void *arg)
{
    struct agent *a = arg;
    struct signalfd_siginfo info;
    if (read(a->signals, &info, sizeof(info)) != (ssize_t)sizeof(info))
        return;

    if (info.ssi_signo == SIGHUP)
        log_warn("SIGHUP is ignored: documents and the certificate are reloaded automatically, and a change of "
                 "agent.yaml needs a restart");
    else
        a->is_stopping = true;
}

static int serve_round(struct agent *a, struct err *err)
{
    struct agent_io_round r;
    r.count = 0;
    agent_io_poll(&r, a->signals, POLLIN, on_signal, a);
    TRY(systemd_sockets_poll(a->systemd, &r, err));
    program_socket_poll(a->programs, &r);
    for (size_t i = 0; i < a->access->count; i++)
        watch_poll(a, &a->watches[i], &r);

    if (poll(r.fds, r.count, ROUND_MS) < 0 && errno != EINTR)
        return err_set(err, ERR_IO, "poll: %s", strerror(errno));
    for (size_t i = 0; i < r.count; i++)
        if (r.fds[i].revents != 0)
            r.steps[i](r.args[i]);
    return 0;
}

static int serve(struct agent *a, struct err *err)
{
    uint64_t alive_ms = 0;
    log_info("ready in %s", a->access->sockets);
    notify_ready("serving");

    while (!a->is_stopping) {
        TRY(serve_round(a, err));
        if (clock_system_monotonic_ms() >= alive_ms) {
            notify_alive();
            alive_ms = clock_system_monotonic_ms() + ROUND_MS;
        }
    }

    notify_stopping();
    return 0;
}

struct arguments {
    const char *config;
    bool json, allows_swap;
};

static int run(void *arguments, struct operands, struct err *err)
{
    const struct arguments *given = arguments;

    if (given->allows_swap)
        secret_allow_swap();
    warnings_flush();
    log_setup("enfilade", given->json, LOG_LEVEL_INFO);

    CLEANUP(agent_close) struct agent a = {.folder = -1, .signals = -1};
    TRY(agent_open(&a, given->config != NULL ? given->config : ACCESS_CONFIG, err));
    return serve(&a, err);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct arguments, config, "config", "FILE",
                "The agent.yaml that says who may have which secret (default: " ACCESS_CONFIG ")."),
    OPTION_ALLOW_SWAP(struct arguments, allows_swap),
    OPTION_JSON(struct arguments, json),
};

const struct command command_agent = {
    COMMAND_OPTIONS(struct arguments, options),
    .description = "The agent keeps documents current and connections to the nodes open. It does not cache secrets: it "
                   "walks the chain for each reader, and waits if the network, clock, TPM or nodes are not ready. A "
                   "unit reads a secret with this setting, and does not start without the whole secret:\n"
                   "  LoadCredential=ID:" ACCESS_SOCKETS "/credentials/NAME\n\n"
                   "A SetCredential= with the same ID is used if the agent refuses. A unit with Type=simple counts as "
                   "started while it still waits. If the agent is killed with SIGKILL in the moment in which it "
                   "answers, the unit may start with an empty credential.\n\n"
                   "A program can connect to `socket` in the agent's directory, and send a secret's name and a "
                   "newline. The answer is `ok LENGTH`, a newline and the secret, which is valid only if all LENGTH "
                   "bytes arrive, or `error CODE TEXT` and a newline, where CODE is -ENF_ERR_* from enfilade.h.",
    .notes = "With --json, the log consists of JSON lines too.",
    .example = "enfilade agent --config " ACCESS_CONFIG,
    .exit_codes = "0 stopped by SIGTERM or SIGINT, 1 internal, 2 usage or configuration, 5 integrity.",
    .run = run,
};
