/* next_inventory: builds the text and the parts of the next inventory from the current one. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_NEXT_INVENTORY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_NEXT_INVENTORY_H

#include "common/documents/devices.h"

/* The number of rows that an inventory or a status lists in its text, where people can read them. With more, the text
 * would exceed INVENTORY_SHORT_MAX. Later rows go into parts. A row stays in the text unless the root threshold signs.
 */
#define NEXT_LISTED_MAX 24u

struct device_changes {
    struct bytes enrolled; /* rows (device_pack) */
    bool has_new_keys;     /* a device that is bound to hardware may change its key */
    /* If set, it selects the devices to remove, and a long text is moved into parts. The root threshold must sign
     * such an inventory. */
    bool (*leaves)(void *arg, const struct device *d);
    bool (*drops)(void *arg, const struct device *d); /* if set, it selects the devices for device_drop */
    void *arg;
};

/* Initialises ret_text with the next inventory. An enrolled device keeps its hashes, and only missing ones may be
 * filled in. *ret_parts is complete and owned by the caller, or NULL.
 *
 * ERR_DEVICE: a change would take over an id, or use another device's key or hardware. ERR_FULL: the message says what
 * to do. ERR_DOCUMENTS: parts of `inventory` are missing. */
MUST_CHECK int next_inventory(const struct document *inventory, const struct device_changes *changes, uint64_t now_ms,
                              uint64_t span_ms, struct buf *ret_text, struct parts **ret_parts, struct err *err);

/* ERR_DEVICE: next_inventory would refuse a new workload with this id. */
MUST_CHECK int next_inventory_check_new_id(const char *id, struct err *err);

#endif
