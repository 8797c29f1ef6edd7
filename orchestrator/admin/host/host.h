/* host: the directories, users and documents of the node on this machine. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_H
#define ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_H

#include "orchestrator/admin/host/user.h"
#include "orchestrator/admin/join/roster_entry.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/client/join/join_link.h"
#include "orchestrator/client/path.h"

/* Files in `etc` that record a command's progress. */
#define HOST_PENDING "pending.entry" /* what the roster must list before the node starts */
#define HOST_MOVED "node.yaml.moved" /* node.yaml, once the node has left */
#define HOST_RESTORED "restored"     /* the checksums of the backup that it came from */
/* Other files in `etc`, on a host that is connected. */
#define HOST_FETCHED "fetched"              /* a directory with what the nodes sent, while a command runs */
#define HOST_LOCAL_NAMES "keep-names-local" /* the operator's choice that no other node gets this node's names */
#define HOST_KEYS "keys"
#define HOST_STATUS_KEY HOST_KEYS "/status.pem"
#define HOST_FOUNDING_KEY "founding.pem"
#define HOST_OPERATOR_KEY "operator.key" /* a link to the founding key, and later to the status key */

#define HOST_DEV_MARK ".enfilade-dev" /* a file in the directory of a development network */

struct host {
    const struct node_command *command;
    bool is_installed; /* otherwise one plain directory, with one user and no systemd units */
    struct user node_user, token_user;
    struct path etc, vault, run; /* the directories of the configuration, of tokend's files and of its socket */
    struct path dev_network;     /* see host_dev.h; "" on other hosts */
    const char *tokend;          /* the program; NULL: the one that was installed with this one */
    int lock, store_lock;

    bool is_connected;              /* it fetches documents from the other nodes, and posts its entry there */
    struct join_link link;          /* to those nodes; closed unless they were asked */
    struct path given;              /* the directory of --documents, or HOST_FETCHED; "" if there is none */
    uint8_t files_before[HASH_LEN]; /* see host_command_change */
    bool is_restored, has_started_node;
    struct err refusal; /* why the node refuses every workload after its start; the code is 0 if nothing shows that */

    /* The defaults, or what node.yaml says. */
    name_text network, name;
    bool is_hsm;
    uint8_t root_hash[HASH_LEN];
    struct path state, documents, root, identity, identity_key;

    struct loader loaded;
    struct roster_entry me; /* this node's entry for the roster */
};

/* Fills in the default paths for a plain directory, or for the installed layout if `directory` is NULL. It takes no
 * lock. With is_new, the directory may be created. Call host_close also after a failure. */
MUST_CHECK int host_locate(const struct node_command *o, const char *directory, bool is_new, struct host *ret,
                           struct err *err);
/* The same for the host that the options name. It also locks the host against other commands, or returns ERR_BUSY. */
MUST_CHECK int host_open(const struct node_command *o, struct host *ret, struct err *err);
void host_close(struct host *h);
bool host_has(const struct host *h, const char *file);
/* Loads the host's documents and those in `given` into `loaded`. Writes nothing. */
MUST_CHECK int host_read_documents(struct host *h, struct err *err);
/* The same, and saves the new documents in the host's directory. */
MUST_CHECK int host_import_documents(struct host *h, struct err *err);
/* Fills `me` for a new node, from the command's options. ERR_USAGE. */
MUST_CHECK int host_new_entry(struct host *h, struct err *err);
/* Fills `me` with the pending entry, else the roster's. ERR_NOT_FOUND. */
MUST_CHECK int host_read_entry(struct host *h, struct err *err);
/* Saves `me` as the pending entry, unless the roster already has exactly that entry. */
MUST_CHECK int host_save_entry(struct host *h, struct err *err);
/* Copies the key attestation from the pending entry or the roster into `me`, if it is about the same keys and vendor.
 * It also copies the ML-KEM key from there. */
void host_keep_attestation(struct host *h);

#endif
