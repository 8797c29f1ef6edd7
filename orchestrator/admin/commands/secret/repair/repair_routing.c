/* repair_routing: lets the operators' consents decide among the successors that the policy allows. */
#include "orchestrator/admin/commands/secret/repair/repair_routing.h"
#include "common/admission/holders.h"
#include "common/base/clock.h"
#include "common/base/value_text.h"
#include "common/documents/repair.h"
#include "common/documents/roster_keys.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SUCCESSORS_MAX 16u /* that are tried for one batch */
#define SETS_MAX 64u       /* of members, for one successor. The second half omits those that have refused */
#define VERDICTS_MAX 4096u

struct repair_verdict {
    uint8_t kind[HASH_LEN];
    const struct roster_node *successor;
    uint32_t members, refusing;
    struct err err;
};

struct progress { /* of one task */
    enum repair_outcome outcome;
    struct err why;
    struct repair_route route; /* to the successor with the most consents; its method is 0 if there is none */
    uint32_t refusing;
    unsigned consenting_count;
    const char *unnamed; /* the first successor that lacks only its line in the roster, or NULL */
};

struct batch {
    struct repair_routing *routing;
    struct repair_task *tasks;
    size_t count;
    struct progress progress[REPAIR_SLOTS_MAX];
    bool is_searching; /* among nodes that nobody has proposed */
};

static const struct repair_replacement *find_replacement(const struct repair_wishes *wishes, const char *node)
{
    for (size_t i = 0; i < wishes->replacement_count; i++)
        if (str_equal(wishes->replacements[i].node, node))
            return &wishes->replacements[i];
    return NULL;
}

static const struct envelope_member *holder_of(const struct repair_task *t)
{
    return holders_in_slot(&t->envelope->envelope.stages[t->stage], t->slot);
}

static bool needs_successor(const struct repair_wishes *wishes, const struct chain_world *w,
                            const struct envelope_member *m)
{
    return !repair_is_in_service(m, w->roster, w->status) || find_replacement(wishes, m->node) != NULL;
}

bool repair_routing_is_due(const struct repair_wishes *wishes, const struct chain_world *w,
                           const struct envelope_member *m)
{
    return needs_successor(wishes, w, m) ||
           memcmp(m->seal, roster_keys_newest_seal(roster_find(w->roster, bytes_str(m->node))), EC_POINT_LEN) != 0;
}

/* ---- one route */

static int check(struct repair_routing *r, struct repair_task *t, uint32_t members, uint32_t *ret_refusing,
                 struct err *err)
{
    for (size_t i = 0; i < r->verdict_count; i++) {
        const struct repair_verdict *v = &r->verdicts[i];
        if (v->successor == t->route.successor && v->members == members && hash_equal(v->kind, t->kind)) {
            *ret_refusing = v->refusing;
            *err = v->err;
            return err->code;
        }
    }

    int rc = repair_exchange_check(&r->link, t, ret_refusing, err);

    if (r->verdicts == NULL)
        r->verdicts = alloc_zeroed(VERDICTS_MAX, sizeof(*r->verdicts));
    const bool is_lasting = rc == 0 || rc == ERR_REFUSED || rc == ERR_TIME;
    if (r->verdict_count < VERDICTS_MAX && is_lasting) {
        struct repair_verdict *v = &r->verdicts[r->verdict_count++];
        *v = (struct repair_verdict){
            .successor = t->route.successor, .members = members, .refusing = *ret_refusing, .err = *err};
        memcpy(v->kind, t->kind, HASH_LEN);
    }
    return rc;
}

/* A node that refuses some slots, or runs out of time, answers the others with ERR_BUSY. */
static void exchange(const struct repair_routing *r, struct repair_task *const *tasks, size_t count)
{
    struct repair_task *left[REPAIR_SLOTS_MAX];
    for (size_t i = 0; i < count; i++)
        left[i] = tasks[i];

    for (size_t before = count + 1; count > 0 && count < before;) {
        repair_exchange_run(&r->link, left, count);
        before = count;
        count = 0;
        for (size_t i = 0; i < before; i++)
            if (left[i]->err.code == ERR_BUSY)
                left[count++] = left[i];
    }
}

/* Keeps the outcome that is closest to a repair, and among equal ones the first. */
static void note_outcome(struct progress *p, enum repair_outcome outcome, const struct repair_task *t)
{
    if (p->why.code != 0 && outcome >= p->outcome)
        return;
    p->outcome = outcome;
    p->why = t->err;
}

static enum repair_outcome outcome_of(int code)
{
    if (code == ERR_REFUSED)
        return REPAIR_NEEDS_CONSENT;
    if (code == ERR_TIME)
        return REPAIR_WAITING;
    return code == 0 ? REPAIR_DONE : REPAIR_FAILED;
}

static struct successor_request request_of(const struct batch *b, const struct repair_task *t, const char *successor)
{
    return repair_plans_request(b->routing->plans, t->stage, t->slot, successor);
}

/* The report proposes a missing line in place of the reasons against other successors. */
static void note_refusal(struct progress *p, const struct repair_task *t, const char *successor)
{
    if (t->err.code == ERR_CONFIG && p->unnamed == NULL && p->outcome == REPAIR_IMPOSSIBLE) {
        p->unnamed = successor;
        p->why = t->err;
    }
    note_outcome(p, REPAIR_IMPOSSIBLE, t);
}

static int refuse_holder(void *name, [[maybe_unused]] size_t stage, const struct envelope_member *m)
{
    return str_equal(m->node, *(const char **)name) ? ERR_CHAIN : 0;
}

/* A node that has had a share was never a candidate, so a reason that is about that node explains nothing. A stage that
 * lacks members has the same code as such a reason, and so does a halt of the network or the policy. */
static bool blames_holder(const struct repair_task *t, const char *successor, uint32_t members, uint64_t now_ms)
{
    const int code = t->err.code;
    const bool is_halted = code == ERR_HALTED && status_halts(t->world.status, bytes_str(successor), BYTES_NONE);
    const bool is_about_node = is_halted || code == ERR_CHAIN || code == ERR_REVOKED || code == ERR_CONFIG;
    if (!is_about_node || members == 0 || successor_check_envelope(&t->world, now_ms, NULL) != 0)
        return false;
    return repair_each_holder(t->envelope, t->stage, refuse_holder, &successor) != 0;
}

/* Returns the tasks that are not repaired yet and that the policy allows to take this route. */
static size_t select_tasks(struct batch *b, const char *successor, uint32_t members, struct repair_task **ret)
{
    const uint64_t now_ms = clock_system_now_ms();
    size_t count = 0;
    for (size_t i = 0; i < b->count; i++) {
        struct repair_task *t = &b->tasks[i];
        const struct successor_request request = request_of(b, t, successor);
        if (b->progress[i].outcome == REPAIR_DONE)
            continue;

        t->route = (struct repair_route){.stage = 0};
        t->err = (struct err){.code = 0};
        int rc;
        if (members != 0)
            rc = repair_route_make(&t->world, &request, members, now_ms, &t->route, &t->err);
        else
            rc = repair_route_first(&t->world, &request, now_ms, &t->route, &t->err);
        if (rc != 0) {
            if (!b->is_searching || !blames_holder(t, successor, members, now_ms))
                note_refusal(&b->progress[i], t, successor);
            continue;
        }

        ret[count++] = t;
    }
    return count;
}

/* Returns false if no task could take this route. */
static bool try_route(struct batch *b, const char *successor, uint32_t members, uint32_t *refusing, uint32_t *asked)
{
    struct repair_task *tasks[REPAIR_SLOTS_MAX];
    size_t count = select_tasks(b, successor, members, tasks);
    if (count == 0)
        return false;

    struct err verdict = {.code = 0};
    uint32_t lacking = 0;
    int rc = check(b->routing, tasks[0], members, &lacking, &verdict);
    bool runs = !b->routing->wishes->is_dry_run && rc != ERR_REFUSED && rc != ERR_TIME;

    struct repair_plans *plans = b->routing->plans;
    const char *replaced = holder_of(tasks[0])->node;
    const bool may_ask = rc != ERR_REFUSED || repair_plans_check_free(plans, replaced, successor, &verdict) == 0;
    const bool is_answered = rc == 0 || rc == ERR_REFUSED || rc == ERR_TIME; /* silence is no consent */
    *refusing |= lacking;
    *asked |= may_ask && is_answered ? members : 0;

    if (runs)
        exchange(b->routing, tasks, count);
    for (size_t i = 0; i < count; i++) {
        struct progress *p = &b->progress[tasks[i] - b->tasks];
        if (!runs)
            tasks[i]->err = verdict;
        const bool is_taken = !may_ask && verdict.code == ERR_CHAIN;
        note_outcome(p, is_taken ? REPAIR_IMPOSSIBLE : outcome_of(tasks[i]->err.code), tasks[i]);
        if (p->outcome == REPAIR_DONE && !runs)
            repair_plans_add(plans, replaced, successor, true);
    }
    return true;
}

/* ---- one successor */

/* The report asks for the consents to the successor that most members have agreed to already. */
static void note_consents(struct batch *b, const char *successor, uint32_t refusing, uint32_t asked)
{
    const unsigned consenting_count = (unsigned)__builtin_popcount(asked & ~refusing);
    for (size_t i = 0; i < b->count; i++) {
        struct progress *p = &b->progress[i];
        const struct repair_task *t = &b->tasks[i];
        const struct successor_request request = request_of(b, t, successor);
        const bool is_better = p->route.method == 0 || consenting_count > p->consenting_count;
        if (p->outcome == REPAIR_DONE || asked == 0 || !is_better)
            continue;
        if (repair_route_first(&t->world, &request, clock_system_now_ms(), &p->route, NULL) != 0)
            continue;

        p->refusing = refusing;
        p->consenting_count = consenting_count;
    }
}

/* Returns true if the policy allows this successor for any of the remaining tasks. */
static bool try_successor(struct batch *b, const char *successor)
{
    const struct repair_task *first = &b->tasks[0];
    const struct successor_request request = request_of(b, first, successor);
    uint32_t members = repair_route_next_members(&first->world, &request, 0), refusing = 0, asked = 0;
    bool is_allowed = false;
    unsigned tries = 0;

    do {
        const bool is_omitted = tries >= SETS_MAX / 2 && (members & refusing) != 0;
        if (!is_omitted) {
            tries++;
            is_allowed |= try_route(b, successor, members, &refusing, &asked);
        }

        if (members == 0 || tries == SETS_MAX)
            break;
        members = repair_route_next_members(&first->world, &request, members);
    } while (members != 0);

    note_consents(b, successor, refusing, asked);
    return is_allowed;
}

static bool is_complete(const struct batch *b)
{
    for (size_t i = 0; i < b->count; i++)
        if (b->progress[i].outcome != REPAIR_DONE)
            return false;
    return true;
}

/* The planned successors come first. New nodes are at the end of the roster, so the search for others begins there. */
static void try_successors(struct batch *b)
{
    const struct repair_wishes *wishes = b->routing->wishes;
    const struct repair_plans *plans = b->routing->plans;
    const struct repair_task *t = &b->tasks[0];
    const struct roster *roster = &t->world.roster->roster;
    const char *holder = holder_of(t)->node;
    const struct repair_replacement *wish = find_replacement(wishes, holder);

    if (!needs_successor(wishes, &t->world, holder_of(t))) {
        (void)try_successor(b, holder);
        return;
    }
    if (wish != NULL && wish->successor[0] != '\0' && !wish->is_preferred) {
        (void)try_successor(b, wish->successor);
        return;
    }

    for (size_t i = 0; i < plans->count && !is_complete(b); i++)
        if (str_equal(plans->at[i].replaced, holder) && find_replacement(wishes, plans->at[i].successor) == NULL)
            (void)try_successor(b, plans->at[i].successor);

    b->is_searching = true;
    for (size_t i = roster->count, tried = 0; i-- > 0 && tried < SUCCESSORS_MAX && !is_complete(b);) {
        const struct roster_node *n = &roster->nodes[i];
        if ((n->roles & NODE_HSM) != 0 && !str_equal(n->name, holder) && !repair_plans_has(plans, holder, n->name) &&
            find_replacement(wishes, n->name) == NULL)
            tried += try_successor(b, n->name);
    }
}

/* ---- consents that no change or option explains */

/* In a dry run, returns true if an operator has consented to a repair of the slot, and describes that. For a slot that
 * needs a successor, the search has already covered the nodes of the roster. */
static bool find_consent(struct repair_routing *r, const struct repair_task *t, struct err *ret)
{
    struct past_nodes *past = remote_rosters_past(&r->plans->rosters, r->link.remote);
    if (!r->wishes->is_dry_run)
        return false;

    for (size_t i = 0; i < r->consents.count; i++) {
        const struct remote_consent *c = &r->consents.at[i];
        if (!remote_consents_covers(c, &t->world, t->stage, holder_of(t), past))
            continue;
        if (needs_successor(r->wishes, &t->world, holder_of(t)) &&
            roster_find(t->world.roster, bytes_str(c->pair.successor)) != NULL)
            continue;

        (void)err_set(ret, ERR_TIME,
                      "the operator of %s has consented to give it to %s from %s on. If that is not intended, an owner "
                      "of the secret runs `enfilade policy object %s`, which stops it",
                      c->node, c->pair.successor, time_text(c->given_ms + t->world.policy->policy.repair.wait_ms).text,
                      t->world.policy->name);
        return true;
    }
    return false;
}

void repair_routing_report_consent(struct repair_routing *r, const struct repair_task *t)
{
    struct err why = {.code = 0};
    if (!find_consent(r, t, &why))
        return;
    repair_report_add(r->report, t, t->state == VERSION_SET_ASIDE ? REPAIR_SET_ASIDE : REPAIR_WAITING, &why);
}

/* ---- a pass */

void repair_routing_start(struct repair_routing *r)
{
    const struct document *roster = shelf_roster(r->link.remote->shelf);
    r->plans = alloc_zeroed(1, sizeof(*r->plans));

    r->plans->remote = r->link.remote;
    remote_consents_list(r->link.remote, &r->consents);

    for (size_t i = 0; i < roster->roster.successor_count; i++) {
        const struct successor_pair *pair = &roster->roster.successors[i];
        repair_plans_add(r->plans, pair->replaced, pair->successor, false);
    }

    for (size_t i = 0; i < r->consents.count; i++) {
        const struct successor_pair *pair = &r->consents.at[i].pair;
        if (roster_find(roster, bytes_str(pair->successor)) != NULL)
            repair_plans_add(r->plans, pair->replaced, pair->successor, false);
    }

    for (size_t i = 0; i < r->wishes->replacement_count; i++) {
        const struct repair_replacement *wish = &r->wishes->replacements[i];
        if (wish->successor[0] != '\0')
            repair_plans_add(r->plans, wish->node, wish->successor, false);
    }
}

/* The manual tells owners to withdraw what cannot be repaired. But during a halt, a working node waits for it. */
static bool is_given_up(const struct repair_task *t, const struct progress *p)
{
    const bool is_awaited =
        p->why.code == ERR_HALTED && repair_is_in_service(holder_of(t), t->world.roster, t->world.status);
    return p->outcome == REPAIR_IMPOSSIBLE && t->state == VERSION_CLOSED && p->unnamed == NULL && !is_awaited;
}

static int report_task(struct repair_routing *r, const struct repair_task *t, struct progress *p, struct err *err)
{
    if (p->outcome == REPAIR_IMPOSSIBLE && p->why.code == 0)
        (void)err_set(&p->why, ERR_CHAIN,
                      "no node is left to take the share; add one, and repair once it is in the roster");
    if (find_consent(r, t, &p->why))
        p->outcome = REPAIR_WAITING;

    enum repair_outcome outcome = is_given_up(t, p) ? REPAIR_CLOSED : p->outcome;
    if (t->state == VERSION_SET_ASIDE && outcome != REPAIR_DONE)
        outcome = REPAIR_SET_ASIDE;
    repair_report_add(r->report, t, outcome, &p->why);
    if (p->unnamed != NULL && p->why.code == ERR_CONFIG) {
        repair_plans_add(r->plans, holder_of(t)->node, p->unnamed, false);
        repair_report_add_unnamed(r->report, holder_of(t)->node, p->unnamed);
    }

    if (p->route.method == 0 || p->outcome == REPAIR_DONE)
        return 0;
    repair_plans_add(r->plans, p->route.holder->node, p->route.successor->name, true);
    return consent_list_add(&r->report->consents, &t->world, &p->route, p->outcome != REPAIR_WAITING ? p->refusing : 0,
                            err);
}

int repair_routing_run(struct repair_routing *r, struct repair_task *tasks, size_t count, struct err *err)
{
    struct batch *b = alloc_zeroed(1, sizeof(*b));

    b->routing = r;
    b->tasks = tasks;
    b->count = count;
    for (size_t i = 0; i < count; i++)
        b->progress[i].outcome = REPAIR_IMPOSSIBLE;

    try_successors(b);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++)
        rc = report_task(r, &tasks[i], &b->progress[i], err);
    free(b);
    return rc;
}

void repair_routing_done(struct repair_routing *r)
{
    remote_rosters_done(&r->plans->rosters);
    free(r->plans);
    remote_consents_done(&r->consents);
    free(r->verdicts);
}
