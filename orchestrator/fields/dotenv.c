/* dotenv: accepts what the shell, Docker Compose and the dotenv libraries agree on. */
#include "orchestrator/fields/dotenv.h"
#include "orchestrator/fields/scan.h"
#include <string.h>

#define KEY_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"
#define QUOTES "\"'"

bool dotenv_skip(struct bytes *text)
{
    for (scan_while(text, SCAN_SPACES); scan_word(text, "#"); scan_while(text, SCAN_SPACES))
        scan_until(text, "\r\n");
    return text->len > 0;
}

static const char *take_quoted(struct bytes *text, struct dotenv_entry *e)
{
    uint8_t quote = text->p[0];
    size_t end = 1;
    while (end < text->len && text->p[end] != quote)
        end += quote == '"' && text->p[end] == '\\' ? 2 : 1;
    if (end >= text->len)
        return "lacks a closing quote";

    e->value = scan_take(text, end + 1);
    scan_while(text, SCAN_BLANKS);
    return text->len == 0 || scan_begins_with_one_of(*text, "#\r\n") ? NULL : "has text after the closing quote";
}

/* `KEY= # text` is the usual way to explain an empty value, but in `KEY = #text` the text may well be a password. */
static void take_unquoted(struct bytes *text, bool follows_blank, struct dotenv_entry *e)
{
    struct bytes line = scan_until(text, "\r\n");
    size_t len = 0;

    for (; len < line.len && !(line.p[len] == '#' && follows_blank); len++)
        follows_blank = scan_is_one_of(line.p[len], SCAN_BLANKS);
    e->is_ambiguous = len == 0 && line.len > 1 && !scan_is_one_of(line.p[1], SCAN_BLANKS);

    while (len > 0 && scan_is_one_of(line.p[len - 1], SCAN_BLANKS))
        len--;
    e->value = BYTES(line.p, len);
}

const char *dotenv_take(struct bytes *text, struct dotenv_entry *ret)
{
    if (scan_word(text, "export ") || scan_word(text, "export\t"))
        scan_while(text, SCAN_BLANKS);

    *ret = (struct dotenv_entry){.key = scan_while(text, KEY_LETTERS)};
    scan_while(text, SCAN_BLANKS);
    if (ret->key.len == 0 || !scan_word(text, "="))
        return "is not KEY=VALUE";

    bool follows_blank = scan_while(text, SCAN_BLANKS).len > 0;
    if (scan_begins_with_one_of(*text, QUOTES))
        return take_quoted(text, ret);
    take_unquoted(text, follows_blank, ret);
    return NULL;
}

void dotenv_write(struct bytes value, void (*sink)(void *arg, struct bytes piece), void *arg)
{
    static const char escapes[] = "nrt\"\\$", meanings[] = "\n\r\t\"\\$";
    bool has_escapes = scan_begins_with_one_of(value, "\"");
    if (scan_begins_with_one_of(value, QUOTES))
        value = BYTES(value.p + 1, value.len - 2);

    for (size_t i = 0; i < value.len; i++) {
        const uint8_t *c = &value.p[i];
        bool has_next = i + 1 < value.len;
        if (c[0] == '\r' && has_next && c[1] == '\n') /* a line end of Windows, in a value of several lines */
            continue;
        if (has_escapes && c[0] == '\\' && has_next && scan_is_one_of(c[1], escapes)) {
            c = (const uint8_t *)&meanings[strchr(escapes, c[1]) - escapes];
            i++;
        }
        sink(arg, BYTES(c, 1));
    }
}
