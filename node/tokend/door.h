/* door: the unix sockets that tokend listens on, and who may come through them. */
#ifndef ENFILADE_NODE_TOKEND_DOOR_H
#define ENFILADE_NODE_TOKEND_DOOR_H

#include "common/base/err.h"
#include <sys/types.h>

/* A listening, non-blocking SEQPACKET socket at path. Its folder must belong to us or root and be writable by nobody
 * else; a dead socket is replaced, a living one refused. Mode 0600 when `node` is our own uid, else 0660 with the
 * folder's group. ERR_CONFIG (folder), ERR_USAGE (another tokend runs), ERR_IO. */
MUST_CHECK int door_open(const char *path, uid_t node, int *ret_fd, struct err *err);
MUST_CHECK int door_open_stream(const char *path, uid_t node, int *ret_fd,
                                struct err *err); /* the same with a stream */

/* Removes a dead socket at path. ERR_USAGE (another tokend runs), ERR_CONFIG, ERR_IO. */
MUST_CHECK int door_clear(const char *path, struct err *err);

/* Sends a signal to the process that listens at path, if there is one. ERR_IO, ERR_CONFIG. */
MUST_CHECK int door_signal(const char *path, int number, struct err *err);

/* Accepts one connection of that uid. ERR_BUSY: nobody there; ERR_IDENTITY: closed, it was another uid; ERR_IO. */
MUST_CHECK int door_accept(int fd, uid_t node, int *ret_fd, struct err *err);

#endif
