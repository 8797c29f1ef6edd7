/* network_files: creates the nodes' keys and the configuration files of a test network. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_NETWORK_FILES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_NETWORK_FILES_H

#include "orchestrator/admin/base/spec.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/host/host.h"
#include "orchestrator/client/join/tpm_proof.h"

struct network_options {
    const char *module;  /* the PKCS#11 library */
    const char *run_dir; /* where tokend's sockets go; NULL: each node's folder */
    const char *tokend;  /* the program; NULL: the installed one */
    /* For `enfilade dev`: the documents have no end, and the first owner is an auditor too. */
    bool is_for_development;
    bool post_quantum; /* HSM nodes get an ML-KEM key */
};

struct network_node {            /* it points into itself, so never copy one */
    struct node_command command; /* the options of the `node join` that would have made it */
    struct host host;
};

/* Creates DIR/nodes/NAME with the node's keys, and fills in ret->host.me. */
MUST_CHECK int network_node_keys(const struct ceremony *c, const struct spec_node *n, const struct network_options *o,
                                 struct network_node *ret, struct err *err);

/* Writes the node's node.yaml. Call it once the root exists. */
MUST_CHECK int network_node_config(struct network_node *n, const uint8_t root_hash[HASH_LEN], struct err *err);

struct network_operation {
    const char *name;
    uint8_t envelope[ENVELOPE_ID_LEN];
};

/* Writes DIR/client/client.yaml. If `device` is "", the file has no section `device`. */
MUST_CHECK int network_client_config(const struct ceremony *c, const struct spec *s, const uint8_t root_hash[HASH_LEN],
                                     const struct network_operation *operations, size_t operation_count,
                                     const struct note_key *owner, const char *device,
                                     const struct tpm_proof_options *tpm, struct err *err);

#endif
