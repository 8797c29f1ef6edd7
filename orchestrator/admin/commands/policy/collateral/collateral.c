/* collateral: `enfilade collateral`, whose commands do the same at each node. */
#include "orchestrator/admin/commands/policy/collateral/collateral.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/remote/build_nodes.h"
#include "orchestrator/admin/remote/remote_login.h"
#include <string.h>

#define OUTPUT_MAX ((size_t)256 * 1024 * 1024)

typedef int (*collateral_action)(const struct collateral_job *job, struct err *err);

/* These return exit codes. */
static int at_node(collateral_action action, const struct collateral_job *job)
{
    struct err err = {0};
    if (job->json != NULL) {
        json_open(job->json, NULL, '{');
        json_text(job->json, "node", job->node);
    }

    int rc;
    if (job->socket != NULL || job->remote != NULL)
        rc = action(job, &err);
    else
        rc = err_set(&err, ERR_CONFIG, "no control socket is configured");
    if (rc == ERR_CLOSED)
        (void)err_wrap(&err, rc, "the node is not running, or its software release does not support collateral");

    if (rc != 0 && job->json != NULL) {
        json_text(job->json, "error", err_name(rc));
        json_text(job->json, "text", err.text);
    } else if (rc != 0) {
        size_t len = strlen(job->node);
        bool is_named = strncmp(err.text, job->node, len) == 0 && err.text[len] == ':';
        fprintf(stderr, "enfilade: %s%s%s\n", is_named ? "" : job->node, is_named ? "" : ": ", err.text);
    }

    if (job->json != NULL)
        json_close(job->json, '}');
    return rc != 0 ? (int)err_exit(rc) : EXIT_DONE;
}

static int at_each_node(collateral_action action, struct collateral_job job, const struct client_config *c)
{
    int exit_code = EXIT_DONE;
    for (size_t i = 0; i < (job.remote != NULL ? job.remote->count : c->node_count); i++) {
        if (job.remote != NULL && !job.remote->nodes[i]->is_voter)
            continue;

        job.node = job.remote != NULL ? job.remote->nodes[i]->name : c->nodes[i].node;
        job.socket = job.remote != NULL ? NULL : c->nodes[i].control;
        int code = at_node(action, &job);
        if (exit_code == EXIT_DONE)
            exit_code = code;
    }
    return exit_code;
}

/* If c is NULL, only the job's own socket is used. */
static int at_nodes(collateral_action action, struct collateral_job job, const struct client_config *c, bool json)
{
    struct buf out;
    struct json j;
    if (json) {
        buf_init(&out, OUTPUT_MAX);
        json_start(&j, &out);
        json_open(&j, NULL, '[');
        job.json = &j;
    }

    int exit_code = EXIT_DONE;
    if (c == NULL)
        exit_code = at_node(action, &job);
    else
        exit_code = at_each_node(action, job, c);

    if (!json)
        return exit_code;
    json_close(&j, ']');
    buf_str(&out, "\n");
    return cli_print(&out) == EXIT_DONE ? exit_code : EXIT_INTERNAL;
}

/* On a node's host, the control socket provides a login that can read at all nodes. */
static int load_nodes(const char *path, bool needs_no_key, struct client_config **ret, struct remote **ret_remote,
                      struct err *err)
{
    TRY(config_load(path, ret, err));
    if ((*ret)->is_connected && ((*ret)->key != NULL || needs_no_key)) {
        TRY(remote_login_open(&(struct remote_source){.config = path}, ret_remote, err));
        (void)!remote_sync(*ret_remote, NULL); /* only for the roster; each node's failure is reported below */
        return 0;
    }

    if ((*ret)->node_count == 0)
        return err_set(err, ERR_CONFIG, "%s has no `nodes`: list them, or give --control SOCKET", path);
    return 0;
}

struct arguments {
    const char *config, *control, *out;
    bool json;
};

/* `job` has the input or the output of the action. */
static int run(const struct arguments *a, collateral_action action, struct collateral_job job, struct err *err)
{
    struct client_config *c = NULL;
    int result = 0;
    job.node = a->control;
    job.socket = a->control;
    if (a->control == NULL)
        result = load_nodes(cli_config(a->config), action == missing_list, &c, &job.remote, err);
    if (result == 0 && action == import_into && job.remote != NULL)
        result = build_nodes_check_file(job.remote, job.file, err);
    if (result == 0)
        result = at_nodes(action, job, c, a->json);

    remote_close(job.remote);
    config_free(c);
    return result;
}

static int run_import(void *arguments, struct operands operands, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    TRY(import_read(operands.at[0], &file, err));
    return run(arguments, import_into, (struct collateral_job){.file = buf_view(&file)}, err);
}

static int run_list(void *arguments, struct operands, struct err *err)
{
    return run(arguments, list_collateral, (struct collateral_job){.node = NULL}, err);
}

static int run_missing(void *arguments, struct operands, struct err *err)
{
    const struct arguments *a = arguments;
    CLEANUP(buf_done) struct buf samples = {.max = OUTPUT_MAX};
    int result = run(a, missing_list, (struct collateral_job){.samples = &samples}, err);
    if (result >= 0 && a->out != NULL && file_write(a->out, buf_view(&samples), 0644, err) != 0)
        result = err->code;
    return result;
}

#define NODE_ROWS                                                                                                      \
    OPTION_TEXT(struct arguments, control, "control", "SOCKET",                                                        \
                "Use only this node's socket (STATE/control), without a client.yaml."),                                \
        OPTION_CONFIG(struct arguments, config), OPTION_JSON(struct arguments, json)

static const struct command_option options[] = {NODE_ROWS};
static const struct command_option missing_options[] = {
    OPTION_TEXT(struct arguments, out, "out", "FILE",
                "Write those workloads' evidence for `enfilade-collateral --missing`."),
    NODE_ROWS,
};

static const char which_nodes[] =
    "With a connected configuration that has a key, the command uses every node of the network. Otherwise it uses the "
    "nodes of this host, whose control sockets client.yaml lists under `nodes`.";

const struct command command_collateral_import = {
    .operands = "FILE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description = "Each node verifies each item against its vendor's root certificate and keeps the newest version. "
                   "Items that a configuration server accepts reach the other nodes in about a minute. An outdated "
                   "item is not an error. If a node refuses an item, the other items are still imported. FILE may also "
                   "be the --out file of `build sign` or `issuer publish`.",
    .notes = which_nodes,
    .example = "enfilade collateral import collateral.bin",
    .exit_codes = "0 done, 2 usage, 3 or 5 an item was refused, 4 a node does not answer.",
    .run = run_import,
};

const struct command command_collateral_list = {
    COMMAND_OPTIONS(struct arguments, options),
    .description = "Prints a line for each item at each node, with the times at which it was issued and expires.",
    .notes = which_nodes,
    .example = "enfilade collateral list --json",
    .run = run_list,
};

const struct command command_collateral_missing = {
    COMMAND_OPTIONS(struct arguments, missing_options),
    .description = "Lists the items that workloads needed and the nodes did not have.",
    .notes = which_nodes,
    .example = "enfilade collateral missing --out missing.bin",
    .run = run_missing,
};
