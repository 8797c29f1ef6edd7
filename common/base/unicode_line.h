/* unicode_line: one line in any language, carried as printable ASCII where it is signed or sent.
 *
 * Printable ASCII is its own signed form. Any other text is "xn--" and its Punycode (RFC 3492), without case mapping or
 * normalisation. Every release passes that form on, and nodes only compare it, so their decisions do not depend on a
 * version of Unicode. Two different signed forms never decode to the same text. Pure. */
#ifndef ENFILADE_COMMON_BASE_UNICODE_LINE_H
#define ENFILADE_COMMON_BASE_UNICODE_LINE_H

#include "common/base/bytes.h"

#define UNICODE_LINE_SIGNED_MAX 200u /* bytes of a signed form; no text has more characters than that */

typedef char unicode_line_text[4 * UNICODE_LINE_SIGNED_MAX + 8]; /* UTF-8 */

/* ERR_FORMAT, and err says what to change: not UTF-8, too long, or a character that a reader would not see. */
MUST_CHECK int unicode_line_encode(struct bytes typed, char ret[UNICODE_LINE_SIGNED_MAX + 1], struct err *err);
/* The text, for JSON and HTML. What unicode_line_encode would not have written stays as it is, so the result never has
 * a character that unicode_line_encode refuses. signed_form is printable ASCII. Returns ret. */
const char *unicode_line_decode(const char *signed_form, unicode_line_text ret);
/* For terminals: appends decoded text. Right-to-left text is isolated, so that it cannot reorder what is around it. */
void unicode_line_isolate(struct bytes text, struct buf *out);
/* unicode_line_decode and unicode_line_isolate. Returns ret. */
const char *unicode_line_show(const char *signed_form, unicode_line_text ret);
/* Appends a node's message. Where it quotes an approver, after UNICODE_LINE_QUOTE, the quotation is decoded. */
#define UNICODE_LINE_QUOTE " said no: "
void unicode_line_message(struct bytes message, bool for_terminal, struct buf *out);

#endif
