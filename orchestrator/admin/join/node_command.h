/* node_command: the options of an `enfilade node` command, and its output. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_NODE_COMMAND_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_NODE_COMMAND_H

#include "orchestrator/cli/cli.h"

enum host_access {
    HOST_EXISTING, /* ERR_BUSY if another command has locked the host */
    HOST_CREATE,   /* the same, and the host's directory may be created */
    HOST_WAIT,     /* waits for that lock */
};

struct host;
struct node_command {
    int (*on_host)(struct host *h, struct err *err); /* does the command's work */
    enum host_access access;

    const char *word; /* the argument: a name, a file, a directory or a key */
    const char *invitation, *name, *tag_profile;
    const char *dir, *documents;
    const char *role, *address, *listen, *gossip, *region, *operator_, *vendor;
    const char *keys, *replace;
    struct cli_list down, files; /* files: all arguments */
    struct cli_list recipients;  /* age's public keys for a backup */
    const char *identity;        /* the file with age's private key */
    struct {
        const char *successor, *days, *withdraw;
        struct cli_list helpers, in_memory;
        bool show;
    } consent;
    const char *wait;
    uint64_t wait_ms; /* its value, or 0 */
    bool undo, yes, dry_run, is_data_only, is_plaintext, checks, allow_incomplete;
    bool never_waits; /* --wait 0 */
    bool existing, post_quantum, status_key, lose_secrets, lose_log, was_removed, allow_outage, json;
};

/* Prints one line of progress on stderr, except with --json. */
void node_command_progress(const struct node_command *o, const char *format, ...) __attribute__((format(printf, 2, 3)));

enum node_change { NODE_CHANGE_UNKNOWN, NODE_CHANGED, NODE_UNCHANGED };

struct json;
struct node_command_result {
    const char *node, *state;
    const char *file, *fingerprint; /* or NULL, like the following ones */
    const char *invitation, *status_key;
    void (*add_json)(const void *arg, struct json *j); /* adds further keys to the JSON object */
    const void *arg;
    enum node_change change; /* for the key `changed` of the JSON */
    bool has_lines;          /* the text is one line, the invitation, and the lines for `enfilade add` */
};
/* Prints the result on stdout. `format` describes the next step. ERR_IO. */
MUST_CHECK int node_command_finish(const struct node_command *o, struct node_command_result result, struct err *err,
                                   const char *format, ...) __attribute__((format(printf, 4, 5)));

#endif
