/* change_lines: reads and writes the "key: value" lines of changes and their signatures. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_LINES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_LINES_H

#include "common/crypto/signature.h"

/* Each function consumes the next line and returns true if it has this key and a well-formed value. Otherwise the
 * cursor does not move. */
bool change_lines_text(struct cursor *in, const char *key, char *ret, size_t size); /* printable ASCII */
bool change_lines_number(struct cursor *in, const char *key, uint64_t *ret);
bool change_lines_hex(struct cursor *in, const char *key, uint8_t *ret, size_t len);
bool change_lines_signature(struct cursor *in, const char *key, struct signature *ret); /* in hex */
/* The value is a length, and that many bytes follow the line. *ret is borrowed from the input. */
bool change_lines_block(struct cursor *in, const char *key, struct bytes *ret);

void change_lines_write_block(const char *key, struct bytes text, struct buf *out);

#endif
