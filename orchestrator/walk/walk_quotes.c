/* walk_quotes: owns a walk's shared quotes, and adds the members of later stages to the first one if the policy allows.
 *
 * For that it borrows their connections from the pool until the quote is made. A member that is not connected in time,
 * or whose connection is replaced, gets a quote for its own stage later. */
#include "orchestrator/walk/needed_evidence.h"
#include "orchestrator/walk/walk_inside.h"
#include <stdlib.h>
#include <string.h>

#define AHEAD_MAX (DIAL_POOL_MAX - SLOT_MAX) /* the pool must hold them beside the members of the current stage */

struct ahead {
    struct quote_member member;
    struct dial *dial;
};

struct walk_quotes {
    struct shared_quotes *shared;
    struct ahead *ahead; /* [AHEAD_MAX], or NULL before the first quote of a walk that may share it */
    size_t ahead_count;
};

/* The connection returns to the pool if it is open. */
static void release(void *arg, const struct err *)
{
    struct ahead *a = arg;
    quote_member_leave(&a->member);
    dial_park(a->dial);
    a->dial = NULL;
}

static void on_ready(void *arg, struct conn *conn, const struct tls_peer *peer)
{
    struct ahead *a = arg;
    if (a->member.all != NULL && tls_nonce(conn_tls(conn)) != NULL)
        quote_member_ask(&a->member, conn, peer);
    else
        release(a, NULL);
}

static void on_message(void *, struct message *m)
{
    message_free(m);
}

static bool allowed(void *, enum message_type)
{
    return false;
}

static void wants_of(const struct walk *w, unsigned stage, struct attest_order *ret)
{
    const struct envelope_stage *sealed =
        envelope_stage_of(&w->in.secrets.envelopes[0]->envelope, &w->in.chain->chain, stage);
    needed_evidence_order(&w->listed.template->stages[stage - 1].factors, &sealed->pin, ret);
}

static void add_ahead(struct walk *w, struct tls_context *tls, unsigned stage, const struct chain_member *member)
{
    static const struct dial_events events = {
        .on_ready = on_ready, .on_message = on_message, .on_close = release, .allowed = allowed};
    const struct dial_target to = {
        .node = roster_find(w->roster, bytes_str(member->node)), .source = w->in.source, .pool = w->in.pool};
    struct ahead *a = &w->quotes->ahead[w->quotes->ahead_count];
    struct quote_member *m = &a->member;
    *m = (struct quote_member){.fields = {.node = bytes_str(member->node), .stage = stage, .slot = member->slot},
                               .is_ahead = true,
                               .done = release,
                               .arg = a};

    wants_of(w, stage, &m->wants);
    if (to.node == NULL || !shared_quotes_can_make(w->quotes->shared, &m->wants) ||
        dial_start(w->in.loop, tls, &to, &events, a, &a->dial, NULL) != 0)
        return;

    memcpy(m->fields.sid, w->session.sid, HASH_LEN);
    ec_point_spki_hash(to.node->kem, m->fields.kem_hash);
    tls_own_leaf_hash(tls, m->fields.client_leaf_hash);
    quote_member_join(m, w->quotes->shared);
    w->quotes->ahead_count++;
}

static void add_later_stages(struct walk *w)
{
    const struct chain *chain = &w->in.chain->chain;
    struct walk_quotes *q = w->quotes;
    struct attest_order wants;
    struct tls_context *tls;
    wants_of(w, w->stage, &wants);
    if (!shared_quotes_can_make(q->shared, &wants) || depot_tls(w->in.depot, &tls, NULL) != 0)
        return;

    q->ahead = calloc(AHEAD_MAX, sizeof(*q->ahead));
    if (q->ahead == NULL)
        return;

    for (unsigned stage = w->stage + 1; stage <= chain->stage_count; stage++) {
        uint8_t first[SLOT_MAX];
        unsigned count = walk_members_first(w, stage - 1, first);
        for (unsigned i = 0; i < count && q->ahead_count < AHEAD_MAX; i++)
            add_ahead(w, tls, stage, &chain->stages[stage - 1].members[first[i]]);
    }
}

struct shared_quotes *walk_quotes_get(struct walk *w)
{
    if (w->quotes == NULL)
        w->quotes = calloc(1, sizeof(*w->quotes));
    struct walk_quotes *q = w->quotes;
    if (q == NULL || (q->shared == NULL && shared_quotes_new(w->in.loop, w->in.quoter, &q->shared) != 0))
        return NULL;

    if (w->in.policy->policy.quotes == QUOTES_PER_WALK && q->ahead == NULL && w->in.pool != NULL)
        add_later_stages(w);
    return q->shared;
}

void walk_quotes_end(struct walk *w)
{
    struct walk_quotes *q = w->quotes;
    if (q == NULL)
        return;

    for (size_t i = 0; i < q->ahead_count; i++)
        release(&q->ahead[i], NULL);
    shared_quotes_free(q->shared);
    free(q->ahead);
    free(q);
    w->quotes = NULL;
}
