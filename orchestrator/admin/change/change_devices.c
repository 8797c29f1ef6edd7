/* change_devices: compares by id, and reads only the parts that differ. */
#include "orchestrator/admin/change/change_devices.h"
#include "common/documents/devices.h"
#include "orchestrator/admin/change/change_rows.h"
#include <string.h>

struct comparing {
    const struct change_document *inventories;
    struct row_set before_ids, next_ids;
    change_devices_visit visit;
    void *arg;
};

bool change_devices_have_same_keys(const struct device *a, const struct device *b)
{
    return hash_equal(a->key_hash, b->key_hash) && hash_equal(a->ak_hash, b->ak_hash) &&
           hash_equal(a->ek_hash, b->ek_hash) &&
           bytes_equal(BYTES(a->chip_id, a->chip_id_len), BYTES(b->chip_id, b->chip_id_len));
}

static int on_next(void *arg, const struct device *next)
{
    const struct comparing *k = arg;
    struct device before;
    if (!devices_in_index(k->inventories->before, &k->before_ids, next->id, &before))
        return k->visit(k->arg, NULL, next);
    if (change_devices_have_same_keys(&before, next))
        return 0;
    return k->visit(k->arg, &before, next);
}

static int on_before(void *arg, const struct device *before)
{
    const struct comparing *k = arg;
    struct device next;
    if (devices_in_index(k->inventories->next, &k->next_ids, before->id, &next))
        return 0;
    return k->visit(k->arg, before, NULL);
}

static int compare(struct comparing *k, struct err *err)
{
    const struct document *before = k->inventories->before, *next = k->inventories->next;
    TRY(devices_index(before, next, &k->before_ids, err));
    TRY(devices_index(next, before, &k->next_ids, err));
    TRY(devices_each_changed(next, before, on_next, k, err));
    return devices_each_changed(before, next, on_before, k, err);
}

int change_devices_each(const struct change_document *d, change_devices_visit visit, void *arg, struct err *err)
{
    const struct change_document compared = change_rows_compared(d);
    struct comparing k = {&compared, {.column = DEVICE_ID}, {.column = DEVICE_ID}, visit, arg};
    int rc = compare(&k, err);
    row_set_done(&k.before_ids);
    row_set_done(&k.next_ids);
    return rc;
}
