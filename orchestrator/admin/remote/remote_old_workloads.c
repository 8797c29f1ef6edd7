/* remote_old_workloads: merges the nodes' rows. A workload's last grant counts, whichever node has made it. */
#include "orchestrator/admin/remote/remote_old_workloads.h"
#include "common/base/cleanup.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/documents/team.h"
#include <stdlib.h>
#include <string.h>

/* ---- rows */

struct row { /* of Health.users; the hash is zero for a workload that is not enrolled */
    uint8_t key_hash[HASH_LEN], time[8], level;
};

struct rows {
    const struct row *at; /* by workload, and the newest grant first */
    size_t count;
};

static struct message question_about(const char *policy)
{
    return (struct message){.type = MESSAGE_HEALTH_GET, .health_get.users_of = bytes_str(policy)};
}

static int append_answers(const struct remote *r, struct buf *all, struct err *err)
{
    for (size_t i = 0; i < r->count; i++) {
        const struct bytes rows = r->nodes[i]->answer != NULL ? r->nodes[i]->answer->health.users : BYTES_NONE;
        if (rows.len % sizeof(struct row) == 0)
            buf_put(all, rows);
    }
    if (!buf_ok(all))
        return err_nomem(err);
    return 0;
}

static int compare_descending(const void *a, const void *b)
{
    return memcmp(b, a, sizeof(struct row));
}

static struct rows sort_rows(struct buf *all)
{
    const size_t count = all->len / sizeof(struct row);
    if (count > 0)
        qsort(all->p, count, sizeof(struct row), compare_descending);
    return (struct rows){(const struct row *)all->p, count};
}

static bool is_last_grant(struct rows rows, size_t i)
{
    return i == 0 || !hash_equal(rows.at[i].key_hash, rows.at[i - 1].key_hash);
}

static bool is_anonymous(const struct row *row)
{
    return bytes_is_zero(BYTES_OF(row->key_hash));
}

/* Returns false if the workload has been removed or revoked. */
static bool find_workload(const struct shelf *s, const struct row *row, struct device *ret)
{
    return devices_by_key(shelf_last_inventory(s), row->key_hash, ret, NULL) == 0 &&
           revoked_check_device(shelf_last_status(s), bytes_str(ret->id), NULL) == 0;
}

/* ---- the questions */

/* Appends all nodes' rows. */
static int read_rows(struct remote *r, const char *name, struct buf *all, struct err *err)
{
    const struct message question = question_about(name);

    /* Only the nodes that have granted a workload know it, and they may be the last to answer. */
    if (remote_ask_all(r, &question, MESSAGE_HEALTH, REMOTE_WAIT_ALL) < r->majority)
        return remote_explain(r, "too few nodes have listed their workloads", err);
    return append_answers(r, all, err);
}

int remote_old_workloads_each_of_former_owner(struct remote *r, const char *prefix, remote_old_workloads_visit visit,
                                              void *arg, struct err *err)
{
    CLEANUP(buf_done) struct buf all;
    name_text name;
    buf_init(&all, 2 * r->count * NOTE_MAX);

    /* The nodes send 0 in the last byte of all these rows, so it is free to mark those for the present owner. */
    team_users_name(prefix, false, name);
    TRY(read_rows(r, name, &all, err));
    for (size_t at = 0; at < all.len; at += sizeof(struct row))
        all.p[at + offsetof(struct row, level)] = 1;

    team_users_name(prefix, true, name);
    TRY(read_rows(r, name, &all, err));

    const struct rows rows = sort_rows(&all);
    for (size_t i = 0; i < rows.count; i++) {
        struct device d;
        if (!is_last_grant(rows, i) || rows.at[i].level != 0)
            continue;
        if (is_anonymous(&rows.at[i]))
            visit(arg, "a workload that is not enrolled");
        else if (find_workload(r->shelf, &rows.at[i], &d))
            visit(arg, d.id);
    }
    return 0;
}
