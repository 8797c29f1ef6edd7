/* scan: steps through a text without copying it. */
#ifndef ENFILADE_ORCHESTRATOR_FIELDS_SCAN_H
#define ENFILADE_ORCHESTRATOR_FIELDS_SCAN_H

#include "common/base/bytes.h"

#define SCAN_BLANKS " \t"
#define SCAN_BYTE_ORDER_MARK "\xef\xbb\xbf"
#define SCAN_DIGITS "0123456789"
#define SCAN_SPACES " \t\r\n"

bool scan_is_one_of(uint8_t c, const char *set);
bool scan_begins_with_one_of(struct bytes text, const char *set);
bool scan_has_only(struct bytes text, const char *set); /* true for an empty text */
/* These remove a prefix from *text, and return it. */
struct bytes scan_take(struct bytes *text, size_t len);
struct bytes scan_while(struct bytes *text, const char *set);
struct bytes scan_until(struct bytes *text, const char *set);
/* Removes the word if the text begins with it. */
bool scan_word(struct bytes *text, const char *word);
/* The part of `text` that precedes `rest`, which is a suffix of it. */
struct bytes scan_before(struct bytes text, struct bytes rest);
size_t scan_line_ends(struct bytes text); /* counts LF, CR and CR LF */

#endif
