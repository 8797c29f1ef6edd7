/* server: starts, runs and stops one node. */
#include "node/server.h"
#include "common/admission/guest.h"
#include "common/base/file.h"
#include "common/base/heap.h"
#include "common/base/log.h"
#include "common/base/notify.h"
#include "common/base/signals.h"
#include "common/documents/restore_floor.h"
#include "common/documents/shelf_revision.h"
#include "node/approvals/subscriber.h"
#include "node/base/leaf.h"
#include "node/base/refusals.h"
#include "node/base/signing_keys.h"
#include "node/base/state_file.h"
#include "node/base/tpm_feed.h"
#include "node/collateral/collateral_store.h"
#include "node/coordination/coordination.h"
#include "node/documents/closures.h"
#include "node/documents/intake.h"
#include "node/documents/papers.h"
#include "node/ledger/log_gap.h"
#include "node/operator/control.h"
#include "node/payloads/payloads.h"
#include "node/release/denial.h"
#include "node/release/quota.h"
#include "node/release/session.h"
#include "node/release/sweep.h"
#include "node/release/visit.h"
#include "node/release/visit_progress.h"
#include "node/replication/mesh.h"
#include "node/server_inside.h"
#include "node/startup_wait.h"
#include "node/store/store_migrate.h"
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <uv.h>

#define QUEUE_MAX 8192u
#define GUEST_QUEUE_MAX 128u
#define TICK_MS 1000u
#define TICKS_PER_MINUTE 60u
#define TICKS_PER_TRIM 10u
#define LOG_TICK_MS 100u

/* ---- documents of the folder */

/* Also what could not be written before, and what arrived from a connection that is gone. */
static void on_papers_changed(void *arg)
{
    struct server *s = arg;
    papers_flush(&s->papers);
    const uint64_t revision =
        shelf_revision(s->node.shelf) + s->node.counters.documents + (s->visits.approvals != NULL);
    if (revision != s->admits_revision) {
        s->admits_revision = revision;
        s->host.admits_guests = guest_is_expected(s->node.shelf);
        s->host.admits_approvers = s->visits.approvals != NULL && subscriber_approvers_exist(s->node.shelf);
    }
    past_peers_follow(&s->node.past_peers, shelf_find(s->node.shelf, DOCUMENT_ROSTER, BYTES_NONE));
    if (!papers_take_trust_changed(&s->papers))
        return;
    if (s->visits.mesh != NULL)
        mesh_roster_changed(s->visits.mesh);
    if (s->leaf != NULL)
        leaf_trust_changed(s->leaf);
}

/* The service manager hears that it is over only from who told it that it began. */
static void reloaded(struct server *s)
{
    if (s->is_ready && !s->stopping)
        notify_ready(s->told);
}

static void on_reloaded(void *arg, unsigned accepted, const struct err *err)
{
    if (err != NULL)
        log_warn("reload: %s", err->text);
    log_info("reload: %u new documents", accepted);
    on_papers_changed(arg);
    reloaded(arg);
}

static void reload(struct server *s)
{
    if (s->stopping)
        return;
    if (s->is_ready)
        notify_reloading();
    int rc = intake_folder(&s->papers, on_reloaded, s);
    if (rc == 0)
        return;
    log_warn("reload: %s", rc == ERR_NOT_FOUND ? "no documents directory is configured" : err_advice_text(rc));
    reloaded(s);
}

static void on_reload(uv_signal_t *handle, [[maybe_unused]] int number)
{
    reload(handle->data);
}

/* ---- time */

/* Documents that were not valid yet may be now. */
static void detect_clock_jump(struct server *s)
{
    const struct clock *c = &s->node.clock;
    int64_t offset_ms = (int64_t)(c->now_ms(c->arg) - c->monotonic_ms(c->arg)), by_ms = offset_ms - s->offset_ms;
    bool is_first = s->offset_ms == 0;
    s->offset_ms = offset_ms;
    if (is_first || llabs(by_ms) <= CLOCK_SKEW_MS)
        return;
    log_warn("the system clock jumped by %" PRId64 " s", by_ms / 1000);
    if (s->node.config->documents != NULL)
        reload(s);
}

/* Only from when others have taken this node's certificate, which is as old as its clock says. */
static void watch_clock(struct server *s)
{
    struct err why = {.code = 0};
    uint64_t now_ms = 0;
    if (s->opened || s->listening)
        node_watch(&s->node);
    bool is_wrong = node_now(&s->node, &now_ms, &why) == ERR_CLOCK;
    if (is_wrong && !s->is_clock_reported)
        log_error("%s", why.text);
    else if (!is_wrong && s->is_clock_reported)
        log_info("the system clock is trusted again");
    s->is_clock_reported = is_wrong;
    if (is_wrong)
        state_report_notify(s, why.text);
}

/* For the service manager: the log says each of it once, when it begins. */
static void notify_state(struct server *s)
{
    char words[ERR_TEXT_MAX] = "";
    notify_alive();
    if (s->is_clock_reported || s->refusal.code != 0)
        return;
    if (!s->listening && s->visits.mesh != NULL)
        mesh_words(s->visits.mesh, words);
    if (s->listening && sync_holds_back_workloads(s->node.sync))
        sync_describe(s->node.sync, words);
    if (s->is_ready || words[0] != '\0')
        state_report_notify(s, words[0] != '\0' ? words : s->serving);
}

static void on_tick(uv_timer_t *timer)
{
    struct server *s = timer->data;
    if (++s->ticks % TICKS_PER_TRIM == 0)
        heap_trim();
    detect_clock_jump(s);
    watch_clock(s);
    notify_state(s);
    if (s->node.config->hsm && !s->log_started && !s->asking_keys)
        opening_keys(s);
    if (s->leaf != NULL)
        leaf_tick(s->leaf);
    opening_listen(s);
    if (s->stopping)
        return;
    if (s->listening)
        session_accept_again(&s->host, leaf_context(s->leaf));
    control_accept_again(s->control);
    on_papers_changed(s);
    if (!papers_await_sweep(&s->papers)) /* it deletes what records have closed */
        envelope_monitor_tick(&s->envelope_monitor, &s->node, s->visits.mesh);
    expiry_monitor_tick(&s->expiry_monitor, &s->node);
    closed_secrets_tick(&s->closed, &s->node);
    store_monitor_tick(&s->store_monitor, &s->node);
    backup_monitor_tick(&s->backup_monitor, &s->node);
    refusals_tick(&s->node);
    updater_tick(s->updater, s->leaf);
    payloads_tick(&s->node, s->leaf);
    collateral_poll_tick(s->collateral_poll, s->leaf);
    if (s->ticks % TICKS_PER_MINUTE == 0)
        session_log_suppressed(&s->host);
    if (s->opened || !s->node.config->hsm) /* before that the store thread may be loading for long */
        sweep_tick(&s->sweep);
    if (s->node.log == NULL)
        return;
    if (s->listening) {
        session_check_listeners(&s->host);
        session_renew_nonces(&s->host);
        subscriber_tick_all(s->visits.approvals);
        approval_state_tick(s->visits.approvals);
    }
    session_set_disk_hung(&s->host, sweep_is_hung(&s->sweep));
    token_monitor_tick(&s->token_monitor);
    signing_keys_tick(&s->node);
    state_report_to_peers(s);
    state_report_refusal(s);
    if (s->opened) {
        clock_reset_tick(&s->clock_reset, &s->node);
        if (s->witness_client != NULL)
            witness_client_tick(s->witness_client);
    }
    if (s->ticks % TICKS_PER_MINUTE == 0)
        denials_tick(s->visits.denials);
}

static void watch_token(struct server *s)
{
    uint64_t now_ms = s->node.clock.monotonic_ms(s->node.clock.arg);
    struct fair_queue *queue = &s->visits.queue;
    bool are_wanted = fair_queue_wants_spare_workers(queue, now_ms);
    if (s->node.tpm_feed != NULL)
        tpm_feed_tick(s->node.tpm_feed);
    queue->token_workers = ask_workers(s->ask);
    s->node.token_fault = ask_worker_fault(s->ask);
    s->node.counts_fault = ask_counts(s->ask);
    queue->has_spare_workers = spare_workers_tick(&s->spare_workers, are_wanted, now_ms);
}

/* Until the log has stopped: draining needs it too. */
static void on_log_tick(uv_timer_t *timer)
{
    struct server *s = timer->data;
    if (s->node.log != NULL)
        node_log_tick(s->node.log);
    if (s->ask != NULL && !s->stopping)
        watch_token(s);
    visit_progress_tick(&s->visits);
    if (!s->stopping)
        team_sweep_tick(&s->team_sweep, &s->papers);
    sync_tick(s->node.sync, s->leaf, s->listening);
    opening_report_ready(s);
}

static void on_mesh_tick(uv_timer_t *timer)
{
    struct server *s = timer->data;
    if (s->visits.mesh != NULL)
        mesh_tick(s->visits.mesh);
}

/* What this turn of the loop has brought for gossip is acted on before the loop waits again. */
static void on_turn(uv_prepare_t *turn)
{
    struct server *s = turn->data;
    if (s->visits.mesh != NULL) {
        mesh_act(s->visits.mesh);
        (void)uv_timer_start(&s->mesh_tick, on_mesh_tick, mesh_rest_ms(s->visits.mesh), 0);
    }
}

static void on_signal(uv_signal_t *handle, [[maybe_unused]] int number)
{
    stopping_begin(handle->data);
}

/* ---- starting */

static int make_state(const char *state, struct err *err)
{
    struct stat st;
    if (mkdir(state, 0700) != 0 && errno != EEXIST)
        return err_set(err, ERR_CONFIG, "field state: cannot create %s: %s", state, strerror(errno));
    if (stat(state, &st) != 0 || !S_ISDIR(st.st_mode) || (st.st_mode & 077) != 0)
        return err_set(err, ERR_CONFIG,
                       "field state: %s must be a directory that only its owner can access (chmod 700)", state);
    return 0;
}

static const store_batch migrations[] = {grant_shorten};
_Static_assert(sizeof(migrations) / sizeof(migrations[0]) == STORE_VERSION - 1, "one for each older version");

static int open_store(struct node *n, struct err *err)
{
    char path[PATH_MAX];
    TRY(file_join(n->config->state, "store", path, sizeof(path), err));
    TRY(store_open(path, (size_t)n->config->store_gib << 30, false, &n->store, err));
    return store_migrate(n->store, migrations, err);
}

/* A mistake in the folder ends a check, and a start that is left without a roster: like one in the configuration. */
static int load_papers(struct papers *p, bool is_check, struct err *err)
{
    struct node *n = p->node;
    if (shelf_new(is_check ? SHELF_NODE_CHECK : SHELF_NODE, n->config->network, n->config->root_hash, &n->shelf) != 0)
        return err_set(err, ERR_NOMEM, "out of memory");
    int rc = papers_load(p, err);
    if (rc == 0 && p->mistake.code != 0 && (is_check || opening_check_me(n, NULL) != 0))
        rc = err_set(err, p->mistake.code, "%s", p->mistake.text);
    else if (p->mistake.code != 0)
        log_warn("%s", p->mistake.text);
    enum exit_code exit = err_exit(rc);
    if (rc != ERR_INTEGRITY && (exit == EXIT_DENIED || exit == EXIT_INTEGRITY))
        err->code = rc = ERR_CONFIG;
    struct err why = {.code = 0};
    if (rc == 0 && !is_check && quota_record_places(n->store, n->shelf, n->clock.now_ms(n->clock.arg), &why) != 0)
        log_warn("cannot record the positions of stages with quotas: %s", why.text);
    return rc == 0 ? opening_check_me(n, err) : rc;
}

static int load_collateral(struct server *s, struct err *err)
{
    size_t damaged = 0;
    TRY(collateral_store_load(s->node.store, &s->node.stock, &damaged, err));
    if (damaged > 0)
        log_error("%zu stored items of collateral are damaged and were skipped: import them again", damaged);
    s->collateral_batches.node = &s->node;
    return collateral_poll_new(&s->collateral_batches, &s->loop, &s->collateral_poll) == 0 ? 0 : err_nomem(err);
}

/* What only shows when the token is there or the first client comes must not wait until then. */
static int check_files(const struct node_config *c, struct err *err)
{
    struct buf identity;
    int rc = file_read(c->identity, 64 * 1024, &identity, err);
    buf_done(&identity);
    return rc == 0 ? 0 : err_wrap(err, ERR_CONFIG, "field identity");
}

/* Connections take descriptors; the 1024 that a login gives are meant for programs that use select. */
static void allow_descriptors(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) != 0)
        return;
    files.rlim_cur = files.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &files);
}

static int continue_after_restore(const struct node *n, struct err *err)
{
    const struct document *roster = shelf_find(n->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    const uint64_t floor = state_file_number(n->config, DATA_EXPORT_RESTORE_FILE);
    if (floor == 0)
        return 0;
    if (restore_floor_of(roster->version) != floor)
        return err_set(err, ERR_CONFIG, "a restore was interrupted: run `enfilade network restore` again");
    return n->config->hsm ? log_gap_begin(n->store, restore_floor_log_index(floor), roster->issued_ms, err) : 0;
}

static int prepare(struct server *s, struct err *err)
{
    struct node *n = &s->node;
    const struct node_config *c = n->config;
    allow_descriptors();
    TRY(check_files(c, err));
    TRY(make_state(c->state, err));
    TRY(open_store(n, err));
    TRY(load_papers(&s->papers, false, err));
    TRY(continue_after_restore(n, err));
    past_peers_follow(&s->node.past_peers, shelf_find(s->node.shelf, DOCUMENT_ROSTER, BYTES_NONE));
    TRY(load_collateral(s, err));
    TRY(coordination_open(n, err));
    if (denials_new(n, &s->visits.denials) != 0 || refusals_open(n) != 0 || closures_open(n) != 0)
        return err_set(err, ERR_NOMEM, "out of memory");
    if (c->hsm)
        TRY(approval_state_new(n, denial_of_request, s->visits.denials, &s->visits.approvals, err));
    s->host = (struct session_host){.visits = &s->visits,
                                    .papers = &s->papers,
                                    .expiry_monitor = &s->expiry_monitor,
                                    .loop = &s->loop,
                                    .papers_changed = on_papers_changed,
                                    .arg = s};
    s->host.limits = limits_new(c->connections, c->connections_per_address, c->begins_per_minute);
    s->host.guest_limits = limits_new((c->connections + 1) / 2, c->connections_per_address, c->begins_per_minute);
    s->host.admits_guests = guest_is_expected(n->shelf);
    s->host.admits_approvers = c->hsm && subscriber_approvers_exist(n->shelf);
    int rc = updater_new(&s->papers, &s->loop, on_papers_changed, s, &s->updater);
    if (rc == 0)
        rc = sync_new(&s->papers, &s->loop, on_papers_changed, s, &n->sync);
    return rc == 0 && s->host.limits != NULL && s->host.guest_limits != NULL ? 0 : err_nomem(err);
}

static void start_handles(struct server *s)
{
    (void)uv_timer_init(&s->loop, &s->tick);
    (void)uv_timer_init(&s->loop, &s->drain);
    (void)uv_timer_init(&s->loop, &s->log_tick);
    (void)uv_timer_init(&s->loop, &s->mesh_tick);
    (void)uv_prepare_init(&s->loop, &s->turn);
    (void)uv_signal_init(&s->loop, &s->on_term);
    (void)uv_signal_init(&s->loop, &s->on_int);
    (void)uv_signal_init(&s->loop, &s->on_hup);
    s->tick.data = s->log_tick.data = s->mesh_tick.data = s->turn.data = s->drain.data = s->on_term.data =
        s->on_int.data = s->on_hup.data = s;
    (void)uv_signal_start(&s->on_term, on_signal, SIGTERM);
    (void)uv_signal_start(&s->on_int, on_signal, SIGINT);
    (void)uv_signal_start(&s->on_hup, on_reload, SIGHUP);
    signals_allow_reload();
    detect_clock_jump(s); /* so that a jump before the first tick is noticed */
    (void)uv_timer_start(&s->tick, on_tick, TICK_MS, TICK_MS);
    (void)uv_timer_start(&s->log_tick, on_log_tick, LOG_TICK_MS, LOG_TICK_MS);
    (void)uv_prepare_start(&s->turn, on_turn);
}

static int start_threads(struct server *s, struct err *err)
{
    struct node *n = &s->node;
    if (worker_start(&s->loop, n->config->workers, QUEUE_MAX, &n->workers) != 0 ||
        worker_start(&s->loop, 1, GUEST_QUEUE_MAX, &n->guest_worker) != 0 ||
        worker_start(&s->loop, 1, QUEUE_MAX, &n->store_thread) != 0 || payloads_start(n, &s->loop) != 0)
        return err_set(err, ERR_INTERNAL, "cannot start the worker threads");
    return 0;
}

static int start_metrics(struct server *s, struct err *err)
{
    const struct metrics_sources w = {.node = &s->node,
                                      .visits = &s->visits,
                                      .expiry_monitor = &s->expiry_monitor,
                                      .papers = &s->papers,
                                      .sweep = &s->sweep,
                                      .control = s->control,
                                      .ask = s->ask,
                                      .token_monitor = &s->token_monitor,
                                      .backup_monitor = &s->backup_monitor,
                                      .is_listening = &s->listening,
                                      .waits_for = s->told};
    return metrics_start(&s->metrics, &s->loop, &w, err);
}

static void start_service(struct server *s)
{
    struct node *n = &s->node;
    struct err err = {.code = 0};
    const struct request_context context = {n, &s->host, &s->sweep, &s->collateral_batches, &s->leaf};
    int rc = control_start(&s->loop, &context, &s->control, &err);
    if (rc == 0 && n->config->hsm) {
        rc = ask_start(&s->loop, n->config->socket, n->config->token_uid, &s->ask, &err);
        if (rc == 0 && tpm_feed_start(&s->loop, n, s->ask, &n->tpm_feed) != 0)
            rc = err_nomem(&err);
        if (rc == 0) {
            spare_workers_init(&s->spare_workers, &s->loop, s->ask, n->config->socket, n->config->token_uid);
            n->token = &s->spare_workers.token;
            s->visits.priority_token = &s->spare_workers.priority_token;
            opening_keys(s);
        }
    } else if (rc == 0) {
        papers_flush(&s->papers);
    }
    if (rc == 0 && n->config->metrics_listen != NULL)
        rc = start_metrics(s, &err);
    if (rc == 0 && n->config->witness_listen != NULL)
        rc = witness_server_start(n, &s->loop, &s->witness_server, &err);
    if (rc == 0 && n->config->witness_count > 0)
        rc = witness_client_start(n, &s->loop, &s->witness_client, &err);
    if (rc != 0)
        stopping_fail(s, &err);
    else if (!n->config->hsm)
        opening_leaf(s); /* reports that the server is ready, so all other ports must be open by now */
}

static void clean_up(struct server *s)
{
    sync_free(s->node.sync);
    updater_free(s->updater);
    collateral_poll_free(s->collateral_poll);
    collateral_set_unref(s->node.stock);
    collateral_missing_done(&s->node.missing);
    leaf_free(s->leaf);
    approval_state_free(s->visits.approvals);
    denials_free(s->visits.denials);
    refusals_close(&s->node);
    closures_close(&s->node);
    limits_free(s->host.limits);
    limits_free(s->host.guest_limits);
    papers_forget(&s->papers);
    past_peers_done(&s->node.past_peers);
    shelf_free(s->node.shelf);
    coordination_close(&s->node);
    store_close(s->node.store);
}

int server_check(const struct node_config *config, struct err *err)
{
    struct node n = {.config = config, .clock = clock_system()};
    struct papers papers = {.node = &n};
    struct leaf *leaf = NULL;
    int rc = check_files(config, err);
    if (rc == 0)
        rc = load_papers(&papers, true, err);
    if (rc == 0) /* judges the identity and its key */
        rc = leaf_new(&n, NULL, NULL, &leaf, err);
    leaf_free(leaf);
    papers_forget(&papers);
    shelf_free(n.shelf);
    return rc;
}

/* False: asked to stop meanwhile. Nothing is open yet. */
static bool wait_for_files_and_clock(struct server *s)
{
    struct err what = {.code = 0};
    while (startup_wait_is_needed(s->node.config, s->node.clock.now_ms(s->node.clock.arg), &what)) {
        state_report_warning(s, what.text);
        if (signals_wait_for_stop(TICK_MS))
            return false;
    }
    return true;
}

int server_run(const struct node_config *config, struct err *err)
{
    struct server *s = calloc(1, sizeof(*s));
    if (s == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    s->node = (struct node){.config = config, .clock = clock_system(), .rng = rng_system()};
    s->papers.node = s->visits.node = &s->node;
    s->sweep.node = s->token_monitor.node = &s->node;
    s->node.started_ms = s->node.clock.monotonic_ms(s->node.clock.arg);
    if (!wait_for_files_and_clock(s)) {
        free(s);
        return 0;
    }
    int rc = uv_loop_init(&s->loop) == 0 ? prepare(s, err) : err_set(err, ERR_INTERNAL, "cannot create the event loop");
    if (rc == 0)
        rc = start_threads(s, err);
    if (rc == 0) {
        start_handles(s);
        start_service(s);
        (void)uv_run(&s->loop, UV_RUN_DEFAULT);
        rc = s->err.code;
        if (rc != 0)
            *err = s->err;
    }
    if (rc == ERR_STORAGE && s->node.store != NULL && store_damage(s->node.store, err) != 0)
        rc = err->code;
    clean_up(s);
    (void)uv_loop_close(&s->loop);
    free(s);
    return rc;
}
