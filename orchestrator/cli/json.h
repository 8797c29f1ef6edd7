/* json: values one after the other into objects and arrays; Jansson makes the text when the outermost closes. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_JSON_H
#define ENFILADE_ORCHESTRATOR_CLI_JSON_H

#include "common/base/bytes.h"

#define JSON_DEPTH_MAX 8

struct json {
    struct buf *out;            /* fails when memory ends or bytes are not UTF-8 */
    void *open[JSON_DEPTH_MAX]; /* json_t of the open objects and arrays, the outermost owned */
    unsigned depth;
};
/* json_begin opens the outermost object. json_end closes it, and ends the line. */
struct json json_begin(struct buf *out);
void json_end(struct json *j);
void json_end_on_stderr(struct json *j); /* also prints the object, or {} after a failure, and releases its buffer */

void json_start(struct json *j, struct buf *out); /* for any other output */
/* key is NULL inside arrays and at the top. Every json_open has its json_close. */
void json_open(struct json *j, const char *key, char bracket);       /* '{' or '[' */
void json_close(struct json *j, char bracket);                       /* '}' or ']' */
void json_text(struct json *j, const char *key, const char *text);   /* NULL: null; not UTF-8: its bytes as \xNN */
void json_bytes(struct json *j, const char *key, struct bytes text); /* not UTF-8: the output fails */
void json_hex(struct json *j, const char *key, struct bytes data);
void json_number(struct json *j, const char *key, uint64_t v); /* <= INT64_MAX, else it fails */
void json_decimal(struct json *j, const char *key, double v);
void json_flag(struct json *j, const char *key, bool v);

/* ---- reading. Values are borrowed from what json_parse gave; every getter takes NULL and anything of another kind,
 * and then gives NULL or empty. */
struct json_value;
MUST_CHECK int json_parse(struct bytes text, const char *source, struct json_value **ret,
                          struct err *err); /* ERR_FORMAT */
void json_release(struct json_value *v);
const struct json_value *json_get(const struct json_value *object, const char *key);
const struct json_value *json_at(const struct json_value *array, size_t index); /* NULL beyond its end */
struct bytes json_view(const struct json_value *text);

#endif
