/* execute: turns a request into a call of walk/open.h, and stores the result as an outcome. */
#include "orchestrator/api/execute.h"
#include "common/base/minmax.h"
#include "common/base/rng.h"
#include "common/dial/keepalive.h"
#include "orchestrator/api/missing_secrets.h"
#include "orchestrator/api/output.h"
#include "orchestrator/api/queue.h"
#include "orchestrator/base/retry.h"
#include "orchestrator/walk/open_many.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define EXPLANATION_MAX (64u * 1024u)
#define FAILURES_MAX 16
#define GUEST_BATCH_MAX 9 /* a node loads only so many secrets from its store for one request of a guest */

struct execution { /* for one secret */
    struct enf_request *r;
    const char *name;
    struct request_item *item; /* NULL in a request for one secret */
    struct engine *engine;
    struct enf *e;
    struct outcome *outcome;
    struct member_failure failures[FAILURES_MAX]; /* one for each error code */
    size_t failure_count;
    struct err refused; /* why the sink failed */
};

/* ---- changes */

static const struct document *held_envelope(const struct execution *t, const struct client_operation *op)
{
    return shelf_find_current(depot_shelf(t->e->depot), op->owner.public, op->envelope);
}

static size_t count_removals(const struct execution *t, const uint8_t team[ED25519_PUBLIC_LEN])
{
    const struct root *root = &shelf_root(depot_shelf(t->e->depot))->root;
    size_t count = 0;
    for (size_t i = 0; i < root->team_line_count; i++) {
        const struct team_line *line = &root->team_lines[i];
        count += line->role == TEAM_REMOVED && memcmp(line->team, team, ED25519_PUBLIC_LEN) == 0;
    }
    return count;
}

static struct secret_hashes current_hashes(const struct execution *t, const struct document *envelope)
{
    struct secret_hashes m = {.is_known = true};
    depot_device_hash(t->e->depot, m.device);
    if (envelope == NULL)
        return m;

    const struct envelope *e = &envelope->envelope;
    const struct document *record = shelf_find_record(depot_shelf(t->e->depot), e->owner, e->id);
    m.current_since = record != NULL && record->record.current == e->origin ? record->record.as_of : e->origin;
    m.generation = e->generation;
    m.removal_count = count_removals(t, e->owner);
    memcpy(m.envelope, envelope->hash, HASH_LEN);

    const struct document *policy =
        shelf_policy_in_force(depot_shelf(t->e->depot), bytes_str(envelope->envelope.policy_name));
    if (policy != NULL)
        memcpy(m.policy, policy->hash, HASH_LEN);
    return m;
}

static unsigned changes_between(const struct secret_hashes *then, const struct secret_hashes *now)
{
    if (!then->is_known)
        return 0;
    return (!hash_equal(then->envelope, now->envelope) ? ENF_CHANGED_SECRET : 0) |
           (!hash_equal(then->policy, now->policy) ? ENF_CHANGED_POLICY : 0) |
           (!hash_equal(then->device, now->device) ? ENF_CHANGED_DEVICE : 0);
}

/* Call it under the lock. */
static struct secret_hashes *last_seen_hashes(const struct execution *t)
{
    struct queue *q = t->r->queue;
    assert(q->seen_max > 0);
    for (size_t i = 0; i < q->seen_count && i < q->seen_max; i++)
        if (str_equal(q->seen[i].name, t->name))
            return &q->seen[i].hashes;

    struct seen_secret *oldest = &q->seen[q->seen_count++ % q->seen_max];
    *oldest = (struct seen_secret){.hashes.is_known = false};
    WORDS_COPY(oldest->name, t->name);
    return &oldest->hashes;
}

static struct secret_hashes last_seen(const struct execution *t)
{
    queue_lock(t->r->queue);
    struct secret_hashes seen = *last_seen_hashes(t);
    queue_unlock(t->r->queue);
    return seen;
}

/* Returns what has changed for the handle. A walk that another has overtaken brings an older secret, which does not
 * count as a change. */
static unsigned remember(const struct execution *t, const struct secret_hashes *now)
{
    queue_lock(t->r->queue);
    struct secret_hashes *seen = last_seen_hashes(t);

    bool is_same_value = now->current_since == seen->current_since;
    bool is_older = is_same_value ? now->generation < seen->generation : now->current_since < seen->current_since;
    bool is_overtaken = now->generation != 0 && is_older && now->removal_count <= seen->removal_count;
    unsigned changed = is_overtaken ? 0 : changes_between(seen, now);

    if (!is_overtaken)
        *seen = *now;
    queue_unlock(t->r->queue);
    return changed;
}

static void describe(struct outcome *o, const struct document *envelope)
{
    if (envelope == NULL)
        return;
    o->generation = envelope->envelope.generation;
    o->expires_s = (int64_t)(envelope->expires_ms / 1000);
}

/* Sends the notice only when the error code changes. */
static void notify_waiting(const struct execution *t, const struct err *why)
{
    char text[ERR_TEXT_MAX + 32];
    if (why->code == t->r->notified_code)
        return;

    t->r->notified_code = why->code;
    snprintf(text, sizeof(text), "%s; trying again", why->text);
    if (why->code != 0)
        queue_report_notice(
            t->engine, &(struct enf_notice){.severity = ENF_NOTE, .what = "waiting", .name = t->name, .text = text});
}

static struct open_order order_for(const struct open_order *common, const struct request_item *item)
{
    struct open_order order = *common;
    order.wanted = item->wanted;
    order.needs = item->needs;
    return order;
}

/* ---- asking for current versions */

static void describe_failure(struct execution *t, int code);

static void prefetch(const struct execution *t, struct open_order order)
{
    order.deadline_ms = min_u64(order.deadline_ms, t->e->config->deadline_ms);
    order.needs_answer = order.wanted.is_derived; /* such a secret is in no file that could change */
    (void)!open_prefetch(t->e, &order, t->r->is_warm, &t->outcome->err);
}

static void find_version(struct execution *t, const struct open_order *order)
{
    struct document *envelope = NULL;
    int rc = open_version(t->e, order, &envelope, &t->outcome->err);
    t->outcome->generation = depot_fetched_version(t->e->depot).generation; /* even if that version cannot be used */
    describe(t->outcome, envelope);

    if (rc != 0)
        describe_failure(t, rc);
}

static void ask_about_item(const struct execution *whole, const struct open_order *common, size_t index)
{
    const struct request_item *item = &whole->r->items[index];
    const struct open_order order = order_for(common, item);
    struct execution t = {.r = whole->r, .e = whole->e, .outcome = &whole->outcome->parts[index]};
    if (loop_is_cancelled(t.e->loop))
        return;

    if (!item->is_resolved) {
        (void)!config_resolve(t.e->config, item->name, &(struct client_operation){0}, &t.outcome->err);
        t.outcome->is_missing = true;
    } else if (t.r->kind == REQUEST_WATCH) {
        prefetch(&t, order);
    } else {
        queue_renew_deadline(whole->engine, order.deadline_ms);
        find_version(&t, &order);
    }
}

/* The others come with the answer about the first. One that does not is asked about alone, which finds the reason. */
static void ask_about_batch(const struct execution *t, const struct open_order *common, size_t first, size_t count)
{
    struct outcome *parts = &t->outcome->parts[first];
    struct depot_other others[CHAIN_ENVELOPES_MAX] = {{0}};
    for (size_t i = 0; i < count; i++) {
        const struct request_item *item = &t->r->items[first + i];
        depot_catch_up(t->e->depot, &item->wanted);
        others[i] = (struct depot_other){.secret = &item->wanted, .is_wanted = i > 0 && item->is_resolved};
        parts[i] = (struct outcome){0};
    }

    depot_expect_others(t->e->depot, others, count);
    ask_about_item(t, common, first);
    for (size_t i = 1; i < count; i++)
        describe(&parts[i], open_other_version(t->e, common, &others[i]));
    depot_expect_others(t->e->depot, NULL, 0);

    for (size_t i = 1; i < count; i++)
        if (parts[i].generation == 0)
            ask_about_item(t, common, first + i);
}

static size_t batch_max(const struct execution *t)
{
    if (t->r->is_warm || shelf_last_status(depot_shelf(t->e->depot)) == NULL)
        return 1;
    return depot_is_guest(t->e->depot) ? GUEST_BATCH_MAX : CHAIN_ENVELOPES_MAX;
}

static void ask_about_items(const struct execution *t, const struct open_order *common)
{
    for (size_t first = 0; first < t->r->item_count;) {
        const size_t count = min_size(batch_max(t), t->r->item_count - first);
        ask_about_batch(t, common, first, count);
        first += count;
    }
}

/* ---- watching */

/* Replicas that start together, or lose their servers together, must not notice a change together. So the first pause
 * of a watch for versions is shortened at random. */
static uint64_t next_pause_ms(struct enf_request *r)
{
    uint64_t usual_ms = r->is_warm ? KEEPALIVE_ROUND_MS : EXECUTE_FETCH_PERIOD_MS;
    if (r->fetch_period_ms > 0)
        usual_ms = r->fetch_period_ms;
    if (r->items == NULL || r->is_spread)
        return usual_ms;

    const struct rng rng = rng_system();
    uint64_t chance = 0;
    r->is_spread = rng.fill(rng.arg, (uint8_t *)&chance, sizeof(chance)) == 0;
    return usual_ms - chance % usual_ms;
}

/* Returns the first error, and clears all, because a watch goes on after them. */
static struct err take_errors(struct outcome *o)
{
    struct err first = o->err;
    o->err = (struct err){0};
    for (size_t i = 0; i < o->part_count; i++) {
        if (first.code == 0)
            first = o->parts[i].err;
        o->parts[i] = (struct outcome){0};
    }
    return first;
}

/* Returns false if another request interrupted it. */
static bool fetch_documents(const struct execution *t, const struct open_order *order)
{
    struct enf_request *r = t->r;
    if (r->items == NULL)
        prefetch(t, *order);
    else
        ask_about_items(t, order);

    const struct err why = take_errors(t->outcome);
    if (loop_is_cancelled(t->e->loop))
        return false;
    notify_waiting(t, &why);

    const uint64_t now = request_now_ms();
    if (why.code == 0) {
        r->fetch_ms = now + next_pause_ms(r);
    } else {
        r->fetch_ms = now + retry_pause_ms(now - r->began_ms, 0, now);
        r->is_spread = false;
    }
    return true;
}

static uint64_t watch(const struct execution *t, const struct open_order *order)
{
    struct enf_request *r = t->r;
    if (!r->hashes.is_known)
        r->hashes = last_seen(t);

    open_refresh(t->e);
    if (request_now_ms() >= r->fetch_ms) {
        bool is_fetched = fetch_documents(t, order);
        if (!is_fetched && !r->hashes.is_known)
            return request_now_ms();
    }

    struct secret_hashes now = current_hashes(t, held_envelope(t, &order->wanted));
    if (now.generation == 0 && r->hashes.is_known) { /* a removal is no change, because there is nothing to open */
        const struct secret_hashes without = now;
        now = r->hashes;
        memcpy(now.device, without.device, HASH_LEN);
    }

    t->outcome->changed = changes_between(&r->hashes, &now);
    r->hashes = now;
    if (t->outcome->changed == 0)
        return request_now_ms() + EXECUTE_STAT_PERIOD_MS;

    (void)remember(t, &now);
    describe(t->outcome, held_envelope(t, &order->wanted));
    return REQUEST_NEVER;
}

/* A removal is no change, because there is nothing to open. Neither is a version that was replaced by the caller's,
 * which this handle may not have received yet. A rollback has a number of its own, so it is a change. In a team
 * that somebody has left, the caller's version may have been set aside. */
static void compare_version(const struct execution *t, const struct request_item *item, struct outcome *ret)
{
    const struct document *envelope = held_envelope(t, &item->wanted);
    const struct secret_hashes now = current_hashes(t, envelope);
    const bool is_lower = now.generation < item->generation && now.current_since < item->generation;
    const bool is_outdated = is_lower && now.removal_count == 0;

    ret->generation = item->generation;
    if (envelope != NULL && !is_outdated)
        describe(ret, envelope);
    ret->changed = ret->generation != item->generation ? ENF_CHANGED_SECRET : 0;
}

/* Secrets that change together should be reported together. Some may have been fetched just before the change, so the
 * first change that it sees starts one more round. */
static uint64_t watch_items(const struct execution *t, const struct open_order *order)
{
    struct enf_request *r = t->r;
    open_refresh(t->e);
    if (request_now_ms() >= r->fetch_ms && !fetch_documents(t, order))
        return request_now_ms();

    for (size_t i = 0; i < r->item_count; i++) {
        struct outcome *part = &t->outcome->parts[i];
        depot_catch_up(t->e->depot, &r->items[i].wanted);
        compare_version(t, &r->items[i], part);
        t->outcome->changed |= part->changed;
    }

    if (t->outcome->changed == 0)
        return request_now_ms() + EXECUTE_STAT_PERIOD_MS;
    if (r->has_seen_change || r->item_count == 1)
        return REQUEST_NEVER;

    r->has_seen_change = true;
    r->fetch_ms = 0;
    return request_now_ms();
}

/* ---- failures of members */

static struct member_failure *find_failure(struct execution *t, int code)
{
    for (size_t i = 0; i < t->failure_count; i++)
        if (t->failures[i].code == code)
            return &t->failures[i];
    return NULL;
}

/* Keeps the last failure for each code, but prefers a refusal that has a denial id. */
static void record_failure(struct execution *t, const struct enf_visit *v)
{
    struct member_failure *b = find_failure(t, v->result);
    if (b == NULL && t->failure_count < FAILURES_MAX)
        b = &t->failures[t->failure_count++];
    if (b == NULL || (b->denial_id[0] != '\0' && v->denial_id[0] == '\0'))
        return;

    b->code = v->result;
    WORDS_COPY(b->stage, v->stage);
    WORDS_COPY(b->node, v->node);
    WORDS_COPY(b->denial_id, v->denial_id);
    if (v->retry_after_ms > 0 && (b->retry_after_ms == 0 || v->retry_after_ms < b->retry_after_ms))
        b->retry_after_ms = v->retry_after_ms;
}

static void on_visit(void *arg, const struct enf_visit *v)
{
    struct execution *t = arg;
    if (v->result != 0)
        record_failure(t, v);
    queue_report_visit(t->engine, v);
}

/* ---- where the secret goes */

static int on_begin(void *arg, uint64_t plain_len)
{
    struct execution *t = arg;
    struct outcome *o = t->outcome;
    outcome_free_secret(o->secret); /* left over from an earlier walk */
    o->secret = NULL;

    if (plain_len > SECRET_MAX)
        return ERR_TOO_LONG;

    o->secret = calloc(1, sizeof(*o->secret));
    if (o->secret == NULL)
        return ERR_NOMEM;
    if (secret_new_apart((size_t)plain_len, &o->secret->secret) != 0)
        return err_set(&t->refused, ERR_NOMEM,
                       "no locked memory is left for a secret of %llu bytes: free other secrets, or raise the limit "
                       "(LimitMEMLOCK= in systemd, ulimit -l, or enf_setup for short secrets)" SECRET_OR_SWAP,
                       (unsigned long long)plain_len, secret_swap_option());
    return 0;
}

static int keep_piece(void *arg, struct bytes piece)
{
    const struct execution *t = arg;
    struct enf_secret *s = t->outcome->secret;
    if (piece.len > secret_len(s->secret) - s->used)
        return ERR_TOO_LONG;
    if (piece.len > 0)
        memcpy(secret_write(s->secret) + s->used, piece.p, piece.len);

    t->outcome->len = s->used += piece.len;
    return 0;
}

static int write_piece(void *arg, struct bytes piece)
{
    struct execution *t = arg;
    t->outcome->len += piece.len;
    return output_write(t->r->output, piece, t->e->loop, queue_until_ms(t->engine), &t->refused);
}

/* ---- unsealing */

static void succeed(const struct execution *t, const struct document *envelope)
{
    struct outcome *o = t->outcome;
    struct secret_hashes now = current_hashes(t, envelope);
    o->err = (struct err){0};
    if (t->r->order.wanted.generation == 0) /* an earlier version says nothing about the current one */
        o->changed = remember(t, &now);

    if (o->secret != NULL) {
        o->secret->generation = o->generation;
        o->secret->expires_s = o->expires_s;
    }
    if (o->secret != NULL && envelope != NULL) {
        o->secret->origin = envelope->envelope.origin;
        o->secret->issued_s = (int64_t)(envelope->issued_ms / 1000);
    }
}

/* Completes the outcome of a failed attempt. */
static void describe_failure(struct execution *t, int code)
{
    struct outcome *o = t->outcome;
    const struct enf_request *r = t->r;
    const struct member_failure *failure = find_failure(t, code);
    bool has_written = r->output >= 0 && o->len > 0;

    if (t->refused.code != 0)
        o->err = t->refused;
    else if (failure != NULL)
        o->failure = *failure;
    o->err.code = code;
    o->is_missing = code == ERR_NOT_FOUND && t->e->is_secret_absent;

    o->len = 0;
    outcome_free_secret(o->secret);
    o->secret = NULL;

    if (retry_is_transient(code) && !has_written)
        o->pause_ms = retry_pause_ms(request_now_ms() - r->began_ms, o->failure.retry_after_ms, request_now_ms());
}

static uint64_t plan_retry(const struct execution *t)
{
    const struct outcome *o = t->outcome;
    const struct enf_request *r = t->r;
    const uint64_t now = request_now_ms();
    const uint64_t wait_ms = max_u64(r->wait_ms, open_was_busy(t->e, o->err.code) ? r->busy_wait_ms : 0);
    if (o->pause_ms == 0 || retry_try_ms(now - r->began_ms + o->pause_ms, wait_ms, r->order.deadline_ms) == 0)
        return REQUEST_NEVER;

    notify_waiting(t, &o->err);
    return now + o->pause_ms;
}

static bool on_busy(void *arg, uint64_t ms, [[maybe_unused]] const char *name, const char *text)
{
    const struct execution *t = arg;
    struct err why = {0};
    err_set(&why, ERR_BUSY, "%s", text);
    notify_waiting(t, &why);
    if (request_now_ms() - t->r->began_ms + ms > t->r->busy_wait_ms)
        return false;

    queue_renew_deadline(t->engine, OPEN_MANY_DEADLINES * t->r->order.deadline_ms);
    return true;
}

static void connect_order(struct execution *t, struct open_order *order)
{
    if (t->r->busy_wait_ms > 0)
        order->busy_wait = (struct walk_busy_wait){on_busy, t};
    order->observer = on_visit;
    order->observer_arg = t;
    order->arg = t;
    order->begin = t->r->output < 0 ? on_begin : NULL;
    order->sink = t->r->output < 0 ? keep_piece : write_piece;
}

static void finish_unsealing(struct execution *t, int code, const struct document *envelope)
{
    describe(t->outcome, envelope);
    if (code == 0)
        succeed(t, envelope);
    else
        describe_failure(t, code);
}

static uint64_t unseal(struct execution *t, struct open_order *order)
{
    connect_order(t, order);
    int rc = open_unseal(t->e, order, &t->outcome->err);
    finish_unsealing(t, rc, t->e->envelope);
    return plan_retry(t);
}

/* ---- unsealing several secrets */

struct missing { /* the items that no earlier attempt has opened */
    struct outcome *whole;
    struct execution *executions;
    struct open_order *orders;
    size_t count;
};

/* The request's outcome is that of its first failure. */
static void report_failure(struct outcome *whole, const struct execution *t)
{
    const struct outcome *part = t->outcome;
    if (whole->name != NULL)
        return;

    if (t->item->label != NULL)
        err_set(&whole->err, part->err.code, "%s: %s", t->item->label, part->err.text);
    else
        err_set(&whole->err, part->err.code, "secret '%s': %s", t->name, part->err.text);
    whole->name = t->name;
    whole->failure = part->failure;
    whole->pause_ms = part->pause_ms;
    whole->is_missing = part->is_missing;
}

/* An envelope or a record shows that an owner has used the name, so it is not a value in a name's place. */
static bool is_name_in_use(const struct execution *t)
{
    const struct client_operation *wanted = &t->item->wanted;
    const struct document *record = shelf_find_record(depot_shelf(t->e->depot), wanted->owner.public, wanted->envelope);
    return t->outcome->generation != 0 || record != NULL;
}

static int on_item_done(void *arg, size_t index, const struct err *err, const struct document *envelope)
{
    const struct missing *m = arg;
    struct execution *t = &m->executions[index];
    t->outcome->err = *err;
    finish_unsealing(t, err->code, envelope);
    queue_renew_deadline(t->engine, OPEN_MANY_DEADLINES * m->orders[index].deadline_ms);

    if (is_name_in_use(t))
        t->item->label = NULL;
    if (err->code != 0)
        report_failure(m->whole, t);
    return t->r->tries_all && err->code != ERR_CANCELLED ? 0 : err->code;
}

static void add_missing(struct missing *m, const struct execution *whole, const struct open_order *common, size_t index)
{
    struct request_item *item = &whole->r->items[index];
    struct execution *t = &m->executions[m->count];

    t->r = whole->r;
    t->engine = whole->engine;
    t->e = whole->e;
    t->name = item->name;
    t->item = item;
    t->outcome = &whole->outcome->parts[index];
    *t->outcome = (struct outcome){0};

    if (!item->is_resolved) {
        (void)!config_resolve(t->e->config, item->name, &(struct client_operation){0}, &t->outcome->err);
        t->outcome->is_missing = true;
        report_failure(m->whole, t);
        return;
    }

    struct open_order *order = &m->orders[m->count++];
    err_set(&t->outcome->err, ERR_CANCELLED, "it was not opened, because another secret has failed");
    *order = order_for(common, item);
    connect_order(t, order);
}

/* An item that was interrupted may hold a part of its secret. */
static void drop_unfinished(const struct missing *m)
{
    for (size_t i = 0; i < m->count; i++) {
        struct outcome *part = m->executions[i].outcome;
        if (part->err.code != 0) {
            outcome_free_secret(part->secret);
            part->secret = NULL;
            part->len = 0;
        }
    }
}

static enum open_many_lookup choose_lookup(const struct execution *t)
{
    if (t->outcome->is_missing && !t->r->tries_all)
        return OPEN_MANY_LOOK_UP_ONLY;
    return t->r->needs_all ? OPEN_MANY_LOOK_UP_FIRST : OPEN_MANY_LOOK_UP_EACH;
}

static int open_missing(struct missing *m, const struct execution *t)
{
    size_t groups[ENF_NAMES_MAX] = {0};
    if (m->count > 1)
        queue_renew_deadline(t->engine, OPEN_MANY_DEADLINES * m->orders[0].deadline_ms);

    int rc = open_many(t->e, m->orders, m->count, choose_lookup(t), on_item_done, m, t->r->may_split ? groups : NULL);
    if (rc != OPEN_MANY_SPLIT)
        return rc;

    for (size_t i = 0; i < m->count; i++)
        m->executions[i].outcome->group = groups[i] + 1;
    return 0;
}

static uint64_t fail_for_memory(struct outcome *o)
{
    outcome_done(o);
    err_nomem(&o->err);
    return REQUEST_NEVER;
}

static uint64_t unseal_items(struct execution *t, const struct open_order *common)
{
    const size_t count = t->r->item_count;
    struct missing m = {t->outcome, calloc(count, sizeof(*m.executions)), calloc(count, sizeof(*m.orders)), 0};
    int rc = m.executions != NULL && m.orders != NULL ? 0 : ERR_NOMEM;

    for (size_t i = 0; rc == 0 && i < count; i++)
        if (t->outcome->parts[i].secret == NULL)
            add_missing(&m, t, common, i);
    if (rc == 0)
        rc = open_missing(&m, t);

    drop_unfinished(&m);
    free(m.executions);
    free(m.orders);

    if (rc != 0 && t->outcome->name == NULL)
        return fail_for_memory(t->outcome);
    if (t->outcome->is_missing)
        missing_secrets_describe(t->r, t->outcome);
    t->name = t->outcome->name;
    return plan_retry(t);
}

static uint64_t execute_items(struct execution *t, const struct open_order *common)
{
    struct outcome *o = t->outcome;
    if (o->parts == NULL)
        o->parts = calloc(t->r->item_count, sizeof(*o->parts));
    if (o->parts == NULL)
        return fail_for_memory(o);
    o->part_count = t->r->item_count;

    if (t->r->kind == REQUEST_WATCH)
        return watch_items(t, common);
    if (t->r->kind == REQUEST_UNSEAL)
        return unseal_items(t, common);

    ask_about_items(t, common);
    return REQUEST_NEVER;
}

uint64_t execute_request(struct enf_request *r, uint64_t ms, struct outcome *ret)
{
    struct execution t = {.r = r, .name = r->name, .engine = r->engine, .e = r->engine->e, .outcome = ret};
    struct open_order order = r->order;
    order.deadline_ms = ms;
    order.chain_path = r->chain_path;
    order.reason = r->reason;
    order.asks_any_server = r->items != NULL && r->kind != REQUEST_UNSEAL;

    buf_init(&ret->explanation, EXPLANATION_MAX);
    order.explanation = r->kind == REQUEST_UNSEAL && !r->is_simple_call ? &ret->explanation : NULL;
    t.e->was_server_busy = false;

    if (r->items != NULL)
        return execute_items(&t, &order);

    depot_catch_up(t.e->depot, &order.wanted);
    if (r->kind == REQUEST_VERSION) {
        find_version(&t, &order);
        return plan_retry(&t);
    }
    if (r->kind == REQUEST_WATCH)
        return watch(&t, &order);
    return unseal(&t, &order);
}
