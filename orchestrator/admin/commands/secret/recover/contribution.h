/* contribution: one holder's answer to a request.
 *
 *   enfilade: recovery-contribution/v1
 *   request: HASH            the SHA-256 of the request, in hex
 *   key: POINT               the holder's recovery key; this and the following values are in base64
 *   point: POINT             an ephemeral key
 *   mlkem: CIPHERTEXT        if the request has an ML-KEM key
 *   share: WRAPPED | none    one line for each envelope of the request, in its order
 *   end: recovery-contribution
 *
 * All shares are wrapped under one key, whose context is TH("recovery-contribution", request hash, key, point). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RECOVER_CONTRIBUTION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RECOVER_CONTRIBUTION_H

#include "orchestrator/admin/commands/secret/recover/request.h"
#include "orchestrator/seal/recovery_share.h"

/* In bytes. A share's line is shorter than an eighth of an envelope. */
#define CONTRIBUTION_MAX (RECOVERY_REQUEST_MAX / 8)

struct contribution {
    uint8_t request_hash[HASH_LEN], key[EC_POINT_LEN], point[EC_POINT_LEN];
    struct hybrid_ciphertext ciphertext;
    struct cursor shares; /* the lines that contribution_next has yet to read; borrowed */
};

/* Writes the first lines for the holder of `key`. Then call contribution_add for each envelope, and contribution_end.
 */
MUST_CHECK int contribution_begin(const struct recovery_request *r, const uint8_t key[EC_POINT_LEN], struct buf *out,
                                  struct secret **ret_wrapping_key, struct err *err);
void contribution_add(const struct secret *wrapping_key, const struct secret *share /* or NULL */, struct buf *out);
void contribution_end(struct buf *out);

/* ERR_FORMAT, also if it answers another request. */
MUST_CHECK int contribution_parse(struct bytes text, const struct recovery_request *r, struct contribution *ret,
                                  struct err *err);
/* `own` is the request's key. Errors: those of recovery_share_recipient_key. */
MUST_CHECK int contribution_key(const struct contribution *c, const struct recovery_private *own,
                                struct secret **ret_wrapping_key, struct err *err);
/* Consumes the line for the next envelope. Returns false if it has no share. */
bool contribution_next(struct contribution *c, uint8_t ret[RECOVERY_SEALED_LEN]);

#endif
