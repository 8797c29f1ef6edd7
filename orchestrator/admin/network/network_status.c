/* network_status: enfilade network status: every node of this host, over its control socket. */
#include "common/base/clock.h"
#include "common/documents/expiry.h"
#include "orchestrator/admin/admin.h"
#include "orchestrator/admin/control.h"
#include "orchestrator/admin/network/exposure_report.h"
#include "orchestrator/admin/network/health_report.h"
#include "orchestrator/admin/network/margin_report.h"
#include "orchestrator/admin/network/network_watch.h"
#include "orchestrator/cli/json.h"
#include <inttypes.h>
#include <string.h>

static const char help[] =
    "enfilade network status: show the state of the nodes on this host\n"
    "\n"
    "  --config FILE    the client.yaml whose list `nodes` names the control sockets\n"
    "  --watch          show one line for each node of the network, refreshed every two seconds\n"
    "  --envelopes      list the envelopes in place of the nodes, each with its lost members and how many more\n"
    "                   node failures it tolerates. The exit code is 4 if one cannot be opened\n"
    "  --without NODE   for envelopes, treat this node as lost too (repeatable)\n"
    "  --json           print JSON\n"
    "\n"
    "The exit code is 4 if a node does not answer, has no token, lacks mirrors, refuses all workloads, holds a secret\n"
    "that the current documents do not open, or runs a release below the network's level. A line gives the reason.\n"
    "Below each node are the documents that it skipped, and everything that expires within 14 days (or soon, for a\n"
    "short lifetime) with the command that renews it. Then come the envelopes and keys that their owner alone could\n"
    "move to a weaker template. The last lines show how many more node failures the network tolerates, and its "
    "level.\n";

/* The strings of the message have no NUL: they move into these. */
struct ending {
    char type[NAME_MAX_LEN + 1], name[NAME_MAX_LEN + 1];
    struct expiry_item item;
};

static void take_ending(const struct msg_ending *m, struct ending *ret)
{
    snprintf(ret->type, sizeof(ret->type), "%.*s", (int)m->type.len, (const char *)m->type.p);
    snprintf(ret->name, sizeof(ret->name), "%.*s", (int)m->name.len, (const char *)m->name.p);
    ret->item = (struct expiry_item){ret->type, ret->name, m->version, m->expires_ms};
}

static void print_endings(const struct msg_endings *m)
{
    struct clock clock = clock_system();
    for (size_t i = 0; i < m->endings.count; i++) {
        struct ending e;
        char words[EXPIRY_MESSAGE_MAX];
        take_ending(&m->endings.at[i], &e);
        expiry_message(&e.item, clock.now_ms(clock.arg), words);
        printf("%-14s %s\n", "", words);
    }
}

static void put_endings(struct json *j, const struct msg_endings *m)
{
    json_open(j, "endings", '[');
    for (size_t i = 0; i < m->endings.count; i++) {
        struct ending e;
        char remedy[EXPIRY_REMEDY_MAX];
        take_ending(&m->endings.at[i], &e);
        expiry_remedy(&e.item, remedy);
        json_open(j, NULL, '{');
        json_text(j, "type", e.type);
        json_text(j, "name", e.name);
        json_number(j, "version", e.item.version);
        json_number(j, "expires_ms", e.item.expires_ms);
        json_text(j, "renew", remedy);
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void print_row(const struct msg_status *s)
{
    char until[CLOCK_TEXT_LEN + 1];
    printf("%-14.*s %-7.*s %-8.*s %9" PRIu64 "s %10" PRIu64 "  ", (int)s->node.len, (const char *)s->node.p,
           (int)s->role.len, (const char *)s->role.p, (int)s->token.len, (const char *)s->token.p, s->uptime_ms / 1000,
           s->tree_size);
    for (size_t i = 0; i < s->documents.count; i++) {
        const struct msg_document_version *d = &s->documents.at[i];
        if (d->name.len == 0)
            printf("%s%.*s %" PRIu64, i > 0 ? ", " : "", (int)d->type.len, (const char *)d->type.p, d->version);
    }
    clock_text(s->status_expires_ms, until);
    printf("%s%s\n", s->status_expires_ms != 0 ? " until " : "", s->status_expires_ms != 0 ? until : "");
    if (s->ledger.len > 0 && !bytes_is(s->ledger, "ready"))
        printf("%-14s ledger %.*s\n", "", (int)s->ledger.len, (const char *)s->ledger.p);
    if (s->refuses.len > 0)
        printf("%-14s refuses every workload: %.*s\n", "", (int)s->refuses.len, (const char *)s->refuses.p);
}

/* endings and health may be NULL. The object stays open. */
static void put_status(struct json *j, const struct msg_status *s, const struct msg_endings *endings,
                       const struct msg_health *health)
{
    json_open(j, NULL, '{');
    json_bytes(j, "node", s->node);
    json_bytes(j, "role", s->role);
    json_bytes(j, "version", s->version);
    json_bytes(j, "token", s->token);
    json_number(j, "uptime_ms", s->uptime_ms);
    json_number(j, "tree_size", s->tree_size);
    json_hex(j, "root_hash", s->root_hash);
    json_bytes(j, "ledger", s->ledger);
    json_bytes(j, "refuses", s->refuses);
    json_number(j, "status_expires_ms", s->status_expires_ms);
    json_open(j, "documents", '[');
    for (size_t i = 0; i < s->documents.count; i++) {
        json_open(j, NULL, '{');
        json_bytes(j, "type", s->documents.at[i].type);
        json_bytes(j, "name", s->documents.at[i].name);
        json_number(j, "version", s->documents.at[i].version);
        json_hex(j, "hash", s->documents.at[i].hash);
        json_close(j, '}');
    }
    json_close(j, ']');
    json_open(j, "counters", '{');
    for (size_t i = 0; i < s->counters.count; i++) {
        char name[NAME_MAX_LEN + 1];
        struct bytes n = s->counters.at[i].name;
        snprintf(name, sizeof(name), "%.*s", (int)(n.len < NAME_MAX_LEN ? n.len : NAME_MAX_LEN), (const char *)n.p);
        json_number(j, name, s->counters.at[i].value);
    }
    json_close(j, '}');
    if (endings != NULL)
        put_endings(j, endings);
    health_report_node_json(j, health);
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
static int ask_node(const struct client_node *n, const struct exposure_report *exposed, size_t place, struct json *j,
                    struct health_report *sum)
{
    struct message question = {.type = MESSAGE_STATUS_GET}, *answer = NULL;
    struct err err = {0};
    int rc = n->control != NULL ? control_ask(n->control, &question, MESSAGE_STATUS, &answer, &err)
                                : err_set(&err, ERR_CONFIG, "no control socket is configured");
    if (rc != 0) {
        if (j != NULL)
            put_failure(j, n->node, &err);
        else
            printf("%-14s %s\n", n->node, err.text);
        return EXIT_UNAVAILABLE;
    }
    const struct msg_status *s = &answer->status;
    struct message *endings = control_get(n->control, MESSAGE_ENDINGS_GET, MESSAGE_ENDINGS, NULL);
    struct message *more = control_get(n->control, MESSAGE_HEALTH_GET, MESSAGE_HEALTH, NULL);
    const struct msg_health *health = more != NULL ? &more->health : NULL;
    health_report_add(sum, s->node, health);
    bool well = (bytes_is(s->token, "ok") && (s->ledger.len == 0 || bytes_is(s->ledger, "ready")) &&
                 s->refuses.len == 0 && (health == NULL || health->unconfirmed.len == 0)) ||
                bytes_is(s->role, "config");
    well = well && health_report_closed_secrets(s) == 0;
    if (j != NULL) {
        put_status(j, s, endings != NULL ? &endings->endings : NULL, health);
        exposure_report_json(exposed, place, j);
        json_close(j, '}');
    } else {
        print_row(s);
    }
    if (j == NULL)
        health_report_print_node(s, health);
    if (j == NULL && endings != NULL)
        print_endings(&endings->endings);
    message_free(more);
    message_free(endings);
    message_free(answer);
    return well ? EXIT_DONE : EXIT_UNAVAILABLE;
}

static int show_nodes(const struct client_config *c, const struct cli_list *lost, bool json)
{
    struct buf b;
    struct json j;
    struct health_report sum;
    struct exposure_report exposed = {.codes = {0}};
    exposure_report_query(&exposed, c);
    health_report_init(&sum);
    buf_init(&b, 16u * 1024 * 1024);
    json_start(&j, &b);
    json_open(&j, NULL, '[');
    if (!json)
        printf("%-14s %-7s %-8s %10s %10s  %s\n", "node", "role", "token", "uptime", "entries", "documents");
    int exit_code = EXIT_DONE;
    for (size_t i = 0; i < c->node_count; i++) {
        int rc = ask_node(&c->nodes[i], &exposed, i, json ? &j : NULL, &sum);
        exit_code = rc != EXIT_DONE ? rc : exit_code;
    }
    if (!json) {
        margin_report_summary(c, lost);
        exposure_report_print(&exposed, c);
        health_report_print(&sum);
    }
    exit_code = health_report_is_ok(&sum) ? exit_code : EXIT_UNAVAILABLE;
    health_report_done(&sum);
    exposure_report_done(&exposed);
    json_close(&j, ']');
    buf_str(&b, "\n");
    if (!json)
        buf_done(&b);
    else if (cli_print(&b) != EXIT_DONE)
        exit_code = EXIT_INTERNAL;
    return exit_code;
}

int network_status(int argc, char **argv)
{
    const char *config = NULL;
    bool json = false, watch = false, envelopes = false;
    struct cli_list words = {.count = 0}, lost = words;
    const struct cli_option options[] = {{"config", .value = &config},
                                         {"json", .flag = &json},
                                         {"watch", .flag = &watch},
                                         {"envelopes", .flag = &envelopes},
                                         {"without", .list = &lost}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (watch && (json || envelopes || lost.count > 0))
        return cli_usage("network status: --watch can be combined only with --config");
    if (json && lost.count > 0 && !envelopes)
        return cli_usage("network status: with --json, --without needs --envelopes");
    struct err err = {0};
    struct client_config *c = NULL;
    if (config_load(cli_config(config), &c, &err) != 0)
        return cli_fail(&err, json);
    exit_code = watch ? network_watch(c) : envelopes ? margin_report_list(c, &lost, json) : show_nodes(c, &lost, json);
    config_free(c);
    return exit_code;
}
