/* value_check: leaves the judgement of a dotenv file to the reader of `secret import`. */
#include "orchestrator/admin/commands/secret/value_check.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "orchestrator/admin/commands/secret/import/entries.h"
#include "orchestrator/fields/scan.h"
#include <ctype.h>
#include <stdio.h>

#define SHORT_MAX 4096u /* a longer file may have a byte order mark on purpose */

static bool is_space(uint32_t c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

enum content { CONTENT_BINARY, CONTENT_BLANK, CONTENT_TEXT };

/* Text is UTF-8 without control characters, apart from white space. One random key in 256 ends with a newline too. */
static enum content content_of(struct bytes value)
{
    enum content content = CONTENT_BLANK;
    for (struct cursor rest = {value}; rest.left.len > 0;) {
        uint32_t c = 0;
        if (cursor_utf8(&rest, &c) != 0 || (c < ' ' && !is_space(c)))
            return CONTENT_BINARY;
        if (!is_space(c) && c != 0xfeff)
            content = CONTENT_TEXT;
    }
    return content;
}

/* A text of several lines, such as a PEM file, ends with a newline on purpose. */
static bool is_line_with_newline(struct bytes value)
{
    if (content_of(value) != CONTENT_TEXT || value.p[value.len - 1] != '\n')
        return false;

    while (is_space(value.p[value.len - 1]))
        value.len--;
    return !bytes_contain(value, "\n");
}

/* A line of base64 or base32 looks like a key, whose value is the rest of the padding. */
static bool is_only_padding(struct bytes raw)
{
    while (bytes_take_prefix(&raw, "="))
        continue;
    return raw.len == 0;
}

/* For a text that the reader refuses as a whole, as for a quote that is never closed. Only its first line that is no
 * comment can show what it is meant to be. A script or a file with sections begins differently. */
static bool begins_like_dotenv(struct bytes text)
{
    (void)bytes_take_prefix(&text, SCAN_BYTE_ORDER_MARK);
    if (bytes_start_with(text, "#!"))
        return false;

    struct bytes line = BYTES_NONE;
    for (struct cursor rest = {text}; cursor_line(&rest, &line) == 0;)
        if (content_of(line) != CONTENT_BLANK && !bytes_start_with(line, "#"))
            break;

    (void)bytes_take_prefix(&line, "export ");
    size_t len = 0;
    while (len < line.len && (isupper(line.p[len]) || isdigit(line.p[len]) || line.p[len] == '_'))
        len++;

    const struct bytes after_key = BYTES(line.p + len, line.len - len);
    return len > 0 && bytes_start_with(after_key, "=") && !is_only_padding(after_key);
}

static int check_dotenv(struct bytes text, struct err *err)
{
    CLEANUP(entries_done) struct entries all = {};
    return entries_read(text, (struct entries_rules){.prefix = "", .value_max = SECRET_MAX}, &all, err);
}

static int check_text(struct bytes value, struct err *err)
{
    if (!bytes_contain(value, "\n")) /* a password such as Xk3=a$bC9 is no dotenv file */
        return 0;

    struct fields all;
    struct field first;
    const bool has_fields = fields_init(&all, value, NULL) == 0;
    if (has_fields && all.kind != FIELD_DOTENV)
        return 0;

    const bool has_entry = has_fields && fields_next(&all, &first), is_line = is_line_with_newline(value);
    if (is_line && (!has_entry || is_only_padding(first.raw)))
        return err_set(err, ERR_USAGE,
                       "the value is one line with a final newline, which programs would take for a part of it. Write "
                       "it with `printf %%s`, or pipe it through `tr -d '\\r\\n'`");

    const bool is_dotenv = has_entry || (content_of(value) == CONTENT_TEXT && begins_like_dotenv(value));
    const int rc = is_dotenv ? check_dotenv(value, err) : 0;
    if (rc == 0 || rc == ERR_NOMEM)
        return rc;
    return err_wrap(err, ERR_USAGE, "the value is a dotenv file that `secret import` would refuse%s",
                    is_line ? " (if it is a password, leave out its final newline)" : "");
}

int value_check_stdin(struct bytes value, const char *file_option, struct err *err)
{
    struct err why = {};
    int rc = 0;
    if (content_of(value) == CONTENT_BLANK) /* `echo "$NEW"` prints a newline if the variable is empty */
        rc = err_set(&why, ERR_USAGE, "the value is only white space. Check where it comes from");
    else
        rc = check_text(value, &why);

    if (rc == 0)
        return 0;
    if (rc == ERR_NOMEM)
        return err_set(err, rc, "%s", why.text);
    return err_set(err, rc,
                   "nothing was stored, because %.650s. If you mean exactly these bytes, give "
                   "%s " VALUE_CHECK_UNCHECKED_STDIN,
                   why.text, file_option);
}

void value_check_warn_of_file(struct bytes value)
{
    struct err why = {};
    if (check_text(value, &why) == ERR_USAGE)
        (void)fprintf(stderr, "enfilade: warning: the file was stored as it is, but %s\n", why.text);
}

void value_check_warn_of_byte_order_mark(struct bytes value)
{
    if (value.len <= SHORT_MAX && bytes_start_with(value, SCAN_BYTE_ORDER_MARK) && content_of(value) == CONTENT_TEXT)
        (void)fputs("enfilade: warning: the value begins with a byte order mark, and was stored that way. If that is "
                    "not intended, save it as UTF-8 without one, and put it again\n",
                    stderr);
}
