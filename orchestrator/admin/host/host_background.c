/* host_background: runs the same command lines as the units in deploy/systemd. */
#include "orchestrator/admin/host/host_background.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "orchestrator/admin/host/background.h"
#include "orchestrator/admin/host/host_dev.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/admin/host/host_supervised.h"
#include "orchestrator/client/control.h"
#include <signal.h>
#include <string.h>
#include <unistd.h>

#define POLL_MS 100
#define STOP_MS 30000u

static const char *const names[] = {[HOST_TOKEND] = "enfilade-tokend",
                                    [HOST_NODE] = "enfilade-node",
                                    [HOST_SIGNER] = "enfilade-signer",
                                    [HOST_WAITER] = "enfilade-join"};

/* The programs of a development network are named after the directories of their nodes. */
static struct path name_of(const struct host *h, enum host_program program, const char *extension)
{
    static const char *const dev_suffixes[] = {
        [HOST_TOKEND] = "-tokend", [HOST_NODE] = "", [HOST_SIGNER] = "-signer", [HOST_WAITER] = "-join"};
    struct path name;
    if (host_dev_is_used(h))
        (void)snprintf(name.text, sizeof(name.text), "%.255s%s%s", strrchr(h->etc.text, '/') + 1, dev_suffixes[program],
                       extension);
    else
        (void)snprintf(name.text, sizeof(name.text), "%s%s", names[program], extension);
    return name;
}

static struct path file_of(const struct host *h, enum host_program program, const char *installed,
                           const char *extension)
{
    const struct path name = name_of(h, program, extension);
    if (host_dev_is_used(h))
        return path_in(host_dev_run_directory(h).text, name.text);
    return path_in(h->is_installed ? installed : h->etc.text, name.text);
}

static struct path pid_file(const struct host *h, enum host_program program)
{
    return file_of(h, program, "/run", ".pid");
}

static struct path log_file(const struct host *h, enum host_program program)
{
    return file_of(h, program, "/var/log", ".log");
}

bool host_background_is_running(const struct host *h, enum host_program program)
{
    return background_is_running(pid_file(h, program).text);
}

int host_background_start(const struct host *h, enum host_program program, struct err *err)
{
    if (host_supervised_is_used(h))
        return host_supervised_start(h, names[program], err);

    static const char *const configs[] = {
        [HOST_TOKEND] = "tokend.yaml",
        [HOST_NODE] = "node.yaml",
        [HOST_SIGNER] = "operator.yaml",
        [HOST_WAITER] = "",
    };
    char found[CLI_PROGRAM_MAX];
    const char *file = cli_program(program <= HOST_NODE ? names[program] : "enfilade", found);
    const struct path config = path_in(h->etc.text, configs[program]), key = path_in(h->etc.text, HOST_STATUS_KEY);
    const struct path log = log_file(h, program);
    const struct user *const users[] = {
        [HOST_TOKEND] = &h->token_user,
        [HOST_NODE] = &h->node_user,
        [HOST_SIGNER] = USER_SELF,
        [HOST_WAITER] = USER_SELF,
    };
    struct user_command commands[] = {
        [HOST_TOKEND] = {.words = {file, "run", "--config", config.text}},
        [HOST_NODE] = {.words = {file, "run", "--config", config.text}},
        [HOST_SIGNER] = {.words = {file, "signer", "--config", config.text, "--key", key.text}},
        [HOST_WAITER] = {.words = {file, "node", "wait", h->is_installed ? NULL : "--dir", h->etc.text}}};

    if (host_background_is_running(h, program))
        return 0;

    static bool has_announced;
    if (!has_announced)
        node_command_progress(h->command, "starting in the background, with logs in %.*s",
                              (int)(strrchr(log.text, '/') - log.text), log.text);
    has_announced = true;

    commands[program].out = log.text;
    TRY(host_keys_prepare(h, err));
    return user_start(users[program], &commands[program], pid_file(h, program).text, err);
}

int host_background_stop(const struct host *h, enum host_program program, struct err *err)
{
    if (host_supervised_is_used(h))
        return host_supervised_stop(h, names[program], err);

    const struct path file = pid_file(h, program);
    if (!background_is_running(file.text))
        return 0;

    node_command_progress(h->command, "stopping %s", names[program]);
    if (background_stop((const char *const[]){file.text}, 1, SIGTERM, STOP_MS))
        return 0;
    return err_set(err, ERR_DEADLINE, "%s does not stop: see %s and %s", names[program], file.text,
                   log_file(h, program).text);
}

int host_background_check(const struct host *h, enum host_program program, struct err *err)
{
    if (host_supervised_is_used(h) || host_background_is_running(h, program))
        return 0;
    return background_explain_exit(name_of(h, program, "").text, log_file(h, program).text, ERR_CONFIG, err);
}

/* The control socket answers while an HSM node still waits for its mirrors. */
static bool is_serving(const struct host *h)
{
    CLEANUP_POINTER(message_free)
    struct message *m =
        control_get(path_in(h->state.text, "control").text, MESSAGE_STATUS_GET, MESSAGE_STATUS, &(struct err){0});
    return m != NULL && (!h->is_hsm || bytes_is(m->status.ledger, "ready"));
}

int host_background_await_node(const struct host *h, unsigned timeout_s, struct err *err)
{
    const uint64_t until_ms = clock_system_monotonic_ms() + UINT64_C(1000) * timeout_s;
    while (!is_serving(h)) {
        if (h->is_hsm)
            TRY(host_background_check(h, HOST_TOKEND, err));
        TRY(host_background_check(h, HOST_NODE, err));

        if (!clock_pause_before(until_ms, POLL_MS))
            return err_set(err, ERR_DEADLINE,
                           "%s does not serve yet, and keeps trying: %s shows what it is waiting for", h->name,
                           host_supervised_is_used(h) ? "the log of its container" : log_file(h, HOST_NODE).text);
    }
    return 0;
}
