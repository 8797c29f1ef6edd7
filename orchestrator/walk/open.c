/* open: finds a secret's documents, walks their chain, and decrypts the payload. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/rng.h"
#include "common/dial/keepalive.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/base/retry.h"
#include "orchestrator/base/workload_files.h"
#include "orchestrator/documents/recheck.h"
#include "orchestrator/seal/payload_file.h"
#include "orchestrator/walk/expiry_notice.h"
#include "orchestrator/walk/needed_evidence.h"
#include "orchestrator/walk/open_inside.h"
#include "orchestrator/walk/payload_download.h"
#include "orchestrator/walk/payload_key.h"
#include "orchestrator/walk/walk_group.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ATTEMPTS_MAX 4        /* documents may change under a walk, and one change may have several steps */
#define CHAINS_MAX 4          /* that are walked for one set of documents */
#define WARM_MS 3000          /* for members to answer that are only kept warm */
#define ATTESTER_RETRY_MS 250 /* pause before a TPM that is not there is looked for again */

/* ---- life */

int open_new(const char *config_path, struct enf **ret, struct err *err)
{
    TRY(secret_setup_workload(err));
    return open_load(config_path, ret, err);
}

struct open_shared {
    atomic_uint references;
    struct shared_notes *notes;
};

static int load_attesters(struct enf *e, struct err *err)
{
    struct attesters *all = NULL;
    if (e->attesters != NULL)
        return 0;

    int rc = attesters_new(&all, err);
    for (size_t i = 0; rc == 0 && i < e->config->attester_count; i++)
        rc = attesters_add(all, (const char *const *)e->config->attesters[i], err);

    if (rc == 0)
        e->attesters = all;
    else
        attesters_free(all);
    return rc;
}

static int make_loop_and_pool(struct enf *e, struct err *err)
{
    e->doing = "the start of the call";
    if (loop_new(&e->loop) != 0)
        return err_set(err, ERR_NOMEM, "cannot create an event loop");
    if (dial_pool_new(e->config->proxy, &e->pool) != 0)
        return err_nomem(err);
    return 0;
}

int open_load(const char *config_path, struct enf **ret, struct err *err)
{
    TRY(workload_files_check_access(config_path, err));
    struct enf *e = calloc(1, sizeof(*e));
    if (e == NULL)
        return err_nomem(err);

    int rc = config_load(config_path, &e->config, err);
    if (rc == 0)
        rc = make_loop_and_pool(e, err);
    if (rc == 0)
        rc = depot_open_workload(e->config, e->loop, NULL, &e->depot, err);
    if (rc != 0) {
        open_free(e);
        return rc;
    }

    *ret = e;
    return 0;
}

/* A mistake in the attesters' settings is reported by each walk. */
int open_share(struct enf *e, struct err *err)
{
    struct open_shared *shared = calloc(1, sizeof(*shared));
    if (shared == NULL || load_attesters(e, &(struct err){0}) == ERR_NOMEM || shared_notes_new(&shared->notes) != 0) {
        free(shared);
        return err_nomem(err);
    }

    shared->references = 1;
    e->shared = shared;
    depot_share(e->depot, shared->notes);
    return 0;
}

int open_sibling(const struct enf *e, struct enf **ret)
{
    struct enf *sibling = calloc(1, sizeof(*sibling));
    if (sibling == NULL)
        return ERR_NOMEM;

    sibling->config = e->config;
    sibling->shared = e->shared;
    e->shared->references++;
    if (make_loop_and_pool(sibling, &(struct err){0}) != 0) {
        open_free(sibling);
        return ERR_NOMEM;
    }

    sibling->attesters = attesters_ref(e->attesters);
    *ret = sibling;
    return 0;
}

static void notify_unreadable_files(struct enf *e, const struct err *why)
{
    char text[ERR_TEXT_MAX + 64];
    snprintf(text, sizeof(text), "%s; the files that were read earlier stay in use", why->text);
    notices_add(&e->notices,
                &(struct enf_notice){.severity = ENF_WARNING, .what = NOTICES_FILES, .name = "", .text = text});
}

int open_load_sibling(struct enf *e, struct err *err)
{
    if (e->depot != NULL)
        return 0;

    e->doing = "reading the documents and the workload's files";
    int rc = depot_open_workload(e->config, e->loop, e->shared->notes, &e->depot, err);
    if (rc != 0)
        notify_unreadable_files(e, err);
    return rc;
}

static void release_shared(struct enf *e)
{
    if (e->shared != NULL && --e->shared->references > 0)
        return;

    if (e->shared != NULL)
        shared_notes_free(e->shared->notes);
    free(e->shared);
    config_free(e->config);
}

void open_free(struct enf *e)
{
    if (e == NULL)
        return;
    walk_free(e->walk);
    document_unref(e->chain);
    document_unref(e->envelope);

    depot_close(e->depot);
    dial_pool_free(e->pool);

    attesters_free(e->attesters); /* first, so that the quoter's thread closes them */
    quoter_stop(e->quoter);
    loop_wakeup_free(e->quoted);

    loop_free(e->loop, OPEN_CLOSE_MS / 2);
    quoter_free(e->quoter, OPEN_CLOSE_MS / 2);

    notices_done(&e->notices);
    release_shared(e);
    free(e);
}

/* ---- notices */

static void notify_unsaved_state(struct enf *e)
{
    const struct err *unsaved = depot_unsaved(e->depot);
    char text[ERR_TEXT_MAX + 128];
    if (unsaved->code == 0)
        return;

    snprintf(text, sizeof(text),
             "state: %s; secrets still open, but after a restart older documents would be accepted again",
             unsaved->text);
    notices_add(&e->notices,
                &(struct enf_notice){.severity = ENF_WARNING, .what = "state", .name = e->config->state, .text = text});
}

static void notify_expiring(struct enf *e, const struct gather_result *p)
{
    static const enum document_type types[] = {DOCUMENT_ROOT, DOCUMENT_ROSTER, DOCUMENT_INVENTORY, DOCUMENT_STATUS};
    const struct shelf *shelf = depot_shelf(e->depot);
    uint64_t now = now_ms();
    for (size_t i = 0; i < COUNT_OF(types); i++)
        expiry_notice_document(&e->notices, shelf_find(shelf, types[i], BYTES_NONE), now);
    expiry_notice_document(&e->notices, p->policy, now);
    expiry_notice_document(&e->notices, p->envelope, now);
}

static void notify_expiring_device(struct enf *e)
{
    const struct certificate_summary *device = depot_device(e->depot);
    if (device != NULL)
        expiry_notice_device(&e->notices, device->name, device->from_ms, device->to_ms, now_ms());
}

/* ---- attester */

struct opening { /* of the attester */
    bool busy;
    struct err err;
};

static void on_opened(void *arg, const struct attest_result *, const struct err *why)
{
    struct opening *o = arg;
    o->busy = false;
    if (why != NULL)
        o->err = *why;
}

static void on_quoted(void *arg)
{
    quoter_collect(((struct enf *)arg)->quoter);
}

/* No thread is started for attesters that the policy has no use for. */
static int need_quoter(struct enf *e, const struct attest_order *order, struct err *err)
{
    if (e->quoter != NULL)
        return 0;
    TRY(load_attesters(e, err));
    if (!attesters_may_make(e->attesters, order))
        return 0;

    if (e->quoted == NULL && loop_wakeup_new(e->loop, on_quoted, e, &e->quoted) != 0)
        return err_nomem(err);
    return quoter_new(attesters_ref(e->attesters), loop_wakeup_send, e->quoted, &e->quoter, err);
}

static bool extend_for_attester(struct enf *e, const struct open_order *o)
{
    const struct walk_busy_wait *wait = &o->busy_wait;
    if (wait->extend == NULL || !wait->extend(wait->arg, o->deadline_ms, "attester", RETRY_SLOW_TEXT))
        return false;

    e->until_ms = loop_now_ms(e->loop) + o->deadline_ms;
    return true;
}

static int try_attester(struct enf *e, const struct open_order *given, const struct attest_order *order,
                        struct err *err)
{
    struct opening o = {.busy = true};
    struct quote *quote = NULL;
    TRY(quoter_ask(e->quoter, order, on_opened, &o, &quote, err));

    /* No nonce is ageing yet, and deriving a key can be slow. */
    const uint64_t began_ms = loop_now_ms(e->loop);
    while (!loop_run_while(e->loop, &o.busy, max_u64(e->until_ms, began_ms))) {
        const bool is_cancelled = loop_is_cancelled(e->loop);
        if (!is_cancelled && extend_for_attester(e, given))
            continue;

        quote_cancel(quote);
        if (is_cancelled)
            return err_plain(err, ERR_CANCELLED);
        quoter_explain_silence(e->quoter, loop_now_ms(e->loop) - began_ms, err);
        return ERR_DEADLINE;
    }

    if (o.err.code == 0 && loop_now_ms(e->loop) - began_ms >= WALK_SLOW_ATTESTER_MS)
        (void)extend_for_attester(e, given); /* the walk needs time too */
    if (o.err.code != 0 && err != NULL)
        *err = o.err;
    return o.err.code;
}

static struct attest_order order_to_open(const struct policy_template *t)
{
    struct attest_order order = {.bound = false};
    for (size_t i = 0; i < t->stage_count; i++)
        needed_evidence_add(&t->stages[i].factors, &order);
    return order;
}

static void on_woken(void *arg, const struct attest_result *result, const struct err *why)
{
    (void)arg, (void)result, (void)why; /* open_attester will ask again */
}

/* A TPM is slow to make its key. It can do that while we ask for documents, if those that we hold already show that it
 * will be needed. */
static void wake_attester(struct enf *e, const struct open_order *o)
{
    const struct shelf *shelf = depot_shelf(e->depot);
    if (e->quoter != NULL || o->key_operation.is_public_only)
        return;

    const struct document *envelope = shelf_find_envelope(shelf, o->wanted.owner.public, o->wanted.envelope);
    const struct document *policy =
        envelope != NULL ? shelf_policy_in_force(shelf, bytes_str(envelope->envelope.policy_name)) : NULL;
    if (policy == NULL || policy->policy.template_count != 1)
        return;

    const struct attest_order order = order_to_open(&policy->policy.templates[0]);
    struct quote *quote = NULL;
    if (need_quoter(e, &order, &(struct err){0}) == 0 && e->quoter != NULL)
        (void)!quoter_ask(e->quoter, &order, on_woken, NULL, &quote, NULL);
}

/* Call it before any node is asked. At boot the TPM may appear later than the workload starts, so it is waited for. */
static int open_attester(struct enf *e, const struct open_order *o, const struct gather_result *p, struct err *err)
{
    const struct attest_order order = order_to_open(policy_template(&p->policy->policy, p->chain->chain.template));
    TRY(need_quoter(e, &order, err));
    if (e->quoter == NULL || !attesters_may_make(quoter_attesters(e->quoter), &order))
        return 0;

    struct err why = {0};
    int rc = try_attester(e, o, &order, &why);
    while (rc == ERR_UNAVAILABLE && loop_now_ms(e->loop) < e->until_ms) {
        const char *name = attesters_latest(quoter_attesters(e->quoter)).label;
        char text[ERR_TEXT_MAX + 64];
        snprintf(text, sizeof(text), "%s; waiting for it until the deadline", why.text);
        notices_add(&e->notices,
                    &(struct enf_notice){.severity = ENF_NOTE, .what = "waiting", .name = name, .text = text});

        loop_pause(e->loop, ATTESTER_RETRY_MS);
        struct err again = {0};
        rc = try_attester(e, o, &order, &again);
        if (rc == ERR_DEADLINE && loop_now_ms(e->loop) >= e->until_ms) /* the deadline cut this try short */
            rc = ERR_UNAVAILABLE;
        else
            why = again;
    }

    if (rc != 0)
        return err_set(err, rc, "%s", why.text);
    return 0;
}

/* ---- walk and payload */

static struct walk_secrets only_secret(const struct open_order *o, const struct gather_result *p)
{
    return (struct walk_secrets){
        .envelopes = {p->envelope}, .keeps_generation = {o->keeps_generation || o->wanted.generation > 0}, .count = 1};
}

static int walk_to_key(struct enf *e, const struct open_order *o, const struct gather_result *p,
                       const struct walk_secrets *secrets, const struct gather_request *search, struct secret **ret_key,
                       struct err *err)
{
    document_unref(e->chain);
    e->chain = NULL;
    if (secrets->count > 1)
        TRY(walk_group_chain(p->chain, secrets, &e->chain, err));
    else
        TRY(key_operation_chain(&o->key_operation, p->envelope, p->chain, &e->chain, err));

    if (loop_is_cancelled(e->loop))
        return err_plain(err, ERR_CANCELLED);

    e->doing = "the attester";
    (void)!depot_tls(e->depot, &(struct tls_context *){NULL}, NULL); /* while it starts; the walk reports a failure */
    TRY(open_attester(e, o, p, err));
    if (e->recheck != NULL && e->recheck->stored->is_confirmed && recheck_is_outdated(e->recheck))
        return err_set(err, ERR_STALE, "the configuration server has newer documents");

    e->doing = "the walk";
    const struct walk_inputs in = {
        .depot = e->depot,
        .loop = e->loop,
        .quoter = e->quoter,
        .pool = e->pool,
        .network = e->config->network,
        .source = e->config->source,
        .vouchers = e->config->device_vouchers,
        .pcr_signature = e->config->pcr_signature,
        .chain = e->chain,
        .policy = p->policy,
        .secrets = *secrets,
        .until_ms = e->until_ms,
        .deadline_ms = o->deadline_ms,
        .hedge_ms = e->config->hedge_ms,
        .needs = &o->needs,
        .health = &e->health,
        .spreads = p->is_spread,
        .search = search,
        .found = p,
        .approval_options = {.reason = o->reason, .wait_ms = o->approval_wait_ms, .notices = &e->notices},
        .busy_wait = o->busy_wait,
        .notices = &e->notices,
        .observer = o->observer,
        .observer_arg = o->observer_arg};
    int rc = payload_key_obtain(&in, &e->walk, ret_key, err);

    if (o->busy_wait.extend != NULL && e->walk != NULL) /* documents may have changed, which needs another walk */
        e->until_ms = max_u64(e->until_ms, walk_until_ms(e->walk));
    return rc;
}

bool open_was_busy(const struct enf *e, int code)
{
    if (code != ERR_DEADLINE)
        return code == ERR_BUSY;
    return e->was_server_busy ||
           (e->walk != NULL && (walk_has_failure(e->walk, ERR_BUSY) || walk_was_attester_slow(e->walk)));
}

static struct open_order usual_order(const struct enf *e)
{
    return (struct open_order){.deadline_ms = e->config->deadline_ms,
                               .approval_wait_ms = e->config->approval_wait_ms,
                               .observer = e->observer,
                               .observer_arg = e->observer_arg};
}

int open_order_init(const struct enf *e, const char *name, struct open_order *ret, struct err *err)
{
    *ret = usual_order(e);
    TRY(config_resolve(e->config, name, &ret->wanted, err));
    ret->needs = ret->wanted.needs;
    return 0;
}

int open_key(struct enf *e, const struct gather_result *p, struct secret **ret_key, struct err *err)
{
    const struct open_order o = usual_order(e);
    walk_free(e->walk);
    e->walk = NULL;
    e->until_ms = loop_now_ms(e->loop) + e->config->deadline_ms;

    const struct walk_secrets secret = only_secret(&o, p);
    return walk_to_key(e, &o, p, &secret, NULL, ret_key, err);
}

static int announce_length(uint64_t len, open_begin begin, void *arg, struct err *err)
{
    if (begin == NULL)
        return 0;

    int rc = begin(arg, len);
    if (rc == ERR_TOO_LONG)
        return err_set(err, ERR_USAGE,
                       "the secret has %llu bytes, more than can be returned at once; `enfilade open` and "
                       "enf_set_output deliver it piece by piece",
                       (unsigned long long)len);
    return rc;
}

/* Draws the number that chooses among the members of a generated chain. The session id cannot do that, because it
 * depends on the chain. */
static uint64_t draw_spread(const struct enf *e)
{
    const struct rng rng = rng_system();
    uint64_t spread = 0;
    if (e->config->keeps_order || rng.fill(rng.arg, (uint8_t *)&spread, sizeof(spread)) != 0)
        return 0;
    return spread;
}

struct gather_request open_search(struct enf *e, const struct open_order *o)
{
    return (struct gather_request){.config = e->config,
                                   .depot = e->depot,
                                   .loop = e->loop,
                                   .notices = &e->notices,
                                   .until_ms = e->until_ms,
                                   .wanted = &o->wanted,
                                   .needs = &o->needs,
                                   .health = &e->health,
                                   .spread = draw_spread(e),
                                   .explanation = o->explanation,
                                   .needs_answer = o->needs_answer || o->key_operation.is_public_only,
                                   .asks_any_server = o->asks_any_server};
}

static void on_rechecked(void *arg)
{
    walk_documents_changed(((struct enf *)arg)->walk);
}

/* If the stored documents allow it, this returns them at once, and the servers are asked during the walk. */
static bool find_stored(struct enf *e, const struct open_order *o, struct gather_result *ret, struct recheck *recheck)
{
    *recheck = (struct recheck){.request = open_search(e, o), .stored = ret, .on_answer = on_rechecked, .arg = e};
    e->doing = "the search for a chain (the state directory or the chain's file)";
    if (o->key_operation.is_public_only || !gather_stored(&recheck->request, o->chain_path, ret))
        return false;

    e->recheck = recheck;
    recheck_start(recheck);
    return true;
}

/* Takes the result of the attempt so far, and returns ERR_STALE if it must be discarded. */
static int finish_recheck(struct enf *e, int rc, struct err *err)
{
    struct recheck *recheck = e->recheck;
    if (recheck == NULL)
        return rc;

    e->doing = "the configuration server's answer";
    bool must_repeat = recheck_finish(recheck, rc != 0);
    e->recheck = NULL;
    notify_unsaved_state(e);

    if (loop_is_cancelled(e->loop))
        return rc == ERR_CANCELLED ? rc : err_plain(err, ERR_CANCELLED);
    if (must_repeat && (rc == 0 || loop_now_ms(e->loop) < e->until_ms))
        return err_set(err, ERR_STALE, "the configuration server has newer documents");

    notify_expiring(e, recheck->stored);
    notify_expiring_device(e);
    return rc;
}

int open_find_papers(struct enf *e, const struct open_order *o, struct gather_result *ret, struct err *err)
{
    const struct gather_request s = open_search(e, o);
    e->doing = "the search for documents and chain (a server, the state directory or the chain's file)";
    int rc = gather_documents(&s, o->wanted.name, o->chain_path, ret, err);
    e->is_secret_absent = rc != 0 && ret->is_absent;
    e->was_server_busy |= ret->was_busy;

    notify_unsaved_state(e);
    if (rc == 0)
        notify_expiring(e, ret);
    if (rc != ERR_CLOCK) /* else it would be compared with the wrong time */
        notify_expiring_device(e);
    return rc;
}

int open_gather_documents(struct enf *e, const char *name, const char *chain_path, struct gather_result *ret,
                          struct err *err)
{
    struct open_order o;
    TRY(open_order_init(e, name, &o, err));
    o.chain_path = chain_path;
    e->until_ms = loop_now_ms(e->loop) + o.deadline_ms;
    return open_find_papers(e, &o, ret, err);
}

/* Connections that were made with another certificate are not used again. */
void open_refresh(struct enf *e)
{
    uint8_t before[HASH_LEN], after[HASH_LEN];
    struct dial_pool *pool = NULL;
    struct err why = {0};
    e->doing = "reading the documents directory and the workload's files";

    depot_device_hash(e->depot, before);
    if (depot_refresh(e->depot, &why) != 0)
        notify_unreadable_files(e, &why);
    depot_device_hash(e->depot, after);

    if (!hash_equal(before, after) && dial_pool_new(e->config->proxy, &pool) == 0) {
        dial_pool_free(e->pool);
        e->pool = pool;
    }
}

static void warm_up(struct enf *e, const struct document *chain)
{
    struct tls_context *tls;
    if (depot_tls(e->depot, &tls, NULL) != 0)
        return;

    const struct document *roster = shelf_roster(depot_shelf(e->depot));
    struct keepalive *w = keepalive_start(e->loop, tls, e->pool, e->config->source, roster, chain);
    if (w != NULL)
        (void)!loop_run_while(e->loop, keepalive_busy(w), loop_now_ms(e->loop) + WARM_MS);
    keepalive_free(w);
}

int open_prefetch(struct enf *e, const struct open_order *order, bool warm, struct err *err)
{
    CLEANUP(gather_result_done) struct gather_result p = {0};
    e->until_ms = loop_now_ms(e->loop) + order->deadline_ms;
    TRY(open_find_papers(e, order, &p, err));
    if (warm)
        warm_up(e, p.chain);
    return 0;
}

int open_version(struct enf *e, const struct open_order *order, struct document **ret, struct err *err)
{
    e->until_ms = loop_now_ms(e->loop) + order->deadline_ms;
    open_refresh(e);

    const struct gather_request s = open_search(e, order);
    e->doing = "the search for the current version";
    int rc = gather_version(&s, ret, err);

    e->is_secret_absent = rc == ERR_NOT_FOUND;
    notify_unsaved_state(e);
    return rc;
}

const struct document *open_other_version(struct enf *e, const struct open_order *order,
                                          const struct depot_other *other)
{
    const struct gather_request s = open_search(e, order);
    struct gather_result p = {.envelope = gather_other(&s, other->secret)};
    if ((other->fetched.generation == 0 && !other->is_unchanged) || p.envelope == NULL)
        return NULL;

    p.policy = shelf_policy_in_force(depot_shelf(e->depot), bytes_str(p.envelope->envelope.policy_name));
    notify_expiring(e, &p);
    return p.envelope;
}

static void remember_envelope(struct enf *e, const struct gather_result *p)
{
    document_unref(e->envelope);
    e->envelope = p != NULL ? document_ref(p->envelope) : NULL;
}

int open_walk_chains(struct enf *e, const struct open_order *o, struct gather_result *p,
                     const struct walk_secrets *secrets, struct secret **ret_key, struct err *err)
{
    const struct gather_request s = open_search(e, o);
    for (int i = 1;; i++) {
        const bool is_last = i == CHAINS_MAX;
        int rc = walk_to_key(e, o, p, secrets, is_last ? NULL : &s, ret_key, err);

        const bool lacks_members = rc != 0 && rc != ERR_CANCELLED && err_exit(rc) == EXIT_UNAVAILABLE;
        if (!lacks_members || is_last || !chain_selection_retry(&s, p))
            return finish_recheck(e, rc, err);
        if (err != NULL)
            *err = (struct err){0};
    }
}

int open_find_payload(struct enf *e, const struct open_order *o, const struct document *envelope,
                      struct payload_source *ret, struct err *err)
{
    TRY(key_operation_check_open(&o->key_operation, envelope, config_secret_name(&o->wanted), err));

    e->doing = "reading the payload";
    const struct payload_download from = {e->config, e->depot, e->loop, &e->until_ms, o->progress};
    TRY(announce_length(payload_plain_len(envelope->envelope.payload_len), o->begin, o->arg, err));
    return payload_download(&from, envelope, ret, err);
}

static int open_payload(struct enf *e, const struct open_order *o, struct gather_result *p, struct err *err)
{
    const struct walk_secrets secret = only_secret(o, p);
    struct secret *key = NULL;
    struct payload_source source = {0};

    int rc = open_find_payload(e, o, p->envelope, &source, err);
    if (rc == 0)
        rc = open_walk_chains(e, o, p, &secret, &key, err);

    e->doing = "delivering the payload";
    if (rc == 0)
        rc = payload_deliver(p->envelope, &source, key, o->sink, o->arg, err);

    secret_free(key);
    payload_source_done(&source);
    return rc;
}

static int use_key(struct enf *e, const struct open_order *o, struct gather_result *p, struct err *err)
{
    const struct walk_secrets secret = only_secret(o, p);
    struct secret *result = NULL;
    uint64_t len = 0;
    TRY(key_operation_check(&o->key_operation, p->envelope, &len, err));
    TRY(announce_length(len, o->begin, o->arg, err));

    if (!o->key_operation.is_public_only)
        TRY(open_walk_chains(e, o, p, &secret, &result, err));

    e->doing = "delivering the result";
    int rc = key_operation_deliver(&o->key_operation, p->envelope, result, o->sink, o->arg, err);
    secret_free(result);
    return rc;
}

/* Did the attempt fail because a change reached the nodes after this workload had fetched its documents? A chain that
 * the caller has named would stay the same. Nodes delete the payload of a withdrawn version. */
bool open_is_outdated(struct enf *e, const struct open_order *o, const struct gather_result *p, int rc)
{
    const struct chain_stage *first = &p->chain->chain.stages[0];
    const char *nodes[SLOT_MAX];
    size_t count = e->walk != NULL ? walk_disagreeing(e->walk, nodes) : 0;
    if (rc == 0 || rc == ERR_CANCELLED || o->chain_path != NULL)
        return false;

    if (count == 0 && rc == ERR_UNAVAILABLE && payload_is_on_nodes(&p->envelope->envelope))
        for (; count < first->count; count++)
            nodes[count] = first->members[count].node;

    const struct gather_request s = open_search(e, o);
    if (count == 0 && !walk_may_be_outdated(rc))
        return err_exit(rc) == EXIT_UNAVAILABLE && gather_has_other_repairs(&s, p);
    return gather_has_newer(&s, p, nodes, count);
}

struct unsealing { /* one call of open_unseal */
    struct open_order order;
    unsigned attempt_count;
    unsigned search_count; /* of attempts that did not start from the stored documents */
    bool is_outdated;      /* the last attempt failed, and newer documents were found */
};

static int unseal_once(struct enf *e, struct unsealing *u, struct err *err)
{
    struct open_order *o = &u->order;
    if (err != NULL)
        *err = (struct err){0};
    u->attempt_count++;
    u->is_outdated = false;

    /* The last attempt keeps its version, so that an owner who puts often cannot starve a reader. */
    o->keeps_generation = o->wanted.is_derived && u->attempt_count == ATTEMPTS_MAX;

    /* Only the first attempt may start from the stored documents. */
    struct gather_result p = {0};
    struct recheck recheck;
    if (u->attempt_count > 1 || !find_stored(e, o, &p, &recheck)) {
        if (loop_is_cancelled(e->loop)) /* A file that has hung once must not be opened again. */
            return err_plain(err, ERR_CANCELLED);
        u->search_count++;
        TRY(open_find_papers(e, o, &p, err));
    }
    remember_envelope(e, &p);

    int rc;
    if (o->key_operation.use != KEY_USE_NONE)
        rc = use_key(e, o, &p, err);
    else
        rc = open_payload(e, o, &p, err);
    rc = finish_recheck(e, rc, err); /* if it failed before the walk */

    if (rc != 0 && err != NULL && err->code == 0)
        err_plain(err, rc);
    u->is_outdated = open_is_outdated(e, o, &p, rc);
    if (rc == ERR_DEADLINE && p.fetch_error.code != 0)
        err_wrap(err, rc, "%s; then", p.fetch_error.text);
    if (rc == ERR_CLOCK) /* signed documents say best which clock is wrong */
        (void)!depot_clock(e->depot, now_ms(), err);

    gather_result_done(&p);
    return rc;
}

void open_start(struct enf *e, const struct open_order *order)
{
    walk_free(e->walk);
    e->walk = NULL;
    remember_envelope(e, NULL);
    e->is_secret_absent = false;

    e->until_ms = loop_now_ms(e->loop) + order->deadline_ms;
    open_refresh(e);
    wake_attester(e, order);
}

/* Newer documents are always worth another attempt. ERR_STALE without them is repeated only until the second search. */
static bool should_repeat(const struct unsealing *u, int rc)
{
    if (u->attempt_count == ATTEMPTS_MAX)
        return false;
    return u->is_outdated || (rc == ERR_STALE && u->search_count < 2);
}

int open_unseal(struct enf *e, const struct open_order *order, struct err *err)
{
    struct unsealing u = {.order = *order};
    open_start(e, order);

    int rc = unseal_once(e, &u, err);
    while (should_repeat(&u, rc))
        rc = unseal_once(e, &u, err);
    return rc;
}
