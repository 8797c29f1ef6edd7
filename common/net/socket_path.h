/* socket_path: makes way for a unix socket. */
#ifndef ENFILADE_NET_SOCKET_PATH_H
#define ENFILADE_NET_SOCKET_PATH_H

#include "common/base/err.h"

#define SOCKET_PATH_MAX 107u

/* Removes a socket that a killed process left behind, and nothing else. ERR_CONFIG; its text has
 * `if_taken` when somebody listens there. */
MUST_CHECK int socket_path_clear(const char *path, const char *if_taken, struct err *err);

#endif
