/* prometheus: has one function for each group of metrics.
 *
 * deploy/man/reference.py copies the help texts into the manual.
 * Label values are constants or the names of nodes and networks, which contain no characters that need escaping. */
#include "node/metrics/prometheus.h"
#include "common/base/macros.h"
#include "node/base/tpm_feed.h"
#include "node/coordination/coordination.h"
#include "node/documents/envelope_summary.h"
#include "node/metrics/readiness.h"
#include "node/operator/health.h"
#include "node/release/visit_approvals.h"
#include "node/replication/scrub.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* ---- the format */

struct family {
    struct buf *out;
    const char *name;
};

static struct family family(struct buf *out, const char *type, const char *name, const char *help)
{
    buf_printf(out, "# HELP enfilade_%s %s\n# TYPE enfilade_%s %s\n", name, help, name, type);
    return (struct family){out, name};
}

static struct family gauge(struct buf *out, const char *name, const char *help)
{
    return family(out, "gauge", name, help);
}

static struct family counter(struct buf *out, const char *name, const char *help)
{
    return family(out, "counter", name, help);
}

static void put(struct family f, double value)
{
    buf_printf(f.out, "enfilade_%s %.15g\n", f.name, value);
}

static void put_by(struct family f, const char *label, const char *text, double value)
{
    buf_printf(f.out, "enfilade_%s{%s=\"%s\"} %.15g\n", f.name, label, text, value);
}

static double seconds(uint64_t ms)
{
    return (double)ms / 1000;
}

static void put_times(struct family f, const char *phase, const struct visit_stats_histogram *t)
{
    for (size_t i = 0; i < VISIT_STATS_BUCKETS; i++)
        buf_printf(f.out, "enfilade_%s_bucket{phase=\"%s\",le=\"%g\"} %" PRIu64 "\n", f.name, phase,
                   seconds(visit_stats_bounds_ms[i]), t->within[i]);
    buf_printf(f.out, "enfilade_%s_bucket{phase=\"%s\",le=\"+Inf\"} %" PRIu64 "\n", f.name, phase, t->count);
    buf_printf(f.out, "enfilade_%s_sum{phase=\"%s\"} %.3f\n", f.name, phase, seconds(t->sum_ms));
    buf_printf(f.out, "enfilade_%s_count{phase=\"%s\"} %" PRIu64 "\n", f.name, phase, t->count);
}

/* ---- every role */

static void write_node(const struct metrics_sources *w, struct buf *out)
{
    const struct node *n = w->node;
    const struct node_config *c = n->config;
    struct err why = {.code = 0};
    int refusal = readiness_check(w, &why);

    struct family f = gauge(out, "node_info", "The network, name, role and version of this node.");
    buf_printf(out, "enfilade_%s{network=\"%s\",node=\"%s\",role=\"%s\",version=\"%s\"} 1\n", f.name, c->network,
               c->name, c->hsm ? "hsm" : "config", ENFILADE_VERSION);
    put(gauge(out, "uptime_seconds", "Time since the node started."),
        seconds(clock_monotonic_ms(&n->clock) - n->started_ms));
    put(gauge(out, "ready", "1 if the node can serve workloads, 0 if it refuses all of them."), refusal == 0);

    f = gauge(out, "refusing", "The reason why the node refuses all workloads. Absent while it is ready.");
    if (refusal != 0)
        put_by(f, "code", err_name(refusal), 1);

    put(counter(out, "connections_total", "Connections to the port for workloads."), (double)n->counters.connections);
    put(counter(out, "connections_refused_total", "Connections that were closed because of a limit."),
        (double)n->counters.refused);
    put(gauge(out, "signers_absent", "Hosts with a status key whose signer service is not connected to this node."),
        (double)control_count_absent_signers(w->control));
}

static void track_first_expiry(void *arg, const struct document *d, enum expiry_step)
{
    uint64_t *first_ms = arg;
    if (first_ms[d->type] == 0 || d->expires_ms < first_ms[d->type])
        first_ms[d->type] = d->expires_ms;
}

static void write_documents(const struct node *n, const struct msg_health *health, struct buf *out)
{
    uint64_t first_ms[DOCUMENT_TYPE_COUNT] = {0};
    double now_ms = (double)clock_now_ms(&n->clock);
    expiry_each(n->shelf, UINT64_MAX, track_first_expiry, first_ms); /* at that time, every document has expired */
    if (envelope_summary_covers_expiry(n->envelope_summary))
        first_ms[DOCUMENT_ENVELOPE] = n->envelope_summary->first_end_ms;

    struct family f = gauge(out, "document_remaining_seconds", "Time until the first document of each type expires.");
    for (enum document_type type = 0; type < DOCUMENT_TYPE_COUNT; type++)
        if (first_ms[type] != 0)
            put_by(f, "type", document_type_name(type), ((double)first_ms[type] - now_ms) / 1000);

    put(gauge(out, "documents_left_out", "Documents that the node skipped because it could not accept them."),
        (double)health->left_out_count);
    put(gauge(out, "secrets_closed",
              "Secrets that cannot be opened under the current documents and collateral, among the 1024 in memory."),
        (double)n->closed_count);
    put(gauge(out, "signer_active", "Whether a signer service has this node's lease."),
        coordination_signer(n)[0] != '\0');
    put(gauge(out, "change_waiting_seconds",
              "Age of the oldest change that is not marked as finished or cancelled, or 0."),
        seconds(coordination_change_age_ms(n)));
}

/* A time in the future says nothing about the age. */
static void put_age(struct family f, const struct node *n, uint64_t time_ms)
{
    const uint64_t now_ms = clock_now_ms(&n->clock);
    if (time_ms > 0 && time_ms <= now_ms + CLOCK_SKEW_MS)
        put(f, time_ms < now_ms ? seconds(now_ms - time_ms) : 0);
}

static void write_backups(const struct node *n, const struct backup_monitor *m, struct buf *out)
{
    struct family f = gauge(out, "backup_age_seconds",
                            "Time since this host last completed a backup of the data. Absent if it never has.");
    put_age(f, n, m->state.data_ms);

    f = gauge(out, "backup_fault_age_seconds",
              "Time since this host's last backup of the data, if that left it damaged or incomplete.");
    put_age(f, n, m->state.fault_ms);

    f = gauge(out, "keys_backed_up",
              "1 if the node's present keys were backed up, otherwise 0. Absent until an upgrade is complete.");
    const enum backup_keys keys = backup_state_keys(&m->state, n);
    if (m->is_known && keys != BACKUP_KEYS_UNKNOWN)
        put(f, keys == BACKUP_KEYS_SAVED);
}

static void write_refusals(const struct msg_health *health, struct buf *out)
{
    size_t unverified = 0;
    for (size_t i = 0; i < health->refusals.count; i++)
        unverified += health->refusals.at[i].is_unverified != 0;

    put(gauge(out, "workloads_refused",
              "Workloads that are refused although they were granted before, are named by the policy, or have never "
              "opened anything. Each counts once for each policy and stage."),
        (double)(health->refusals.count - unverified));
    put(gauge(out, "unverified_refusals",
              "Refusals that anybody can cause, with an untrusted token, missing collateral or a certificate that is "
              "not valid now."),
        (double)unverified);
}

struct ending_counts {
    uint64_t all[EXPIRY_OVER + 1], secrets[EXPIRY_OVER + 1];
};

static void count_expiring(void *arg, const struct expiry_item *i, enum expiry_step step)
{
    struct ending_counts *counts = arg;
    bool is_many = str_equal(i->type, EXPIRY_COLLATERAL_MORE) || str_equal(i->type, EXPIRY_ENVELOPE_MORE);
    const uint64_t count = is_many ? i->version : 1;
    counts->all[step] += count;
    if (str_equal(i->type, "envelope") || str_equal(i->type, EXPIRY_ENVELOPE_MORE))
        counts->secrets[step] += count;
}

static void write_endings(const struct metrics_sources *w, struct buf *out)
{
    static const char *const steps[] = {
        [EXPIRY_DAYS_14] = "14d", [EXPIRY_DAYS_3] = "3d", [EXPIRY_DAY_1] = "1d", [EXPIRY_OVER] = "over"};
    struct ending_counts counts = {{0}, {0}};
    expiry_monitor_each(w->expiry_monitor, w->node, count_expiring, &counts);

    struct family f = gauge(out, "endings",
                            "Documents, certificates, collateral and issuer keys that expire within 14d, 3d or 1d. "
                            "Expired and missing ones count as over.");
    for (size_t i = EXPIRY_DAYS_14; i < COUNT_OF(steps); i++)
        put_by(f, "within", steps[i], (double)counts.all[i]);

    f = gauge(out, "secret_endings", "The versions of secrets among those endings.");
    for (size_t i = EXPIRY_DAYS_14; i < COUNT_OF(steps); i++)
        put_by(f, "within", steps[i], (double)counts.secrets[i]);
}

static void write_store(const struct node *n, struct buf *out)
{
    struct store_fill fill;
    if (store_fill(n->store, &fill, NULL) != 0)
        return;

    put(gauge(out, "store_used_bytes", "Space that the store uses."), (double)fill.used);
    put(gauge(out, "store_limit_bytes", "The maximum size of the store, limited by store_gib and by the disk."),
        (double)fill.limit);
    put(gauge(out, "store_cannot_prune", "1 if the store is half full and has next to nothing old enough to prune."),
        (double)n->counters.store_cannot_prune);
}

/* ---- role hsm */

static void write_visits(const struct visits *v, struct buf *out)
{
#define CODE(name, wire, advice, exit_, text) ERR_##name,
    /* Every code is exported from the start, because rate() would miss the first increase of a new series. */
    static const int codes[] = {ERR_TABLE(CODE)};
#undef CODE
    const struct node_counters *c = &v->node->counters;
    put(counter(out, "releases_total", "Visits answered with shares, including reissues."), (double)c->releases);
    put(counter(out, "reissues_total", "Granted answers that were sent again."), (double)c->reissues);
    put(counter(out, "busy_total", "Visits that were told to retry because the node was busy."), (double)c->busy);
    put(gauge(out, "approvals_waiting", "Requests whose workload is waiting at this node for people to approve."),
        (double)visit_approvals_count_waiting(v));

    struct family f = counter(out, "denials_total", "Visits denied, including those without a log entry.");
    for (size_t i = 0; i < COUNT_OF(codes); i++)
        put_by(f, "code", err_name(codes[i]), (double)v->stats.denied[err_wire(codes[i])]);

    f = family(out, "histogram", "phase_seconds", "A histogram of the duration of each phase of a visit.");
    for (enum visit_phase p = PHASE_PARSE; p < PHASE_COUNT; p++)
        put_times(f, visit_stats_phase_name(p), &v->stats.phase[p]);
}

static void write_token(const struct metrics_sources *w, struct buf *out)
{
    struct ask_figures a = ask_figures(w->ask);
    put(gauge(out, "token_up", "1 if the token works, otherwise 0. It is checked every 10 s."),
        token_monitor_is_healthy(w->token_monitor));
    put(gauge(out, "token_queue", "Requests that are waiting for the token."), (double)a.queue);

    struct family f = counter(out, "token_restarts_total", "Restarts of tokend and its workers.");
    put_by(f, "process", "tokend", (double)a.tokend_restarts);
    put_by(f, "process", "worker", (double)a.worker_restarts);
}

static void write_tpm_check(const struct node *n, struct buf *out)
{
    const struct tpm_feed_report r = tpm_feed_report(n->tpm_feed);
    put(gauge(out, "tpm_check_enforced", "1 if tokend enforces its own checks and has a user of its own, otherwise 0."),
        r.mode == TPM_CHECK_ENFORCES);
    put(gauge(out, "tpm_check_off", "1 if root has switched those checks off, otherwise 0."), r.mode == TPM_CHECK_OFF);
    put(gauge(out, "tpm_check_list_stale", "1 if tokend checks against a list that it cannot update, otherwise 0."),
        r.is_stale);
}

static void write_peers(const struct msg_audit *a, struct buf *out)
{
    static const char *const states[] = {"connected", "lost", "unseen", "gone", "damaged", "frozen"};
    struct family f = gauge(out, "peers", "Other nodes by their state, as shown by enfilade audit status.");
    for (size_t i = 0; i < COUNT_OF(states); i++) {
        unsigned count = 0;
        for (size_t k = 0; k < a->peers.count; k++)
            count += bytes_is(a->peers.at[k].state, states[i]);
        put_by(f, "state", states[i], count);
    }
}

static void put_lag(void *arg, const char *mirror, uint64_t entry_count)
{
    put_by(*(struct family *)arg, "mirror", mirror, (double)entry_count);
}

static void write_ledger(const struct mesh *m, const struct tolerance *losses, struct buf *out)
{
    struct msg_audit a;
    mesh_audit(m, &a);
    write_peers(&a, out);

    put(gauge(out, "log_entries", "Signed entries in this node's log."), (double)a.signed_size);
    put(gauge(out, "unverified_entries", "Stored entries that have not been verified yet."), (double)scrub_left(m));
    if (losses->why[0] != '\0')
        put(gauge(out, "spare_nodes",
                  "The most node failures that every secret can still tolerate, as this node sees it; negative if one "
                  "cannot be opened. It knows only its own links, so take the minimum of all nodes."),
            losses->margin);
    put(gauge(out, "cosigning", "1 if this node would store and cosign new entries of other nodes, otherwise 0."),
        mesh_fault(m)->code == 0);

    if (a.mirrors == 0)
        return;
    size_t able = 0;
    (void)mesh_cosigners(m, &able);

    put(gauge(out, "mirrors_cosigning", "Mirrors of this node's log that would cosign now."), (double)able);
    put(gauge(out, "log_unconfirmed_entries",
              "Entries in this node's log that a quorum of mirrors has not cosigned yet."),
        a.signed_size > a.confirmed_size ? (double)(a.signed_size - a.confirmed_size) : 0);
    put(gauge(out, "confirmation_age_seconds",
              "Time since the last confirmation, or since the node started if there was none. It also grows on an idle "
              "node."),
        seconds(mesh_confirmation_age_ms(m)));
    struct family f = gauge(out, "mirror_lag_entries", "Entries in this node's log that a mirror does not have yet.");
    mesh_each_lag(m, put_lag, &f);
}

int prometheus_write(const struct metrics_sources *w, struct buf *out)
{
    struct health *health = calloc(1, sizeof(*health));
    if (health == NULL)
        return ERR_NOMEM;
    health_fill(w->papers, w->visits->mesh, NULL, health);

    write_node(w, out);
    write_documents(w->node, &health->message.health, out);
    write_backups(w->node, w->backup_monitor, out);
    write_refusals(&health->message.health, out);
    write_endings(w, out);
    write_store(w->node, out);
    if (w->node->config->hsm) {
        write_visits(w->visits, out);
        write_token(w, out);
        write_tpm_check(w->node, out);
    }
    if (w->visits->mesh != NULL)
        write_ledger(w->visits->mesh, &health->losses, out);

    free(health);
    return buf_ok(out) ? 0 : ERR_NOMEM;
}
