/* device_bulk: the commands for many devices at once, and the inventory that a command goes on from. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_DEVICE_BULK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_DEVICE_BULK_H

#include "orchestrator/admin/document/next_inventory.h"

int device_bulk_enroll(int argc, char **argv); /* device enroll many */
int device_bulk_list(int argc, char **argv);
int device_bulk_compact(int argc, char **argv);

/* Writes the text of the inventory after `old`, which lies in old_path, to `out`, and its parts
 * beside that. The network's level is that of the status beside old_path. */
MUST_CHECK int device_bulk_write_next(const struct document *old, const char *old_path, struct device_changes changes,
                                      const char *out, struct err *err);

#endif
