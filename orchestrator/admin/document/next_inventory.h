/* next_inventory: the text and the parts of the next inventory, made from the one in force. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_NEXT_INVENTORY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_NEXT_INVENTORY_H

#include "common/documents/devices.h"

/* So many stand in the text of an inventory or a status, where people read them; with more it would not be short
 * (INVENTORY_SHORT_MAX). Later ones go into parts if the network's level allows. What stands in the text stays there,
 * since workloads of release 0.1 take its leaving for a loss: only the root threshold moves it. */
#define NEXT_LISTED_MAX 24u

struct device_changes {
    struct bytes enrolled; /* rows (device_pack) */
    bool has_new_keys;     /* a device with hardware may come with another key */
    unsigned level;        /* the network's */
    /* NULL, or who leaves; then a long text is moved into parts too. The root threshold must sign such a one. */
    bool (*leaves)(void *arg, const struct device *d);
    void *arg;
};

/* A device that is there keeps what it has; what it has no hash of yet may be filled in; anything else would be taking
 * an id over: ERR_DEVICE, also for a key or hardware that is another device's. ERR_FULL says what to do. ERR_DOCUMENTS:
 * parts of `inventory` are missing. ret_text is initialised here. *ret_parts: whole and the caller's, or NULL. */
MUST_CHECK int next_inventory(const struct document *inventory, const struct device_changes *changes, uint64_t now_ms,
                              uint64_t span_ms, struct buf *ret_text, struct parts **ret_parts, struct err *err);

#endif
