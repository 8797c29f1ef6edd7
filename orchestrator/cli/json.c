/* json: JSON out and in, by Jansson. */
#include "orchestrator/cli/json.h"
#include "common/base/cleanup.h"
#include <assert.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void json_start(struct json *j, struct buf *out)
{
    *j = (struct json){.out = out};
}

/* Takes over `value`; NULL (no memory, not UTF-8) fails the output. */
static void add(struct json *j, const char *key, json_t *value)
{
    json_t *in = j->depth > 0 ? j->open[j->depth - 1] : NULL;
    assert(in == NULL || json_is_object(in) == (key != NULL));
    int rc = value == NULL ? -1 : 0;
    if (rc == 0 && in != NULL)
        rc = key != NULL ? json_object_set_new(in, key, value) : json_array_append_new(in, value);
    if (rc != 0)
        j->out->failed = true;
}

void json_open(struct json *j, const char *key, char bracket)
{
    assert(j->depth < JSON_DEPTH_MAX);
    json_t *value = bracket == '{' ? json_object() : json_array();
    add(j, key, value);
    j->open[j->depth++] = value;
}

static int write_out(const char *text, size_t len, void *arg)
{
    struct buf *out = arg;
    buf_put(out, BYTES(text, len));
    return buf_ok(out) ? 0 : -1;
}

void json_close(struct json *j, [[maybe_unused]] char bracket)
{
    assert(j->depth > 0);
    json_t *value = j->open[--j->depth];
    if (j->depth > 0)
        return;
    if (json_dump_callback(value, write_out, j->out, JSON_COMPACT | JSON_REAL_PRECISION(9)) != 0)
        j->out->failed = true;
    json_decref(value);
}

struct json json_begin(struct buf *out)
{
    struct json j = {.out = out};
    json_open(&j, NULL, '{');
    return j;
}

void json_end(struct json *j)
{
    json_close(j, '}');
    buf_str(j->out, "\n");
}

void json_end_on_stderr(struct json *j)
{
    json_end(j);
    const char *text = buf_cstr(j->out);
    (void)fputs(text != NULL ? text : "{}\n", stderr);
    buf_done(j->out);
}

void json_text(struct json *j, const char *key, const char *text)
{
    if (text == NULL) {
        add(j, key, json_null());
        return;
    }
    json_t *value = json_string(text);
    CLEANUP(buf_done) struct buf printable = {.max = 4 * strlen(text)};
    if (value == NULL) {
        buf_printable(&printable, bytes_str(text));
        value = json_stringn(buf_ok(&printable) ? (const char *)printable.p : NULL, printable.len);
    }
    add(j, key, value);
}

void json_bytes(struct json *j, const char *key, struct bytes text)
{
    add(j, key, json_stringn(text.len > 0 ? (const char *)text.p : "", text.len));
}

void json_hex(struct json *j, const char *key, struct bytes data)
{
    CLEANUP(buf_done) struct buf hex = {.max = 2 * data.len};
    buf_hex(&hex, data);
    json_bytes(j, key, buf_ok(&hex) ? buf_view(&hex) : BYTES("\xff", 1)); /* not UTF-8: fails the output */
}

void json_number(struct json *j, const char *key, uint64_t v)
{
    add(j, key, v <= INT64_MAX ? json_integer((json_int_t)v) : NULL);
}

void json_decimal(struct json *j, const char *key, double v)
{
    add(j, key, json_real(v));
}

void json_flag(struct json *j, const char *key, bool v)
{
    add(j, key, json_boolean(v));
}

/* ---- reading: a struct json_value is Jansson's json_t */

int json_parse(struct bytes text, const char *source, struct json_value **ret, struct err *err)
{
    json_error_t why;
    *ret = (struct json_value *)json_loadb((const char *)text.p, text.len, JSON_REJECT_DUPLICATES, &why);
    return *ret != NULL ? 0 : err_set(err, ERR_FORMAT, "%s: line %d: %.160s", source, why.line, why.text);
}

void json_release(struct json_value *v)
{
    json_decref((json_t *)v);
}

const struct json_value *json_get(const struct json_value *object, const char *key)
{
    return (const struct json_value *)json_object_get((const json_t *)object, key);
}

const struct json_value *json_at(const struct json_value *array, size_t index)
{
    return (const struct json_value *)json_array_get((const json_t *)array, index);
}

struct bytes json_view(const struct json_value *text)
{
    const char *s = json_string_value((const json_t *)text);
    return s != NULL ? BYTES(s, json_string_length((const json_t *)text)) : BYTES_NONE;
}
