/* user_text: what editors do to documents. */
#include "common/documents/user_text.h"
#include "common/documents/diagnose.h"
#include "common/documents/draft.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int user_text_check(struct bytes file, const char *source, struct err *err)
{
    struct cursor c = {file};
    struct bytes line;
    struct err inner = {0};
    if (cursor_line(&c, &line) == 0 && diagnose_resembles_first_line(line) && memchr(line.p, '\r', line.len) == NULL)
        return 0; /* whoever reads it is stricter */
    int rc = diagnose_text(file, &inner);
    return err_set(err, rc, "%s: %s", source, inner.text);
}

/* ---- before a text is signed */

static int make_plain(struct bytes file, struct buf *ret, char ret_said[USER_TEXT_NOTICE_MAX], bool *ret_note,
                      struct err *err)
{
    char words[DIAGNOSE_CHANGES_MAX];
    unsigned changes = 0;
    ret_said[0] = '\0';
    int rc = normalize_text(file, ret, &changes, err);
    if (rc != 0)
        return rc == ERR_NOMEM ? rc : err_set(err, ERR_CONFIG, "no document: %s", err != NULL ? err->text : "");
    *ret_note = diagnose_has_signatures(buf_view(ret));
    if (*ret_note) {
        if ((changes & DIAGNOSE_EDITOR_CHANGES) != 0)
            return diagnose_changed_note(changes, err);
        ret->len = 0;
        buf_put(ret, file);
        return buf_ok(ret) ? 0 : err_set(err, ERR_NOMEM, "out of memory");
    }
    bool cut = ret->len > 0 && ret->p[ret->len - 1] != '\n';
    if (cut)
        buf_str(ret, "\n");
    diagnose_describe_changes(changes, words);
    if (changes != 0 || cut)
        (void)snprintf(ret_said, USER_TEXT_NOTICE_MAX, "taken as plain text, without %.120s%s%s", words,
                       changes != 0 && cut ? ", " : "", cut ? "a last line that does not end" : "");
    return 0;
}

/* Of "SOURCE: line N, column C: WHAT": N, or 0, and where ": WHAT" begins. */
static unsigned long line_of(const struct err *e, const char **ret_what)
{
    static const char word[] = ": line ";
    const char *at = strstr(e->text, word), *what = at != NULL ? strchr(at + 1, ':') : NULL;
    *ret_what = what != NULL ? what : e->text;
    return what != NULL ? strtoul(at + strlen(word), NULL, 10) : 0;
}

/* For a text that was refused as it is, and err says why. Where the draft has the same fault, that error stays, since
 * it is the more exact one. */
static int read_draft(const char *source, struct buf *file, struct document **ret, struct err *err)
{
    struct draft draft;
    struct document *d = NULL;
    struct err why = {0};
    const char *what, *what_before;
    int rc = draft_convert(buf_view(file), &draft, &why);
    bool is_converted = rc == 0;
    if (is_converted && (rc = document_parse(buf_view(&draft.text), source, &d, &why)) != 0)
        draft_locate(buf_view(&draft.places), &why);
    if (!is_converted)
        (void)err_wrap(&why, rc, "%s", source);
    if (rc == 0)
        rc = draft_attach(d, buf_view(&draft.places), &why);
    if (rc == 0) {
        struct buf typed = *file;
        *file = draft.text;
        draft.text = typed;
        *ret = document_ref(d);
    }
    bool is_same_line = line_of(&why, &what) == line_of(err, &what_before);
    if (rc != 0 && rc != ERR_NOT_FOUND && !(is_same_line && (!is_converted || strcmp(what, what_before) == 0)))
        *err = why;
    document_unref(d);
    draft_done(&draft);
    return rc == 0 || rc == ERR_NOMEM ? rc : ERR_CONFIG;
}

int user_text_parse(struct bytes file, const char *source, struct buf *ret_file, char ret_said[USER_TEXT_NOTICE_MAX],
                    struct document **ret_document, struct err *err)
{
    bool note = false;
    struct bytes text;
    struct err inner = {0};
    int rc = make_plain(file, ret_file, ret_said, &note, &inner);
    if (rc != 0)
        return err_set(err, rc, "%s: %s", source, inner.text);
    text = buf_view(ret_file);
    if (note)
        rc = note_text(text, &text, &inner);
    if (rc != 0)
        return err_set(err, rc, "%s: %s", source, inner.text);
    rc = document_parse(text, source, ret_document, &inner);
    if (!note && (rc == ERR_FORMAT || rc == ERR_TOO_LONG)) {
        rc = read_draft(source, ret_file, ret_document, &inner);
        (void)snprintf(ret_said, USER_TEXT_NOTICE_MAX,
                       "taken as a draft, and rewritten in the signed form without comments");
    }
    return rc != 0 ? err_set(err, rc, "%s", inner.text) : 0;
}
