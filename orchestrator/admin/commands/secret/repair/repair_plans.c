/* repair_plans: a consent outlasts its repair, so a plan counts only while some envelope could still follow it. */
#include "orchestrator/admin/commands/secret/repair/repair_plans.h"
#include "common/base/clock.h"
#include "orchestrator/admin/versions/versions.h"
#include <string.h>

/* Returns p->count if there is no such plan. */
static size_t find(const struct repair_plans *p, const char *replaced, const char *successor)
{
    size_t i = 0;
    while (i < p->count && (!str_equal(p->at[i].replaced, replaced) || !str_equal(p->at[i].successor, successor)))
        i++;
    return i;
}

bool repair_plans_has(const struct repair_plans *p, const char *replaced, const char *successor)
{
    return find(p, replaced, successor) < p->count;
}

void repair_plans_add(struct repair_plans *p, const char *replaced, const char *successor, bool is_open)
{
    const size_t i = find(p, replaced, successor);
    if (i == REPAIR_PLANS_MAX || str_equal(replaced, successor))
        return;

    words_copy(p->at[i].replaced, sizeof(name_text), replaced);
    words_copy(p->at[i].successor, sizeof(name_text), successor);
    p->is_open[i] = p->is_open[i] || is_open;
    p->count += i == p->count;
}

struct successor_request repair_plans_request(struct repair_plans *p, size_t stage, unsigned slot,
                                              const char *successor)
{
    return (struct successor_request){.stage = stage,
                                      .slot = slot,
                                      .successor = successor,
                                      .past = remote_rosters_past(&p->rosters, p->remote),
                                      .planned = p->at,
                                      .planned_count = p->count};
}

struct search {
    struct repair_plans *plans;
    const char *replaced;
    uint32_t bit;
};

static bool is_in_other_stage(const struct envelope *e, size_t stage, const char *node)
{
    const struct envelope_sharing *sharing = envelope_sharing(e, envelope_template_of(e, stage));
    for (const struct envelope_stage *s = sharing->stages; s < sharing->stages + sharing->stage_count; s++) {
        if (s == &e->stages[stage])
            continue;
        for (size_t i = 0; i < s->count; i++)
            if (str_equal(s->members[i].node, node))
                return true;
    }
    return false;
}

static void mark_slot(const struct search *s, const struct chain_world *w, size_t stage,
                      const struct envelope_member *m)
{
    struct repair_plans *p = s->plans;
    for (size_t i = 0; i < p->count; i++) {
        struct successor_request request = repair_plans_request(p, stage, m->slot, p->at[i].successor);
        request.replaced_takes_part = true;
        if (str_equal(p->at[i].replaced, m->node) && is_in_other_stage(&w->envelope->envelope, stage, s->replaced) &&
            successor_check(w, &request, clock_system_now_ms(), NULL) == 0)
            p->conflicts[i] |= s->bit;
    }
}

static int mark_envelope(void *arg, struct document *d, struct err *)
{
    const struct search *search = arg;
    const struct shelf *shelf = search->plans->remote->shelf;
    const struct chain_world w = {shelf_policy_in_force(shelf, bytes_str(d->envelope.policy_name)), d,
                                  shelf_roster(shelf), shelf_status(shelf)};
    if (w.policy == NULL)
        return 0;

    for (size_t s = 0; s < d->envelope.stage_count; s++)
        for (size_t i = 0; i < d->envelope.stages[s].count; i++)
            mark_slot(search, &w, s, &d->envelope.stages[s].members[i]);
    return 0;
}

/* Looks at all layouts, unless that was done for this node. Returns its bit in p->conflicts. */
static int find_conflicts(struct repair_plans *p, const char *replaced, uint32_t *ret_bit, struct err *err)
{
    for (size_t k = 0; k < REPAIR_PLANS_SEARCHES; k++) {
        *ret_bit = UINT32_C(1) << k;
        if (str_equal(p->searched[k], replaced))
            return 0;
    }

    const size_t place = p->search_count++ % REPAIR_PLANS_SEARCHES;
    struct search search = {p, replaced, UINT32_C(1) << place};
    for (size_t i = 0; i < p->count; i++)
        p->conflicts[i] &= ~search.bit;
    (void)remote_rosters_past(&p->rosters, p->remote);
    remote_rosters_fetch(&p->rosters);

    const int rc = versions_each_layout(&(struct versions_query){p->remote, .arg = &search}, mark_envelope, err);

    words_copy(p->searched[place], sizeof(name_text), rc == 0 ? replaced : "");
    *ret_bit = search.bit;
    return rc;
}

int repair_plans_check_free(struct repair_plans *p, const char *replaced, const char *successor, struct err *err)
{
    const size_t own = find(p, replaced, successor);
    for (size_t i = 0; i < own; i++) {
        if (!str_equal(p->at[i].successor, successor))
            continue;

        uint32_t bit = 0;
        if (!p->is_open[i])
            TRY(find_conflicts(p, replaced, &bit, err));
        if (p->is_open[i] || (p->conflicts[i] & bit) != 0)
            return err_set(err, ERR_CHAIN,
                           "node %s is to get the shares of %s; finish that repair, or add another node", successor,
                           p->at[i].replaced);
    }
    return 0;
}
