/* boot: before anything is appended or cosigned: what do the mirrors say that this node once signed?
 *
 *   ASKING ──► q mirrors of the own log answered, page by page, with notes that hold ──► READY
 *      │                        └─ one has more of the own log: RECOVERING ──► gossip_own with all of it ──► READY
 *      └─ another root, signed, for a size of the own log: SEARCH; no READY before it is judged; a fork is HALT
 *
 * Each answer raises the floors: this node may have cosigned what a mirror holds, on a disk that was set back since. */
#include "common/base/mutant.h"
#include "node/gossip/inside.h"

void boot_ask(struct gossip *g, struct peer *p)
{
    if ((p->flags & PEER_MIRROR) == 0 || g->stage == STAGE_READY || p->boot_done || p->boot_asked ||
        !peer_can_call(g, p))
        return;
    struct gossip_call *c = call_begin(g, p, CALL_BOOT, ME);
    p->boot_asked = true;
    ACT(g, .type = GOSSIP_SEND_FRONTIER, .peer = p->node, .call = c->id, .after = p->boot_after, .next = GOSSIP_NONE,
        .with_notes = true);
}

unsigned gossip_ready_count(const struct gossip *g, unsigned *ret_needed)
{
    uint32_t mirrors[COSIGN_MIRRORS_MAX];
    size_t count = gossip_mirrors(g, ME, mirrors);
    unsigned done = 0;
    for (size_t i = 0; i < count; i++) {
        const struct peer *p = peer_find(g, mirrors[i]);
        done += p != NULL && p->boot_done;
    }
    if (ret_needed != NULL)
        *ret_needed = g->uses_majority ? committee_start_quorum(count) : mirrors_quorum(count);
    return done;
}

static void recover(struct gossip *g)
{
    g->stage = STAGE_RECOVERING;
    g->recover_at = g->now + GOSSIP_RECOVER_MS;
    wake_at(g, g->recover_at);
    ACT(g, .type = GOSSIP_RECOVER, .author = ME, .peer = g->best_peer, .head = g->best);
}

bool boot_check(struct gossip *g)
{
    unsigned needed, done = gossip_ready_count(g, &needed);
    const struct author *me = author_find(g, ME);
    if ((g->stage != STAGE_ASKING && g->stage != STAGE_RECOVERING) || g->sheet == NULL ||
        (done < needed && !mutant("BOOT_QUORUM")))
        return false;
    if (g->halted) { /* never again an author, but still a mirror */
        g->stage = STAGE_READY;
        g->recover_at = NEVER;
        return false;
    }
    if (me != NULL && doubts_wait(g, me)) /* for a search of what somebody merely says, nobody waits */
        return false;
    if (g->best.size > (me != NULL ? me->held.size : 0)) {
        if (g->stage == STAGE_ASKING)
            recover(g);
        return false;
    }
    g->stage = STAGE_READY;
    g->recover_at = NEVER;
    ACT(g, .type = GOSSIP_READY, .author = ME);
    return true;
}

/* The next one, by slot, that says it has as much. */
static uint32_t another(const struct gossip *g)
{
    const struct peer *last = peer_find(g, g->best_peer);
    for (unsigned i = 1; last != NULL && i < SLOTS_MAX; i++) {
        const struct peer *p = g->peers[(last->slot + i) % SLOTS_MAX];
        if (p != NULL && p->flags != 0 && p->boot_size >= g->best.size)
            return p->node;
    }
    return g->best_peer;
}

void boot_tick(struct gossip *g)
{
    struct author *me = author_find(g, ME);
    if (g->stage == STAGE_RECOVERING && g->now >= g->recover_at && me != NULL && !g->halted) {
        g->recover_failed = true; /* perhaps it does not continue what is here: a fork */
        doubt_add(g, me, g->best_peer, &g->best);
        doubts_check(g, me);
        g->best_peer = another(g);
        recover(g);
    }
    wake_at(g, g->recover_at);
}

static void own_item(struct gossip *g, struct peer *p, const struct tree_head *head)
{
    struct author *me = author_get(g, ME);
    if (me == NULL)
        return;
    p->boot_size = head->size;
    if (head->size > g->best.size) {
        g->best = *head;
        g->best_peer = p->node;
    }
    doubt_add(g, me, p->node, head);
}

/* Below a floor, or with another root at it, nothing is cosigned. The newest note counts, also
 * where its entries have not all arrived. A floor is a head: behind a mere number another branch
 * would pass. The store compares its root before it records a larger head; only what was pruned
 * meanwhile cannot be compared. */
static void raise_floor(struct gossip *g, const struct peer *p, const struct gossip_item *item)
{
    struct author *a = author_get(g, item->node);
    if (a == NULL || item->head.size <= a->floor.size)
        return;
    a->floor = item->head;
    doubt_add(g, a, p->node, &item->head); /* until what is held gets there */
}

bool boot_answer(struct gossip *g, struct peer *p, const struct gossip_item *items, size_t count, uint32_t next)
{
    p->boot_asked = false;
    for (size_t i = 0; i < count; i++) {
        if (items[i].node >= gossip_count(g) || items[i].head.size == 0)
            continue;
        if (items[i].node == ME)
            own_item(g, p, &items[i].head);
        else
            raise_floor(g, p, &items[i]);
        claim(g, p, items[i].node, &items[i].head, true);
    }
    p->boot_after = next;
    p->boot_done = next == GOSSIP_NONE;
    if (!p->boot_done && ++p->boot_pages >= PAGES_MAX) { /* it goes round in circles */
        p->boot_pages = 0;
        p->boot_after = GOSSIP_NONE;
        peer_failed(g, p);
    }
    return p->boot_done;
}
