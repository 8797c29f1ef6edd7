/* audit: the frame of the audit verbs, and logs read over control sockets. */
#include "orchestrator/admin/commands/audit/audit.h"
#include "common/base/clock.h"
#include "common/ledger/entry.h"
#include "common/ledger/pruned.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/audit/node_access.h"
#include "orchestrator/admin/commands/audit/progress.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define JSON_MAX (64u * 1024u * 1024u)
#define READ_COUNT 1000u

const char audit_help[] =
    "enfilade audit status [--pairs]\n"
    "    Print one line for each node: how much of its log is confirmed, and which peers are lost or frozen.\n"
    "    --pairs also shows how much of each log every node holds.\n"
    "enfilade audit verify [DIR...] [--policy FILE...] [--all] [--state DIR] [--without NODE...]\n"
    "    Recompute exported logs and compare them with their checkpoints. With --policy, this works offline and\n"
    "    requires that policy's quorum. Without DIR, compare all copies of all logs that the configured nodes hold,\n"
    "    including the logs of removed nodes. An altered log gives exit code 5, and the output names the node, the\n"
    "    entry and both hashes. A copy that ends early is INCOMPLETE. A log without a complete copy is MISSING and\n"
    "    gives exit code 4.\n"
    "    For a long log, a run resumes where the last one ended or was interrupted, and skips the older entries for\n"
    "    30 days. --all reads them again. Progress is saved in client.yaml's state directory, or in --state DIR.\n"
    "enfilade audit show NODE [--author A] [--from N] [--count N]\n"
    "    Print entries of a running node's log. With --author, print NODE's copy of the log of A.\n"
    "enfilade audit tail NODE [--count N]\n"
    "    Print the last N entries (default 10), and then each new entry until interrupted.\n"
    "enfilade audit explain ID [--node NODE] [--event-log LOG...]\n"
    "    Show why a request was denied. Only auditors and that node's operator can see this.\n"
    "    With two machines' event logs, name the component that changed a register.\n"
    "enfilade audit receipt FILE [--entry FILE] [--policy FILE...]\n"
    "    Verify the receipts in a walk's report, or a single receipt and its entry. Without --entry, the entry is\n"
    "    taken from the receipt's `extra` line. With --policy, verify offline against that C2SP tlog-policy.\n"
    "enfilade audit policy NODE [--roster VERSION] [--out DIR] [--quorum confirmed|majority]\n"
    "    Print the C2SP tlog-policy of NODE's log under the current roster. An old receipt needs the policy of its\n"
    "    time, which --roster selects. --out writes a file NODE-VERSION.policy for every known roster.\n"
    "    Receipts of a stage with `audit: majority` need --quorum majority.\n"
    "enfilade audit evidence [FILE...] [--policy FILE...] [--out DIR]\n"
    "    Verify and explain proofs that a node has forked its log. Without FILE, fetch the nodes' proofs.\n"
    "    --out saves each proof as a file.\n"
    "enfilade audit report --out FILE [--since TIME] [--until TIME] [--device PATTERN] [--operation PATTERN]\n"
    "                      [--node PATTERN] [--outcome granted|refused|unfinished] [--use open|sign|decrypt]\n"
    "                      [--count N] [--without NODE...]\n"
    "    Write one HTML page with statistics, the walks and their outcomes, and the state of mirrors and forks. It\n"
    "    lists the newest N walks (default 20000). TIME is 2026-12-24, 2026-12-24T19:00:00Z, or 7d for seven days\n"
    "    ago. With --json, --out is optional. The exit code is 4 if a log is missing, and 5 if a log was altered or\n"
    "    an approval or a key's input does not verify.\n"
    "enfilade audit lookup [FILE] [--digest HEX] [--since TIME] [--until TIME] [--device PATTERN]\n"
    "                      [--operation PATTERN] [--node PATTERN] [--count N] [--without NODE...]\n"
    "    List the walks that asked a token key to sign this file or SHA-2 digest, or to decrypt this JWE.\n"
    "    The exit code is 0 if one of them was granted and 3 if none was. It is 4 if a log is missing, or if none\n"
    "    was found but the input of some walks is unknown on this host. It is 5 in the same cases as for a report.\n"
    "enfilade audit export NODE DIR [--until signed|confirmed|witnessed] [--policy FILE]\n"
    "    Export a log as C2SP tlog-tiles for a web server, with its policy (or FILE) and a web page that finds and\n"
    "    verifies entries. --until stops at the newest checkpoint of that kind. Default: signed.\n"
    "\n"
    "  --config FILE    the client.yaml whose root verifies the rosters, and whose `nodes` list the control sockets.\n"
    "                   If it is connected, all nodes are asked.\n"
    "  --key KEY        log in with this key\n"
    "  --offline        " LOADER_OFFLINE_HELP "\n"
    "  --json           print JSON\n";

static int parse(int argc, char **argv, struct audit_given *g)
{
#define VALUE(option, bit) {#option, .value = &g->option},
    const struct cli_option options[] = {AUDIT_VALUES(VALUE){"config", .value = &g->config},
                                         {"key", .value = &g->key},
                                         {LOADER_OFFLINE_OPTION, .flag = &g->is_offline},
                                         {"policy", .list = &g->policies},
                                         {"without", .list = &g->without},
                                         {"event-log", .list = &g->event_logs},
                                         {"pairs", .flag = &g->pairs},
                                         {"all", .flag = &g->all},
                                         {"json", .flag = &g->json}};
#undef VALUE
    return cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), audit_help, &g->words);
}

/* An option that means nothing here was meant for something. */
static int refuse_options(const struct audit_given *g, const struct audit_frame *f)
{
    const struct {
        const char *name;
        bool given;
        unsigned bit;
    } rows[] = {
#define ROW(option, bit) {#option, g->option != NULL, bit},
        AUDIT_VALUES(ROW){"policy", g->policies.count > 0, AUDIT_policies},
        {"without", g->without.count > 0, AUDIT_without},
        {"event-log", g->event_logs.count > 0, AUDIT_event_logs},
        {"pairs", g->pairs, AUDIT_pairs},
        {"all", g->all, AUDIT_all},
#undef ROW
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (rows[i].given && (f->options & rows[i].bit) == 0)
            return cli_usage("%.*s: takes no --%s", (int)strcspn(f->usage, ":"), f->usage, rows[i].name);
    return CLI_GO;
}

static int load(const struct audit_given *g, const struct audit_frame *f, struct loader *shelf, struct err *err)
{
    if (f->offline && g->policies.count > 0)
        return 0;
    const struct loader_source source = {
        .config = cli_config(g->config), .key = g->key, .is_offline = g->is_offline, .accepts_minority = true};
    if (!f->documents) {
        TRY(config_load(source.config, &shelf->config, err));
        if (!shelf->config->is_connected)
            return 0;
        loader_close(shelf);
    }
    TRY(loader_open(&source, shelf, err));
    return node_access_open(shelf, &g->without, err);
}

int audit_run(int argc, char **argv, const struct audit_frame *f)
{
    struct audit_given g = {0};
    struct loader shelf = {0};
    struct err err = {0};
    struct buf b;
    struct json j;
    int exit_code = parse(argc, argv, &g), ret_exit = EXIT_DONE;
    if (exit_code != CLI_GO)
        return exit_code;
    exit_code = refuse_options(&g, f);
    if (exit_code != CLI_GO)
        return exit_code;
    if (g.words.count < f->least || g.words.count > f->most)
        return cli_usage("%s", f->usage);
    if (load(&g, f, &shelf, &err) != 0) {
        node_access_close();
        loader_close(&shelf);
        return cli_fail(&err, g.json);
    }
    if (!g.json || isatty(STDERR_FILENO))
        progress_begin();
    buf_init(&b, JSON_MAX);
    json_start(&j, &b);
    json_open(&j, NULL, '[');
    int rc = f->work(&g, &shelf, g.json ? &j : NULL, &ret_exit, &err);
    json_close(&j, ']');
    buf_str(&b, "\n");
    node_access_close();
    loader_close(&shelf);
    if (rc == 0 && g.json) {
        int printed = cli_print(&b);
        return printed != EXIT_DONE ? printed : ret_exit;
    }
    buf_done(&b);
    return rc == 0 ? ret_exit : cli_fail(&err, g.json);
}

const struct client_node *audit_node(const struct client_config *c, const char *name)
{
    for (size_t i = 0; i < c->node_count; i++)
        if (strcmp(c->nodes[i].node, name) == 0)
            return &c->nodes[i];
    return NULL;
}

const struct document *audit_roster(const struct loader *shelf, struct err *err)
{
    const struct document *roster = shelf_find(shelf->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    if (roster == NULL)
        err_set(err, ERR_DOCUMENTS, "no roster was found among the documents; it is needed for the log keys");
    return roster;
}

static int read_page(const struct client_node *holder, const char *author, uint64_t from, struct message **ret,
                     struct err *err)
{
    struct message question = {.type = MESSAGE_LOG_GET,
                               .log_get = {.author = bytes_str(author), .from = from, .count = READ_COUNT}};
    if (!node_access_exists(holder))
        return err_set(err, ERR_CONFIG, "no control socket of '%s' is configured", holder->node);
    TRY(node_access_ask(holder, &question, MESSAGE_ENTRIES, ret, err));
    if ((*ret)->entries.entries.count == 0 || (*ret)->entries.from == from || from == 0)
        return 0;
    message_free(*ret);
    return err_set(err, ERR_INTEGRITY, "%s did not return entry %" PRIu64 " of %s", holder->node, from, author);
}

/* Where a log begins that was read from 0 on. */
static int take_low(const struct client_node *holder, const char *author, const struct msg_entries *e,
                    struct merkle_range *ret, struct err *err)
{
    merkle_range_init(ret);
    if (e->from == 0 || e->entries.count == 0)
        return 0;
    return pruned_range(e->range.at, e->range.count, e->from, ret)
               ? 0
               : err_set(err, ERR_INTEGRITY, "%s returned neither entry 0 of %s nor the hashes of its pruned entries",
                         holder->node, author);
}

/* The first page's checkpoint says how far to read: what comes later does not matter. */
static int take_first(const struct client_node *holder, const char *author, const struct msg_entries *e,
                      struct audit_copy *io, struct err *err)
{
    struct checkpoint c = {.size = UINT64_MAX};
    struct merkle_range low;
    struct bytes text;
    buf_put(&io->note, e->checkpoint);
    TRY(take_low(holder, author, e, &low, err));
    if (e->checkpoint.len > 0) {
        TRY(note_text(e->checkpoint, &text, err));
        TRY(checkpoint_parse(text, &c, err));
    }
    io->minimum = low.size;
    io->size = c.size;
    if (io->range->size <= low.size || io->range->size >= c.size || e->checkpoint.len == 0 || e->entries.count == 0)
        *io->range = low;
    return 0;
}

int audit_read(const struct client_node *holder, const char *author, audit_visit visit, void *arg,
               struct audit_copy *io, struct err *err)
{
    struct message *m = NULL;
    buf_init(&io->note, CHECKPOINT_MAX);
    TRY(read_page(holder, author, 0, &m, err));
    int rc = take_first(holder, author, &m->entries, io, err);
    uint64_t from = io->range->size;
    for (bool has_page = from == io->minimum; rc == 0 && from < io->size; has_page = false) {
        if (!has_page) {
            message_free(m);
            m = NULL;
            TRY(read_page(holder, author, from, &m, err));
        }
        size_t count = m->entries.entries.count;
        if (count == 0)
            break;
        for (size_t i = 0; rc == 0 && i < count && from < io->size; i++, from++)
            rc = visit(arg, from, m->entries.entries.at[i].entry, err);
    }
    message_free(m);
    return rc;
}

static void put_builds(struct json *j, const struct msg_entry *e)
{
    json_open(j, "builds", '[');
    for (size_t i = 0; i < e->builds.count; i++) {
        json_open(j, NULL, '{');
        json_bytes(j, "type", e->builds.at[i].type);
        json_bytes(j, "name", e->builds.at[i].name);
        json_number(j, "version", e->builds.at[i].version);
        json_hex(j, "hash", e->builds.at[i].hash);
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void print_build(const struct msg_document_version *b)
{
    char hash[17];
    hex_encode(BYTES(b->hash.p, 8), hash);
    if (b->version > 0)
        printf("  %.*s@%" PRIu64 " (%s)", (int)b->name.len, (const char *)b->name.p, b->version, hash);
    else
        printf("  pcr11 (%s)", hash);
}

void audit_put_entry(struct json *j, const struct msg_entry *e)
{
    json_open(j, NULL, '{');
    json_number(j, "index", e->index);
    json_text(j, "type", entry_type_name(e->type));
    json_number(j, "time_ms", e->time_ms);
    json_text(j, "code", e->code != 0 ? err_name(err_from_wire((unsigned)e->code)) : "ok");
    json_hex(j, "walk", e->walk_id);
    json_hex(j, "policy_hash", e->policy_hash);
    json_hex(j, "link_hash", e->link_hash);
    json_hex(j, "response_hash", e->response_hash);
    json_hex(j, "document_hash", e->document_hash);
    json_number(j, "count", e->count);
    if (e->builds.count > 0)
        put_builds(j, e);
    json_close(j, '}');
}

void audit_print_entry(const struct msg_entry *e)
{
    char time[CLOCK_TEXT_LEN + 1], walk[2 * WALK_ID_LEN + 1] = "-";
    clock_text(e->time_ms, time);
    if (e->walk_id.len == WALK_ID_LEN)
        hex_encode(e->walk_id, walk);
    else if (e->type == ENTRY_REPAIR)
        (void)snprintf(walk, sizeof(walk), "batch of %" PRIu64, e->count);
    printf("%8" PRIu64 "  %s  %-8s  %-12s  %s", e->index, time, entry_type_name(e->type),
           e->code != 0 ? err_name(err_from_wire((unsigned)e->code)) : "-", walk);
    for (size_t i = 0; i < e->builds.count; i++)
        print_build(&e->builds.at[i]);
    printf("\n");
}
