/* config: the configuration file of enfilade-node. */
#ifndef ENFILADE_NODE_CONFIG_H
#define ENFILADE_NODE_CONFIG_H

#include "common/base/bytes.h"
#include "common/base/cleanup.h"
#include "common/base/yaml.h"
#include "common/crypto/hash.h"
#include "common/factors/network.h"
#include "node/base/witness_config.h"

#define NODE_LISTEN_MAX 8

struct node_config {
    char network[NAME_MAX_LEN + 1], name[NAME_MAX_LEN + 1];
    bool hsm;                                                          /* else role config */
    char *state, *root, *documents, *identity, *identity_key, *socket; /* absolute paths; NULL when absent */
    char *names_are_local; /* if this file exists, no other node gets the names of this node's entries */
    uint8_t root_hash[HASH_LEN];
    char *listen[NODE_LISTEN_MAX];
    size_t listen_count;
    struct network_terms proxies; /* the load balancers, which send a PROXY header; may be none */
    char *gossip_listen;          /* NULL: the address that the roster has for this node */
    char *metrics_listen;         /* a loopback address, the absolute path of a socket, or NULL */
    unsigned token_uid;
    unsigned connections, connections_per_address, begins_per_minute, denial_days, workers;
    unsigned leaf_hours, store_gib, frontier_s, witness_s;
    struct witness_peer *witnesses; /* who is asked to cosign the own log */
    size_t witness_count;
    char *witness_listen; /* an address, the absolute path of a socket, or NULL: this node is no witness */
    struct witness_log *witness_logs;
    size_t witness_log_count;
};

/* Errors name file, line, field and remedy (ERR_CONFIG, ERR_FORMAT, ERR_NOT_FOUND). */
MUST_CHECK int node_config_load(const char *path, struct node_config **ret, struct err *err);
void node_config_free(struct node_config *c);
DEFINE_CLEANUP_POINTER(struct node_config, node_config_free)
/* An error of the start that begins with "field NAME:" gets file and line put before. */
void node_config_place(const char *path, struct err *err);

#endif
