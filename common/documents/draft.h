/* draft: converts a draft, which is any YAML that a person or a library writes for a document, into the signed form.
 *
 * The signed form depends only on the draft's keys and values. It has the type in its first line, one value on each
 * line, times in UTC, aliases expanded, and texts for approvers in their signed encoding. It has no comments, because
 * some comment lines have a meaning in a signed text. It does no I/O. */
#ifndef ENFILADE_DOCUMENTS_DRAFT_H
#define ENFILADE_DOCUMENTS_DRAFT_H

#include "common/documents/document.h"

struct draft_position { /* both count from 1 */
    uint32_t line, column;
};

struct draft {
    struct buf text;   /* the signed form */
    struct buf places; /* for each line of text, the struct draft_position that it came from */
};

/* text must be normalised (common/base/normalize.h). No schema is checked here. Call draft_done(ret) after a failure
 * too. Errors: ERR_NOT_FOUND if the text does not claim to be a document; ERR_CONFIG ("line N…: …"), ERR_NOMEM. */
MUST_CHECK int draft_convert(struct bytes text, struct draft *ret, struct err *err);
void draft_done(struct draft *d);
/* Checks a file that will become part of a draft, so that an error gives the place in that file. Errors: ERR_CONFIG
 * ("line N…: …"), ERR_NOMEM. */
MUST_CHECK int draft_check_part(struct bytes text, struct err *err);
/* Refuses a draft that has a comment of signed_lines.h. Dropping it would change the document, and keeping it would let
 * a comment take effect. draft_convert checks this for every type but a policy. Errors: ERR_CONFIG. */
MUST_CHECK int draft_check_comments(struct bytes text, struct bytes type, struct err *err);

/* Stores a draft's positions in the document that was parsed from it, for draft_line. Errors: ERR_NOMEM. */
MUST_CHECK int draft_attach(struct document *d, struct bytes places, struct err *err);
/* Returns the line of a field in the file that the user wrote, whether that was a draft or not. */
unsigned draft_line(const struct document *d, const char *field);
/* Rewrites "SOURCE: line N…" in an error about the signed form, so that it gives the draft's line and column. It does
 * nothing if there are no positions or err is NULL. */
void draft_locate(struct bytes places, struct err *err);

#endif
