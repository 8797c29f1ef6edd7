/* user_text: reads documents as people write them. It normalises a text before it is signed, and explains why a file is
 * not a document.
 *
 * It never makes a signed document acceptable that would otherwise be refused. Signed notes are verified exactly as
 * they are. */
#ifndef ENFILADE_COMMON_DOCUMENTS_USER_TEXT_H
#define ENFILADE_COMMON_DOCUMENTS_USER_TEXT_H

#include "common/documents/document.h"

#define USER_TEXT_NOTICE_MAX 200 /* bytes, with the NUL */

/* Parses a file that a user wants to sign or inspect. A signed note is copied to ret_file unchanged. An unsigned text
 * is normalised (common/base/normalize.h) and given a final newline. If it is then not in the signed form, it is
 * converted as a draft (draft.h). ret_notice tells the user what was changed, or is empty.
 *
 * ret_file is initialised here, and the caller calls buf_done on it even after an error. Errors: ERR_CONFIG if the file
 * is not a document (empty, binary, PEM, …) or an unsigned text has a mistake ("SOURCE: line N: …"); ERR_INTEGRITY if
 * an editor changed a note after it was signed; ERR_FORMAT if the text of a signed note has a mistake. */
MUST_CHECK int user_text_parse(struct bytes file, const char *source, struct buf *ret_file,
                               char ret_notice[USER_TEXT_NOTICE_MAX], struct document **ret_document, struct err *err);

/* Checks by its first line whether a file that a user named is a document at all. Errors: ERR_CONFIG and ERR_INTEGRITY,
 * as above. */
MUST_CHECK int user_text_check(struct bytes file, const char *source, struct err *err);

#endif
