/* host_config: reads and writes a host's node.yaml, tokend.yaml and operator.yaml.
 *
 * Only the keys that name the node or a path on the host are read or set. All other lines stay as the operator wrote
 * them, and the programs that use them validate them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_CONFIG_H
#define ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_CONFIG_H

#include "orchestrator/admin/host/host.h"

#define HOST_CONFIG_START_OVER "To delete that node and start over, run `enfilade node reset`"

struct host_token { /* of tokend.yaml; "": absent */
    struct path pin, log_pin, softhsm, identity, socket, module, log_module;
    char tag_profile[24], log_token[512];
};

/* ERR_USAGE when a move has disabled the node on this host. That move may have failed afterwards. */
MUST_CHECK int host_config_check_here(const struct host *h, struct err *err);
/* Reads the name, role and root hash from any node.yaml. */
MUST_CHECK int host_config_identify(struct host *h, const char *path, struct err *err);
/* The same, and also the paths, from this file in `etc`. ERR_USAGE: the host has no node. */
MUST_CHECK int host_config_read(struct host *h, const char *file, struct err *err);
/* Reads the network and the name from tokend.yaml, for a host that has no node.yaml. */
MUST_CHECK int host_config_identify_token(struct host *h, struct err *err);
/* Reads the tokend.yaml in this directory. ERR_CONFIG: it belongs to another node. */
MUST_CHECK int host_config_read_token(const struct host *h, const char *directory, struct host_token *ret,
                                      struct err *err);
/* ERR_USAGE unless the options give a numeric address to listen on, or no address at all. */
MUST_CHECK int host_config_check_listen(const struct node_command *o, struct err *err);
/* ERR_USAGE if a node could not listen on that address now. */
MUST_CHECK int host_config_try_listen(const struct node_command *o, struct err *err);

#define HOST_CONFIG_SOFTHSM "/usr/lib/softhsm/libsofthsm2.so"

struct host_new_token {
    struct bytes settings; /* the lines for a token that exists; if empty, the next two describe a new SoftHSM token */
    const char *module;
    uint64_t tag_profile; /* 0: not written */
    struct path socket;   /* "": the default */
    unsigned workers;     /* 0: not written */
};
/* These write tokend.yaml with this host's paths, for a new token or from the one in the directory `from`. */
MUST_CHECK int host_config_create_token(const struct host *h, const struct host_new_token *t, struct err *err);
MUST_CHECK int host_config_restore_token(const struct host *h, const char *from, struct err *err);
/* Adds a SoftHSM token for the log's keys to tokend.yaml, which `enfilade-tokend init --existing` then creates. */
MUST_CHECK int host_config_add_log_token(const struct host *h, const struct host_token *present, struct err *err);
/* Writes node.yaml with this host's paths. It starts from the one in the directory `from`, or from defaults if that is
 * NULL. */
MUST_CHECK int host_config_write_node(const struct host *h, const char *from, struct err *err);
/* The same. It also creates operator.yaml if that is missing, or if the host has become connected. */
MUST_CHECK int host_config_write(const struct host *h, const char *from, struct err *err);
/* Writes a connected operator.yaml, or updates the root and the cache of an existing one if they are outdated. */
MUST_CHECK int host_config_write_operator(const struct host *h, struct err *err);
/* Changes only the pinned root in node.yaml. */
MUST_CHECK int host_config_write_pin(const struct host *h, struct err *err);
/* Returns the directory `documents` of a connected operator.yaml. The node must not read that directory, because it may
 * hold unpublished files. */
struct path host_config_cache(const struct host *h);

#endif
