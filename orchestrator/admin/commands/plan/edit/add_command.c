/* add_command: `enfilade add` adds and replaces people, nodes, workloads and approvers.
 *
 * Only the arguments give somebody a place. A line supplies the key or the fingerprint for a name in the arguments. */
#include "common/base/duration.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/documents/former_nodes.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_waiting.h"
#include "orchestrator/admin/commands/plan/edit/add_input.h"
#include "orchestrator/admin/commands/plan/edit/edit_session.h"
#include "orchestrator/admin/commands/plan/edit/first_change.h"
#include "orchestrator/admin/commands/plan/network_file.h"
#include "orchestrator/admin/join/join_lines.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/cli/dispatch.h"
#include <stdlib.h>
#include <string.h>

/* The options that name something, in the order in which they are applied. */
enum subject { NODES, REPLACE, ADMINS, ONLY_SIGNERS, SIGNERS, AUDITORS, TEAM, WRITERS, WORKLOADS, WEAKER, SUBJECTS };

struct item { /* "name", "name=value", or one name of "value=name,name" */
    enum subject subject;
    const char *name, *value;
};

struct adding {
    struct edit_session edit;
    struct cli_list given[SUBJECTS], targets, approvers, waits, fitted;
    bool is_for_keys;
    struct item *items;
    size_t item_count, counts[SUBJECTS];
    struct arena memory;
    json_t *lines; /* those that no name has needed yet */
    const struct shelf *live;
};

static const struct command_option options[] = {
    [NODES] = OPTION_LIST(struct adding, given[NODES], "nodes", "NODE=OPERATOR,...",
                          "Add these nodes, or update them after a restore or a rotation."),
    [REPLACE] = OPTION_LIST(
        struct adding, given[REPLACE], "replace", "OLD=NEW,...",
        "Give a person's places as an administrator, auditor, owner and writer to another, or a "
        "node's shares to one of --nodes, and remove "
        "OLD. For a new key, also after a loss or theft, give the same name twice. The approvers of policies stay. "
        "To replace one, in all policies or those of --for, write approver/OLD=NEW."),
    [ADMINS] = OPTION_LIST(struct adding, given[ADMINS], "admins", "NAME,...", "Add these administrators."),
    [ONLY_SIGNERS] = OPTION_LIST(struct adding, given[ONLY_SIGNERS], "only-signers", "NAME,...",
                                 "Give the status role to these keys, and take it from all others."),
    [SIGNERS] = OPTION_LIST(struct adding, given[SIGNERS], "signers", "NODE,...",
                            "Add the status keys of these nodes, which then run the signer service."),
    [AUDITORS] = OPTION_LIST(struct adding, given[AUDITORS], "auditors", "NAME,...",
                             "Add these auditors, who can read all documents and logs."),
    [TEAM] = OPTION_LIST(
        struct adding, given[TEAM], "team", "PREFIX=NAME,...",
        "Add owners of the secrets whose names begin with PREFIX. Give a new prefix two, so that it "
        "outlives a lost key. It gets its own policy. The first of them whose key identifies no other "
        "prefix must sign, or else the first. To give an existing prefix its own policy, name a present owner."),
    [WRITERS] = OPTION_LIST(struct adding, given[WRITERS], "writers", "PREFIX=NAME,...",
                            "Add keys that can only put new values under PREFIX."),
    [WORKLOADS] = OPTION_LIST(
        struct adding, given[WORKLOADS], "workloads", "NAME,...",
        "Admit these workloads. A new one has the measurements that it enrolled with. An "
        "enrolled one keeps those that other policies have for it, and NAME=POLICY chooses one. "
        "If it now has a TPM or further PCRs, they replace its weaker entries in all policies of the prefix."),
    [WEAKER] = OPTION_LIST(struct adding, given[WEAKER], "weaker-evidence", "NAME,...",
                           "Admit these workloads even if they have no TPM, or report fewer PCRs than the policy "
                           "checks for the others, or if a pattern admits them without what they have enrolled."),
    OPTION_LIST(struct adding, targets, "for", "PREFIX,...",
                "The secrets that those workloads may open. You need this only if there are several prefixes. Write "
                "policy/NAME for a further policy."),
    OPTION_LIST(struct adding, approvers, "approvers", "PREFIX=NAME[:WORKLOAD],...",
                "Add approvers to the policy of PREFIX, or to policy/NAME. A policy that had none then needs two "
                "approvals for each request. Each person needs a role in the network, and cannot approve the requests "
                "of the WORKLOAD after their name. If the prefix has further policies, name each of them too, with "
                "approvers or as policy/NAME=keep, which leaves it as it is."),
    OPTION_LIST(
        struct adding, waits, "wait-for-approval", "PREFIX=SPAN",
        "How long the requests of PREFIX, or of policy/NAME, wait for approvers, such as 4h. An approval counts "
        "for as long. The limit is one day, and a policy's first approvers otherwise get 15 minutes."),
    OPTION_FLAG(struct adding, is_for_keys, "signing-keys",
                "Make the new prefixes of --team hold signing keys in place of values. Their policy has the stages "
                "that a key in one node's HSM needs."),
    OPTION_LIST(struct adding, fitted, "fit", "PREFIX,...",
                "Give these prefixes the stages that setup would choose for today's nodes, in a new policy with the "
                "same workloads and approvers. Stored versions stay under the old policy."),
    EDIT_SESSION_ROWS(struct adding, edit),
};

/* ---- the arguments */

static bool is_of_team(enum subject subject)
{
    return subject == TEAM || subject == WRITERS;
}

/* Returns NAME for an item approver/NAME of --replace, and otherwise NULL. */
static const char *replaced_approver(const struct item *item)
{
    const bool is_approver = item->subject == REPLACE && bytes_start_with(bytes_str(item->name), EDIT_SESSION_APPROVER);
    return is_approver ? item->name + strlen(EDIT_SESSION_APPROVER) : NULL;
}

/* Returns a sentence that says what is wrong, or NULL. */
static const char *find_fault(const struct item *item)
{
    if (is_of_team(item->subject) && !secret_name_is_prefix(item->value))
        return edit_session_prefix_fault(item->value);
    if (replaced_approver(item) == NULL && !name_ok(bytes_str(item->name)))
        return edit_session_name_fault(item->name);
    if (is_of_team(item->subject))
        return NULL;

    const bool has_pair = item->subject <= REPLACE || (item->subject == WORKLOADS && item->value != NULL);
    if (has_pair)
        return name_ok(bytes_str(item->value)) ? NULL : edit_session_name_fault(item->value);
    return item->value == NULL ? NULL : "It takes no equals sign";
}

static bool is_repeated(const struct adding *a, const struct item *item)
{
    for (size_t i = 0; i < a->item_count; i++) {
        const struct item *other = &a->items[i];
        const bool is_same_name = other->subject == item->subject && str_equal(other->name, item->name);
        if (is_same_name && (!is_of_team(item->subject) || str_equal(other->value, item->value)))
            return true;
    }
    return false;
}

static int add_successor(struct adding *a, const char *approver, const char *successor, struct err *err)
{
    if (json_object_get(a->edit.access.successors, approver) != NULL)
        return err_set(err, ERR_USAGE, "--replace names approver/%s twice", approver);
    if (json_object_set_new(a->edit.access.successors, approver, json_string(successor)) != 0)
        return err_set(err, ERR_USAGE, "--replace: an approver's name is not valid text");

    (void)json_object_set_new(a->edit.names, approver, json_true());
    return 0;
}

static int parse_list(struct adding *a, enum subject subject, const char *text, struct err *err)
{
    char *rest = alloc_text(&a->memory, text);
    const char *prefix = NULL;
    if (is_of_team(subject))
        prefix = strsep(&rest, "=");

    do {
        char *word = strsep(&rest, ",");
        struct item item = {subject, word, prefix};
        if (prefix == NULL) {
            item.name = strsep(&word, "=");
            item.value = word;
        }
        if (find_fault(&item) != NULL)
            return err_set(err, ERR_USAGE, "--%s %.80s: give %s. %s", options[subject].name, text,
                           options[subject].value, find_fault(&item));

        if (is_repeated(a, &item))
            return err_set(err, ERR_USAGE, "--%s names %s twice", options[subject].name, item.name);

        if (replaced_approver(&item) != NULL) {
            TRY(add_successor(a, replaced_approver(&item), item.value, err));
            continue;
        }

        a->items = alloc_resize(a->items, a->item_count + 1, sizeof(item));
        a->items[a->item_count++] = item;
        a->counts[subject]++;
    } while (rest != NULL);
    return 0;
}

/* The rows are sorted by person and workload, whatever their targets are, because two targets can mean one policy. */
static void insert_approver(json_t *rows, const char *target, const char *name, const char *workload)
{
    size_t i = 0;
    for (; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *other = json_string_value(json_array_get(json_object_get(row, "devices"), 0));
        const int order = strcmp(json_string_value(json_object_get(row, "name")), name);
        if (order > 0 || (order == 0 && other != NULL && workload != NULL && strcmp(other, workload) > 0))
            break;
    }
    (void)json_array_insert_new(rows, i,
                                json_pack("{ss ss s[s*]}", "target", target, "name", name, "devices", workload));
}

static bool is_target(const char *word)
{
    return secret_name_is_prefix(word) || plan_target_policy(word) != NULL;
}

static int parse_approvers(struct adding *a, const char *text, struct err *err)
{
    char *rest = alloc_text(&a->memory, text);
    const char *target = strsep(&rest, "=");
    if (!is_target(target))
        return err_set(err, ERR_USAGE,
                       "--approvers %.80s: give PREFIX=NAME[:WORKLOAD],... %s. A policy is written policy/NAME", text,
                       edit_session_prefix_fault(target));

    if (plan_target_policy(target) != NULL && bytes_is(bytes_str(rest), PLAN_KEEP))
        return json_object_set_new(a->edit.access.kept, plan_target_policy(target), json_true()) == 0 ? 0
                                                                                                      : err_nomem(err);

    do {
        char *workload = strsep(&rest, ",");
        const char *name = strsep(&workload, ":");
        if (!name_ok(bytes_str(name)) || (workload != NULL && !name_ok(bytes_str(workload))))
            return err_set(err, ERR_USAGE, "--approvers %.80s: give PREFIX=NAME[:WORKLOAD],... %s", text,
                           edit_session_name_fault(name_ok(bytes_str(name)) ? workload : name));

        insert_approver(a->edit.access.approvers, target, name, workload);
        (void)json_object_set_new(a->edit.names, name, json_true());
    } while (rest != NULL);
    return 0;
}

static int parse_wait(struct adding *a, const char *text, struct err *err)
{
    char *span = alloc_text(&a->memory, text);
    const char *target = strsep(&span, "=");
    if (span != NULL && !is_target(target))
        return err_set(err, ERR_USAGE, "--wait-for-approval %.80s: give PREFIX=SPAN. %s", text,
                       edit_session_prefix_fault(target));

    uint64_t ms = 0;
    if (span == NULL || duration_parse(span, &ms) != 0)
        return err_set(err, ERR_USAGE, "--wait-for-approval %.80s: give PREFIX=SPAN, as in release/=4h", text);
    if (ms == 0 || ms / 1000 > APPROVALS_WITHIN_MAX_S)
        return err_set(err, ERR_USAGE, "--wait-for-approval %.80s: the time must be between 1s and 1d", text);

    json_t *row = json_pack("{ss sI}", "target", target, "within_s", (json_int_t)(ms / 1000));
    return json_array_append_new(a->edit.access.waits, row) == 0 ? 0 : err_nomem(err);
}

static bool edits_approvers(const struct adding *a)
{
    return a->approvers.count > 0 || a->waits.count > 0 || json_object_size(a->edit.access.successors) > 0;
}

static int compare_items(const void *a, const void *b)
{
    return strcmp(((const struct item *)a)->name, ((const struct item *)b)->name);
}

/* Every workload gets every prefix, so options that look like pairs would give away more than was meant. */
static int refuse_pairs(struct err *err)
{
    const char *last = "";
    size_t group_count = 0;
    for (const char *const *name = dispatch_given_options(); *name != NULL; name++) {
        if (!str_equal(*name, "workloads") && !str_equal(*name, "for"))
            continue;
        group_count += !str_equal(*name, last);
        last = *name;
    }

    if (group_count < 4)
        return 0;
    return err_set(err, ERR_USAGE,
                   "--workloads and --for do not form pairs: every workload would get every prefix. Run one command "
                   "for each application, one after the other. If all are meant to open all, write each option once, "
                   "as in --workloads web-2,mail-2 --for shop/,mail/");
}

/* Signers who type the names in another order get the same change. Only a team's order has a meaning. */
static int parse_arguments(struct adding *a, struct err *err)
{
    for (enum subject subject = 0; subject < SUBJECTS; subject++) {
        const size_t first = a->item_count;
        for (size_t i = 0; i < a->given[subject].count; i++)
            TRY(parse_list(a, subject, a->given[subject].at[i], err));
        if (a->item_count > first && subject != TEAM)
            qsort(&a->items[first], a->item_count - first, sizeof(*a->items), compare_items);
    }

    for (size_t i = 0; i < a->approvers.count; i++)
        TRY(parse_approvers(a, a->approvers.at[i], err));
    for (size_t i = 0; i < a->waits.count; i++)
        TRY(parse_wait(a, a->waits.at[i], err));

    TRY(refuse_pairs(err));
    TRY(edit_session_parse_prefixes("for", &a->targets, true, a->edit.access.targets, err));
    TRY(edit_session_parse_prefixes("fit", &a->fitted, false, a->edit.access.fitted, err));
    (void)json_object_update(a->edit.names, a->edit.access.fitted);

    if (json_object_size(a->edit.access.kept) > 0 && json_array_size(a->edit.access.approvers) == 0)
        return err_set(err, ERR_USAGE, "--approvers policy/NAME=" PLAN_KEEP " needs --approvers PREFIX=NAME,... too");

    a->edit.access.is_for_keys = a->is_for_keys;
    if (a->is_for_keys && a->counts[TEAM] == 0)
        return err_set(err, ERR_USAGE, "--signing-keys needs --team with a new prefix");
    if (a->item_count == 0 && a->targets.count == 0 && a->fitted.count == 0 && !edits_approvers(a))
        return err_set(err, ERR_USAGE, "name what to add, as in --workloads web-2; see `enfilade add --help`");
    if (a->targets.count > 0 && a->counts[WORKLOADS] == 0 && json_object_size(a->edit.access.successors) == 0)
        return err_set(err, ERR_USAGE, "--for needs --workloads, or --replace approver/OLD=NEW");
    return 0;
}

/* ---- the lines */

/* Copies this name's line into its row of the file. */
static int use_line(struct adding *a, const char *list, const char *field, const char *name, struct err *err)
{
    json_t *value = join_lines_take(a->lines, field, name);
    const bool is_status_key = str_equal(field, "key") && json_object_get(a->edit.operators, name) != NULL;
    if (value == NULL)
        return err_set(err, ERR_USAGE,
                       "no line has the %s of %s; get it from its own sender, and give it on standard input%s", field,
                       name, is_status_key ? ". A node prints that line if `enfilade node join` has --status-key" : "");
    (void)json_object_set_new(network_edit_row(a->edit.file, list, name), field, value);
    return 0;
}

static bool is_same_key(const json_t *a, const json_t *b)
{
    struct note_key x, y;
    return note_key_parse(json_string_value(a), &x, NULL) == 0 && note_key_parse(json_string_value(b), &y, NULL) == 0 &&
           change_keys_include(&x, 1, y.public);
}

/* Copies the mark of this name's line into its row. Returns true if the row had another one, or none. */
static bool use_mark(struct adding *a, const char *name)
{
    json_t *holder = network_edit_find(a->edit.file, "holders", name);
    json_auto_t *mark = join_lines_take(a->lines, "hardware", name);
    if (mark == NULL || json_equal(mark, json_object_get(holder, "hardware")))
        return false;

    (void)json_object_set(holder, "hardware", mark);
    return true;
}

/* A known holder needs no line, so an inserted one must not replace the key. */
static int add_holder(struct adding *a, const char *name, struct err *err)
{
    const json_t *known = json_object_get(network_edit_find(a->edit.file, "holders", name), "key");
    if (known == NULL)
        TRY(use_line(a, "holders", "key", name, err));

    json_auto_t *line = join_lines_take(a->lines, "key", name);
    if (line != NULL && !is_same_key(line, known))
        return err_set(err, ERR_USAGE, "the network knows %s with another key; to replace it, give --replace %s=%s",
                       name, name, name);

    (void)use_mark(a, name);
    return 0;
}

/* ---- editing the network */

static int replace_key(struct adding *a, const char *name, struct err *err)
{
    json_t *holder = network_edit_find(a->edit.file, "holders", name);
    json_auto_t *old = json_incref(json_object_get(holder, "key"));
    TRY(use_line(a, "holders", "key", name, err));

    const bool is_in_force = is_same_key(old, json_object_get(holder, "key"));
    if (!is_in_force)
        (void)json_object_del(holder, "hardware");
    if (!use_mark(a, name) && is_in_force)
        return err_set(
            err, ERR_USAGE,
            "the line of %s has the key that is in force. Either it is the old line, or the key was replaced already",
            name);
    return 0;
}

static void hand_over(struct adding *a, const char *old, const char *successor)
{
    json_t *file = a->edit.file;
    network_edit_delete(file, "nodes", old);
    if (former_nodes_find_hsm(&shelf_roster(a->live)->roster, old) != NULL)
        network_edit_include(network_edit_list(network_edit_row(file, "nodes", successor), "succeeds"), old);
}

static int replace_node(struct adding *a, const char *old, const char *successor, struct err *err)
{
    if (json_object_get(a->edit.operators, successor) == NULL || json_object_get(a->edit.operators, old) != NULL)
        return err_set(err, ERR_USAGE, "--replace %s=%s: --nodes must name the new node, and not the old one", old,
                       successor);

    /* Either node of a replacement that waits for its repair stands for both. */
    const struct roster *roster = &shelf_roster(a->live)->roster;
    for (const struct roster_node *n = roster->nodes; n < roster->nodes + roster->count; n++) {
        const char *given_up = change_waiting_successor(&a->edit.session.pending, n->name);
        if (given_up == NULL || str_equal(given_up, successor))
            continue;
        if (str_equal(old, n->name) || str_equal(old, given_up)) {
            hand_over(a, n->name, successor);
            hand_over(a, given_up, successor);
        }
    }

    hand_over(a, old, successor);
    return 0;
}

static int replace(struct adding *a, const char *old, const char *successor, struct err *err)
{
    json_t *file = a->edit.file;
    const bool is_holder = network_edit_find(file, "holders", old) != NULL;
    if (is_holder && str_equal(old, successor))
        return replace_key(a, old, err);
    if (network_edit_find(file, "nodes", old) != NULL || roster_find(shelf_roster(a->live), bytes_str(old)) != NULL)
        return replace_node(a, old, successor, err);
    if (is_holder) {
        (void)network_edit_replace_holder(file, old, successor);
        return add_holder(a, successor, err);
    }

    if (network_edit_has_left(a->live, old))
        return err_set(err, ERR_NOT_FOUND,
                       "--replace: %s has left already. If %s has not taken over yet, name it with --admins, --team or "
                       "--nodes. For an approver, write approver/%s=%s",
                       old, successor, old, successor);
    return err_set(err, ERR_NOT_FOUND,
                   "--replace: the network has no person or node %s. For an approver, write approver/%s=%s", old, old,
                   successor);
}

/* `source` is the policy whose PCR values an enrolled workload keeps, or NULL. */
static int add_workload(struct adding *a, const char *name, const char *source, struct err *err)
{
    if (revoked_check_device(shelf_last_status(a->live), bytes_str(name), NULL) == ERR_REVOKED)
        return err_set(err, ERR_USAGE,
                       "workload %s is revoked; enrol under a new name, or free this one and its TPM with `enfilade "
                       "plan --drop-revoked %s`",
                       name, name);
    if (json_object_get(a->edit.file, "workloads") == NULL)
        return err_set(err, ERR_FULL, "the network has too many workloads for this command; use `enfilade device`");

    (void)json_object_set_new(a->edit.access.entering, name, json_string(source != NULL ? source : ""));
    const bool is_enrolled = network_edit_find(a->edit.file, "workloads", name) != NULL;
    if (is_enrolled && join_lines_find(a->lines, "fingerprint", name) == NULL)
        return 0;
    return use_line(a, "workloads", "fingerprint", name, err);
}

static int allow_weaker(struct adding *a, const char *name, struct err *err)
{
    if (json_object_get(a->edit.access.entering, name) == NULL)
        return err_set(err, ERR_USAGE, "--weaker-evidence names %s, which --workloads does not", name);
    (void)json_object_set_new(a->edit.access.weaker, name, json_true());
    return 0;
}

static int check_prefix(const struct adding *a, const char *prefix, struct err *err)
{
    if (network_edit_find(a->edit.file, "owners", prefix) == NULL)
        return err_set(err, ERR_NOT_FOUND, "nobody owns the prefix %s; name its owners with --team", prefix);
    return 0;
}

/* A node that gets a status key also prints its own line again. */
static int skip_line_of_node(struct adding *a, const char *name, struct err *err)
{
    const json_t *known = json_object_get(network_edit_find(a->edit.file, "nodes", name), "fingerprint");
    json_auto_t *line = join_lines_take(a->lines, "fingerprint", name);
    if (line != NULL && !json_equal(line, known))
        return err_set(err, ERR_USAGE, "the network has no node %s with that fingerprint; name it under --nodes too",
                       name);
    return 0;
}

/* The plan would leave such a key out, because a network file may go on naming it. */
static int check_node_has_not_left(const struct adding *a, const char *name, struct err *err)
{
    const bool is_in_use = network_edit_find(a->edit.file, "nodes", name) != NULL ||
                           network_edit_find(a->edit.file, "holders", name) != NULL;
    if (is_in_use || !status_revokes(shelf_last_status(a->live), REVOKED_NODE, bytes_str(name)))
        return 0;
    return err_set(err, ERR_USAGE, "node %s was removed, so its status key may not return; name another node", name);
}

static int add_person(struct adding *a, const struct item *item, struct err *err)
{
    json_t *file = a->edit.file;
    const bool is_signer = item->subject == SIGNERS || item->subject == ONLY_SIGNERS;
    if (is_signer)
        TRY(check_node_has_not_left(a, item->name, err));

    for (enum role role = 0; role < ROLE_COUNT; role++)
        if (role == ROLE_STATUS ? is_signer : item->subject == ADMINS)
            network_edit_include(network_edit_role(file, role), item->name);
    if (is_signer)
        TRY(skip_line_of_node(a, item->name, err));
    if (item->subject == AUDITORS)
        network_edit_include(network_edit_list(file, "auditors"), item->name);

    if (item->subject == WRITERS)
        TRY(check_prefix(a, item->value, err));
    if (is_of_team(item->subject)) {
        json_t *team = network_edit_row(file, "owners", item->value);
        if (item->subject == TEAM)
            (void)network_edit_exclude(json_object_get(team, "writers"), item->name);
        network_edit_include(network_edit_list(team, item->subject == TEAM ? "holders" : "writers"), item->name);
    }
    return add_holder(a, item->name, err);
}

static int apply(struct adding *a, const struct item *item, struct err *err)
{
    (void)json_object_set_new(a->edit.names, item->name, json_boolean(item->subject >= WORKLOADS));
    switch (item->subject) {
    case NODES:
        (void)json_object_set_new(a->edit.operators, item->name, json_string(item->value));
        return use_line(a, "nodes", "fingerprint", item->name, err);
    case REPLACE:
        return replace(a, item->name, item->value, err);
    case WORKLOADS:
        return add_workload(a, item->name, item->value, err);
    case WEAKER:
        return allow_weaker(a, item->name, err);
    default:
        return add_person(a, item, err);
    }
}

static void remove_signers(struct adding *a)
{
    json_t *signers = network_edit_role(a->edit.file, ROLE_STATUS);
    for (size_t i = 0; i < json_array_size(signers); i++)
        (void)json_object_set_new(a->edit.names, json_string_value(json_array_get(signers, i)), json_false());
    (void)json_array_clear(signers);
}

static int choose_only_prefix(struct adding *a, struct err *err)
{
    const json_t *owners = json_object_get(a->edit.file, "owners");
    if (json_array_size(owners) != 1)
        return err_set(err, ERR_USAGE, "say whose secrets the workloads may open, with %s",
                       json_array_size(owners) == 0 ? "--team PREFIX=NAME,NAME" : "--for PREFIX");
    const char *prefix = json_string_value(json_object_get(json_array_get(owners, 0), "prefix"));
    (void)json_object_set_new(a->edit.access.targets, prefix, json_true());
    return 0;
}

/* A signer's host prints its status key beside each new fingerprint. Any other key stays among the lines. */
static void skip_keys_in_force(struct adding *a)
{
    const json_t *holders = json_object_get(a->edit.file, "holders");
    for (size_t i = 0; i < json_array_size(holders); i++) {
        const json_t *holder = json_array_get(holders, i);
        const char *name = json_string_value(json_object_get(holder, "name"));
        const json_t *line = join_lines_find(a->lines, "key", name);
        if (line == NULL || !is_same_key(line, json_object_get(holder, "key")))
            continue;

        json_decref(join_lines_take(a->lines, "key", name));
        json_decref(join_lines_take(a->lines, "hardware", name));
    }
}

/* A prefix gets its own policy if it is new, or if --team names only its present owners. */
static void find_teams_for_policies(struct adding *a)
{
    json_t *teams = a->edit.access.teams;
    for (size_t i = 0; i < a->item_count; i++)
        if (a->items[i].subject == TEAM && !a->edit.is_only_checked)
            (void)json_object_set_new(teams, a->items[i].value, json_true());

    for (size_t i = 0; i < a->item_count; i++) {
        const struct item *item = &a->items[i];
        if (item->subject != TEAM)
            continue;

        const json_t *team = network_edit_find(a->edit.file, "owners", item->value);
        a->edit.adds_prefix |= team == NULL && a->counts[REPLACE] == 0;
        if (team != NULL && !network_edit_has(json_object_get(team, "holders"), item->name))
            (void)json_object_del(teams, item->value);
    }
    (void)json_object_update(a->edit.names, teams);
}

/* A mistyped workload would let a person approve their own requests. */
static int check_approvers(const struct adding *a, struct err *err)
{
    const json_t *rows = a->edit.access.approvers;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *name = json_string_value(json_object_get(json_array_get(rows, i), "name"));
        const char *own = json_string_value(json_array_get(json_object_get(json_array_get(rows, i), "devices"), 0));
        if (network_edit_find(a->edit.file, "holders", name) == NULL)
            return err_set(err, ERR_NOT_FOUND, "--approvers: " APPROVER_UNKNOWN, name);
        if (own != NULL && network_edit_find(a->edit.file, "workloads", own) == NULL)
            return err_set(err, ERR_NOT_FOUND,
                           "--approvers: the network has no workload %s. If it is new, name it under --workloads too",
                           own);
    }
    return 0;
}

static int edit(struct adding *a, struct err *err)
{
    find_teams_for_policies(a);
    if (a->is_for_keys && json_object_size(a->edit.access.teams) == 0 && !a->edit.is_only_checked)
        return err_set(err, ERR_USAGE, "--signing-keys is for a new prefix; leave it out to add an owner");
    if (a->counts[ONLY_SIGNERS] > 0)
        remove_signers(a);
    for (size_t i = 0; i < a->item_count; i++)
        TRY(apply(a, &a->items[i], err));
    if (a->counts[WORKLOADS] > 0 && a->targets.count == 0)
        TRY(choose_only_prefix(a, err));
    TRY(edit_session_check_targets(&a->edit, err));
    TRY(check_approvers(a, err));

    /* A thief of the status key decides which policies the status names, so his removal must not depend on them. */
    const bool may_replace_owner = a->counts[REPLACE] > 0 && a->counts[ONLY_SIGNERS] == 0;
    const bool edits_policies = a->counts[WORKLOADS] > 0 || json_object_size(a->edit.access.teams) > 0 ||
                                edits_approvers(a) || a->fitted.count > 0;
    if (!edits_policies && !may_replace_owner)
        (void)json_object_del(a->edit.file, "policies");

    skip_keys_in_force(a);
    if (json_object_size(a->lines) == 0)
        return 0;
    return err_set(err, ERR_USAGE,
                   "a line has the %s, which no argument names. If you expect it, name it, and a node's key under "
                   "--signers. Otherwise find out who sent it",
                   json_object_iter_key(json_object_iter(a->lines)));
}

/* The arguments decide whether the whole network is compared. If the documents did, the founder could avoid that by
 * making a change of his own first. */
static int choose_start(struct adding *a, struct err *err)
{
    const struct document *root = shelf_root(a->live);
    const bool is_whole = a->counts[ADMINS] >= ADMINISTRATORS_MIN && a->counts[NODES] > 0;
    if (root->root.is_founding && !is_whole)
        return err_set(
            err, ERR_USAGE,
            "the first change needs --nodes, --signers and at least three --admins, so that any two can "
            "replace a lost key. One person can try a network with `enfilade-trial` (manual: guides/alone.md)");
    if (!root->root.is_founding && (!is_whole || mutant("WHOLE_NETWORK")))
        return network_edit_export(a->live, &a->edit.file, err);

    a->edit.file = network_edit_empty(root->network);
    a->edit.is_only_checked = !root->root.is_founding;
    return 0;
}

static int add(struct adding *a, struct err *err)
{
    TRY(parse_arguments(a, err));
    TRY(add_input_read(a->lines, a->item_count > 0, err));
    TRY(edit_session_open(&a->edit, err));
    a->live = a->edit.session.loader.shelf;

    TRY(choose_start(a, err));
    TRY(edit(a, err));
    if (shelf_root(a->live)->root.is_founding)
        TRY(first_change_check_base(a->live, a->edit.file, err));
    return edit_session_run(&a->edit, err);
}

static int run(void *arguments, struct operands, struct err *err)
{
    struct adding *a = arguments;
    edit_session_init(&a->edit);
    a->edit.operators = json_object();
    a->edit.access.waits = json_array();
    a->lines = json_object();

    const int rc = add(a, err);
    json_decref(a->edit.access.waits);
    json_decref(a->lines);
    free(a->items);
    arena_done(&a->memory);
    return edit_session_finish(&a->edit, rc);
}

const struct command command_add = {
    COMMAND_OPTIONS(struct adding, options),
    .description =
        "`connect`, `node join`, `network found` and `enroll` each print a line with a key or a fingerprint. Give the "
        "lines for the names in your arguments on standard input, and take each line from its own sender. Any other "
        "line is an error, unless it has a key that is in force. People and workloads that the network knows need no "
        "line. The command reads its input to the end, so in a script, give </dev/null where there are no lines."
        "\n\n" EDIT_SESSION_HELP "\n\n"
        "The first change is proposed on the host that founded the network. Its arguments name the whole network, "
        "including that host.",
    .notes = USER_KEY_HELP,
    .example = "enfilade add --workloads web-2 --for shop/\n"
               "enfilade add --team pay/=ivan,judy --writers pay/=ci --workloads web-2 --for pay/\n"
               "enfilade add --approvers pay/=ivan:laptop-ivan,judy,carol --wait-for-approval pay/=4h\n"
               "enfilade add --team release/=ivan,judy --signing-keys --workloads build-1 --for release/\n"
               "enfilade add --fit shop/\n"
               "enfilade add --replace bob=dave,n2=n5 --nodes n5=dave --signers n5\n"
               "enfilade add --replace approver/bob=dave --for pay/",
    .exit_codes = EDIT_SESSION_EXIT_CODES,
    .locks_memory = true,
    .run = run,
};
