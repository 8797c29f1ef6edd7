/* normalize: texts as people and their editors save them become plain, or are named for what they are.
 *
 * Plain means UTF-8 without a byte-order mark, lines that end with '\n' and have no blanks before it. For what a user
 * of this host wrote: configuration, keys, a text that is about to be signed. What others signed or sent is judged byte
 * for byte, never changed. */
#ifndef ENFILADE_COMMON_BASE_NORMALIZE_H
#define ENFILADE_COMMON_BASE_NORMALIZE_H

#include "common/base/secret.h"
#include <stdint.h>

/* What was changed: bits. */
#define NORMALIZE_BOM 1u            /* a byte-order mark of UTF-8 left */
#define NORMALIZE_UTF16 2u          /* it was UTF-16, as its mark said */
#define NORMALIZE_CR 4u             /* it had line ends of Windows, or of old Macs */
#define NORMALIZE_TRAILING_SPACE 8u /* lines ended with blanks or tabs */

/* ret_text is initialised here; buf_done is the caller's, also after an error. ret_changes may be NULL. A plain text
 * stays as it is. Bytes that are not UTF-8 pass: who reads the text judges them. ERR_FORMAT (UTF-32, UTF-16 that is cut
 * off or has no mark, binary data), ERR_NOMEM. */
MUST_CHECK int normalize_text(struct bytes typed, struct buf *ret_text, unsigned *ret_changes, struct err *err);
/* The same for what must stay in locked memory. */
MUST_CHECK int normalize_secret(const struct secret *typed, struct secret **ret_text, struct err *err);

/* How a character may stand in a text. */
enum normalize_kind {
    NORMALIZE_ASCII,     /* printable ASCII and '\n' */
    NORMALIZE_LETTER,    /* letters and signs of other scripts, typographic apostrophes and dashes */
    NORMALIZE_LOOKALIKE, /* taken for plain ASCII by whoever reads it: no-break spaces, smart quotes; a tab */
    NORMALIZE_HIDDEN,    /* control characters, invisible line breaks, marks that turn the direction; a broken byte */
};
/* The character in front of c, which moves behind it (one byte when that is no UTF-8). c is not empty. */
enum normalize_kind normalize_next(struct cursor *c);
/* Fails at text.p[at]: "line 3, character 12: a smart quote (U+201C); type a plain one". ERR_FORMAT. */
int normalize_reject(struct bytes text, size_t at, struct err *err);

#endif
