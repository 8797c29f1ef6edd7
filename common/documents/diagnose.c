/* diagnose: recognises the common reasons why a file is not a document. */
#include "common/documents/diagnose.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/types.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define FIRST_LINE "the first line must be \"enfilade: TYPE/v1\""

static const struct {
    unsigned change;
    const char *description;
} change_names[] = {
    {NORMALIZE_BOM, "a byte-order mark"},
    {NORMALIZE_CR, "Windows line ends"},
    {NORMALIZE_TRAILING_SPACE, "blanks at line ends"},
};

void diagnose_describe_changes(unsigned changes, char ret[DIAGNOSE_CHANGES_MAX])
{
    size_t n = 0;
    ret[0] = '\0';
    for (size_t i = 0; i < COUNT_OF(change_names); i++)
        if ((changes & change_names[i].change) != 0 && n < DIAGNOSE_CHANGES_MAX)
            n += (size_t)snprintf(ret + n, DIAGNOSE_CHANGES_MAX - n, "%s%s", n > 0 ? ", " : "",
                                  change_names[i].description);
}

/* Signature lines begin with an em dash, which cannot occur in a document's text. */
bool diagnose_has_signatures(struct bytes plain)
{
    static const char begin[] = "\n\n\xe2\x80\x94 ";
    return plain.len > 0 && memmem(plain.p, plain.len, begin, sizeof(begin) - 1) != NULL;
}

int diagnose_changed_note(unsigned changes, struct err *err)
{
    char description[DIAGNOSE_CHANGES_MAX];
    diagnose_describe_changes(changes & DIAGNOSE_EDITOR_CHANGES, description);
    return err_set(err, ERR_INTEGRITY,
                   "changed after it was signed: it now has %s; use the file exactly as its signers produced it",
                   description);
}

/* ---- the first line */

bool diagnose_resembles_first_line(struct bytes line)
{
    char word[40];
    size_t n = 0;
    for (size_t i = 0; i < line.len && line.p[i] != '#' && n < sizeof(word) - 1; i++)
        if (strchr(" \t\"'", line.p[i]) == NULL)
            word[n++] = (char)tolower(line.p[i]);
    word[n] = '\0';

    char *slash = strrchr(word, '/');
    if (strncmp(word, "enfilade:", 9) != 0 || slash == NULL || !str_equal(slash, "/v1"))
        return false;
    return document_type_from(BYTES(word + 9, (size_t)(slash - word) - 9)) != DOCUMENT_NONE;
}

/* Reports a line that looks like the first line but contains an invisible or look-alike character. */
static int diagnose_character(struct bytes line, struct err *err)
{
    struct cursor c = {line};
    if (line.len < 8 || strncasecmp((const char *)line.p, "enfilade", 8) != 0)
        return 0;

    while (c.left.len > 0) {
        const uint8_t *at = c.left.p;
        if (normalize_next(&c) == NORMALIZE_ASCII)
            continue;
        (void)normalize_reject(line, (size_t)(at - line.p), err);
        err->code = ERR_CONFIG;
        return ERR_CONFIG;
    }
    return 0;
}

static int diagnose_line(struct bytes line, bool has_first_line_later, struct err *err)
{
    static const struct {
        const char *begin, *description;
    } rows[] = {
        {"#", "a comment comes before the first line"},
        {"---", "a document marker comes before the first line"},
        {"-----BEGIN ", "this is a key or a certificate (PEM), not a document"},
        {"{", "this is JSON, not a document"},
        {"```", "a Markdown fence (```) comes before the first line"},
        {"enfilade: ", "this program does not know this format"},
    };

    struct err inner = {0};
    if (diagnose_character(line, &inner) != 0)
        return err_set(err, inner.code, "%s", inner.text);

    const char *description = line.len == 0 ? "an empty line comes before the first line" : NULL;
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (bytes_start_with(line, rows[i].begin))
            description = rows[i].description;

    if (diagnose_resembles_first_line(line))
        description = "write it exactly like this, in lower case, with one space after the colon and nothing else";
    else if (description == NULL)
        description =
            has_first_line_later ? "other lines come before it" : "this is not a document, or its beginning is missing";
    return err_set(err, ERR_CONFIG, "line 1: " FIRST_LINE ": %s", description);
}

int diagnose_text(struct bytes text, struct err *err)
{
    CLEANUP(buf_done) struct buf plain;
    struct err inner = {0};
    unsigned changes = 0;
    if (normalize_text(text, &plain, &changes, &inner) != 0)
        return err_set(err, ERR_CONFIG, "not a document: %s", inner.text);
    if (plain.len == 0)
        return err_set(err, ERR_CONFIG, "not a document: the file is empty");
    if ((changes & DIAGNOSE_EDITOR_CHANGES) != 0 && diagnose_has_signatures(buf_view(&plain)))
        return diagnose_changed_note(changes, err);

    struct cursor c = {buf_view(&plain)};
    struct bytes line = BYTES_NONE;
    if (cursor_line(&c, &line) != 0)
        line = c.left;

    if (changes != 0 && diagnose_resembles_first_line(line)) {
        char description[DIAGNOSE_CHANGES_MAX];
        diagnose_describe_changes(changes, description);
        return err_set(err, ERR_CONFIG, "line 1: " FIRST_LINE ": the text has %s; save it as UTF-8 with Unix line ends",
                       description);
    }
    return diagnose_line(line, memmem(plain.p, plain.len, "\nenfilade: ", 11) != NULL, err);
}
