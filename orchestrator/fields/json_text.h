/* json_text: the syntax of JSON (RFC 8259). */
#ifndef ENFILADE_ORCHESTRATOR_FIELDS_JSON_TEXT_H
#define ENFILADE_ORCHESTRATOR_FIELDS_JSON_TEXT_H

#include "common/base/bytes.h"

#define JSON_TEXT_DEPTH_MAX 2048

/* Removes one value, with everything in it and the white space before it. If it is malformed or too deeply nested, this
 * returns false and *text begins at the fault. */
bool json_text_take(struct bytes *text);
/* `value` is one that json_text_take has accepted. See field_write. */
void json_text_write(struct bytes value, void (*sink)(void *arg, struct bytes piece), void *arg);

#endif
