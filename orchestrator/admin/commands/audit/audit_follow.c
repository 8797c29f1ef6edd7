/* audit_follow: `enfilade audit report --follow`, which reads the new entries of all logs in rounds.
 *
 *   sync the documents ──► ask all nodes for their checkpoints ──► read each log at its author
 *          ▲                                                                  │
 *          └── pause ◄── save the cursor ◄── read the absent authors' logs at their mirrors
 *
 * The cursor is saved after the events are written, so the process may be killed at any time. */
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/base/word_list.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/alloc_exit.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/audit/follow.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/ledger/log_check.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/client/remote/remote_policies.h"
#include "orchestrator/client/remote/remote_voters.h"
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define PAUSE_S 2
#define HEARTBEAT_MS 60000u
#define ANSWER_MS 3000u                /* a node that takes longer for its checkpoint is absent in this round */
#define TURN_MS 500u                   /* for the backlog of one log in one round */
#define SIGNED_MS 1000u                /* an entry is signed within this time */
#define LEAVING_MS (10u * 60u * 1000u) /* for this long, the mirrors may still get entries of a node that has left */
#define RECHECK_ROUNDS 256u            /* after that, its log is read only once in this many rounds */

struct feed {
    struct follow follow;
    const struct audit_given *given;
    struct remote *remote;
    uint64_t since_ms, round, loaded_change_count;
    uint64_t next_heartbeat_ms, incomplete_since_ms; /* monotonic; the second is 0 while all nodes can be read */
};

static void unload(struct follow *f)
{
    coverage_done(&f->coverage);
    if (f->history.shelf != NULL)
        history_done(&f->history);
    node_access_close();
    loader_close(&f->shelf);
}

static void feed_done(struct feed *d)
{
    for (struct document **seen = d->follow.seen; *seen != NULL; seen++)
        document_unref(*seen);

    for (size_t i = 0; i < d->follow.issuer_count && i < FOLLOW_ISSUERS_MAX; i++)
        buf_done(&d->follow.issuers[i].note);

    unload(&d->follow);
    free(d->follow.issuers);
    remote_close(d->remote);
    free(d->follow.logs);
    free(d->follow.policies);
    free(d->follow.documents);
}

/* ---- the nodes and their logs */

/* Leaves each node's checkpoint in its `answer`. The others are not asked again in this round. */
static int ask_checkpoints(struct feed *d, struct err *err)
{
    struct remote *r = d->remote;
    const struct message question = {.type = MESSAGE_LOG_GET, .log_get = {.from = MERKLE_SIZE_MAX, .count = 1}};
    const struct message **questions = alloc_zeroed(r->count, sizeof(const struct message *));

    for (size_t i = 0; i < r->count; i++)
        questions[i] = r->nodes[i]->is_voter ? &question : NULL;
    (void)remote_ask_within(r, questions, MESSAGE_ENTRIES, ANSWER_MS);
    free((void *)questions);
    node_access_skip_failed();

    size_t refusing = 0;
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *n = r->nodes[i];
        refusing += n->err.code == ERR_REFUSED || (n->rights != 0 && (n->rights & LOGIN_AUDIT) == 0);
    }
    if (refusing >= r->majority)
        return err_set(err, ERR_REFUSED,
                       "--follow needs the key of an auditor or an administrator. Add this key to the `auditors` with "
                       "`enfilade add --auditors`, or use `audit report --secret NAME` for a secret of your own");
    return 0;
}

static struct follow_log *find_log(struct follow *f, const uint8_t key[ED25519_PUBLIC_LEN])
{
    for (size_t i = 0; i < f->count; i++)
        if (memcmp(f->logs[i].key, key, ED25519_PUBLIC_LEN) == 0)
            return &f->logs[i];
    return NULL;
}

/* A log that appears after the feed has begun is read from its first entry, whatever the clock says. */
static int list_logs(struct feed *d, struct err *err)
{
    struct follow *f = &d->follow;
    const bool is_first = f->count == 0;
    for (size_t i = 0; i < f->count; i++)
        f->logs[i].covered = NULL;

    for (const struct covered_log *c = f->coverage.logs; c < f->coverage.logs + f->coverage.count; c++) {
        if (c->author == NULL) {
            if (c->left_ms >= d->since_ms)
                follow_print_loss(f, &(struct follow_log){.covered = c}, 0, "missing",
                                  "No known roster has the key of this log.");
            continue;
        }

        struct follow_log *log = find_log(f, c->author->log.public);
        if (log == NULL && f->count == COVERAGE_LOGS_MAX)
            return err_set(err, ERR_FULL, "the cursor has %u logs; begin a new one with --since", COVERAGE_LOGS_MAX);
        if (log == NULL) {
            log = &f->logs[f->count++];
            memcpy(log->key, c->author->log.public, sizeof(log->key));
            log->since_ms = log->last_ms = is_first ? d->since_ms : 0;
            log->old_size = is_first ? FOLLOW_NOT_STARTED : 0;
            f->has_moved = true;
        }
        log->covered = c;
        log->is_reported_altered = false;
        memset(log->collateral_digest, 0, HASH_LEN); /* the policies may have new publishers */
    }
    return 0;
}

static int load(struct feed *d, struct err *err)
{
    struct follow *f = &d->follow;
    const struct loader_source source = {
        .mode = LOADER_WITH_EXPIRED, .remote = d->remote, .requires_pinned_root = true};
    unload(f);
    follow_select_policies(f, d->remote);
    (void)!remote_policies_sync(d->remote, NULL); /* the next round tries again */

    TRY(loader_open(&source, &f->shelf, err));
    TRY(node_access_open(&f->shelf, &d->given->without, err));
    TRY(ask_checkpoints(d, err));

    TRY(history_load_with_names(&f->shelf, true, &f->history, err));
    coverage_init(&f->coverage, &f->history, &d->given->without);
    d->loaded_change_count = d->remote->change_count;

    TRY(follow_changes(f, d->remote, err));
    follow_select_policies(f, d->remote);
    return list_logs(d, err);
}

/* Without a majority, the feed continues with the documents that it has. Once it runs, only a majority can refuse it.
 */
static int update(struct feed *d, struct err *err)
{
    struct follow *f = &d->follow;
    struct err why = {0};
    const int rc = remote_sync(d->remote, &why);
    if (rc == ERR_REFUSED && d->round == 0)
        return err_set(err, rc, "%s", why.text);
    if (rc != 0 && rc != f->shelf.sync_error.code)
        (void)fprintf(stderr, "enfilade: warning: the documents may be out of date: %s\n", why.text);

    const bool is_loaded = d->round > 0 && d->loaded_change_count == d->remote->change_count;
    TRY(is_loaded && d->round % RECHECK_ROUNDS != 0 ? ask_checkpoints(d, err) : load(d, err));
    f->shelf.sync_error = why;
    return 0;
}

/* ---- one log */

/* Reads pages until the copy or its turn ends. */
static int read_turn(struct follow *f, struct follow_log *log, const struct client_node *holder, bool may_skip,
                     struct err *err)
{
    const uint64_t end_ms = clock_system_monotonic_ms() + TURN_MS;
    bool has_more = false;
    do {
        TRY(follow_read(f, log, holder, may_skip, &has_more, err));
    } while (has_more && clock_system_monotonic_ms() < end_ms);

    f->has_more |= has_more;
    return 0;
}

static bool is_unchanged(const struct feed *d, const struct follow_log *log)
{
    const struct remote_node *n = remote_find(d->remote, log->covered->name);
    struct checkpoint head;
    const bool has_answer = n != NULL && n->answer != NULL && n->answer->type == MESSAGE_ENTRIES;
    if (!has_answer || checkpoint_peek(n->answer->entries.checkpoint, &head, NULL) != 0)
        return false;

    const bool is_same = log_check_range(&log->named, &head, NULL) == 0;
    return is_same && log->old_size != FOLLOW_NOT_STARTED && log->recorded_size <= head.size;
}

static void read_author(struct feed *d, struct follow_log *log)
{
    struct follow *f = &d->follow;
    const struct client_node *author = node_access_find(f->shelf.config, log->covered->name);
    log->failure = (struct err){0};
    log->is_provisional = false;
    if (author == NULL) {
        (void)err_set(&log->failure, ERR_UNAVAILABLE, "it is revoked, or has left the roster");
        return;
    }

    const int rc = is_unchanged(d, log) ? 0 : read_turn(f, log, author, true, &log->failure);
    log->failure.code = rc;
    if (rc == 0)
        log->is_reported_absent = log->is_reported_altered = false;
    if (!log_check_is_altered(rc) || log->is_reported_altered)
        return;

    /* If the log was rewritten and signed again, the feed continues in the new one. */
    follow_print_altered(f, log, log->named.size, author->node, log->failure.text);
    log->is_reported_altered = true;
    f->has_more |= follow_start(f, log, author, log->last_ms, NULL) == 0;
}

/* Returns true if a mirror has an intact copy. */
static bool read_mirrors(struct follow *f, struct follow_log *log, bool may_skip)
{
    const struct client_config *c = f->shelf.config;
    bool has_copy = false;
    for (const struct client_node *n = c->nodes; n < c->nodes + c->node_count; n++) {
        struct err why = {0};
        if (str_equal(n->node, log->covered->name))
            continue;

        const int rc = read_turn(f, log, n, may_skip, &why);
        has_copy = has_copy || rc == 0;
        if (log_check_is_altered(rc) && !log->is_reported_altered)
            follow_print_altered(f, log, log->is_provisional ? log->copied.size : log->named.size, n->node, why.text);
        log->is_reported_altered |= log_check_is_altered(rc);
    }
    return has_copy;
}

static void read_absent(struct feed *d, struct follow_log *log)
{
    struct follow *f = &d->follow;
    const uint64_t left_ms = log->covered->left_ms;
    const bool has_left = left_ms != UINT64_MAX;
    if (has_left && left_ms + LEAVING_MS < cli_now_s_ms() && !log->is_behind && d->round % RECHECK_ROUNDS != 0)
        return;

    if (!has_left && !log->is_reported_absent) {
        const struct description text = printed_text(
            "The node cannot be read (%s). Until it can, its events come from mirrors and are provisional.",
            log->failure.text);
        follow_print_gap(f, log, log->named.size, "unreachable", text.text);
        log->is_reported_absent = true;
    }

    /* While the author may return, it may still have the entries that its mirrors lack. */
    const uint64_t before = log->named.size + log->copied.size;
    log->is_provisional = !has_left;
    bool has_copy = read_mirrors(f, log, false);
    if (has_left && log->named.size + log->copied.size == before)
        has_copy = read_mirrors(f, log, true);
    log->is_behind = log->named.size + log->copied.size > before;
    if (!log->is_behind)
        log->recorded_size = 0;

    const bool is_wanted = log->copied.size == 0 && has_left && left_ms + LEAVING_MS >= log->since_ms;
    if (!has_copy && is_wanted && !log->is_reported_absent) {
        follow_print_loss(f, log, 0, "missing", "The node has left, and no other node has returned its log.");
        log->is_reported_absent = true;
    }
}

/* ---- rounds */

static int save(struct feed *d, struct err *err)
{
    struct follow *f = &d->follow;
    if (f->has_output_failed)
        return follow_flush(f, err);
    if (d->given->cursor != NULL && f->has_moved)
        TRY(follow_cursor_write(f, d->given->cursor, err));

    f->has_moved = false;
    return 0;
}

static int run_round(struct feed *d, struct err *err)
{
    struct follow *f = &d->follow;
    f->has_more = false;
    TRY(update(d, err));
    TRY(save(d, err)); /* a new cursor, before its first events */

    for (struct follow_log *log = f->logs; log < f->logs + f->count; log++)
        if (log->covered != NULL)
            read_author(d, log);
    for (struct follow_log *log = f->logs; log < f->logs + f->count; log++) {
        if (log->covered == NULL)
            continue;

        const struct client_node *author = node_access_find(f->shelf.config, log->covered->name);
        if (log->failure.code != 0)
            read_absent(d, log);
        if (author != NULL)
            TRY(follow_issuers(f, log, author, err));
    }

    f->is_beginning = false;
    d->round++;
    return save(d, err);
}

static bool is_complete(const struct follow *f)
{
    return follow_can_read_all_nodes(f) && f->shelf.sync_error.code == 0;
}

static void print_heartbeat_if_due(struct feed *d)
{
    const uint64_t now_ms = clock_system_monotonic_ms();
    const uint64_t since_ms = d->incomplete_since_ms != 0 ? d->incomplete_since_ms : now_ms;
    d->incomplete_since_ms = is_complete(&d->follow) ? 0 : since_ms;
    if (!d->given->has_heartbeat || now_ms < d->next_heartbeat_ms)
        return;

    follow_print_heartbeat(&d->follow, (now_ms - since_ms) / 1000);
    d->next_heartbeat_ms = now_ms + HEARTBEAT_MS;
}

/* ---- the command */

/* A filter would move the cursor past events that were never printed. */
static int refuse_filters(const struct command *c, const struct audit_given *g, struct err *err)
{
    static const char *const allowed[] = {"follow", "cursor", "heartbeat", "since", "until", "config", "key", "json"};
    for (const struct command_option *o = c->options; o < c->options + c->option_count; o++) {
        const void *value = (const char *)g + o->offset;
        bool is_given = o->kind == OPTION_KIND_FLAG   ? *(const bool *)value
                        : o->kind == OPTION_KIND_TEXT ? *(const char *const *)value != NULL
                                                      : ((const struct cli_list *)value)->count > 0;
        if (is_given && !word_list_has(allowed, COUNT_OF(allowed), o->name))
            return err_set(err, ERR_USAGE, "--follow prints all events, so it cannot be combined with --%s", o->name);
    }
    return 0;
}

static int run(struct feed *d, uint64_t until_ms, struct err *err)
{
    const struct audit_given *g = d->given;
    struct follow *f = &d->follow;
    f->hidden_from_ms = g->cursor == NULL ? until_ms : UINT64_MAX;
    f->logs = alloc_zeroed(COVERAGE_LOGS_MAX, sizeof(*f->logs));
    f->documents = alloc_zeroed(FOLLOW_DOCUMENTS_MAX, sizeof(*f->documents));
    f->policies = alloc_zeroed(FOLLOW_POLICIES_MAX, sizeof(*f->policies));
    f->issuers = alloc_zeroed(FOLLOW_ISSUERS_MAX, sizeof(*f->issuers));

    const struct remote_source source = {
        .config = cli_config(g->config), .key = g->key, .is_quiet = true, .is_selective = true};
    TRY(remote_login_open(&source, &d->remote, err));
    remote_voters_include_revoked(d->remote, true); /* whoever can revoke a node must not be able to hide its log */
    f->network = d->remote->network;
    if (d->remote->key != NULL && until_ms == UINT64_MAX)
        hardware_key_warn_unattended(&d->remote->key->signer, "twice every hour");
    if (g->cursor != NULL) {
        TRY(follow_cursor_read(f, g->cursor, err));
        TRY(follow_changes_open(f, g->cursor, err));
    }
    f->begins_earlier = f->count > 0 || g->since != NULL;
    f->is_beginning = !f->begins_earlier;

    if (f->count == 0)
        (void)fprintf(stderr, "enfilade: there is no saved position, so the events begin at %s\n",
                      time_text(d->since_ms).text);

    for (;;) {
        const bool is_last = clock_system_now_ms() - SIGNED_MS >= until_ms;
        TRY(run_round(d, err));
        if (d->remote->key != NULL)
            TRY(hardware_key_check(&d->remote->key->signer, err));
        print_heartbeat_if_due(d);
        if (f->has_more)
            continue;
        if (is_last)
            return f->exit_code != EXIT_DONE || is_complete(f) ? f->exit_code : EXIT_UNAVAILABLE;
        (void)nanosleep(&(struct timespec){.tv_sec = PAUSE_S}, NULL);
    }
}

int audit_follow(const struct command *c, const struct audit_given *g, uint64_t since_ms, uint64_t until_ms,
                 struct err *err)
{
    struct feed d = {.given = g, .since_ms = g->since != NULL ? since_ms : cli_now_s_ms()};
    if (!g->follows)
        return err_set(err, ERR_USAGE, "--%s needs --follow", g->cursor != NULL ? "cursor" : "heartbeat");
    if (g->cursor == NULL && d.since_ms >= until_ms)
        return err_set(err, ERR_USAGE, "--follow begins now, which is after --until; give --since too");
    TRY(refuse_filters(c, g, err));

    alloc_report_on_exit(follow_print_stopped);
    const int rc = run(&d, until_ms, err);
    if (rc < 0)
        follow_print_stopped(rc, err->text);
    feed_done(&d);
    return rc;
}
