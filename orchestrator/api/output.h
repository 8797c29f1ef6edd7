/* output: writes to a descriptor of the caller, whose reader may stall. */
#ifndef ENFILADE_API_OUTPUT_H
#define ENFILADE_API_OUTPUT_H

#include "common/base/bytes.h"
#include "orchestrator/base/loop.h"

/* Duplicates a writable descriptor. Errors: ERR_USAGE, ERR_IO. */
MUST_CHECK int output_copy(int fd, int *ret_fd, struct err *err);
/* Writes the whole piece, whether or not the descriptor is blocking. The thread must block SIGPIPE. Errors:
 * ERR_DEADLINE at until_ms, ERR_CANCELLED if the loop is cancelled, ERR_IO. */
MUST_CHECK int output_write(int fd, struct bytes piece, uv_loop_t *loop, uint64_t until_ms, struct err *err);

#endif
