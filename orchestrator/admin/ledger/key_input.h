/* key_input: reads what a token key was asked to sign or decrypt, from a row that entry_row_verify has accepted. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_KEY_INPUT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_KEY_INPUT_H

#include "common/documents/document.h"

/* `record` is a packed KeyInput. The message for an Ed25519 key is copied to `memory`, or left out if that is NULL.
 * ERR_FORMAT, ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int key_input_open(struct bytes record, struct arena *memory, struct chain_input *ret, struct err *err);
/* The digest or the point; empty when the key was not used. */
struct bytes key_input_bytes(const struct chain_input *input);

#endif
