/* draft: loads a draft as a libyaml tree, and writes that out line by line. */
#include "common/documents/draft.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/normalize.h"
#include "common/base/prefix.h"
#include "common/base/unicode_line.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

struct writer {
    struct bytes source;
    yaml_document_t tree;
    struct draft *out;
    struct err *err;
};

static int fail(struct err *err, yaml_mark_t at, const char *what)
{
    return err_set(err, ERR_CONFIG, "line %zu, column %zu: %s", at.line + 1, at.column + 1, what);
}

static int refuse_character(struct bytes text, size_t at, struct err *err)
{
    struct err why = {0};
    (void)normalize_reject(text, at, &why);
    return err_set(err, ERR_CONFIG, "%s", why.text);
}

/* ---- what a draft may not have */

/* libyaml treats some invisible characters as line ends, which would end a comment without the reader seeing it. The
 * joiners and direction marks U+200C to U+200F are allowed, because ordinary Persian, Indic and Hebrew text has
 * them. */
static int check_characters(struct bytes text, struct err *err)
{
    for (struct cursor c = {text}; c.left.len > 0;) {
        struct bytes at = c.left;
        bool is_joiner = at.len >= 3 && bytes_start_with(at, "\xe2\x80") && at.p[2] >= 0x8c && at.p[2] <= 0x8f;
        if (normalize_next(&c) == NORMALIZE_HIDDEN && !is_joiner)
            return refuse_character(text, (size_t)(at.p - text.p), err);
    }
    return 0;
}

int draft_check_comments(struct bytes text, struct bytes type, struct err *err)
{
    const size_t line = signed_lines_find(text, type);
    if (line == 0)
        return 0;
    return err_set(
        err, ERR_CONFIG,
        "line %zu: this comment has a meaning in a signed text, but a draft loses its comments: "
        "delete the comment, or keep the whole text in the form that enfilade wrote, beginning with `enfilade:`",
        line);
}

/* PyYAML tags a time that it has to quote. */
static bool is_harmless_tag(const yaml_char_t *tag)
{
    return tag == NULL || str_equal((const char *)tag, YAML_TIMESTAMP_TAG);
}

static bool has_refused_tag(const yaml_event_t *e)
{
    if (e->type == YAML_SCALAR_EVENT)
        return !is_harmless_tag(e->data.scalar.tag);
    if (e->type == YAML_MAPPING_START_EVENT)
        return e->data.mapping_start.tag != NULL;
    return e->type == YAML_SEQUENCE_START_EVENT && e->data.sequence_start.tag != NULL;
}

static int check_event(const yaml_event_t *e, size_t *depth, size_t *documents, struct err *err)
{
    bool opens = e->type == YAML_MAPPING_START_EVENT || e->type == YAML_SEQUENCE_START_EVENT;
    *depth += opens;
    *depth -= e->type == YAML_MAPPING_END_EVENT || e->type == YAML_SEQUENCE_END_EVENT;
    if (*depth > YAML_DEPTH_MAX)
        return fail(err, e->start_mark, "nested too deeply");

    *documents += e->type == YAML_DOCUMENT_START_EVENT;
    if (*documents > 1)
        return fail(err, e->start_mark, "a second document begins here; a file can hold only one");

    if (has_refused_tag(e))
        return fail(err, e->start_mark, "tags (!) are refused; quote the value if it begins with '!'");
    return 0;
}

/* A tab or a no-break space shows as a fault in its own line or in the next. */
static int refuse_lookalike(struct bytes text, size_t fault_line, struct err *err)
{
    bool is_comment = false;
    size_t line = 0;
    for (struct cursor c = {text}; c.left.len > 0 && line <= fault_line;) {
        const uint8_t *at = c.left.p;
        is_comment = *at == '#' || (is_comment && *at != '\n');
        line += *at == '\n';
        if (normalize_next(&c) == NORMALIZE_LOOKALIKE && !is_comment && line + 1 >= fault_line)
            return refuse_character(text, (size_t)(at - text.p), err);
    }
    return 0;
}

static int not_yaml(struct bytes text, const yaml_parser_t *parser, struct err *err)
{
    if (parser->error == YAML_MEMORY_ERROR)
        return err_nomem(err);
    TRY(refuse_lookalike(text, parser->problem_mark.line, err));

    char what[160];
    (void)snprintf(what, sizeof(what), "not YAML: %s", parser->problem != NULL ? parser->problem : "cannot be read");
    return fail(err, parser->problem_mark, what);
}

static int check_events(struct bytes text, yaml_parser_t *parser, struct err *err)
{
    size_t depth = 0, documents = 0;
    for (bool has_ended = false; !has_ended;) {
        yaml_event_t e;
        if (!yaml_parser_parse(parser, &e))
            return not_yaml(text, parser, err);
        int rc = check_event(&e, &depth, &documents, err);
        has_ended = e.type == YAML_STREAM_END_EVENT;
        yaml_event_delete(&e);
        TRY(rc);
    }
    return 0;
}

/* If ret_tree is NULL, it only checks the text. That check bounds the work of loading it afterwards. */
static int read_yaml(struct bytes text, yaml_document_t *ret_tree, struct err *err)
{
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser))
        return err_nomem(err);
    yaml_parser_set_encoding(&parser, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string(&parser, text.p, text.len);

    int rc = 0;
    if (ret_tree == NULL)
        rc = check_events(text, &parser, err);
    else if (!yaml_parser_load(&parser, ret_tree))
        rc = not_yaml(text, &parser, err);

    yaml_parser_delete(&parser);
    return rc;
}

/* ---- values */

static struct bytes scalar_of(const yaml_node_t *n)
{
    return n->type == YAML_SCALAR_NODE ? BYTES(n->data.scalar.value, n->data.scalar.length) : BYTES_NONE;
}

/* "Z", "+02:00" or "-0500". A time without a zone may be local, so it is not converted. */
static bool read_zone(const char *zone, int64_t *ret_ms)
{
    char text[CLOCK_TEXT_LEN + 1];
    uint64_t ms = 0;
    size_t len = strlen(zone);

    if (!str_equal(zone, "Z") && !str_equal(zone, "z")) {
        bool has_sign = zone[0] == '+' || zone[0] == '-';
        bool has_offset_len = len == 5 || (len == 6 && zone[3] == ':');
        if (!has_sign || !has_offset_len)
            return false;
        (void)snprintf(text, sizeof(text), "1970-01-01T%.2s:%.2s:00Z", zone + 1, zone + len - 2);
        if (clock_parse(text, &ms) != 0)
            return false;
    }

    *ret_ms = zone[0] == '-' ? -(int64_t)ms : (int64_t)ms;
    return true;
}

/* "2026-11-24 20:00:00.25+01:00" becomes "2026-11-24T19:00:00Z". */
static bool convert_time(const char *value, char ret[CLOCK_TEXT_LEN + 1])
{
    uint64_t ms;
    int64_t offset_ms;
    if (strlen(value) < CLOCK_TEXT_LEN || strchr("Tt ", value[10]) == NULL)
        return false;

    (void)snprintf(ret, CLOCK_TEXT_LEN + 1, "%.10sT%.8sZ", value, value + 11);

    /* Skip the fraction of a second. */
    const char *zone = value + CLOCK_TEXT_LEN - 1;
    if (zone[0] == '.')
        zone += 1 + strspn(zone + 1, "0123456789");

    if (clock_parse(ret, &ms) != 0 || !read_zone(zone + (zone[0] == ' '), &offset_ms) || (int64_t)ms < offset_ms)
        return false;
    clock_text((uint64_t)((int64_t)ms - offset_ms), ret);
    return true;
}

static void put_string(struct buf *out, const char *value)
{
    bool looks_octal = value[0] == '0' && value[1] != '\0';
    if (isalnum((unsigned char)value[0]) && !looks_octal && value[strspn(value, LETTERS_AND_DIGITS "._/+=-")] == '\0') {
        buf_str(out, value);
        return;
    }

    buf_str(out, "\"");
    for (; *value != '\0'; value++) {
        if (*value == '"' || *value == '\\')
            buf_str(out, "\\");
        buf_u8(out, (uint8_t)*value);
    }
    buf_str(out, "\"");
}

/* Names the character if it is typed in the value's first line, and not written as an escape. */
static int refuse_value(const struct writer *w, const yaml_node_t *n)
{
    struct cursor c = {w->source};
    struct bytes line;
    for (size_t i = 0; i < n->start_mark.line; i++)
        if (cursor_line(&c, &line) != 0)
            break;

    for (size_t column = 0; c.left.len > 0 && c.left.p[0] != '\n'; column++) {
        size_t at = (size_t)(c.left.p - w->source.p);
        bool is_inside =
            column >= n->start_mark.column && (n->end_mark.line > n->start_mark.line || column < n->end_mark.column);
        if (normalize_next(&c) != NORMALIZE_ASCII && is_inside)
            return refuse_character(w->source, at, w->err);
    }
    return fail(w->err, n->start_mark, "this value must be one line of printable ASCII");
}

/* Writes the text that approvers read. The final newline of a block scalar is not part of it. */
static int put_text(const struct writer *w, const yaml_node_t *n)
{
    char form[UNICODE_LINE_SIGNED_MAX + 1];
    struct err why = {0};
    struct bytes value = scalar_of(n);
    value.len -= value.len > 0 && value.p[value.len - 1] == '\n';

    if (unicode_line_encode(value, form, &why) != 0) {
        (void)err_wrap(&why, why.code, "text");
        return fail(w->err, n->start_mark, why.text);
    }

    put_string(&w->out->text, form);
    return 0;
}

static int put_scalar(const struct writer *w, const yaml_node_t *n, struct bytes key)
{
    char time[CLOCK_TEXT_LEN + 1];
    const char *value = (const char *)n->data.scalar.value;
    if (n->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && (str_equal(value, "null") || str_equal(value, "~")))
        return fail(w->err, n->start_mark, "null is not allowed; give a value or delete the key");

    if (bytes_is(key, "text"))
        return put_text(w, n);
    if (!bytes_is_printable(scalar_of(n)))
        return refuse_value(w, n);
    if (convert_time(value, time))
        buf_str(&w->out->text, time);
    else
        put_string(&w->out->text, value);
    return 0;
}

/* ---- lines */

/* The first key or entry of a list's entry goes on the line that its dash began. */
static int begin_line(const struct writer *w, size_t depth, yaml_mark_t from)
{
    struct buf *text = &w->out->text;
    struct draft_position position = {(uint32_t)from.line + 1, (uint32_t)from.column + 1};
    if (!buf_ok(text))
        return fail(w->err, from, "the document is too long");
    if (depth >= YAML_DEPTH_MAX)
        return fail(w->err, from, "nested too deeply");

    if (text->len == 0 || text->p[text->len - 1] == '\n')
        buf_printf(text, "%*s", 2 * (int)depth, "");
    else
        w->out->places.len -= sizeof(position);

    buf_put(&w->out->places, BYTES_OF_VALUE(position));
    if (!buf_ok(&w->out->places))
        return err_nomem(w->err);
    return 0;
}

static bool is_on_one_line(const yaml_node_t *n)
{
    if (n->type == YAML_MAPPING_NODE)
        return n->data.mapping.pairs.start == n->data.mapping.pairs.top;
    return n->type != YAML_SEQUENCE_NODE || n->data.sequence.items.start == n->data.sequence.items.top;
}

/* Keys are written by rank, then in the draft's order. `zones` is last because signing rewrites it, which must not
 * move other lines. */
static const char *const first_keys[] = {"enfilade", "network", "name", "version", "issued", "expires"};
#define RANK_OTHER COUNT_OF(first_keys)
#define RANK_LAST (RANK_OTHER + 1)

static size_t rank_of(struct bytes key)
{
    size_t rank = 0;
    while (rank < RANK_OTHER && !bytes_is(key, first_keys[rank]))
        rank++;
    return bytes_is(key, "zones") ? RANK_LAST : rank;
}

static int put_node(struct writer *w, const yaml_node_t *n, struct bytes key, size_t depth);

static int put_pair(struct writer *w, const yaml_node_t *key, const yaml_node_t *value, size_t depth)
{
    if (scalar_of(key).len == 0)
        return fail(w->err, key->start_mark, "a key must be a plain word");
    if (!bytes_is_printable(scalar_of(key)))
        return refuse_value(w, key);

    TRY(begin_line(w, depth, key->start_mark));
    put_string(&w->out->text, (const char *)key->data.scalar.value);
    buf_str(&w->out->text, is_on_one_line(value) ? ": " : ":\n");
    return put_node(w, value, scalar_of(key), depth + 1);
}

static int put_mapping(struct writer *w, const yaml_node_t *n, size_t depth)
{
    for (size_t rank = 0; rank <= RANK_LAST; rank++)
        for (const yaml_node_pair_t *p = n->data.mapping.pairs.start; p < n->data.mapping.pairs.top; p++) {
            const yaml_node_t *key = yaml_document_get_node(&w->tree, p->key);
            if (rank_of(scalar_of(key)) == rank)
                TRY(put_pair(w, key, yaml_document_get_node(&w->tree, p->value), depth));
        }
    return 0;
}

static int put_sequence(struct writer *w, const yaml_node_t *n, size_t depth)
{
    for (const yaml_node_item_t *i = n->data.sequence.items.start; i < n->data.sequence.items.top; i++) {
        const yaml_node_t *item = yaml_document_get_node(&w->tree, *i);
        TRY(begin_line(w, depth, item->start_mark));
        buf_str(&w->out->text, "- ");
        TRY(put_node(w, item, BYTES_NONE, depth + 1));
    }
    return 0;
}

static int put_node(struct writer *w, const yaml_node_t *n, struct bytes key, size_t depth)
{
    if (!is_on_one_line(n))
        return n->type == YAML_MAPPING_NODE ? put_mapping(w, n, depth) : put_sequence(w, n, depth);
    if (n->type == YAML_SCALAR_NODE)
        TRY(put_scalar(w, n, key));
    else
        buf_str(&w->out->text, n->type == YAML_MAPPING_NODE ? "{}" : "[]");
    buf_str(&w->out->text, "\n");
    return 0;
}

static int put_document(struct writer *w)
{
    const yaml_node_t *top = yaml_document_get_root_node(&w->tree);
    struct bytes type = BYTES_NONE;
    if (top == NULL || top->type != YAML_MAPPING_NODE)
        return ERR_NOT_FOUND;

    for (const yaml_node_pair_t *p = top->data.mapping.pairs.start; p < top->data.mapping.pairs.top; p++)
        if (bytes_is(scalar_of(yaml_document_get_node(&w->tree, p->key)), "enfilade"))
            type = scalar_of(yaml_document_get_node(&w->tree, p->value));
    if (type.len == 0)
        return ERR_NOT_FOUND;

    /* `plan` reads a policy's comments from the draft, and writes them again. */
    if (!bytes_is(type, "policy/v1"))
        TRY(draft_check_comments(w->source, type, w->err));
    TRY(put_mapping(w, top, 0));
    return buf_ok(&w->out->text) ? 0 : fail(w->err, top->end_mark, "the document is too long");
}

static int put_part(struct writer *w)
{
    const yaml_node_t *top = yaml_document_get_root_node(&w->tree);
    return top != NULL ? put_node(w, top, BYTES_NONE, 0) : 0;
}

static int convert(struct bytes text, int (*put)(struct writer *w), struct draft *ret, struct err *err)
{
    struct writer w = {.source = text, .out = ret, .err = err};
    buf_init(&ret->text, DOCUMENT_MAX);
    buf_init(&ret->places, sizeof(struct draft_position) * DOCUMENT_MAX);

    TRY(check_characters(text, err));
    TRY(read_yaml(text, NULL, err));
    TRY(read_yaml(text, &w.tree, err));

    int rc = put(&w);
    yaml_document_delete(&w.tree);
    return rc;
}

int draft_convert(struct bytes text, struct draft *ret, struct err *err)
{
    *ret = (struct draft){};
    return bytes_contain(text, "enfilade") ? convert(text, put_document, ret, err) : ERR_NOT_FOUND;
}

int draft_check_part(struct bytes text, struct err *err)
{
    struct draft converted = {};
    const int rc = convert(text, put_part, &converted, err);
    draft_done(&converted);
    return rc;
}

void draft_done(struct draft *d)
{
    buf_done(&d->text);
    buf_done(&d->places);
}

/* ---- from the signed form back to the draft */

static bool find_position(struct bytes places, size_t line, struct draft_position *ret)
{
    if (line == 0 || line > places.len / sizeof(*ret))
        return false;
    memcpy(ret, places.p + (line - 1) * sizeof(*ret), sizeof(*ret));
    return true;
}

int draft_attach(struct document *d, struct bytes places, struct err *err)
{
    if (places.len == 0)
        return 0;
    uint8_t *copy = arena_alloc(&d->memory, places.len, 1);
    if (copy == NULL)
        return err_nomem(err);

    d->draft_positions = BYTES(memcpy(copy, places.p, places.len), places.len);
    return 0;
}

unsigned draft_line(const struct document *d, const char *field)
{
    struct draft_position position = {.line = yaml_line(d->text, field)};
    (void)find_position(d->draft_positions, position.line, &position);
    return position.line;
}

void draft_locate(struct bytes places, struct err *err)
{
    static const char word[] = ": line ";
    char old[ERR_TEXT_MAX];
    struct draft_position position;
    if (err == NULL)
        return;

    WORDS_COPY(old, err->text);
    const char *at = strstr(old, word), *rest = at != NULL ? strchr(at + 1, ':') : NULL;
    if (rest != NULL && find_position(places, strtoul(at + strlen(word), NULL, 10), &position))
        (void)err_set(err, err->code, "%.*s: line %u, column %u%s", (int)(at - old), old, position.line,
                      position.column, rest);
}
