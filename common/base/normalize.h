/* normalize: reads text in UTF-8, as editors on Unix and Windows save it, and identifies confusing characters.
 *
 * Normalized text is UTF-8 without a byte-order mark, with '\n' line endings and without trailing spaces. Use this
 * module for what a local user wrote: configuration, keys, and text that is about to be signed. Text that someone else
 * signed or sent is checked byte for byte and must never be normalized. */
#ifndef ENFILADE_COMMON_BASE_NORMALIZE_H
#define ENFILADE_COMMON_BASE_NORMALIZE_H

#include "common/base/secret.h"
#include <stdint.h>

/* Flags that report what was changed. */
#define NORMALIZE_BOM 1u            /* a UTF-8 byte-order mark was removed */
#define NORMALIZE_CR 2u             /* the text had Windows line endings */
#define NORMALIZE_TRAILING_SPACE 4u /* lines ended with spaces or tabs */

/* Accepts UTF-8, with or without a byte-order mark, and with Unix or Windows line endings. Everything else is
 * ERR_FORMAT, with a message that names the line and says to save the file as UTF-8. Also returns ERR_NOMEM.
 * Initialises ret_text. The caller calls buf_done on it, also after an error. ret_changes may be NULL. */
MUST_CHECK int normalize_text(struct bytes typed, struct buf *ret_text, unsigned *ret_changes, struct err *err);
/* The same for a key file, which stays in locked memory. It refuses only a NUL, because a stored key may have a comment
 * in any encoding. */
MUST_CHECK int normalize_secret(const struct secret *typed, struct secret **ret_text, struct err *err);

/* The classes of characters. They decide where a character is allowed. */
enum normalize_kind {
    NORMALIZE_ASCII,     /* printable ASCII and '\n' */
    NORMALIZE_LETTER,    /* letters and signs of other scripts, typographic apostrophes and dashes */
    NORMALIZE_LOOKALIKE, /* easily mistaken for ASCII: no-break spaces, smart quotes, tabs */
    NORMALIZE_HIDDEN,    /* control characters, invisible line breaks, direction marks, invalid bytes */
};
/* Consumes and classifies the next character, or one byte if it is not valid UTF-8. c must not be empty. */
enum normalize_kind normalize_next(struct cursor *c);
/* Returns ERR_FORMAT with a message about the character at text.p[at], such as "line 3, character 12: a smart quote
 * (U+201C); type a plain one". */
int normalize_reject(struct bytes text, size_t at, struct err *err);

#endif
