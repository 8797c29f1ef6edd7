/* plan_removals: compares what a plan removes with the file's list `removed`.
 *
 * A file from before a colleague's change lacks their workload, just like a file from which it was deleted on purpose.
 * Only the second one can know its name. */
#include "orchestrator/admin/commands/plan/plan_removals.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include <stdio.h>
#include <string.h>

#define INLINE_MAX 400u /* a longer list does not fit into an error */

/* ---- what stays */

struct member_name { /* such as "shop/frank" */
    char text[SECRET_NAME_MAX + NOTE_NAME_MAX + 1];
};

static struct member_name name_member(const struct planning *p, const char *prefix, const struct note_key *key)
{
    struct member_name name;
    (void)snprintf(name.text, sizeof(name.text), "%s%s", prefix, change_key_name(p->file->network, key));
    return name;
}

struct member_search {
    const struct planning *plan;
    const char *name;
    bool is_found;
};

static void find_member(void *arg, const struct root_owner *owner, const struct note_key *key)
{
    struct member_search *s = arg;
    s->is_found |= str_equal(name_member(s->plan, owner->prefix, key).text, s->name);
}

static bool has_team_member(const struct planning *p, const char *name)
{
    struct member_search search = {p, name, false};
    plan_root_each_member(&plan_final_root(p)->root, find_member, &search);
    return search.is_found;
}

/* `r` is one of the network's things, or an item of `removed`. */
static bool is_kept(const struct planning *p, const struct file_removal *r)
{
    const struct network_file *f = p->file;
    const struct root *root = &plan_final_root(p)->root;
    switch (r->kind) {
    case REMOVAL_WORKLOAD:
        if (!f->has_workloads)
            return !status_revokes(p->status, REVOKED_DEVICE, bytes_str(r->name));
        return network_file_has_workload(f, r->name);
    case REMOVAL_NODE:
        return network_file_has_node(f, r->name);
    case REMOVAL_POLICY:
        return p->policies != NULL ? plan_find_policy(p, r->name) != NULL : !plan_is_halted(p, "policy", r->name);
    case REMOVAL_OWNER:
        return root_find_prefix(root, r->name) != NULL;
    case REMOVAL_MEMBER:
        return has_team_member(p, r->name);
    default:
        return plan_root_find(root, r->key.public) != NULL;
    }
}

static int check_listed_items(const struct planning *p, struct err *err)
{
    struct file_removal r;
    for (size_t i = 0; i < p->file->removed_count; i++) {
        if (!network_file_removal(p->file->removed[i], &r) || !is_kept(p, &r))
            continue;

        const char *reason = "still describes it";
        if (r.kind == REMOVAL_WORKLOAD && !p->file->has_workloads)
            reason = "has no key `workloads`";
        if (r.kind == REMOVAL_POLICY && p->policies == NULL)
            reason = "has no key `policies`";
        return err_set(err, ERR_CONFIG, "%s lists %s under `removed`, but %s; to keep it, delete it from `removed`",
                       p->options->path, p->file->removed[i], reason);
    }
    return 0;
}

/* ---- what goes */

struct missing {
    const struct planning *plan;
    struct buf *items; /* those that `removed` lacks, separated by commas */
};

static bool is_listed(const struct network_file *f, const struct file_removal *wanted)
{
    struct file_removal r;
    for (size_t i = 0; i < f->removed_count; i++) {
        if (!network_file_removal(f->removed[i], &r) || r.kind != wanted->kind)
            continue;
        if (r.kind == REMOVAL_KEY ? memcmp(r.key.public, wanted->key.public, ED25519_PUBLIC_LEN) == 0
                                  : str_equal(r.name, wanted->name))
            return true;
    }
    return false;
}

static void add(struct missing *m, const struct file_removal *r)
{
    if (is_kept(m->plan, r) || is_listed(m->plan->file, r))
        return;

    buf_printf(m->items, "%s%s", m->items->len > 0 ? ", " : "", network_file_removal_word(r->kind));
    if (r->kind == REMOVAL_KEY)
        note_key_text(&r->key, m->items);
    else
        buf_str(m->items, r->name);
}

static void add_name(struct missing *m, enum removal_kind kind, const char *name)
{
    add(m, &(struct file_removal){.kind = kind, .name = name});
}

/* The item for the node covers its status key. */
static bool leaves_with_node(const struct planning *p, const struct note_key *key)
{
    const struct role_keys *role = &plan_current(p, DOCUMENT_ROOT)->root.role[ROLE_STATUS];
    const bool is_status_key = role_keys_include(role, key->public);
    return is_status_key && plan_removes_node(p, change_key_name(p->file->network, key));
}

static void add_key(void *arg, const struct root_owner *, const struct note_key *key)
{
    struct missing *m = arg;
    const bool is_first_place = plan_root_find(&plan_current(m->plan, DOCUMENT_ROOT)->root, key->public) == key;
    if (is_first_place && !leaves_with_node(m->plan, key))
        add(m, &(struct file_removal){.kind = REMOVAL_KEY, .name = key->name, .key = *key});
}

static void add_root(struct missing *m, const struct root *root)
{
    const struct root *next = &plan_final_root(m->plan)->root;
    for (size_t i = 0; i < root->owner_count; i++)
        add_name(m, REMOVAL_OWNER, root->owners[i].prefix);
    plan_root_each_key(root, add_key, m);

    /* This is for a member who leaves a team and keeps another role. A sole owner is replaced without it. */
    for (size_t i = root->team_line_count; i < next->team_line_count; i++) {
        const struct team_line *line = &next->team_lines[i];
        const bool leaves_team = line->role == TEAM_REMOVED && change_team_has_lines(root, line->team, line->prefix);
        if (leaves_team && root_find_prefix(next, line->prefix) != NULL &&
            plan_root_find(next, line->key.public) != NULL)
            add_name(m, REMOVAL_MEMBER, name_member(m->plan, line->prefix, &line->key).text);
    }
}

/* What is revoked or halted already loses nothing more. */
static void add_all(struct missing *m)
{
    const struct planning *p = m->plan;
    const struct root *root = &plan_current(p, DOCUMENT_ROOT)->root;
    const struct roster *roster = &plan_current(p, DOCUMENT_ROSTER)->roster;
    const struct status *status = &p->status->status;

    for (size_t i = 0; i < p->revocation_count; i++)
        add_name(m, REMOVAL_WORKLOAD, p->revocations[i].name);
    for (size_t i = 0; i < roster->count; i++)
        if (!status_revokes(p->status, REVOKED_NODE, bytes_str(roster->nodes[i].name)))
            add_name(m, REMOVAL_NODE, roster->nodes[i].name);
    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++)
        if (plan_drops_policy(p, e) && !plan_is_halted(p, "policy", e->name))
            add_name(m, REMOVAL_POLICY, e->name);
    if (!root->is_founding)
        add_root(m, root);
}

static int refuse(const struct planning *p, struct bytes items, struct err *err)
{
    char text[ERR_TEXT_MAX];
    if (items.len > INLINE_MAX) {
        (void)fprintf(stderr, "removed: [%.*s]\n", PRINTF_BYTES(items));
        items = bytes_str("the items that are printed above");
    }

    (void)snprintf(text, sizeof(text),
                   "%.120s lacks something that the network has. If a colleague has added it, get the newest file, or "
                   "run `enfilade plan --export`. To "
                   "remove it, give --allow-removals, or add to the file's list `removed: [%.*s]`",
                   p->options->path, PRINTF_BYTES(items));

    return plan_refuse_file(p, text, err);
}

int plan_check_removals(const struct planning *p, struct err *err)
{
    TRY(check_listed_items(p, err));
    if (p->options->allows_removals)
        return 0;

    CLEANUP(buf_done) struct buf items = {.max = NETWORK_FILE_MAX};
    add_all(&(struct missing){p, &items});

    if (!buf_ok(&items))
        return err_nomem(err);
    return items.len > 0 ? refuse(p, buf_view(&items), err) : 0;
}
