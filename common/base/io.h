/* io: reads and writes on blocking file descriptors that continue after a short transfer or a signal.
 *
 * These functions have no deadline, and EAGAIN is an error. They do not suppress SIGPIPE. Code that needs a deadline or
 * MSG_NOSIGNAL calls poll and send itself. io_write_all and io_read_full are async-signal-safe, so a child may call
 * them after fork, and they make no copy of the data, so it may be a secret. */
#ifndef ENFILADE_BASE_IO_H
#define ENFILADE_BASE_IO_H

#include "common/base/bytes.h"

/* Writes all of `data`. Returns 0, or ERR_IO with errno set. */
MUST_CHECK int io_write_all(int fd, struct bytes data);
/* Reads until it has `len` bytes or the input ends. *ret_len is less than `len` only at the end of the input. Returns
 * 0, or ERR_IO with errno set. */
MUST_CHECK int io_read_full(int fd, void *ret_data, size_t len, size_t *ret_len);
/* Appends the rest of the input to `b`. Not for secrets. Returns 0, ERR_IO with errno set, or ERR_TOO_LONG as soon as
 * `b` cannot grow. */
MUST_CHECK int io_read_all(int fd, struct buf *b);

#endif
