/* walk: stages in order, and attempts at their members. */
#include "common/admission/post_quantum.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/crypto/mlkem.h"
#include "common/documents/secret_name.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/base/retry.h"
#include "orchestrator/walk/walk_inside.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- ends */

static void note_health(const struct attempt *a, bool down)
{
    node_hints_record(a->walk->in.health, member_of(a)->node, down, 0, uv_now(a->walk->in.loop));
}

static void attempt_stop(struct attempt *a)
{
    walk_progress_lookup(a);
    client_free(a->client);
    a->client = NULL;
    a->again_ms = 0;
    a->behind = false;
}

static void stop_all(struct walk *w, const char *why)
{
    for (unsigned i = 0; i < w->plan.count; i++) {
        if (w->plan.members[i].state != PLAN_RUNNING)
            continue;
        walk_progress_lookup(&w->attempts[i]);
        if (plan_is_late(&w->plan, i, uv_now(w->in.loop) - w->plan.members[i].lookup_ms))
            note_health(&w->attempts[i], true);

        const bool lacks_evidence = client_awaits_evidence(w->attempts[i].client) || w->attempts[i].again_ms != 0;
        attempt_stop(&w->attempts[i]);
        if (lacks_evidence)
            walk_progress_no_evidence(&w->attempts[i]);
        else
            walk_progress_visit(&w->attempts[i], ERR_CLOSED, why, BYTES_NONE, NULL);
        w->plan.members[i].state = PLAN_FAILED;
    }
}

static void walk_finish(struct walk *w, int rc)
{
    if (!w->is_running)
        return;

    stop_all(w, "the walk ended before it answered");
    if (w->refreshing)
        depot_cancel(w->in.depot);
    w->refreshing = false;

    approval_wait_free(w->approval_wait);
    w->approval_wait = NULL;
    walk_quotes_end(w);
    dial_pool_drop_unready(w->in.pool);

    w->is_running = false;
    w->rc = rc;
}

static bool renew_deadline(struct walk *w, const char *name, const char *text);

/* A full node also closes connections after the handshake: those of new guests, and older ones to admit newer ones. */
static bool was_turned_away(const struct attempt *a, int code)
{
    const struct walk *w = a->walk;
    if (a->client == NULL)
        return false;

    const bool may_be_full = w->heard_busy || a->was_turned_away || depot_is_guest(w->in.depot);
    const bool was_closed = code == ERR_CLOSED && client_was_connected(a->client);
    return client_was_turned_away(a->client) || (was_closed && may_be_full && w->in.busy_wait.extend != NULL);
}

static void attempt_failed(struct attempt *a, const struct err *why, bool denied, struct bytes denial_id)
{
    struct walk *w = a->walk;
    char before[sizeof(a->why)];
    bool turned_away = !denied && was_turned_away(a, why->code);
    attempt_stop(a);

    memcpy(before, a->why, sizeof(before));
    words_copy(a->why, sizeof(a->why), why->text);

    /* A member that keeps failing for lack of room, network or quorum is reported only once. */
    bool lacks_quorum = denied && why->code == ERR_QUORUM;
    bool is_unreachable_again = why->code == ERR_UNAVAILABLE && !denied && str_equal(before, a->why);
    bool is_again = turned_away ? a->was_turned_away : is_unreachable_again || (lacks_quorum && a->lacked_quorum);
    uint64_t named_ms = a->retry_after_ms;
    a->was_turned_away = turned_away;
    a->lacked_quorum = lacks_quorum;
    a->disagrees = walk_may_be_outdated(why->code);
    if (!is_again)
        walk_progress_visit(a, why->code, why->text, denial_id, NULL);
    a->retry_after_ms = 0;

    if (turned_away) /* a node that has no room for a connection cannot answer Busy */
        renew_deadline(w, "nodes", RETRY_BUSY_TEXT);
    if (walk_backoff_postpones(a, why->code, denied, named_ms))
        return;

    if (err_exit(why->code) == EXIT_UNAVAILABLE)
        note_health(a, true);
    plan_failed(&w->plan, a->member, why->code, denied, uv_now(w->in.loop));
}

/* If members of earlier stages may have caused the failure, this adds their names to *why. */
static void dispute(struct attempt *a, enum route_matter matter, struct err *why)
{
    struct walk *w = a->walk;
    const struct route_set *suspects = route_dispute(w->in.route, w->stage - 1, &w->plan, a->member, matter);
    if (suspects != NULL)
        walk_errors_add_suspects(w, suspects, matter, why);
}

/* The refusal may be about an earlier stage's approval or window: then *why says so. Nobody is named as a suspect. But
 * a member could have cut its link short, so another walk leaves out those whose links were about to end. */
static void explain_ended_link(struct attempt *a, struct err *why)
{
    struct walk *w = a->walk;
    struct err ended = {0};
    if (walk_grants_check_links(w, now_ms(), &ended) == why->code)
        err_set(why, ended.code, "refused: %.240s", ended.text);
    if (walk_grants_check_links(w, now_ms() + CLOCK_SKEW_MS, NULL) != 0)
        (void)route_dispute(w->in.route, w->stage - 1, &w->plan, a->member, ROUTE_LINKS);
}

static void attempt_failed_with(struct attempt *a, int code, const char *text)
{
    struct err err = {0};
    err_set(&err, code, "%s", text);
    attempt_failed(a, &err, false, BYTES_NONE);
}

/* ---- Begin */

static const struct client_events client_events;

static int start_client(struct attempt *a, struct err *err)
{
    struct walk *w = a->walk;
    struct tls_context *tls;
    TRY(depot_tls(w->in.depot, &tls, err));
    const struct roster_node *node = roster_find(w->roster, bytes_str(member_of(a)->node));
    if (node == NULL)
        return err_set(err, ERR_NOT_FOUND, "it is not in the roster");

    walk_begin_fill(a);
    struct client_order order = {
        .loop = w->in.loop,
        .quoter = w->in.quoter,
        .quotes = walk_quotes_get(w),
        .tls = tls,
        .node = node,
        .source = w->in.source,
        .vouchers = w->in.vouchers,
        .pcr_signature = w->in.pcr_signature,
        .pool = w->in.pool,
        .begin = &a->begin,
        .needs_hybrid_tls = post_quantum_applies(&w->in.policy->policy, &w->in.secrets.envelopes[0]->envelope),
        .factors = &rules_of(w)->factors,
        .approval_wait = w->approval_wait,
        .pin = &envelope_stage_of(&w->in.secrets.envelopes[0]->envelope, &w->in.chain->chain, w->stage)->pin,
        .sid = w->session.sid,
        .prevhash = w->prevhash};
    return client_start(&order, &client_events, a, &a->client, err);
}

static void attempt_start(struct attempt *a)
{
    struct err err = {0};
    int rc = start_client(a, &err);
    if (rc == 0)
        return;

    if (err.code == 0)
        err_plain(&err, rc);
    attempt_failed(a, &err, false, BYTES_NONE);
}

/* ---- documents that change on the way */

static void walk_step(struct walk *w);

static void on_refreshed(void *arg, const struct err *failed)
{
    struct walk *w = arg;
    w->refreshing = false;
    if (failed == NULL && documents_refresh(w, &w->err) != 0) {
        err_wrap(&w->err, w->err.code, "under the newer documents that a node named");
        walk_finish(w, w->err.code);
        return;
    }

    for (unsigned i = 0; i < w->plan.count; i++) {
        struct attempt *a = &w->attempts[i];
        if (!a->behind)
            continue;
        a->behind = false;
        if (failed != NULL && a->asked)
            attempt_failed_with(a, ERR_STALE, a->why);
        else
            attempt_start(a);
    }
    walk_step(w);
}

/* Fetches newer documents from the node that named them, because a configuration server may lag behind. */
static int start_refresh(struct attempt *a, struct err *err)
{
    struct walk *w = a->walk;
    struct fetch_want wants[] = {{.type = DOCUMENT_ROOT},   {.type = DOCUMENT_ROSTER}, {.type = DOCUMENT_INVENTORY},
                                 {.type = DOCUMENT_STATUS}, {.type = DOCUMENT_POLICY}, {.type = DOCUMENT_ENVELOPE}};
    if (!depot_follows_inventory(w->in.depot))
        wants[2] = depot_inventory_want(w->in.depot);
    memcpy(wants[4].name, w->in.policy->name, sizeof(wants[4].name));
    const struct document *first = w->envelopes[0]; /* the depot adds the others */
    secret_name_want(first->envelope.id, w->in.secrets.keeps_generation[0] ? first->version : 0, wants[5].name);

    struct client_server at = {.address = ""};
    memcpy(at.node, member_of(a)->node, sizeof(at.node));

    TRY(depot_fetch(w->in.depot, wants, COUNT_OF(wants), &at, on_refreshed, w, err));
    w->refreshes++;
    w->refreshing = true;
    a->asked = true;
    return 0;
}

/* Fetches the inventory that our status names from another source, for a node that lacks it. */
static int start_inventory_fetch(struct attempt *a, struct err *err)
{
    struct walk *w = a->walk;
    const struct fetch_want want = {.type = DOCUMENT_INVENTORY};
    struct client_server at;
    if (w->errands == WALK_REFRESHES_MAX)
        return ERR_NOT_FOUND;
    const unsigned turn = w->errands++;
    if (!depot_other_source(w->in.depot, member_of(a)->node, turn, &at))
        return ERR_NOT_FOUND;

    TRY(depot_fetch(w->in.depot, &want, 1, &at, on_refreshed, w, err));
    w->refreshing = true;
    return 0;
}

static bool on_inventory(void *arg)
{
    struct attempt *a = arg;
    struct walk *w = a->walk;
    struct err err = {0};
    depot_read_inventory(w->in.depot);
    if (depot_is_guest(w->in.depot) || shelf_missing_inventory(depot_shelf(w->in.depot)) == NULL)
        return false;

    attempt_stop(a);
    a->behind = w->refreshing || start_inventory_fetch(a, &err) == 0;
    if (!a->behind) {
        attempt_failed_with(a, ERR_DOCUMENTS, "it lacks the inventory that the status names, and we could fetch none");
        walk_step(w);
    }
    return true;
}

/* Returns true if a fetch is now running. The limits keep a member that names documents which do not exist from holding
 * up the walk. */
static bool join_refresh(struct attempt *a)
{
    const struct walk *w = a->walk;
    if (a->asked)
        return false;
    if (w->refreshing)
        return true;
    return w->refreshes != WALK_REFRESHES_MAX && start_refresh(a, &(struct err){0}) == 0;
}

static void on_behind(void *arg, const char *what)
{
    struct attempt *a = arg;
    struct walk *w = a->walk;
    attempt_stop(a);

    const struct err *refused = depot_refusal(w->in.depot);
    if (refused->code != 0)
        snprintf(a->why, sizeof(a->why), "it has %.60s; %.180s", what, refused->text);
    else
        snprintf(a->why, sizeof(a->why), "it has %s, newer than any that we could fetch", what);

    if (!join_refresh(a)) {
        attempt_failed_with(a, ERR_STALE, a->why);
        walk_step(w);
        return;
    }
    a->behind = true;
}

/* ---- what clients report */

static void on_wake(uv_timer_t *t)
{
    struct walk *w = t->data;
    for (unsigned i = 0; i < w->plan.count; i++) /* TCP knows the round trip even before the TLS handshake is over */
        if (w->attempts[i].client != NULL)
            plan_round_trip(&w->plan, client_round_trip_ms(w->attempts[i].client));
    walk_step(w);
}

static void on_alive(void *arg, uint64_t quiet_until_ms)
{
    struct attempt *a = arg;
    struct walk *w = a->walk;
    uint64_t now = uv_now(w->in.loop);
    if (plan_is_late(&w->plan, a->member, now)) /* its alternate may have to be recalled */
        uv_timer_start(&w->wake, on_wake, 0, 0);

    const struct plan_member *m = &w->plan.members[a->member];
    if (m->since_ms > now) /* it has waited for our attester, which is no part of the visit's time */
        a->started_us = min_u64(a->started_us + (now - m->quoting_from_ms) * 1000, uv_hrtime() / 1000);

    walk_progress_lookup(a);
    walk_backoff_answered(a, false);
    plan_alive(&w->plan, a->member, now);
    if (quiet_until_ms > now)
        plan_quoting(&w->plan, a->member, now, quiet_until_ms);
}

static void on_accepted(void *arg, uint64_t rtt_ms)
{
    struct attempt *a = arg;
    plan_answered(&a->walk->plan, a->member);
    plan_round_trip(&a->walk->plan, rtt_ms);
}

static void on_working(void *arg)
{
    struct attempt *a = arg;
    plan_working(&a->walk->plan, a->member, uv_now(a->walk->in.loop));
}

/* A slow stage may outlast the connections that were dialled at the start, so the next stage's are checked again. */
static void on_attested(void *arg)
{
    struct walk *w = ((struct attempt *)arg)->walk;
    w->no_evidence.code = 0;
    if (w->dialled_after == w->stage)
        return;
    w->dialled_after = w->stage;
    walk_members_dial_ahead(w, 1);
}

static void note_refused_secret(struct walk *w, uint64_t number, struct err *why)
{
    if (w->in.secrets.count == 1 || number == 0 || number > w->in.secrets.count)
        return;
    const struct document *d = w->envelopes[number - 1];
    w->refused_secret = number;
    err_wrap(why, why->code, "secret %s", d->envelope.secret_name[0] != '\0' ? d->envelope.secret_name : d->name);
}

static void on_failed(void *arg, const struct err *why, bool denied, struct bytes denial_id)
{
    struct attempt *a = arg;
    struct walk *w = a->walk;
    struct err copy = *why; /* it may live in the client that is about to go */
    a->retry_after_ms = denied ? client_retry_after_ms(a->client) : 0;

    const bool is_unlogged = denied && denial_id.len == 0;
    if (is_unlogged && copy.code == ERR_TLS && depot_is_guest(w->in.depot))
        err_set(&copy, ERR_TLS,
                "refused: our certificate is self-signed, and none of the node's current policies admits guests; run "
                "`enfilade enroll`");
    if (denied && copy.code == ERR_DEVICE)
        walk_errors_explain_device(w, &copy);
    if (denied && copy.code == ERR_KEYS && w->in.chain->chain.input.use != KEY_USE_NONE)
        err_set(&copy, ERR_KEYS, "refused: its HSM lacks the key, or cannot use it; see `enfilade network status`");
    if (denied && copy.code == ERR_POLICY)
        walk_errors_explain_policy(w, &copy);
    if (denied)
        note_refused_secret(w, client_denied_secret(a->client), &copy);
    if (denied && copy.code == ERR_LINK)
        dispute(a, ROUTE_LINKS, &copy);
    if (denied && copy.code == ERR_APPROVALS)
        approval_wait_explain_denial(w->approval_wait, &copy);
    if (denied && (copy.code == ERR_APPROVALS || copy.code == ERR_TIME))
        explain_ended_link(a, &copy);

    attempt_failed(a, &copy, denied, denial_id);
    walk_step(w);
}

/* Every other member would need the same attester, so this one stays in the plan as waiting for it. */
static void on_no_evidence(void *arg, const struct err *why)
{
    struct attempt *a = arg;
    struct walk *w = a->walk;
    const uint64_t now = uv_now(w->in.loop);
    attempt_stop(a);
    a->again_ms = walk_backoff_attester(w, why->code, now);
    on_alive(a, a->again_ms + CLIENT_EVIDENCE_MS);

    (void)err_set(&w->no_evidence, why->code, "stage %s: %s", stage_of(w)->name, why->text);
    if (err_exit(why->code) != EXIT_UNAVAILABLE) {
        w->err = w->no_evidence;
        walk_finish(w, why->code);
        return;
    }

    walk_progress_waiting(w, "attester", why->text, "; trying again until the deadline");
    walk_step(w);
}

static void on_busy(void *arg, uint64_t retry_after_ms)
{
    struct attempt *a = arg;
    struct walk *w = a->walk;
    attempt_stop(a);
    snprintf(a->why, sizeof(a->why), "busy");
    renew_deadline(w, "nodes", RETRY_BUSY_TEXT);
    walk_backoff_busy(a, retry_after_ms);
    walk_step(w);
}

static void on_pending(void *arg)
{
    struct attempt *a = arg;
    attempt_stop(a);
    snprintf(a->why, sizeof(a->why), "waits for approvals");
    plan_pending(&a->walk->plan, a->member);
    walk_step(a->walk);
}

/* The next stage's nodes would ask us for documents that this link names and we lack. */
static bool names_newer(struct attempt *a, const struct harvested *g, char *what, size_t what_len)
{
    const struct msg_document_version named[] = {{.type = bytes_str("roster"), .version = g->roster_version},
                                                 {.type = bytes_str("status"), .version = g->status_version}};
    for (size_t i = 0; i < 2; i++) {
        if (documents_newer(a, &named[i])) {
            snprintf(what, what_len, "%s version %llu", (const char *)named[i].type.p,
                     (unsigned long long)named[i].version);
            return true;
        }
    }
    return false;
}

static void accept_grant(struct attempt *a, const struct harvested *g)
{
    struct walk *w = a->walk;
    attempt_stop(a);
    w->grant_count[w->stage - 1]++;
    if (g->is_oddly_dated)
        route_oddly_dated(w->in.route, w->stage - 1, a->member);

    note_health(a, false);
    walk_backoff_answered(a, true);
    plan_got(&w->plan, a->member);
    walk_progress_visit(a, 0, g->factors, BYTES_NONE, g);
}

static void on_release(void *arg, const struct msg_release *release)
{
    struct attempt *a = arg;
    struct walk *w = a->walk;
    struct err err = {0};
    char what[64];

    struct harvested *g = &w->grants[w->stage - 1][w->grant_count[w->stage - 1]];
    harvest_init(g);
    int rc = walk_grants_take(a, release, g, &err);
    if (rc == 0 && names_newer(a, g, what, sizeof(what))) {
        harvest_done(g);
        on_behind(a, what);
        return;
    }

    if (rc != 0) {
        if (g->is_shut)
            dispute(a, ROUTE_TAGS, &err);
        harvest_done(g);
        attempt_failed(a, &err, false, BYTES_NONE);
    } else {
        accept_grant(a, g);
    }
    walk_step(w);
}

static const struct client_events client_events = {.on_alive = on_alive,
                                                   .on_attested = on_attested,
                                                   .on_working = on_working,
                                                   .on_accepted = on_accepted,
                                                   .on_release = on_release,
                                                   .on_busy = on_busy,
                                                   .on_pending = on_pending,
                                                   .on_behind = on_behind,
                                                   .on_inventory = on_inventory,
                                                   .on_failed = on_failed,
                                                   .on_no_evidence = on_no_evidence,
                                                   .find = documents_find,
                                                   .is_newer = documents_newer};

/* ---- approvals and the deadline */

static int begin_approval_wait(struct walk *w)
{
    const struct approval_wait_order order = {.loop = w->in.loop,
                                              .depot = w->in.depot,
                                              .source = w->in.source,
                                              .chain = w->in.chain,
                                              .policy = w->in.policy,
                                              .envelope = w->in.secrets.envelopes[0],
                                              .stage = w->stage,
                                              .sid = w->session.sid,
                                              .device_key = w->session.client_key_hash,
                                              .approval_options = w->in.approval_options};
    approval_wait_free(w->approval_wait);
    w->approval_wait = NULL;
    return approval_wait_new(&order, &w->approval_wait, &w->err);
}

static void on_deadline(uv_timer_t *t)
{
    struct walk *w = t->data;
    w->was_attester_slow = walk_backoff_is_attester_slow(w);
    if (w->was_attester_slow && renew_deadline(w, "attester", RETRY_SLOW_TEXT))
        walk_step(w);
    else
        walk_finish(w, walk_errors_deadline(w));
}

static void start_deadline(struct walk *w)
{
    uint64_t now = uv_now(w->in.loop);
    uv_timer_start(&w->deadline, on_deadline, w->in.until_ms > now ? w->in.until_ms - now : 0, 0);
}

/* A member needs time for each share. Asking its alternate too early would double the load on slow tokens. A
 * member does not get less time because our own attester was slow. */
static void set_patience(struct walk *w, uint64_t now)
{
    w->plan.credit_ms = PLAN_CREDIT_MAX_MS * w->in.secrets.count;
    plan_hasten(&w->plan, w->quoted_ms + (w->in.until_ms > now ? w->in.until_ms - now : 0));
}

/* A new walk would lose the grants of this one, and add to the load. This one must end before its chain expires. */
static bool renew_deadline(struct walk *w, const char *name, const char *text)
{
    const struct walk_busy_wait *wait = &w->in.busy_wait;
    const bool has_time = now_ms() + w->in.deadline_ms + CLOCK_SKEW_MS < w->in.chain->expires_ms;
    if (wait->extend == NULL || !has_time || !wait->extend(wait->arg, w->in.deadline_ms, name, text))
        return false;

    const uint64_t now = uv_now(w->in.loop);
    w->in.until_ms = now + w->in.deadline_ms;
    start_deadline(w);
    set_patience(w, now);
    plan_revive(&w->plan, now);
    return true;
}

/* The time that approvers take does not count against the deadline. Documents may have been renewed meanwhile. */
static void on_approval_wait_done(void *arg, const struct err *err)
{
    struct walk *w = arg;
    uint64_t now = uv_now(w->in.loop);
    w->in.until_ms += now - w->waits_since_ms;
    w->waits_since_ms = 0;

    if (err != NULL) {
        w->err = *err;
        walk_finish(w, err->code);
        return;
    }

    w->refreshes = w->errands = 0;
    for (unsigned i = 0; i < w->plan.count; i++)
        w->attempts[i].asked = false;

    start_deadline(w);
    plan_resume(&w->plan, now);
    set_patience(w, now);
    walk_step(w);
}

static void wait_for_approvals(struct walk *w)
{
    unsigned pending = 0;
    for (unsigned i = 0; i < w->plan.count; i++)
        pending |= (unsigned)(w->plan.members[i].state == PLAN_PENDING) << i;

    stop_all(w, "no answer in time");
    uv_timer_stop(&w->deadline);
    uv_timer_stop(&w->wake);

    w->waits_since_ms = uv_now(w->in.loop);
    approval_wait_start(w->approval_wait, pending, on_approval_wait_done, w);
}

/* ---- stages */

static void stage_begin(struct walk *w)
{
    const struct chain_stage *s = stage_of(w);
    uv_update_time(w->in.loop);
    uint64_t now = uv_now(w->in.loop);
    w->refused_secret = 0;

    route_plan(w->in.route, w->stage - 1, now, &w->plan);
    if (w->in.hedge_ms > 0)
        w->plan.hedge_ms = w->in.hedge_ms;
    walk_members_plan(w);
    walk_backoff_plan(w);
    set_patience(w, now);

    for (unsigned i = 0; i < s->count; i++)
        w->attempts[i] = (struct attempt){.walk = w, .member = i};
    context_prevhash((const uint8_t(*)[HASH_LEN])w->link_hashes, w->link_count, w->prevhash);

    if (begin_approval_wait(w) != 0)
        walk_finish(w, w->err.code);
}

static void stage_done(struct walk *w)
{
    route_passed(w->in.route, w->stage - 1, &w->plan);
    stop_all(w, "no longer needed");
    walk_progress_own_delays(w);
    int rc = walk_grants_combine(w);
    if (rc != 0 || w->stage == w->in.chain->chain.stage_count) {
        walk_finish(w, rc);
        return;
    }

    w->round_trip_ms = w->plan.round_trip_ms;
    w->quoted_ms += w->plan.quoted_ms;
    w->stage++;
    stage_begin(w);
}

static void start_member(struct walk *w, unsigned member)
{
    struct attempt *a = &w->attempts[member];
    a->started_us = uv_hrtime() / 1000;
    attempt_start(a);
}

static void give_up_member(struct walk *w, unsigned member, int code)
{
    struct attempt *a = &w->attempts[member];
    attempt_stop(a);
    snprintf(a->why, sizeof(a->why), "no answer in time");
    note_health(a, true);
    walk_progress_visit(a, code, a->why, BYTES_NONE, NULL);
}

/* Starts the visits that have paused for long enough after our attester failed. Returns when the next one is due. */
static uint64_t resume_attempts(struct walk *w, uint64_t now)
{
    uint64_t next_ms = UINT64_MAX;
    for (struct attempt *a = w->attempts; a < w->attempts + w->plan.count; a++) {
        if (a->again_ms > now) {
            next_ms = min_u64(next_ms, a->again_ms);
        } else if (a->again_ms != 0) {
            a->again_ms = 0;
            on_alive(a, 0);
            attempt_start(a);
        }
    }
    return next_ms;
}

static void walk_step(struct walk *w)
{
    while (w->is_running && w->waits_since_ms == 0 && !loop_is_cancelled(w->in.loop)) {
        uint64_t now = uv_now(w->in.loop);
        const uint64_t again_ms = resume_attempts(w, now);
        for (unsigned i = 0; i < w->plan.count; i++)
            walk_progress_lookup(&w->attempts[i]);
        walk_backoff_seek_other_chain(w);
        struct plan_action act = plan_next(&w->plan, now);
        switch (act.verb) {
        case PLAN_START:
            start_member(w, act.member);
            break;
        case PLAN_STOP:
            give_up_member(w, act.member, act.code);
            break;
        case PLAN_RECALL:
            attempt_stop(&w->attempts[act.member]);
            break;
        case PLAN_APPROVALS:
            wait_for_approvals(w);
            break;
        case PLAN_WAIT:
            uv_timer_start(&w->wake, on_wake, min_u64(act.wake_ms, again_ms) - now, 0);
            return;
        case PLAN_DONE:
            stage_done(w);
            break;
        case PLAN_OVER:
            w->has_other_route = route_again(w->in.route, w->stage - 1, &w->plan);
            walk_finish(w, walk_errors_stage(w, act.code));
            break;
        }
    }
}

/* ---- life */

int walk_new(const struct walk_inputs *in, struct walk **ret, struct err *err)
{
    struct document *roster = shelf_roster(depot_shelf(in->depot));
    if (roster == NULL)
        return err_set(err, ERR_DOCUMENTS, "there is no roster");
    if (post_quantum_applies(&in->policy->policy, &in->secrets.envelopes[0]->envelope))
        TRY(mlkem_require(err));

    struct walk *w = calloc(1, sizeof(*w));
    if (w == NULL)
        return err_nomem(err);

    w->in = *in;
    document_ref(in->chain);
    document_ref(in->policy);
    for (size_t i = 0; i < in->secrets.count; i++) {
        document_ref(in->secrets.envelopes[i]);
        w->envelopes[i] = document_ref(in->secrets.envelopes[i]);
    }
    w->roster = document_ref(roster);
    report_init(&w->report, in->observer, in->observer_arg);

    int rc = walk_members_init(w, err);
    if (rc == 0)
        rc = walk_begin_session(w, err);
    if (rc != 0) {
        w->in.earlier = NULL;
        walk_free(w);
        return rc;
    }

    *ret = w;
    return 0;
}

static void wipe_secrets(struct walk *w)
{
    ec_key_free(w->e);
    w->e = NULL;
    for (size_t s = 0; s < STAGE_MAX; s++) {
        for (size_t i = 0; i < w->grant_count[s]; i++)
            harvest_forget(&w->grants[s][i]);
        secret_free(w->secrets[s]);
        w->secrets[s] = NULL;
    }
}

void walk_free(struct walk *w)
{
    if (w == NULL)
        return;
    wipe_secrets(w);

    for (size_t s = 0; s < STAGE_MAX; s++)
        for (size_t i = 0; i < w->grant_count[s]; i++)
            harvest_done(&w->grants[s][i]);

    report_done(&w->report);
    walk_free(w->in.earlier);

    document_unref(w->in.chain);
    document_unref(w->in.policy);
    for (size_t i = 0; i < w->in.secrets.count; i++) {
        document_unref(w->in.secrets.envelopes[i]);
        document_unref(w->envelopes[i]);
    }
    document_unref(w->roster);
    document_unref(w->listed_by);
    free(w);
}

static void on_timer_closed(uv_handle_t *h)
{
    struct walk *w = h->data;
    w->open_timers--;
}

static void close_timers(struct walk *w)
{
    uv_close((uv_handle_t *)&w->deadline, on_timer_closed);
    uv_close((uv_handle_t *)&w->wake, on_timer_closed);
    while (w->open_timers > 0)
        uv_run(w->in.loop, UV_RUN_NOWAIT);
}

int walk_run(struct walk *w, struct secret **ret_secrets, struct err *err)
{
    uv_timer_init(w->in.loop, &w->deadline);
    uv_timer_init(w->in.loop, &w->wake);
    w->deadline.data = w->wake.data = w;
    w->open_timers = 2;

    w->stage = 1;
    w->is_running = true;
    uv_update_time(w->in.loop);
    start_deadline(w);
    stage_begin(w);
    if (w->is_running) /* first, because a quote for the whole walk borrows these connections */
        walk_members_dial_ahead(w, STAGE_MAX);
    walk_step(w);

    if (!loop_run_while(w->in.loop, &w->is_running, LOOP_FOR_EVER))
        walk_finish(w, err_set(&w->err, ERR_CANCELLED, "stage %s: the caller cancelled the call", stage_of(w)->name));
    close_timers(w);

    if (w->rc == 0) {
        for (size_t s = 0; s < w->in.chain->chain.stage_count; s++) {
            ret_secrets[s] = w->secrets[s];
            w->secrets[s] = NULL;
        }
    } else if (err != NULL) {
        *err = w->err;
    }

    wipe_secrets(w);
    return w->rc;
}

void walk_documents_changed(struct walk *w)
{
    struct err why = {0};
    if (w == NULL || !w->is_running || documents_refresh(w, &why) == 0)
        return;

    (void)err_wrap(&why, why.code, "under the newer documents of the configuration server");
    w->err = why;
    walk_finish(w, why.code);
}

const struct walk_session *walk_session(const struct walk *w)
{
    return &w->session;
}

bool walk_has_other_route(const struct walk *w)
{
    return w->has_other_route;
}

size_t walk_refused_secret(const struct walk *w)
{
    return w->rc != 0 ? w->refused_secret : 0;
}

bool walk_has_failure(const struct walk *w, int code)
{
    for (unsigned i = 0; i < w->plan.count; i++)
        if (w->plan.members[i].code == code || (code == ERR_BUSY && w->attempts[i].was_turned_away))
            return true;
    return false;
}

uint64_t walk_until_ms(const struct walk *w)
{
    return w->in.until_ms;
}

size_t walk_earlier_visits(const struct walk *w)
{
    size_t count = 0;
    while ((w = w->in.earlier) != NULL)
        count += w->report.count;
    return count;
}
