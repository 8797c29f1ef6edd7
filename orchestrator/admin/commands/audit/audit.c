/* audit: loads what an audit command needs, and runs it. */
#include "orchestrator/admin/commands/audit/audit.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/ledger/progress.h"
#include "orchestrator/client/remote/remote_policies.h"
#include "orchestrator/client/remote/remote_voters.h"
#include <unistd.h>

#define JSON_MAX (256u * 1024u * 1024u)

const char audit_notes[] = "The root in client.yaml verifies the rosters. If client.yaml is connected, all nodes are "
                           "asked. Otherwise the command uses the control sockets that it lists under `nodes`.";

/* Only the policies can say who owns a name that the root gives to nobody. */
static int load_owners(const char *secret, struct loader *shelf, struct err *err)
{
    const struct root *root = &shelf_root(shelf->shelf)->root;
    if (secret != NULL ? root_owner_of(root, secret) != NULL : root->owner_count > 0)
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
    CLEANUP(buf_done) struct buf b;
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
    return rc != 0 ? rc : exit_code;
}

int audit_run_command(void *arguments, struct operands operands, struct err *err)
{
    struct audit_given *g = arguments;
    return audit_run(g, operands, g->needs, g->work, err);
}
