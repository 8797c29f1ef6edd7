/* generate: finds a set of members for each template, and writes the cheapest as a chain with its alternates. It
 * applies the same rules as chain_check, which also checks the result. */
#include "common/admission/generate.h"
#include "common/admission/chain_explain.h"
#include "common/admission/preference.h"
#include "common/admission/rules.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/write.h"
#include "common/factors/approvals.h"
#include <stdlib.h>
#include <string.h>

#define SLACK_MAX_MS 60000u /* a checker's clock may read a little less than ours */

static const struct needs no_needs;

/* ---- one template's members */

static void append(struct member_pool_stage *to, const struct member_pool_stage *from, unsigned member)
{
    to->node[to->count] = from->node[member];
    to->slot[to->count++] = from->slot[member];
}

static void rank(const struct chain_request *request, struct member_pool_stage *s)
{
    const struct member_pool_stage all = *s;
    uint8_t order[SLOT_MAX];
    preference_order(request, &all, order);

    s->count = 0;
    for (unsigned i = 0; i < all.count; i++)
        append(s, &all, order[i]);
}

static int gather_stage(const struct chain_world *w, const struct chain_request *request, const struct policy_stage *p,
                        const struct envelope_stage *e, struct member_pool_stage *ret, struct err *err)
{
    *ret = (struct member_pool_stage){.need = e->need};
    if (!str_equal(p->name, e->name) || e->need < p->need)
        return err_set(err, ERR_CHAIN, "the envelope needs %u in stage %s, the policy requires at least %u in stage %s",
                       e->need, e->name, p->need, p->name);

    struct err why = {0};
    for (const struct envelope_member *m = e->members; m < e->members + e->count; m++) {
        const struct roster_node *node = NULL;
        if (rules_node(p, m, w->roster, &node, &why) == 0 && rules_in_service(w->status, p->name, m->node, &why) == 0) {
            ret->node[ret->count] = node;
            ret->slot[ret->count++] = m->slot;
        }
    }
    rank(request, ret);

    bool forbidden = why.code == ERR_HALTED || why.code == ERR_REVOKED;
    if (ret->count < e->need)
        return err_set(err, forbidden ? why.code : ERR_UNAVAILABLE,
                       "stage %s: %u of its members may be used, it needs %u; the last one was rejected: %s", p->name,
                       ret->count, e->need, why.text);
    return 0;
}

static int gather(const struct chain_world *w, const struct chain_request *request, struct member_pool *pool,
                  struct err *err)
{
    const struct policy_template *t = pool->template;
    const struct envelope *e = &w->envelope->envelope;
    const struct envelope_sharing *sharing = envelope_sharing(e, t->name);
    if (sharing == NULL && t->name[0] != '\0' && e->sharings[0].template[0] != '\0')
        return err_set(err, ERR_POLICY, "the envelope is not sealed for it; the weakest that its owner allows is %s",
                       e->sharings[0].template);
    if (sharing == NULL)
        return err_set(err, ERR_POLICY,
                       "the policy has templates and the envelope does not, or the reverse: seal again");
    if (t->stage_count != sharing->stage_count || t->stage_count > STAGE_MAX)
        return err_set(err, ERR_CHAIN, "the envelope has %zu stages, the policy %zu", sharing->stage_count,
                       t->stage_count);

    pool->stage_count = t->stage_count;
    for (size_t s = 0; s < t->stage_count; s++)
        TRY(gather_stage(w, request, &t->stages[s], &sharing->stages[s], &pool->stages[s], err));
    return 0;
}

/* ---- its set of members */

/* Lists the members of stage `s` that the search may use. */
static int list_candidates(const struct chain_request *request, const struct needs *needs, bool only_up, size_t s,
                           struct chain_candidate *c, struct member_candidates *ret)
{
    const struct member_pool_stage *from = &c->pool.stages[s];
    unsigned allowed = 0;
    for (unsigned m = 0; m < from->count; m++) {
        if (!needs_allow(needs, from->node[m]))
            continue;
        allowed++;

        struct chain_hint hint = preference_hint(request, from->node[m]);
        if (only_up && hint.down)
            continue;
        ret->latency_ms[ret->count] = hint.latency_ms;
        ret->member[ret->count++] = (uint8_t)m;
    }

    bool by_region = allowed < from->need;
    if (ret->count < from->need)
        return err_set(&c->why, ERR_UNAVAILABLE, "stage %s needs %u of its members and has %u %s",
                       c->pool.template->stages[s].name, from->need, by_region ? allowed : ret->count,
                       by_region ? "in the regions that may be used" : "that answered in time");
    return 0;
}

static int find(const struct chain_request *request, const struct needs *needs, bool only_up, struct chain_candidate *c)
{
    struct member_candidates offers[STAGE_MAX] = {{0}};
    only_up = only_up || needs->latency_ms > 0;
    for (size_t s = 0; s < c->pool.stage_count; s++)
        TRY(list_candidates(request, needs, only_up, s, c, &offers[s]));

    int rc = member_set_find(&c->pool, offers, needs, &c->lineup, &c->why);
    if (rc == ERR_UNAVAILABLE && needs != &no_needs)
        return err_set(&c->why, rc, "no valid set of members is as diverse and as fast as the needs require");
    return rc;
}

static int line_up(const struct chain_request *request, struct chain_candidate *c)
{
    /* Use members that are down only if there is no set without them. */
    int rc = find(request, request->needs, true, c);
    c->cost[COST_DOWN] = rc != 0;
    if (rc != 0 && !request->only_up)
        rc = find(request, request->needs, false, c);
    if (rc != ERR_UNAVAILABLE || request->needs == &no_needs)
        return rc;

    /* If there is a set without the needs, report them as the cause. */
    struct err with_needs = c->why;
    TRY(find(request, &no_needs, request->only_up, c));
    return err_set(&c->why, ERR_NEEDS, "%s", with_needs.text);
}

static int check_class(const struct policy *p, const struct policy_template *t, const char *name, struct err *err)
{
    const struct policy_class *class = policy_class(p, name);
    if (class == NULL && name[0] != '\0')
        return err_set(err, ERR_NEEDS, "policy %s has no class %s", p->name, name);
    if (class != NULL && (class->templates & 1u << (t - p->templates)) == 0)
        return err_set(err, ERR_NEEDS, "class %s may not use it", name);
    return 0;
}

static void price(const struct chain_request *request, struct chain_candidate *c)
{
    for (size_t s = 0; s < c->pool.stage_count; s++) {
        const struct policy_stage *p = &c->pool.template->stages[s];
        uint64_t ms = 0;
        for (unsigned m = 0; m < c->pool.stages[s].count; m++)
            if (member_set_has(&c->lineup, s, m))
                ms = member_set_add_latency(p, ms, preference_hint(request, c->pool.stages[s].node[m]).latency_ms);

        c->cost[COST_PEOPLE] += approvals_in(&p->factors) != NULL;
        c->cost[COST_VISITS] += c->pool.stages[s].need;
        c->cost[COST_LATENCY] += ms;
    }
}

static int consider(const struct chain_world *w, const struct chain_request *request, struct chain_candidate *c)
{
    TRY(gather(w, request, &c->pool, &c->why));
    TRY(check_class(&w->policy->policy, c->pool.template, request->needs->class, &c->why));
    TRY(line_up(request, c));

    c->why.code = 0;
    price(request, c);
    return 0;
}

/* ---- among the templates */

static bool is_cheaper(const struct chain_candidate *a, const struct chain_candidate *b)
{
    size_t i = 0;
    while (i < COST_COUNT && a->cost[i] == b->cost[i])
        i++;
    return i < COST_COUNT && a->cost[i] < b->cost[i];
}

/* Ranks the errors of the templates, of which the highest is reported. A search that gave up proves nothing, so it
 * comes first. Next is what the workload can change. That the envelope lacks a template says least. */
static int weight(int code)
{
    if (code == ERR_FULL)
        return 3;
    if (code == ERR_NEEDS)
        return 2;
    return code == ERR_POLICY ? 0 : 1;
}

static int refuse(const struct chain_candidate *all, size_t count, struct err *err)
{
    int code = all[0].why.code;
    if (count == 0)
        return err_set(err, ERR_NOT_FOUND, "the policy has no such template");
    if (all[0].pool.template->name[0] == '\0')
        return err_set(err, code, "%s", all[0].why.text);

    CLEANUP(buf_done) struct buf words;
    buf_init(&words, (size_t)TEMPLATES_MAX * 2 * ERR_TEXT_MAX);
    for (const struct chain_candidate *c = all; c < all + count; c++) {
        if (weight(c->why.code) > weight(code))
            code = c->why.code;
        buf_printf(&words, "%stemplate %s: %s", c > all ? "; " : "", c->pool.template->name, c->why.text);
    }
    return err_set(err, code, "%.*s", PRINTF_BYTES(words));
}

/* ---- the chain */

/* Lists the chosen members, followed by the alternates that this kind of chain may have, and counts the latter. */
static unsigned list_all(const struct chain_candidate *c, const struct needs *needs, enum chain_lineup kind,
                         struct member_pool *ret)
{
    *ret = c->pool;
    for (size_t s = 0; s < c->pool.stage_count; s++) {
        ret->stages[s].count = 0;
        for (unsigned m = 0; m < c->pool.stages[s].count; m++)
            if (member_set_has(&c->lineup, s, m))
                append(&ret->stages[s], &c->pool.stages[s], m);
    }

    unsigned more = 0;
    for (size_t s = 0; s < c->pool.stage_count; s++)
        for (unsigned m = 0; m < c->pool.stages[s].count; m++) {
            if (member_set_has(&c->lineup, s, m) || !needs_allow(needs, c->pool.stages[s].node[m]))
                continue;

            append(&ret->stages[s], &c->pool.stages[s], m);
            if (member_pool_check(ret, kind, NULL) == 0)
                more++;
            else
                ret->stages[s].count--;
        }
    return more;
}

static uint64_t lifetime(const struct policy *p, const struct policy_template *t, uint64_t wanted_ms)
{
    /* Links expire with their chain, so it must also last while the approvers decide. */
    for (size_t i = 0; wanted_ms > 0 && i < t->stage_count; i++) {
        const struct approvals_terms *people = approvals_in(&t->stages[i].factors);
        wanted_ms += people != NULL ? people->within_ms : 0;
    }

    uint64_t slack = min_u64(p->chain_lifetime_ms / 10, SLACK_MAX_MS);
    uint64_t most = p->chain_lifetime_ms - slack;
    return wanted_ms == 0 || wanted_ms > most ? most : wanted_ms;
}

static int render(const struct chain_world *w, const struct chain_request *request, const struct chain_candidate *c,
                  struct buf *ret_text, struct err *err)
{
    struct document d = {.type = DOCUMENT_CHAIN,
                         .expires_ms =
                             request->now_ms + lifetime(&w->policy->policy, c->pool.template, request->lifetime_ms)};

    /* Use `lineup: judged` only if it lets the chain list more alternates. */
    struct member_pool listed, wider;
    unsigned more = list_all(c, request->needs, LINEUP_ANY, &listed);
    if (list_all(c, request->needs, LINEUP_JUDGED, &wider) > more) {
        listed = wider;
        d.chain.lineup = LINEUP_JUDGED;
    }

    memcpy(d.network, w->policy->network, sizeof(d.network));
    memcpy(d.chain.operation, request->operation, strlen(request->operation) + 1);
    memcpy(d.chain.policy_hash, w->policy->hash, HASH_LEN);
    memcpy(d.chain.envelope_hash, w->envelope->hash, HASH_LEN);
    memcpy(d.chain.template, listed.template->name, sizeof(d.chain.template));
    memcpy(d.chain.class, request->needs->class, sizeof(d.chain.class));

    struct chain_stage stages[STAGE_MAX];
    struct chain_member members[STAGE_MAX][SLOT_MAX];
    for (size_t i = 0; i < listed.stage_count; i++) {
        const struct member_pool_stage *s = &listed.stages[i];
        stages[i] = (struct chain_stage){.need = s->need, .members = members[i], .count = s->count};
        memcpy(stages[i].name, listed.template->stages[i].name, sizeof(stages[i].name));
        for (size_t k = 0; k < s->count; k++) {
            members[i][k].slot = s->slot[k];
            memcpy(members[i][k].node, s->node[k]->name, sizeof(members[i][k].node));
        }
    }
    d.chain.stages = stages;
    d.chain.stage_count = listed.stage_count;

    return document_write(&d, ret_text, err);
}

static int check_text(const struct chain_world *w, struct bytes text, uint64_t now_ms, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    TRY(document_parse(text, "generated chain", &chain, err));
    return chain_check(w, chain, now_ms, err);
}

static struct chain_request completed(const struct chain_request *request)
{
    struct chain_request whole = *request;
    if (whole.needs == NULL || needs_are_none(whole.needs))
        whole.needs = &no_needs;
    return whole;
}

/* `all` has space for one candidate for each template. */
static int write_cheapest(const struct chain_world *w, const struct chain_request *request, struct chain_candidate *all,
                          struct buf *ret_text, struct err *err)
{
    const struct policy *p = &w->policy->policy;
    const struct chain_candidate *best = NULL;
    size_t count = 0;
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++) {
        if (request->template != NULL && !str_equal(request->template, t->name))
            continue;
        struct chain_candidate *c = &all[count++];
        c->pool.template = t;
        int rc = consider(w, request, c);
        if (rc == 0 && (best == NULL || is_cheaper(c, best)))
            best = c;
    }

    if (request->explanation != NULL)
        chain_explain(request->needs, all, count, best, request->explanation);
    if (best == NULL)
        return refuse(all, count, err);

    TRY(render(w, request, best, ret_text, err));
    int rc = check_text(w, buf_view(ret_text), request->now_ms, err);
    if (rc != 0)
        buf_done(ret_text);
    return rc;
}

int chain_choose(const struct chain_world *w, const struct chain_request *given, struct buf *ret_text, struct err *err)
{
    const struct chain_request request = completed(given);
    buf_init(ret_text, CHAIN_MAX);
    TRY(text_name(request.operation, "operation", err));
    TRY(rules_not_halted(w->status, w->policy->name, err)); /* otherwise each node would be reported as halted */

    struct chain_candidate *all = calloc(TEMPLATES_MAX, sizeof(*all));
    if (all == NULL)
        return err_nomem(err);
    int rc = write_cheapest(w, &request, all, ret_text, err);
    free(all);
    return rc;
}

int chain_meets(const struct chain_world *w, const struct document *chain, const struct chain_request *given,
                struct err *err)
{
    const struct chain_request request = completed(given);
    struct chain_candidate c = {.cost = {0}};
    if (request.needs == &no_needs)
        return 0;

    TRY(chain_member_pool(w, chain, &c.pool, err));
    if (check_class(&w->policy->policy, c.pool.template, request.needs->class, &c.why) != 0 ||
        find(&request, request.needs, false, &c) != 0)
        return err_set(err, ERR_NEEDS, "the chain does not meet the needs: %s", c.why.text);
    return 0;
}
