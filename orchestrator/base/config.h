/* config: reads client.yaml, which holds what a workload or an auditor knows before it trusts anybody.
 *
 * All trust derives from this file (the root's hash, envelope ids and owner keys), so it belongs in the measured image.
 * Relative paths are relative to the file. deploy/manual/reference/configuration.md lists all keys. */
#ifndef ENFILADE_ORCHESTRATOR_CONFIG_H
#define ENFILADE_ORCHESTRATOR_CONFIG_H

#include "common/admission/needs.h"
#include "common/base/cleanup.h"
#include "common/dial/http_proxy.h"

#define CONFIG_FILE_MAX (64u * 1024u)
#define CONFIG_OPERATIONS_MAX 256
#define CONFIG_SERVERS_MAX 16
#define CONFIG_ATTESTERS_MAX 8
#define CONFIG_NODES_MAX 64
#define CONFIG_DEADLINE_S_DEFAULT 30
#define CONFIG_DEADLINE_S_MAX 3600
#define CONFIG_HEDGE_MS_MIN 30
#define CONFIG_HEDGE_MS_MAX 10000
#define CONFIG_APPROVAL_WAIT_S_MAX 604800

/* The names that `enfilade enroll` uses. Nothing else is read from the directory that `host` names. */
#define CONFIG_DEVICE_KEY "device.key"
#define CONFIG_DEVICE_CERTIFICATE "device.pem"
#define CONFIG_DEVICE_VOUCHERS "device.vouchers"
#define CONFIG_DOCUMENTS "client-documents"

/* One secret, with the envelope and the owner that the workload expects. */
struct client_operation {
    name_text name;                  /* of the operation; "" with is_derived, because the envelope then names it */
    char alias[SECRET_NAME_MAX + 1]; /* the workload's name for it, if that is not the operation's; else "" */
    struct needs needs;              /* the file's needs, overridden by its own */
    uint8_t envelope[ENVELOPE_ID_LEN];
    struct note_key owner;
    char *certificate;   /* the file of a signing key's certificate; NULL when not given */
    bool is_derived;     /* it has no entry in `operations`: owner and id follow from the name */
    uint64_t generation; /* the only one that the caller accepts; 0: the newest */
};

struct client_server { /* a configuration server */
    name_text node;
    char address[64]; /* "": take the roster's */
};

struct client_node { /* a node on this host, for status and audit */
    name_text node;
    char *control, *config; /* control socket and node.yaml; NULL when not given */
};

struct client_config {
    name_text network;
    char *root; /* file of the first root */
    uint8_t root_hash[HASH_LEN];

    struct client_operation *operations;
    size_t operation_count;
    struct root_owner *owners; /* who must have signed the secrets with each prefix */
    size_t owner_count;
    struct needs needs; /* for the secrets that have no entry in `operations` */

    bool is_connected; /* commands fetch from the nodes and publish to them */
    char *key;         /* the user's own key, as user_key_open takes it; NULL when not given */
    struct client_server *servers;
    size_t server_count;

    char *host; /* the untrusted directory outside the image with `documents` and the device's files, or NULL */
    char *documents, *state, *payload;      /* folders; NULL when not given */
    char *device_certificate, *device_key;  /* PEM files; NULL when not given: a guest */
    char *device_vouchers;                  /* a file; NULL when not given */
    char *pcr_signature;                    /* likewise */
    char **attesters[CONFIG_ATTESTERS_MAX]; /* each in the form of orchestrator/attest/settings.h */
    size_t attester_count;

    char source[64];          /* numeric source address, "" for any */
    struct http_proxy *proxy; /* from `proxy` or else from the environment; NULL: none */
    uint64_t deadline_ms;
    bool has_deadline;         /* the file sets it */
    uint64_t hedge_ms;         /* 0: the default */
    bool keeps_order;          /* `spread: no`: equal members are asked by slot, or as their chain lists them */
    uint64_t approval_wait_ms; /* UINT64_MAX: as long as the policy allows */

    struct client_node *nodes;
    size_t node_count;
};

/* Errors: ERR_CONFIG, whose message names the file, the line or field, and the remedy. */
MUST_CHECK int config_load(const char *path, struct client_config **ret, struct err *err);
void config_free(struct client_config *c);
DEFINE_CLEANUP_POINTER(struct client_config, config_free)

/* Both return the entry of `operations` that the workload calls by this name, or NULL. config_operation ignores entries
 * that have an alias. */
const struct client_operation *config_operation(const struct client_config *c, const char *operation);
const struct client_operation *config_secret(const struct client_config *c, const char *name);
/* Finds the entry of `operations` with this name, or else derives one from `owners`. ERR_NOT_FOUND. */
MUST_CHECK int config_resolve(const struct client_config *c, const char *name, struct client_operation *ret,
                              struct err *err);
const char *config_secret_name(const struct client_operation *op);

#endif
