/* audit_show: `enfilade audit show` and `tail`, which print the entries of one log as a node sends them. */
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/commands/audit/audit.h"
#include "orchestrator/admin/ledger/log_reader.h"
#include <inttypes.h>
#include <time.h>

#define FOLLOW_NS 200000000L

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
    const struct value_text hash = hex_text(BYTES(b->hash.p, 8));
    if (b->version > 0)
        printf("  %.*s@%" PRIu64 " (%s)", PRINTF_BYTES(b->name), b->version, hash.text);
    else
        printf("  pcr11 (%s)", hash.text);
}

static void put_entry(struct json *j, const struct msg_entry *e)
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

static void print_entry(const struct msg_entry *e)
{
    char walk[2 * WALK_ID_LEN + 1] = "-";
    if (e->walk_id.len == WALK_ID_LEN)
        hex_encode(e->walk_id, walk);
    else if (e->type == ENTRY_REPAIR)
        (void)snprintf(walk, sizeof(walk), "batch of %" PRIu64, e->count);

    printf("%8" PRIu64 "  %s  %-8s  %-12s  %s", e->index, time_text(e->time_ms).text, entry_type_name(e->type),
           e->code != 0 ? err_name(err_from_wire((unsigned)e->code)) : "-", walk);
    for (size_t i = 0; i < e->builds.count; i++)
        print_build(&e->builds.at[i]);
    printf("\n");
}

struct showing {
    struct json *json;
    uint64_t next, left;
    bool needs_heads;
};

static int show_one(void *arg, uint64_t index, struct bytes entry, struct err *err)
{
    struct showing *s = arg;
    CLEANUP_POINTER(message_free) struct message *e = NULL;
    TRY(entry_parse(entry, &e, err));

    if (s->needs_heads)
        printf("%8s  %-20s  %-8s  %-12s  %s\n", "ENTRY", "TIME", "TYPE", "ERROR", "WALK");
    s->needs_heads = false;

    if (s->json != NULL)
        put_entry(s->json, &e->entry);
    else
        print_entry(&e->entry);

    s->next = index + 1;
    s->left--;
    return 0;
}

/* Shows the entries of one answer, from s->next on. *ret_count is how many the node returned. */
static int show_some(const struct client_node *n, const char *author, struct showing *s, size_t *ret_count,
                     struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *answer = NULL;
    const int rc = log_ask_page(n, author, s->next, s->left, &answer, err);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, rc,
                       "%s does not hold these entries of the log of %s; `audit status --pairs` lists what it holds",
                       n->node, author);
    TRY(rc);

    *ret_count = answer->entries.entries.count;
    for (size_t i = 0; i < *ret_count && s->left > 0; i++)
        TRY(show_one(s, answer->entries.from + i, answer->entries.entries.at[i].entry, err));
    return 0;
}

static int find_node(const struct loader *shelf, const char *name, const struct client_node **ret, struct err *err)
{
    *ret = node_access_find(shelf->config, name);
    if (*ret != NULL && node_access_exists(*ret))
        return 0;

    if (node_access_is_connected())
        return err_set(err, ERR_NOT_FOUND,
                       "the network has no node '%s'; `audit show NODE --author %s` shows the copy that NODE holds",
                       name, name);
    return err_set(err, ERR_NOT_FOUND,
                   "no control socket of '%s' is configured; `audit show NODE --author %s` shows the copy "
                   "that a configured NODE holds",
                   name, name);
}

static int show_work(const struct audit_given *g, struct loader *shelf, struct json *j, int *, struct err *err)
{
    const struct client_node *n = NULL;
    struct showing s = {.json = j, .left = 20, .needs_heads = j == NULL};
    size_t count = 1;

    TRY(find_node(shelf, g->words.at[0], &n, err));
    if (g->from != NULL)
        TRY(cli_value(text_u64(g->from, "--from", 0, UINT64_MAX, &s.next, err), err));
    if (g->count != NULL)
        TRY(cli_value(text_u64(g->count, "--count", 1, 10000, &s.left, err), err));

    while (s.left > 0 && count > 0)
        TRY(show_some(n, g->author != NULL ? g->author : n->node, &s, &count, err));
    return 0;
}

static const struct command_option show_options[] = {
    OPTION_TEXT(struct audit_given, author, "author", "A", "Print NODE's copy of the log of the node A."),
    OPTION_TEXT(struct audit_given, from, "from", "N", "Begin at this entry."),
    OPTION_TEXT(struct audit_given, count, "count", "N", "Print this many entries. Default: 20."),
    AUDIT_ROWS,
};

const struct command command_audit_show = {
    .operands = "NODE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct audit_given, show_options),
    .description = "Prints entries of a running node's log as that node sends them. `audit verify` verifies them.",
    .notes = audit_notes,
    .example = "enfilade audit show n1 --from 100 --count 5",
    .defaults = &(const struct audit_given){.needs = AUDIT_NEEDS_NODES, .work = show_work},
    .run = audit_run_command,
};

static int tail_size(const struct client_node *n, uint64_t *ret, struct err *err)
{
    struct message question = {.type = MESSAGE_STATUS_GET}, *answer = NULL;
    TRY(node_access_ask(n, &question, MESSAGE_STATUS, &answer, err));
    *ret = answer->status.tree_size;
    message_free(answer);
    return 0;
}

static int tail_work(const struct audit_given *g, struct loader *shelf, struct json *, int *, struct err *err)
{
    const struct client_node *n = NULL;
    const struct timespec pause = {.tv_nsec = FOLLOW_NS};
    struct showing s = {.left = UINT64_MAX};
    uint64_t size = 0, last = 10;
    size_t count = 0;

    TRY(find_node(shelf, g->words.at[0], &n, err));
    if (g->count != NULL)
        TRY(cli_value(text_u64(g->count, "--count", 1, 10000, &last, err), err));

    TRY(tail_size(n, &size, err));
    s.next = size > last ? size - last : 0;

    for (;;) {
        s.left = 1000;
        TRY(show_some(n, n->node, &s, &count, err));
        if (fflush(stdout) != 0)
            return 0; /* nobody reads any more */
        if (count == 0)
            (void)nanosleep(&pause, NULL);
    }
}

static const struct command_option tail_options[] = {
    OPTION_TEXT(struct audit_given, count, "count", "N", "Begin with the last N entries. Default: 10."),
    AUDIT_NODE_ROWS,
};

const struct command command_audit_tail = {
    .operands = "NODE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct audit_given, tail_options),
    .description = "Prints the last entries of NODE's log, and then each new entry until it is interrupted. For JSON, "
                   "use `audit show`, and for verified events `audit report --follow`.",
    .notes = audit_notes,
    .example = "enfilade audit tail n1",
    .defaults = &(const struct audit_given){.needs = AUDIT_NEEDS_NODES, .work = tail_work},
    .run = audit_run_command,
};
