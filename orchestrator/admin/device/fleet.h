/* fleet: the commands for many devices at once, and the inventory that a command goes on from. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_FLEET_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_FLEET_H

#include "orchestrator/admin/document/next_inventory.h"

int fleet_enroll(int argc, char **argv); /* device enroll many */
int fleet_list(int argc, char **argv);
int fleet_compact(int argc, char **argv);

/* Writes the text of the inventory after `old`, which lies in old_path, to `out`, and its parts
 * beside that. The network's level is that of the status beside old_path. */
MUST_CHECK int fleet_write_next(const struct document *old, const char *old_path, struct device_changes changes,
                                const char *out, struct err *err);

#endif
