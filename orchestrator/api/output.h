/* output: writing into a descriptor of the caller's, whose reader may stop reading. */
#ifndef ENFILADE_API_OUTPUT_H
#define ENFILADE_API_OUTPUT_H

#include "common/base/bytes.h"
#include "orchestrator/base/loop.h"

MUST_CHECK int output_copy(int fd, int *ret_fd, struct err *err); /* ours to close. ERR_USAGE, ERR_IO */
/* All of it, blocking or not, on a thread that blocks SIGPIPE. ERR_DEADLINE at until_ms and ERR_CANCELLED by the loop,
 * ERR_IO. */
MUST_CHECK int output_write(int fd, struct bytes piece, uv_loop_t *loop, uint64_t until_ms, struct err *err);

#endif
