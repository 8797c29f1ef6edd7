/* join_device: the inventory holder's side of `enfilade enroll`, which checks a new device's TPM and certifies its key.
 *
 * These functions need only the device's row in the next inventory. They find the device's keys among the pending items
 * and check them against the hashes in the row. They print their progress on stderr. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_JOIN_DEVICE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_JOIN_DEVICE_H

#include "common/documents/document.h"
#include "orchestrator/cli/cli.h"

struct remote;

struct join_device_options {
    struct cli_list ek_roots;
    const char *ca_certificate, *ca_key; /* NULL: the files that join_ca.h made next to the configuration */
};

/* Call this before signing, for each device that the next inventory adds or whose TPM it changes. It challenges the
 * device's TPM and waits up to 30 s for the answer. It does nothing for a device without a TPM.
 *
 * ERR_NOT_FOUND: the device has posted no keys. ERR_DEADLINE: it gave no correct answer, for example because `enfilade
 * enroll` is not running there. ERR_EVIDENCE: its keys are refused. */
MUST_CHECK int join_device_prove(struct remote *r, const char *network, const struct device *d,
                                 const struct join_device_options *o, struct err *err);

/* Call this after the holder has agreed to the change, for each device that it adds. It issues the device's
 * certificate and posts it. `root` is the root that will be in force after the change, and `config` is the path of the
 * holder's client.yaml. If the holder has no CA that this root lists, it prints how the CA's holder issues the
 * certificate, and returns 0.
 *
 * ERR_NOT_FOUND: the device has posted no keys. ERR_CONFIG: the CA in the options cannot be used. */
MUST_CHECK int join_device_certify(struct remote *r, const struct document *root, const char *config,
                                   const struct device *d, const struct join_device_options *o, struct err *err);
/* The same, but it is ERR_KEYS if the holder has no such CA. */
MUST_CHECK int join_device_issue(struct remote *r, const struct document *root, const char *config,
                                 const struct device *d, const struct join_device_options *o, struct err *err);

#endif
