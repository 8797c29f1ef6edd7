/* missing_secrets: writes the one error that names all secrets of a request that do not exist. */
#ifndef ENFILADE_API_MISSING_SECRETS_H
#define ENFILADE_API_MISSING_SECRETS_H

#include "orchestrator/api/request.h"

/* Sets whole->missing_text from the parts that are missing, because their names may not fit a `struct err`. A single
 * secret without a label keeps its own error, which says why it is missing. */
void missing_secrets_describe(const struct enf_request *r, struct outcome *whole);

#endif
