/* secret_field: one field of a secret that is JSON or a dotenv file. No error text quotes the secret. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_SECRET_FIELD_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_SECRET_FIELD_H

#include "common/base/bytes.h"

#define SECRET_FIELD_MAX 255 /* characters of a field's name */

typedef void (*secret_field_sink)(void *arg, struct bytes piece);

/* Makes the JSON library wipe whatever it frees. Call it before a second thread exists. */
void secret_field_setup(void);
/* Passes the field's value to the sink, in pieces. A secret that begins with '{' or '[' is JSON, and `field` is then a
 * key, or a JSON pointer (RFC 6901) if it begins with '/'. Errors: ERR_CONFIG if the secret is malformed or lacks the
 * field. The sink has not been called then. */
MUST_CHECK int secret_field_read(struct bytes secret, const char *field, secret_field_sink sink, void *arg,
                                 struct err *err);

#endif
