/* part: one piece of the long list of an inventory or a status, as text and in packed form.
 *
 *   enfilade: part/v1
 *   devices: 12/256              the list, and that this is part 12 (counted from 0) of 256
 *   KEY ID [AK [EK [CHIP]]]      rows in byte order; "-" marks an absent value that is followed by another
 *
 *   revoked: 3/16                the list of a status, whose rows are
 *   device ID
 *   envelope ID OWNER LEAST_GENERATION
 *
 * A part has exactly one valid spelling. So only its packed rows are stored, at half the size, and the text is rebuilt
 * on demand. It is not YAML, because a YAML parser would take a minute for a million devices. A part is not signed; it
 * is trusted through its hash (parts.h). It is immutable, and its reference count is not thread-safe. */
#ifndef ENFILADE_DOCUMENTS_PART_H
#define ENFILADE_DOCUMENTS_PART_H

#include "common/documents/types.h"

#define PART_FIRST_LINE "enfilade: part/v1\n"
#define PART_ROWS_MAX 4096u
#define PARTS_MAX 4096u /* of one list */

enum part_list { PART_DEVICES, PART_REVOKED };
enum { DEVICE_KEY, DEVICE_ID, DEVICE_AK, DEVICE_EK, DEVICE_CHIP, DEVICE_COLUMNS };
enum { REVOKED_WHAT, REVOKED_ID, REVOKED_OWNER, REVOKED_GENERATION, REVOKED_COLUMNS };
#define PART_COLUMNS_MAX 5

/* ---- packed rows. Each column is a length byte and a value. Hashes are binary, names and numbers are text, and an
 * absent value is empty. */

struct part_row;
struct bytes part_row_value(const struct part_row *row, unsigned column);
struct bytes part_row_bytes(enum part_list list, const struct part_row *row);
/* Returns the first of several consecutive rows and advances `left` past it. Returns NULL at the end. */
const struct part_row *part_row_next(enum part_list list, struct bytes *left);
void part_row_pack(enum part_list list, const struct bytes values[PART_COLUMNS_MAX], struct buf *out);
/* Compares the columns that identify a row: a device's key, or the kind, id and owner of a revocation. */
int part_row_compare(enum part_list list, const struct part_row *a, const struct part_row *b);
/* The shard key decides which part holds a row. It is the first 16 bits of a device's key hash, or of the SHA-256 of a
 * revoked id. */
uint16_t part_shard_key(enum part_list list, struct bytes key_or_id);
uint16_t part_row_shard_key(enum part_list list, const struct part_row *row);
/* Returns which of `of` parts holds the rows with this shard key. */
unsigned part_number(uint16_t shard_key, unsigned of);

/* ---- a part */

struct part {
    enum part_list list;
    unsigned number, of;
    size_t count, refs;
    uint32_t *starts; /* [count] offsets into rows */
    uint8_t *rows;
};

/* Errors: ERR_FORMAT ("SOURCE: line N: …", also for a row that belongs in another part), ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int part_parse(struct bytes text, const char *source, struct part **ret, struct err *err);
/* Parses only the first two lines. */
MUST_CHECK int part_peek(struct bytes text, enum part_list *ret_list, unsigned *ret_number, unsigned *ret_of);
struct part *part_ref(struct part *p);
void part_unref(struct part *p); /* NULL is fine */
const struct part_row *part_row(const struct part *p, size_t i);
/* Returns the row that has these values in its identifying columns, or NULL. */
const struct part_row *part_find(const struct part *p, const struct bytes values[PART_COLUMNS_MAX]);

void part_write_head(enum part_list list, unsigned number, unsigned of, struct buf *out);
void part_write_row(enum part_list list, const struct part_row *row, struct buf *out);
void part_write(const struct part *p, struct buf *out); /* the text that it was parsed from */

#endif
