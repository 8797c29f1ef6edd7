/* repair_request: the state machine of one request.
 *
 *   CHECKING ─────────▶ ASKING ─────────────────▶ LOGGING ──────────────▶ the answer
 *   a few slots in each one slot at a time,       AGREE and ACCEPT only:
 *   turn of the loop    pausing for walks         one confirmed entry
 *
 * The members' entries cover the whole batch. So if one slot is refused before there is an entry, the others are
 * answered with ERR_BUSY, and the coordinator sends them again without it. */
#include "node/repair/repair_request.h"
#include "common/base/log.h"
#include "node/repair/repair_aside.h"
#include "node/repair/repair_consents.h"
#include "node/repair/repair_proofs.h"
#include "node/replication/mesh.h"
#include <inttypes.h>
#include <stdlib.h>
#include <uv.h>

#define PAUSE_MS 2u /* between two looks at the token's queue */

enum state { CHECKING, ASKING, LOGGING };

struct request {
    uv_timer_t timer;
    struct visits *visits;
    struct node *node;
    const struct msg_repair_ask *ask;
    caller_reply reply;
    void *arg;

    enum state state;
    size_t count, next;
    uint64_t end_ms, asked_ms, yield_until_ms; /* monotonic */
    uint8_t root[HASH_LEN];
    struct log_append append;
    struct mesh_wait wait;
    struct past_nodes past;
    struct repair_slot slots[];
};

static uint64_t monotonic_ms(const struct request *r)
{
    return clock_monotonic_ms(&r->node->clock);
}

static bool has_refusal(const struct request *r)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->slots[i].err.code != 0)
            return true;
    return false;
}

/* ---- the answer */

static void on_timer_closed(uv_handle_t *timer)
{
    struct request *r = timer->data;
    for (size_t i = 0; i < r->count; i++)
        repair_slot_done(&r->slots[i]);
    free(r);
}

/* `all` is the error of every slot that has none of its own, or NULL. */
static void finish(struct request *r, const struct err *all, struct bytes entry, struct bytes receipt)
{
    struct msg_repair_result results[REPAIR_SLOTS_MAX];
    struct message m = {.type = MESSAGE_REPAIR_ANSWER, .repair_answer.results = {results, r->count}};
    for (size_t i = 0; i < r->count; i++) {
        const struct repair_slot *s = &r->slots[i];
        const struct err *err = s->err.code != 0 ? &s->err : all;
        if (err != NULL)
            results[i] = (struct msg_repair_result){.code = err_wire(err->code), .text = bytes_str(err->text)};
        else if (s->is_done)
            results[i] = s->result;
        else
            results[i] = (struct msg_repair_result){.code = err_wire(ERR_BUSY)};
    }

    if (entry.len > 0)
        m.repair_answer.proof = (struct msg_repair_proof){bytes_str(r->node->config->name), entry, receipt};

    if (r->ask->step != REPAIR_ACTION_CHECK)
        r->node->is_repairing = false;
    r->reply(r->arg, &m, NULL);
    uv_close((uv_handle_t *)&r->timer, on_timer_closed);
}

static void fail(struct request *r, const struct err *err)
{
    finish(r, err, BYTES_NONE, BYTES_NONE);
}

static void postpone(struct request *r)
{
    fail(r, &(struct err){.code = ERR_BUSY});
}

/* ---- the entry */

/* A log that has mirrors confirms the entry even for a stage with `audit: local`. */
static enum audit_level audit_level_of(const struct request *r)
{
    size_t connected = 0;
    bool has_mirrors = r->visits->mesh != NULL && mesh_mirrors(r->visits->mesh, &connected) > 0;
    enum audit_level level = AUDIT_LOCAL;

    for (size_t i = 0; i < r->count; i++) {
        const struct repair_slot *s = &r->slots[i];
        const struct chain_world w = {s->policy, s->envelope, s->roster, s->status};
        enum audit_level wanted = repair_route_rules(&w, s->route.stage)->audit;
        if (wanted == AUDIT_CONFIRMED || (wanted == AUDIT_LOCAL && has_mirrors))
            return AUDIT_CONFIRMED;
        if (wanted == AUDIT_MAJORITY)
            level = AUDIT_MAJORITY;
    }
    return level;
}

static void on_confirmed(struct mesh_wait *w, struct bytes receipt, const struct err *err)
{
    if (err != NULL)
        fail(w->arg, err);
    else
        finish(w->arg, NULL, w->append.entry_bytes, receipt);
}

static void on_logged(struct log_append *a, const struct err *err)
{
    struct request *r = a->arg;
    if (err != NULL && err->code == ERR_CHAIN) {
        postpone(r);
        return;
    }
    if (err != NULL) {
        fail(r, err);
        return;
    }

    const struct repair_record *record = &r->slots->record;
    enum audit_level level = audit_level_of(r);
    log_info("repair=%s replaced=%s successor=%s slots=%" PRIu64 " entry=%" PRIu64,
             r->ask->step == REPAIR_ACTION_AGREE ? "agreed" : "accepted", record->replaced, record->member.node,
             a->entry.count, a->entry_index);

    r->wait = (struct mesh_wait){.done = on_confirmed, .arg = r, .accepts_majority = level == AUDIT_MAJORITY};
    if (level == AUDIT_LOCAL)
        finish(r, NULL, a->entry_bytes, a->receipt);
    else
        mesh_confirm(r->visits->mesh, &r->wait, a->entry_index);
}

static int with_entry(struct log_append *a, struct store_txn *t, [[maybe_unused]] uint64_t entry_index,
                      [[maybe_unused]] uint64_t time_ms, struct err *err)
{
    struct request *r = a->arg;
    return repair_proofs_remember(r->slots, r->count, t, err);
}

static void log_batch(struct request *r)
{
    unsigned count = repair_proofs_root(r->slots, r->count, r->ask->step == REPAIR_ACTION_ACCEPT, r->root);
    r->state = LOGGING;
    r->append = (struct log_append){.entry = {.type = ENTRY_REPAIR, .root = BYTES_OF(r->root), .count = count},
                                    .with = with_entry,
                                    .done = on_logged,
                                    .arg = r};

    int rc = ERR_BUSY;
    if (count > 0)
        rc = node_log_append(r->node->log, &r->append);
    if (rc != 0) {
        const struct err err = {rc, "the log takes no entry now"};
        fail(r, &err);
    }
}

/* ---- the token */

static void on_timer(uv_timer_t *timer);

static void resume_after(struct request *r, uint64_t ms)
{
    (void)uv_timer_start(&r->timer, on_timer, ms, 0);
}

static void end_asking(struct request *r)
{
    const bool agrees = r->ask->step == REPAIR_ACTION_AGREE;
    if (agrees && (has_refusal(r) || r->next < r->count))
        postpone(r);
    else if (agrees || r->ask->step == REPAIR_ACTION_ACCEPT)
        log_batch(r);
    else
        finish(r, NULL, BYTES_NONE, BYTES_NONE);
}

static void on_token(void *arg, const struct message *answer, const struct err *err);

/* A query does not use the HSM, so it neither waits for walks nor is cut short. */
static void ask_next(struct request *r)
{
    const struct queue_load *walks = &r->visits->queue.load[RESOURCE_TOKEN];
    const bool uses_hsm = r->ask->step > REPAIR_ACTION_AGREE;
    const uint64_t now_ms = monotonic_ms(r);
    const bool is_out_of_time = uses_hsm && now_ms >= r->end_ms;

    for (; r->next < r->count && !r->node->draining && !is_out_of_time; r->next++) {
        struct repair_slot *s = &r->slots[r->next];
        if (s->err.code != 0 || (uses_hsm && s->asked->is_skipped != 0))
            continue;

        const bool must_yield = walks->served + walks->waiting > 0 && now_ms < r->yield_until_ms;
        if (uses_hsm && must_yield) {
            resume_after(r, PAUSE_MS);
            return;
        }

        r->asked_ms = now_ms;
        int rc = repair_slot_ask(s, r->node->token, on_token, r);
        if (rc == 0)
            return;
        (void)err_set(&s->err, rc, "tokend takes no request now");
    }
    end_asking(r);
}

static void on_token(void *arg, const struct message *answer, const struct err *err)
{
    struct request *r = arg;
    struct repair_slot *s = &r->slots[r->next++];
    const uint64_t ended_ms = monotonic_ms(r);
    r->yield_until_ms = ended_ms + REPAIR_YIELD * (ended_ms - r->asked_ms + 1);

    uint64_t now_ms = 0;
    if (answer == NULL)
        s->err = *err;
    else if (node_now(r->node, &now_ms, &s->err) == 0)
        s->is_done = repair_slot_take(s, &answer->token_repaired, now_ms, &s->err) == 0;

    if (answer == NULL && err->code == ERR_DEADLINE) /* each further slot would wait as long */
        r->next = r->count;
    ask_next(r);
}

/* ---- the checks */

static int check_batch(const struct request *r, struct err *err)
{
    const uint64_t action = r->ask->step;
    if (action > REPAIR_ACTION_AGREE && r->slots->route.method != REPAIR_BY_RESEAL)
        TRY(repair_proofs_check(r->slots, r->count, err));

    enum audit_level level = audit_level_of(r);
    bool logs = action == REPAIR_ACTION_AGREE || action == REPAIR_ACTION_ACCEPT;
    if (logs && level != AUDIT_LOCAL)
        return mesh_may_confirm(r->visits->mesh, level, err);
    return 0;
}

static void begin_asking(struct request *r)
{
    struct err err = {.code = 0};
    if (r->ask->step != REPAIR_ACTION_CHECK && has_refusal(r)) {
        postpone(r);
    } else if (r->ask->step != REPAIR_ACTION_CHECK && check_batch(r, &err) != 0) {
        fail(r, &err);
    } else {
        r->state = ASKING;
        r->next = 0;
        r->end_ms = monotonic_ms(r) + REPAIR_WORK_MS;
        ask_next(r);
    }
}

/* Loading an envelope from the store takes about a millisecond. libuv would run a timer of 0 ms again before it polls,
 * so the next slot waits for the next millisecond once this one is over. */
static void check_some(struct request *r)
{
    const uint64_t began_ms = monotonic_ms(r);
    uint64_t now_ms = 0;
    while (r->next < r->count && monotonic_ms(r) == began_ms) {
        struct repair_slot *s = &r->slots[r->next++];
        if (node_now(r->node, &now_ms, &s->err) == 0)
            (void)!repair_slot_check(s, r->node, now_ms, &s->err);
    }

    if (r->next < r->count)
        resume_after(r, 1);
    else
        begin_asking(r);
}

static void on_timer(uv_timer_t *timer)
{
    struct request *r = timer->data;
    if (r->state == CHECKING)
        check_some(r);
    else
        ask_next(r);
}

int repair_request_start(struct visits *visits, uv_loop_t *loop, const struct caller *who,
                         const struct msg_repair_ask *ask, caller_reply reply, void *arg)
{
    struct node *n = visits->node;
    const bool only_checks = ask->step == REPAIR_ACTION_CHECK;
    const size_t count = ask->slots.count;
    if (ask->step == REPAIR_ACTION_CONSENTS && count == 0)
        return repair_consents_start(n, reply, arg);

    const bool is_known = ask->step >= REPAIR_ACTION_CHECK && ask->step <= REPAIR_ACTION_ACCEPT;
    if ((!is_known && ask->step != REPAIR_ACTION_KEEP) || count == 0 || count > REPAIR_SLOTS_MAX)
        return ERR_FORMAT;
    if (!only_checks && (who->rights & (LOGIN_PUBLISH | CALLER_LOCAL)) == 0)
        return ERR_REFUSED;
    if (ask->step == REPAIR_ACTION_KEEP)
        return repair_aside_keep(n, ask, reply, arg);
    if (n->token == NULL)
        return ERR_STAGE;
    if (n->log == NULL || n->is_catching_up || n->draining || (n->is_repairing && !only_checks))
        return ERR_BUSY;

    struct request *r = calloc(1, sizeof(*r) + count * sizeof(r->slots[0]));
    if (r == NULL)
        return ERR_NOMEM;
    *r = (struct request){.visits = visits, .node = n, .ask = ask, .reply = reply, .arg = arg, .count = count};
    r->past = shelf_past_nodes(n->shelf);
    for (size_t i = 0; i < count; i++) {
        r->slots[i].past = &r->past;
        r->slots[i].ask = ask;
        r->slots[i].asked = &ask->slots.at[i];
    }

    n->is_repairing = n->is_repairing || !only_checks;
    (void)uv_timer_init(loop, &r->timer);
    r->timer.data = r;
    resume_after(r, 0);
    return 0;
}
