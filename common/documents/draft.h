/* draft: any YAML that people and their libraries write for a document, rewritten in the signed form.
 *
 * The signed form of a draft depends on its keys and values alone. It has the type in its first line, one value on
 * each line, times in UTC, aliases written out, approvers' texts as common/base/unicode_line.h signs them, and no
 * comment, because some comment lines of a signed text have a meaning. Pure. */
#ifndef ENFILADE_DOCUMENTS_DRAFT_H
#define ENFILADE_DOCUMENTS_DRAFT_H

#include "common/documents/document.h"

struct draft_position { /* both count from 1 */
    uint32_t line, column;
};

struct draft {
    struct buf text;   /* the signed form */
    struct buf places; /* for each of its lines the draft_place that it comes from */
};

/* text is plain (common/base/normalize.h). No schema is checked here. draft_done(ret) after a failure too.
 * ERR_NOT_FOUND: it does not say that it is a document. ERR_CONFIG ("line N…: …"), ERR_NOMEM. */
MUST_CHECK int draft_convert(struct bytes text, struct draft *ret, struct err *err);
void draft_done(struct draft *d);

/* Lets a document remember the places of its draft, for the two functions below. ERR_NOMEM. */
MUST_CHECK int draft_attach(struct document *d, struct bytes places, struct err *err);
/* The line of a field in the file that the user wrote, whether that was a draft or not. */
unsigned draft_line(const struct document *d, const char *field);
/* In an error about the signed form, "SOURCE: line N…" becomes the draft's line and column. Without places, or with a
 * NULL err, it does nothing. */
void draft_locate(struct bytes places, struct err *err);

#endif
