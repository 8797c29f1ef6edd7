/* revoked: the devices that a status revokes and the envelopes that it withdraws, in its text or in its parts.
 *
 * All else that it revokes stands in its text. ERR_DOCUMENTS, wherever it is named here: a part that would tell is not
 * at hand (parts.h). Never so at a node. A status that is NULL says nothing. */
#ifndef ENFILADE_DOCUMENTS_REVOKED_H
#define ENFILADE_DOCUMENTS_REVOKED_H

#include "common/documents/parts.h"

#define STATUS_LISTED_MAX 4096 /* revocations in the text itself, and as many withdrawals */

/* ERR_REVOKED, ERR_DOCUMENTS. status_revokes (types.h) takes both for yes. */
MUST_CHECK int revoked_check_device(const struct document *status, struct bytes id, struct err *err);
/* The least generation of this envelope that may be opened; 0: any. ERR_DOCUMENTS. */
MUST_CHECK int revoked_least_generation(const struct document *status, const uint8_t owner[ED25519_PUBLIC_LEN],
                                        const uint8_t id[ENVELOPE_ID_LEN], uint64_t *ret, struct err *err);
/* Is it known to be withdrawn? For tidying: who decides whether it opens asks the function above. */
bool revoked_is_withdrawn(const struct document *status, const uint8_t owner[ED25519_PUBLIC_LEN],
                          const uint8_t id[ENVELOPE_ID_LEN], uint64_t generation);
uint16_t revoked_envelope_shard_key(const uint8_t id[ENVELOPE_ID_LEN]); /* part_shard_key */

/* Either may be NULL. What is not 0 ends the visits, and is returned. */
struct revoked_visits {
    int (*device)(void *arg, const char *id);
    int (*withdrawal)(void *arg, const struct withdrawal *w);
    void *arg;
};
/* Visits the entries in the status's parts, except those in parts that `other` (which may be NULL) also names. It
 * returns ERR_DOCUMENTS only after it has visited all available parts. */
MUST_CHECK int revoked_each_in_parts(const struct document *status, const struct document *other,
                                     const struct revoked_visits *v, struct err *err);

void revoked_pack_device(const char *id, struct buf *out); /* as rows of PART_REVOKED */
void revoked_pack_withdrawal(const struct withdrawal *w, struct buf *out);

#endif
