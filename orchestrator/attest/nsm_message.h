/* nsm_message: encodes the request for a Nitro attestation document, and decodes the answer.
 *
 * An enclave's Nitro Secure Module and an instance's NitroTPM use the same CBOR messages:
 *
 *   {"Attestation": {"user_data": null, "nonce": bind, "public_key": null}}
 *   {"Attestation": {"document": bytes}}, or {"Error": text} */
#ifndef ENFILADE_ATTEST_NSM_MESSAGE_H
#define ENFILADE_ATTEST_NSM_MESSAGE_H

#include "orchestrator/attest/attest.h"

#define NSM_REQUEST_MAX 256 /* ours has 109 bytes */

/* Returns the length of the request. `bind` has ATTEST_BIND_LEN bytes. */
size_t nsm_message_request(const uint8_t *bind, uint8_t ret[NSM_REQUEST_MAX]);
/* Appends the answer's document as a piece of this format. Padding may follow the answer. Errors: ERR_IO if the module
 * refused or the answer holds no document, and those of piece_pack. */
MUST_CHECK int nsm_message_pack(struct bytes answer, const char *format, struct buf *out, struct err *err);

#endif
