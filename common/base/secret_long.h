/* secret_long: locked memory for a text that holds many secrets. secret.c implements it. */
#ifndef ENFILADE_BASE_SECRET_LONG_H
#define ENFILADE_BASE_SECRET_LONG_H

#include "common/base/bytes.h"

struct secret;

#define SECRET_LONG_MAX ((size_t)128 * 1024 * 1024)

/* Like secret_new_apart, but the length may exceed SECRET_MAX. ERR_NOMEM, ERR_TOO_LONG. */
MUST_CHECK int secret_new_long(size_t len, struct secret **ret_secret);

#endif
