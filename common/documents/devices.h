/* devices: looks up the devices of an inventory, both in its text and in its parts.
 *
 * ERR_DOCUMENTS always means that a part which is needed for the answer is not available (parts.h). That never happens
 * at a node, which has all parts. */
#ifndef ENFILADE_DOCUMENTS_DEVICES_H
#define ENFILADE_DOCUMENTS_DEVICES_H

#include "common/documents/parts.h"
#include "common/documents/row_set.h"

#define INVENTORY_LISTED_MAX 4096 /* devices in the inventory's own text */

/* Errors: ERR_NOT_FOUND (without a message, and also if inventory is NULL), ERR_DOCUMENTS. A lookup by id has to search
 * all parts. */
MUST_CHECK int devices_by_key(const struct document *inventory, const uint8_t key_hash[HASH_LEN], struct device *ret,
                              struct err *err);
MUST_CHECK int devices_by_id(const struct document *inventory, struct bytes id, struct device *ret, struct err *err);
/* d is valid only during the call. A result other than 0 stops the iteration and is returned. ERR_DOCUMENTS is returned
 * only after all available devices were visited. Dropped keys are left out. */
typedef int (*devices_visit)(void *arg, const struct device *d);
MUST_CHECK int devices_each(const struct document *inventory, devices_visit visit, void *arg, struct err *err);
/* The same, but includes dropped keys, and skips the parts that `other` (which may be NULL) also names. */
MUST_CHECK int devices_each_changed(const struct document *inventory, const struct document *other, devices_visit visit,
                                    void *arg, struct err *err);
/* Checks that every id, key, ak, ek and chip appears only once in the text and parts together. `checked` is NULL or an
 * inventory that has passed this check. The parts that both share are then compared only with the changed ones. Errors:
 * ERR_FORMAT, ERR_DOCUMENTS, ERR_NOMEM. */
MUST_CHECK int devices_check_distinct(const struct document *inventory, const struct document *checked,
                                      struct err *err);

/* Builds an index for many lookups by id. It adds the rows of the parts that `other` (which may be NULL) does not name
 * to `ids`, whose column must be DEVICE_ID. Errors: ERR_NOMEM; ERR_DOCUMENTS, after all available rows were added. */
MUST_CHECK int devices_index(const struct document *inventory, const struct document *other, struct row_set *ids,
                             struct err *err);
bool devices_in_index(const struct document *inventory, const struct row_set *ids, const char *id, struct device *ret);

/* Turns a device's row into that of a dropped key ("Dropped keys" in proto/PROTOCOL.md). Its name and hardware become
 * free, and its key stays revoked without an entry in the status. */
void device_drop(struct device *d);
/* If d is a dropped key, sets its id to the name that it had, for messages and logs. Decide nothing by that name. */
void device_recall_name(struct device *d);

void device_pack(const struct device *d, struct buf *out); /* as a row of PART_DEVICES */
void device_unpack(const struct part_row *row, struct device *ret);

#endif
