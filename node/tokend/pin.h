/* pin: generates the PIN of a new node, and changes the PIN of a node that may be running.
 *
 * The PIN is 32 random bytes in hex. It exists only in locked memory and in its file. */
#ifndef ENFILADE_NODE_TOKEND_PIN_H
#define ENFILADE_NODE_TOKEND_PIN_H

#include "common/base/secret.h"
#include "node/tokend/config.h"

MUST_CHECK int pin_random(struct secret **ret, struct err *err); /* ERR_NOMEM, ERR_INTERNAL */
/* Creates the file atomically and durably, with mode 0400. Errors: ERR_USAGE (the file exists), ERR_IO. */
MUST_CHECK int pin_write(const char *path, const struct secret *pin, struct err *err);

/* Sets a new PIN in the tokens that use pin_file, and then replaces that file. Until then the new PIN is kept in a file
 * with the suffix ".new", so another call can finish an interrupted change.
 *
 * A running tokend continues, because its workers are logged in and later ones read the new file. A worker that starts
 * between the two steps is refused once, and is started again when the new file exists.
 *
 * SoftHSM rewrites its files in place. With softhsm_conf, the tokens are therefore changed in a private copy, which is
 * moved back file by file (softhsm.h).
 *
 * Errors: ERR_CONFIG (the file does not hold the PIN), ERR_BUSY (another change is running), ERR_IO, ERR_TOKEN,
 * ERR_NOT_FOUND. */
MUST_CHECK int pin_change(const struct tokend_config *c, struct err *err);

#endif
