/* open_many: takes the first secret that is left, finds those that can share its walk, and repeats.
 *
 * A shared walk handles only the usual case. Whatever is unusual about one secret makes it walk alone, so that
 * open_unseal is the one place that explains a secret's failure. */
#include "orchestrator/walk/open_many.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/documents/secret_version.h"
#include "orchestrator/walk/expiry_notice.h"
#include "orchestrator/walk/open_inside.h"
#include "orchestrator/walk/walk_group.h"
#include <stdlib.h>
#include <string.h>

#define REPEATS_MAX 3                             /* of a shared walk whose documents keep changing */
#define FLIGHT_ENVELOPES 4                        /* about as many as TCP's first flight holds */
#define DOWNLOAD_MAX (UINT64_C(16) * 1024 * 1024) /* bytes of large values that wait for one shared walk */

struct item {
    struct document *envelope; /* as of the last fetch; NULL before that */
    bool is_done, is_alone;
    bool is_missing; /* the last fetch did not bring its envelope */
    size_t group;    /* as in ret_groups */
    unsigned repeats;
};

struct call {
    struct enf *e;
    const struct open_order *orders;
    struct item *items;
    struct depot_other *others; /* one for each item */
    size_t count;
    size_t next_group_max; /* if not 0, a quota has room for only so many */
    uint64_t since_ms;     /* when the deadline last started */
    bool is_sorting;       /* the rounds only fetch documents and number the groups */
    bool needs_all;        /* a secret whose documents are not found while sorting fails at once */
    bool lacks_secret;     /* so no walk may start */
    bool is_server_down;   /* one has failed during a lookup */
    open_done done;
    void *arg;
    int stop_code;
};

struct group {
    size_t index[CHAIN_ENVELOPES_MAX]; /* of the items; the first one's order is used for the walk */
    struct walk_secrets secrets;       /* borrowed from the items */
    struct gather_result papers;
    struct payload_source sources[CHAIN_ENVELOPES_MAX];
    struct secret *keys[CHAIN_ENVELOPES_MAX];
};

/* ---- results */

static void finish(struct call *c, size_t index, int rc, struct err *err, const struct document *envelope)
{
    if (rc == 0)
        *err = (struct err){0};
    else if (err->code == 0)
        err_plain(err, rc);
    err->code = rc;

    c->items[index].is_done = true;
    if (c->stop_code == 0)
        c->stop_code = c->done(c->arg, index, err, envelope);
    c->since_ms = loop_now_ms(c->e->loop);
}

static void assign(struct call *c, size_t index, size_t first)
{
    c->items[index].group = c->items[index].is_missing ? 0 : first + 1;
    c->items[index].is_done = true;
}

/* The lookup continues after a secret that does not exist, so that one error can name all of them. */
static void fail_lookup(struct call *c, size_t index, int rc, struct err *err)
{
    const bool is_absent = c->e->is_secret_absent;
    finish(c, index, rc, err, NULL);

    c->lacks_secret = true;
    if (is_absent)
        c->stop_code = 0;
}

static struct open_order order_with_time_left(const struct call *c, size_t index)
{
    struct open_order o = c->orders[index];
    const uint64_t now = loop_now_ms(c->e->loop), spent_ms = now > c->since_ms ? now - c->since_ms : 0;
    const uint64_t all_ms = OPEN_MANY_DEADLINES * o.deadline_ms;
    if (spent_ms > all_ms - o.deadline_ms)
        o.deadline_ms = all_ms > spent_ms ? all_ms - spent_ms : 1;
    return o;
}

static void open_alone(struct call *c, size_t index)
{
    const struct open_order o = order_with_time_left(c, index);
    struct err err = {0};
    int rc = open_unseal(c->e, &o, &err);
    finish(c, index, rc, &err, c->e->envelope);
}

/* ---- candidates */

static bool are_same_names(const name_text *a, const name_text *b, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!str_equal(a[i], b[i]))
            return false;
    return true;
}

static bool have_same_needs(const struct needs *a, const struct needs *b)
{
    return str_equal(a->class, b->class) && str_equal(a->near, b->near) && a->latency_ms == b->latency_ms &&
           memcmp(a->least, b->least, sizeof(a->least)) == 0 && a->region_count == b->region_count &&
           a->avoid_region_count == b->avoid_region_count && are_same_names(a->regions, b->regions, a->region_count) &&
           are_same_names(a->avoid_regions, b->avoid_regions, a->avoid_region_count);
}

static bool may_share(const struct call *c, size_t index)
{
    const struct open_order *o = &c->orders[index];
    return !c->items[index].is_done && !c->items[index].is_alone && o->chain_path == NULL &&
           o->key_operation.use == KEY_USE_NONE;
}

/* It decides as far as it can from the orders and from the envelopes of earlier fetches. */
static bool may_join(const struct call *c, const struct group *g, size_t index)
{
    const struct open_order *first = &c->orders[g->index[0]], *o = &c->orders[index];
    struct document *first_envelope = c->items[g->index[0]].envelope, *envelope = c->items[index].envelope;
    if (!may_share(c, index) || memcmp(o->wanted.owner.public, first->wanted.owner.public, ED25519_PUBLIC_LEN) != 0 ||
        !have_same_needs(&o->needs, &first->needs))
        return false;
    if (c->items[index].is_missing && !c->items[g->index[0]].is_missing)
        return false; /* only a missing first envelope makes the fetch try other servers */

    for (size_t i = 0; i < g->secrets.count; i++)
        if (memcmp(o->wanted.envelope, c->orders[g->index[i]].wanted.envelope, ENVELOPE_ID_LEN) == 0)
            return false;

    return first_envelope == NULL || envelope == NULL || walk_group_are_alike(first_envelope, envelope);
}

/* Returns true if there was no room for all. */
static bool list_candidates(struct call *c, struct group *g)
{
    const size_t most = c->next_group_max > 0 ? c->next_group_max : CHAIN_ENVELOPES_MAX;
    c->next_group_max = 0;
    if (!may_share(c, g->index[0]))
        return false;

    for (size_t i = g->index[0] + 1; i < c->count; i++) {
        if (!may_join(c, g, i))
            continue;
        if (g->secrets.count == most)
            return most == CHAIN_ENVELOPES_MAX;

        depot_catch_up(c->e->depot, &c->orders[i].wanted);
        c->others[i].is_wanted = true;
        g->index[g->secrets.count++] = i;
    }
    return false;
}

static void set_envelope(struct item *item, struct document *envelope)
{
    document_unref(item->envelope);
    item->envelope = envelope != NULL ? document_ref(envelope) : NULL;
    item->is_missing = envelope == NULL;
    item->is_alone = envelope != NULL && !walk_group_takes_envelope(envelope);
}

static uint64_t download_len(const struct document *envelope)
{
    return envelope != NULL && payload_is_on_nodes(&envelope->envelope) ? envelope->envelope.payload_len : 0;
}

/* Keeps the candidates whose envelopes are like the first one's. */
static void select_members(struct call *c, struct group *g)
{
    const struct gather_request search = open_search(c->e, &c->orders[g->index[0]]);
    const bool is_shared = walk_group_takes_chain(&g->papers);
    const size_t candidate_count = g->secrets.count;
    uint64_t downloads_len = 0;

    g->secrets.count = 0;
    for (size_t i = 0; i < candidate_count; i++) {
        const size_t index = g->index[i];
        const struct client_operation *wanted = &c->orders[index].wanted;
        struct item *item = &c->items[index];
        set_envelope(item, i == 0 ? g->papers.envelope : gather_other(&search, wanted));

        const bool is_usable = !item->is_missing && !item->is_alone;
        const bool is_alike = i == 0 || (is_usable && walk_group_are_alike(g->papers.envelope, item->envelope));
        const uint64_t len = download_len(item->envelope);
        if (is_alike && (!is_shared || len > DOWNLOAD_MAX))
            item->is_alone = true;

        /* The first secret stays in any case. */
        const bool can_join = is_alike && !item->is_alone && !c->items[g->index[0]].is_alone;
        c->others[index].is_wanted = i > 0 && can_join && downloads_len + len <= DOWNLOAD_MAX;
        if (i > 0 && !c->others[index].is_wanted)
            continue;

        downloads_len += len;
        g->index[g->secrets.count] = index;
        g->secrets.keeps_generation[g->secrets.count] = wanted->generation > 0;
        g->secrets.envelopes[g->secrets.count++] = item->envelope;
    }
}

/* ---- the shared walk */

/* Returns false if a secret has left the group. */
static bool check_chain(struct call *c, const struct group *g)
{
    const struct shelf *shelf = depot_shelf(c->e->depot);
    const struct chain_world w = {
        .policy = g->papers.policy, .roster = shelf_roster(shelf), .status = shelf_status(shelf)};
    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    size_t refused = 0;

    int rc = walk_group_chain(g->papers.chain, &g->secrets, &chain, NULL);
    if (rc == 0)
        rc = chain_check_all(&w, g->secrets.envelopes, chain, now_ms(), &refused, NULL);

    if (rc != 0)
        c->items[g->index[refused > 0 ? refused - 1 : 0]].is_alone = true;
    return rc == 0;
}

/* Returns false if a secret has left the group. */
static bool find_payloads(struct call *c, struct group *g)
{
    for (size_t i = 0; i < g->secrets.count; i++) {
        const struct open_order *o = &c->orders[g->index[i]];
        if (open_find_payload(c->e, o, g->secrets.envelopes[i], &g->sources[i], &(struct err){0}) != 0) {
            c->items[g->index[i]].is_alone = true;
            return false;
        }
    }
    return true;
}

static void deliver(struct call *c, struct group *g)
{
    c->e->doing = "delivering the payload";
    for (size_t i = 0; i < g->secrets.count && c->stop_code == 0; i++) {
        const struct open_order *o = &c->orders[g->index[i]];
        const struct document *envelope = g->secrets.envelopes[i];
        struct err err = {0};
        if (i > 0) /* the first has had its notice */
            expiry_notice_document(&c->e->notices, envelope, now_ms());
        int rc = payload_deliver(envelope, &g->sources[i], g->keys[i], o->sink, o->arg, &err);
        finish(c, g->index[i], rc, &err, envelope);
    }
}

/* These concern the workload or the network, so single walks would fail too. Any other error may come from one
 * envelope, or from a node that cannot read the chain. A token fails for a single share that does not open. */
static bool is_failure_of_all(const struct walk *w, int code)
{
    static const int codes[] = {ERR_EVIDENCE, ERR_BIND,   ERR_DEVICE,    ERR_NETWORK,     ERR_TIME,    ERR_APPROVALS,
                                ERR_REFUSED,  ERR_HALTED, ERR_STATUS,    ERR_RATE,        ERR_TLS,     ERR_BUSY,
                                ERR_QUORUM,   ERR_CLOCK,  ERR_CANCELLED, ERR_UNAVAILABLE, ERR_DEADLINE};
    if (code == ERR_UNAVAILABLE && w != NULL && walk_has_failure(w, ERR_TOKEN))
        return false;

    for (size_t i = 0; i < COUNT_OF(codes); i++)
        if (codes[i] == code)
            return true;
    return false;
}

static void handle_failure(struct call *c, const struct group *g, int rc, const struct err *why)
{
    const bool is_final = rc == ERR_CANCELLED || rc == ERR_REFUSED || rc == ERR_DEADLINE;
    const size_t refused = c->e->walk != NULL && !is_final ? walk_refused_secret(c->e->walk) : 0;
    const bool is_outdated = rc == ERR_STALE || open_is_outdated(c->e, &c->orders[g->index[0]], &g->papers, rc);
    c->items[g->index[0]].repeats += is_outdated;
    if (is_outdated && c->items[g->index[0]].repeats < REPEATS_MAX)
        return; /* before any secret is singled out, because a repair or a reseal changes all of them */

    if (refused > 0) {
        c->items[g->index[refused - 1]].is_alone = true;
        if (rc == ERR_QUOTA && walk_group_has_common_quota(&g->papers))
            c->next_group_max = refused - 1;
        if (rc == ERR_REVOKED) /* first, so that a call which needs this secret asks no approver about the others */
            open_alone(c, g->index[refused - 1]);
        return;
    }
    for (size_t i = 0; i < g->secrets.count; i++) {
        struct err err = *why;
        c->items[g->index[i]].is_alone = true;
        if (!is_outdated && is_failure_of_all(c->e->walk, rc))
            finish(c, g->index[i], rc, &err, g->secrets.envelopes[i]);
    }
}

static void walk_together(struct call *c, struct group *g, struct open_order *o)
{
    struct enf *e = c->e;
    struct err err = {0};

    /* Tokens need time for each share, so the deadline grows with the number of secrets. */
    const uint64_t usual_ms = c->orders[g->index[0]].deadline_ms;
    const uint64_t last_ms = c->since_ms + OPEN_MANY_DEADLINES * usual_ms;
    const uint64_t more_ms = usual_ms * (OPEN_MANY_DEADLINES - 1) * (g->secrets.count - 1) / CHAIN_ENVELOPES_MAX;
    if (e->until_ms + more_ms <= last_ms) {
        e->until_ms += more_ms;
        o->deadline_ms += more_ms;
    }
    const uint64_t until_ms = e->until_ms;

    g->secrets.quorum_retry_ms = usual_ms;
    if (!check_chain(c, g) || !find_payloads(c, g))
        return;
    int rc = open_walk_chains(e, o, &g->papers, &g->secrets, g->keys, &err);

    if (e->walk != NULL && walk_until_ms(e->walk) > until_ms) /* the time of approvers and downloads does not count */
        c->since_ms += walk_until_ms(e->walk) - until_ms;

    if (rc == 0)
        deliver(c, g);
    else
        handle_failure(c, g, rc, &err);
}

/* ---- rounds */

static size_t count_unknown(const struct call *c, const struct group *g)
{
    size_t count = 0;
    for (size_t i = 0; i < g->secrets.count; i++)
        count += c->items[g->index[i]].envelope == NULL;
    return count;
}

/* In an outage, the other secrets' documents are not waited for again. */
static void assign_missing(struct call *c, size_t first, int rc)
{
    const size_t end = err_exit(rc) == EXIT_UNAVAILABLE ? c->count : first + 1;
    for (size_t i = first; i < end; i++) {
        c->items[i].is_missing = true;
        if (!c->items[i].is_done)
            assign(c, i, first);
    }
}

static void dial_members(struct enf *e, const struct chain *chain)
{
    const struct document *roster = shelf_roster(depot_shelf(e->depot));
    struct tls_context *tls;
    unsigned left = DIAL_POOL_MAX;
    if (depot_tls(e->depot, &tls, NULL) != 0)
        return;

    for (const struct chain_stage *s = chain->stages; s < chain->stages + chain->stage_count; s++)
        for (size_t i = 0; i < s->count && left > 0; i++, left--) {
            const struct dial_target to = {.node = roster_find(roster, bytes_str(s->members[i].node)),
                                           .source = e->config->source,
                                           .pool = e->pool};
            dial_ahead(e->loop, tls, &to);
        }
}

static bool holds_all_envelopes(const struct call *c, const struct group *g)
{
    for (size_t i = 0; i < g->secrets.count; i++)
        if (secret_version_find(c->e->depot, &c->orders[g->index[i]].wanted) == NULL)
            return false;
    return true;
}

/* Many envelopes take several round trips on a new connection. So the first comes alone, and its members are dialled
 * while the others arrive. */
static int fetch_group(struct call *c, struct group *g, const struct open_order *o, struct err *err)
{
    const struct client_operation *first = &o->wanted;
    if (g->secrets.count > FLIGHT_ENVELOPES && !c->items[g->index[0]].is_missing &&
        shelf_find_envelope(depot_shelf(c->e->depot), first->owner.public, first->envelope) == NULL) {
        struct open_order quiet = *o;
        quiet.explanation = NULL;
        depot_expect_others(c->e->depot, NULL, 0);
        int rc = open_find_papers(c->e, &quiet, &g->papers, err);
        depot_expect_others(c->e->depot, c->others, c->count);
        if (rc != 0)
            return rc;
        dial_members(c->e, &g->papers.chain->chain);
        gather_result_done(&g->papers);
    }

    struct open_order all = *o;
    all.needs_answer = !holds_all_envelopes(c, g); /* else the first one's documents could end the search */
    return open_find_papers(c->e, &all, &g->papers, err);
}

/* Each round finishes a secret, makes one walk alone, fetches an envelope for the first time, or uses up a repeat. */
static void open_group(struct call *c, struct group *g, bool has_more)
{
    const size_t first = g->index[0], unknown_count = count_unknown(c, g);
    struct open_order o = order_with_time_left(c, first);
    struct err err = {0};

    open_start(c->e, &o);
    int rc = fetch_group(c, g, &o, &err);
    if (rc == ERR_STALE)
        c->items[first].is_alone = true;
    else if (rc != 0 && c->is_sorting && c->needs_all)
        fail_lookup(c, first, rc, &err);
    else if (rc != 0 && c->is_sorting)
        assign_missing(c, first, rc);
    else if (rc != 0)
        finish(c, first, rc, &err, NULL);

    if (rc != 0)
        return;

    select_members(c, g);
    if (has_more && unknown_count > 0 && g->secrets.count <= CHAIN_ENVELOPES_MAX / 2)
        return; /* another fetch costs less than another walk */

    /* If all secrets share one walk, nothing is left to sort. */
    if (g->secrets.count == c->count && !c->lacks_secret)
        c->is_sorting = false;

    if (g->secrets.count == 1)
        c->items[first].is_alone = true;
    else if (!c->is_sorting)
        walk_together(c, g, &o);
    else
        for (size_t i = 0; i < g->secrets.count; i++)
            assign(c, g->index[i], first);
}

/* Once a server has failed, a stored envelope is enough. Otherwise each secret would wait for that server again. */
static bool needs_lookup(const struct call *c, size_t index)
{
    if (!c->needs_all || c->items[index].envelope != NULL)
        return false;
    return !c->is_server_down || secret_version_find(c->e->depot, &c->orders[index].wanted) == NULL;
}

static int look_up(struct call *c, size_t index, struct gather_result *ret, struct err *err)
{
    struct open_order o = order_with_time_left(c, index);
    o.explanation = NULL;
    open_start(c->e, &o);

    int rc = open_find_papers(c->e, &o, ret, err);
    return rc == ERR_STALE ? 0 : rc; /* the secret exists, and open_unseal handles documents that are changing */
}

static void sort_alone(struct call *c, struct group *g)
{
    const size_t index = g->index[0];
    if (needs_lookup(c, index)) {
        struct err err = {0};
        int rc = look_up(c, index, &g->papers, &err);
        if (rc != 0) {
            fail_lookup(c, index, rc, &err);
            return;
        }
        c->items[index].is_missing = false;
    }
    assign(c, index, index);
}

static void run_round(struct call *c, size_t first)
{
    struct group g = {.index = {first}, .secrets.count = 1};
    depot_catch_up(c->e->depot, &c->orders[first].wanted);
    const bool has_more = list_candidates(c, &g);

    if (g.secrets.count > 1)
        open_group(c, &g, has_more);
    else if (c->is_sorting)
        sort_alone(c, &g);
    else
        open_alone(c, first);

    c->is_server_down = c->is_server_down || g.papers.fetch_error.code != 0;
    for (size_t i = first; i < c->count; i++)
        c->others[i].is_wanted = false;
    for (size_t i = 0; i < CHAIN_ENVELOPES_MAX; i++) {
        secret_free(g.keys[i]);
        payload_source_done(&g.sources[i]);
    }
    gather_result_done(&g.papers);
    dial_pool_drop_unready(c->e->pool);
}

static void run_rounds(struct call *c)
{
    memset(c->items, 0, c->count * sizeof(*c->items));
    for (size_t i = 0; i < c->count; i++) {
        while (!c->items[i].is_done && c->stop_code == 0)
            run_round(c, i);
        document_unref(c->items[i].envelope);
    }
}

static bool has_several_groups(const struct call *c)
{
    for (size_t i = 1; i < c->count; i++)
        if (c->items[i].group != c->items[0].group)
            return true;
    return false;
}

static int run_call(struct call *c, size_t *ret_groups)
{
    run_rounds(c);
    if (!c->is_sorting || c->stop_code != 0)
        return c->stop_code;
    if (c->lacks_secret)
        return ERR_NOT_FOUND;

    if (ret_groups != NULL && has_several_groups(c)) {
        for (size_t i = 0; i < c->count; i++)
            ret_groups[i] = c->items[i].group;
        return OPEN_MANY_SPLIT;
    }

    c->is_sorting = false;
    run_rounds(c);
    return c->stop_code;
}

int open_many(struct enf *e, const struct open_order *orders, size_t count, enum open_many_lookup lookup,
              open_done done, void *arg, size_t *ret_groups)
{
    struct call c = {.e = e, .orders = orders, .count = count, .done = done, .arg = arg};
    int rc = ERR_NOMEM;
    c.lacks_secret = lookup == OPEN_MANY_LOOK_UP_ONLY;
    c.needs_all = c.lacks_secret || (lookup == OPEN_MANY_LOOK_UP_FIRST && count > 1);
    c.is_sorting = c.needs_all || ret_groups != NULL;

    c.since_ms = loop_now_ms(e->loop);
    c.items = calloc(count + 1, sizeof(*c.items));
    c.others = calloc(count + 1, sizeof(*c.others));
    if (c.items != NULL && c.others != NULL) {
        for (size_t i = 0; i < count; i++)
            c.others[i].secret = &orders[i].wanted;
        depot_expect_others(e->depot, c.others, count);
        rc = run_call(&c, ret_groups);
        depot_expect_others(e->depot, NULL, 0);
    }

    free(c.items);
    free(c.others);
    return rc;
}
