/* withdrawal_request: the signed note in which an owner asks the signer service to withdraw versions of a secret.
 *
 *   enfilade: withdrawal/v1
 *   network: example.net
 *   owner: HEX
 *   envelope: HEX
 *   least_generation: 3
 *
 * The text has one valid spelling, and the key in `owner` signs it under the name "owner". The status lists withdrawals
 * by owner and id, so a request cannot affect another owner's secrets. A replay is harmless, because least_generation
 * never decreases. */
#ifndef ENFILADE_DOCUMENTS_WITHDRAWAL_REQUEST_H
#define ENFILADE_DOCUMENTS_WITHDRAWAL_REQUEST_H

#include "common/documents/types.h"

#define WITHDRAWAL_REQUEST_MAX 1024u /* bytes of the note */
#define WITHDRAWAL_TOPIC_PREFIX "withdraw/"
#define WITHDRAWAL_TOPIC_SIZE 128u
/* The signer service appends this to the topic of an item whose text says why it has refused the request. */
#define WITHDRAWAL_TOPIC_REFUSED "/refused"

/* Writes the topic of the pending item, "withdraw/OWNER/ENVELOPE" in hex. */
void withdrawal_request_topic(const struct withdrawal *w, char ret[WITHDRAWAL_TOPIC_SIZE]);
/* ret_note is initialised here, also after an error. ERR_SIGNATURE if the signer is not w->owner, and the signer's
 * errors. */
MUST_CHECK int withdrawal_request_sign(const char *network, const struct withdrawal *w,
                                       const struct ed25519_signer *signer, struct buf *ret_note, struct err *err);
/* It does not check that the network knows this owner. Errors: ERR_FORMAT (also for another network), ERR_TOO_LONG,
 * ERR_SIGNATURE. */
MUST_CHECK int withdrawal_request_open(const char *network, struct bytes note, struct withdrawal *ret, struct err *err);

#endif
