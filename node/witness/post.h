/* post: one HTTP or HTTPS request to a witness. Blocking.
 *
 * No proxy is used and no redirection followed. The time limit holds for all of it but the system's resolver. */
#ifndef ENFILADE_NODE_WITNESS_POST_H
#define ENFILADE_NODE_WITNESS_POST_H

#include "node/base/witnesses.h"
#include <stdatomic.h>

#define POST_MS 10000u
#define POST_ANSWER_MAX ((size_t)64 * 1024) /* with its headers */

/* path follows the URL's prefix. Any status is an answer; its body is appended to ret_body. ERR_UNAVAILABLE, ERR_TLS,
 * ERR_DEADLINE, ERR_CLOSED (*stop was set), ERR_NOMEM. */
MUST_CHECK int post_send(const struct witness_peer *to, const char *path, struct bytes body, const atomic_bool *stop,
                         unsigned *ret_status, struct buf *ret_body, struct err *err);

#endif
