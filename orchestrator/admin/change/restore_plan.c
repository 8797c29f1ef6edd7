/* restore_plan: writes the next root, roster, inventory and status from the newest ones in the backups. */
#include "orchestrator/admin/change/restore_plan.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/file.h"
#include "common/base/minmax.h"
#include "common/base/word_list.h"
#include "common/documents/former_nodes.h"
#include "common/documents/lifetime.h"
#include "common/documents/parts_files.h"
#include "common/documents/restore_floor.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/write.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/network_precheck.h"
#include "orchestrator/admin/change/backup_check.h"
#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/restore_merge.h"
#include "orchestrator/admin/join/roster_entry.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include "orchestrator/admin/publish/renew.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define FIRST_HOUR_MS UINT64_C(1767225600000) /* 2026-01-01 */

/* A backup whose status says less is of release 0.4 or earlier, and no workload was dropped before it. */
#define WRITTEN_DROPS 5u

struct planning {
    const struct restore_plan_options *options;
    struct restore_merged merged;
    struct loader documents; /* the same, as files */
    uint64_t now_ms, floor;
    struct change_draft draft;
    struct status_entry named[CHANGE_RESTORE_STATUS]; /* the documents in the draft */
    size_t named_count;
    struct renew_changes status;
    struct arena memory;
};

static const struct document *newest(const struct planning *p, enum document_type type)
{
    return shelf_find(p->documents.shelf, type, BYTES_NONE);
}

uint64_t restore_plan_floor_at(uint64_t time_ms)
{
    return time_ms > FIRST_HOUR_MS ? (time_ms - FIRST_HOUR_MS) / HOUR_MS * RESTORE_FLOOR_STEP : 0;
}

static uint64_t choose_floor(const struct planning *p)
{
    uint64_t floor = restore_plan_floor_at(p->now_ms);
    for (enum document_type type = DOCUMENT_ROOT; type <= DOCUMENT_INVENTORY; type++) {
        const uint64_t above = restore_floor_of(newest(p, type)->version) + RESTORE_FLOOR_STEP;
        floor = max_u64(floor, above);
    }
    return floor;
}

/* ---- root, roster and inventory */

static int add_document(struct planning *p, struct document next, struct err *err)
{
    struct status_entry *e = &p->named[p->named_count++];
    CLEANUP(buf_done) struct buf text = {0};
    next.version = p->floor;
    next.expires_ms = lifetime_end_ms(p->now_ms, lifetime_of(&next));
    next.issued_ms = p->now_ms;

    int rc = 0;
    if (next.type == DOCUMENT_ROSTER)
        rc = network_precheck(&next, p->now_ms, err);
    if (rc == 0)
        rc = document_write(&next, &text, err);

    *e = (struct status_entry){.type = next.type, .version = next.version};
    sha256(buf_view(&text), e->hash);
    change_draft_document(&p->draft, buf_view(&text));
    if (rc != 0)
        return err_wrap(err, rc, "the next %s", document_type_name(next.type));
    return 0;
}

static bool is_revoked(const struct planning *p, const char *name)
{
    for (size_t i = 0; i < p->merged.state.status_count; i++)
        if (status_revokes(p->merged.state.statuses[i], REVOKED_NODE, bytes_str(name)))
            return true;
    return false;
}

static bool stays(const struct planning *p, const char *node)
{
    return !word_list_has(p->options->without.at, p->options->without.count, node) && !is_revoked(p, node);
}

/* A node's status key leaves with it, unless no key would remain. */
static void drop_keys_of_lost_nodes(struct planning *p, struct document *root)
{
    struct role_keys *role = &root->root.role[ROLE_STATUS];
    struct role_keys kept = {.threshold = role->threshold,
                             .keys = alloc_in(&p->memory, role->count, sizeof(*role->keys))};
    for (size_t i = 0; i < role->count; i++) {
        const char *host = change_key_name(root->network, &role->keys[i]);
        if (roster_find(newest(p, DOCUMENT_ROSTER), bytes_str(host)) == NULL || stays(p, host))
            kept.keys[kept.count++] = role->keys[i];
    }

    if (kept.count >= kept.threshold)
        *role = kept;
}

static int add_root(struct planning *p, struct err *err)
{
    struct document next = *newest(p, DOCUMENT_ROOT);
    struct note_key key;
    drop_keys_of_lost_nodes(p, &next);
    if (p->options->status_key != NULL) {
        if (note_key_parse(p->options->status_key, &key, NULL) != 0)
            return err_set(err, ERR_USAGE, "--status-key: give a public key as `enfilade document key` prints it");
        next.root.role[ROLE_STATUS] = (struct role_keys){.threshold = 1, .keys = &key, .count = 1};
    }

    TRY(change_hardware_check_signers(&next.root, CHANGE_RESTORE_SIGNER_ADVICE, err));
    return add_document(p, next, err);
}

static int read_entry(struct planning *p, const char *name, struct roster_node *ret, struct err *err)
{
    char file[NAME_MAX_LEN + sizeof(RESTORE_ENTRY_SUFFIX)];
    (void)snprintf(file, sizeof(file), "%s" RESTORE_ENTRY_SUFFIX, name);
    const struct path path = path_in(p->options->backups, file);

    struct roster_entry *entry = alloc_in(&p->memory, 1, sizeof(*entry));
    if (!path_is_file(path.text))
        return err_set(err, ERR_USAGE,
                       "%s is missing: run `enfilade network restore` on the host of %s. If that node has neither "
                       "survived nor a backup of its keys, add --without %s",
                       path.text, name, name);

    TRY(roster_entry_read(path.text, newest(p, DOCUMENT_ROOT)->network, entry, err));
    if (!str_equal(entry->node.name, name))
        return err_set(err, ERR_CONFIG, "%s is the entry of %s", path.text, entry->node.name);
    TRY(roster_entry_check_name(p->documents.shelf, &entry->node, err));
    *ret = entry->node;
    return 0;
}

/* Every node that stays has taken part, so none of them keeps a log from before the gap. */
static int add_roster(struct planning *p, struct err *err)
{
    const struct document *before = newest(p, DOCUMENT_ROSTER);
    const struct cli_list *without = &p->options->without;
    for (size_t i = 0; i < without->count; i++) {
        if (roster_find(before, bytes_str(without->at[i])) == NULL)
            return err_set(err, ERR_USAGE, "--without: the newest roster has no node %.80s", without->at[i]);
        p->status.revoke_nodes[p->status.revoke_node_count++] = without->at[i];
    }

    struct document next = *before;
    next.roster.count = 0;
    next.roster.nodes = alloc_in(&p->memory, before->roster.count, sizeof(*next.roster.nodes));

    for (const struct roster_node *n = before->roster.nodes; n < before->roster.nodes + before->roster.count; n++)
        if (stays(p, n->name))
            TRY(read_entry(p, n->name, &next.roster.nodes[next.roster.count++], err));
    TRY(former_nodes_inherit(&before->roster, &next.roster, &p->memory, err));
    return add_document(p, next, err);
}

/* ---- the status */

_Static_assert(CLI_LIST_MAX <= RENEW_CHANGES_MAX, "the nodes of --without fit one status");

static uint64_t status_version(const struct planning *p)
{
    uint64_t version = p->floor * RESTORE_STATUS_FACTOR;
    for (size_t i = 0; i < p->merged.state.status_count; i++) {
        const uint64_t above = p->merged.state.statuses[i]->version + RESTORE_FLOOR_STEP * RESTORE_STATUS_FACTOR;
        version = max_u64(version, above);
    }
    return version;
}

/* If merging has changed the status's parts, the hosts find them among the backups. */
static int add_renamed_status(struct planning *p, struct document *status, struct err *err)
{
    for (size_t i = 0; i < status->status.document_count; i++)
        for (size_t k = 0; k < p->named_count; k++)
            if (status->status.documents[i].type == p->named[k].type)
                status->status.documents[i] = p->named[k];

    if (status->parts != NULL) {
        const struct path directory = path_in(p->options->backups, "restore.status");
        shelf_share_parts(p->documents.shelf, status->parts);
        TRY(backup_directory_make(directory.text, err));
        TRY(parts_save(status->parts, directory.text, p->now_ms, err));
    }

    CLEANUP(buf_done) struct buf text = {0};
    TRY(document_write(status, &text, err));
    change_draft_document(&p->draft, buf_view(&text));
    return 0;
}

static int add_status(struct planning *p, struct err *err)
{
    const uint64_t span_ms = 1000, issued_ms = p->now_ms - CLOCK_SKEW_MS - 2 * span_ms;

    p->status.version = status_version(p);
    p->status.is_renewal = true;
    p->status.merged = p->merged.state.statuses;
    p->status.merged_count = p->merged.state.status_count;

    CLEANUP(buf_done) struct buf text = {0};
    TRY(renew_status(&p->documents, &p->status, issued_ms, span_ms, &text, err));

    CLEANUP_POINTER(document_unref) struct document *status = NULL;
    TRY(document_parse(buf_view(&text), "the next status", &status, err));
    return add_renamed_status(p, status, err);
}

/* ---- the whole change */

/* A holder's machine may know only a root from before the one that the planner pins, and cannot ask a node now. */
static void add_older_roots(struct planning *p)
{
    const struct remote_candidates *all = &p->merged.candidates;
    const struct shelf *shelf = p->documents.shelf;
    size_t count = 0;
    while (count < all->count && all->at[count].claim.type == DOCUMENT_ROOT &&
           all->at[count].claim.version < p->documents.pinned_root->version)
        count++;

    const size_t room = shelf_roots_count(shelf) < SHELF_ROOTS_TAIL ? SHELF_ROOTS_TAIL - shelf_roots_count(shelf) : 0;
    for (size_t i = count > room ? count - room : 0; i < count; i++)
        change_draft_older_root(&p->draft, all->at[i].note);
}

static int write_change(struct planning *p, const char *file, struct err *err)
{
    p->floor = choose_floor(p);
    add_older_roots(p);
    TRY(add_root(p, err));
    TRY(add_roster(p, err));
    TRY(add_document(p, *newest(p, DOCUMENT_INVENTORY), err));
    TRY(add_status(p, err));

    struct change *c = NULL;
    TRY(change_draft_finish(&p->draft, p->now_ms, &c, err));
    int rc = backup_directory_write(file, c->text, err);
    change_free(c);
    return rc;
}

/* The root role may have dropped revocations together with their workloads, which an older inventory would admit. Its
 * signature on a status shows as a jump in the versions. */
static int check_inventory(const struct planning *p, struct err *err)
{
    const struct remote_candidates *all = &p->merged.candidates;
    const struct document *status = p->merged.state.statuses[0];
    const struct status_entry *missing = shelf_missing_inventory(p->merged.state.shelf);
    if (missing == NULL || status->status.written_level < WRITTEN_DROPS)
        return 0;

    for (const struct remote_candidate *c = all->at; c < all->at + all->count; c++)
        if (c->claim.type == DOCUMENT_STATUS && c->claim.version + CHANGE_LIFT_GAP / 2 < status->version)
            return err_set(err, ERR_DOCUMENTS,
                           "the backups in %s lack inventory %llu, so revoked workloads could return: add a holder's "
                           "cache, or leave out the directories whose status names that inventory",
                           p->options->backups, (unsigned long long)missing->version);
    return 0;
}

static int plan(struct planning *p, const struct client_config *config, const char *scratch, const char *file,
                struct err *err)
{
    if (!config->is_connected)
        return err_set(err, ERR_USAGE,
                       "%s is not connected to the nodes: plan on a holder's machine or a restored host",
                       p->options->config);

    const struct restore_merge merge = {p->options->backups, config->documents, config->network, config->root_hash,
                                        scratch};
    TRY(backup_check_require(p->options->backups, BACKUP_FOR_PLAN, p->options->allows_incomplete, err));
    TRY(restore_merge(&merge, &p->merged, err));
    if (p->merged.state.status_count == 0 || shelf_inventory(p->merged.state.shelf) == NULL)
        return err_set(err, ERR_DOCUMENTS, "the backups in %s lack a status or an inventory: add a holder's cache",
                       p->options->backups);
    TRY(check_inventory(p, err));

    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED,
                                         .directory = scratch,
                                         .root_hash = config->root_hash,
                                         .requires_pinned_root = true};
    TRY(loader_open(&source, &p->documents, err));
    change_draft_init(&p->draft, p->documents.shelf);
    p->draft.restore_since_ms = p->merged.since_ms;
    int rc = write_change(p, file, err);
    change_draft_done(&p->draft);
    return rc;
}

int restore_plan(const struct restore_plan_options *o, struct path *ret_file, struct err *err)
{
    struct planning p = {.options = o, .now_ms = cli_now_s_ms()};
    const char *temporary = getenv("TMPDIR");
    struct path scratch = path_in(temporary != NULL ? temporary : "/tmp", "enfilade-restore-XXXXXX");
    *ret_file = path_in(o->backups, RESTORE_CHANGE_FILE);
    if (mkdtemp(scratch.text) == NULL)
        return file_fault(scratch.text, errno, "created", err);
    alloc_remove_on_exit(scratch.text);

    struct client_config *config = NULL;
    int rc = config_load(o->config, &config, err);
    if (rc == 0)
        rc = plan(&p, config, scratch.text, ret_file->text, err);

    loader_close(&p.documents);
    restore_merge_done(&p.merged);
    arena_done(&p.memory);
    config_free(config);
    file_remove_tree(scratch.text);
    return rc;
}
