/* dialects: has one table of rules for values, and one for the characters of any line. */
#include "orchestrator/admin/commands/secret/import/dialects.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "orchestrator/fields/fields.h"
#include <ctype.h>
#include <string.h>

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define LINE_SEPARATOR "\xe2\x80\xa8"
#define PARAGRAPH_SEPARATOR "\xe2\x80\xa9"

/* ---- values */

struct written_value {
    uint8_t quote;      /* or 0 */
    struct bytes text;  /* between the quotes, with its escapes */
    struct bytes after; /* without quotes: the blanks and the comment that follow on its line */
};

static bool has_reference_in_braces(const struct written_value *v)
{
    return bytes_contain(v->text, "${");
}

static bool has_bare_reference(const struct written_value *v)
{
    if (v->quote == '\'')
        return false;

    for (size_t i = 0; i + 1 < v->text.len; i++) {
        const uint8_t c = v->text.p[i], next = v->text.p[i + 1];
        const bool may_begin_name = isalpha(next) || next == '_' || !isascii(next);
        if (c == '$' && (may_begin_name || next == '$'))
            return true;
        if (c == '\\' && v->quote == '"')
            i++;
    }
    return false;
}

/* All agree that \n and \r are escapes, and that the letters which are not listed here make none. */
static bool has_disputed_escape(const struct written_value *v)
{
    if (v->quote != '"')
        return false;

    for (size_t i = 0; i + 1 < v->text.len; i++)
        if (v->text.p[i] == '\\' && strchr("\\\"'$0abftv", v->text.p[i + 1]) != NULL)
            return true;
    return false;
}

static bool has_escape_in_single_quotes(const struct written_value *v)
{
    if (v->quote != '\'' || v->text.len == 0)
        return false;
    return bytes_contain(v->text, "\\\\") || v->text.p[v->text.len - 1] == '\\';
}

static bool has_windows_line_end(const struct written_value *v)
{
    return bytes_contain(v->text, "\r\n");
}

static bool has_unquoted_hash(const struct written_value *v)
{
    return v->quote == 0 && bytes_contain(v->text, "#");
}

static bool has_disputed_comment(const struct written_value *v)
{
    const uint8_t *hash = v->after.len > 0 ? memchr(v->after.p, '#', v->after.len) : NULL;
    return hash != NULL && (v->text.len == 0 || hash[-1] == '\t');
}

static bool begins_with_backtick(const struct written_value *v)
{
    return v->quote == 0 && bytes_start_with(v->text, "`");
}

/* What Go, Python or JavaScript calls white space, apart from blanks and line ends. */
static bool is_unusual_space(uint32_t c)
{
    static const uint32_t ranges[][2] = {{0x0b, 0x0c},     {0x1c, 0x1f},     {0x85, 0x85},     {0xa0, 0xa0},
                                         {0x1680, 0x1680}, {0x2000, 0x200a}, {0x2028, 0x2029}, {0x202f, 0x202f},
                                         {0x205f, 0x205f}, {0x3000, 0x3000}, {0xfeff, 0xfeff}};
    for (size_t i = 0; i < COUNT_OF(ranges); i++)
        if (c >= ranges[i][0] && c <= ranges[i][1])
            return true;
    return false;
}

static bool has_unusual_space_at_an_end(const struct written_value *v)
{
    if (v->quote != 0)
        return false;

    for (struct cursor rest = {v->text}; rest.left.len > 0;) {
        const bool is_first = rest.left.len == v->text.len;
        uint32_t c = 0;
        if (cursor_utf8(&rest, &c) != 0)
            return false;
        if (is_unusual_space(c) && (is_first || rest.left.len == 0))
            return true;
    }
    return false;
}

static const struct value_rule {
    bool (*applies)(const struct written_value *v);
    const char *difference;
} value_rules[] = {
    {has_reference_in_braces, "has ${...}, which Compose or python-dotenv replaces by a variable. Enfilade does not"},
    {has_bare_reference, "has $NAME or $$, which Compose replaces outside single quotes. Enfilade does not"},
    {has_disputed_escape, "has an escape other than \\n and \\r, on which Compose, python-dotenv and npm's dotenv "
                          "disagree. Enfilade decodes \\t, \\\", \\\\ and \\$, and keeps the others"},
    {has_escape_in_single_quotes,
     "has \\\\ or \\' in single quotes, which python-dotenv or Compose reads as an escape. Enfilade does not"},
    {has_windows_line_end, "begins a value with Windows line ends, whose CR Compose keeps. Enfilade drops it"},
    {has_unquoted_hash, "has # outside quotes, where npm's dotenv ends the value. Enfilade keeps all of it"},
    {has_disputed_comment,
     "has a comment after a tab or an empty value, which Compose takes into the value. Enfilade does not"},
    {begins_with_backtick, "has a value that begins with `, which is a quote for npm's dotenv. Enfilade keeps it"},
    {has_unusual_space_at_an_end, "has a value that begins or ends with an invisible character, such as a no-break "
                                  "space, which Compose, python-dotenv or npm's dotenv drops. Enfilade keeps it"},
};

/* `rest` is the text that follows the entry. */
static struct written_value written_value_of(struct bytes raw, struct bytes rest)
{
    if (bytes_start_with(raw, "\"") || bytes_start_with(raw, "'"))
        return (struct written_value){.quote = raw.p[0], .text = BYTES(raw.p + 1, raw.len - 2)};

    const uint8_t *end = raw.p + raw.len;
    return (struct written_value){.text = raw, .after = BYTES(end, (size_t)(rest.p - end))};
}

static size_t compare_values(struct bytes text, dialects_report report)
{
    struct fields all;
    if (fields_init(&all, text, NULL) != 0)
        return 0;

    size_t count = 0;
    for (struct field f; fields_next(&all, &f);) {
        const struct written_value value = written_value_of(f.raw, all.rest);
        for (size_t i = 0; i < COUNT_OF(value_rules); i++) {
            if (!value_rules[i].applies(&value))
                continue;
            report(f.line, value_rules[i].difference);
            count++;
        }
    }
    return count;
}

/* ---- lines, also those of comments */

struct line {
    size_t number;
    struct bytes text; /* with its line end */
    bool is_last;
};

static bool has_mark_before_key(const struct line *line)
{
    if (line->number > 1 || !bytes_start_with(line->text, BYTE_ORDER_MARK))
        return false;

    struct fields entries;
    const bool is_whole = fields_init(&entries, line->text, NULL) == 0; /* otherwise a value continues below */
    return !is_whole || fields_next(&entries, &(struct field){.line = 0});
}

static bool is_not_utf8(const struct line *line)
{
    uint32_t c = 0;
    for (struct cursor rest = {line->text}; rest.left.len > 0;)
        if (cursor_utf8(&rest, &c) != 0)
            return true;
    return false;
}

static bool ends_with_lone_cr(const struct line *line)
{
    return !line->is_last && line->text.p[line->text.len - 1] == '\r';
}

static bool has_unicode_separator(const struct line *line)
{
    return bytes_contain(line->text, LINE_SEPARATOR) || bytes_contain(line->text, PARAGRAPH_SEPARATOR);
}

static const struct line_rule {
    bool (*applies)(const struct line *line);
    const char *difference;
} line_rules[] = {
    {has_mark_before_key, "begins with a byte order mark, which python-dotenv takes into the key. Enfilade drops it"},
    {is_not_utf8,
     "is not UTF-8, so python-dotenv refuses the file and npm's dotenv changes it. Enfilade keeps its bytes"},
    {ends_with_lone_cr, "ends with CR alone, which is no line end for Compose, and LF for python-dotenv and npm's "
                        "dotenv. Enfilade keeps it in quotes, and otherwise ends the line"},
    {has_unicode_separator, "has U+2028 or U+2029, which can end a line for npm's dotenv. It does not for Enfilade"},
};

/* The text is not empty. As in orchestrator/fields, a line ends with LF, CR or both. */
static size_t first_line_len(struct bytes text)
{
    for (size_t i = 0; i + 1 < text.len; i++)
        if (text.p[i] == '\n' || (text.p[i] == '\r' && text.p[i + 1] != '\n'))
            return i + 1;
    return text.len;
}

static size_t compare_lines(struct bytes text, dialects_report report)
{
    size_t count = 0;
    for (size_t number = 1; text.len > 0; number++) {
        const size_t len = first_line_len(text);
        const struct line line = {.number = number, .text = BYTES(text.p, len), .is_last = len == text.len};
        text = BYTES(text.p + len, text.len - len);

        for (size_t i = 0; i < COUNT_OF(line_rules); i++) {
            if (!line_rules[i].applies(&line))
                continue;
            report(number, line_rules[i].difference);
            count++;
        }
    }
    return count;
}

size_t dialects_compare(struct bytes text, dialects_report report)
{
    const size_t in_lines = compare_lines(text, report);
    return in_lines + compare_values(text, report);
}
