/* fields: checks a text once, so that reading its entries afterwards cannot fail. */
#include "orchestrator/fields/fields.h"
#include "orchestrator/fields/dotenv.h"
#include "orchestrator/fields/json_text.h"
#include "orchestrator/fields/scan.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>

struct output {
    uint8_t *p;
    size_t len, max; /* `len` also counts what does not fit */
};

static void append(void *arg, struct bytes piece)
{
    struct output *out = arg;
    if (piece.len > 0 && out->len + piece.len <= out->max)
        memcpy(out->p + out->len, piece.p, piece.len);
    out->len += piece.len;
}

/* ---- checking */

static size_t line_of(struct bytes text, struct bytes rest)
{
    return 1 + scan_line_ends(scan_before(text, rest));
}

/* Does the text begin with a line such as [database]? Call it only for a text that is not valid. */
static bool begins_with_section(struct bytes text)
{
    struct bytes line = scan_until(&text, "\r\n");
    const bool has_bracket = scan_while(&line, "[").len > 0;
    const bool has_word = line.len > 0 && isalpha(line.p[0]);
    scan_until(&line, ",]");
    return has_bracket && has_word && scan_word(&line, "]");
}

static int refuse_section(size_t line, struct err *err)
{
    return err_set(err, ERR_CONFIG,
                   "line %zu begins a section of an INI or TOML file: convert the file to JSON, or use it whole", line);
}

static int check_dotenv(struct bytes text, struct err *err)
{
    for (struct bytes rest = text; dotenv_skip(&rest);) {
        struct dotenv_entry entry;
        struct bytes start = rest;
        const char *fault = dotenv_take(&rest, &entry);
        if (fault != NULL && begins_with_section(start))
            return refuse_section(line_of(text, start), err);
        if (fault != NULL)
            return err_set(err, ERR_CONFIG, "it is neither JSON nor a dotenv file: line %zu %s", line_of(text, start),
                           fault);
    }
    return 0;
}

static int check_json(struct bytes text, struct err *err)
{
    struct bytes rest = text;
    bool is_complete = json_text_take(&rest);
    if (is_complete)
        scan_while(&rest, SCAN_SPACES);
    if (is_complete && rest.len == 0)
        return 0;

    struct bytes start = text;
    scan_while(&start, SCAN_SPACES);
    if (begins_with_section(start))
        return refuse_section(line_of(text, start), err);

    size_t offset = text.len - rest.len, column = 1;
    for (; offset > 0 && !scan_is_one_of(text.p[offset - 1], "\r\n"); offset--)
        column += (text.p[offset - 1] & 0xc0) != 0x80; /* not for the further bytes of a character */
    return err_set(err, ERR_CONFIG, "it is not valid JSON in UTF-8 at line %zu, column %zu", line_of(text, rest),
                   column);
}

bool fields_is_utf8(struct bytes text)
{
    uint32_t c = 0;
    for (struct cursor rest = {text}; rest.left.len > 0;)
        if (cursor_utf8(&rest, &c) != 0)
            return false;
    return true;
}

bool fields_is_json(struct bytes text)
{
    scan_word(&text, SCAN_BYTE_ORDER_MARK);
    scan_while(&text, SCAN_SPACES);
    return scan_begins_with_one_of(text, "{[");
}

int fields_init(struct fields *all, struct bytes text, struct err *err)
{
    if (text.len > 0 && memchr(text.p, '\0', text.len) != NULL)
        return err_set(err, ERR_CONFIG, "it is binary or UTF-16, not a text with fields: save it as UTF-8");

    bool is_json = fields_is_json(text);
    scan_word(&text, SCAN_BYTE_ORDER_MARK);
    if (is_json)
        TRY(check_json(text, err));
    else
        TRY(check_dotenv(text, err));

    *all = (struct fields){.kind = FIELD_DOTENV, .rest = text, .line = 1};
    if (is_json) {
        all->line += scan_line_ends(scan_while(&all->rest, SCAN_SPACES));
        all->kind = scan_take(&all->rest, 1).p[0] == '{' ? FIELD_OBJECT : FIELD_ARRAY;
    }
    return 0;
}

/* ---- entries */

struct fields fields_inside(const struct field *parent)
{
    struct fields inside = {.kind = parent->kind, .rest = parent->raw, .line = parent->line};
    scan_take(&inside.rest, 1);
    return inside;
}

static bool next_in_dotenv(struct bytes *rest, struct output *key, struct field *ret)
{
    struct dotenv_entry entry;
    if (!dotenv_skip(rest) || dotenv_take(rest, &entry) != NULL)
        return false;

    append(key, entry.key);
    ret->kind = entry.is_ambiguous ? FIELD_AMBIGUOUS : FIELD_DOTENV;
    ret->raw = entry.value;
    return true;
}

static enum field_kind json_kind(struct bytes value)
{
    switch (value.p[0]) {
    case '"':
        return FIELD_STRING;
    case '{':
        return FIELD_OBJECT;
    case '[':
        return FIELD_ARRAY;
    case 'n':
        return FIELD_NULL;
    default:
        return FIELD_LITERAL;
    }
}

bool field_is_container(const struct field *f)
{
    return f->kind == FIELD_OBJECT || f->kind == FIELD_ARRAY;
}

/* Returns false at a closing bracket. An opening one stays in *rest. */
static bool take_json(struct bytes *rest, struct bytes *ret)
{
    scan_while(rest, ",:" SCAN_SPACES);
    *ret = *rest;
    if (scan_begins_with_one_of(*rest, "{["))
        return true;

    if (!json_text_take(rest))
        return false;
    *ret = scan_before(*ret, *rest);
    return true;
}

static bool next_in_json(struct bytes *rest, bool has_keys, struct output *key, struct field *ret)
{
    if (has_keys && take_json(rest, &ret->raw))
        json_text_write(ret->raw, append, key);
    if (!take_json(rest, &ret->raw))
        return false;
    ret->kind = json_kind(ret->raw);
    return true;
}

bool fields_next_open(struct fields *all, struct field *ret)
{
    struct field f = {.key = ""};
    struct output key = {.p = (uint8_t *)f.key, .max = FIELD_KEY_MAX};
    struct bytes rest = all->rest;
    bool is_found;
    if (all->kind == FIELD_DOTENV)
        is_found = next_in_dotenv(&rest, &key, &f);
    else
        is_found = next_in_json(&rest, all->kind == FIELD_OBJECT, &key, &f);
    if (!is_found)
        return false;

    f.is_key_unusable = strlen(f.key) != key.len;
    if (f.is_key_unusable)
        f.key[0] = '\0';
    f.line = all->line + scan_line_ends(BYTES(all->rest.p, (size_t)(f.raw.p - all->rest.p)));

    all->line = field_is_container(&f) ? f.line : f.line + scan_line_ends(f.raw);
    all->rest = rest;
    *ret = f;
    return true;
}

void fields_leave(struct fields *all, struct fields inside)
{
    all->line = inside.line + scan_line_ends(scan_while(&inside.rest, SCAN_SPACES));
    scan_take(&inside.rest, 1);
    all->rest = inside.rest;
}

/* After fields_next_open: moves past the field if it is a container, and ends its `raw` there. */
static void pass_over(struct fields *all, struct field *f)
{
    if (!field_is_container(f))
        return;

    (void)json_text_take(&all->rest);
    f->raw = scan_before(f->raw, all->rest);
    all->line += scan_line_ends(f->raw);
}

bool fields_next(struct fields *all, struct field *ret)
{
    if (!fields_next_open(all, ret))
        return false;
    pass_over(all, ret);
    return true;
}

/* ---- finding */

const char *fields_take_segment(const char *pointer, char ret[FIELD_KEY_MAX + 1])
{
    size_t len = 0;
    for (pointer++; *pointer != '\0' && *pointer != '/' && len < FIELD_KEY_MAX; pointer++) {
        if (pointer[0] == '~' && (pointer[1] == '0' || pointer[1] == '1'))
            ret[len++] = *++pointer == '0' ? '~' : '/';
        else
            ret[len++] = *pointer;
    }
    ret[len] = '\0';
    return pointer;
}

/* Finds the key, and in its value what the pointer `below` names, which may be empty. Returns 2 if one of these keys is
 * repeated, with the repetition in *ret. Otherwise it returns the number of matches, and *all is at its end. */
/* NOLINTNEXTLINE(misc-no-recursion): at most JSON_TEXT_DEPTH_MAX levels, and one for each segment of the pointer */
static size_t find_key(struct fields *all, const char *key, const char *below, struct field *ret)
{
    struct field f;
    size_t count = 0;
    bool has_seen_key = false;
    for (size_t index = 0; count < 2 && fields_next_open(all, &f); index++) {
        if (all->kind == FIELD_ARRAY)
            (void)snprintf(f.key, sizeof(f.key), "%zu", index);
        const bool is_match = !f.is_key_unusable && str_equal(f.key, key);
        if (is_match && has_seen_key) {
            *ret = f;
            return 2;
        }
        has_seen_key = has_seen_key || is_match;

        if (is_match && below[0] == '/' && field_is_container(&f)) {
            char inner_key[FIELD_KEY_MAX + 1];
            const char *further = fields_take_segment(below, inner_key);
            struct fields inside = fields_inside(&f);
            count = find_key(&inside, inner_key, further, ret);
            fields_leave(all, inside);
            continue;
        }

        pass_over(all, &f);
        if (is_match && below[0] == '\0') {
            *ret = f;
            count = 1;
        }
    }
    return count;
}

static size_t follow_pointer(struct fields all, const char *pointer, struct field *ret)
{
    char key[FIELD_KEY_MAX + 1];
    const char *below = fields_take_segment(pointer, key);
    return find_key(&all, key, below, ret);
}

int fields_find(struct fields all, const char *path, struct field *ret, struct err *err)
{
    bool is_json = all.kind != FIELD_DOTENV, is_pointer = is_json && path[0] == '/';
    struct field f = {.line = 0};
    size_t count = is_pointer ? follow_pointer(all, path, &f) : find_key(&all, path, "", &f);

    if (count > 1)
        return err_set(err, ERR_CONFIG, "line %zu sets '%s' for the second time", f.line, f.key);
    if (count == 0 && !is_json)
        return err_set(err, ERR_CONFIG, "none of its lines sets '%s'", path);
    if (count == 0) {
        bool looks_nested = !is_pointer && strpbrk(path, "./") != NULL;
        return err_set(err, ERR_CONFIG, "its JSON has no field '%s'%s", path,
                       looks_nested ? "; write a nested field as #/outer/inner" : "");
    }
    *ret = f;
    return 0;
}

int fields_look_up(struct bytes text, const char *path, struct field *ret, struct err *err)
{
    struct fields all;
    TRY(fields_init(&all, text, err));
    return fields_find(all, path, ret, err);
}

/* ---- values */

int field_write(const struct field *f, field_sink sink, void *arg, struct err *err)
{
    if (f->kind == FIELD_NULL)
        return err_set(err, ERR_CONFIG, "the value on line %zu is null", f->line);
    if (f->kind == FIELD_AMBIGUOUS)
        return err_set(err, ERR_CONFIG,
                       "on line %zu, the text after '=' begins with '#': put it in quotes if it is the value, or write "
                       "a blank after '#' if it is a comment",
                       f->line);
    if (f->kind == FIELD_DOTENV)
        dotenv_write(f->raw, sink, arg);
    else
        json_text_write(f->raw, sink, arg);
    return 0;
}

int field_copy(const struct field *f, struct secret **ret_value, struct err *err)
{
    struct output counted = {.max = 0};
    struct secret *value = NULL;
    TRY(field_write(f, append, &counted, err));
    if (counted.len > SECRET_MAX)
        return err_set(err, ERR_TOO_LONG, "the value on line %zu has more than 256 KiB", f->line);

    if (secret_new_apart(counted.len, &value) != 0)
        return secret_fault(counted.len, err);
    *ret_value = value;
    return field_write(f, append, &(struct output){.p = secret_write(value), .max = counted.len}, err);
}
