/* network_status: enfilade network status: reads the options, and reports on this host's nodes. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/status/exposure_report.h"
#include "orchestrator/admin/commands/status/health_report.h"
#include "orchestrator/admin/commands/status/margin_report.h"
#include "orchestrator/admin/commands/status/network_watch.h"
#include "orchestrator/admin/commands/status/survey_command.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/client/control.h"
#include <inttypes.h>
#include <string.h>

static void print_row(const struct msg_status *s)
{
    printf("%-14.*s %-7.*s %-8.*s %9" PRIu64 "s %10" PRIu64 "  ", PRINTF_BYTES(s->node), PRINTF_BYTES(s->role),
           PRINTF_BYTES(s->token), s->uptime_ms / 1000, s->tree_size);

    for (size_t i = 0; i < s->documents.count; i++) {
        const struct msg_document_version *d = &s->documents.at[i];
        if (d->name.len == 0)
            printf("%s%.*s %" PRIu64, i > 0 ? ", " : "", PRINTF_BYTES(d->type), d->version);
    }

    const struct value_text until = time_text(s->status_expires_ms);
    printf("%s%s\n", s->status_expires_ms != 0 ? " until " : "", s->status_expires_ms != 0 ? until.text : "");

    if (s->ledger.len > 0 && !bytes_is(s->ledger, "ready"))
        printf("%-14s ledger %.*s\n", "", PRINTF_BYTES(s->ledger));
    if (s->refuses.len > 0)
        printf("%-14s %s: %.*s\n", "", bytes_is(s->role, "config") ? "is not ready" : "refuses every workload",
               PRINTF_BYTES(s->refuses));
}

/* Prints the options with which an outsider verifies a proof. A node lists its newest root last. */
static void print_hashes(const struct msg_status *s)
{
    char root[2 * HASH_LEN + 1] = "", roster[2 * HASH_LEN + 1] = "";
    for (size_t i = 0; i < s->documents.count; i++) {
        const struct msg_document_version *d = &s->documents.at[i];
        if (d->hash.len == HASH_LEN && bytes_is(d->type, "root"))
            hex_encode(d->hash, root);
        if (d->hash.len == HASH_LEN && bytes_is(d->type, "roster"))
            hex_encode(d->hash, roster);
    }

    if (roster[0] != '\0')
        printf("%-14s for proofs: --root %s --roster %s\n", "", root, roster);
}

static void put_failure(struct json *j, const char *node, const struct err *err)
{
    json_open(j, NULL, '{');
    json_text(j, "node", node);
    json_text(j, "error", err_name(err->code));
    json_text(j, "text", err->text);
    json_close(j, '}');
}

/* Returns the exit code. */
static int ask_node(const struct client_node *n, bool is_connected, bool with_hashes,
                    const struct exposure_report *exposed, size_t place, struct json *j, struct health_report *sum)
{
    struct message question = {.type = MESSAGE_STATUS_GET}, *answer = NULL;
    struct err err = {0};
    int rc;
    if (n->control == NULL)
        rc = err_set(&err, ERR_CONFIG, "no control socket is configured");
    else
        rc = control_ask(n->control, &question, MESSAGE_STATUS, &answer, &err);
    if (rc != 0) {
        if (j != NULL)
            put_failure(j, n->node, &err);
        else
            printf("%-14s %s\n", n->node, err.text);
        return EXIT_UNAVAILABLE;
    }

    const struct msg_status *s = &answer->status;
    CLEANUP_POINTER(message_free)
    struct message *endings = control_get(n->control, MESSAGE_ENDINGS_GET, MESSAGE_ENDINGS, NULL);
    CLEANUP_POINTER(message_free)
    struct message *more = control_get(n->control, MESSAGE_HEALTH_GET, MESSAGE_HEALTH, NULL);
    const struct msg_health *health = more != NULL ? &more->health : NULL;
    health_report_add(sum, s, health);
    bool well = obstacle_find(s, health).refuses == OBSTACLE_NONE && health_report_closed_secrets(s) == 0;

    if (j != NULL) {
        json_open(j, NULL, '{');
        health_report_status_json(j, s, endings != NULL ? &endings->endings : NULL, is_connected, health);
        exposure_report_json(exposed, place, j);
        json_close(j, '}');
    } else {
        print_row(s);
        health_report_print_node(s, health);
        if (endings != NULL)
            health_report_print_endings(&endings->endings);
        if (with_hashes)
            print_hashes(s);
    }

    message_free(answer);
    return well ? EXIT_DONE : EXIT_UNAVAILABLE;
}

static int show_nodes(const struct client_config *c, const struct cli_list *lost, bool with_hashes, bool json)
{
    struct json j;
    CLEANUP(health_report_done) struct health_report sum;
    CLEANUP(exposure_report_done) struct exposure_report exposed = {.codes = {0}};
    exposure_report_query(&exposed, c);
    health_report_init(&sum);

    struct buf b = {.max = 16u * 1024 * 1024};
    json_start(&j, &b);
    json_open(&j, NULL, '[');
    if (!json)
        printf("%-14s %-7s %-8s %10s %10s  %s\n", "node", "role", "token", "uptime", "entries", "documents");

    int exit_code = EXIT_DONE;
    for (size_t i = 0; i < c->node_count; i++) {
        int rc = ask_node(&c->nodes[i], c->is_connected, with_hashes, &exposed, i, json ? &j : NULL, &sum);
        if (rc != EXIT_DONE)
            exit_code = rc;
    }

    if (!json) {
        margin_report_summary(c, lost);
        exposure_report_print(&exposed, stdout);
        health_report_print(&sum);
    }

    json_close(&j, ']');
    buf_str(&b, "\n");
    if (!json)
        buf_done(&b);
    else if (cli_print(&b) != EXIT_DONE)
        exit_code = EXIT_INTERNAL;
    return exit_code;
}

static int show_local(const struct client_config *c, const struct survey_options *o, struct err *err)
{
    if (o->watch && o->without.count > 0)
        return err_set(err, ERR_USAGE, "network status: --watch can be combined only with --config");
    if (o->json && o->without.count > 0 && !o->envelopes)
        return err_set(err, ERR_USAGE, "network status: with --json, --without needs --envelopes");
    if (c->node_count == 0)
        return err_set(err, ERR_UNAVAILABLE,
                       "network status: no node was asked, because %s is not connected and lists no `nodes`; run this "
                       "on a key holder's machine, or on a node's host with --config /etc/enfilade/operator.yaml. To "
                       "test this workload, run `enfilade secret get NAME`",
                       o->config);

    if (o->watch)
        return network_watch(c);
    if (o->envelopes)
        return margin_report_list(c, &o->without, o->json);
    return show_nodes(c, &o->without, o->local, o->json);
}

static int run(void *arguments, struct operands, struct err *err)
{
    struct survey_options *o = arguments;
    CLEANUP_POINTER(config_free) struct client_config *c = NULL;
    const bool all = o->all || o->full || o->key != NULL || o->html != NULL;
    if (o->watch && (o->json || o->envelopes))
        return err_set(err, ERR_USAGE, "network status: --watch cannot be combined with --json or --envelopes");
    if (o->local && all)
        return err_set(err, ERR_USAGE,
                       "network status: --local cannot be combined with --all, --full, --key or --html");

    o->config = cli_config(o->config);
    TRY(config_load(o->config, &c, err));

    if (o->local && c->node_count == 0)
        return err_set(err, ERR_USAGE, "network status: --local needs a client.yaml with `nodes`, and %s has none",
                       o->config);
    if (all || (c->is_connected && !o->local))
        return survey_command_run(c, o, err);
    return show_local(c, o, err);
}

static const struct command_option options[] = {
    OPTION_FLAG(struct survey_options, all, "all", "Report on the whole network, with either kind of client.yaml."),
    OPTION_FLAG(
        struct survey_options, local, "local",
        "Report on the nodes of this host, with either kind of client.yaml, and print the hashes that verify a proof."),
    OPTION_FLAG(struct survey_options, full, "full",
                "Also show all expiry dates, each way in which one person can read or destroy a secret, and a finding "
                "for each secret or policy that a cause affects. Implies --all."),
    OPTION_TEXT(struct survey_options, key, "key", "KEY", "Log in at the nodes with this key. Implies --all."),
    OPTION_TEXT(struct survey_options, html, "html", "FILE",
                "Also write the report as one page that needs no other file. Implies --all."),
    OPTION_FLAG(struct survey_options, watch, "watch", "Refresh the report every two seconds."),
    OPTION_FLAG(struct survey_options, envelopes, "envelopes",
                "List only the secrets, each with the number of further node failures that it tolerates. The exit code "
                "is 4 if one that has not expired cannot be opened."),
    OPTION_LIST(struct survey_options, without, "without", "NODE",
                "For the secrets and the status signer, treat this node as lost too. Can be repeated."),
    OPTION_CONFIG(struct survey_options, config),
    OPTION_JSON(struct survey_options, json),
};

const struct command command_network_status = {
    COMMAND_OPTIONS(struct survey_options, options),
    .description = "With a connected client.yaml, the command reports on the whole network. With any other, it reports "
                   "on the nodes of this host, whose control sockets the file lists under `nodes`. If it lists none, "
                   "as on a workload, the exit code is 4.",
    .notes = "In the report on the whole network, a node counts as serving if its port for workloads "
             "answers this machine and the node reports no obstacle. The report shows nodes that lag or disagree, the "
             "status signer, pending changes, near expiries, workloads that are refused or too old, and the secrets at "
             "risk with their owners. In the JSON, each finding has a name, which enfilade-metrics(7) explains. The "
             "exit code is 0 if its last line begins with `ok` or `warning`, and 4 for `degraded` or `outage`.\n"
             "\n"
             "In the report on this host, the exit code is 4 if a node does not answer, has no token, lacks mirrors, "
             "refuses all workloads, or holds a secret that the current documents do not open. "
             "Below each node are the documents that it skipped, and everything that expires "
             "within 14 days (or soon, for a short lifetime) with the command that renews it. Then come the envelopes "
             "and keys that their owner alone could move to a weaker template. The last line shows how many more node "
             "failures the network tolerates.",
    .example = "enfilade network status\n"
               "enfilade network status --envelopes --without n2",
    .run = run,
};
