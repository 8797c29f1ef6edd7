/* user_text: undoes what editors do to a text, and reads it as a draft unless it is in the signed form. */
#include "common/documents/user_text.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/base/yaml_scan.h"
#include "common/documents/diagnose.h"
#include "common/documents/draft.h"
#include <stdio.h>
#include <string.h>

int user_text_check(struct bytes file, const char *source, struct err *err)
{
    struct cursor c = {file};
    struct bytes line;
    struct err inner = {0};
    if (cursor_line(&c, &line) == 0 && diagnose_resembles_first_line(line) && memchr(line.p, '\r', line.len) == NULL)
        return 0; /* the parser checks the first line strictly */

    int rc = diagnose_text(file, &inner);
    return err_set(err, rc, "%s: %s", source, inner.text);
}

/* ---- before a text is signed */

static int normalize_file(struct bytes file, struct buf *ret, char ret_notice[USER_TEXT_NOTICE_MAX], bool *ret_note,
                          struct err *err)
{
    char description[DIAGNOSE_CHANGES_MAX];
    unsigned changes = 0;
    ret_notice[0] = '\0';
    int rc = normalize_text(file, ret, &changes, err);
    if (rc == ERR_NOMEM)
        return rc;
    if (rc != 0)
        return err_wrap(err, ERR_CONFIG, "not a document");

    /* A signed note is kept exactly as it is. */
    *ret_note = diagnose_has_signatures(buf_view(ret));
    if (*ret_note) {
        if ((changes & DIAGNOSE_EDITOR_CHANGES) != 0)
            return diagnose_changed_note(changes, err);
        ret->len = 0;
        buf_put(ret, file);
        if (!buf_ok(ret))
            return err_nomem(err);
        return 0;
    }

    bool lacks_newline = ret->len > 0 && ret->p[ret->len - 1] != '\n';
    if (lacks_newline)
        buf_str(ret, "\n");

    diagnose_describe_changes(changes, description);
    if (changes != 0 || lacks_newline)
        (void)snprintf(ret_notice, USER_TEXT_NOTICE_MAX, "read as plain text, correcting %.120s%s%s", description,
                       changes != 0 && lacks_newline ? ", " : "", lacks_newline ? "a missing final newline" : "");
    return 0;
}

static int parse_draft(const char *source, const struct draft *draft, struct document **ret, struct err *err)
{
    struct document *d = NULL;
    int rc = document_parse(buf_view(&draft->text), source, &d, err);
    if (rc != 0) {
        draft_locate(buf_view(&draft->places), err);
        return rc;
    }

    rc = draft_attach(d, buf_view(&draft->places), err);
    if (rc == 0)
        *ret = d;
    else
        document_unref(d);
    return rc;
}

/* draft_convert refuses the comment lines that have a meaning, so it cannot find the mistake in a text that has them.
 */
static bool is_laid_out_as_signed(struct bytes text)
{
    return document_type_of(text) != DOCUMENT_NONE && yaml_scan(text, false, NULL) == 0;
}

/* On success, *file becomes the signed form. If the text is no draft, `err` keeps what the parser said. */
static int read_draft(const char *source, struct buf *file, struct document **ret, struct err *err)
{
    if (bytes_start_with(buf_view(file), "```")) /* a Markdown fence */
        return ERR_CONFIG;

    CLEANUP(draft_done) struct draft draft;
    struct err why = {0};
    int rc = draft_convert(buf_view(file), &draft, &why);
    if (rc == ERR_NOT_FOUND || (rc == ERR_CONFIG && is_laid_out_as_signed(buf_view(file))))
        return ERR_CONFIG;
    if (rc != 0)
        return err_set(err, rc, "%s: %s", source, why.text);

    *err = (struct err){0};
    rc = parse_draft(source, &draft, ret, err);
    if (rc != 0)
        return rc == ERR_NOMEM ? rc : ERR_CONFIG;

    struct buf original = *file;
    *file = draft.text;
    draft.text = original;
    return 0;
}

int user_text_parse(struct bytes file, const char *source, struct buf *ret_file, char ret_notice[USER_TEXT_NOTICE_MAX],
                    struct document **ret_document, struct err *err)
{
    bool note = false;
    struct err inner = {0};
    int rc = normalize_file(file, ret_file, ret_notice, &note, &inner);
    if (rc != 0)
        return err_set(err, rc, "%s: %s", source, inner.text);

    struct bytes text = buf_view(ret_file);
    if (note)
        rc = note_text(text, &text, &inner);
    if (rc != 0)
        return err_set(err, rc, "%s: %s", source, inner.text);

    /* A text in the signed form keeps its bytes, because signatures and hashes cover them. */
    rc = document_parse(text, source, ret_document, &inner);
    if (!note && (rc == ERR_FORMAT || rc == ERR_TOO_LONG)) {
        rc = read_draft(source, ret_file, ret_document, &inner);
        (void)snprintf(ret_notice, USER_TEXT_NOTICE_MAX,
                       "read as a draft and rewritten in the signed form without comments");
    }
    if (rc != 0)
        return err_set(err, rc, "%s", inner.text);
    return 0;
}
