/* remote_old_workloads: merges the nodes' rows. A workload's last grant counts, whichever node has made it. */
#include "orchestrator/admin/remote/remote_old_workloads.h"
#include "common/base/cleanup.h"
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "common/documents/revoked.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/client/remote/remote_early.h"
#include "proto/level.h"
#include <stdlib.h>
#include <string.h>

#define RECENT_MS (7 * DAY_MS)
#define RIGHTS_TO_ASK (LOGIN_AUDIT | LOGIN_ROLE | LOGIN_OWNER | LOGIN_PUBLISH)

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

static bool is_since(const struct row *row, uint64_t since_ms)
{
    uint8_t since[8];
    u64be_put(since_ms, since);
    return memcmp(row->time, since, sizeof(since)) >= 0;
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

/* ---- old releases */

struct search {
    struct remote *remote;
    struct message question;
    const struct message **questions; /* for each node; NULL if it is not asked, or has failed */
    remote_old_workloads_release_visit visit;
    void *arg;
    struct err failure;
};

/* A halt of the whole network does not count, because it says nothing about the use of a policy. */
static bool is_halted(const struct document *status, const struct document *policy)
{
    for (size_t i = 0; i < status->status.halt_count; i++)
        if (str_equal(status->status.halts[i].policy, policy->name) && status->status.halts[i].node[0] == '\0')
            return true;
    return false;
}

/* Returns how many policies it has stored in ret, which has room for all documents of the status. */
static size_t list_policies(const struct shelf *shelf, const struct document *status, const struct document **ret)
{
    size_t count = 0;
    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct document *policy = shelf_find_hash(shelf, DOCUMENT_POLICY, status->status.documents[i].hash);
        if (policy != NULL && !is_halted(status, policy))
            ret[count++] = policy;
    }
    return count;
}

static void visit_old_releases(const struct search *s, const struct document *policy, struct rows rows)
{
    for (size_t i = 0; i < rows.count; i++) {
        const struct row *row = &rows.at[i];
        if (row->level >= LEVEL_OLDEST_WORKLOAD)
            continue;

        if (is_anonymous(row) && (is_last_grant(rows, i) || is_since(row, clock_system_now_ms() - RECENT_MS))) {
            s->visit(s->arg, policy, NULL, row->level);
            return; /* these rows come last */
        }

        struct device d;
        if (is_last_grant(rows, i) && find_workload(s->remote->shelf, row, &d))
            s->visit(s->arg, policy, &d, row->level);
    }
}

/* A node that has failed is not asked again, so that it delays the search only once. */
static void search_policy(struct search *s, const struct document *policy)
{
    struct remote *r = s->remote;
    s->question = question_about(policy->name);
    (void)remote_ask_each(r, s->questions, MESSAGE_HEALTH, REMOTE_WAIT_ALL);
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *n = r->nodes[i];
        if (s->questions[i] != NULL && n->answer == NULL) {
            (void)err_set(&s->failure, ERR_UNAVAILABLE, "%s: %.600s", n->name, n->err.text);
            s->questions[i] = NULL;
        }
    }

    CLEANUP(buf_done) struct buf all;
    buf_init(&all, r->count * NOTE_MAX);
    if (append_answers(r, &all, &s->failure) == 0)
        visit_old_releases(s, policy, sort_rows(&all));
}

/* The questions about these policies share one round trip. */
static void search_together(struct search *s, const struct document **policies, size_t count)
{
    remote_early_forget(s->remote);
    for (size_t i = 1; i < count; i++) {
        const struct message question = question_about(policies[i]->name);
        remote_early_ask(s->remote, &question, MESSAGE_HEALTH, s->remote->count);
    }

    for (size_t i = 0; i < count; i++)
        search_policy(s, policies[i]);
    remote_early_forget(s->remote);
}

static int choose_nodes(struct search *s, struct err *err)
{
    size_t count = 0, refusing_count = 0;
    for (size_t i = 0; i < s->remote->count; i++) {
        const struct remote_node *n = s->remote->nodes[i];
        if ((n->roles & NODE_HSM) == 0 || n->view == NULL)
            continue;

        s->questions[i] = &s->question;
        count++;
        refusing_count += (n->rights & RIGHTS_TO_ASK) == 0;
    }

    if (count == 0)
        return err_set(err, ERR_NOT_FOUND, "no HSM node answers");
    if (refusing_count == count)
        return err_set(err, ERR_REFUSED, "the nodes tell that only to owners, auditors and the holders of a role");
    return 0;
}

int remote_old_workloads_each_of_old_release(struct remote *r, remote_old_workloads_release_visit visit, void *arg,
                                             struct err *err)
{
    const struct document *status = shelf_last_status(r->shelf);
    if (status == NULL)
        return err_set(err, ERR_NOT_FOUND, "the network has no status");

    CLEANUP(arena_done) struct arena memory = {0};
    struct search s = {
        .remote = r, .questions = alloc_in(&memory, r->count + 1, sizeof(void *)), .visit = visit, .arg = arg};
    TRY(choose_nodes(&s, err));

    const struct document **policies = alloc_in(&memory, status->status.document_count + 1, sizeof(void *));
    const size_t count = list_policies(r->shelf, status, policies);
    for (size_t i = 0; i < count; i += 1 + REMOTE_EARLY_MAX)
        search_together(&s, policies + i, min_size(count - i, 1 + REMOTE_EARLY_MAX));

    if (s.failure.code != 0)
        return err_set(err, s.failure.code, "%s", s.failure.text);
    return 0;
}

/* ---- former owners */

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

bool remote_old_workloads_has_former_owner(struct remote *r, uint64_t since_ms)
{
    CLEANUP(buf_done) struct buf all;
    buf_init(&all, r->count * NOTE_MAX);
    if (read_rows(r, TEAM_ANY_FORMER_OWNER, &all, &(struct err){0}) != 0)
        return false;

    for (size_t at = 0; at < all.len; at += sizeof(struct row))
        if (is_since((const struct row *)(all.p + at), since_ms))
            return true;
    return false;
}
