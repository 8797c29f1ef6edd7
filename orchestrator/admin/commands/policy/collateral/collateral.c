/* collateral: `enfilade collateral`, which runs a subverb at each node of this host. */
#include "orchestrator/admin/commands/policy/collateral/collateral.h"
#include "orchestrator/admin/base/admin.h"
#include <string.h>

#define OUTPUT_MAX ((size_t)256 * 1024 * 1024)

static const char help[] =
    "enfilade collateral import FILE    Load a file from `enfilade-collateral` into running nodes.\n"
    "enfilade collateral list           List the collateral that the nodes have, and when it expires.\n"
    "enfilade collateral missing        List the items that workloads needed and the nodes did not have.\n"
    "\n"
    "  --config FILE       The client.yaml whose `nodes` list names the control sockets of this host. With a\n"
    "                      connected configuration that has a key, every node of the network is used.\n"
    "  --control SOCKET    Use only this node's socket (STATE/control), without a client.yaml.\n"
    "  --out FILE          With `missing`, write those workloads' evidence for `enfilade-collateral --missing`.\n"
    "  --json              Print JSON.\n"
    "\n"
    "Each node verifies each item against its vendor's root certificate and keeps the newest version. Items that\n"
    "a configuration server accepts reach the other nodes in about a minute. An outdated item is not an error.\n"
    "If a node refuses an item, the other items are still imported.\n"
    "\n"
    "Exit codes: 3 or 5 an item was refused, 4 a node does not answer.\n";

typedef int (*collateral_action)(const struct collateral_job *job, struct err *err);

/* These return exit codes. */
static int at_node(collateral_action action, const struct collateral_job *job)
{
    struct err err = {0};
    if (job->json != NULL) {
        json_open(job->json, NULL, '{');
        json_text(job->json, "node", job->node);
    }
    int rc = job->socket != NULL || job->remote != NULL ? action(job, &err)
                                                        : err_set(&err, ERR_CONFIG, "no control socket is configured");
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
    int exit_code = c == NULL ? at_node(action, &job) : EXIT_DONE;
    for (size_t i = 0; c != NULL && i < (job.remote != NULL ? job.remote->count : c->node_count); i++) {
        job.node = job.remote != NULL ? job.remote->nodes[i]->name : c->nodes[i].node;
        job.socket = job.remote != NULL ? NULL : c->nodes[i].control;
        int code = job.remote == NULL || job.remote->nodes[i]->is_voter ? at_node(action, &job) : EXIT_DONE;
        exit_code = exit_code != EXIT_DONE ? exit_code : code;
    }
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
        TRY(remote_open(&(struct remote_source){.config = path}, ret_remote, err));
        (void)!remote_sync(*ret_remote, NULL); /* only for the roster; each node's failure is reported below */
        return 0;
    }
    if ((*ret)->node_count == 0)
        return err_set(err, ERR_CONFIG, "%s has no `nodes`: list them, or give --control SOCKET", path);
    return 0;
}

static int run(int argc, char **argv, collateral_action action, size_t file_count)
{
    const char *config = NULL, *control = NULL, *out = NULL;
    bool json = false;
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {
        {"config", .value = &config}, {"control", .value = &control}, {"json", .flag = &json}, {"out", .value = &out}};
    size_t option_count = sizeof(options) / sizeof(options[0]) - (action != missing_list); /* only it has --out */
    int exit_code = cli_parse(argc, argv, options, option_count, help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count != file_count)
        return cli_usage("collateral: import takes one file, and list and missing take no argument");
    struct err err = {0};
    struct client_config *c = NULL;
    struct remote *remote = NULL;
    struct buf file = {0}, samples;
    buf_init(&samples, OUTPUT_MAX);
    int rc = file_count > 0 ? import_read(words.at[0], &file, &err) : 0;
    if (rc == 0 && control == NULL)
        rc = load_nodes(cli_config(config), action == missing_list, &c, &remote, &err);
    struct collateral_job job = {
        .node = control, .socket = control, .remote = remote, .file = buf_view(&file), .samples = &samples};
    exit_code = rc == 0 ? at_nodes(action, job, c, json) : cli_fail(&err, json);
    if (rc == 0 && out != NULL && file_write(out, buf_view(&samples), 0644, &err) != 0)
        exit_code = cli_fail(&err, false);
    buf_done(&samples);
    remote_close(remote);
    config_free(c);
    buf_done(&file);
    return exit_code;
}

static int run_import(int argc, char **argv)
{
    return run(argc, argv, import_into, 1);
}

static int run_list(int argc, char **argv)
{
    return run(argc, argv, list_collateral, 0);
}

static int run_missing(int argc, char **argv)
{
    return run(argc, argv, missing_list, 0);
}

int verb_collateral(int argc, char **argv)
{
    static const struct cli_sub subs[] = {{"import", run_import}, {"list", run_list}, {"missing", run_missing}};
    return cli_dispatch(argc, argv, subs, sizeof(subs) / sizeof(subs[0]), help);
}
