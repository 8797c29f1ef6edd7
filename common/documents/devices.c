/* devices: searches an inventory's text first, and then its parts. */
#include "common/documents/devices.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/revoked.h"
#include <string.h>

#define FOUND 1 /* stops a search */
#define DROPPED_SUFFIX_LEN 5u

/* ---- rows */

static struct bytes empty_if_zero(const uint8_t hash[HASH_LEN])
{
    return bytes_is_zero(BYTES(hash, HASH_LEN)) ? BYTES_NONE : BYTES(hash, HASH_LEN);
}

void device_pack(const struct device *d, struct buf *out)
{
    const struct bytes values[PART_COLUMNS_MAX] = {[DEVICE_KEY] = BYTES_OF(d->key_hash),
                                                   [DEVICE_ID] = bytes_str(d->id),
                                                   [DEVICE_AK] = empty_if_zero(d->ak_hash),
                                                   [DEVICE_EK] = empty_if_zero(d->ek_hash),
                                                   [DEVICE_CHIP] = BYTES(d->chip_id, d->chip_id_len)};
    part_row_pack(PART_DEVICES, values, out);
}

static size_t copy_value(const struct part_row *row, unsigned column, void *ret)
{
    struct bytes value = part_row_value(row, column);
    memcpy(ret, value.p, value.len);
    return value.len;
}

void device_unpack(const struct part_row *row, struct device *ret)
{
    *ret = (struct device){.chip_id_len = 0};
    (void)copy_value(row, DEVICE_KEY, ret->key_hash);
    (void)copy_value(row, DEVICE_ID, ret->id);
    (void)copy_value(row, DEVICE_AK, ret->ak_hash);
    (void)copy_value(row, DEVICE_EK, ret->ek_hash);
    ret->chip_id_len = copy_value(row, DEVICE_CHIP, ret->chip_id);
}

/* No two rows may have the same chip, and a name may be dropped twice. So a NUL and some bytes of the key follow it. */
void device_drop(struct device *d)
{
    const size_t name_len = strlen(d->id), prefix_len = strlen(REVOKED_DROPPED_PREFIX);
    uint8_t name[NAME_MAX_LEN + DROPPED_SUFFIX_LEN];
    memcpy(name, d->id, name_len + 1);
    memcpy(name + name_len + 1, d->key_hash, DROPPED_SUFFIX_LEN - 1);

    struct device dropped = {.id = REVOKED_DROPPED_PREFIX};
    hex_encode(BYTES(d->key_hash, (NAME_MAX_LEN - prefix_len) / 2), dropped.id + prefix_len);
    memcpy(dropped.key_hash, d->key_hash, HASH_LEN);
    dropped.chip_id_len = min_size(name_len + DROPPED_SUFFIX_LEN, sizeof(dropped.chip_id));
    memcpy(dropped.chip_id, name, dropped.chip_id_len);
    *d = dropped;
}

void device_recall_name(struct device *d)
{
    const size_t len = strnlen((const char *)d->chip_id, d->chip_id_len);
    if (!revoked_is_dropped_id(bytes_str(d->id)) || !name_ok(BYTES(d->chip_id, len)))
        return;
    memcpy(d->id, d->chip_id, len);
    d->id[len] = '\0';
}

/* ---- finding */

int devices_by_key(const struct document *inventory, const uint8_t key_hash[HASH_LEN], struct device *ret,
                   struct err *err)
{
    if (inventory == NULL)
        return ERR_NOT_FOUND;

    const struct device *listed = inventory_find_key(inventory, key_hash);
    if (listed != NULL) {
        *ret = *listed;
        return 0;
    }

    const struct bytes values[PART_COLUMNS_MAX] = {[DEVICE_KEY] = BYTES(key_hash, HASH_LEN)};
    const struct part_row *row = NULL;
    TRY(parts_find(inventory->parts, part_shard_key(PART_DEVICES, values[DEVICE_KEY]), values, &row, err));
    if (row == NULL)
        return ERR_NOT_FOUND;
    device_unpack(row, ret);
    return 0;
}

struct search {
    struct bytes id;
    struct device *ret;
};

static int match_id(void *arg, const struct part_row *row)
{
    const struct search *s = arg;
    if (bytes_compare(part_row_value(row, DEVICE_ID), s->id) != 0)
        return 0;
    device_unpack(row, s->ret);
    return FOUND;
}

int devices_by_id(const struct document *inventory, struct bytes id, struct device *ret, struct err *err)
{
    if (inventory == NULL)
        return ERR_NOT_FOUND;

    const struct device *listed = inventory_find(inventory, id);
    if (listed != NULL) {
        *ret = *listed;
        return 0;
    }

    struct search s = {id, ret};
    int rc = parts_each(inventory->parts, NULL, match_id, &s, err);
    if (rc == 0)
        return ERR_NOT_FOUND;
    return rc == FOUND ? 0 : rc;
}

static int add_to_index(void *arg, const struct part_row *row)
{
    return row_set_add(arg, row) == ERR_NOMEM ? ERR_NOMEM : 0; /* devices_check_distinct reports duplicates */
}

int devices_index(const struct document *inventory, const struct document *other, struct row_set *ids, struct err *err)
{
    if (inventory == NULL)
        return 0;
    int rc = parts_each(inventory->parts, other != NULL ? other->parts : NULL, add_to_index, ids, err);
    return rc == ERR_NOMEM ? err_set(err, rc, "out of memory") : rc;
}

bool devices_in_index(const struct document *inventory, const struct row_set *ids, const char *id, struct device *ret)
{
    const struct part_row *row = row_set_find(ids, bytes_str(id));
    if (row != NULL) {
        device_unpack(row, ret);
        return true;
    }

    const struct device *listed = inventory != NULL ? inventory_find(inventory, bytes_str(id)) : NULL;
    if (listed != NULL)
        *ret = *listed;
    return listed != NULL;
}

struct visitor {
    devices_visit visit;
    void *arg;
};

static int visit_row(void *arg, const struct part_row *row)
{
    const struct visitor *s = arg;
    struct device d;
    device_unpack(row, &d);
    return s->visit(s->arg, &d);
}

int devices_each_changed(const struct document *inventory, const struct document *other, devices_visit visit, void *arg,
                         struct err *err)
{
    struct visitor s = {visit, arg};
    if (inventory == NULL)
        return 0;

    for (size_t i = 0; i < inventory->inventory.count; i++)
        TRY(visit(arg, &inventory->inventory.devices[i]));
    return parts_each(inventory->parts, other != NULL ? other->parts : NULL, visit_row, &s, err);
}

static int visit_unless_dropped(void *arg, const struct device *d)
{
    const struct visitor *s = arg;
    return revoked_is_dropped_id(bytes_str(d->id)) ? 0 : s->visit(s->arg, d);
}

int devices_each(const struct document *inventory, devices_visit visit, void *arg, struct err *err)
{
    return devices_each_changed(inventory, NULL, visit_unless_dropped, &(struct visitor){visit, arg}, err);
}

/* ---- uniqueness */

struct comparison {
    struct row_set changed;
    struct err *err;
};

static int refuse_duplicate(const struct comparison *c, const struct part_row *a, const struct part_row *b)
{
    static const char *const names[DEVICE_COLUMNS] = {
        [DEVICE_KEY] = "key", [DEVICE_ID] = "id", [DEVICE_AK] = "ak", [DEVICE_EK] = "ek", [DEVICE_CHIP] = "chip",
    };
    struct bytes x = part_row_value(a, DEVICE_ID), y = part_row_value(b, DEVICE_ID);
    if (c->changed.column == DEVICE_ID)
        return err_set(c->err, ERR_FORMAT, "two workloads have the id %.*s; an id cannot be reused", PRINTF_BYTES(x));
    return err_set(c->err, ERR_FORMAT, "workloads %.*s and %.*s have the same %s", PRINTF_BYTES(x), PRINTF_BYTES(y),
                   names[c->changed.column]);
}

static int check_duplicate(const struct comparison *c, const struct part_row *row)
{
    const struct part_row *duplicate = row_set_find(&c->changed, part_row_value(row, c->changed.column));
    return duplicate != NULL ? refuse_duplicate(c, duplicate, row) : 0;
}

static int add_changed(void *arg, const struct part_row *row)
{
    struct comparison *c = arg;
    int rc = row_set_add(&c->changed, row);
    if (rc == ERR_EQUIVOCATION)
        return check_duplicate(c, row);
    if (rc != 0)
        return err_set(c->err, rc, "out of memory");
    return 0;
}

/* Puts the few changed rows into a hash table, and checks the unchanged rows against it in one pass. So no index has to
 * be kept between versions. */
static int check_column(struct comparison *c, struct bytes listed, struct parts *p, struct parts *checked)
{
    for (const struct part_row *row; (row = part_row_next(PART_DEVICES, &listed)) != NULL;)
        TRY(add_changed(c, row));
    TRY(parts_each(p, checked, add_changed, c, c->err));

    if (c->changed.count == 0)
        return 0;

    for (unsigned i = 0; i < p->count; i++) {
        if (!parts_have_in_common(p, checked, i))
            continue;
        for (size_t k = 0; k < p->at[i]->count; k++)
            TRY(check_duplicate(c, part_row(p->at[i], k)));
    }
    return 0;
}

int devices_check_distinct(const struct document *inventory, const struct document *checked, struct err *err)
{
    struct parts *known = checked != NULL && parts_is_complete(checked->parts) ? checked->parts : NULL;
    if (inventory->parts == NULL) /* the parser has already checked the text */
        return 0;
    TRY(parts_load_all(inventory->parts, err));

    CLEANUP(buf_done) struct buf listed;
    buf_init(&listed, (size_t)INVENTORY_LISTED_MAX * sizeof(struct device));
    for (size_t i = 0; i < inventory->inventory.count; i++)
        device_pack(&inventory->inventory.devices[i], &listed);
    if (!buf_ok(&listed))
        return err_nomem(err);

    for (unsigned column = 0; column < DEVICE_COLUMNS; column++) {
        struct comparison c = {.changed = {.column = column}, .err = err};
        int rc = check_column(&c, buf_view(&listed), inventory->parts, known);
        row_set_done(&c.changed);
        TRY(rc);
    }
    return 0;
}
