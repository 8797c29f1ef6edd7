/* signing_keys: keeps a list of the keys that the node's HSM holds for owners.
 *
 * `enfilade-tokend key` changes the date of tokend's socket, and a new tokend creates a new one. The list counts only
 * while that date is the same, so a key that was made a moment ago is never reported as missing. */
#ifndef ENFILADE_NODE_BASE_SIGNING_KEYS_H
#define ENFILADE_NODE_BASE_SIGNING_KEYS_H

#include "node/base/node.h"

void signing_keys_tick(struct node *n); /* at the start and once a second, on HSM nodes only */
/* Returns false if the list is not known, for example because tokend has not answered yet. */
bool signing_keys_list(const struct node *n, struct bytes *ret_ids);
/* Returns ERR_KEYS if the HSM is known to lack the envelope's key. The next tick then lists the keys again. */
MUST_CHECK int signing_keys_check(struct node *n, const struct document *envelope, struct err *err);

#endif
