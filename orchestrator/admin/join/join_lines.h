/* join_lines: finds the lines that joining machines have printed, in a text that people have passed on.
 *
 *   - {name: alice, key: example.net/alice+dd765507+AZK…}
 *   - {name: bob, key: example.net/bob+3f0c91aa+Ad1…, hardware: fido2}
 *   - {name: n1, fingerprint: 5b109821…}
 *
 * Chat and mail programs add quotation marks, spaces, line breaks and other text, and repeat what was said. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_JOIN_LINES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_JOIN_LINES_H

#include "common/base/bytes.h"
#include "common/base/err.h"
#include <jansson.h>

#define JOIN_LINES_MAX (1024u * 1024u) /* bytes */

/* Adds members such as "key of alice", "hardware of bob" and "fingerprint of n1" to the object `lines`. Their names and
 * values are valid. ERR_USAGE: a line is damaged, or two lines for one name differ. Also ERR_NOMEM. */
MUST_CHECK int join_lines_parse(struct bytes text, json_t *lines, struct err *err);
/* `field` is "key", "hardware" or "fingerprint". Returns the value of that line, which is borrowed, or NULL. */
const json_t *join_lines_find(const json_t *lines, const char *field, const char *name);
/* Removes that line and returns its value, which the caller owns, or NULL. */
json_t *join_lines_take(json_t *lines, const char *field, const char *name);

#endif
