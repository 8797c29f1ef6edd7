/* visit: the state machine of one workload's visit. After each event, visit_step decides what follows. */
#include "node/release/visit.h"
#include "common/admission/holders.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "node/collateral/collateral_reply.h"
#include "node/release/denial.h"
#include "node/release/visit_inside.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define RETRY_AFTER_MS 250u /* for a twin, or a table that is full */
#define ANNOUNCED_MAX 64    /* documents whose versions a Challenge can name */
#define REFUSED_RETRY_MS 1000u
#define TOKEN_DEADLINE_MS 3000u

/* Every event ends here, after it has stored its result in v. v may be freed afterwards. */
static void resume(struct visit *v);

/* ---- memory. A visit counts it itself, because it keeps its messages after a Challenge, and may outlive its
 * connection. */

static size_t *held_total(const struct visit *v)
{
    return v->peer.is_guest ? &v->visits->guests_held : &v->visits->held;
}

/* The parsed chain has another copy of its text. */
static size_t held_len(const struct visit *v)
{
    const size_t len = message_size(v->begin) + v->begin->begin.chain.len + message_size(v->attest_frame);
    return len > VISITS_OWN_BYTES && !mutant("VISIT_MEMORY") ? len - VISITS_OWN_BYTES : 0;
}

static int check_memory(const struct visit *v)
{
    const size_t max = v->peer.is_guest ? VISITS_GUESTS_HELD_MAX : VISITS_HELD_MAX;
    return held_len(v) > 0 && *held_total(v) > max ? ERR_BUSY : 0;
}

/* ---- creating and freeing */

static void add_to_list(struct visit *v)
{
    v->next = v->visits->first;
    if (v->next != NULL)
        v->next->previous = v;
    v->visits->first = v;
}

static void remove_from_list(struct visit *v)
{
    if (v->previous != NULL)
        v->previous->next = v->next;
    else
        v->visits->first = v->next;
    if (v->next != NULL)
        v->next->previous = v->previous;
}

static void visit_free(struct visit *v)
{
    remove_from_list(v);
    *held_total(v) -= held_len(v);
    fair_queue_remove(&v->visits->queue, &v->ticket);

    struct document *held[] = {v->chain, v->root, v->roster, v->inventory, v->status, v->policy};
    for (size_t i = 0; i < COUNT_OF(held); i++)
        document_unref(held[i]);
    for (size_t i = 0; i < CHAIN_ENVELOPES_MAX; i++)
        document_unref(v->envelopes[i]);

    free(v->secrets);
    free(v->entries);
    collateral_set_unref(v->stock);
    collateral_reply_note(v->node, &v->missing, v->peer.address, v->peer.is_guest);
    free(v->builds);
    message_free(v->begin);
    message_free(v->attest_frame);
    message_free(v->grant_owner);
    buf_done(&v->link_body);
    buf_done(&v->subjects);
    buf_done(&v->answer);
    buf_done(&v->quote);
    visit_approvals_free(v->approved);
    free(v->seen);
    free(v->verdict);
    free(v);
}

static void finish(struct visit *v)
{
    const struct visit_io *io = v->detached ? NULL : v->io;
    void *arg = v->arg;
    visit_free(v);
    if (io != NULL)
        io->finished(arg);
}

/* ---- the answers that end a visit */

static void answer(struct visit *v, const struct message *m)
{
    if (!v->detached)
        v->io->send(v->arg, m);
    finish(v);
}

static void answer_busy(struct visit *v)
{
    struct message m = {.type = MESSAGE_BUSY, .busy = {.retry_after_ms = RETRY_AFTER_MS}};
    if (v->ticket.state == TICKET_NONE)
        m.busy.retry_after_ms = fair_queue_retry_ms(&v->visits->queue, clock_monotonic_ms(&v->node->clock));

    v->node->counters.busy++;
    answer(v, &m);
}

static uint64_t retry_after(const struct visit *v)
{
    if (v->err.code == ERR_QUOTA && v->quota_used.end_ms > v->now_ms)
        return v->quota_used.end_ms - v->now_ms;
    return err_advice(v->err.code) == ADVICE_HERE ? REFUSED_RETRY_MS : 0;
}

static void on_denial(void *arg, struct bytes denial_id)
{
    struct visit *v = arg;
    struct message m = {.type = MESSAGE_DENY,
                        .deny = {.code = err_wire(v->err.code),
                                 .denial_id = denial_id,
                                 .retry_after_ms = retry_after(v),
                                 .secret = v->at_fault}};

    visit_stats_add_denial(&v->visits->stats, v->err.code);
    visit_log_denial(v, denial_id);
    answer(v, &m);
}

/* Writes the denial's entry, and then sends Deny. */
static void refuse(struct visit *v, int code)
{
    v->state = REFUSING;
    fair_queue_remove(&v->visits->queue, &v->ticket);

    if (v->err.code == 0) /* some checks return only a code */
        (void)err_plain(&v->err, code);
    visit_outcome_note_denial(v);
    visit_approvals_denied(v);

    const size_t position = v->at_fault > 0 ? v->at_fault - 1 : 0;
    struct msg_entry_details details;
    struct denial_facts f = {.why = &v->err,
                             .is_guest = v->peer.is_guest,
                             .address = v->peer.address,
                             .address_text = v->peer.address_text,
                             .device = v->device != NULL ? v->device->id : v->machines[0],
                             .stage = v->begin->begin.stage,
                             .slot = v->begin->begin.slot,
                             .walk_id = v->has_sid ? v->secrets[position].walk_id : NULL,
                             .policy_hash = v->policy != NULL ? v->policy->hash : NULL,
                             .verdict = v->verdict,
                             .details = visit_secret_details(v, position, &details) ? &details : NULL,
                             .refusal = visit_approvals_refusal(v)};
    denial_write(v->visits->denials, &f, on_denial, v);
}

static int need_documents(struct visit *v, const struct wants *w)
{
    struct message m = {.type = MESSAGE_NEED_DOCUMENTS, .need_documents.refused = err_wire(v->peer.refused)};
    m.need_documents.wants.at = (struct msg_document_want *)w->at;
    m.need_documents.wants.count = w->count;
    answer(v, &m);
    return 0;
}

static int answer_pending(struct visit *v)
{
    struct message m = {.type = MESSAGE_PENDING};
    TRY(visit_approvals_request(v, &m.pending.until_ms));
    answer(v, &m);
    return 0;
}

/* Checks everything again in the same loop iteration that sends the answer. Otherwise a revocation that arrived while
 * the visit waited for the token or the mirrors would not stop this release. */
static int hand_over(struct visit *v)
{
    TRY(judge_by_current_documents(v));
    TRY(visit_secret_check(v));
    if (v->changed)
        TRY(judge_chain(v));
    TRY(visit_evidence_recheck(v));
    TRY(visit_approvals_recheck(v));

    struct message m = {.type = MESSAGE_RELEASE,
                        .release = {.link = {v->grant.link_body, v->entry, v->receipt}, .answer = v->grant.answer}};
    v->node->counters.releases++;
    visit_outcome_note_grant(v);
    visit_log_grant(v);
    answer(v, &m);
    return 0;
}

/* ---- events: each stores its result in the visit, and resumes it */

static struct visit *visit_of(struct worker_job *job)
{
    return (struct visit *)((char *)job - offsetof(struct visit, job));
}

static void on_worked(struct worker_job *job, bool cancelled)
{
    struct visit *v = visit_of(job);
    if (cancelled)
        (void)err_set(&v->err, ERR_CLOSED, "the node is stopping");
    resume(v);
}

static void on_token(void *arg, const struct message *reply, const struct err *err)
{
    struct visit *v = arg;
    if (reply != NULL)
        (void)!issue_answer(v, reply); /* it leaves its error in v->err, for visit_step */
    else if (err->code == ERR_EVIDENCE)
        visit_quote_take_refusal(v, err);
    else
        v->err = *err;
    resume(v);
}

static void on_handed_over(void *arg)
{
    resume(arg);
}

static void on_written(struct log_append *a, const struct err *err)
{
    struct visit *v = a->arg;
    v->entry = a->entry_bytes;
    v->receipt = a->receipt;
    if (err != NULL)
        issue_failed(v, err);
    else
        visit_approvals_granted(v);
    resume(v);
}

static void on_reported(struct log_append *a, const struct err *err)
{
    struct visit *v = a->arg;
    v->entry = a->entry_bytes;
    v->receipt = a->receipt;
    if (err != NULL)
        issue_failed(v, err);
    resume(v);
}

static void take_receipt(struct visit *v, struct bytes entry, struct bytes receipt, const struct err *err)
{
    v->entry = entry;
    v->receipt = receipt;
    if (err != NULL)
        issue_failed(v, err);
    else if (v->grant_found && v->state != AWAITING_OLD_ENTRY)
        v->node->counters.reissues++;
    resume(v);
}

static void on_receipt(struct log_append *a, const struct err *err)
{
    take_receipt(a->arg, a->entry_bytes, a->receipt, err);
}

static void on_confirmed(struct mesh_wait *w, struct bytes receipt, const struct err *err)
{
    take_receipt(w->arg, w->append.entry_bytes, receipt, err);
}

/* ---- starting work. After 0, one of the events above follows. After an error, none does. */

static void run(struct worker_job *job)
{
    struct visit *v = visit_of(job);
    int rc = v->work(v);
    if (rc != 0 && v->err.code == 0)
        (void)err_plain(&v->err, rc);
}

static int begin_work(struct visit *v, enum visit_state state, struct worker_pool *pool, int (*work)(struct visit *v))
{
    v->state = state;
    v->work = work;
    v->job = (struct worker_job){.run = run, .done = on_worked};
    return worker_submit(pool, &v->job) == 0 ? 0 : ERR_BUSY;
}

/* Guests have a thread of their own, so that no device waits for them. */
static int await_worker(struct visit *v, enum visit_state state, int (*work)(struct visit *v))
{
    if (v->peer.is_guest)
        return begin_work(v, state, v->node->guest_worker, work);

    v->state = state;
    v->work = work;
    fair_queue_wait(&v->visits->queue, &v->ticket, RESOURCE_THREADS, clock_monotonic_ms(&v->node->clock));
    return 0;
}

static int await_token(struct visit *v)
{
    v->state = ASKING;
    v->ticket.has_several_shares = v->secret_count > 1;
    fair_queue_wait(&v->visits->queue, &v->ticket, RESOURCE_TOKEN, clock_monotonic_ms(&v->node->clock));
    return 0;
}

/* tokend may be right, because newer documents may have arrived during the visit. */
static int await_token_again(struct visit *v)
{
    TRY(judge_by_current_documents(v));
    if (v->changed)
        TRY(judge_chain(v));
    TRY(visit_approvals_recheck(v));
    return await_token(v);
}

static int await_handover(struct visit *v)
{
    v->state = HANDING_OVER;
    v->handover = (struct tpm_feed_wait){.done = on_handed_over, .arg = v};
    if (tpm_feed_await(v->node->tpm_feed, &v->handover))
        return 0;
    return await_token_again(v);
}

/* ERR_BUSY if the node is overloaded. */
static int admit(struct visit *v)
{
    const uint8_t *owner = v->peer.is_guest && !mutant("GUEST_QUEUE") ? NULL : v->envelopes[0]->envelope.owner;
    v->visits->queue.thread_count = v->node->config->workers;
    if (!fair_queue_admit(&v->visits->queue, &v->ticket, owner, clock_monotonic_ms(&v->node->clock)))
        return ERR_BUSY;
    return 0;
}

/* Anybody can name any owner's secret, so a guest counts for that owner only once it has passed all factors. If the
 * owner's queue is full, it stays in that of the guests, because Busy would waste its evidence. */
static void join_owner(struct visit *v)
{
    struct fair_queue *q = &v->visits->queue;
    const uint64_t now_ms = clock_monotonic_ms(&v->node->clock);
    fair_queue_remove(q, &v->ticket);
    if (!fair_queue_admit(q, &v->ticket, v->envelopes[0]->envelope.owner, now_ms))
        (void)fair_queue_admit(q, &v->ticket, NULL, now_ms);
}

/* A workload wants the current version, and its configuration server may lag behind. */
static struct msg_document_version current_envelope(const struct visit *v, size_t position)
{
    const struct document *d = v->envelopes[position];
    const struct visit_secret *s = &v->secrets[position];
    const bool is_other = s->current_generation != d->version;
    return (struct msg_document_version){bytes_str(document_type_name(d->type)), bytes_str(d->name),
                                         is_other ? s->current_generation : d->version,
                                         BYTES(is_other ? s->current_hash : d->hash, HASH_LEN)};
}

static size_t list_versions(const struct visit *v, struct msg_document_version ret[ANNOUNCED_MAX])
{
    struct document *docs[] = {v->root, v->roster, v->inventory, v->status, v->policy};
    size_t count = 0;
    for (size_t i = 0; i < COUNT_OF(docs); i++)
        if (docs[i] != v->inventory || !v->peer.is_guest) /* a guest may not fetch the inventory */
            ret[count++] =
                (struct msg_document_version){bytes_str(document_type_name(docs[i]->type)), bytes_str(docs[i]->name),
                                              docs[i]->version, BYTES(docs[i]->hash, HASH_LEN)};

    for (size_t i = 0; i < v->secret_count; i++)
        ret[count++] = current_envelope(v, i);

    for (size_t i = 0; i < v->secret_count && count < ANNOUNCED_MAX; i++) {
        const struct envelope_repairs *repairs = &v->envelopes[i]->envelope.repairs;
        if (repairs->count > 0)
            ret[count++] =
                (struct msg_document_version){bytes_str(HOLDERS_VERSION_TYPE), bytes_str(v->envelopes[i]->name),
                                              repairs->count, BYTES(repairs->digest, HASH_LEN)};
    }
    return count;
}

/* After a rollback, the current envelope has a lower generation. */
static bool is_news(const struct visit *v, const struct msg_document_version *ours,
                    const struct msg_document_version *theirs)
{
    if (!bytes_equal(ours->type, theirs->type))
        return false;

    bool is_envelope = document_type_from(ours->type) == DOCUMENT_ENVELOPE;
    if ((is_envelope || bytes_is(ours->type, HOLDERS_VERSION_TYPE)) && !judge_is_about(v, theirs, ours->name))
        return false;
    return is_envelope ? ours->version != theirs->version : ours->version > theirs->version;
}

/* Returns whether a Challenge would tell the workload of a newer version than its Begin names. */
static bool has_newer_documents(const struct visit *v)
{
    const struct msg_begin *b = &v->begin->begin;
    struct msg_document_version ours[ANNOUNCED_MAX];
    size_t count = list_versions(v, ours);
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < b->versions.count; j++)
            if (is_news(v, &ours[i], &b->versions.at[j]))
                return !mutant("NEWER_HELD");
    return false;
}

/* v->nonce is the one that the evidence must be made for. */
static int prepare_for_evidence(struct visit *v)
{
    struct node *n = v->node;
    v->challenged_ms = clock_monotonic_ms(&n->clock);
    int rc = 0;
    for (size_t i = 0; i < v->secret_count && rc == 0; i++)
        rc = n->rng.fill(n->rng.arg, v->secrets[i].salt, SALT_LEN);

    if (rc != 0 || v->io->exporter(v->arg, v->nonce, v->exporter) != 0)
        return err_set(&v->err, ERR_INTERNAL, "cannot bind the visit to its connection");
    return 0;
}

static int send_challenge(struct visit *v)
{
    struct node *n = v->node;
    char names[APPRAISE_LEAVES_MAX][APPRAISE_NAME_MAX];
    size_t count = 0;

    if (n->rng.fill(n->rng.arg, v->nonce, NONCE_LEN) != 0 ||
        appraise_names(&v->stage->factors, names, APPRAISE_LEAVES_MAX, &count) != 0)
        return err_set(&v->err, ERR_INTERNAL, "cannot create a challenge");
    TRY(prepare_for_evidence(v));

    struct msg_factor factors[APPRAISE_LEAVES_MAX];
    struct msg_document_version versions[ANNOUNCED_MAX];
    struct message m = {.type = MESSAGE_CHALLENGE, .challenge = {.ttl_ms = NONCE_TTL_MS}};
    for (size_t i = 0; i < count; i++)
        factors[i] = (struct msg_factor){bytes_str(names[i])};
    m.challenge.nonce = BYTES_OF(v->nonce);
    m.challenge.factors.at = factors;
    m.challenge.factors.count = count;
    m.challenge.versions.at = versions;
    m.challenge.versions.count = list_versions(v, versions);

    v->state = CHALLENGED;
    fair_queue_set(&v->visits->queue, &v->ticket, TICKET_CHALLENGED, v->challenged_ms);
    n->counters.challenges++;
    v->io->send(v->arg, &m);
    return 0;
}

static int start_appraisal(struct visit *v, const struct msg_attest *attest)
{
    v->attest = attest;
    v->stock = collateral_set_ref(v->node->stock);
    v->collateral = collateral_set_source(v->stock);
    v->collateral.note_missing = collateral_missing_note;
    v->collateral.notes = &v->missing;
    TRY(judge_attest(v));
    return await_worker(v, APPRAISING, visit_evidence_verify);
}

/* The Begin has passed every check. Its own Attest counts only if a Challenge would tell the workload nothing new. */
static int appraise_or_challenge(struct visit *v)
{
    const struct msg_begin *b = &v->begin->begin;
    if (b->nonce.len != NONCE_LEN || has_newer_documents(v))
        return send_challenge(v);
    if (!v->io->spend_nonce(v->arg, b->nonce))
        return send_challenge(v);

    memcpy(v->nonce, b->nonce.p, NONCE_LEN);
    TRY(prepare_for_evidence(v));
    return start_appraisal(v, &b->attest);
}

static int ask_release(struct visit *v)
{
    struct issue_question q;
    TRY(issue_question(v, &q));

    struct token *token = v->ticket.resource == RESOURCE_SPARE_WORKER ? v->visits->priority_token : v->node->token;
    int rc = token->ask(token, &q.message, TOKEN_DEADLINE_MS, on_token, v);
    if (rc != 0 && rc != ERR_BUSY)
        return err_set(&v->err, rc, "cannot send the request to the token: %s", token->health(token));
    return rc;
}

/* With a slow token, the wait for signatures is most of a visit, and other visits should be admitted meanwhile. */
static void join_batch(struct visit *v)
{
    if (node_log_is_slow(v->node->log))
        fair_queue_set(&v->visits->queue, &v->ticket, TICKET_BATCHED, clock_monotonic_ms(&v->node->clock));
}

/* `state` is WRITING for a new grant, and REISSUING for an existing one. */
static int write_entry(struct visit *v, enum visit_state state)
{
    v->state = state;
    if (state == WRITING)
        TRY(issue_grant(v));
    else
        TRY(issue_reissue(v));

    v->append.done = on_written;
    v->append.may_wait_for_round =
        judge_asks_mirrors(v) &&
        !fair_queue_has_priority(&v->visits->queue, &v->ticket, clock_monotonic_ms(&v->node->clock));

    join_batch(v);
    int rc = node_log_append(v->node->log, &v->append);
    if (rc == 0 || rc == ERR_BUSY)
        return rc;

    struct err err = {.code = 0};
    const struct err *broken = node_log_broken(v->node->log);
    (void)err_set(&err, rc, "the ledger is not accepting entries%s%.400s", broken != NULL ? ": " : "",
                  broken != NULL ? broken->text : "");
    issue_failed(v, &err);
    return v->err.code;
}

static int write_report(struct visit *v)
{
    v->state = REPORTING;
    TRY(visit_report_fill_entry(v));
    v->append.done = on_reported;
    int rc = node_log_append(v->node->log, &v->append);
    if (rc != 0 && rc != ERR_BUSY)
        return err_set(&v->err, ERR_STORAGE, "the ledger is not accepting entries");
    return rc;
}

static int await_mirrors(struct visit *v, enum visit_state state)
{
    v->state = state;
    v->wait = (struct mesh_wait){.done = on_confirmed, .arg = v, .accepts_majority = v->stage->audit == AUDIT_MAJORITY};
    join_batch(v);
    mesh_confirm(v->visits->mesh, &v->wait, v->grant.entry_index);
    return 0;
}

static int fetch_receipt(struct visit *v)
{
    v->state = FETCHING;
    v->append = (struct log_append){.arg = v, .done = on_receipt};
    int rc = node_log_receipt(v->node->log, &v->append, v->grant.entry_index);
    if (rc != 0 && rc != ERR_BUSY)
        return err_set(&v->err, rc, "no receipt for entry %llu", (unsigned long long)v->grant.entry_index);
    return rc;
}

/* ---- from each state to the next */

/* Passes the links' checkpoints to replication, which detects a log that was forked for this workload alone. */
static void show_links(const struct visit *v)
{
    if (v->visits->mesh == NULL || mutant("SHOWN"))
        return;

    for (size_t i = 0; i < v->seen->count; i++)
        mesh_shown(v->visits->mesh, v->seen->at[i].node, v->seen->at[i].note);
}

/* Is another visit working on the same grant? Only one may, so that the token is not asked twice for it. */
static bool has_twin(const struct visit *v)
{
    if (mutant("ONCE"))
        return false;

    for (const struct visit *o = v->visits->first; o != NULL; o = o->next) {
        bool is_at_grant = o->state > APPRAISING && o->state < REFUSING;
        if (o != v && is_at_grant && memcmp(o->grant_key, v->grant_key, GRANT_KEY_LEN) == 0)
            return true;
    }
    return false;
}

/* Takes the next step after v->state has succeeded. After an error nothing was started. After 0, v may be freed. */
static int check_and_advance(struct visit *v)
{
    struct wants w = {.count = 0};
    struct worker_pool *workers = v->peer.is_guest ? v->node->guest_worker : v->node->workers;

    switch (v->state) {
    case ARRIVED: /* with a Begin */
        TRY(check_memory(v));
        TRY(judge_begin(v));
        return begin_work(v, PARSING, workers, judge_parse);

    case PARSING: /* the chain can be read */
        TRY(judge_documents(v, &w));
        if (w.count > 0)
            return need_documents(v, &w);
        TRY(admit(v));
        return await_worker(v, JUDGING, judge_walk);

    case JUDGING: /* the chain is admissible, and the links of the earlier stages hold */
        show_links(v);
        judge_newer(v, &w);
        if (w.count > 0)
            return need_documents(v, &w);
        TRY(visit_secret_check(v));
        if (v->begin->begin.opened_with.len == 0)
            return appraise_or_challenge(v);
        TRY(judge_by_current_documents(v));
        return write_report(v);

    case REPORTING: /* the entry is on the disk */
        answer(v,
               &(struct message){.type = MESSAGE_RELEASE, .release.link = {.entry = v->entry, .receipt = v->receipt}});
        return 0;

    case CHALLENGED: /* Attest has come */
        TRY(check_memory(v));
        return start_appraisal(v, &v->attest_frame->attest);

    case APPRAISING: /* the evidence is verified, and meets the policy except perhaps for approvals */
        TRY(visit_approvals_collect(v));
        if (has_twin(v))
            return ERR_BUSY;
        return begin_work(v, LOOKING, v->node->store_thread, issue_look);

    case LOOKING: /* there is a grant that may be issued again, or none and a unit of each quota */
        if (visit_approvals_are_missing(v))
            return answer_pending(v);
        if (v->peer.is_guest)
            join_owner(v);
        if (!v->grant_found)
            return await_token(v);
        if (judge_asks_mirrors(v))
            return await_mirrors(v, AWAITING_OLD_ENTRY);
        return write_entry(v, REISSUING);

    case AWAITING_OLD_ENTRY: /* the grant's entry is confirmed, so late mirrors cannot waste this reissue */
        return write_entry(v, REISSUING);

    case ASKING: /* the token has answered, or its TPM check has refused the first attempt */
        if (v->answer.len == 0)
            return await_handover(v);
        return write_entry(v, WRITING);

    case HANDING_OVER: /* tokend has had the current documents */
        return await_token_again(v);

    case WRITING: /* entry, grant and quota are on the disk */
        if (judge_asks_mirrors(v))
            return await_mirrors(v, CONFIRMING);
        return hand_over(v);

    case REISSUING: /* the entry of the reissue is on the disk */
        if (judge_asks_mirrors(v))
            return await_mirrors(v, CONFIRMING);
        return fetch_receipt(v);

    case CONFIRMING: /* a quorum of mirrors has cosigned the grant's entry */
    case FETCHING:   /* the grant's entry has today's receipt */
        return hand_over(v);

    case REFUSING: /* on_denial answers */
        break;
    }
    return err_set(&v->err, ERR_INTERNAL, "the visit is in a state that has no next step");
}

/* A visit whose entry is not confirmed yet continues after its connection has closed. A workload that returns for the
 * grant meanwhile is told to wait (has_twin), and spends no reissue. */
static bool keeps_place(const struct visit *v)
{
    return v->state == WRITING && v->err.code == 0 && judge_asks_mirrors(v);
}

/* Runs when the work of v->state has ended, with its result in v->err. v may be freed afterwards. */
static void visit_step(struct visit *v)
{
    bool is_granted = v->state == CONFIRMING || v->state == FETCHING; /* then even ERR_BUSY is a denial */
    visit_log_phase(v);

    if (v->detached && !keeps_place(v)) {
        if (is_granted || (v->state >= WRITING && v->err.code == 0))
            visit_log_grant(v);
        finish(v);
        return;
    }

    int rc = v->err.code;
    if (rc == 0)
        rc = check_and_advance(v);
    if (rc == ERR_BUSY && !is_granted)
        answer_busy(v);
    else if (rc != 0)
        refuse(v, rc);
}

/* ---- the queue (fair_queue.h) */

/* Starts the work that v has queued for, unless its wait timed out or its connection is gone. */
static void start_queued_work(struct visit *v)
{
    int rc = ERR_BUSY;
    if (v->ticket.state == TICKET_SERVED && !v->detached) {
        if (v->state == ASKING)
            rc = ask_release(v);
        else
            rc = begin_work(v, v->state, v->node->workers, v->work);
    }
    if (rc == 0)
        return;

    fair_queue_remove(&v->visits->queue, &v->ticket);
    if (rc == ERR_BUSY)
        answer_busy(v);
    else
        refuse(v, rc);
}

/* Frees v's slot, takes its step, and fills the free slots. On an idle node, v itself gets the next slot at once. */
static void resume(struct visit *v)
{
    struct visits *all = v->visits;
    fair_queue_set(&all->queue, &v->ticket, TICKET_ACTIVE, clock_monotonic_ms(&all->node->clock));
    visit_step(v);

    for (;;) {
        struct queue_ticket *t = fair_queue_next(&all->queue, clock_monotonic_ms(&all->node->clock));
        if (t == NULL)
            break;
        start_queued_work((struct visit *)((char *)t - offsetof(struct visit, ticket)));
    }

    if (all->mesh != NULL)
        mesh_token_load(all->mesh, all->queue.load[RESOURCE_TOKEN].waiting, all->queue.load[RESOURCE_TOKEN].served);
}

/* ---- for the connection */

int visit_start(struct visits *all, const struct visit_peer *peer, const struct visit_io *io, void *arg,
                struct message *begin, struct visit **ret)
{
    struct visit *v = calloc(1, sizeof(*v));
    struct links_seen *seen = calloc(1, sizeof(*seen));
    if (v == NULL || seen == NULL) {
        free(v);
        free(seen);
        message_free(begin);
        return ERR_NOMEM;
    }

    *v = (struct visit){.visits = all,
                        .node = all->node,
                        .io = io,
                        .arg = arg,
                        .peer = *peer,
                        .state = ARRIVED,
                        .begin = begin,
                        .seen = seen};
    buf_init(&v->link_body, LINK_BODY_MAX);
    buf_init(&v->answer, VISIT_ANSWER_MAX);
    buf_init(&v->quote, message_max(MESSAGE_TPM_EVIDENCE));

    add_to_list(v);
    *held_total(v) += held_len(v);
    all->node->counters.begins++;
    *ret = v;
    return 0;
}

void visit_judge(struct visit *v)
{
    assert(v->state == ARRIVED);
    resume(v);
}

bool visit_is_challenged(const struct visit *v)
{
    return v->state == CHALLENGED;
}

void visit_attest(struct visit *v, struct message *attest)
{
    assert(v->state == CHALLENGED);
    *held_total(v) -= held_len(v);
    v->attest_frame = attest;
    *held_total(v) += held_len(v);
    resume(v);
}

void visit_detach(struct visit *v)
{
    v->detached = true;
    if (v->state == CHALLENGED) /* in all other states an event is on its way */
        resume(v);
}
