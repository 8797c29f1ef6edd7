/* device_table: a table of devices in a file that a person, a script or a spreadsheet wrote.
 *
 *   web-1 KEY AK EK CHIP     # a comment
 *
 * Columns are divided by commas, semicolons, tabs or else spaces; a first row of their names (id,
 * key, ak, ek, chip) may give another order, and name more columns, which are not read. What is absent
 * is empty or "-". Hashes may have colons between their bytes. Excel's line "sep=;" may come first. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_DEVICE_TABLE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_DEVICE_TABLE_H

#include "common/documents/devices.h"

/* ret_rows: packed (device_pack), initialised here, the caller's to buf_done after a failure too.
 * Without needs_keys a row may be an id alone. ERR_CONFIG: "PATH: line N: …", also for a table
 * without a device; file_read's errors. */
MUST_CHECK int device_table_read(const char *path, bool needs_keys, struct buf *ret_rows, size_t *ret_count,
                                 struct err *err);
/* The same for the bytes of that file. */
MUST_CHECK int device_table_parse(struct bytes typed, const char *path, bool needs_keys, struct buf *ret_rows,
                                  size_t *ret_count, struct err *err);

#endif
