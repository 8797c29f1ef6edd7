/* devices: the devices of an inventory, whether they stand in its text or in its parts.
 *
 * ERR_DOCUMENTS, wherever it is named here: a part that would tell is not at hand (parts.h). Never so at a node. */
#ifndef ENFILADE_DOCUMENTS_DEVICES_H
#define ENFILADE_DOCUMENTS_DEVICES_H

#include "common/documents/parts.h"
#include "common/documents/row_set.h"

#define INVENTORY_LISTED_MAX 4096 /* in the text itself */

/* ERR_NOT_FOUND, without words, also when inventory is NULL; ERR_DOCUMENTS. By id all parts are searched. */
MUST_CHECK int devices_by_key(const struct document *inventory, const uint8_t key_hash[HASH_LEN], struct device *ret,
                              struct err *err);
MUST_CHECK int devices_by_id(const struct document *inventory, struct bytes id, struct device *ret, struct err *err);
/* d is valid during the call; what is not 0 ends it, and is returned. ERR_DOCUMENTS after all others were shown. */
typedef int (*devices_visit)(void *arg, const struct device *d);
MUST_CHECK int devices_each(const struct document *inventory, devices_visit visit, void *arg, struct err *err);
/* The same without the parts that `other` (NULL: none) names too. */
MUST_CHECK int devices_each_changed(const struct document *inventory, const struct document *other, devices_visit visit,
                                    void *arg, struct err *err);
/* Every id, key, ak, ek and chip stands once, in text and parts together. checked: NULL, or an inventory of which that
 * is known; the parts that both name are then only compared with the others. ERR_FORMAT, ERR_DOCUMENTS, ERR_NOMEM. */
MUST_CHECK int devices_check_distinct(const struct document *inventory, const struct document *checked,
                                      struct err *err);

/* For many searches by id: adds the rows of the parts that `other` (NULL: none) does not name to a set of the column
 * DEVICE_ID. ERR_NOMEM; ERR_DOCUMENTS after all others were added. */
MUST_CHECK int devices_index(const struct document *inventory, const struct document *other, struct row_set *ids,
                             struct err *err);
bool devices_in_index(const struct document *inventory, const struct row_set *ids, const char *id, struct device *ret);

void device_pack(const struct device *d, struct buf *out); /* as a row of PART_DEVICES */
void device_unpack(const struct part_row *row, struct device *ret);

#endif
