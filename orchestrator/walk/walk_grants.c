/* walk_grants: collects what the members release, and combines their shares into the stage's secret. */
#include "common/admission/link_expiry.h"
#include "common/base/clock.h"
#include "orchestrator/walk/walk_inside.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

static void expect_link(const struct walk *w, struct links_expect *ret)
{
    *ret = (struct links_expect){.network = bytes_str(w->in.network),
                                 .generation = w->in.secrets.envelopes[0]->envelope.generation,
                                 .now_ms = now_ms(),
                                 .skew_ms = CLOCK_SKEW_MS};

    memcpy(ret->sid, w->session.sid, HASH_LEN);
    memcpy(ret->eid, w->session.eid, HASH_LEN);
    memcpy(ret->chain_hash, w->session.chain_hash, HASH_LEN);
    memcpy(ret->policy_hash, w->in.policy->hash, HASH_LEN);
    memcpy(ret->envelope_hash, w->in.secrets.envelopes[0]->hash, HASH_LEN);
}

static struct link_expiry_walk life_of(const struct walk *w)
{
    return (struct link_expiry_walk){
        .policy = w->in.policy, .chain = w->in.chain, .status = shelf_last_status(depot_shelf(w->in.depot))};
}

int walk_grants_check_links(const struct walk *w, uint64_t at_ms, struct err *err)
{
    const struct link_expiry_walk life = life_of(w);
    return link_expiry_check(&life, w->links, w->link_count, at_ms, NULL, err);
}

/* Could a later node refuse this new link as expired, even if we lose no time? An honest member issues such a link
 * if an approval is about to expire. */
static bool ends_early(const struct walk *w, const struct msg_link *link)
{
    const struct link_expiry_walk life = life_of(w);
    uint64_t needed_until_ms = now_ms() + link_expiry_allowance(&life, w->stage) + CLOCK_SKEW_MS;
    return link_expiry_check(&life, link, 1, needed_until_ms, NULL, NULL) != 0;
}

int walk_grants_take(struct attempt *a, const struct msg_release *release, struct harvested *g, struct err *err)
{
    struct walk *w = a->walk;
    struct links_expect expect;
    expect_link(w, &expect);
    struct harvest_order order = {.expect = &expect,
                                  .e = w->e,
                                  .chain = w->in.chain,
                                  .envelope = w->envelopes[0],
                                  .others = w->envelopes + 1,
                                  .policy = w->in.policy,
                                  .roster = w->roster,
                                  .node = roster_find(w->roster, bytes_str(member_of(a)->node)),
                                  .stage = w->stage,
                                  .slot = member_of(a)->slot,
                                  .prevhash = w->prevhash,
                                  .previous = w->stage > 1 ? w->grants[w->stage - 2] : NULL,
                                  .previous_count = w->stage > 1 ? w->grant_count[w->stage - 2] : 0};
    if (order.node == NULL)
        return err_set(err, ERR_NOT_FOUND, "it is no longer in the roster");

    TRY(harvest(&order, &release->link, release->answer, g, err));
    g->is_oddly_dated = g->is_oddly_dated || ends_early(w, &release->link);
    return 0;
}

struct route_set walk_unverified(const struct walk *w)
{
    const struct chain *c = &w->in.chain->chain;
    struct route_set set = {{0}};
    for (size_t s = 0; s < c->stage_count; s++)
        for (size_t m = 0; m < c->stages[s].count; m++)
            for (size_t i = 0; i < w->grant_count[s]; i++)
                if (w->grants[s][i].is_unverified && w->grants[s][i].slot == c->stages[s].members[m].slot)
                    set.members[s] |= (uint16_t)(1u << m);
    return set;
}

static int compare_grants(const void *a, const void *b)
{
    const struct harvested *x = a, *y = b;
    return (x->slot > y->slot) - (x->slot < y->slot);
}

/* The links of a completed stage are presented at all later stages. */
static void keep_links(struct walk *w)
{
    for (size_t i = 0; i < w->grant_count[w->stage - 1]; i++) {
        const struct harvested *g = &w->grants[w->stage - 1][i];
        w->links[w->link_count] = (struct msg_link){buf_view(&g->body), buf_view(&g->entry), buf_view(&g->receipt)};
        memcpy(w->link_hashes[w->link_count], g->link_hash, HASH_LEN);
        w->link_count++;
    }
}

/* Drops the shares of members that the plan does not count, because they may not be combined with the others. */
static void drop_surplus(struct walk *w)
{
    struct harvested *g = w->grants[w->stage - 1];
    size_t *count = &w->grant_count[w->stage - 1];
    for (unsigned m = 0; m < w->plan.count; m++) {
        if (w->plan.members[m].state == PLAN_GOT)
            continue;

        for (size_t i = 0; i < *count; i++)
            if (g[i].slot == stage_of(w)->members[m].slot) {
                harvest_done(&g[i]);
                g[i] = g[--*count];
            }
    }
}

int walk_grants_combine(struct walk *w)
{
    drop_surplus(w);
    struct harvested *g = w->grants[w->stage - 1];
    size_t count = w->grant_count[w->stage - 1];
    uint8_t x[SLOT_MAX];
    struct secret *y[SLOT_MAX];
    assert(count == w->plan.need);

    qsort(g, count, sizeof(*g), compare_grants);
    for (size_t i = 0; i < count; i++) {
        x[i] = (uint8_t)g[i].slot;
        y[i] = g[i].share;
    }
    int rc = shamir_combine(x, y, (unsigned)count, &w->secrets[w->stage - 1]);
    if (rc != 0)
        return err_set(&w->err, rc, "stage %s: the shares do not combine", stage_of(w)->name);

    if (g->result != NULL) { /* a signature or decryption result replaces the last stage's secret */
        secret_free(w->secrets[w->stage - 1]);
        w->secrets[w->stage - 1] = g->result;
        g->result = NULL;
    }

    /* The shares and the previous stage's tags are no longer needed, so they are wiped now. */
    for (size_t i = 0; i < count; i++) {
        secret_free(g[i].share);
        g[i].share = NULL;
    }
    if (w->stage > 1)
        for (size_t i = 0; i < w->grant_count[w->stage - 2]; i++)
            harvest_forget(&w->grants[w->stage - 2][i]);

    keep_links(w);
    return 0;
}
