/* settings: the settings of one attester, as an array of strings: key, value, key, value, ..., NULL.
 *
 * The key of a list appears once for each of its values. deploy/manual/reference/configuration.md lists the keys. */
#ifndef ENFILADE_ATTEST_SETTINGS_H
#define ENFILADE_ATTEST_SETTINGS_H

#include "common/base/bytes.h"

#define SETTINGS(...) ((const char *const[]){__VA_ARGS__, NULL})

const char *settings_at(const char *const *s, const char *key, size_t index); /* NULL: no more */
const char *settings_text(const char *const *s, const char *key, const char *otherwise);
/* Leaves *value unchanged if the key is absent. Errors: ERR_CONFIG. */
MUST_CHECK int settings_number(const char *const *s, const char *key, uint64_t min, uint64_t max, uint64_t *value,
                               struct err *err);
const char **settings_copy(const char *const *s); /* one allocation, for free(); NULL if out of memory */

#endif
