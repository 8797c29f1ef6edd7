/* export: names each holder after the name of its key, and lists whatever is neither revoked nor halted. */
#include "orchestrator/admin/commands/plan/export.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/documents/roster_successors.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/commands/plan/network_file.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"
#include "orchestrator/cli/shell_word.h"
#include "orchestrator/client/join/join_request.h"
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define POLICIES "policies"
#define UNQUOTED "abcdefghijklmnopqrstuvwxyz0123456789./-_" /* characters that are safe in YAML */

struct exporting {
    const struct shelf *shelf;
    const struct document *root, *status;
    struct {
        name_text name;
        const struct note_key *key;
    } holders[NETWORK_FILE_HOLDERS_MAX];
    size_t holder_count, workload_count;
    struct prefix_policies policies;
    struct buf body, workloads; /* `body` follows the holders, which are collected while it is written */
};

/* ---- holders */

static bool is_taken(const struct exporting *e, const char *name)
{
    for (size_t i = 0; i < e->holder_count; i++)
        if (str_equal(e->holders[i].name, name))
            return true;
    return false;
}

static const char *holder_of(struct exporting *e, const struct note_key *key)
{
    char stem[NAME_MAX_LEN - 12];
    for (size_t i = 0; i < e->holder_count; i++)
        if (memcmp(e->holders[i].key->public, key->public, ED25519_PUBLIC_LEN) == 0)
            return e->holders[i].name;

    const char *label = change_key_name(e->root->network, key);
    WORDS_COPY(stem, label);
    for (char *c = stem; *c != '\0'; c++)
        if (isalnum((unsigned char)*c))
            *c = (char)tolower((unsigned char)*c);
        else
            *c = c == stem ? 'x' : '-';

    char *name = e->holders[e->holder_count].name;
    words_copy(name, sizeof(name_text), name_ok(bytes_str(label)) ? label : stem);
    for (unsigned number = 2; is_taken(e, name); number++)
        (void)snprintf(name, sizeof(name_text), "%s-%u", stem, number);
    e->holders[e->holder_count++].key = key;
    return name;
}

static void write_names(struct exporting *e, const struct note_key *keys, size_t count)
{
    const struct root *root = &e->root->root;
    const char *between = "";
    buf_str(&e->body, "[");
    for (size_t i = 0; i < count; i++) {
        if (root->is_founding && change_keys_include(root->role[ROLE_ROOT].keys, 1, keys[i].public))
            continue;
        buf_printf(&e->body, "%s%s", between, holder_of(e, &keys[i]));
        between = ", ";
    }
    buf_str(&e->body, "]");
}

static void write_members(struct exporting *e, const struct root_owner *o, enum team_role role, const char *head)
{
    const struct note_key *members[TEAM_MEMBERS_MAX];
    const size_t count = team_members(&e->root->root, o, role, members);
    for (size_t i = 0; i < count; i++)
        buf_printf(&e->body, "%s%s%s", i == 0 ? head : ", ", holder_of(e, members[i]), i + 1 == count ? "]" : "");
}

static void write_owner(struct exporting *e, const struct root_owner *o)
{
    if (change_team_has_lines(&e->root->root, o->key.public, o->prefix)) {
        write_members(e, o, TEAM_HOLDER, "  - {holders: [");
        write_members(e, o, TEAM_WRITER, ", writers: [");
    } else {
        buf_printf(&e->body, "  - {holder: %s", holder_of(e, &o->key));
    }
    buf_printf(&e->body, "%s%s}\n", o->prefix[0] != '\0' ? ", prefix: " : "", o->prefix);
}

static void write_root(struct exporting *e)
{
    const struct root *root = &e->root->root;
    char fingerprint[JOIN_FINGERPRINT_LEN + 1];
    if (root->is_founding)
        buf_str(&e->body,
                "administrators: [] # Name three holders. Any two sign for each role that has no holders below.\n");
    else
        buf_str(&e->body,
                "removed: [] # `plan` removes only what is listed here, such as workload/web-1 or node/n4.\n");

    buf_str(&e->body, "roles:\n");
    for (enum role role = 0; role < ROLE_COUNT; role++) {
        buf_printf(&e->body, "  %s: {", role_name(role));
        if (!root->is_founding)
            buf_printf(&e->body, "threshold: %u, ", root->role[role].threshold);
        buf_str(&e->body, "holders: ");
        write_names(e, root->role[role].keys, root->role[role].count);
        buf_str(&e->body, "}\n");
    }

    buf_str(&e->body, "auditors: ");
    write_names(e, root->auditors, root->auditor_count);

    buf_str(&e->body, root->owner_count > 0 ? "\nowners:\n" : "\nowners: []\n");
    for (const struct root_owner *o = root->owners; o != NULL && o < root->owners + root->owner_count; o++)
        write_owner(e, o);

    if (root->admits_enrolled_keys)
        buf_str(&e->body, "admit_enrolled_keys: true\n");
    buf_str(&e->body, root->device_ca_count > 0 ? "device_cas:\n" : "device_cas: []\n");
    for (size_t i = 0; i < root->device_ca_count; i++) {
        join_request_fingerprint(BYTES(root->device_cas[i].der, root->device_cas[i].len), fingerprint);
        buf_printf(&e->body, "  - {fingerprint: %s}\n", fingerprint);
    }
}

/* ---- nodes and workloads */

/* The roster keeps the lines for nodes that have left, so the file need not repeat them. */
static void write_succeeds(const struct roster *roster, const char *node, struct buf *out)
{
    size_t count = 0;
    for (const struct roster_node *n = roster->nodes; n < roster->nodes + roster->count; n++)
        if (roster_successors_has(roster, n->name, node))
            buf_printf(out, "%s%s", count++ == 0 ? ", succeeds: [" : ", ", n->name);
    if (count > 0)
        buf_str(out, "]");
}

static int write_nodes(struct exporting *e, const struct document *roster, struct err *err)
{
    char fingerprint[JOIN_FINGERPRINT_LEN + 1];
    if (roster->roster.retention_days > 0)
        buf_printf(&e->body, "retention_days: %" PRIu64 "\n", roster->roster.retention_days);

    buf_str(&e->body, "nodes:\n");
    for (const struct roster_node *n = roster->roster.nodes; n < roster->roster.nodes + roster->roster.count; n++) {
        TRY(join_request_node_fingerprint(n, roster->network, fingerprint, err));

        buf_printf(&e->body, "  - {name: %s, fingerprint: %s", n->name, fingerprint);
        write_succeeds(&roster->roster, n->name, &e->body);
        buf_printf(&e->body, "} # operator %s\n", n->operator_);
    }
    return 0;
}

static const struct document *exported_policy(const struct shelf *s, size_t entry)
{
    const struct document *status = shelf_last_status(s);
    const struct document *policy = change_draft_policy(s, &status->status.documents[entry]);
    char halt[NAME_MAX_LEN + 8];
    (void)snprintf(halt, sizeof(halt), "policy/%s", policy != NULL ? policy->name : "");
    return change_has_halt(status, halt) ? NULL : policy;
}

/* The network does not store the key `for`, so this names the prefixes whose policies admit the workload. */
static void write_for(struct exporting *e, const char *workload)
{
    const struct root *root = &e->root->root;
    bool is_for[ROOT_OWNERS_MAX] = {false};
    size_t count = 0;
    for (size_t i = 0; i < e->policies.count; i++) {
        const struct prefix_policy *p = &e->policies.at[i];
        if (policy_devices_admission(p->document, workload) != DEVICE_ADMITTED)
            continue;
        for (size_t k = 0; k < root->owner_count; k++)
            is_for[k] |= prefix_policies_may_serve(&e->policies, p, &root->owners[k]);
    }

    for (size_t k = 0; k < root->owner_count; k++) {
        const struct root_owner *o = &root->owners[k];
        const struct note_key *holders[TEAM_MEMBERS_MAX];
        if (is_for[k] && team_members(root, o, TEAM_HOLDER, holders) > 0)
            buf_printf(&e->workloads, "%s%s", count++ == 0 ? ", for: [" : ", ",
                       o->prefix[0] != '\0' ? o->prefix : holder_of(e, holders[0]));
    }
    if (count > 0)
        buf_str(&e->workloads, "]");
}

static int add_workload(void *arg, const struct device *d)
{
    struct exporting *e = arg;
    if (revoked_check_device(e->status, bytes_str(d->id), NULL) == ERR_REVOKED)
        return 0;
    e->workload_count++;
    if (e->workload_count > NETWORK_FILE_WORKLOADS_MAX)
        return 0;

    buf_printf(&e->workloads, "  - {name: %s", d->id);
    write_for(e, d->id);
    buf_str(&e->workloads, "}\n");
    return 0;
}

static int write_workloads(struct exporting *e, const struct document *inventory, struct err *err)
{
    TRY(devices_each(inventory, add_workload, e, err));
    if (e->workload_count > NETWORK_FILE_WORKLOADS_MAX) {
        buf_printf(&e->body, "# The %zu workloads are too many for this file; manage them with `enfilade device`.\n",
                   e->workload_count);
        return 0;
    }

    if (e->workload_count > 0)
        buf_str(
            &e->body,
            "# `for` names the prefixes whose policies admit a workload now. Editing it changes no policy.\n"
            "# For that, use `enfilade add --workloads NAME --for PREFIX` or `enfilade remove NAME --for PREFIX`.\n");
    buf_str(&e->body, e->workload_count > 0 ? "workloads:\n" : "workloads: []\n");
    buf_put(&e->body, buf_view(&e->workloads));
    return 0;
}

/* ---- policies */

/* In another directory, relative paths such as those of a fleet's certificates would no longer work. */
static int check_absent(const char *path, const char *directory, struct err *err)
{
    struct description found = {""};
    if (access(path, F_OK) == 0)
        description_add(&found, " ", "%s", shell_word(path).text);
    if (access(directory, F_OK) == 0 && !path_is_empty_directory(directory))
        description_add(&found, " ", "%s", shell_word(directory).text);

    if (found.text[0] == '\0')
        return 0;
    return err_set(err, ERR_USAGE,
                   "the file or its directory of policies exists. Move that away with `mv %s \"$(mktemp -d "
                   "old.XXXX)\"`, or export into "
                   "another directory",
                   found.text);
}

static int save_policy(const struct document *policy, const char *directory, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {.max = DOCUMENT_MAX};
    policy_draft_write(policy, &text);
    if (!buf_ok(&text))
        return err_nomem(err);

    char name[NAME_MAX_LEN + 8];
    (void)snprintf(name, sizeof(name), "%s.yaml", policy->name);
    return file_write(path_in(directory, name).text, buf_view(&text), 0644, err);
}

static int save(const struct shelf *s, const char *path, struct bytes text, struct err *err)
{
    const struct path directory = network_file_path(path, POLICIES);
    TRY(check_absent(path, directory.text, err));

    TRY(file_make_folder(directory.text, 0755, err));
    for (size_t i = 0; i < shelf_last_status(s)->status.document_count; i++)
        if (exported_policy(s, i) != NULL)
            TRY(save_policy(exported_policy(s, i), directory.text, err));

    TRY(file_write(path, text, 0644, err));
    (void)fprintf(stderr, "enfilade: wrote %s and %s\n", path, directory.text);
    return 0;
}

/* ---- the whole file */

static int write_file(struct exporting *e, bool has_directory, struct buf *out, struct err *err)
{
    const struct document *roster = shelf_roster(e->shelf);
    const struct document *inventory = shelf_inventory(e->shelf);
    if (e->root == NULL || e->status == NULL || roster == NULL || inventory == NULL)
        return err_set(err, ERR_DOCUMENTS, "an export needs the network's root, roster, inventory and status");

    /* A plan refuses a `for` that contradicts the policies, so both must assign them to the same prefixes. */
    prefix_policies_open(&e->policies, e->shelf);
    for (struct prefix_policy *p = e->policies.at; p != NULL && p < e->policies.at + e->policies.count; p++)
        p->is_planned = plan_targets_awaits_owner(p->document, e->policies.root, roster);

    /* The body is written first, because that collects the holders, which precede it in the file. */
    write_root(e);
    TRY(write_nodes(e, roster, err));
    TRY(write_workloads(e, inventory, err));

    const bool has_policies = change_guard_has_policies(e->status);

    buf_printf(out, "enfilade: " NETWORK_FILE_TYPE "\nnetwork: %s\nholders:\n", e->root->network);
    for (size_t i = 0; i < e->holder_count; i++) {
        struct note_key key = *e->holders[i].key;
        const bool is_plain = isalnum((unsigned char)key.name[0]) && key.name[strspn(key.name, UNQUOTED)] == '\0';
        if (!is_plain) /* `plan` ignores the name within a key */
            (void)snprintf(key.name, sizeof(key.name), "%s/%s", e->root->network, e->holders[i].name);
        buf_printf(out, "  - {name: %s, key: ", e->holders[i].name);
        note_key_text(&key, out);
        const enum hardware_kind kind = root_hardware_kind(&e->root->root, key.public);
        buf_printf(out, "%s%s}\n", kind != HARDWARE_NONE ? ", hardware: " : "", hardware_kind_name(kind));
    }

    buf_put(out, buf_view(&e->body));
    buf_str(out, has_directory || !has_policies ? "policies: " POLICIES "\n"
                                                : "# `enfilade plan --export FILE` also writes the policies.\n");
    if (!buf_ok(out) || !buf_ok(&e->body) || !buf_ok(&e->workloads))
        return err_nomem(err);
    return 0;
}

static int write_text(const struct shelf *s, bool has_directory, struct buf *ret_text, struct err *err)
{
    struct exporting *e = alloc_zeroed(1, sizeof(*e));
    e->shelf = s;
    e->root = shelf_root(s);
    e->status = shelf_last_status(s);
    buf_init(&e->body, NETWORK_FILE_MAX);
    buf_init(&e->workloads, NETWORK_FILE_MAX);
    buf_init(ret_text, NETWORK_FILE_MAX);

    int rc = write_file(e, has_directory, ret_text, err);
    prefix_policies_done(&e->policies);
    buf_done(&e->workloads);
    buf_done(&e->body);
    free(e);
    return rc;
}

int export_text(const struct shelf *s, struct buf *ret_text, struct err *err)
{
    return write_text(s, true, ret_text, err);
}

int export_network(const struct shelf *s, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    TRY(write_text(s, path != NULL, &text, err));
    if (path != NULL)
        return save(s, path, buf_view(&text), err);

    if (fwrite(text.p, 1, text.len, stdout) != text.len || fflush(stdout) != 0)
        return err_set(err, ERR_IO, "the file could not be printed");
    return 0;
}
