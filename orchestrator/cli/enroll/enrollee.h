/* enrollee: the keys, certificate and configuration of the workload on this machine, as `enfilade enroll` makes them.
 */
#ifndef ENFILADE_ORCHESTRATOR_CLI_ENROLL_ENROLLEE_H
#define ENFILADE_ORCHESTRATOR_CLI_ENROLL_ENROLLEE_H

#include "orchestrator/client/join/join_workload.h"
#include "orchestrator/client/join/tpm_proof.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote.h"

struct enrollee_options { /* each may be NULL */
    const char *dir, *name, *group, *pcrs, *for_image;
    struct tpm_proof_options tpm;
    bool is_guest, is_key_only;
};

#define ENROLLEE_KEPT_MAX 4u

struct enrollee {
    struct enrollee_options *options;
    struct path directory, config_path, key, certificate, documents;
    struct path self_signed;      /* empty, or a certificate that waits until the inventory lists its key */
    struct client_config *config; /* of an earlier enrolment, or NULL */
    struct join_workload workload;
    struct device row;    /* what the inventory must list */
    struct device listed; /* what it does list, after enrollee_check_enrolled */
    bool is_listed;       /* by its key, although perhaps without the TPM that the options ask for */
    bool asks_for_tpm;    /* the options do. Otherwise a machine that is enrolled keeps its kind */
    int lock;

    struct document *kept[ENROLLEE_KEPT_MAX]; /* the last inventory and status, each after its baseline; or NULL */
    bool keeps_documents, was_refused;        /* nodes refuse a revoked key that names the documents which it has */
};

/* Locks the directory against other enrolments, and reads client.yaml if it exists. Call enrollee_close also after a
 * failure. */
MUST_CHECK int enrollee_open(struct enrollee_options *o, struct enrollee *ret, struct err *err);
void enrollee_close(struct enrollee *e);
/* Generates the device key unless it exists, asks the TPM, and fills `workload` and `row`. */
MUST_CHECK int enrollee_read_keys(struct enrollee *e, struct err *err);
/* Call this before posting a request. Unless the options have named a TPM, it asks the one that the `attester` of
 * client.yaml names, or else the one that this machine has. */
MUST_CHECK int enrollee_read_default_tpm(struct enrollee *e, struct err *err);
bool enrollee_lists_tpm(const struct enrollee *e); /* after enrollee_check_enrolled */
/* Fails unless this machine has the TPM that the inventory lists, if that lists one. Errors: ERR_DEVICE for another TPM
 * or none, and those of a TPM. */
MUST_CHECK int enrollee_check_tpm(struct enrollee *e, struct err *err);

/* Is this a currently valid certificate for the workload's name and key, from a device CA of this root? */
bool enrollee_accepts_certificate(const struct enrollee *e, const struct document *root, struct bytes der);
bool enrollee_has_certificate(const struct enrollee *e, const struct document *root);
/* Writes `self_signed`, unless the workload has such a certificate already. It replaces the workload's certificate only
 * in enrollee_write_config, so that the name can be corrected until then. */
MUST_CHECK int enrollee_sign_certificate(struct enrollee *e, struct err *err);
void enrollee_drop_self_signed(struct enrollee *e);

/* Asks a node for the current documents with the workload's certificate, and looks for the workload in them.
 * ERR_REVOKED is final. Every other error means that the workload is not enrolled yet. */
MUST_CHECK int enrollee_check_enrolled(struct enrollee *e, const struct remote *r, struct err *err);
/* Writes client.yaml, which pins the newest root and its owners. In an existing file, other keys are kept. On a host
 * whose client.yaml belongs to an image, it only updates the cached documents. */
MUST_CHECK int enrollee_write_config(const struct enrollee *e, const struct remote *r, struct err *err);
/* Appends a Kubernetes ConfigMap with the client.yaml and the root for pods, which are guests. */
MUST_CHECK int enrollee_write_configmap(const struct shelf *s, const char *network, struct buf *out, struct err *err);

#endif
