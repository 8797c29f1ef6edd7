/* startup_wait: detects temporary conditions that delay a start, such as an unmounted directory or an unset clock. */
#ifndef ENFILADE_NODE_STARTUP_WAIT_H
#define ENFILADE_NODE_STARTUP_WAIT_H

#include "node/base/config.h"

/* Returns true if the start should wait, with the reason in *ret_what. It waits for a file only if the file's
 * directory is missing or empty. Any other missing file is a configuration error, which the start reports later. */
bool startup_wait_is_needed(const struct node_config *c, uint64_t now_ms, struct err *ret_what);

#endif
