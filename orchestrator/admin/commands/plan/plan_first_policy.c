/* plan_first_policy: writes a first policy for each owner whom no policy lists. */
#include "common/base/macros.h"
#include "common/documents/policy_owners.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/pcr_alternatives.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_shape.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"
#include <stdio.h>
#include <string.h>

#define GROUPS_MAX (FACTOR_LEAVES_MAX / 2) /* each has names and evidence */
#define NAMES_MAX 64u                      /* the patterns of device_name */

static bool has_policy(const struct planning *p, const uint8_t *owner)
{
    for (size_t i = 0; i < p->policy_count; i++)
        if (policy_owners_find(p->policies[i].document, owner) != NULL)
            return true;
    for (size_t i = 0; i < p->status->status.document_count; i++)
        if (policy_owners_find(change_draft_policy(p->live->shelf, &p->status->status.documents[i]), owner) != NULL)
            return true;
    return false;
}

/* Finds a name that no policy and no file has, and returns the path of that file. */
static struct path choose_name(const struct planning *p, const char *wanted, name_text ret)
{
    const struct path directory = network_file_path(p->options->path, p->file->policies);
    char file[NAME_MAX_LEN + 8];
    for (unsigned number = 1;; number++) {
        (void)snprintf(ret, sizeof(name_text), number == 1 ? "%.50s" : "%.50s-%u", wanted, number);
        (void)snprintf(file, sizeof(file), "%s.yaml", ret);
        if (plan_find_policy(p, ret) == NULL && shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(ret)) == NULL &&
            !(plan_has_files(p) && path_exists(directory.text, file)) &&
            !revoked_is_removed_policy(p->status, bytes_str(ret)))
            return path_in(directory.text, file);
    }
}

static int add(struct planning *p, const struct path *path, struct buf *text, struct err *err)
{
    int rc = buf_ok(text) ? 0 : err_nomem(err);
    if (rc == 0)
        rc = plan_add_policy(p, path->text, buf_view(text), err);
    if (rc != 0) {
        buf_done(text);
        return rc;
    }

    p->policies[p->policy_count - 1].unwritten = *text;
    return 0;
}

/* ---- an owner whose key is replaced gets copies of the old key's policies */

static void write_copy(const struct planned_policy *from, const char *name, struct bytes old_key, struct bytes new_key,
                       struct buf *out)
{
    struct bytes line;
    struct buf draft;
    buf_init(&draft, DOCUMENT_MAX);
    policy_draft_write(from->document, &draft);
    out->failed |= !buf_ok(&draft);

    for (struct cursor c = {buf_view(&draft)}; cursor_line(&c, &line) == 0; buf_str(out, "\n")) {
        const uint8_t *at = memmem(line.p, line.len, old_key.p, old_key.len);
        if (line.len > 5 && memcmp(line.p, "name:", 5) == 0) {
            buf_printf(out, "name: %s", name);
        } else if (at != NULL) {
            buf_put(out, BYTES(line.p, (size_t)(at - line.p)));
            buf_put(out, new_key);
            buf_put(out, BYTES(at + old_key.len, line.len - (size_t)(at - line.p) - old_key.len));
        } else {
            buf_put(out, line);
        }
    }
    buf_done(&draft);
}

static int copy_policy(struct planning *p, const struct planned_policy *from, const struct note_key *old,
                       const struct note_key *new, struct err *err)
{
    struct buf old_key, new_key, text;
    name_text name;
    const struct path path = choose_name(p, from->document->name, name);

    buf_init(&old_key, 1024);
    buf_init(&new_key, 1024);
    buf_init(&text, DOCUMENT_MAX);
    note_key_text(old, &old_key);
    note_key_text(new, &new_key);

    if (buf_ok(&old_key) && buf_ok(&new_key))
        write_copy(from, name, buf_view(&old_key), buf_view(&new_key), &text);
    buf_done(&old_key);
    buf_done(&new_key);
    return add(p, &path, &text, err);
}

static int copy_policies(struct planning *p, const struct root_owner *owner, struct err *err)
{
    const struct root *before = &plan_current(p, DOCUMENT_ROOT)->root;
    const size_t count = p->policy_count;
    if (before->owners == NULL)
        return 0;

    for (const struct root_owner *o = before->owners; o < before->owners + before->owner_count; o++) {
        if (!str_equal(o->prefix, owner->prefix))
            continue;
        for (size_t i = 0; i < count; i++) {
            const struct note_key *old = policy_owners_find(p->policies[i].document, o->key.public);
            if (old != NULL)
                TRY(copy_policy(p, &p->policies[i], old, &owner->key, err));
        }
    }
    return 0;
}

/* ---- any other owner gets a policy for their workloads, as they were measured when they enrolled */

struct group { /* workloads with the same measurements */
    struct bytes evidence;
    size_t workloads[NAMES_MAX], count; /* indices in the file */
};

struct groups { /* of one owner's workloads */
    struct group at[GROUPS_MAX];
    size_t count;
};

bool plan_is_workload_of(const struct planning *p, const struct file_member *w, const struct file_owner *owner)
{
    if (!plan_has_files(p) && (w->fingerprint == NULL || w->owners_count == 0))
        return false;
    if (revoked_check_device(p->status, bytes_str(w->name), NULL) == ERR_REVOKED)
        return false;
    if (network_file_find_sharer(p->file, owner) != NULL)
        return network_file_is_for_prefix(w, owner);
    return !network_file_has_several_owners(p->file) || network_file_is_for(p->file, w, owner);
}

/* plan_inventory may have skipped the request of an enrolled workload. */
static bool fetch_request(const struct planning *p, const struct file_member *w, struct join_request *q)
{
    if (q->body.len == 0 && plan_fetch(p, JOIN_WORKLOAD, w->name, w->fingerprint, q, &(struct err){0}) != 0)
        join_request_done(q);
    return q->body.len > 0;
}

/* Fails unless the policy can name each of the owner's workloads with its measurements. Leaving one out would make the
 * policy depend on the day, because requests expire. */
static int find_groups(const struct planning *p, const struct file_owner *owner, struct groups *ret, struct err *why)
{
    for (size_t i = 0; i < p->file->workloads_count; i++) {
        if (!plan_is_workload_of(p, &p->file->workloads[i], owner))
            continue;
        if (!fetch_request(p, &p->file->workloads[i], &p->requests[i]))
            return err_set(why, ERR_NOT_FOUND,
                           "the measurements of %s are unknown, because its request has expired or its line has no "
                           "fingerprint. Run `enfilade enroll` there again, and copy the line that it prints",
                           p->file->workloads[i].name);

        const struct bytes evidence = buf_view(&p->requests[i].evidence);
        size_t k = 0;
        while (k < ret->count && (ret->at[k].count == NAMES_MAX || !bytes_equal(ret->at[k].evidence, evidence)))
            k++;
        if (k == GROUPS_MAX)
            return err_set(why, ERR_CONFIG,
                           "its workloads have too many different measurements. " PCR_ROOM_ADVICE
                           ". Begin with fewer workloads");

        ret->at[k].workloads[ret->at[k].count++] = i;
        ret->at[k].evidence = evidence;
        if (k == ret->count)
            ret->count++;
    }

    if (ret->count > 0)
        return 0;
    if (!network_file_has_several_owners(p->file) && network_file_find_sharer(p->file, owner) == NULL)
        return err_set(why, ERR_NOT_FOUND, "the file lists no workload. Enrol one");
    return err_set(why, ERR_NOT_FOUND,
                   "the file has several owners, and does not say which workloads are this one's. Add `for: [%s]` to "
                   "their lines",
                   owner->parsed_prefix[0] != '\0' ? owner->prefix : owner->members[0]);
}

static void write_group(const struct planning *p, const struct group *g, int indent, struct buf *out)
{
    struct bytes line;
    buf_printf(out, "all:\n%*s- device_name: {patterns: [", indent, "");
    for (size_t i = 0; i < g->count; i++)
        buf_printf(out, "%s%s", i > 0 ? ", " : "", p->file->workloads[g->workloads[i]].name);
    buf_str(out, "]}\n");

    char mark = '-';
    for (struct cursor c = {g->evidence}; cursor_line(&c, &line) == 0;) {
        if (line.len == 0 || line.p[0] == '#')
            continue;
        buf_printf(out, "%*s%c %.*s\n", indent, "", mark, PRINTF_BYTES(line));
        mark = ' ';
    }
}

static void write_factors(const struct planning *p, const struct groups *g, struct buf *out)
{
    buf_printf(out, "    factors:\n      %s", g->count > 1 ? "any:\n" : "");
    const bool is_split = g->count > FACTOR_CHILDREN_MAX; /* as pcr_factors_split_list does it */
    const int indent = is_split ? 12 : 8;
    for (size_t i = 0; i < g->count; i++) {
        if (is_split && i % FACTOR_CHILDREN_MAX == 0)
            buf_str(out, "        - any:\n");
        if (g->count > 1)
            buf_printf(out, "%*s- ", indent, "");
        write_group(p, &g->at[i], g->count > 1 ? indent + 4 : indent, out);
    }
}

static void write_policy(const struct planning *p, const struct groups *g, const struct policy_shape *shape,
                         const char *name, const struct note_key *owner, struct buf *out)
{
    buf_printf(out, "enfilade: policy/v1\nnetwork: %s\nname: %s\noperations: [open]\nowners: [", p->file->network,
               name);
    note_key_text(owner, out);
    buf_str(out, "]\nchain_lifetime_s: 86400\nrepair: allowed\n");

    policy_shape_write_head(shape, out);
    for (size_t i = 0; i < shape->stage_count; i++) {
        policy_shape_write_stage(shape, i, out);
        write_factors(p, g, out);
    }
}

static int add_first(struct planning *p, const struct file_owner *wanted, const struct note_key *key, struct err *err)
{
    struct groups groups = {.count = 0};
    struct policy_shape shape;
    struct err why = {0};
    struct buf text;
    name_text name;
    if (find_groups(p, wanted, &groups, &why) != 0) {
        if (!plan_has_files(p) && why.code == ERR_CONFIG)
            return err_set(err, ERR_CONFIG, "owner %s can get no policy: %s", wanted->members[0], why.text);
        if (!plan_has_files(p)) /* plan_enter reports a request that is missing */
            return 0;

        (void)fprintf(stderr,
                      "enfilade: owner %s has no policy yet, and gets none: %s, or write a policy into %s with "
                      "`enfilade policy new`\n",
                      wanted->members[0], why.text, network_file_path(p->options->path, p->file->policies).text);
        return 0;
    }

    const struct path path = choose_name(p, wanted->members[0], name);
    TRY(policy_shape_choose(plan_final_roster(p), NULL, &shape, err));
    policy_shape_warn(&shape, name);

    buf_init(&text, DOCUMENT_MAX);
    write_policy(p, &groups, &shape, name, key, &text);
    return add(p, &path, &text, err);
}

int plan_first_policies(struct planning *p, struct err *err)
{
    /* Only a next root has its owners in the order of the file, so each is looked up by its prefix. */
    const struct root *root = &plan_final_root(p)->root;
    for (const struct file_owner *wanted = p->file->owners;
         wanted != NULL && wanted < p->file->owners + p->file->owners_count; wanted++)
        for (const struct root_owner *o = root->owners; o != NULL && o < root->owners + root->owner_count; o++) {
            if (!str_equal(o->prefix, wanted->parsed_prefix))
                continue;
            if (!has_policy(p, o->key.public))
                TRY(copy_policies(p, o, err));
            if (!has_policy(p, o->key.public))
                TRY(add_first(p, wanted, &o->key, err));
        }
    return 0;
}
