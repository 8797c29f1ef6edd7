/* yaml_scan: makes one pass over libyaml's events, and calls a visitor for each value. */
#include "common/base/yaml_scan.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/normalize.h"
#include "common/base/prefix.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

/* ---- the pass over libyaml's events, which makes all checks */

#define PATH_MAX_LEN 256
#define INPUT_PIECE 256
#define TYPED_NODES_MAX 2000000u /* a network file lists every workload */

struct level {
    bool mapping, key_next;
    size_t index;        /* of the current entry of a sequence */
    size_t key_count;    /* keys[key_count - 1] is the current one */
    size_t line, column; /* of the current key or entry */
    char keys[YAML_KEYS_MAX][YAML_KEYS_MAX + 1];
};

struct scan {
    bool typed; /* see yaml_scan */
    size_t depth, nodes, documents;
    size_t column;                          /* of the current event */
    struct level level[YAML_DEPTH_MAX + 1]; /* level[1] is the top mapping */
};

/* Called for every value. scalar is NULL for mappings and sequences. Returning true stops the scan. */
typedef bool (*scan_visit)(void *arg, const struct scan *s, const char *scalar);

/* Signed text must be printable ASCII, so that a reader sees all that is signed. Typed text may also contain visible
 * non-ASCII characters and tabs, and its comments may contain characters that look like ASCII. */
static bool is_allowed(enum normalize_kind kind, bool typed, bool may_look_alike)
{
    if (kind == NORMALIZE_LOOKALIKE)
        return typed && may_look_alike;
    return kind == NORMALIZE_ASCII || (typed && kind == NORMALIZE_LETTER);
}

static int check_bytes(struct bytes text, bool typed, struct err *err)
{
    struct cursor c = {text};
    bool comment = false;
    while (c.left.len > 0) {
        const uint8_t *at = c.left.p;
        if (*at >= ' ' && *at < 0x7f && *at != '#') { /* the common case */
            c.left = BYTES(at + 1, c.left.len - 1);
            continue;
        }

        enum normalize_kind kind = normalize_next(&c);
        if (*at == '\n')
            comment = false;
        else if (*at == '#' && (at == text.p || at[-1] == ' ' || at[-1] == '\t' || at[-1] == '\n'))
            comment = true;

        if (!is_allowed(kind, typed, comment || *at == '\t'))
            return normalize_reject(text, (size_t)(at - text.p), err);
    }
    return 0;
}

/* Writes the path of the current value, such as "nodes[3].kem". */
static void scan_path(const struct scan *s, char ret[PATH_MAX_LEN])
{
    size_t n = 0;
    ret[0] = '\0';
    for (size_t d = 1; d <= s->depth && n < PATH_MAX_LEN; d++) {
        const struct level *l = &s->level[d];
        int more;
        if (!l->mapping)
            more = snprintf(ret + n, PATH_MAX_LEN - n, "[%zu]", l->index);
        else if (l->key_count > 0)
            more = snprintf(ret + n, PATH_MAX_LEN - n, "%s%s", d > 1 ? "." : "", l->keys[l->key_count - 1]);
        else
            break;
        n += more > 0 ? (size_t)more : 0;
    }
}

static int scan_key(struct level *l, const yaml_event_t *e, size_t line, struct err *err)
{
    if (e->type != YAML_SCALAR_EVENT || e->data.scalar.length == 0)
        return err_set(err, ERR_FORMAT, "line %zu: a key must be a plain word", line);
    if (e->data.scalar.length > YAML_KEYS_MAX || l->key_count == YAML_KEYS_MAX)
        return err_set(err, ERR_TOO_LONG, "line %zu: a key of more than %d bytes, or more than %d keys", line,
                       YAML_KEYS_MAX, YAML_KEYS_MAX);

    /* A reader and a parser could each take a different one of two equal keys. */
    const char *key = (const char *)e->data.scalar.value;
    for (size_t i = 0; i < l->key_count; i++)
        if (str_equal(l->keys[i], key))
            return err_set(err, ERR_FORMAT, "line %zu: %s: this key appears twice; keep one", line, key);

    memcpy(l->keys[l->key_count], key, e->data.scalar.length + 1);
    l->key_count++;
    l->line = line;
    l->key_next = false;
    return 0;
}

/* Advances the current mapping or sequence to the value that begins here. */
static void begin_value(struct scan *s, size_t line)
{
    struct level *l = &s->level[s->depth];
    if (s->depth == 0)
        return;
    if (l->mapping)
        l->key_next = true;
    else {
        l->index++;
        l->line = line;
        l->column = s->column;
    }
}

static int scan_push(struct scan *s, bool mapping, size_t line, struct err *err)
{
    if (s->depth == YAML_DEPTH_MAX)
        return err_set(err, ERR_TOO_LONG, "line %zu: nested deeper than %d levels", line, YAML_DEPTH_MAX);

    struct level *l = &s->level[++s->depth];
    l->mapping = mapping;
    l->key_next = mapping;
    l->index = SIZE_MAX; /* the first entry makes it 0 */
    l->key_count = 0;
    l->line = line;
    return 0;
}

static int check_scalar(const yaml_event_t *e, size_t line, bool typed, struct err *err)
{
    yaml_scalar_style_t style = e->data.scalar.style;
    if (style == YAML_LITERAL_SCALAR_STYLE || style == YAML_FOLDED_SCALAR_STYLE)
        return err_set(err, ERR_FORMAT, "line %zu: block text (| or >) is not supported; write the value on one line",
                       line);
    /* A signer would not read "1\, newline, 0" as 10. In a configuration, YAML libraries fold long values. */
    if (!typed && e->end_mark.line != e->start_mark.line)
        return err_set(err, ERR_FORMAT, "line %zu: write the value on one line", line);

    struct cursor c = {BYTES(e->data.scalar.value, e->data.scalar.length)};
    while (c.left.len > 0) {
        bool control = *c.left.p < 0x20;
        enum normalize_kind kind = normalize_next(&c);
        if (control || kind == NORMALIZE_HIDDEN || (!typed && kind != NORMALIZE_ASCII))
            return err_set(err, ERR_FORMAT,
                           "line %zu: a value contains a tab, or an escape for a character that is not printable%s",
                           line, typed ? "" : " ASCII");
    }
    return 0;
}

static int check_anchor_and_tag(const yaml_event_t *e, size_t line, struct err *err)
{
    bool anchor = false, tag = false;
    switch (e->type) {
    case YAML_ALIAS_EVENT:
        anchor = true;
        break;
    case YAML_SCALAR_EVENT:
        anchor = e->data.scalar.anchor != NULL;
        tag = e->data.scalar.tag != NULL;
        break;
    case YAML_SEQUENCE_START_EVENT:
        anchor = e->data.sequence_start.anchor != NULL;
        tag = e->data.sequence_start.tag != NULL;
        break;
    case YAML_MAPPING_START_EVENT:
        anchor = e->data.mapping_start.anchor != NULL;
        tag = e->data.mapping_start.tag != NULL;
        break;
    default:
        break;
    }

    if (anchor)
        return err_set(err, ERR_FORMAT, "line %zu: anchors (&) and aliases (*) are refused; write the value out", line);
    if (tag)
        return err_set(err, ERR_FORMAT, "line %zu: tags (!) are refused; quote the value if it begins with '!'", line);
    return 0;
}

/* A configuration may begin with "---", because linters ask for it. A signed text may not. */
static int check_document(struct scan *s, const yaml_event_t *e, size_t line, struct err *err)
{
    bool start = e->type == YAML_DOCUMENT_START_EVENT;
    bool implicit = start ? e->data.document_start.implicit : e->data.document_end.implicit;
    bool directive =
        start && (e->data.document_start.version_directive != NULL ||
                  e->data.document_start.tag_directives.start != e->data.document_start.tag_directives.end);

    s->documents += start;
    if (start && s->documents > 1)
        return err_set(err, ERR_FORMAT, "line %zu: a second document begins here; a file may contain only one", line);
    if (directive || (!implicit && !s->typed))
        return err_set(err, ERR_FORMAT, "line %zu: document markers (---, ...) and directives (%%) are refused", line);
    return 0;
}

/* Processes one event. *ret_value is set if the event begins a value. */
static int scan_event(struct scan *s, const yaml_event_t *e, bool *ret_value, struct err *err)
{
    size_t line = e->start_mark.line + 1;
    *ret_value = false;
    TRY(check_anchor_and_tag(e, line, err));

    switch (e->type) {
    case YAML_DOCUMENT_START_EVENT:
    case YAML_DOCUMENT_END_EVENT:
        return check_document(s, e, line, err);
    case YAML_SCALAR_EVENT:
        TRY(check_scalar(e, line, s->typed, err));
        break;
    case YAML_SEQUENCE_START_EVENT:
    case YAML_MAPPING_START_EVENT:
        break;
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
        assert(s->depth > 0); /* libyaml ends only what it has begun */
        s->depth--;
        return 0;
    default:
        return 0;
    }

    s->nodes++;
    if (s->nodes > (s->typed ? TYPED_NODES_MAX : YAML_NODES_MAX))
        return err_set(err, ERR_TOO_LONG, "line %zu: more than %zu values", line, s->nodes - 1);
    if (s->depth == 0 && e->type != YAML_MAPPING_START_EVENT)
        return err_set(err, ERR_FORMAT, "line %zu: the text must be a list of \"key: value\" lines", line);

    struct level *l = &s->level[s->depth];
    if (s->depth > 0 && l->mapping && l->key_next) {
        l->column = s->column;
        return scan_key(l, e, line, err);
    }
    begin_value(s, line);
    *ret_value = true;
    return 0;
}

/* Reports libyaml's message, unless the line contains a tab, which users cannot see. */
static int not_yaml(struct bytes text, const yaml_parser_t *parser, struct err *err)
{
    size_t line = parser->problem_mark.line + 1;
    struct cursor c = {text};
    struct bytes at = BYTES_NONE;
    for (size_t i = 0; i < line; i++)
        if (cursor_line(&c, &at) != 0)
            at = c.left;

    if (at.len > 0 && memchr(at.p, '\t', at.len) != NULL)
        return err_set(err, ERR_FORMAT, "line %zu: this line contains a tab; indent with spaces", line);
    return err_set(err, ERR_FORMAT, "line %zu: not YAML: %s", line,
                   parser->problem != NULL ? parser->problem : "cannot be read");
}

static int scan_step(struct scan *s, struct bytes text, yaml_parser_t *parser, scan_visit visit, void *arg,
                     bool *ret_end, struct err *err)
{
    yaml_event_t e;
    bool is_yaml = yaml_parser_parse(parser, &e);
    s->column = (is_yaml ? e.start_mark : parser->problem_mark).column + 1;
    if (!is_yaml)
        return not_yaml(text, parser, err);

    bool value;
    int rc = scan_event(s, &e, &value, err);
    bool open = e.type == YAML_SEQUENCE_START_EVENT || e.type == YAML_MAPPING_START_EVENT;
    if (rc == 0 && value && visit != NULL && s->depth > 0)
        *ret_end = visit(arg, s, open ? NULL : (const char *)e.data.scalar.value);
    if (rc == 0 && value && open)
        rc = scan_push(s, e.type == YAML_MAPPING_START_EVENT, e.start_mark.line + 1, err);

    if (e.type == YAML_STREAM_END_EVENT)
        *ret_end = true;
    yaml_event_delete(&e);
    return rc;
}

/* Recognises files that users mistake for a configuration, where libyaml's message would not help. */
static int check_begin(struct bytes text, struct err *err)
{
    static const struct {
        const char *begin, *message;
    } rows[] = {
        {"-----BEGIN ", "this is a key or a certificate (PEM), not a file of \"key: value\" lines"},
        {"```", "the file begins with a Markdown fence (```); remove it and the one at the end"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (bytes_start_with(text, rows[i].begin))
            return err_set(err, ERR_FORMAT, "line 1: %s", rows[i].message);
    if (text.len > 0 && memmem(text.p, text.len, "\n\n\xe2\x80\x94 ", 6) != NULL)
        return err_set(err, ERR_FORMAT, "line 1: this is a signed document, not a configuration");
    return 0;
}

/* Supplies input in small chunks, because libyaml decodes all that it gets and yaml_claims stops after a few lines. */
static int on_input(void *arg, unsigned char *out, size_t size, size_t *ret_len)
{
    struct bytes *left = arg;
    *ret_len = min_size(min_size(left->len, INPUT_PIECE), size);
    if (*ret_len > 0) {
        memcpy(out, left->p, *ret_len);
        *left = BYTES(left->p + *ret_len, left->len - *ret_len);
    }
    return 1;
}

/* On failure, writes the column to ret_column unless that is NULL. */
static int scan_text(struct bytes text, bool typed, scan_visit visit, void *arg, size_t *ret_column, struct err *err)
{
    TRY(check_begin(text, err));
    TRY(check_bytes(text, typed, err));

    struct scan *s = malloc(sizeof(*s));
    yaml_parser_t parser;
    if (s == NULL || !yaml_parser_initialize(&parser)) {
        free(s);
        return err_nomem(err);
    }

    s->typed = typed;
    s->depth = s->nodes = s->documents = 0;
    yaml_parser_set_encoding(&parser, YAML_UTF8_ENCODING);
    struct bytes left = text;
    yaml_parser_set_input(&parser, on_input, &left);

    bool end = false;
    int rc = 0;
    while (rc == 0 && !end)
        rc = scan_step(s, text, &parser, visit, arg, &end, err);

    if (rc != 0 && ret_column != NULL)
        *ret_column = s->column;
    if (rc == 0 && s->documents == 0)
        rc = err_set(err, ERR_FORMAT, "line 1: the text is empty");

    yaml_parser_delete(&parser);
    free(s);
    return rc;
}

/* ---- lines of fields, claims */

struct find {
    const char *field;
    size_t best_len;
    size_t line, column;
};

static bool on_find(void *arg, const struct scan *s, const char *)
{
    struct find *f = arg;
    char path[PATH_MAX_LEN];
    scan_path(s, path);
    size_t n = strlen(path);
    if (n <= f->best_len || strncmp(path, f->field, n) != 0)
        return false;

    char next = f->field[n];
    if (next != '\0' && next != '.' && next != '[')
        return false;

    f->best_len = n;
    f->line = s->level[s->depth].line;
    f->column = s->level[s->depth].column;
    return next == '\0';
}

/* Accepts both typed and signed text. */
static bool find_field(struct bytes text, struct find *f)
{
    struct buf plain;
    bool found =
        normalize_text(text, &plain, NULL, NULL) == 0 && scan_text(buf_view(&plain), true, on_find, f, NULL, NULL) == 0;
    buf_done(&plain);
    return found;
}

unsigned yaml_line(struct bytes text, const char *field)
{
    struct find f = {.field = field, .line = 1};
    return find_field(text, &f) ? (unsigned)f.line : 0;
}

bool yaml_has(struct bytes text, const char *field)
{
    struct find f = {.field = field};
    return find_field(text, &f) && f.best_len == strlen(field);
}

void yaml_add_column(struct bytes text, struct err *err)
{
    char old[ERR_TEXT_MAX], field[PATH_MAX_LEN], *end = NULL;
    struct find f = {.field = field, .line = 1, .column = 1};
    WORDS_COPY(old, err->text);
    const char *at = strstr(old, ": line ");
    size_t line = at != NULL ? strtoul(at + strlen(": line "), &end, 10) : 0, column = 0;
    if (line == 0 || strncmp(end, ": ", 2) != 0)
        return;

    WORDS_COPY_BYTES(field, BYTES(end + 2, strcspn(end + 2, ":")));
    if (scan_text(text, false, NULL, NULL, &column, NULL) == 0 && find_field(text, &f) && f.line == line)
        column = f.column;
    if (column != 0)
        (void)err_set(err, err->code, "%.*s, column %zu%s", (int)(end - old), old, column, end);
}

int yaml_place(struct bytes text, const char *source, struct err *err)
{
    static const char word[] = "field ";
    char field[PATH_MAX_LEN] = "", old[ERR_TEXT_MAX];
    WORDS_COPY(old, err->text);
    const char *from = strncmp(old, word, sizeof(word) - 1) == 0 ? old + sizeof(word) - 1 : old;

    size_t len = strcspn(from, ": ");
    if (from[len] == ':' && len < sizeof(field)) {
        memcpy(field, from, len);
        field[len] = '\0';
    }

    struct find f = {.field = field};
    if (field[0] == '\0' || !find_field(text, &f) || f.best_len == 0)
        return err_set(err, err->code, "%s: %s", source, from);
    return err_set(err, err->code, "%s: line %zu: %s", source, f.line, from);
}

struct claims {
    const struct yaml_claim *claims;
    size_t count, found;
    const char *too_long;
};

static bool on_claim(void *arg, const struct scan *s, const char *scalar)
{
    struct claims *c = arg;
    if (s->depth != 1 || scalar == NULL)
        return false;

    const struct level *l = &s->level[1];
    for (size_t i = 0; i < c->count; i++) {
        const struct yaml_claim *claim = &c->claims[i];
        if (!str_equal(claim->key, l->keys[l->key_count - 1]))
            continue;
        c->found++;
        if (strlen(scalar) >= claim->size)
            c->too_long = claim->key;
        else
            memcpy(claim->ret, scalar, strlen(scalar) + 1);
    }
    return c->found == c->count || c->too_long != NULL;
}

int yaml_scan_claims(struct bytes text, bool typed, const struct yaml_claim *claims, size_t count, struct err *err)
{
    for (size_t i = 0; i < count; i++)
        claims[i].ret[0] = '\0';

    struct claims c = {.claims = claims, .count = count};
    TRY(scan_text(text, typed, on_claim, &c, NULL, err));
    if (c.too_long != NULL)
        return err_set(err, ERR_FORMAT, "line %u: %s: too long", yaml_line(text, c.too_long), c.too_long);
    return 0;
}

int yaml_claims(struct bytes text, const struct yaml_claim *claims, size_t count, struct err *err)
{
    return yaml_scan_claims(text, false, claims, count, err);
}

static bool on_value(void *left, const struct scan *, const char *)
{
    return --*(size_t *)left == 0;
}

bool yaml_has_more_values(struct bytes text, size_t max)
{
    size_t left = max + 1;
    (void)scan_text(text, false, on_value, &left, NULL, NULL);
    return left == 0;
}

int yaml_scan(struct bytes text, bool typed, struct err *err)
{
    return scan_text(text, typed, NULL, NULL, NULL, err);
}
