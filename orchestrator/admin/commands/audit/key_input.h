/* key_input: checks what a token key was asked to sign or decrypt against the log entry of the grant.
 *
 *   entry.link_hash = SHA-256(link body)     link body.chain_hash = SHA-256(chain)     the chain has the input
 *   entry.walk_id = TH("walk", sid)          sid = TH("sid", network, eid, device key, client nonce, chain hash)
 *
 * Every node of a walk logs the same walk_id, so any one node's record also proves what the key's node was asked. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_KEY_INPUT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_KEY_INPUT_H

#include "common/documents/document.h"

/* `record` is a packed KeyInput. The message for an Ed25519 key is copied to `memory`, or left out if that is NULL.
 * ERR_INTEGRITY (it does not belong to this entry), ERR_FORMAT, ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int key_input_open(struct bytes record, const uint8_t link_hash[HASH_LEN],
                              const uint8_t walk_id[WALK_ID_LEN], struct arena *memory, struct chain_input *ret,
                              struct err *err);
/* The digest or the point; empty when the key was not used. */
struct bytes key_input_bytes(const struct chain_input *input);

#endif
