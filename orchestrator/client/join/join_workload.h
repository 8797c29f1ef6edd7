/* join_workload: the body of a workload's request, and its answer to a challenge.
 *
 *   enfilade: join-workload/v1
 *   network: example.net
 *   name: web-1
 *   spki: base64              the device key
 *   ek: base64                with a TPM: TPMT_PUBLIC
 *   ek_certificates: base64   with a TPM, optional
 *   ak: base64                with a TPM
 *   pcrs: base64              with a TPM: for each PCR of the SHA-256 bank, in order, its index in one byte and its
 *                             value
 *   # check: NUMBER           see join_workload_add_check
 *
 * Nothing here does I/O. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_JOIN_JOIN_WORKLOAD_H
#define ENFILADE_ORCHESTRATOR_CLIENT_JOIN_JOIN_WORKLOAD_H

#include "common/base/secret.h"
#include "common/evidence/device.h"
#include "orchestrator/client/join/enroll_file.h"

#define JOIN_WORKLOAD_MAX 32768u /* bytes of a body */
#define JOIN_WORKLOAD_PCR_COUNT 24u

struct join_workload {
    struct enroll_file keys; /* id, spki, ek, ek_certificates and ak */
    struct buf pcrs;
};

void join_workload_init(struct join_workload *w);
void join_workload_done(struct join_workload *w);
/* Initialises ret_body. ERR_TOO_LONG. */
MUST_CHECK int join_workload_write(const struct join_workload *w, const char *network, struct buf *ret_body,
                                   struct err *err);
/* Call join_workload_init(ret) first. Errors: ERR_FORMAT, ERR_TOO_LONG, ERR_CONFIG (it is for another network). */
MUST_CHECK int join_workload_parse(struct bytes body, const char *network, struct join_workload *ret, struct err *err);

/* Ends the body with a number that is chosen so that 12 bits of its fingerprint are a checksum of this device. These
 * bits detect a mistyped or misplaced fingerprint in a network file after the request has expired, since the inventory
 * does not keep the request. They are no protection against forgery. ERR_TOO_LONG. */
MUST_CHECK int join_workload_add_check(const struct device *d, struct buf *body, struct err *err);
bool join_workload_has_check(const struct device *d, const char *fingerprint);

void join_workload_row(const struct join_workload *w, struct device *ret); /* for the inventory */
void join_workload_factor(const struct join_workload *w, struct buf *out); /* `evidence:`; nothing without a TPM */

/* Derives the answer from the secret that the TPM decrypted. The secret itself is never posted. The answer covers the
 * device's name and key, so it is useless to somebody who requests this TPM's keys for another device and passes the
 * challenge on. ERR_NOMEM. */
MUST_CHECK int join_workload_answer(const struct secret *secret, const char *network, const struct device *d,
                                    uint8_t ret[HASH_LEN], struct err *err);

#endif
