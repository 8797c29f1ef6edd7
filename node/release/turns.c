/* turns: a list of visits for each party, and what the lanes have been seen to bear. */
#include "node/release/turns.h"
#include <string.h>

#define QUICK_MS 5
#define PROBE_EVERY 40u /* turns of each place at the token; emptying it costs each about one */
#define MANY 4u         /* times a party's limit: then nobody is admitted */

/* ---- what the lanes bear */

static void blend(double *mean, double sample, double weight)
{
    *mean = *mean == 0 ? sample : *mean + (sample - *mean) * weight;
}

/* Clocks count milliseconds and a turn may take less: on average they are right all the same. */
static void measure(struct lane_figures *l, const struct turn *t, uint64_t now_ms)
{
    double ms = (double)(now_ms - t->since_ms) + 0.01;
    if (t->company == 1) /* upwards more readily: too few places cost throughput, too many only some waiting */
        blend(&l->alone_ms, ms, ms > l->alone_ms ? 1.0 / 4 : 1.0 / 8);
    blend(&l->mean_ms, ms, 1.0 / 16);
    blend(&l->company, t->company, 1.0 / 16);
}

/* From one turn's end to the next while the lane is in use (Little's law). */
static double pace_ms(const struct lane_figures *l)
{
    return l->company > 0 ? l->mean_ms / l->company : 0;
}

static double visit_pace_ms(const struct turns *all)
{
    double work_ms = 2 * pace_ms(&all->lanes[LANE_WORK]), token_ms = pace_ms(&all->lanes[LANE_TOKEN]);
    return work_ms > token_ms ? work_ms : token_ms;
}

static bool is_token_slow(const struct turns *all)
{
    return all->lanes[LANE_TOKEN].alone_ms >= QUICK_MS;
}

/* As many as are served at a time; where that is quick one more, so that no server waits for the loop. Nobody tells a
 * node how many operations its token does at a time: it is the time of one alone over the pace. A tenth more, rounded
 * up, lets that grow while nobody queues there. Under a load that never ends the lane is emptied now and then, or a
 * token that has become slower would be taken for a narrower one. */
unsigned turns_places(const struct turns *all, enum turn_lane lane)
{
    const struct lane_figures *l = &all->lanes[lane];
    if (lane == LANE_LOOP || lane == LANE_LEDGER) /* a place there is given back at once */
        return 1;
    if (lane == LANE_WORK)
        return all->threads + 1;
    if (lane == LANE_SIDE) /* the other spare worker is the signatures' */
        return 1;
    if (l->alone_ms == 0)
        return TURNS_TOKEN_PLACES_MAX;
    double wanted = 1.1 * l->alone_ms / pace_ms(l) + (is_token_slow(all) ? 1 : 2);
    unsigned places = wanted < 2 ? 2 : wanted < TURNS_TOKEN_PLACES_MAX ? (unsigned)wanted : TURNS_TOKEN_PLACES_MAX;
    return l->given - l->alone_at < PROBE_EVERY * places ? places : 1;
}

/* ---- crowds, and the others */

static bool is_crowd(const struct turn_party *p, uint64_t now_ms)
{
    return now_ms < p->crowd_until_ms;
}

bool turns_need_side(const struct turns *all, uint64_t now_ms)
{
    return now_ms < all->side_until_ms;
}

/* Not guests, who cost nothing to make. */
static bool is_modest(const struct turns *all, const struct turn_party *p, uint64_t now_ms)
{
    return p != all->parties && !is_crowd(p, now_ms);
}

static bool may_go_aside(const struct turns *all, const struct turn_party *p, uint64_t now_ms)
{
    const struct lane_figures *side = &all->lanes[LANE_SIDE];
    return all->has_side && is_modest(all, p, now_ms) && side->served + side->waiting == 0;
}

bool turns_is_beside_crowd(const struct turns *all, const struct turn *t, uint64_t now_ms)
{
    return now_ms < all->crowd_until_ms && is_modest(all, t->party, now_ms);
}

/* t's workload has spoken. The time is charged in advance; end_way gives back what was not used. */
static void give_way(struct turns *all, struct turn *t, uint64_t for_ms, uint64_t now_ms)
{
    struct right_of_way *w = &all->way;
    if (!turns_is_beside_crowd(all, t, now_ms) || is_token_slow(all)) /* beside that the processors' time is nothing */
        return;
    w->repaid_ms = w->repaid_ms > now_ms ? w->repaid_ms : now_ms;
    if (w->repaid_ms > now_ms + TURNS_WAY_DEBT_MS)
        return;
    uint64_t paid_until_ms = w->until_ms > now_ms ? w->until_ms : now_ms;
    w->until_ms = now_ms + for_ms > paid_until_ms ? now_ms + for_ms : paid_until_ms;
    w->repaid_ms += TURNS_WAY_PART * (w->until_ms - paid_until_ms);
    w->holders += !t->has_way;
    t->has_way = true;
}

static void end_way(struct turns *all, struct turn *t, uint64_t now_ms)
{
    struct right_of_way *w = &all->way;
    if (t->has_way && --w->holders == 0 && w->until_ms > now_ms) {
        w->repaid_ms -= TURNS_WAY_PART * (w->until_ms - now_ms);
        w->until_ms = now_ms;
    }
    t->has_way = false;
}

/* Only while the token has more of it to do: then no time is lost, and an event is sure to come. */
static bool is_gathering(const struct turns *all, const struct turn_party *p)
{
    return p->waiting[LANE_TOKEN] > 0 && !p->is_gathered && !is_token_slow(all);
}

static bool must_wait(const struct turns *all, const struct turn_party *p, enum turn_lane lane, uint64_t now_ms)
{
    if (lane == LANE_SIDE || !is_crowd(p, now_ms))
        return false;
    return now_ms < all->way.until_ms || (lane == LANE_LEDGER && is_gathering(all, p));
}

uint64_t turns_rest_ms(const struct turns *all, uint64_t now_ms)
{
    if (!all->way.was_in_force)
        return 0;
    return all->way.until_ms > now_ms ? all->way.until_ms - now_ms : 1;
}

/* ---- states */

static void count(struct turns *all, const struct turn *t, unsigned by)
{
    struct turn_party *p = t->party;
    if (t->state == TURN_WAITS) {
        p->waiting[t->lane] += by;
        all->lanes[t->lane].waiting += by;
    }
    if (p->waiting[LANE_LEDGER] == 0 || p->waiting[LANE_LEDGER] >= TURNS_GATHERED)
        p->is_gathered = p->waiting[LANE_LEDGER] > 0;
    if (t->state == TURN_SERVED) {
        p->served[t->lane] += by;
        all->lanes[t->lane].served += by;
    }
}

static void move(struct turns *all, struct turn *t, enum turn_state state, enum turn_lane lane, uint64_t now_ms)
{
    if (t->state == TURN_SERVED)
        measure(&all->lanes[t->lane], t, now_ms);
    if (t->state == TURN_CHALLENGED && state == TURN_ACTIVE)
        give_way(all, t, TURNS_WAY_MS, now_ms);
    if (state == TURN_CONFIRMING)
        end_way(all, t, now_ms);
    count(all, t, -1u);
    t->state = state;
    t->lane = lane;
    t->since_ms = now_ms;
    count(all, t, 1);
}

void turns_join(struct turns *all, struct turn *t, enum turn_lane lane, uint64_t now_ms)
{
    if (lane == LANE_TOKEN && is_token_slow(all) && all->lanes[lane].waiting > 0)
        all->side_until_ms = now_ms + TURNS_SIDE_MS;
    move(all, t, TURN_WAITS, lane == LANE_TOKEN && may_go_aside(all, t->party, now_ms) ? LANE_SIDE : lane, now_ms);
}

bool turns_defer(struct turns *all, struct turn *t, enum turn_lane lane, uint64_t now_ms)
{
    if (t->state == TURN_NONE || !must_wait(all, t->party, lane, now_ms))
        return false;
    move(all, t, TURN_WAITS, lane, now_ms);
    return true;
}

void turns_set(struct turns *all, struct turn *t, enum turn_state state, uint64_t now_ms)
{
    if (t->state != TURN_NONE)
        move(all, t, state, t->lane, now_ms);
}

void turns_end(struct turns *all, struct turn *t)
{
    if (t->state == TURN_NONE)
        return;
    end_way(all, t, t->since_ms); /* it ends in the step that has set it ACTIVE */
    count(all, t, -1u);
    *(t->previous != NULL ? &t->previous->next : &t->party->first) = t->next;
    *(t->next != NULL ? &t->next->previous : &t->party->last) = t->previous;
    *t = (struct turn){.state = TURN_NONE};
}

/* ---- who is let in */

static struct turn_party *party_of(struct turns *all, const uint8_t *owner)
{
    struct turn_party *unused = NULL;
    if (owner == NULL)
        return &all->parties[0];
    for (struct turn_party *p = all->parties + 1; p < all->parties + TURNS_PARTIES; p++) {
        if (memcmp(p->owner, owner, sizeof(p->owner)) == 0)
            return p;
        if (p->first == NULL && (unused == NULL || p->had_turn[LANE_WORK] < unused->had_turn[LANE_WORK]))
            unused = p;
    }
    if (unused == NULL)
        return &all->parties[TURNS_PARTIES - 1];
    *unused = (struct turn_party){.first = NULL};
    memcpy(unused->owner, owner, sizeof(unused->owner));
    return unused;
}

static unsigned backlog(const struct turn_party *p, uint64_t now_ms)
{
    unsigned visits = 0;
    for (const struct turn *t = p->first; t != NULL; t = t->next)
        visits += t->state != TURN_CHALLENGED || now_ms < t->since_ms + TURNS_CHALLENGED_MS;
    return visits;
}

static unsigned admitted_max(const struct turns *all)
{
    double pace = visit_pace_ms(all);
    if (pace == 0 || pace * TURNS_ADMITTED_MIN >= TURNS_WAIT_MS)
        return TURNS_ADMITTED_MIN;
    return pace * TURNS_ADMITTED_MAX <= TURNS_WAIT_MS ? TURNS_ADMITTED_MAX : (unsigned)(TURNS_WAIT_MS / pace);
}

/* A party may have what the others leave, and its equal share whatever they have. */
static bool has_room(const struct turns *all, const struct turn_party *own, uint64_t now_ms)
{
    unsigned most = admitted_max(all), mine = backlog(own, now_ms), total = mine, parties = 1;
    for (const struct turn_party *p = all->parties + 1; p < all->parties + TURNS_PARTIES; p++) {
        unsigned visits = p != own ? backlog(p, now_ms) : 0;
        total += visits;
        parties += visits > 0;
    }
    return total < most || (mine * parties < most && total < MANY * most);
}

bool turns_admit(struct turns *all, struct turn *t, const uint8_t *owner, uint64_t now_ms)
{
    struct turn_party *p = party_of(all, owner);
    if (backlog(p, now_ms) >= TURNS_CROWD)
        all->crowd_until_ms = p->crowd_until_ms = now_ms + TURNS_CROWD_MS;
    if (owner != NULL && !has_room(all, p, now_ms))
        return false;
    *t = (struct turn){.party = p, .previous = p->last};
    *(p->last != NULL ? &p->last->next : &p->first) = t;
    p->last = t;
    move(all, t, TURN_ACTIVE, LANE_WORK, now_ms);
    give_way(all, t, TURNS_WAY_BEGIN_MS, now_ms);
    return true;
}

uint64_t turns_retry_ms(struct turns *all, uint64_t now_ms)
{
    double pace = visit_pace_ms(all);
    uint64_t half_done_ms = now_ms + TURNS_RETRY_MIN_MS +
                            (uint64_t)(pace * (all->lanes[LANE_WORK].waiting + all->lanes[LANE_TOKEN].waiting) / 2);
    uint64_t at_ms = all->booked_ms + (uint64_t)pace + 1;
    at_ms = at_ms > half_done_ms ? at_ms : half_done_ms;
    all->booked_ms = at_ms < now_ms + TURNS_RETRY_MAX_MS ? at_ms : now_ms + TURNS_RETRY_MAX_MS;
    return all->booked_ms - now_ms;
}

/* ---- who is next */

/* A party that has no place does not wait for the loop to see another's end: it gets one more. */
static bool may_have_place(const struct turns *all, const struct turn_party *p, enum turn_lane lane, unsigned places)
{
    return all->lanes[lane].served < places + (p->served[lane] == 0 && places > 1);
}

static struct turn_party *next_party(struct turns *all, enum turn_lane lane, uint64_t now_ms)
{
    struct turn_party *next = NULL;
    unsigned places = turns_places(all, lane);
    for (struct turn_party *p = all->parties; p < all->parties + TURNS_PARTIES; p++) {
        if (p->waiting[lane] == 0 || !may_have_place(all, p, lane, places) || must_wait(all, p, lane, now_ms))
            continue;
        if (next == NULL || p->served[lane] < next->served[lane] ||
            (p->served[lane] == next->served[lane] && p->had_turn[lane] < next->had_turn[lane]))
            next = p;
    }
    return next;
}

/* Of a party's visits the one that was admitted first: so what is half done comes before what is new. */
static struct turn *serve(struct turns *all, struct turn_party *p, enum turn_lane lane, uint64_t now_ms)
{
    struct lane_figures *l = &all->lanes[lane];
    struct turn *t = p->first;
    while (t->state != TURN_WAITS || t->lane != lane)
        t = t->next;
    if (now_ms > t->since_ms + TURNS_STALE_MS) {
        move(all, t, TURN_ACTIVE, lane, now_ms);
        return t;
    }
    move(all, t, TURN_SERVED, lane, now_ms);
    t->company = l->served;
    p->had_turn[lane] = ++l->given;
    l->alone_at = l->served == 1 ? l->given : l->alone_at;
    return t;
}

struct turn *turns_next(struct turns *all, uint64_t now_ms)
{
    all->way.was_in_force = now_ms < all->way.until_ms;
    for (enum turn_lane lane = 0; lane < LANE_COUNT; lane++) {
        struct turn_party *p = all->lanes[lane].waiting > 0 ? next_party(all, lane, now_ms) : NULL;
        if (p != NULL)
            return serve(all, p, lane, now_ms);
    }
    return NULL;
}
