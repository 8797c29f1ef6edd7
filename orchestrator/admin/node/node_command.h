/* node_command: what the operator asked of `enfilade node`, and what he is told. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NODE_NODE_COMMAND_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NODE_NODE_COMMAND_H

#include "orchestrator/cli/cli.h"

struct node_command {
    const char *word; /* the argument: a name, a file, a folder or a key */
    const char *dir, *documents, *root_hash, *out;
    const char *role, *address, *listen, *gossip, *region, *operator_, *vendor;
    const char *config, *keys, *network, *replace;
    struct cli_list down;
    uint64_t wait_ms;
    bool existing, lose_secrets, lose_log, allow_outage, json;
};

/* One line of progress on stderr; none with --json. */
void node_command_progress(const struct node_command *o, const char *format, ...) __attribute__((format(printf, 2, 3)));

struct node_command_result {
    const char *node, *state;
    const char *file, *fingerprint; /* or NULL */
};
/* The result on stdout, with the next step in words. ERR_IO. */
MUST_CHECK int node_command_finish(const struct node_command *o, struct node_command_result result, struct err *err,
                                   const char *format, ...) __attribute__((format(printf, 4, 5)));

#endif
