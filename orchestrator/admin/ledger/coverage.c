/* coverage: keeps the list of logs, and writes the messages about missing ones. */
#include "orchestrator/admin/ledger/coverage.h"
#include "common/base/cleanup.h"
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/word_list.h"
#include "common/documents/restore_floor.h"
#include "common/ledger/entry.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/node_access.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define SERVICE_MARGIN_MS 600000u /* for clocks that differ, and for the time that a new roster takes to arrive */
#define REPLICATION_MS 120000u    /* an entry that another node held this long ago must have reached this host too */

struct covered_log *coverage_find(const struct coverage *c, struct bytes name)
{
    for (size_t i = 0; i < c->count; i++)
        if (bytes_is(name, c->logs[i].name))
            return &c->logs[i];
    return NULL;
}

/* Returns NULL if the name is invalid or the list is full. */
static struct covered_log *add(struct coverage *c, struct bytes name)
{
    struct covered_log *log = coverage_find(c, name);
    if (log != NULL || !name_ok(name))
        return log;
    if (c->count == COVERAGE_LOGS_MAX) {
        c->is_full = true;
        return NULL;
    }

    log = &c->logs[c->count++];
    memcpy(log->name, name.p, name.len);
    log->left_ms = c->unlisted_left_ms;
    return log;
}

/* ---- names */

static void add_roster(struct coverage *c, const struct document *roster, uint64_t left_ms)
{
    for (const struct roster_node *n = roster->roster.nodes; n < roster->roster.nodes + roster->roster.count; n++) {
        if ((n->roles & NODE_HSM) == 0)
            continue;
        struct covered_log *log = add(c, bytes_str(n->name));
        if (log == NULL)
            continue;

        log->joined_ms = roster->issued_ms; /* the oldest roster is added last */
        if (log->author == NULL) {
            log->author = n;
            log->left_ms = left_ms;
        } else if (roster_find(c->history->roster, bytes_str(n->name)) != log->author) {
            log->has_two_keys |= memcmp(log->author->log.public, n->log.public, sizeof(n->log.public)) != 0;
        }
    }
}

/* A node that appears in no known roster must have been in a missing one. Returns the time by which it had left, or
 * 0 if no roster is missing. */
static uint64_t find_unlisted_left_ms(const struct history *h)
{
    if (h->newer_roster.code != 0)
        return UINT64_MAX;
    for (size_t i = h->rosters.count; i-- > 0;)
        if (h->rosters.at[i]->version != (i > 0 ? h->rosters.at[i - 1]->version : 0) + 1)
            return h->rosters.at[i]->issued_ms;
    return 0;
}

static bool is_in_any_roster(const struct history *h, const char *name)
{
    for (size_t i = 0; i < h->rosters.count; i++)
        if (roster_find(h->rosters.at[i], bytes_str(name)) != NULL)
            return true;
    return false;
}

/* The removal of a node revokes its name permanently, so the status also lists nodes that left before this host's first
 * roster. */
static void add_revoked(struct coverage *c)
{
    const struct document *status = c->history->status;
    for (size_t i = 0; status != NULL && i < status->status.revocation_count; i++) {
        const struct revocation *r = &status->status.revocations[i];
        if (r->kind == REVOKED_NODE && !is_in_any_roster(c->history, r->id))
            (void)add(c, bytes_str(r->id));
    }
}

static void add_held(struct coverage *c, struct bytes name)
{
    struct covered_log *log = add(c, name);
    if (log != NULL)
        log->is_held = true;
}

static void add_known_to(struct coverage *c, const struct client_node *n, const struct history_node *reported)
{
    if (reported->status == NULL)
        return;
    c->may_hold_more = c->may_hold_more || reported->held == NULL;

    if (bytes_is(reported->status->status.role, "hsm"))
        add_held(c, reported->status->status.node);
    if (reported->held != NULL)
        for (size_t i = 0; i < reported->held->history.logs.count; i++)
            add_held(c, reported->held->history.logs.at[i].node);

    CLEANUP_POINTER(message_free) struct message *m = node_access_get(n, MESSAGE_AUDIT_GET, MESSAGE_AUDIT, NULL);
    if (m == NULL)
        return;

    for (size_t i = 0; i < m->audit.peers.count; i++) {
        const struct msg_audit_peer *peer = &m->audit.peers.at[i];
        struct covered_log *log = add(c, peer->node);
        if (log != NULL && (bytes_is(peer->state, "lost") || bytes_is(peer->state, "unseen")))
            log->disconnected_from = n->node;
    }
}

void coverage_init(struct coverage *c, const struct history *h, const struct cli_list *without)
{
    const struct client_config *config = h->shelf->config;
    *c = (struct coverage){.history = h, .without = without, .now_ms = cli_now_s_ms(), .until_ms = UINT64_MAX};
    c->logs = alloc_zeroed(COVERAGE_LOGS_MAX, sizeof(*c->logs));

    add_roster(c, h->roster, UINT64_MAX);
    for (size_t i = h->rosters.count; i-- > 0;)
        add_roster(c, h->rosters.at[i], i + 1 < h->rosters.count ? h->rosters.at[i + 1]->issued_ms : UINT64_MAX);
    c->keyed_count = c->count;

    c->unlisted_left_ms = find_unlisted_left_ms(h);
    if (c->unlisted_left_ms != 0)
        add_revoked(c);
    else
        c->unlisted_left_ms = UINT64_MAX;

    for (size_t i = 0; i < config->node_count; i++)
        add_known_to(c, &config->nodes[i], &h->nodes[i]);

    /* An author that answers on this host supplies its newest entries itself. */
    for (size_t i = 0; i < config->node_count; i++) {
        struct covered_log *log = coverage_find(c, bytes_str(config->nodes[i].node));
        if (log != NULL && h->nodes[i].status != NULL)
            log->disconnected_from = NULL;
    }
}

void coverage_done(struct coverage *c)
{
    free(c->logs);
    c->logs = NULL;
}

/* ---- reading */

void coverage_add_entry(struct coverage *c, struct bytes entry)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    /* The first field of an entry is its type, so other entries need not be parsed. */
    bool is_frontier = entry.len >= 2 && entry.p[0] == 0x08 && entry.p[1] == ENTRY_FRONTIER;
    if (!is_frontier || entry_parse(entry, &m, NULL) != 0)
        return;

    for (size_t i = 0; i < m->entry.items.count; i++) {
        const struct msg_frontier_item *item = &m->entry.items.at[i];
        struct covered_log *log = add(c, item->node);
        if (log == NULL)
            continue;

        log->named_ms = max_u64(log->named_ms, m->entry.time_ms);
        bool has_left = log->left_ms != UINT64_MAX;
        if (has_left || m->entry.time_ms + REPLICATION_MS < c->now_ms)
            log->recorded_size = max_u64(log->recorded_size, item->size);
    }
}

void coverage_mark_read(struct coverage *c, const char *node, uint64_t size)
{
    struct covered_log *log = coverage_find(c, bytes_str(node));
    if (log == NULL)
        return;
    log->is_read = true;
    log->read_size = max_u64(log->read_size, size);
}

/* ---- gaps */

static bool is_past_retention(const struct coverage *c, const struct covered_log *log)
{
    uint64_t days = c->history->roster->roster.retention_days;
    return days > 0 && log->left_ms < c->now_ms && (c->now_ms - log->left_ms) / DAY_MS >= days;
}

/* A roster is dated before it is published, so the other logs show for how much longer a node has served. A missing
 * roster or a reset of the clock makes the time of joining uncertain. */
static bool is_outside_period(const struct coverage *c, const struct covered_log *log)
{
    const uint64_t last_ms = max_u64(log->left_ms, mutant("LOST_LOG_NAMED") ? 0 : log->named_ms);
    if (last_ms < c->since_ms && c->since_ms - last_ms > SERVICE_MARGIN_MS)
        return true;

    const struct document *status = c->history->status;
    const bool is_certain =
        find_unlisted_left_ms(c->history) == 0 && status != NULL && status->status.clock_resets == 0;
    return is_certain && log->joined_ms > c->until_ms && log->joined_ms - c->until_ms > SERVICE_MARGIN_MS;
}

/* A restore empties every store, so only the logs of the nodes in its roster continue. */
static bool is_lost_in_restore(const struct coverage *c, const struct covered_log *log)
{
    const struct rosters *all = &c->history->rosters;
    if (log->is_read || log->is_held)
        return false;

    for (size_t i = 0; i < all->count; i++)
        if (all->at[i]->version == restore_floor_of(all->at[i]->version) && log->left_ms <= all->at[i]->issued_ms)
            return true;
    return false;
}

static bool find_missing(const struct coverage *c, const struct covered_log *log, struct gap *ret)
{
    const struct err *newer = &c->history->newer_roster;
    const char *name = log->name;
    if (is_lost_in_restore(c, log))
        (void)snprintf(ret->text, sizeof(ret->text),
                       "The log of %s is gone for good, because the network was restored from backups without that "
                       "node. Accept the gap with --without %s.",
                       name, name);
    else if (log->author == NULL && (log->is_held || c->may_hold_more))
        (void)snprintf(ret->text, sizeof(ret->text), "The log of %s was not read: no roster here has its key. %s.",
                       name,
                       newer->code != 0 ? newer->text : "Put a roster that lists it into the documents directory");
    else if (log->has_two_keys)
        (void)snprintf(ret->text, sizeof(ret->text),
                       "The log of %s cannot be verified: signed rosters give it different keys.", name);
    else if (!log->is_read && node_access_is_connected())
        (void)snprintf(ret->text, sizeof(ret->text),
                       "The log of %s was not read: no node returned an intact copy. Try again when more nodes "
                       "answer, or accept the gap with --without %s.",
                       name, name);
    else if (!log->is_read)
        (void)snprintf(
            ret->text, sizeof(ret->text),
            "The log of %s was not read: no node on this host returned an intact copy. Run this on the host of "
            "an HSM node that %s, or accept the gap with --without %s.",
            name, log->left_ms == UINT64_MAX ? "mirrors it" : "mirrored it before it was removed", name);
    else if (log->read_size < log->recorded_size)
        (void)snprintf(ret->text, sizeof(ret->text),
                       "The end of the log of %s was not read: it has %" PRIu64 " entries here, but another log "
                       "records %" PRIu64 ". Run this on the host of another HSM node.",
                       name, log->read_size, log->recorded_size);
    else
        return false;
    return true;
}

static bool find_gap(const struct coverage *c, const struct covered_log *log, struct gap *ret)
{
    ret->node = log->name;
    ret->is_missing = false;
    if (!find_missing(c, log, ret)) {
        if (log->disconnected_from != NULL)
            (void)snprintf(ret->text, sizeof(ret->text),
                           "%s is not connected to %s, so %s may have entries beyond the %" PRIu64 " that were read.",
                           log->disconnected_from, log->name, log->name, log->read_size);
        return log->disconnected_from != NULL;
    }

    if (word_list_has(c->without->at, c->without->count, log->name))
        (void)snprintf(ret->text, sizeof(ret->text), "The log of %s is not covered, as --without allows.", log->name);
    else if (!log->is_read && is_past_retention(c, log))
        (void)snprintf(ret->text, sizeof(ret->text),
                       "The log of %s is not covered: that node left the roster more than retention_days ago.",
                       log->name);
    else if (is_outside_period(c, log))
        (void)snprintf(
            ret->text, sizeof(ret->text),
            "The log of %s is missing or incomplete, but that node did not serve in the period of this check.",
            log->name);
    else
        ret->is_missing = !mutant("MISSING_LOG");
    return true;
}

bool coverage_next_gap(const struct coverage *c, size_t *position, struct gap *ret)
{
    while (*position < c->count)
        if (find_gap(c, &c->logs[(*position)++], ret))
            return true;

    if ((*position)++ > c->count || !c->is_full)
        return false;
    *ret = (struct gap){.is_missing = true};
    (void)snprintf(ret->text, sizeof(ret->text), "More than %u logs are named; the others were not read.",
                   COVERAGE_LOGS_MAX);
    return true;
}
