/* change_devices: lists the devices in which two inventories of a change differ. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_DEVICES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_DEVICES_H

#include "orchestrator/admin/change/change_types.h"

/* `before` is NULL for a new device, and `next` for a removed one. A result other than 0 stops the iteration. */
typedef int (*change_devices_visit)(void *arg, const struct device *before, const struct device *next);
/* d must be an inventory. Errors: ERR_NOMEM, and ERR_DOCUMENTS if the change lacks a part that differs. */
MUST_CHECK int change_devices_each(const struct change_document *d, change_devices_visit visit, void *arg,
                                   struct err *err);
bool change_devices_have_same_keys(const struct device *a, const struct device *b); /* and the same chip */

#endif
