/* verify_continuity: checks that the network continues what an earlier run of `audit verify` saw.
 *
 * A log may only grow. The one exception is a restore from backups, after which all logs begin again. It is accepted
 * only if the chain of signed roots leads to it from the root that the earlier run saw. */
#include "common/base/duration.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/documents/restore_floor.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/audit/verifying.h"
#include "orchestrator/admin/ledger/node_access.h"
#include <stdlib.h>
#include <string.h>

#define KEPT_DAYS_LEAST 90u /* without retention_days, no node prunes a younger entry */

void verifying_tell(struct verifying *v, const char *node, int exit_code, const char *text)
{
    const bool is_missing = exit_code == EXIT_UNAVAILABLE;
    verifying_worse(v, exit_code);
    if (v->json == NULL) {
        printf("%s: %s\n", is_missing ? "MISSING" : "ALTERED", text);
        return;
    }

    json_open(v->json, NULL, '{');
    json_text(v->json, "node", node);
    json_text(v->json, "result", is_missing ? "missing" : err_name(ERR_INTEGRITY));
    json_text(v->json, "text", text);
    json_close(v->json, '}');
}

static const struct document *current_root(const struct verifying *v)
{
    return shelf_root(v->coverage.history->shelf->shelf);
}

static bool follows_last_root(const struct verifying *v, struct history *h)
{
    const struct verify_last_run *last = &v->continuity.last;
    return !last->is_known || history_continues_root(h, last->root_hash);
}

/* Sets the earlier checkpoints aside, and names the gap. */
static void accept_restore(struct verifying *v)
{
    struct verify_continuity *c = &v->continuity;
    const struct document *root = current_root(v);
    const uint64_t floor = restore_floor_of(root->version);
    char text[ERR_TEXT_MAX + PATH_MAX];
    uint64_t lost = 0;

    for (size_t i = 0; i < v->coverage.keyed_count; i++) {
        if (c->sizes[i] == 0 || c->sizes[i] >= restore_floor_log_index(floor))
            continue;
        verify_state_set_aside(&v->verified, &v->coverage.logs[i].author->log, floor);
        c->sizes[i] = 0;
        lost++;
    }
    if (lost == 0 && (!c->last.is_known || restore_floor_of(c->last.root_version) >= floor))
        return;

    (void)snprintf(text, sizeof(text),
                   "The root role has restored the network from backups, with root version %" PRIu64
                   ". The nodes no longer have the entries before that, so those from %s until the restore were "
                   "never verified here. The earlier checkpoints stay in %s. This is reported only once.",
                   floor, c->last.is_known ? time_text(c->last.time_ms).text : "the last run", v->verified.directory);
    verifying_tell(v, "", EXIT_UNAVAILABLE, text);
}

static void refuse_restore(struct verifying *v)
{
    char text[ERR_TEXT_MAX + PATH_MAX];
    (void)snprintf(text, sizeof(text),
                   "The network was restored from backups, but its roots do not continue root version %" PRIu64
                   ", which an earlier run saw. If the holders of the root role confirm the restore, move %s away.",
                   v->continuity.last.root_version, v->verified.directory);
    verifying_tell(v, "", EXIT_INTEGRITY, text);
}

/* Half of the period leaves room for clocks that differ. */
static bool is_too_recent_for_pruning(const struct verifying *v)
{
    const struct verify_last_run *last = &v->continuity.last;
    const uint64_t days = v->roster->roster.retention_days > 0 ? v->roster->roster.retention_days : KEPT_DAYS_LEAST;
    return last->is_known && v->coverage.now_ms - last->time_ms < days * DAY_MS / 2;
}

void verify_continuity_begin(struct verifying *v, struct history *h)
{
    struct verify_continuity *c = &v->continuity;
    const uint64_t floor = restore_floor_of(current_root(v)->version);
    bool knows_a_log = false;
    c->sizes = alloc_zeroed(v->coverage.keyed_count + 1, sizeof(*c->sizes));

    for (size_t i = 0; i < v->coverage.keyed_count; i++) {
        c->sizes[i] = verify_state_size(&v->verified, &v->coverage.logs[i].author->log);
        knows_a_log = knows_a_log || c->sizes[i] > 0;
    }

    verify_state_read_last_run(&v->verified, current_root(v)->network, &c->last);
    if (floor == 0 && !knows_a_log)
        c->last.is_known = false; /* that was another network of the same name */
    c->follows_last_root = follows_last_root(v, h);
    v->verified.forbids_holes = is_too_recent_for_pruning(v);

    if (c->follows_last_root && floor > 0)
        accept_restore(v);
    else if (!c->follows_last_root && floor > restore_floor_of(c->last.root_version))
        refuse_restore(v);
}

static bool has_answered(const struct verifying *v, const char *node)
{
    const struct history *h = v->coverage.history;
    const struct client_node *n = node_access_find(h->shelf->config, node);
    return n != NULL && h->nodes[n - h->shelf->config->nodes].status != NULL;
}

/* Only the author is sure to have had every entry that it signed. */
static void check_size(struct verifying *v, const struct covered_log *log, uint64_t verified_size)
{
    char text[ERR_TEXT_MAX + PATH_MAX];
    if (!log->is_read || log->read_size >= verified_size || log->left_ms != UINT64_MAX || mutant("VERIFY_SHORTER"))
        return;

    const bool is_rollback = has_answered(v, log->name);
    (void)snprintf(text, sizeof(text),
                   "An earlier run verified %" PRIu64 " entries of %s, but the longest copy now has %" PRIu64
                   ". %s The earlier checkpoint is in %s.",
                   verified_size, log->name, log->read_size,
                   is_rollback ? "The log was rolled back." : "Run this again when that node answers.",
                   v->verified.directory);
    verifying_tell(v, log->name, is_rollback ? EXIT_INTEGRITY : EXIT_UNAVAILABLE, text);
}

/* A run answers for the time since the last one, which has already reported a log that was lost before. A former log
 * that the last run still had is reported now. A log is lost only if every node has said that it lacks it.
 */
static void note_lost_log(struct verifying *v, struct covered_log *log, uint64_t verified_size)
{
    const struct history *h = v->coverage.history;
    bool is_lost = !log->is_held && !log->is_read && log->left_ms != UINT64_MAX && node_access_is_connected();
    for (size_t i = 0; i < h->shelf->config->node_count; i++)
        is_lost &= h->nodes[i].held != NULL;

    if (!is_lost || verified_size > 0)
        log->named_ms = v->coverage.now_ms;
    if (is_lost && verified_size > 0)
        verify_state_set_aside(&v->verified, &log->author->log, current_root(v)->version);
}

void verify_continuity_finish(struct verifying *v)
{
    const struct verify_continuity *c = &v->continuity;
    const struct document *root = current_root(v);
    struct verify_last_run run = {.root_version = root->version, .time_ms = v->coverage.now_ms};

    for (size_t i = 0; i < v->coverage.keyed_count; i++) {
        struct covered_log *log = &v->coverage.logs[i];
        check_size(v, log, c->sizes[i]);
        note_lost_log(v, log, c->sizes[i]);
        if (!log->is_read && c->sizes[i] > 0 && log->left_ms == UINT64_MAX)
            run.time_ms = c->last.time_ms; /* what is remembered of this log is as old as before */
    }

    v->coverage.since_ms = c->last.is_known ? c->last.time_ms : 0;
    memcpy(run.root_hash, root->hash, HASH_LEN);
    if (c->follows_last_root)
        verify_state_write_last_run(&v->verified, root->network, &run);
}
