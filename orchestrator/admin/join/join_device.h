/* join_device: the inventory holder's side of `enfilade enroll`, which checks a new device's TPM and certifies its key.
 *
 * These functions need only the device's row in the next inventory. They find the device's keys among the pending items
 * and check them against the hashes in the row. They print their progress on stderr. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_JOIN_DEVICE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_JOIN_DEVICE_H

#include "common/documents/document.h"
#include "orchestrator/cli/cli.h"

struct remote;
struct remote_items;

struct join_device_options {
    struct cli_list ek_roots;
    const char *ca_certificate, *ca_key; /* NULL: the files that join_ca.h made next to the configuration */
};

/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): `o` is a member's name */
#define JOIN_DEVICE_ROWS(type, o) \
    OPTION_LIST(type, o.ek_roots, "ek-roots", "PATH", "A file or directory with the certificates of the TPM vendors " \
                "that you trust. Can be repeated. Without it, nothing proves that a new workload's TPM is genuine."), \
    OPTION_TEXT(type, o.ca_certificate, "ca-cert", "FILE", "The device CA that certifies new workloads (default: " \
                "the one from `connect --device-ca`)."), \
    OPTION_TEXT(type, o.ca_key, "ca-key", "FILE", "The key of that CA.")
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

struct join_proof {
    struct device device;
    bool is_proven;
    struct err why;             /* why it is not proven */
    uint8_t expected[HASH_LEN]; /* the correct answer to its challenge */
};

/* Call this before signing, with the devices that the next inventory adds or whose TPM it changes. It challenges all
 * their TPMs, and waits until all have answered or none has for 30 s. If many workloads have posted requests,
 * that is 150 s. A device without a TPM counts as proven.
 *
 * A device that is absent is no error. Its `why` is ERR_NOT_FOUND if it has posted no keys, and ERR_DEADLINE if it gave
 * no correct answer. It is ERR_EVIDENCE if --ek-roots needs a certificate that the TPM lacks.
 *
 * ERR_EVIDENCE: the keys of a device are refused. Other errors are those of remote_items.h. */
MUST_CHECK int join_device_prove(struct remote *r, struct join_proof *proofs, size_t count,
                                 const struct join_device_options *o, struct err *err);

/* Call this after the holder has agreed to the change, for each device that it adds. It issues the device's
 * certificate and posts it. `root` is the root that will be in force after the change, and `config` is the path of the
 * holder's client.yaml. If the holder has no CA that this root lists, it prints how the CA's holder issues the
 * certificate, and returns 0. It does the same if the device's keys are no longer posted. It prints nothing if the root
 * admits enrolled keys.
 *
 * ERR_CONFIG: the CA in the options cannot be used. */
MUST_CHECK int join_device_certify(struct remote *r, const struct document *root, const char *config,
                                   const struct device *d, const struct join_device_options *o, struct err *err);
/* Like join_device_certify, but returns ERR_KEYS if the holder has no such CA, and ERR_NOT_FOUND if the device's keys
 * are no longer posted. */
MUST_CHECK int join_device_issue(struct remote *r, const struct document *root, const char *config,
                                 const struct device *d, const struct join_device_options *o, struct err *err);

/* Tells the other administrators that this signer issues no certificate for the device. A failure is ignored. */
void join_device_mark_uncertified(struct remote *r, const struct device *d);
/* Returns true if the device has that mark and still has no certificate. `requests` lists the items under request/. It
 * returns false once the device's keys have expired there, until `enfilade enroll` posts them again. */
bool join_device_lacks_certificate(const struct remote_items *requests, const struct device *d);
#define JOIN_DEVICE_UNCERTIFIED_FORMAT                                                                                 \
    "workload %s has no certificate; run `enfilade enroll` on it, and then `enfilade device certify %s` as the "       \
    "holder of a device CA"

#endif
