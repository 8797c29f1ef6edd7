/* normalize: handles byte-order marks, line endings and invisible characters. */
#include "common/base/normalize.h"
#include "common/base/prefix.h"
#include <string.h>

/* ---- texts */

/* Works in place, so that a secret stays in locked memory. Returns the new length. */
static size_t strip(uint8_t *text, size_t len, unsigned *ret_changes)
{
    struct bytes rest = BYTES(text, len);
    *ret_changes = bytes_take_prefix(&rest, "\xef\xbb\xbf") ? NORMALIZE_BOM : 0;

    size_t n = 0, last = 0; /* last: the position after this line's last non-blank character */
    for (size_t i = 0; i <= rest.len; i++) {
        if (i == rest.len || rest.p[i] == '\n') {
            for (size_t j = last; j < n; j++)
                *ret_changes |= text[j] == '\r' ? NORMALIZE_CR : NORMALIZE_TRAILING_SPACE;
            n = last;
        }
        if (i == rest.len)
            break;

        text[n++] = rest.p[i];
        if (text[n - 1] != ' ' && text[n - 1] != '\t' && text[n - 1] != '\r')
            last = n;
    }
    return n;
}

static int refuse_text(size_t line, struct err *err)
{
    return err_set(err, ERR_FORMAT,
                   "line %zu: not readable as text; save the file as UTF-8, with Unix or Windows line ends", line);
}

static int check_text(struct bytes text, struct err *err)
{
    size_t line = 1;
    for (struct cursor c = {text}; c.left.len > 0;) {
        uint32_t value = 0;
        if (cursor_utf8(&c, &value) != 0 || value == '\0' || value == '\r')
            return refuse_text(line, err);
        line += value == '\n';
    }
    return 0;
}

int normalize_text(struct bytes typed, struct buf *ret_text, unsigned *ret_changes, struct err *err)
{
    buf_init(ret_text, typed.len + 2); /* The caller may add a final newline. */
    buf_put(ret_text, typed);
    if (!buf_ok(ret_text))
        return err_nomem(err);

    unsigned changes;
    ret_text->len = strip(ret_text->p, ret_text->len, &changes);
    const int rc = check_text(buf_view(ret_text), err);
    if (rc != 0)
        ret_text->len = 0;
    else if (ret_changes != NULL)
        *ret_changes = changes;
    return rc;
}

int normalize_secret(const struct secret *typed, struct secret **ret_text, struct err *err)
{
    const struct bytes raw = secret_borrow(typed);
    if (raw.len > 0 && memchr(raw.p, '\0', raw.len) != NULL)
        return check_text(raw, err);

    struct secret *scratch = NULL;
    unsigned changes;
    int rc = secret_copy(raw, &scratch);
    if (rc == 0) {
        const size_t len = strip(secret_write(scratch), raw.len, &changes);
        rc = secret_copy(BYTES(secret_borrow(scratch).p, len), ret_text);
    }

    secret_free(scratch);
    return rc == 0 ? 0 : err_set(err, rc, "no memory for a secret");
}

/* ---- characters */

static const struct row {
    uint32_t first, last;
    enum normalize_kind kind;
    const char *what, *remedy;
} rows[] = {
    {0x09, 0x09, NORMALIZE_LOOKALIKE, "a tab", "type spaces"},
    {0x0d, 0x0d, NORMALIZE_HIDDEN, "a Windows line end (CR)", "save the text with Unix line ends"},
    {0x00, 0x1f, NORMALIZE_HIDDEN, "a control character", "remove it"},
    {0x20, 0x7e, NORMALIZE_ASCII, "a plain character", "leave it"},
    {0x85, 0x85, NORMALIZE_HIDDEN, "an invisible line break", "remove it"},
    {0x7f, 0x9f, NORMALIZE_HIDDEN, "a control character", "remove it"},
    {0xa0, 0xa0, NORMALIZE_LOOKALIKE, "a no-break space", "type a plain space"},
    {0xab, 0xab, NORMALIZE_LOOKALIKE, "a smart quote", "type a plain one"},
    {0xad, 0xad, NORMALIZE_HIDDEN, "an invisible hyphen", "remove it"},
    {0xbb, 0xbb, NORMALIZE_LOOKALIKE, "a smart quote", "type a plain one"},
    {0x2000, 0x200a, NORMALIZE_LOOKALIKE, "a special space character", "type a plain space"},
    {0x200b, 0x200f, NORMALIZE_LOOKALIKE, "an invisible character", "remove it"},
    {0x2010, 0x2015, NORMALIZE_LETTER, "a typographic dash", "type a plain '-'"},
    {0x2019, 0x2019, NORMALIZE_LETTER, "a smart quote", "type a plain one"}, /* also an apostrophe in a path */
    {0x2018, 0x201f, NORMALIZE_LOOKALIKE, "a smart quote", "type a plain one"},
    {0x2028, 0x2029, NORMALIZE_HIDDEN, "an invisible line break", "remove it"},
    {0x202a, 0x202e, NORMALIZE_HIDDEN, "an invisible mark that changes the text direction", "remove it"},
    {0x202f, 0x202f, NORMALIZE_LOOKALIKE, "a no-break space", "type a plain space"},
    {0x205f, 0x205f, NORMALIZE_LOOKALIKE, "a special space character", "type a plain space"},
    {0x2060, 0x206f, NORMALIZE_HIDDEN, "an invisible character", "remove it"},
    {0x2212, 0x2212, NORMALIZE_LOOKALIKE, "a minus sign", "type a plain '-'"},
    {0x3000, 0x3000, NORMALIZE_LOOKALIKE, "a special space character", "type a plain space"},
    {0xfeff, 0xfeff, NORMALIZE_HIDDEN, "a byte-order mark", "save the text as UTF-8 without it"},
    {0xff01, 0xff5e, NORMALIZE_LOOKALIKE, "a full-width character", "type the plain one"},
    {0xfffd, 0xffff, NORMALIZE_HIDDEN, "a placeholder for a character that an editor could not read", "type it again"},
    {0, 0x10ffff, NORMALIZE_LETTER, "not ASCII", "use only ASCII characters"},
};

static const struct row *row_of(uint32_t c)
{
    const struct row *r = rows;
    while (c < r->first || c > r->last)
        r++;
    return r;
}

enum normalize_kind normalize_next(struct cursor *c)
{
    uint32_t value = 0;
    if (c->left.p[0] == '\n' || (c->left.p[0] >= 0x20 && c->left.p[0] < 0x7f)) { /* the common case */
        c->left = BYTES(c->left.p + 1, c->left.len - 1);
        return NORMALIZE_ASCII;
    }

    if (cursor_utf8(c, &value) == 0)
        return row_of(value)->kind;
    c->left = BYTES(c->left.p + 1, c->left.len - 1);
    return NORMALIZE_HIDDEN;
}

int normalize_reject(struct bytes text, size_t at, struct err *err)
{
    size_t line = 1, character = 1;
    uint32_t value = 0;
    struct cursor c = {BYTES(text.p, at)};
    while (c.left.len > 0) {
        bool ends = c.left.p[0] == '\n';
        (void)normalize_next(&c);
        line += ends;
        character = ends ? 1 : character + 1;
    }

    c.left = BYTES(text.p + at, text.len - at);
    if (cursor_utf8(&c, &value) != 0)
        return refuse_text(line, err);

    const struct row *r = row_of(value);
    return err_set(err, ERR_FORMAT, "line %zu, character %zu: %s (U+%04X); %s", line, character, r->what,
                   (unsigned)value, r->remedy);
}
