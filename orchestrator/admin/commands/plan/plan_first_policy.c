/* plan_first_policy: writes a policy for each prefix that has none. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/devices.h"
#include "common/documents/policy_owners.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/pcr_alternatives.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_shape.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/change_waiting.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"
#include <stdio.h>
#include <string.h>

#define GROUPS_MAX (FACTOR_LEAVES_MAX / 2) /* each has names and evidence */
#define NAMES_MAX 64u                      /* the patterns of device_name */

/* With a prefix, a policy that claims another one does not count. */
static bool is_policy_of(const struct document *policy, const uint8_t *owner, const char *prefix)
{
    if (policy_owners_find(policy, owner) == NULL)
        return false;

    const struct policy_prefix claim = policy_prefix_of(policy);
    return prefix == NULL || !claim.is_claimed || str_equal(claim.text, prefix);
}

/* Removed policies count too, so that a removal is not undone at once. */
static bool has_published_policy(const struct planning *p, const uint8_t *owner, const char *prefix)
{
    for (size_t i = 0; i < p->status->status.document_count; i++)
        if (is_policy_of(change_draft_policy(p->live->shelf, &p->status->status.documents[i]), owner, prefix))
            return true;
    return false;
}

static bool has_policy(const struct planning *p, const uint8_t *owner, const char *prefix)
{
    for (size_t i = 0; i < p->policy_count; i++)
        if (is_policy_of(p->policies[i].document, owner, prefix))
            return true;
    return has_published_policy(p, owner, prefix);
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
                       bool keeps_approvers, struct buf *out)
{
    struct bytes line;
    struct buf draft;
    buf_init(&draft, DOCUMENT_MAX);
    policy_draft_write(from->document, &draft);
    out->failed |= !buf_ok(&draft);

    for (struct cursor c = {buf_view(&draft)}; cursor_line(&c, &line) == 0;) {
        if (line.len > 0 && line.p[0] == '#')
            continue;

        const uint8_t *at = memmem(line.p, line.len, old_key.p, old_key.len);
        if (line.len > 5 && memcmp(line.p, "name:", 5) == 0) {
            buf_printf(out, "name: %s", name);
        } else if (at != NULL && !(keeps_approvers && memmem(line.p, line.len, "- key:", 6) != NULL)) {
            buf_put(out, BYTES(line.p, (size_t)(at - line.p)));
            buf_put(out, new_key);
            buf_put(out, BYTES(at + old_key.len, line.len - (size_t)(at - line.p) - old_key.len));
        } else {
            buf_put(out, line);
        }
        buf_str(out, "\n");
    }
    buf_done(&draft);
}

/* The copy claims `prefix`, unless that is NULL. */
static int copy_policy(struct planning *p, const struct planned_policy *from, const struct note_key *old,
                       const struct note_key *new, const char *prefix, struct err *err)
{
    struct buf old_key, new_key, text;
    name_text name;
    const struct path path = choose_name(p, from->document->name, name);

    buf_init(&old_key, 1024);
    buf_init(&new_key, 1024);
    buf_init(&text, DOCUMENT_MAX);
    note_key_text(old, &old_key);
    note_key_text(new, &new_key);

    const bool is_approver =
        policy_approvers_find(from->document, new->public) != NULL; /* who may be listed only once */
    if (buf_ok(&old_key) && buf_ok(&new_key))
        write_copy(from, name, buf_view(&old_key), buf_view(&new_key), is_approver, &text);
    if (prefix != NULL)
        policy_prefix_write(name, prefix, &text);
    buf_done(&old_key);
    buf_done(&new_key);
    return add(p, &path, &text, err);
}

/* A key that has policies already gets only a copy of the prefix's own policy, and from a file none. */
static int copy_policies(struct planning *p, const struct prefix_policies *before, const struct root_owner *owner,
                         struct err *err)
{
    const struct root_owner *former = prefix_policies_find_prefix(before, owner->prefix);
    if (former == NULL || change_keys_include(&former->key, 1, owner->key.public))
        return 0;

    const struct document *own = prefix_policies_own(before, former);
    const bool copies_all = !has_policy(p, owner->key.public, NULL);
    if (!copies_all && plan_has_files(p))
        return 0;

    const size_t count = p->policy_count;
    for (size_t i = 0; i < count; i++) {
        const struct planned_policy *draft = &p->policies[i];
        const bool is_own = own != NULL && str_equal(own->name, draft->document->name);
        const bool is_further = !policy_prefix_of(draft->document).is_claimed;
        const struct note_key *old = policy_owners_find(draft->document, former->key.public);
        if (old != NULL && (is_own || (copies_all && is_further)))
            TRY(copy_policy(p, draft, old, &owner->key, is_own ? owner->prefix : NULL, err));
    }
    return 0;
}

/* ---- any other prefix gets a policy for its workloads, as they were measured when they enrolled */

struct group { /* workloads with the same measurements */
    struct bytes evidence;
    size_t workloads[NAMES_MAX], count; /* indices in the file */
};

struct groups { /* of one prefix's workloads */
    struct group at[GROUPS_MAX];
    size_t count;
};

/* Without files, plan_enter admits the workloads that are enrolled already. */
static bool is_workload_of(const struct planning *p, const struct file_member *w, const struct file_owner *owner)
{
    struct device enrolled;
    if (revoked_check_device(p->status, bytes_str(w->name), NULL) == ERR_REVOKED)
        return false;
    if (!plan_has_files(p))
        return w->fingerprint != NULL && json_object_get(p->options->access->targets, owner->parsed_prefix) != NULL &&
               devices_by_id(plan_current(p, DOCUMENT_INVENTORY), bytes_str(w->name), &enrolled, NULL) != 0;

    if (w->owners_count > 0)
        return network_file_is_for_prefix(w, owner);
    return !network_file_has_several_owners(p->file) && network_file_find_sharer(p->file, owner) == NULL;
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
        if (!is_workload_of(p, &p->file->workloads[i], owner))
            continue;
        if (!fetch_request(p, &p->file->workloads[i], &p->requests[i]))
            return err_set(
                why, ERR_NOT_FOUND,
                "the measurements of %s are unknown, because its request has expired or its line has no "
                "fingerprint. Run `enfilade enroll INVITATION` there again, and copy the line that it prints",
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

    if (ret->count > 0 || !plan_has_files(p))
        return 0;
    if (p->file->owners_count == 1)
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
    if (g->count == 0)
        buf_str(out, "all: [{device_name: {patterns: [" PRECHECK_NOBODY "]}}, "
                     "{device_name: {patterns: [" PRECHECK_NOBODY_ELSE "]}}]\n");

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
                         const char *name, const struct root_owner *owner, struct buf *out)
{
    buf_printf(out, "enfilade: policy/v1\nnetwork: %s\nname: %s\n", p->file->network, name);
    policy_prefix_write(name, owner->prefix, out);
    buf_str(out, "operations: [open]\nowners: [");
    note_key_text(&owner->key, out);
    buf_str(out, "]\nchain_lifetime_s: 86400\nrepair: allowed\n");

    policy_shape_write_head(shape, out);
    for (size_t i = 0; i < shape->stage_count; i++) {
        policy_shape_write_stage(shape, i, out);
        write_factors(p, g, out);
    }
}

/* A key's first policy is named after its holder, and a later one after the prefix: shop/eu/ becomes shop-eu. */
static struct path choose_first_name(const struct planning *p, const struct file_owner *wanted,
                                     const struct root_owner *o, name_text ret)
{
    if (o->prefix[0] == '\0' || !has_policy(p, o->key.public, NULL))
        return choose_name(p, wanted->members[0], ret);

    name_text stem;
    WORDS_COPY_BYTES(stem, BYTES(o->prefix, strlen(o->prefix) - 1));
    for (char *slash = strchr(stem, '/'); slash != NULL; slash = strchr(slash, '/'))
        *slash = '-';
    return choose_name(p, stem, ret);
}

static int add_first(struct planning *p, const struct file_owner *wanted, const struct root_owner *o, struct err *err)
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

        const bool is_first = !has_policy(p, o->key.public, NULL);
        (void)fprintf(stderr,
                      "enfilade: owner %s has no policy yet%s%s, and gets none: %s, or write a policy into %s with "
                      "`enfilade policy new`\n",
                      wanted->members[0], is_first ? "" : " for ", is_first ? "" : o->prefix, why.text,
                      network_file_path(p->options->path, p->file->policies).text);
        return 0;
    }

    /* While a replacement waits, the roster has one node more than the policy can count on. */
    const struct document *later = p->roster_count == 0 ? change_waiting_last_roster(p->options->pending) : NULL;
    const struct path path = choose_first_name(p, wanted, o, name);
    TRY(policy_shape_choose(later != NULL ? later : plan_final_roster(p), NULL, &shape, err));
    policy_shape_warn(&shape, name);

    buf_init(&text, DOCUMENT_MAX);
    write_policy(p, &groups, &shape, name, o, &text);
    return add(p, &path, &text, err);
}

/* A file that adds a prefix for an owner with a policy in force has never needed that owner's signature. And prefixes
 * that share a policy of release 0.7 keep it until somebody asks for another. */
static bool asks_for_policy(const struct planning *p, const struct root_owner *o)
{
    if (plan_has_files(p))
        return !has_published_policy(p, o->key.public, NULL) && !has_policy(p, o->key.public, o->prefix);

    const struct plan_access *access = p->options->access;
    const bool is_target =
        json_object_get(access->targets, o->prefix) != NULL && json_object_size(access->entering) > 0;
    return json_object_get(access->teams, o->prefix) != NULL || (is_target && !has_policy(p, o->key.public, o->prefix));
}

static int plan_prefix(struct planning *p, const struct prefix_policies *before, struct prefix_policies *after,
                       const struct file_owner *wanted, struct err *err)
{
    const struct root_owner *o = prefix_policies_find_prefix(after, wanted->parsed_prefix);
    const struct root_owner *former = prefix_policies_find_prefix(before, wanted->parsed_prefix);
    if (o == NULL)
        return 0;

    /* A command never gives a prefix a policy that its new key happens to have. The author of a file may mean that. */
    const struct document *own = prefix_policies_own(after, o);
    const bool has_new_key = former == NULL || !change_keys_include(&former->key, 1, o->key.public);
    if (prefix_policies_count_claims(after, o) > 0 || (own != NULL && (plan_has_files(p) || !has_new_key)))
        return 0;

    const size_t count = p->policy_count;
    TRY(copy_policies(p, before, o, err));
    if (p->policy_count == count && asks_for_policy(p, o))
        TRY(add_first(p, wanted, o, err));

    for (size_t i = count; i < p->policy_count; i++)
        prefix_policies_add(after, p->policies[i].document, true);
    return 0;
}

int plan_first_policies(struct planning *p, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies before;
    CLEANUP(prefix_policies_done) struct prefix_policies after;
    prefix_policies_open(&before, p->live->shelf);
    plan_targets_open_policies(p, &after);

    for (size_t i = 0; i < p->file->owners_count; i++)
        TRY(plan_prefix(p, &before, &after, &p->file->owners[i], err));
    return 0;
}
