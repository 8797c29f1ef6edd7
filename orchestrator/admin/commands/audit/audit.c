/* audit: runs an audit command, and reads a node's copy of a log. */
#include "orchestrator/admin/commands/audit/audit.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/secret_name.h"
#include "common/ledger/entry.h"
#include "common/ledger/pruned.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/ledger/progress.h"
#include "orchestrator/client/remote/remote_policies.h"
#include "orchestrator/client/remote/remote_voters.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define JSON_MAX (256u * 1024u * 1024u)
#define READ_COUNT 1000u

const char audit_notes[] = "The root in client.yaml verifies the rosters. If client.yaml is connected, all nodes are "
                           "asked. Otherwise the command uses the control sockets that it lists under `nodes`.";

/* Only the policies can say who owns a name that the root gives to nobody. */
static int load_owners(const char *secret, struct loader *shelf, struct err *err)
{
    const struct root *root = &shelf_root(shelf->shelf)->root;
    if (secret != NULL ? secret_name_owner(root->owners, root->owner_count, secret) != NULL : root->owner_count > 0)
        return 0;

    remote_policies_select_all(shelf->remote);
    return loader_refresh(shelf, true, err);
}

static int load(const struct audit_given *g, enum audit_needs needs, struct loader *shelf, struct err *err)
{
    if (needs == AUDIT_NEEDS_TRUST && g->policies.count > 0)
        return 0;

    struct loader_source source = {
        .config = cli_config(g->config), .key = g->key, .is_offline = g->is_offline, .accepts_minority = true};
    if (needs == AUDIT_NEEDS_NODES || g->since != NULL) {
        TRY(config_load(source.config, &shelf->config, err));
        if (needs == AUDIT_NEEDS_NODES && !shelf->config->is_connected)
            return 0;
        source.is_selective = g->since != NULL && shelf->config->is_connected && !g->is_offline;
        loader_close(shelf);
    }

    source.mode = source.is_selective ? LOADER_WITH_EXPIRED : LOADER_CURRENT;
    source.requires_pinned_root = source.is_selective;
    TRY(loader_open(&source, shelf, err));
    if (source.is_selective) {
        remote_voters_include_revoked(shelf->remote, g->proof != NULL); /* a proof needs their logs and salts too */
        TRY(load_owners(g->secret, shelf, err));
    }
    return node_access_open(shelf, &g->without, err);
}

int audit_run(struct audit_given *g, struct operands operands, enum audit_needs needs, audit_work work, struct err *err)
{
    struct loader shelf = {0};
    struct buf b;
    struct json j;
    int exit_code = EXIT_DONE;
    g->words = operands;
    buf_init(&b, JSON_MAX);
    json_start(&j, &b);
    json_open(&j, NULL, '[');

    int rc = load(g, needs, &shelf, err);
    if (rc == 0 && (!g->json || isatty(STDERR_FILENO)))
        progress_begin();
    if (rc == 0)
        rc = work(g, &shelf, g->json ? &j : NULL, &exit_code, err);

    json_close(&j, ']');
    buf_str(&b, "\n");
    node_access_close();
    loader_close(&shelf);

    if (rc == 0 && g->json && cli_print(&b) != EXIT_DONE)
        exit_code = EXIT_INTERNAL;
    buf_done(&b);
    return rc != 0 ? rc : exit_code;
}

const struct client_node *audit_node(const struct client_config *c, const char *name)
{
    for (size_t i = 0; i < c->node_count; i++)
        if (str_equal(c->nodes[i].node, name))
            return &c->nodes[i];
    return NULL;
}

const struct document *audit_roster(const struct loader *shelf, struct err *err)
{
    const struct document *roster = shelf_roster(shelf->shelf);
    if (roster == NULL)
        err_set(err, ERR_DOCUMENTS, "no roster was found among the documents; it is needed for the log keys");
    return roster;
}

static int read_page(const struct client_node *holder, const char *author, uint64_t from, uint64_t count,
                     struct message **ret, struct err *err)
{
    const struct message question = {.type = MESSAGE_LOG_GET, .log_get = {bytes_str(author), from, count}};
    return node_access_ask(holder, &question, MESSAGE_ENTRIES, ret, err);
}

/* Returns the range of the entries that were pruned. `e` is the answer to a request for entry 0. */
static int take_low(const struct client_node *holder, const char *author, const struct msg_entries *e,
                    struct merkle_range *ret, struct err *err)
{
    merkle_range_init(ret);
    if (e->from == 0 || e->entries.count == 0)
        return 0;
    if (!pruned_range(e->range.at, e->range.count, e->from, ret))
        return err_set(err, ERR_INTEGRITY, "%s returned neither entry 0 of %s nor the hashes of its pruned entries",
                       holder->node, author);
    return 0;
}

/* The checkpoint of the first page decides how far the log is read. Later entries are ignored. */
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
    bool can_resume = io->range->size > low.size && io->range->size < c.size;
    if (!can_resume || e->checkpoint.len == 0 || e->entries.count == 0)
        *io->range = low;
    return 0;
}

int audit_read_head(const struct client_node *holder, const char *author, struct audit_copy *io, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    buf_init(&io->note, CHECKPOINT_MAX);
    TRY(read_page(holder, author, 0, 1, &m, err));
    return take_first(holder, author, &m->entries, io, err);
}

int audit_read_entries(const struct client_node *holder, const char *author, uint64_t from, uint64_t end,
                       audit_visit visit, void *arg, struct err *err)
{
    while (from < end) {
        CLEANUP_POINTER(message_free) struct message *m = NULL;
        TRY(read_page(holder, author, from, min_u64(end - from, READ_COUNT), &m, err));
        const struct msg_entries *page = &m->entries;
        if (page->entries.count == 0)
            break;

        /* A node that has pruned its log just now answers a request for entry 0 with a later one. */
        if (page->from != from)
            return err_set(err, from == 0 ? ERR_UNAVAILABLE : ERR_INTEGRITY,
                           "%s did not return entry %" PRIu64 " of %s", holder->node, from, author);
        for (size_t i = 0; i < page->entries.count && from < end; i++, from++)
            TRY(visit(arg, from, page->entries.at[i].entry, err));
    }
    return 0;
}

int audit_read(const struct client_node *holder, const char *author, audit_visit visit, void *arg,
               struct audit_copy *io, struct err *err)
{
    TRY(audit_read_head(holder, author, io, err));
    return audit_read_entries(holder, author, io->range->size, io->size, visit, arg, err);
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
        printf("  %.*s@%" PRIu64 " (%s)", PRINTF_BYTES(b->name), b->version, hash);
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
