/* device_table: reads a table of devices that a person, a script or a spreadsheet wrote.
 *
 *   web-1 KEY AK EK CHIP     # a comment
 *
 * Columns are separated by commas, semicolons, tabs or else spaces. A header row (id, key, ak, ek, chip) may give
 * another order. Columns with other names are ignored. A missing value is empty or "-". Hashes may have colons between
 * their bytes. Excel's line "sep=;" may come first. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_DEVICE_TABLE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_DEVICE_TABLE_H

#include "common/documents/devices.h"

/* Initialises ret_rows and fills it with packed rows (device_pack). The caller calls buf_done, also after a failure.
 * Without needs_keys, a row may be only an id. Errors: ERR_CONFIG with "PATH: line N: …", also for a table without a
 * device, and those of file_read. */
MUST_CHECK int device_table_read(const char *path, bool needs_keys, struct buf *ret_rows, size_t *ret_count,
                                 struct err *err);
/* The same for the bytes of that file. */
MUST_CHECK int device_table_parse(struct bytes typed, const char *path, bool needs_keys, struct buf *ret_rows,
                                  size_t *ret_count, struct err *err);

#endif
