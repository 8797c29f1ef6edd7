/* device_bulk: the commands that work on many devices at once, and writing the next inventory. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_DEVICE_BULK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_DEVICE_BULK_H

#include "orchestrator/admin/publish/next_inventory.h"

/* Writes the unsigned successor of the inventory `old` to the file `out`, and its parts into the same directory.
 * old_path is the file of `old`. */
MUST_CHECK int device_bulk_write_next(const struct document *old, const char *old_path, struct device_changes changes,
                                      const char *out, struct err *err);

#endif
