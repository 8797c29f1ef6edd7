/* user_text: documents as their authors type them: a text becomes plain before it is signed, and what is no document is
 * named.
 *
 * Nothing here makes a document acceptable that was not: what others signed is judged as it came. */
#ifndef ENFILADE_COMMON_DOCUMENTS_USER_TEXT_H
#define ENFILADE_COMMON_DOCUMENTS_USER_TEXT_H

#include "common/documents/document.h"

#define USER_TEXT_NOTICE_MAX 200 /* bytes of words */

/* A file that a user hands over to be signed, or to be looked at before. A text without signatures becomes what is to
 * be signed: plain (common/base/normalize.h), with a line end behind its last line; ret_said is "" or tells the user
 * what was changed. If that is not the signed form, it is converted as a draft (draft.h). A note stays byte for byte.
 * ret_file is initialised here; buf_done is the caller's, also after an error. ERR_CONFIG: no document (empty, binary,
 * PEM, …), or its text has a mistake: "SOURCE: line N: …". ERR_INTEGRITY: an editor changed the note after it was
 * signed. ERR_FORMAT: the text of a note has a mistake, so others signed it. */
MUST_CHECK int user_text_parse(struct bytes file, const char *source, struct buf *ret_file,
                               char ret_said[USER_TEXT_NOTICE_MAX], struct document **ret_document, struct err *err);

/* Is this file, which a user named, a document at all? Tells by the first line, before anybody judges it. ERR_CONFIG,
 * ERR_INTEGRITY as above. */
MUST_CHECK int user_text_check(struct bytes file, const char *source, struct err *err);

#endif
