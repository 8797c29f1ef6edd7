/* dev_nodes: starts the programs as `node start` does, but for all nodes at once and without waiting. */
#include "orchestrator/admin/commands/files/dev_nodes.h"
#include "common/base/macros.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/host/host_background.h"
#include "orchestrator/admin/host/host_config.h"
#include <glob.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>

struct dev_node {
    struct host host;
    bool has_started[HOST_WAITER + 1]; /* this command has */
};

static int open_node(const char *directory, struct host *h, struct err *err)
{
    static const struct node_command quiet = {.json = true};
    TRY(host_locate(&quiet, directory, false, h, err));
    TRY(host_config_read(h, "node.yaml", err));
    if (host_has(h, "operator.yaml"))
        return 0;

    TRY(host_read_documents(h, err));
    return host_config_write_operator(h, err);
}

int dev_nodes_open(struct dev_nodes *ret, struct err *err)
{
    glob_t found = {0};
    if (glob("net/nodes/*/node.yaml", 0, NULL, &found) != 0)
        return err_set(err, ERR_CONFIG, "net/nodes has no node; delete the directory to start over");

    ret->at = alloc_zeroed(found.gl_pathc, sizeof(*ret->at));
    int rc = 0;
    for (; rc == 0 && ret->count < found.gl_pathc; ret->count++)
        rc = open_node(dirname(found.gl_pathv[ret->count]), &ret->at[ret->count].host, err);
    globfree(&found);
    return rc;
}

void dev_nodes_close(struct dev_nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        host_close(&nodes->at[i].host);
    free(nodes->at);
}

/* The name is not enough, because a restored node leaves a copy with its old identity behind. */
static bool is_listed(const struct host *h, const struct remote *r)
{
    const struct roster_node *listed = roster_entry_current(r->shelf, h->name);
    const struct remote_node *known = remote_find(r, h->name);
    struct roster_entry pending;
    if (listed == NULL || known == NULL || !known->is_voter)
        return false;

    if (roster_entry_read(path_in(h->etc.text, HOST_PENDING).text, h->network, &pending, &(struct err){0}) == 0)
        return roster_entry_is_listed(listed, &pending.node);
    return roster_entry_has_identity(listed, h->identity.text);
}

bool dev_nodes_have(const struct dev_nodes *nodes, const struct remote *r, const char *name)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (str_equal(nodes->at[i].host.name, name) && is_listed(&nodes->at[i].host, r))
            return true;
    return false;
}

static int keep_running(struct dev_node *n, enum host_program program, struct err *err)
{
    if (host_background_is_running(&n->host, program))
        return 0;
    if (n->has_started[program] && host_background_check(&n->host, program, err) != 0)
        return err->code = ERR_UNAVAILABLE;

    n->has_started[program] = true;
    return host_background_start(&n->host, program, err);
}

static int start_listed(struct dev_node *n, struct err *err)
{
    const struct host *h = &n->host;
    if (host_has(h, HOST_PENDING)) { /* `node wait` fetches the roster that admits it, starts it, and exits */
        int rc = keep_running(n, HOST_WAITER, err);
        return host_has(h, HOST_PENDING) ? rc : 0;
    }

    if (h->is_hsm)
        TRY(keep_running(n, HOST_TOKEND, err));
    TRY(keep_running(n, HOST_NODE, err));
    if (host_has(h, HOST_STATUS_KEY))
        TRY(keep_running(n, HOST_SIGNER, err));
    return 0;
}

/* The first roster comes from a cache, which may be older than the removal of this node. */
static int stop_unlisted(struct dev_node *n, struct err *err)
{
    static const enum host_program order[] = {HOST_SIGNER, HOST_NODE, HOST_TOKEND};
    for (size_t i = 0; i < COUNT_OF(order); i++)
        if (n->has_started[order[i]])
            TRY(host_background_stop(&n->host, order[i], err));
    return 0;
}

/* A new node may have the address of one that is stopped here. */
int dev_nodes_start(struct dev_nodes *nodes, const struct remote *r, struct err *err)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (!is_listed(&nodes->at[i].host, r))
            TRY(stop_unlisted(&nodes->at[i], err));

    for (size_t i = 0; i < nodes->count; i++)
        if (is_listed(&nodes->at[i].host, r))
            TRY(start_listed(&nodes->at[i], err));
    return 0;
}
