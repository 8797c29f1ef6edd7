/* network_edit: converts the exported file to a tree, and back to a text that the planner reads like any file. */
#include "orchestrator/admin/commands/plan/edit/network_edit.h"
#include "common/base/cleanup.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/export.h"
#include "orchestrator/admin/commands/plan/network_file.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include <stdlib.h>

static void *allocate(size_t size)
{
    return alloc_zeroed(1, size);
}

void network_edit_setup(void)
{
    json_set_alloc_funcs(allocate, free);
}

/* ---- rows and lists */

static const char *key_of(const char *list)
{
    return str_equal(list, "owners") ? "prefix" : "name";
}

/* `key` is NULL for a list of names. Returns the size of the list if it lacks the name. */
static size_t position_in(const json_t *list, const char *key, const char *name)
{
    size_t i = 0;
    for (; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        if (bytes_is(bytes_str(json_string_value(key != NULL ? json_object_get(item, key) : item)), name))
            break;
    }
    return i;
}

json_t *network_edit_list(json_t *object, const char *key)
{
    if (json_object_get(object, key) == NULL)
        (void)json_object_set_new(object, key, json_array());
    return json_object_get(object, key);
}

json_t *network_edit_find(json_t *file, const char *list, const char *name)
{
    const json_t *rows = json_object_get(file, list);
    return json_array_get(rows, position_in(rows, key_of(list), name));
}

json_t *network_edit_row(json_t *file, const char *list, const char *name)
{
    if (network_edit_find(file, list, name) == NULL)
        (void)json_array_append_new(network_edit_list(file, list), json_pack("{ss}", key_of(list), name));
    return network_edit_find(file, list, name);
}

void network_edit_delete(json_t *file, const char *list, const char *name)
{
    json_t *rows = json_object_get(file, list);
    (void)json_array_remove(rows, position_in(rows, key_of(list), name));
}

static json_t *role_of(json_t *file, enum role role)
{
    return json_object_get(json_object_get(file, "roles"), role_name(role));
}

json_t *network_edit_role(json_t *file, enum role role)
{
    return network_edit_list(role_of(file, role), "holders");
}

bool network_edit_has(const json_t *names, const char *name)
{
    return position_in(names, NULL, name) < json_array_size(names);
}

void network_edit_include(json_t *names, const char *name)
{
    if (!network_edit_has(names, name))
        (void)json_array_append_new(names, json_string(name));
}

bool network_edit_exclude(json_t *names, const char *name)
{
    return json_array_remove(names, position_in(names, NULL, name)) == 0;
}

/* ---- holders */

static bool replace_in(json_t *names, const char *name, const char *successor)
{
    const bool was_there = network_edit_exclude(names, name);
    if (was_there && successor != NULL)
        network_edit_include(names, successor);
    return was_there;
}

bool network_edit_replace_holder(json_t *file, const char *name, const char *successor)
{
    bool had_place = replace_in(json_object_get(file, "auditors"), name, successor);
    for (enum role role = 0; role < ROLE_COUNT; role++)
        had_place |= replace_in(network_edit_role(file, role), name, successor);

    const json_t *owners = json_object_get(file, "owners");
    for (size_t i = 0; i < json_array_size(owners); i++) {
        had_place |= replace_in(json_object_get(json_array_get(owners, i), "holders"), name, successor);
        had_place |= replace_in(json_object_get(json_array_get(owners, i), "writers"), name, successor);
    }
    return had_place;
}

struct search {
    const char *network, *name;
    bool is_found;
};

static void search_key(void *search, const struct root_owner *, const struct note_key *key)
{
    struct search *s = search;
    s->is_found |= str_equal(change_key_name(s->network, key), s->name);
}

bool network_edit_has_left(const struct shelf *s, const char *name)
{
    const struct document *status = shelf_last_status(s);
    struct search now = {status->network, name, false}, ever = now;
    plan_root_each_key(&shelf_root(s)->root, search_key, &now);
    for (size_t i = 0; i < shelf_roots_count(s); i++)
        plan_root_each_key(&shelf_roots_at(s, i)->root, search_key, &ever);

    const bool is_listed = roster_find(shelf_roster(s), bytes_str(name)) != NULL;
    if (now.is_found || is_listed)
        return false;
    return ever.is_found || status_revokes(status, REVOKED_NODE, bytes_str(name)) ||
           revoked_check_device(status, bytes_str(name), NULL) == ERR_REVOKED;
}

/* ---- the whole file */

json_t *network_edit_empty(const char *network)
{
    json_t *roles = json_object();
    for (enum role role = 0; role < ROLE_COUNT; role++) {
        json_t *threshold = json_sprintf("%u", role == ROLE_STATUS ? 1 : ADMINISTRATORS_THRESHOLD);
        (void)json_object_set_new(roles, role_name(role), json_pack("{so}", "threshold", threshold));
    }
    return json_pack("{ss ss so s[] ss}", "enfilade", NETWORK_FILE_TYPE, "network", network, "roles", roles,
                     "workloads", "policies", "policies");
}

int network_edit_export(const struct shelf *s, json_t **ret, struct err *err)
{
    if (shelf_root(s)->root.is_founding)
        return err_set(err, ERR_USAGE, "the network has had no first change; make it with `enfilade add`");

    CLEANUP(buf_done) struct buf text = {0};
    TRY(export_text(s, &text, err));
    json_t *file = policy_body_tree(buf_view(&text));
    if (file == NULL)
        return err_nomem(err);

    const json_t *owners = json_object_get(file, "owners"), *workloads = json_object_get(file, "workloads");
    for (size_t i = 0; i < json_array_size(owners); i++) {
        json_t *owner = json_array_get(owners, i);
        (void)json_array_append(network_edit_list(owner, "holders"), json_object_get(owner, "holder"));
        (void)json_object_del(owner, "holder");
        if (json_object_get(owner, "prefix") == NULL)
            (void)json_object_set_new(owner, "prefix", json_string(""));
    }
    for (size_t i = 0; i < json_array_size(workloads); i++)
        (void)json_object_del(json_array_get(workloads, i), "for");

    *ret = file;
    return 0;
}

int network_edit_write(json_t *file, struct buf *ret_text, struct err *err)
{
    buf_init(ret_text, NETWORK_FILE_MAX);
    for (enum role role = 0; role < ROLE_COUNT; role++) {
        const char *threshold = json_string_value(json_object_get(role_of(file, role), "threshold"));
        const size_t count = json_array_size(network_edit_role(file, role));
        if (count < strtoul(threshold, NULL, 10))
            return err_set(err, ERR_USAGE,
                           "the %s role would have %zu keys, but %s must sign; first add another with `enfilade add "
                           "--%s`",
                           role_name(role), count, threshold, role == ROLE_STATUS ? "signers" : "admins");
    }

    policy_body_dump(file, JSON_INDENT(1), ret_text);
    buf_str(ret_text, "\n");
    return buf_ok(ret_text) ? 0 : err_nomem(err);
}
