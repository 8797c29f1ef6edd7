/* dev: enfilade dev: starts and stops a network for development. */
#include "common/base/clock.h"
#include "common/base/file.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/path.h"
#include "orchestrator/admin/commands/files/dev_files.h"
#include "orchestrator/admin/commands/files/dev_process.h"
#include "orchestrator/admin/remote/remote.h"
#include "orchestrator/cli/json.h"
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define START_MS 60000u
#define SERVE_PAUSES 5 /* between two rounds of requests */
#define NODE_COUNT 5u
#define TOKEND_COUNT (NODE_COUNT - 1)

static const char *const node_names[NODE_COUNT] = {"n1", "n2", "n3", "n4", "c1"}; /* as in spec_default */

struct programs {
    struct dev_process tokends[TOKEND_COUNT], nodes[NODE_COUNT], signer;
};

static void programs_init(struct programs *p)
{
    *p = (struct programs){.signer.name = "signer"};
    for (size_t i = 0; i < NODE_COUNT; i++)
        (void)snprintf(p->nodes[i].name, sizeof(p->nodes[i].name), "%s", node_names[i]);
    for (size_t i = 0; i < TOKEND_COUNT; i++)
        (void)snprintf(p->tokends[i].name, sizeof(p->tokends[i].name), "%s-tokend", node_names[i]);
}

/* The signer goes first, so that it can give up its lease, and the nodes need their tokens until they have stopped. */
static int stop_programs(struct programs *p, size_t *ret_count, struct err *err)
{
    size_t signer = 0, nodes = 0, tokends = 0;
    TRY(dev_process_stop(&p->signer, 1, &signer, err));
    TRY(dev_process_stop(p->nodes, NODE_COUNT, &nodes, err));
    TRY(dev_process_stop(p->tokends, TOKEND_COUNT, &tokends, err));
    *ret_count = signer + nodes + tokends;
    return 0;
}

/* ---- starting */

/* Runs `program run --config nodes/NODE/file` for the first `count` nodes, and waits until they are ready. */
static int start_each(struct dev_process *all, size_t count, const char *program, const char *file, uint64_t end_ms,
                      struct err *err)
{
    char path[CLI_PROGRAM_MAX], config[64];
    for (size_t i = 0; i < count; i++) {
        (void)snprintf(config, sizeof(config), "nodes/%s/%s", node_names[i], file);
        TRY(dev_process_start(&all[i],
                              (const char *const[]){cli_program(program, path), "run", "--config", config, NULL}, err));
    }
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < count; k++) /* this one may be waiting for one that has failed */
            TRY(dev_process_check(&all[k], err));
        TRY(dev_process_await(&all[i], end_ms, err));
    }
    return 0;
}

static int check_tokens(struct remote *r, struct err *err)
{
    (void)remote_ask_all(r, &(struct message){.type = MESSAGE_STATUS_GET}, MESSAGE_STATUS, REMOTE_WAIT_ALL);
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *n = r->nodes[i];
        if (n->answer != NULL && (n->roles & NODE_HSM) != 0 && !bytes_is(n->answer->status.token, "ok"))
            return err_set(err, ERR_UNAVAILABLE, "the token of %s is not available", n->name);
    }
    return 0;
}

static int check_serving(struct remote *r, struct err *err)
{
    size_t leased = 0;
    TRY(remote_sync(r, err));
    TRY(shelf_fresh(r->shelf, clock_system_now_ms(), err));
    if (remote_ask_all(r, &(struct message){.type = MESSAGE_VIEW_GET}, MESSAGE_VIEW, REMOTE_WAIT_ALL) < r->voter_count)
        return remote_explain(r, "not all nodes answer", err);
    for (size_t i = 0; i < r->count; i++) {
        const struct message *m = r->nodes[i]->answer;
        if (m != NULL && m->view.is_catching_up != 0)
            return err_set(err, ERR_UNAVAILABLE, "%s is catching up", r->nodes[i]->name);
        leased += m != NULL && m->view.signer.len > 0;
    }
    if (leased < r->majority)
        return err_set(err, ERR_UNAVAILABLE, "the status signer is not active");
    return check_tokens(r, err);
}

static int start_missing(struct programs *p, uint64_t end_ms, struct err *err)
{
    char path[CLI_PROGRAM_MAX];
    const char *const config = "../" DEV_FILES_SIGNER;
    const char *const signer[] = {cli_program("enfilade", path), "signer", "--config", config, NULL};
    TRY(start_each(p->tokends, TOKEND_COUNT, "enfilade-tokend", "tokend.yaml", end_ms, err));
    TRY(start_each(p->nodes, NODE_COUNT, "enfilade-node", "node.yaml", end_ms, err));
    return dev_process_start(&p->signer, signer, err);
}

/* Each round starts what is missing, because a program that seemed to run may have been stopping. After some days
 * without the signer, this also waits until it has renewed the status. */
static int start_programs(struct programs *p, struct err *err)
{
    const uint64_t end_ms = clock_system_monotonic_ms() + START_MS;
    struct remote *r = NULL;
    struct err why = {0};
    TRY(remote_open(&(struct remote_source){.config = DEV_FILES_CLIENT, .is_quiet = true}, &r, err));
    int rc = start_missing(p, end_ms, err);
    while (rc == 0 && check_serving(r, &why) != 0) {
        for (int i = 0; i < SERVE_PAUSES; i++)
            dev_process_pause();
        rc = clock_system_monotonic_ms() < end_ms
                 ? start_missing(p, end_ms, err)
                 : err_set(err, ERR_DEADLINE, "the network did not become ready: %s", why.text);
    }
    remote_close(r);
    return rc != 0 ? rc : dev_process_check(&p->signer, err);
}

static int check_installed(struct err *err)
{
    static const char *const programs[] = {"enfilade-node", "enfilade-tokend"};
    char path[CLI_PROGRAM_MAX];
    for (size_t i = 0; i < sizeof(programs) / sizeof(programs[0]); i++)
        if (cli_program(programs[i], path) == programs[i])
            return err_set(err, ERR_CONFIG,
                           "%s is not installed next to this program; install the package enfilade-node", programs[i]);
    return 0;
}

/* A start that fails leaves nothing running. */
static int start_network(const char *directory, int *ret_lock, struct path *ret_directory, struct err *err)
{
    struct programs p;
    size_t count = 0;
    programs_init(&p);
    TRY(check_installed(err));
    TRY(dev_files_enter(directory, true, ret_lock, err));
    if (getcwd(ret_directory->text, sizeof(ret_directory->text) - sizeof("/" DEV_FILES_CLIENT)) == NULL)
        return file_fault(directory, errno, "opened", err);
    int rc = dev_files_create(err);
    if (rc == 0)
        rc = start_programs(&p, err);
    if (rc != 0)
        (void)!stop_programs(&p, &count, NULL);
    return rc != 0 ? err_wrap(err, rc, "%s", directory) : 0;
}

/* Inside single quotes, a POSIX shell gives no character a meaning except the closing quote. */
static void put_quoted(const char *text, struct buf *out)
{
    buf_str(out, "'");
    for (const char *c = text; *c != '\0'; c++)
        buf_put(out, *c == '\'' ? bytes_str("'\\''") : BYTES(c, 1));
    buf_str(out, "'");
}

static int print_settings(const char *directory, bool json)
{
    const struct path config = path_in(directory, DEV_FILES_CLIENT);
    struct buf out;
    struct json j;
    buf_init(&out, (size_t)16 * PATH_MAX);
    if (json) {
        json_start(&j, &out);
        json_open(&j, NULL, '{');
        json_text(&j, "directory", directory);
        json_text(&j, "config", config.text);
        json_close(&j, '}');
    } else {
        buf_str(&out, "export ENFILADE_CONFIG=");
        put_quoted(config.text, &out);
    }
    buf_str(&out, "\n");
    if (!json && isatty(STDOUT_FILENO))
        (void)fprintf(stderr, "enfilade: the network is running; to use it in this shell, run the following line\n");
    return cli_print(&out);
}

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
    if (rc != 0 && !json && !isatty(STDOUT_FILENO)) /* otherwise `eval "$(enfilade dev start DIR)"` would succeed */
        (void)puts("false");
    return rc == 0 ? print_settings(directory.text, json) : rc;
}

/* ---- stopping */

static int run_stop(void *arguments, struct operands operands, struct err *err)
{
    struct programs p;
    size_t count = 0;
    int lock = -1;
    programs_init(&p);
    int rc = dev_files_enter(operands.at[0], false, &lock, err);
    if (rc == 0)
        rc = stop_programs(&p, &count, err);
    if (lock >= 0)
        (void)close(lock);
    TRY(rc);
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
        "DIR holds all keys unencrypted, so such a network does not protect its secrets.",
    .locks_memory = true,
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
