/* chain_parse: parses a chain, and refuses every other kind of document without parsing it.
 *
 * This is for enfilade-tokend, which must not link the parsers of the other documents. It runs the same schema and the
 * same checks as document_parse, so both accept exactly the same chains. It does no I/O. */
#ifndef ENFILADE_DOCUMENTS_CHAIN_PARSE_H
#define ENFILADE_DOCUMENTS_CHAIN_PARSE_H

#include "common/documents/types.h"

/* On success the caller releases *ret with chain_parse_done. *ret borrows `text` and is not reference-counted. `source`
 * names the text in error messages. Errors: ERR_FORMAT (also for any other document), ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int chain_parse(struct bytes text, const char *source, struct document *ret, struct err *err);
void chain_parse_done(struct document *chain);

#endif
