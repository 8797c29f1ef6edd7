/* remote_old_workloads: merges the nodes' rows. A workload's last grant counts, whichever node has made it. */
#include "orchestrator/admin/remote/remote_old_workloads.h"
#include "common/base/cleanup.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/documents/team.h"
#include "proto/level.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NOT_ENROLLED "a workload that is not enrolled"

struct row { /* of Health.users */
    uint8_t key_hash[HASH_LEN], time[8], level;
};

static int compare_descending(const void *a, const void *b)
{
    return memcmp(b, a, sizeof(struct row));
}

static void visit_name(const struct shelf *s, const struct row *row, remote_old_workloads_visit visit, void *arg)
{
    if (bytes_is_zero(BYTES_OF(row->key_hash))) {
        visit(arg, NOT_ENROLLED);
        return;
    }

    struct device d;
    if (devices_by_key(shelf_last_inventory(s), row->key_hash, &d, NULL) != 0)
        return;
    if (revoked_check_device(shelf_last_status(s), bytes_str(d.id), NULL) == 0)
        visit(arg, d.id);
}

/* Appends all nodes' rows. */
static int read_rows(struct remote *r, const char *policy, struct buf *all, struct err *err)
{
    const struct message question = {.type = MESSAGE_HEALTH_GET, .health_get.users_of = bytes_str(policy)};

    /* Only the nodes that have granted a workload know it, and they may be the last to answer. */
    if (remote_ask_all(r, &question, MESSAGE_HEALTH, REMOTE_WAIT_ALL) < r->majority)
        return remote_explain(r, "too few nodes have listed their workloads", err);

    for (size_t i = 0; i < r->count; i++) {
        const struct bytes rows = r->nodes[i]->answer != NULL ? r->nodes[i]->answer->health.users : BYTES_NONE;
        if (rows.len % sizeof(struct row) == 0)
            buf_put(all, rows);
    }
    if (!buf_ok(all))
        return err_nomem(err);
    return 0;
}

/* Visits the workloads whose last grant has a level below this one. */
static void each_old(const struct remote *r, struct buf *all, unsigned level, remote_old_workloads_visit visit,
                     void *arg)
{
    struct row *rows = (struct row *)all->p;
    const size_t count = all->len / sizeof(*rows);
    if (count > 0)
        qsort(rows, count, sizeof(*rows), compare_descending);

    for (size_t i = 0; i < count; i++) {
        const bool is_last_grant = i == 0 || !hash_equal(rows[i].key_hash, rows[i - 1].key_hash);
        if (is_last_grant && rows[i].level < level)
            visit_name(r->shelf, &rows[i], visit, arg);
    }
}

static void add_name(void *names, const char *name)
{
    description_add(names, ", ", "%s", name);
}

int remote_old_workloads(struct remote *r, const char *policy, struct description *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf all;
    buf_init(&all, r->count * NOTE_MAX);
    *ret = (struct description){""};
    TRY(read_rows(r, policy, &all, err));
    each_old(r, &all, LEVEL_TEAMS, add_name, ret);
    return 0;
}

static void add_enrolled_name(void *names, const char *name)
{
    if (!str_equal(name, NOT_ENROLLED))
        add_name(names, name);
}

int remote_old_workloads_enrolled(struct remote *r, unsigned level, struct description *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf all;
    buf_init(&all, r->count * NOTE_MAX);
    *ret = (struct description){""};
    TRY(read_rows(r, "*", &all, err));
    each_old(r, &all, level, add_enrolled_name, ret);
    return 0;
}

int remote_old_workloads_each_of_former_owner(struct remote *r, const char *prefix, remote_old_workloads_visit visit,
                                              void *arg, struct err *err)
{
    CLEANUP(buf_done) struct buf all;
    name_text name;
    buf_init(&all, 2 * r->count * NOTE_MAX);
    TRY(level_require(shelf_level(r->shelf), LEVEL_TEAMS, err, ERR_VERSION, "finding that out"));

    /* All these rows have the level 0. Those for the present owner get a higher one, so that they do not count as old.
     */
    team_users_name(prefix, false, name);
    TRY(read_rows(r, name, &all, err));
    for (size_t at = 0; at < all.len; at += sizeof(struct row))
        all.p[at + offsetof(struct row, level)] = LEVEL_TEAMS;

    team_users_name(prefix, true, name);
    TRY(read_rows(r, name, &all, err));
    each_old(r, &all, LEVEL_TEAMS, visit, arg);
    return 0;
}

bool remote_old_workloads_has_former_owner(struct remote *r, uint64_t since_ms)
{
    CLEANUP(buf_done) struct buf all;
    uint8_t since[8];
    buf_init(&all, r->count * NOTE_MAX);
    u64be_put(since_ms, since);
    if (shelf_level(r->shelf) < LEVEL_TEAMS || read_rows(r, TEAM_ANY_FORMER_OWNER, &all, &(struct err){0}) != 0)
        return false;

    for (size_t at = 0; at < all.len; at += sizeof(struct row))
        if (memcmp(all.p + at + offsetof(struct row, time), since, sizeof(since)) >= 0)
            return true;
    return false;
}

static int refuse(const struct err *why, bool allows_outage, struct err *err)
{
    if (!allows_outage)
        return err_set(err, ERR_POLICY, "%s. Upgrade them and let each open a secret, or add --allow-outage",
                       why->text);

    (void)fprintf(stderr, "enfilade: warning: %s\n", why->text);
    return 0;
}

int remote_old_workloads_check(struct remote *r, const char *policy, bool allows_outage, struct err *err)
{
    struct description names;
    TRY(remote_old_workloads(r, policy, &names, err));
    if (names.text[0] == '\0')
        return 0;

    struct err why = {0};
    (void)err_set(&why, ERR_POLICY,
                  "workloads before release 0.5 use policy %s, and cannot open what your key signs: %.400s", policy,
                  names.text);
    return refuse(&why, allows_outage, err);
}

int remote_old_workloads_check_all(struct remote *r, const char *what, bool allows_outage, struct err *err)
{
    struct description names = {"only the nodes know whether there are any"};
    if (r != NULL)
        TRY(remote_old_workloads(r, "*", &names, err));
    if (names.text[0] == '\0')
        return 0;

    struct err why = {0};
    (void)err_set(&why, ERR_POLICY, "workloads before release 0.5 cannot use %s, and would open nothing: %.400s", what,
                  names.text);
    return refuse(&why, allows_outage, err);
}
