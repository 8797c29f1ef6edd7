/* current_inventory: fetches the inventory for a command that was given none, and publishes the next one. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_CURRENT_INVENTORY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_CURRENT_INVENTORY_H

#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/publish/next_inventory.h"

/* Opens the connected configuration of `source`. *ret_path is the inventory's file in its cache, borrowed from *ret.
 * Call loader_close also after a failure. */
MUST_CHECK int current_inventory_open(struct loader_source source, struct loader *ret, const char **ret_path,
                                      struct err *err);
/* Returns the lifetime of the inventory after this one. */
uint64_t current_inventory_span_ms(const struct document *inventory);
/* Signs the next inventory with the user's key, and publishes it. ERR_USAGE if it needs more signatures. */
MUST_CHECK int current_inventory_publish(struct loader *l, struct device_changes changes, struct err *err);

#endif
