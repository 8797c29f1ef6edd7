/* json: writes and reads JSON with Jansson.
 *
 * A writer adds values one at a time. The text is appended to `out` when the outermost object or array is closed. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_JSON_H
#define ENFILADE_ORCHESTRATOR_CLI_JSON_H

#include "common/base/bytes.h"

#define JSON_DEPTH_MAX 8

struct json {
    struct buf *out;            /* marked as failed if memory runs out or a value cannot be written */
    void *open[JSON_DEPTH_MAX]; /* the json_t of each open object or array; the first owns the others */
    unsigned depth;
};

void json_start(struct json *j, struct buf *out);
/* key is NULL inside an array and at the top level. Each json_open needs a matching json_close. */
void json_open(struct json *j, const char *key, char bracket); /* '{' or '[' */
void json_close(struct json *j, char bracket);                 /* '}' or ']' */

/* Writes null if text is NULL. Text that is not UTF-8 is written with its bytes as \xNN. */
void json_text(struct json *j, const char *key, const char *text);
void json_bytes(struct json *j, const char *key, struct bytes text); /* fails the output unless it is UTF-8 */
void json_hex(struct json *j, const char *key, struct bytes data);
void json_number(struct json *j, const char *key, uint64_t v); /* fails the output above INT64_MAX */
void json_decimal(struct json *j, const char *key, double v);
void json_flag(struct json *j, const char *key, bool v);

/* ---- reading
 *
 * All values are borrowed from the result of json_parse. A getter accepts NULL or a value of the wrong type, and then
 * returns NULL or an empty view. */
struct json_value;
MUST_CHECK int json_parse(struct bytes text, const char *source, struct json_value **ret,
                          struct err *err); /* ERR_FORMAT */
void json_release(struct json_value *v);
const struct json_value *json_get(const struct json_value *object, const char *key);
const struct json_value *json_at(const struct json_value *array, size_t index); /* NULL beyond its end */
struct bytes json_view(const struct json_value *text);

#endif
