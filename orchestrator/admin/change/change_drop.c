/* change_drop: checks that each row which leaves the inventory is replaced by that of its dropped key. */
#include "orchestrator/admin/change/change_drop.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/change/change_devices.h"
#include "orchestrator/admin/change/change_rows.h"
#include <stdio.h>

struct checking {
    const struct document *next, *status;
    struct buf *rows;
    size_t other_count; /* of the rows that are new or changed */
    struct err *err;
};

bool change_drop_is_allowed(const struct document *status, const char *id)
{
    return !revoked_is_hash_id(id) && !revoked_is_dropped_id(bytes_str(id)) &&
           revoked_check_device(status, bytes_str(id), NULL) == ERR_REVOKED;
}

static int check_row(void *arg, const struct device *before, const struct device *next)
{
    struct checking *k = arg;
    if (next != NULL) {
        k->other_count++;
        return 0;
    }

    struct device expected = *before, found;
    device_drop(&expected);
    const bool keeps_key = devices_by_key(k->next, before->key_hash, &found, NULL) == 0 &&
                           str_equal(found.id, expected.id) && change_devices_have_same_keys(&found, &expected);
    if (!keeps_key || !change_drop_is_allowed(k->status, before->id))
        return err_set(k->err, ERR_FORMAT, "workload %s is not revoked, or its key would not stay refused", before->id);

    device_pack(before, k->rows);
    return 0;
}

int change_drop_init(struct change_drop *drop, const struct change_document *inventory, const struct document *status,
                     struct err *err)
{
    *drop = (struct change_drop){
        .inventory = inventory->next, .ids.column = DEVICE_ID, .edit = {.kind = CHANGE_DROP_DEVICES, .drop = drop}};
    buf_init(&drop->rows, CHANGE_MAX);

    struct checking k = {
        .next = change_rows_compared(inventory).next, .status = status, .rows = &drop->rows, .err = err};
    TRY(change_devices_each(inventory, check_row, &k, err));
    if (!buf_ok(&drop->rows))
        return err_nomem(err);

    struct bytes left = buf_view(&drop->rows);
    for (const struct part_row *row; (row = part_row_next(PART_DEVICES, &left)) != NULL;)
        if (row_set_add(&drop->ids, row) == ERR_NOMEM)
            return err_nomem(err);
    if (drop->ids.count == 0 || drop->ids.count != k.other_count)
        return err_set(err, ERR_FORMAT, "a change that drops workloads may change nothing else");

    (void)snprintf(drop->edit.name, sizeof(drop->edit.name), "%zu", drop->ids.count);
    return 0;
}

void change_drop_done(struct change_drop *drop)
{
    row_set_done(&drop->ids);
    buf_done(&drop->rows);
}
