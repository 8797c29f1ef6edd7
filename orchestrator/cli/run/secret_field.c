/* secret_field: reads JSON with jansson, and dotenv files in place, so that no copy of them is made. */
#include "orchestrator/cli/run/secret_field.h"
#include "common/base/secret.h"
#include "common/base/yaml.h"
#include <jansson.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t"
#define SPACES " \t\r\n"

struct output {
    secret_field_sink sink;
    void *arg;
};

static bool is_one_of(uint8_t c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static struct bytes after(struct bytes text, size_t len)
{
    return len > 0 ? BYTES(text.p + len, text.len - len) : text;
}

static bool begins_with(struct bytes text, const char *prefix)
{
    return text.len >= strlen(prefix) && memcmp(text.p, prefix, strlen(prefix)) == 0;
}

/* The length of the longest prefix whose characters are all in the set, or all outside it. */
static size_t span(struct bytes text, const char *set, bool is_inside)
{
    size_t len = 0;
    while (len < text.len && is_one_of(text.p[len], set) == is_inside)
        len++;
    return len;
}

static struct bytes skip(struct bytes text, const char *set)
{
    return after(text, span(text, set, true));
}

/* ---- JSON */

static void free_wiped(void *p)
{
    if (p != NULL)
        wipe(p, malloc_usable_size(p));
    free(p);
}

void secret_field_setup(void)
{
    json_set_alloc_funcs(malloc, free_wiped);
}

static json_t *child_of(const json_t *parent, const char *key)
{
    uint64_t index;
    if (!json_is_array(parent))
        return json_object_get(parent, key);
    return text_u64(key, "index", 0, UINT32_MAX, &index, NULL) == 0 ? json_array_get(parent, (size_t)index) : NULL;
}

static json_t *follow_pointer(json_t *at, const char *pointer)
{
    while (at != NULL && *pointer == '/') {
        char key[SECRET_FIELD_MAX + 1];
        size_t len = 0;
        for (pointer++; *pointer != '\0' && *pointer != '/' && len < SECRET_FIELD_MAX; pointer++) {
            if (pointer[0] == '~' && (pointer[1] == '0' || pointer[1] == '1'))
                key[len++] = *++pointer == '0' ? '~' : '/';
            else
                key[len++] = *pointer;
        }
        key[len] = '\0';
        at = child_of(at, key);
    }
    return at;
}

static int on_dumped(const char *text, size_t len, void *arg)
{
    const struct output *out = arg;
    out->sink(out->arg, BYTES(text, len));
    return 0;
}

static int write_json(const json_t *value, const char *field, struct output *out, struct err *err)
{
    if (value == NULL)
        return err_set(err, ERR_CONFIG, "its JSON has no field '%s'%s", field,
                       field[0] != '/' && strpbrk(field, "./") != NULL ? "; write a nested field as #/outer/inner"
                                                                       : "");
    if (json_is_null(value))
        return err_set(err, ERR_CONFIG, "its field '%s' is null", field);
    if (json_is_real(value)) /* the parser does not keep its spelling */
        return err_set(err, ERR_CONFIG, "its field '%s' is a number but not an integer: store it as a string", field);
    if (json_is_string(value))
        out->sink(out->arg, BYTES(json_string_value(value), json_string_length(value)));
    else if (json_dump_callback(value, on_dumped, out, JSON_COMPACT | JSON_ENCODE_ANY) != 0)
        return err_set(err, ERR_NOMEM, "out of memory");
    return 0;
}

static int read_json(struct bytes text, const char *field, struct output *out, struct err *err)
{
    json_error_t why;
    json_t *root = json_loadb((const char *)text.p, text.len, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &why);
    int rc;
    if (root != NULL)
        rc = write_json(field[0] == '/' ? follow_pointer(root, field) : child_of(root, field), field, out, err);
    else if (json_error_code(&why) == json_error_duplicate_key)
        rc = err_set(err, ERR_CONFIG, "line %d of its JSON repeats a key", why.line);
    else
        rc = err_set(err, ERR_CONFIG, "it is not valid JSON in UTF-8 at line %d, column %d", why.line, why.column);
    json_decref(root);
    wipe(&why, sizeof(why));
    return rc;
}

/* ---- dotenv */

struct assignment {
    struct bytes key, value; /* the value is without its quotes, and still has its escapes */
    uint8_t quote;           /* 0 if it had none */
};

static struct bytes skip_to_assignment(struct bytes text)
{
    for (text = skip(text, SPACES); begins_with(text, "#"); text = skip(text, SPACES))
        text = after(text, span(text, "\r\n", false));
    return text;
}

/* Each take_* function consumes what it has parsed, and returns NULL or what is wrong with the line. */
static const char *take_quoted(struct bytes *text, struct assignment *a)
{
    size_t end = 1;
    a->quote = text->p[0];
    while (end < text->len && text->p[end] != a->quote)
        end += a->quote == '"' && text->p[end] == '\\' ? 2 : 1;
    if (end >= text->len)
        return "lacks a closing quote";
    a->value = BYTES(text->p + 1, end - 1);
    *text = skip(after(*text, end + 1), BLANKS);
    return text->len == 0 || is_one_of(text->p[0], "#\r\n") ? NULL : "has text after the closing quote";
}

/* A '#' begins a comment only after a blank. */
static void take_unquoted(struct bytes *text, struct assignment *a)
{
    size_t line_len = span(*text, "\r\n", false), len = 0;
    while (len < line_len && !(text->p[len] == '#' && len > 0 && is_one_of(text->p[len - 1], BLANKS)))
        len++;
    a->value = skip(BYTES(text->p, len), BLANKS);
    while (a->value.len > 0 && is_one_of(a->value.p[a->value.len - 1], BLANKS))
        a->value.len--;
    *text = after(*text, len);
}

static const char *take_assignment(struct bytes *text, struct assignment *a)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-";
    if (begins_with(*text, "export ") || begins_with(*text, "export\t"))
        *text = skip(after(*text, strlen("export")), BLANKS);
    *a = (struct assignment){.key = BYTES(text->p, span(*text, letters, true))};
    *text = skip(after(*text, a->key.len), BLANKS);
    if (a->key.len == 0 || !begins_with(*text, "="))
        return "is not KEY=VALUE";
    *text = after(*text, 1);
    struct bytes value = skip(*text, BLANKS);
    if (value.len == 0 || !is_one_of(value.p[0], "\"'")) {
        take_unquoted(text, a);
        return NULL;
    }
    *text = value;
    return take_quoted(text, a);
}

static void write_value(const struct assignment *a, const struct output *out)
{
    static const char escapes[] = "nrt\"\\$", meanings[] = "\n\r\t\"\\$";
    for (size_t i = 0; i < a->value.len; i++) {
        const uint8_t *c = &a->value.p[i];
        bool has_next = i + 1 < a->value.len;
        if (c[0] == '\r' && has_next && c[1] == '\n') /* a line end of Windows, in a value of several lines */
            continue;
        if (a->quote == '"' && c[0] == '\\' && has_next && is_one_of(c[1], escapes)) {
            c = (const uint8_t *)&meanings[strchr(escapes, c[1]) - escapes];
            i++;
        }
        out->sink(out->arg, BYTES(c, 1));
    }
}

static size_t line_of(struct bytes all, struct bytes rest)
{
    size_t line = 1;
    for (size_t i = 0; i < all.len - rest.len; i++)
        line += all.p[i] == '\n';
    return line;
}

static int read_dotenv(struct bytes all, const char *field, const struct output *out, struct err *err)
{
    struct assignment found = {.key = BYTES_NONE};
    for (struct bytes text = skip_to_assignment(all); text.len > 0; text = skip_to_assignment(text)) {
        struct assignment a;
        struct bytes start = text;
        const char *fault = take_assignment(&text, &a);
        if (fault != NULL)
            return err_set(err, ERR_CONFIG, "it is neither JSON nor a dotenv file: line %zu %s", line_of(all, start),
                           fault);
        if (bytes_is(a.key, field) && found.key.len > 0)
            return err_set(err, ERR_CONFIG, "line %zu sets '%s' for the second time", line_of(all, start), field);
        if (bytes_is(a.key, field))
            found = a;
    }
    if (found.key.len == 0)
        return err_set(err, ERR_CONFIG, "none of its lines sets '%s'", field);
    write_value(&found, out);
    return 0;
}

int secret_field_read(struct bytes secret, const char *field, secret_field_sink sink, void *arg, struct err *err)
{
    struct output out = {sink, arg};
    if (secret.len > 0 && memchr(secret.p, '\0', secret.len) != NULL)
        return err_set(err, ERR_CONFIG, "it is binary or UTF-16, so it has no fields: store it as UTF-8");
    if (begins_with(secret, "\xef\xbb\xbf"))
        secret = after(secret, 3);
    struct bytes start = skip(secret, SPACES);
    bool is_json = begins_with(start, "{") || begins_with(start, "[");
    return is_json ? read_json(secret, field, &out, err) : read_dotenv(secret, field, &out, err);
}
