/* next_inventory: merges new devices with the enrolled ones, and divides them between the text and the parts. */
#include "orchestrator/admin/publish/next_inventory.h"
#include "common/base/macros.h"
#include "common/documents/lifetime.h"
#include "common/documents/parts_build.h"
#include "common/documents/revoked.h"
#include "common/documents/write.h"
#include "common/evidence/machine_name.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdlib.h>
#include <string.h>

struct merging {
    const struct document *old;
    const struct device_changes *changes;
    struct row_set old_ids;             /* of old's parts */
    struct row_set ids, keys, aks, eks; /* of changes->enrolled */
    size_t new_count;
    struct inventory listed; /* the next one's text ... */
    struct buf rows;         /* ... and its parts */
    struct err *err;
};

/* ---- new devices */

/* The status revokes a fleet's machine by its name too, so the workload's revocation would refuse that machine. */
int next_inventory_check_new_id(const char *id, struct err *err)
{
    if (machine_name_is_valid(id))
        return err_set(err, ERR_DEVICE,
                       "workload %s cannot be added, because only a fleet's machines have names that end with a dot "
                       "and 12 hex digits; enrol the host under another name",
                       id);
    return 0;
}

static int check_name_is_unique(struct merging *m, const struct part_row *row, const struct device *d)
{
    int rc = row_set_add(&m->ids, row);
    if (rc == ERR_EQUIVOCATION)
        return err_set(m->err, ERR_DEVICE, "workload %s is named twice", d->id);
    if (rc != 0)
        return err_set(m->err, rc, "out of memory");
    return 0;
}

/* Nodes find a workload by its key, so a shared key would let one workload pass for another. */
static int check_key_is_unique(struct merging *m, const struct part_row *row, const struct device *d)
{
    int rc = row_set_add(&m->keys, row);
    if (rc != 0 && rc != ERR_EQUIVOCATION)
        return err_set(m->err, rc, "out of memory");

    struct device holder;
    if (rc == ERR_EQUIVOCATION) /* an earlier row of this change has the key */
        device_unpack(row_set_find(&m->keys, BYTES_OF(d->key_hash)), &holder);
    else if (devices_by_key(m->old, d->key_hash, &holder, NULL) != 0)
        return 0;

    if (revoked_is_dropped_id(bytes_str(holder.id)))
        return err_set(m->err, ERR_DEVICE,
                       "workload %s has a key that was revoked and dropped: leave it out, or delete device.key and "
                       "device.pem on that machine, and run `enfilade enroll` there again",
                       d->id);
    if (!str_equal(holder.id, d->id))
        return err_set(m->err, ERR_DEVICE, "workload %s has the key of workload %s: each needs its own", d->id,
                       holder.id);
    return 0;
}

static bool is_enrolled(const struct merging *m, const char *id)
{
    struct device known;
    return devices_in_index(m->old, &m->old_ids, id, &known);
}

static int check_added(struct merging *m, const struct part_row *row)
{
    struct device d;
    device_unpack(row, &d);
    TRY(check_name_is_unique(m, row, &d));
    TRY(check_key_is_unique(m, row, &d));
    if (row_set_add(&m->aks, row) == ERR_NOMEM || row_set_add(&m->eks, row) == ERR_NOMEM)
        return err_nomem(m->err);

    if (is_enrolled(m, d.id))
        return 0;
    m->new_count++;
    return next_inventory_check_new_id(d.id, m->err);
}

/* Fills in a hash that is missing. Returns false if both are present and differ. */
static bool fill(uint8_t *to, const uint8_t *from, size_t len)
{
    if (bytes_is_zero(BYTES(to, len)))
        memcpy(to, from, len);
    return memcmp(to, from, len) == 0 || bytes_is_zero(BYTES(from, len));
}

static bool is_same(const uint8_t *a, const uint8_t *b, size_t len)
{
    return !bytes_is_zero(BYTES(a, len)) && memcmp(a, b, len) == 0;
}

static int merge(const struct merging *m, struct device *d, const struct device *added)
{
    /* Only the same hardware may bring a new key, so that nobody else can take over an enrolled id. */
    bool is_its_hardware = is_same(d->ak_hash, added->ak_hash, HASH_LEN) ||
                           is_same(d->ek_hash, added->ek_hash, HASH_LEN) ||
                           is_same(d->chip_id, added->chip_id, sizeof(d->chip_id));
    if (m->changes->has_new_keys && is_its_hardware)
        memcpy(d->key_hash, added->key_hash, HASH_LEN);

    if (d->chip_id_len == 0)
        d->chip_id_len = added->chip_id_len;
    if (hash_equal(d->key_hash, added->key_hash) && fill(d->ak_hash, added->ak_hash, HASH_LEN) &&
        fill(d->ek_hash, added->ek_hash, HASH_LEN) && fill(d->chip_id, added->chip_id, sizeof(d->chip_id)))
        return 0;
    return err_set(m->err, ERR_DEVICE, "workload %s is enrolled with other keys: an id cannot be reused", d->id);
}

static int check_tpm_is_not_added(const struct merging *m, const struct device *kept)
{
    const struct part_row *row = row_set_find(&m->aks, BYTES_OF(kept->ak_hash));
    if (row == NULL)
        row = row_set_find(&m->eks, BYTES_OF(kept->ek_hash));
    if (row == NULL || bytes_is(part_row_value(row, DEVICE_ID), kept->id))
        return 0;

    return err_set(
        m->err, ERR_DEVICE,
        "workload %.*s has the TPM of workload %s, so one is a clone, or both are one machine. To give one "
        "machine a further prefix, run `enfilade add --workloads %s --for PREFIX`. Then run `enfilade enroll` on %s. "
        "If one is a cloned VM, give it a new virtual TPM instead, and run `enfilade enroll` there again. "
        "Only if that workload is no longer used, revoke it, and free its TPM with `enfilade plan "
        "--drop-revoked %s`",
        PRINTF_BYTES(part_row_value(row, DEVICE_ID)), kept->id, kept->id, kept->id, kept->id);
}

/* ---- text or parts */

static void put(struct merging *m, const struct device *d, bool is_listed)
{
    if (is_listed)
        m->listed.devices[m->listed.count++] = *d;
    else
        device_pack(d, &m->rows);
}

static int keep(struct merging *m, const struct device *was, bool is_listed)
{
    const struct part_row *row = row_set_find(&m->ids, bytes_str(was->id));
    struct device d = *was, added;
    if (m->changes->leaves != NULL && m->changes->leaves(m->changes->arg, was))
        return 0;

    if (m->changes->drops != NULL && m->changes->drops(m->changes->arg, was))
        device_drop(&d);
    if (row != NULL) {
        device_unpack(row, &added);
        TRY(merge(m, &d, &added));
    }
    TRY(check_tpm_is_not_added(m, &d));
    put(m, &d, is_listed);
    return 0;
}

static int keep_row(void *arg, const struct part_row *row)
{
    struct device was;
    device_unpack(row, &was);
    return keep(arg, &was, false);
}

static int merge_all(struct merging *m)
{
    const struct inventory *old = &m->old->inventory;
    const struct part_row *row;
    TRY(devices_index(m->old, NULL, &m->old_ids, m->err));
    for (struct bytes left = m->changes->enrolled; (row = part_row_next(PART_DEVICES, &left)) != NULL;)
        TRY(check_added(m, row));

    /* Keep the workloads that are enrolled already. */
    bool moves = m->changes->leaves != NULL && old->count > NEXT_LISTED_MAX;
    for (size_t i = 0; i < old->count; i++)
        TRY(keep(m, &old->devices[i], !moves));
    TRY(parts_each(m->old->parts, NULL, keep_row, m, m->err));

    /* Add the new ones. */
    bool lists_new = m->rows.len == 0 && m->listed.count + m->new_count <= NEXT_LISTED_MAX;
    for (struct bytes left = m->changes->enrolled; (row = part_row_next(PART_DEVICES, &left)) != NULL;) {
        struct device d;
        device_unpack(row, &d);
        if (!is_enrolled(m, d.id))
            put(m, &d, lists_new);
    }
    if (!buf_ok(&m->rows))
        return err_nomem(m->err);
    return 0;
}

static int write_next(const struct merging *m, struct document *d, struct buf *ret_text)
{
    struct err why = {0};
    d->inventory = m->listed;
    TRY(parts_build(PART_DEVICES, buf_view(&m->rows), &d->parts, m->err));

    int rc = devices_check_distinct(d, m->old, &why);
    if (rc != 0)
        return err_set(m->err, rc == ERR_FORMAT ? ERR_DEVICE : rc, "%s", why.text);
    return document_write(d, ret_text, m->err);
}

int next_inventory(const struct document *inventory, const struct device_changes *changes, uint64_t now_ms,
                   uint64_t span_ms, struct buf *ret_text, struct parts **ret_parts, struct err *err)
{
    struct merging m = {.old = inventory, .changes = changes, .err = err};
    struct document d = {.type = DOCUMENT_INVENTORY,
                         .version = inventory->version + 1,
                         .issued_ms = now_ms / 1000 * 1000,
                         .expires_ms = lifetime_end_ms(now_ms, span_ms) / 1000 * 1000};
    memcpy(d.network, inventory->network, sizeof(d.network));

    m.old_ids.column = DEVICE_ID;
    m.ids.column = DEVICE_ID;
    m.keys.column = DEVICE_KEY;
    m.aks.column = DEVICE_AK;
    m.eks.column = DEVICE_EK;
    buf_init(&m.rows, PARTS_PACKED_MAX);
    m.listed.devices = alloc_zeroed(INVENTORY_LISTED_MAX, sizeof(*m.listed.devices));

    int rc = merge_all(&m);
    if (rc == 0)
        rc = write_next(&m, &d, ret_text);
    if (rc == 0)
        *ret_parts = d.parts;
    else
        parts_unref(d.parts);

    row_set_done(&m.old_ids);
    row_set_done(&m.ids);
    row_set_done(&m.keys);
    row_set_done(&m.aks);
    row_set_done(&m.eks);
    buf_done(&m.rows);
    free(m.listed.devices);
    return rc;
}
