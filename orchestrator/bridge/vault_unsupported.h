/* vault_unsupported: refuses the headers and query parameters that ask for something which the bridge does not do.
 *
 * A client that asks for a wrapped answer or a namespace relies on it, so ignoring the request would give it a secret
 * that it does not expect. The members of a body are checked where they are read. */
#ifndef ENFILADE_BRIDGE_VAULT_UNSUPPORTED_H
#define ENFILADE_BRIDGE_VAULT_UNSUPPORTED_H

#include "common/base/err.h"
#include "common/http/http_reader.h"

/* `parameter` is the one query parameter that the request's handler reads, or NULL. ERR_USAGE. */
MUST_CHECK int vault_unsupported_check(const struct http_message *request, const char *parameter, struct err *err);

#endif
