/* part: one piece of a long list of an inventory or a status, as text and packed in memory.
 *
 *   enfilade: part/v1
 *   devices: 12/256              which list; number 12, counted from 0, of 256
 *   KEY ID [AK [EK [CHIP]]]      rows, in the order of their bytes; "-" for what is absent before a later value
 *
 *   revoked: 3/16                the list of a status, whose rows are
 *   device ID
 *   envelope ID OWNER LEAST_GENERATION
 *
 * A part has one spelling, so only its packed rows are kept, at half the size, and the text is made again for whoever
 * asks. It is no YAML, whose parser would take a minute for a million devices. Nobody signs it: it counts by its hash
 * (parts.h). Pure; immutable; references are counted on one thread at a time. */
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

/* ---- rows: for each column u8 length ‖ value; hashes as bytes, names and numbers as text, empty when absent */

struct part_row;
struct bytes part_row_value(const struct part_row *row, unsigned column);
struct bytes part_row_bytes(enum part_list list, const struct part_row *row);
/* The first of rows that stand one after the other; left moves behind it. NULL: none is left. */
const struct part_row *part_row_next(enum part_list list, struct bytes *left);
void part_row_pack(enum part_list list, const struct bytes values[PART_COLUMNS_MAX], struct buf *out);
/* By what tells rows apart: a device's key; what is revoked, its id and its owner. */
int part_row_compare(enum part_list list, const struct part_row *a, const struct part_row *b);
/* Where a row belongs: the first 16 bits of a device's key, or of SHA-256 of the id that is revoked. */
uint16_t part_shard_key(enum part_list list, struct bytes key_or_id);
uint16_t part_row_shard_key(enum part_list list, const struct part_row *row);
unsigned part_number(uint16_t place, unsigned of);

/* ---- a part */

struct part {
    enum part_list list;
    unsigned number, of;
    size_t count, refs;
    uint32_t *starts; /* [count] in rows */
    uint8_t *rows;
};

/* ERR_FORMAT ("SOURCE: line N: …"; also a row that belongs into another part), ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int part_parse(struct bytes text, const char *source, struct part **ret, struct err *err);
/* Only the first two lines. */
MUST_CHECK int part_peek(struct bytes text, enum part_list *ret_list, unsigned *ret_number, unsigned *ret_of);
struct part *part_ref(struct part *p);
void part_unref(struct part *p); /* NULL is fine */
const struct part_row *part_row(const struct part *p, size_t i);
/* The row with these values in the columns that tell rows apart, or NULL. */
const struct part_row *part_find(const struct part *p, const struct bytes values[PART_COLUMNS_MAX]);

void part_write_head(enum part_list list, unsigned number, unsigned of, struct buf *out);
void part_write_row(enum part_list list, const struct part_row *row, struct buf *out);
void part_write(const struct part *p, struct buf *out); /* the text that it was parsed from */

#endif
