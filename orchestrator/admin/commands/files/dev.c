/* dev: enfilade dev: starts and stops a network for development. */
#include "common/base/clock.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/files/dev_files.h"
#include "orchestrator/admin/commands/files/dev_nodes.h"
#include "orchestrator/admin/host/background.h"
#include "orchestrator/admin/host/user.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/cli/shell_word.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote.h"
#include <errno.h>
#include <glob.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define START_MS 60000u
#define STOP_MS 15000u
#define ROUND_MS 50
#define SIGNER_PID "run/signer.pid"
#define SIGNER_LOG "run/signer.log"

/* ---- stopping */

static bool is_tokend(const char *pid_file)
{
    return strstr(pid_file, "-tokend.pid") != NULL;
}

/* Stops the programs whose pid files match, and adds those that were running to *count. */
static int stop_matching(const char *pattern, bool spares_tokends, size_t *count, struct err *err)
{
    glob_t found = {0};
    size_t kept = 0;
    if (glob(pattern, 0, NULL, &found) != 0)
        return 0;

    const char **files = alloc_zeroed(found.gl_pathc, sizeof(*files));

    for (size_t i = 0; i < found.gl_pathc; i++) {
        if (spares_tokends && is_tokend(found.gl_pathv[i]))
            continue;
        files[kept++] = found.gl_pathv[i];
        *count += background_is_running(found.gl_pathv[i]);
    }

    int rc = 0;
    if (!background_stop(files, kept, SIGTERM, STOP_MS) && !background_stop(files, kept, SIGKILL, STOP_MS))
        rc = err_set(err, ERR_UNAVAILABLE, "some programs do not exit; if they run in a container, stop them there");
    if (rc == 0)
        for (size_t i = 0; i < kept; i++)
            (void)unlink(files[i]);

    free((void *)files);
    globfree(&found);
    return rc;
}

/* `node wait` might start other programs. A signer needs the nodes to give up its lease, and the nodes need their
 * tokens until they have stopped. */
static int stop_programs(size_t *count, struct err *err)
{
    TRY(stop_matching("run/*-join.pid", false, count, err));
    TRY(stop_matching("run/*signer.pid", false, count, err));
    TRY(stop_matching("run/*.pid", true, count, err));
    return stop_matching("run/*.pid", false, count, err);
}

/* ---- starting */

struct starting {
    struct dev_nodes nodes;
    struct remote *remote;
    bool has_started_signer;
};

/* Asks all nodes. Only those in this directory have to answer. */
static int ask_nodes(struct starting *s, enum message_type type, enum message_type expected, struct err *err)
{
    struct remote *r = s->remote;
    (void)remote_ask_all(r, &(struct message){.type = type}, expected, REMOTE_WAIT_ALL);
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->answer == NULL && dev_nodes_have(&s->nodes, r, r->nodes[i]->name))
            return remote_explain(r, "not all nodes answer", err);
    return 0;
}

static int check_tokens(struct starting *s, struct err *err)
{
    TRY(ask_nodes(s, MESSAGE_STATUS_GET, MESSAGE_STATUS, err));
    for (size_t i = 0; i < s->remote->count; i++) {
        const struct remote_node *n = s->remote->nodes[i];
        if (n->answer == NULL || (n->roles & NODE_HSM) == 0)
            continue;

        if (!bytes_is(n->answer->status.token, "ok"))
            return err_set(err, ERR_UNAVAILABLE, "the token of %s is not available", n->name);
        if (!bytes_is(n->answer->status.ledger, "ready"))
            return err_set(err, ERR_UNAVAILABLE, "%s is waiting for its mirrors", n->name);
    }
    return 0;
}

static int check_serving(struct starting *s, struct err *err)
{
    struct remote *r = s->remote;
    size_t leased = 0;

    TRY(remote_sync(r, err));
    TRY(shelf_fresh(r->shelf, clock_system_now_ms(), err));
    TRY(ask_nodes(s, MESSAGE_VIEW_GET, MESSAGE_VIEW, err));

    for (size_t i = 0; i < r->count; i++) {
        const struct message *m = r->nodes[i]->answer;
        if (m != NULL && m->view.is_catching_up != 0)
            return err_set(err, ERR_UNAVAILABLE, "%s is catching up", r->nodes[i]->name);
        leased += m != NULL && m->view.signer.len > 0;
    }

    if (leased < r->majority)
        return err_set(err, ERR_UNAVAILABLE, "the status signer is not active");
    return check_tokens(s, err);
}

static int start_missing(struct starting *s, struct err *err)
{
    char path[CLI_PROGRAM_MAX];
    const char *const config = "../" CEREMONY_DEV_SIGNER;
    const struct user_command signer = {
        .words = {cli_program("enfilade", path), "signer", "--config", config}, .directory = "net", .out = SIGNER_LOG};

    TRY(dev_nodes_start(&s->nodes, s->remote, err));
    if (background_is_running(SIGNER_PID))
        return 0;
    if (s->has_started_signer)
        return background_explain_exit("the signer", SIGNER_LOG, ERR_UNAVAILABLE, err);

    s->has_started_signer = true;
    return user_start(USER_SELF, &signer, SIGNER_PID, err);
}

static void warn_of_absent(const struct starting *s)
{
    for (size_t i = 0; i < s->remote->count; i++)
        if (s->remote->nodes[i]->is_voter && s->remote->nodes[i]->answer == NULL)
            (void)fprintf(stderr,
                          "enfilade: warning: %s does not answer, and net/nodes has no admitted copy of it; start it "
                          "with `enfilade node start --dir`\n",
                          s->remote->nodes[i]->name);
}

/* Each round starts what is missing, because the roster may have changed, and a program that seemed to run may have
 * been stopping. After some days without the signer, this also waits until it has renewed the status. */
static int await_serving(struct starting *s, struct err *err)
{
    const uint64_t end_ms = clock_system_monotonic_ms() + START_MS;
    struct err why = {0};

    TRY(start_missing(s, err));
    while (check_serving(s, &why) != 0) {
        if (!clock_pause_before(end_ms, ROUND_MS))
            return err_set(err, ERR_DEADLINE, "the network did not become ready: %s", why.text);
        TRY(start_missing(s, err));
    }

    warn_of_absent(s);
    return start_missing(s, err);
}

static int start_programs(struct err *err)
{
    struct starting s = {.remote = NULL};
    int rc = dev_nodes_open(&s.nodes, err);
    if (rc == 0)
        rc = remote_login_open(&(struct remote_source){.config = DEV_FILES_CLIENT, .is_quiet = true}, &s.remote, err);
    if (rc == 0)
        rc = await_serving(&s, err);

    remote_close(s.remote);
    dev_nodes_close(&s.nodes);
    return rc;
}

static int check_installed(struct err *err)
{
    static const char *const programs[] = {"enfilade-node", "enfilade-tokend", "enfilade-tpm-list"};
    char path[CLI_PROGRAM_MAX];
    for (size_t i = 0; i < COUNT_OF(programs); i++)
        if (cli_program(programs[i], path) == programs[i])
            return err_set(err, ERR_CONFIG,
                           "%s is not installed next to this program; install the package enfilade-node", programs[i]);
    return 0;
}

/* A start that fails leaves nothing running. */
static int start_network(const char *directory, int *ret_lock, struct path *ret_directory, struct err *err)
{
    size_t count = 0;

    TRY(check_installed(err));
    TRY(dev_files_enter(directory, true, ret_lock, err));
    if (getcwd(ret_directory->text, sizeof(ret_directory->text) - sizeof("/" DEV_FILES_CLIENT)) == NULL)
        return file_fault(directory, errno, "opened", err);

    int rc = dev_files_create(err);
    if (rc == 0)
        rc = start_programs(err);
    if (rc != 0)
        (void)!stop_programs(&count, NULL);
    if (rc != 0)
        return err_wrap(err, rc, "%s", directory);
    return 0;
}

static int print_settings(const char *directory, bool json)
{
    const struct path config = path_in(directory, DEV_FILES_CLIENT);
    struct buf out = {.max = (size_t)16 * PATH_MAX};
    if (json) {
        struct json j = json_begin(&out);
        json_text(&j, "directory", directory);
        json_text(&j, "config", config.text);
        json_end(&j);
    } else {
        buf_printf(&out, "export ENFILADE_CONFIG=%s\n", shell_word(config.text).text);
    }

    if (!json && isatty(STDOUT_FILENO))
        (void)fprintf(stderr, "enfilade: the network is running; to use it in this shell, run the following line\n");
    return cli_print(&out);
}

/* ---- the commands */

struct arguments {
    bool json;
};

static int run_start(void *arguments, struct operands operands, struct err *err)
{
    const bool json = ((const struct arguments *)arguments)->json;
    struct path directory;
    int lock = -1;
    (void)signal(SIGCHLD, SIG_DFL); /* a caller that ignores it would hide how the programs exit */

    int rc = start_network(operands.at[0], &lock, &directory, err);
    if (lock >= 0)
        (void)close(lock);
    TRY(rc);
    return print_settings(directory.text, json);
}

static int run_stop(void *arguments, struct operands operands, struct err *err)
{
    size_t count = 0;
    CLEANUP(descriptor_close) int lock = -1;
    TRY(dev_files_enter(operands.at[0], false, &lock, err));
    TRY(stop_programs(&count, err));

    if (((const struct arguments *)arguments)->json)
        (void)printf("{\"stopped\": %zu}\n", count);
    else
        (void)fprintf(stderr, "enfilade: the network %s\n", count > 0 ? "has stopped" : "was not running");
    return EXIT_DONE;
}

static const struct command_option options[] = {OPTION_JSON(struct arguments, json)};

const struct command command_dev_start = {
    .operands = "DIR",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "The command creates the network in DIR if there is none, starts the programs that are not running, and "
        "returns when all nodes serve. It prints the shell's line that makes the other commands use this network.\n\n"
        "The network has four HSM nodes with software tokens, a configuration server and a status signer. It runs as "
        "the calling user, on loopback addresses of its own, so several can run at once. The logs and process ids are "
        "in DIR/run. It needs the packages enfilade-node and softhsm2.\n\n"
        "DIR holds all keys unencrypted, so such a network does not protect its secrets. Commands use the owner's key. "
        "To act in a role, pass its key from DIR/net/keys, as in `enfilade halt network --key "
        "DIR/net/keys/status.pem`.",
    .locks_memory = true,
    .is_evaluated = true,
    .example = "eval \"$(enfilade dev start demo)\"\n"
               "printf 'open sesame' | enfilade secret put shop/db\n"
               "enfilade secret get shop/db",
    .run = run_start,
};

const struct command command_dev_stop = {
    .operands = "DIR",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description = "Its secrets stay in DIR until you delete that directory.",
    .example = "enfilade dev stop demo",
    .run = run_stop,
};
