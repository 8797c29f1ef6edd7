/* dialects: checks the line ends, and then each value against a table of rules. */
#include "orchestrator/admin/commands/secret/import/dialects.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "orchestrator/fields/fields.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define LINES_NAMED_MAX 20u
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
        if (c == '$' && (may_begin_name || next == '$' || next == '('))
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

static bool is_not_utf8(const struct written_value *v)
{
    return !fields_is_utf8(v->text);
}

static bool has_unquoted_hash(const struct written_value *v)
{
    return v->quote == 0 && bytes_contain(v->text, "#");
}

/* After an empty value, Compose takes any comment for the value too, but nobody means that. */
static bool has_comment_after_tab(const struct written_value *v)
{
    const uint8_t *hash = v->after.len > 0 ? memchr(v->after.p, '#', v->after.len) : NULL;
    return hash != NULL && v->text.len > 0 && hash[-1] == '\t';
}

static bool begins_with_backtick(const struct written_value *v)
{
    return v->quote != '\'' && bytes_start_with(v->text, "`");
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
    const char *fault; /* continues the sentence "line N ..." */
} value_rules[] = {
    {has_reference_in_braces, "has ${...}, which other programs replace by a variable, some even in single quotes: "
                              "write the variable's value in its place"},
    {has_bare_reference, "has $NAME, $$ or $(, which Compose or a shell replaces: write the result in its place, or "
                         "keep the $ with single quotes, as in KEY='a$b'"},
    {has_disputed_escape, "has an escape other than \\n and \\r, on which Compose, python-dotenv and npm's dotenv "
                          "disagree: write the characters themselves in single quotes, as in KEY='a\"b\\c'"},
    {has_escape_in_single_quotes, "has \\\\ or \\' in single quotes, which python-dotenv or Compose reads as an "
                                  "escape: write the value without quotes or escapes, as in KEY=a\\b"},
    {has_unquoted_hash,
     "has # outside quotes, where npm's dotenv ends the value: put the value in single quotes, as in "
     "KEY='a#b', or a space before a comment"},
    {has_comment_after_tab, "has a comment after a tab, which Compose takes into the value: put the value in single "
                            "quotes, as in KEY='a' # comment"},
    {begins_with_backtick, "has a value that begins with `, which is a quote for npm's dotenv and a command for a "
                           "shell: put the value itself in single quotes, as in KEY='`a'"},
    {has_unusual_space_at_an_end, "has a value that begins or ends with an invisible character, such as a no-break "
                                  "space, which other programs drop: delete it, or put the value in single quotes"},
    {is_not_utf8, "is not UTF-8, which python-dotenv refuses and npm's dotenv changes: save the file as UTF-8"},
};

/* `rest` is the text that follows the entry. */
static struct written_value written_value_of(struct bytes raw, struct bytes rest)
{
    if (bytes_start_with(raw, "\"") || bytes_start_with(raw, "'"))
        return (struct written_value){.quote = raw.p[0], .text = BYTES(raw.p + 1, raw.len - 2)};

    const uint8_t *end = raw.p + raw.len;
    return (struct written_value){.text = raw, .after = BYTES(end, (size_t)(rest.p - end))};
}

static const char *fault_of(const struct written_value *v)
{
    for (size_t i = 0; i < COUNT_OF(value_rules); i++)
        if (value_rules[i].applies(v))
            return value_rules[i].fault;
    return NULL;
}

static int check_values(struct bytes text, struct err *err)
{
    struct fields all;
    TRY(fields_init(&all, text, err));

    const char *first = NULL;
    char others[LINES_NAMED_MAX * 12] = "";
    size_t line = 0, count = 0;
    for (struct field f; count <= LINES_NAMED_MAX && fields_next(&all, &f);) {
        const struct written_value value = written_value_of(f.raw, all.rest);
        const char *fault = fault_of(&value);
        if (fault == NULL)
            continue;

        const size_t len = strlen(others);
        if (count++ > 0) {
            (void)snprintf(others + len, sizeof(others) - len, "%s %zu", len > 0 ? "," : "", f.line);
        } else {
            first = fault;
            line = f.line;
        }
    }

    if (count == 0)
        return 0;
    return err_set(err, ERR_CONFIG, "line %zu %s. If no quoting fits the value, use JSON for the file%s%s", line, first,
                   count > 1 ? ". The next lines that need a change:" : "", others);
}

/* ---- line ends, also those of comments */

static int check_line_ends(struct bytes text, struct err *err)
{
    size_t line = 1;
    for (size_t i = 0; i + 1 < text.len; i++) {
        const struct bytes rest = BYTES(text.p + i, text.len - i);
        const bool is_lone_cr = rest.p[0] == '\r' && rest.p[1] != '\n';
        if (is_lone_cr || bytes_start_with(rest, LINE_SEPARATOR) || bytes_start_with(rest, PARAGRAPH_SEPARATOR))
            return err_set(err, ERR_CONFIG,
                           "line %zu has CR alone, U+2028 or U+2029, which end a line only for some programs: use Unix "
                           "or Windows line ends. If a value needs that character, use JSON for the file",
                           line);
        line += rest.p[0] == '\n';
    }
    return 0;
}

int dialects_check(struct bytes text, struct err *err)
{
    TRY(check_line_ends(text, err));
    return check_values(text, err);
}
