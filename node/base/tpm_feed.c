/* tpm_feed: compares what tokend was last given with what the shelf has now. */
#include "node/base/tpm_feed.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/shelf_bundle.h"
#include "common/documents/shelf_revision.h"
#include "node/token/handover.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define RETRY_MIN_MS 1000u
#define RETRY_MAX_MS 30000u
#define REFUSAL_PAUSE_MS 1000u /* Refusals cause at most one handover of the same documents in this time. */

struct version { /* of everything whose change makes a handover due */
    uint64_t tokend_restarts, socket_ns;
    uint8_t documents[HASH_LEN];
};

struct feed {
    struct tpm_feed table; /* first, so that it has the same address */
    uv_loop_t *loop;
    struct node *node;
    struct ask *ask;
    char path[PATH_MAX];

    uint64_t revision;           /* of the shelf, when `documents` was computed */
    uint8_t documents[HASH_LEN]; /* a hash of those that a bundle would have */

    struct handover *running;    /* or NULL */
    struct version begun;        /* of the last handover that was tried */
    uint8_t inventory[HASH_LEN]; /* which tokend has got, unless a handover has failed since */
    unsigned failure_count;      /* in a row */
    uint64_t begun_ms, ended_ms; /* monotonic */
    enum tpm_list_fault fault;   /* of the last handover that has ended */
    char reason[TPM_CHECK_REASON_MAX];

    struct tpm_feed_wait *waits;
    void (*stopped)(void *arg); /* set while it stops */
    void *stopped_arg;
};

static uint64_t monotonic_ms(const struct feed *f)
{
    return clock_monotonic_ms(&f->node->clock);
}

/* ---- what is due */

/* A status can name more policies than one hash may have fields, so the hashes form a chain. */
static void add_hash(uint8_t chain[HASH_LEN], const struct document *d)
{
    struct th *t = th_begin("tpm-feed");
    th_add(t, BYTES(chain, HASH_LEN));
    th_add(t, d != NULL ? BYTES_OF(d->hash) : BYTES_NONE);
    th_finish(t, chain);
}

/* The shelf's revision also changes when an old policy is loaded for a visit, which is no news for tokend. */
static void hash_documents(const struct shelf *s, uint8_t ret[HASH_LEN])
{
    const struct document *status = shelf_status(s);
    memset(ret, 0, HASH_LEN);
    add_hash(ret, shelf_root(s));
    add_hash(ret, shelf_roster(s));
    add_hash(ret, shelf_inventory(s));
    add_hash(ret, status);

    for (size_t i = 0; status != NULL && i < status->status.document_count; i++)
        add_hash(ret, shelf_policy_of_entry(s, &status->status.documents[i]));
}

static struct version current_version(struct feed *f)
{
    const uint64_t revision = shelf_revision(f->node->shelf);
    if (revision != f->revision)
        hash_documents(f->node->shelf, f->documents);
    f->revision = revision;

    struct stat s;
    struct version v = {.tokend_restarts = ask_figures(f->ask).tokend_restarts};
    if (stat(f->path, &s) == 0)
        v.socket_ns = (uint64_t)s.st_mtim.tv_sec * 1000000000U + (uint64_t)s.st_mtim.tv_nsec;
    memcpy(v.documents, f->documents, HASH_LEN);
    return v;
}

static bool is_same_tokend(const struct version *a, const struct version *b)
{
    return a->tokend_restarts == b->tokend_restarts && a->socket_ns == b->socket_ns;
}

/* tokend checks them by the system clock, so it would refuse them while that is wrong. */
static bool are_documents_fresh(const struct node *n)
{
    uint64_t now_ms = 0;
    return node_now_for_others(n, &now_ms, NULL) == 0 && shelf_fresh(n->shelf, now_ms, NULL) == 0;
}

static bool lacks_list(const struct feed *f)
{
    return (ask_tpm_check(f->ask) & TPM_CHECK_LACKS_LIST) != 0;
}

/* A list that was deleted or damaged after the last handover is made again, or else the failure gives the reason. */
static bool is_retry_due(const struct feed *f)
{
    const uint64_t pause_ms = min_u64((uint64_t)RETRY_MIN_MS << min_u64(f->failure_count, 20) >> 1, RETRY_MAX_MS);
    return (f->failure_count > 0 || lacks_list(f)) && monotonic_ms(f) - f->ended_ms >= pause_ms;
}

/* ---- one handover */

static void end_waits(struct feed *f, uint64_t until_ms)
{
    struct tpm_feed_wait *ended = NULL;
    for (struct tpm_feed_wait **at = &f->waits, *w; (w = *at) != NULL;) {
        if (w->until_ms > until_ms) {
            at = &w->next;
            continue;
        }
        *at = w->next;
        w->next = ended;
        ended = w;
    }

    for (struct tpm_feed_wait *w; (w = ended) != NULL;) {
        ended = w->next;
        w->has_timed_out = until_ms != UINT64_MAX;
        w->done(w->arg);
    }
}

static void note_result(struct feed *f, enum tpm_list_fault fault, struct bytes reason)
{
    f->ended_ms = monotonic_ms(f);
    f->fault = fault;
    WORDS_COPY_BYTES(f->reason, reason);
    f->failure_count = fault == TPM_FAULT_NONE ? 0 : f->failure_count + 1;
    if (f->failure_count == 2)
        log_warn("tokend does not accept the documents for its list: %s", f->reason);
}

static void begin_if_due(struct feed *f, bool is_forced);
static void finish_stopping(struct feed *f);

static void on_handed_over(void *arg, enum tpm_list_fault fault, struct bytes reason)
{
    struct feed *f = arg;
    f->running = NULL;
    if (f->stopped != NULL) {
        finish_stopping(f);
        return;
    }

    note_result(f, fault, reason);
    ask_workers_again(f->ask); /* root may have changed the mode */
    begin_if_due(f, false);
    if (f->running == NULL)
        end_waits(f, UINT64_MAX);
}

/* The inventory can be far larger than all other documents, and changes less often. */
static void send_documents(struct feed *f, bool is_known_to_tokend)
{
    const struct shelf *s = f->node->shelf;
    const bool has_inventory = is_known_to_tokend && hash_equal(f->inventory, shelf_inventory(s)->hash);
    memcpy(f->inventory, shelf_inventory(s)->hash, HASH_LEN);

    struct buf bundle;
    buf_init(&bundle, SHELF_BUNDLE_MAX);
    shelf_bundle_write(s, !has_inventory, &bundle);
    handover_send(f->running, bundle);
}

static void begin_if_due(struct feed *f, bool is_forced)
{
    if (f->running != NULL || f->stopped != NULL || mutant("LIE_DOCUMENTS"))
        return;

    const struct version now = current_version(f);
    const bool is_same = is_same_tokend(&now, &f->begun);
    const bool is_due = is_forced || !is_same || !hash_equal(now.documents, f->begun.documents) || is_retry_due(f);
    if (!is_due || !are_documents_fresh(f->node))
        return;

    f->begun = now;
    f->begun_ms = monotonic_ms(f);
    const int rc = handover_open(f->loop, f->path, f->node->config->token_uid, on_handed_over, f, &f->running);
    if (rc == 0)
        send_documents(f, is_same && !is_forced && f->failure_count == 0 && !lacks_list(f));
    else if (ask_tpm_check(f->ask) == TPM_CHECK_UNKNOWN && rc == ERR_NOT_FOUND) /* tokend is not running */
        note_result(f, TPM_FAULT_NONE, BYTES_NONE);
    else
        note_result(f, TPM_FAULT_OTHER, bytes_str("the node cannot connect to tokend's socket for it; restart tokend"));
}

/* ---- the table */

static bool on_await(struct tpm_feed *table, struct tpm_feed_wait *w)
{
    struct feed *f = (struct feed *)table;
    begin_if_due(f, monotonic_ms(f) - f->ended_ms >= REFUSAL_PAUSE_MS);
    if (f->running == NULL || f->stopped != NULL)
        return false;

    w->until_ms = monotonic_ms(f) + TPM_FEED_WAIT_MS;
    w->next = f->waits;
    f->waits = w;
    return true;
}

/* A visit waits for the first list, so the node still serves while that is being made. */
static struct tpm_feed_report on_report(const struct tpm_feed *table)
{
    const struct feed *f = (const struct feed *)table;
    const bool is_late = f->running != NULL && monotonic_ms(f) - f->begun_ms >= TPM_FEED_WAIT_MS;

    struct tpm_feed_report r = {.mode = (enum tpm_check_mode)(ask_tpm_check(f->ask) % TPM_CHECK_LACKS_LIST),
                                .fault = f->fault,
                                .reason = f->failure_count > 0 ? f->reason : "it is still making one"};
    r.lacks_list = lacks_list(f) && (f->failure_count > 0 || is_late);
    r.is_stale = !lacks_list(f) && f->failure_count >= 2 && r.mode != TPM_CHECK_OFF;
    return r;
}

/* ---- starting and stopping */

int tpm_feed_start(uv_loop_t *loop, struct node *n, struct ask *a, struct tpm_feed **ret)
{
    struct feed *f = calloc(1, sizeof(*f));
    if (f == NULL)
        return ERR_NOMEM;

    f->table = (struct tpm_feed){on_await, on_report};
    f->loop = loop;
    f->node = n;
    f->ask = a;
    f->revision = shelf_revision(n->shelf);
    hash_documents(n->shelf, f->documents);
    (void)snprintf(f->path, sizeof(f->path), "%s" TPM_CHECK_SOCKET_SUFFIX, n->config->socket);
    *ret = &f->table;
    return 0;
}

/* A node that catches up gets the roots first. A list with only those would refuse a missed inventory that the former
 * root role has signed, so until then only a visit causes a handover. */
void tpm_feed_tick(struct tpm_feed *table)
{
    struct feed *f = (struct feed *)table;
    if (!f->node->is_catching_up)
        begin_if_due(f, false);
    end_waits(f, monotonic_ms(f));
}

static void finish_stopping(struct feed *f)
{
    void (*stopped)(void *arg) = f->stopped;
    void *arg = f->stopped_arg;
    free(f);
    stopped(arg);
}

void tpm_feed_stop(struct tpm_feed *table, void (*stopped)(void *arg), void *arg)
{
    struct feed *f = (struct feed *)table;
    f->stopped = stopped;
    f->stopped_arg = arg;
    end_waits(f, UINT64_MAX);

    if (f->running != NULL)
        handover_cancel(f->running);
    else
        finish_stopping(f);
}
