/* secret_template: splits a template at its references. */
#include "orchestrator/cli/run/secret_template.h"
#include "common/base/secret.h"
#include "common/base/yaml.h"
#include <stdio.h>
#include <string.h>

static struct bytes trim(struct bytes text)
{
    while (text.len > 0 && (text.p[0] == ' ' || text.p[0] == '\t'))
        text = BYTES(text.p + 1, text.len - 1);
    while (text.len > 0 && (text.p[text.len - 1] == ' ' || text.p[text.len - 1] == '\t'))
        text.len--;
    return text;
}

/* If the text has the separator, this cuts it there, and returns true and the part after it. */
static bool cut(struct bytes *text, char separator, struct bytes *ret_rest)
{
    const uint8_t *at = text->len > 0 ? memchr(text->p, separator, text->len) : NULL;
    if (at == NULL)
        return false;

    size_t len = (size_t)(at - text->p);
    *ret_rest = trim(BYTES(at + 1, text->len - len - 1));
    text->len = len;
    return true;
}

static bool copy_line(struct bytes text, char *ret, size_t size)
{
    if (text.len == 0 || text.len >= size)
        return false;
    for (size_t i = 0; i < text.len; i++) {
        if (text.p[i] < ' ' || text.p[i] == 0x7f)
            return false;
        ret[i] = (char)text.p[i];
    }
    ret[text.len] = '\0';
    return true;
}

int secret_template_reference(struct bytes text, struct secret_template_piece *ret, struct err *err)
{
    struct bytes part;
    *ret = (struct secret_template_piece){.filter = SECRET_TEMPLATE_PLAIN};
    if (cut(&text, '|', &part)) {
        if (!bytes_is(part, "json") && !bytes_is(part, "url"))
            return err_set(err, ERR_USAGE, "only json or url may follow '|'");
        ret->filter = bytes_is(part, "json") ? SECRET_TEMPLATE_JSON : SECRET_TEMPLATE_URL;
    }

    if (cut(&text, '#', &part) && !copy_line(part, ret->field, sizeof(ret->field)))
        return err_set(err, ERR_USAGE, "the name of a field, of up to %d characters, must follow '#'", FIELD_KEY_MAX);

    if (!copy_line(trim(text), ret->name, sizeof(ret->name)))
        return err_set(err, ERR_USAGE, "that is not the name of a secret: " SECRET_NAME_RULE);
    if (!secret_name_is_valid(ret->name) && !name_ok(bytes_str(ret->name)))
        return err_set(err, ERR_USAGE, "that is not the name of a secret: %s", secret_name_fault(ret->name).text);
    return 0;
}

static void advance(struct bytes text, struct secret_template_position *at, size_t offset)
{
    for (; at->offset < offset; at->offset++)
        at->line_ends += text.p[at->offset] == '\n';
}

/* Returns text.len if the mark does not follow. */
static size_t find(struct bytes text, size_t from, const char *mark)
{
    const uint8_t *at = memmem(text.p + from, text.len - from, mark, strlen(mark));
    return at != NULL ? (size_t)(at - text.p) : text.len;
}

static int read_reference(struct bytes text, size_t open, size_t close, struct secret_template_piece *ret,
                          struct err *err)
{
    if (close == text.len)
        return err_set(err, ERR_USAGE, "'}}' is missing");
    return secret_template_reference(BYTES(text.p + open + 2, close - open - 2), ret, err);
}

int secret_template_next(struct bytes text, struct secret_template_position *at, struct secret_template_piece *ret,
                         struct err *err)
{
    const size_t start = at->offset, open = find(text, start, "{{");
    const bool is_escape = text.len - open >= 4 && memcmp(text.p + open, "{{{{", 4) == 0;
    advance(text, at, open);
    if (open == text.len || is_escape) {
        *ret = (struct secret_template_piece){.text = BYTES(text.p + start, open - start + (is_escape ? 2 : 0))};
        at->offset += is_escape ? 4 : 0;
        return 0;
    }

    const size_t close = find(text, open + 2, "}}"), line = at->line_ends + 1;
    if (read_reference(text, open, close, ret, err) != 0)
        return err_wrap(err, ERR_USAGE, "line %zu, after '{{' (write '{{{{' if you mean the two braces)", line);

    ret->text = BYTES(text.p + start, open - start);
    ret->line = line;
    advance(text, at, close + 2);
    return 0;
}

/* RFC 3986, section 2.3. */
static bool is_unreserved(uint8_t c)
{
    return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || c == '-' || c == '.' ||
           c == '_' || c == '~';
}

void secret_template_escape(enum secret_template_filter filter, struct bytes value, field_sink sink, void *arg)
{
    char escaped[8];
    if (filter == SECRET_TEMPLATE_PLAIN) {
        sink(arg, value);
        return;
    }

    for (size_t i = 0; i < value.len; i++) {
        uint8_t c = value.p[i];
        if (filter == SECRET_TEMPLATE_URL)
            (void)snprintf(escaped, sizeof(escaped), is_unreserved(c) ? "%c" : "%%%02X", c);
        else if (c < ' ' || c == 0x7f)
            (void)snprintf(escaped, sizeof(escaped), "\\u%04x", c);
        else
            (void)snprintf(escaped, sizeof(escaped), c == '"' || c == '\\' ? "\\%c" : "%c", c);
        sink(arg, bytes_str(escaped));
    }

    wipe(escaped, sizeof(escaped));
}
