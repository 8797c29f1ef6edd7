/* unicode_line: encodes one line of text in any language as printable ASCII, so that it can be signed or sent.
 *
 * Printable ASCII is its own signed form. Any other text becomes "xn--" followed by its Punycode (RFC 3492), without
 * case mapping or normalisation. Every release passes that form on, and nodes only compare it, so their decisions do
 * not depend on a Unicode version. Two different signed forms never decode to the same text. The functions are pure. */
#ifndef ENFILADE_COMMON_BASE_UNICODE_LINE_H
#define ENFILADE_COMMON_BASE_UNICODE_LINE_H

#include "common/base/bytes.h"

#define UNICODE_LINE_SIGNED_MAX 200u /* bytes of a signed form, and so also the limit on characters */

typedef char unicode_line_text[4 * UNICODE_LINE_SIGNED_MAX + 8]; /* UTF-8 */

/* Returns ERR_FORMAT with a remedy if the text is not UTF-8, is too long, or contains an invisible character. */
MUST_CHECK int unicode_line_encode(struct bytes typed, char ret[UNICODE_LINE_SIGNED_MAX + 1], struct err *err);
/* Decodes a signed form, which must be printable ASCII, for JSON and HTML. A form that unicode_line_encode would not
 * have produced is copied unchanged, so the result never contains a character that the encoder refuses. Returns ret. */
const char *unicode_line_decode(const char *signed_form, unicode_line_text ret);
/* Appends decoded text for a terminal. Right-to-left text is isolated so that it cannot reorder the text around it. */
void unicode_line_isolate(struct bytes text, struct buf *out);
/* Combines unicode_line_decode and unicode_line_isolate. Returns ret. */
const char *unicode_line_show(const char *signed_form, unicode_line_text ret);
/* Appends a message from a node. If it quotes an approver after UNICODE_LINE_QUOTE, the quotation is decoded. */
#define UNICODE_LINE_QUOTE " said no: "
void unicode_line_message(struct bytes message, bool for_terminal, struct buf *out);

#endif
