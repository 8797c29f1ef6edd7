/* remove_command: `enfilade remove` removes people, nodes, workloads, teams, policies and approvers, or takes a prefix
 * from workloads. */
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/revoked.h"
#include "common/evidence/machine_name.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/plan/edit/edit_session.h"
#include "orchestrator/admin/key/user_key.h"
#include <stdlib.h>
#include <string.h>

struct removing {
    struct edit_session edit;
    struct cli_list targets;
};

static void note_name(struct edit_session *e, const char *name)
{
    (void)json_object_set_new(e->names, name, json_false());
}

/* ---- Each of these returns false if the network has no such name. */

static bool remove_row(struct edit_session *e, const char *list, const char *name)
{
    const bool is_there = network_edit_find(e->file, list, name) != NULL;
    network_edit_delete(e->file, list, name);
    return is_there;
}

static bool remove_node(struct edit_session *e, const char *name)
{
    return remove_row(e, "nodes", name);
}

static bool remove_workload(struct edit_session *e, const char *name)
{
    return remove_row(e, "workloads", name);
}

/* A node's status key has the node's name, but is no person. */
static bool remove_person(struct edit_session *e, const char *name)
{
    const bool is_node = roster_find(shelf_roster(e->session.loader.shelf), bytes_str(name)) != NULL;
    const bool is_signer = network_edit_exclude(network_edit_role(e->file, ROLE_STATUS), name);
    return network_edit_replace_holder(e->file, name, NULL) || (is_signer && !is_node);
}

static bool remove_signer(struct edit_session *e, const char *name)
{
    return network_edit_exclude(network_edit_role(e->file, ROLE_STATUS), name);
}

static bool remove_member(struct edit_session *e, const char *prefix_and_name)
{
    const char *slash = strrchr(prefix_and_name, '/'), *name = slash != NULL ? slash + 1 : prefix_and_name;
    char prefix[SECRET_NAME_MAX + 1];
    WORDS_COPY_BYTES(prefix, BYTES(prefix_and_name, (size_t)(name - prefix_and_name)));
    note_name(e, name);

    const json_t *team = network_edit_find(e->file, "owners", prefix);
    return network_edit_exclude(json_object_get(team, "holders"), name) ||
           network_edit_exclude(json_object_get(team, "writers"), name);
}

static bool remove_team(struct edit_session *e, const char *prefix)
{
    const json_t *holders = json_object_get(network_edit_find(e->file, "owners", prefix), "holders");
    for (size_t i = 0; i < json_array_size(holders); i++)
        note_name(e, json_string_value(json_array_get(holders, i)));
    return remove_row(e, "owners", prefix);
}

static bool remove_policy(struct edit_session *e, const char *name)
{
    const struct document *status = shelf_last_status(e->session.loader.shelf);
    (void)json_array_append_new(network_edit_list(e->file, "removed"), json_sprintf("policy/%s", name));
    return status_find_entry(&status->status, DOCUMENT_POLICY, bytes_str(name)) != NULL ||
           revoked_is_removed_policy(status, bytes_str(name));
}

static const struct {
    const char *word;
    bool (*remove)(struct edit_session *e, const char *name);
    bool is_optional; /* a name without a word may be of this kind */
} kinds[] = {{"person/", remove_person, true},  {"node/", remove_node, true},      {"workload/", remove_workload, true},
             {"signer/", remove_signer, false}, {"member/", remove_member, false}, {"team/", remove_team, false},
             {"policy/", remove_policy, false}};

/* ---- the command */

static int remove_one(struct edit_session *e, const char *operand, struct err *err)
{
    const char *slash = strchr(operand, '/'), *name = slash != NULL ? slash + 1 : operand;
    size_t count = 0;
    note_name(e, name);
    for (size_t i = 0; i < COUNT_OF(kinds); i++)
        if (slash != NULL ? bytes_start_with(bytes_str(operand), kinds[i].word) : kinds[i].is_optional)
            count += kinds[i].remove(e, name);

    if (count > 1)
        return err_set(err, ERR_USAGE, "%s has several meanings; write person/%s, node/%s or workload/%s", name, name,
                       name, name);
    if (count == 1 || network_edit_has_left(e->session.loader.shelf, name))
        return 0;

    if (machine_name_is_valid(name))
        return err_set(err, ERR_NOT_FOUND,
                       "no document lists a fleet's machines. To shut one out, run `enfilade revoke %s`", name);
    return err_set(err, ERR_NOT_FOUND,
                   "the network has no '%.100s', or it was removed already; `enfilade plan --export` lists the "
                   "names, and `enfilade remove --help` their forms. Write approver/NAME for an approver. To "
                   "remove another key that only a policy lists, edit that policy",
                   operand);
}

static void remove_empty_teams(json_t *owners)
{
    for (size_t i = json_array_size(owners); i > 0; i--)
        if (json_array_size(json_object_get(json_array_get(owners, i - 1), "holders")) == 0)
            (void)json_array_remove(owners, i - 1);
}

static bool take_approver(struct edit_session *e, const char *operand)
{
    if (!bytes_start_with(bytes_str(operand), EDIT_SESSION_APPROVER))
        return false;

    const char *name = operand + strlen(EDIT_SESSION_APPROVER);
    (void)json_object_set_new(e->names, name, json_true());
    return json_object_set_new(e->access.successors, name, json_null()) == 0;
}

static int compare_words(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* A workload need not be enrolled any more, because a removal leaves its name in the policies. */
static int take_access(struct edit_session *e, struct operands operands, struct err *err)
{
    static const char word[] = "workload/";
    TRY(edit_session_check_targets(e, err));

    const char **names = alloc_zeroed(operands.count, sizeof(*names));
    size_t count = 0;
    for (size_t i = 0; i < operands.count; i++)
        if (!take_approver(e, operands.at[i]))
            names[count++] = operands.at[i] + (str_starts_with(operands.at[i], word) ? strlen(word) : 0);
    qsort(names, count, sizeof(*names), compare_words);

    int rc = 0;
    for (size_t i = 0; i < count; i++)
        if (json_object_set_new(e->access.leaving, names[i], json_true()) != 0)
            rc = err_set(err, ERR_NOT_FOUND, "with --for, name only workloads and approver/NAME");
    free(names);
    TRY(rc);

    (void)json_object_update(e->names, e->access.leaving);
    return edit_session_run(e, err);
}

static int remove_all(struct removing *r, struct operands operands, struct err *err)
{
    struct edit_session *e = &r->edit;
    TRY(edit_session_parse_prefixes("for", &r->targets, true, e->access.targets, err));
    TRY(edit_session_open(e, err));
    TRY(network_edit_export(e->session.loader.shelf, &e->file, err));
    if (r->targets.count > 0)
        return take_access(e, operands, err);

    for (size_t i = 0; i < operands.count; i++)
        if (!take_approver(e, operands.at[i]))
            TRY(remove_one(e, operands.at[i], err));
    remove_empty_teams(json_object_get(e->file, "owners"));
    if (json_array_size(json_object_get(e->file, "removed")) == 0 && json_object_size(e->access.successors) == 0)
        (void)json_object_del(e->file, "policies");
    return edit_session_run(e, err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct removing *r = arguments;
    edit_session_init(&r->edit);
    r->edit.needs_owners = true;
    return edit_session_finish(&r->edit, remove_all(r, operands, err));
}

static const struct command_option options[] = {
    OPTION_LIST(struct removing, targets, "for", "PREFIX,...",
                "Take only these secrets from the named workloads, which stay enrolled, or remove approvers only "
                "there. A prefix stands for all its policies, and policy/NAME for one."),
    EDIT_SESSION_ROWS(struct removing, edit),
};

const struct command command_remove = {
    .operands = "NAME...",
    .operands_min = 1,
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct removing, options),
    .description =
        "NAME is a person, a node or a workload. If it has several meanings, write person/NAME, node/NAME or "
        "workload/NAME. A person loses all roles, and a node its status key. Removed nodes and workloads are revoked. "
        "You can also remove one member of a team (member/shop/frank), a whole team (team/shop/), a status key "
        "(signer/n2), a policy (policy/NAME), or an approver from the policies (approver/bob). Removing a person "
        "revokes their key if a policy lists it. Removing an approver never lowers the number of approvals. While a "
        "replacement waits for its repair, removing the new node ends it, and keeps the old one.\n\n" EDIT_SESSION_HELP,
    .notes = USER_KEY_HELP,
    .example = "enfilade remove frank\n"
               "enfilade remove web-2 web-3\n"
               "enfilade remove web-1 --for pay/\n"
               "enfilade remove approver/frank --for glass/",
    .exit_codes = EDIT_SESSION_EXIT_CODES,
    .locks_memory = true,
    .run = run,
};
