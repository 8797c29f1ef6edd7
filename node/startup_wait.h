/* startup_wait: what a start lacks and time brings: a folder that is mounted later, a clock that is set later. */
#ifndef ENFILADE_NODE_STARTUP_WAIT_H
#define ENFILADE_NODE_STARTUP_WAIT_H

#include "node/base/config.h"

/* True with words when the start should wait. A file that is missing among others is a mistake, which the start itself
 * names; one whose folder is missing or empty may still come. */
bool startup_wait_is_needed(const struct node_config *c, uint64_t now_ms, struct err *ret_what);

#endif
