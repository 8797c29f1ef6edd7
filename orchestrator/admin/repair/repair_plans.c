/* repair_plans: a consent outlasts its repair, so a plan counts only while some envelope could still follow it. */
#include "orchestrator/admin/repair/repair_plans.h"
#include "common/base/clock.h"
#include "orchestrator/admin/remote/remote_envelopes.h"
#include "orchestrator/base/words.h"
#include <string.h>

/* Returns p->count if there is no such plan. */
static size_t find(const struct repair_plans *p, const char *replaced, const char *successor)
{
    size_t i = 0;
    while (i < p->count && (strcmp(p->at[i].replaced, replaced) != 0 || strcmp(p->at[i].successor, successor) != 0))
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
    if (i == REPAIR_PLANS_MAX || strcmp(replaced, successor) == 0)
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

static void mark_slot(struct repair_plans *p, const struct chain_world *w, size_t stage,
                      const struct envelope_member *m)
{
    for (size_t i = 0; i < p->count; i++) {
        if (p->is_open[i] || strcmp(p->at[i].replaced, m->node) != 0)
            continue;
        struct successor_request request = repair_plans_request(p, stage, m->slot, p->at[i].successor);
        request.replaced_takes_part = true;
        p->is_open[i] = successor_check(w, &request, clock_system_now_ms(), NULL) == 0;
    }
}

static int mark_envelope(void *arg, struct document *d, struct err *err)
{
    struct repair_plans *p = arg;
    const struct shelf *shelf = p->remote->shelf;
    const struct chain_world w = {shelf_policy_in_force(shelf, bytes_str(d->envelope.policy_name)), d,
                                  shelf_find(shelf, DOCUMENT_ROSTER, BYTES_NONE),
                                  shelf_find(shelf, DOCUMENT_STATUS, BYTES_NONE)};
    (void)err;
    for (size_t s = 0; w.policy != NULL && s < d->envelope.stage_count; s++)
        for (size_t i = 0; i < d->envelope.stages[s].count; i++)
            mark_slot(p, &w, s, &d->envelope.stages[s].members[i]);
    return 0;
}

static int find_open_plans(struct repair_plans *p, struct err *err)
{
    struct remote_envelopes all = {.count = 0};
    (void)remote_rosters_past(&p->rosters, p->remote);
    remote_rosters_fetch(&p->rosters);
    int rc = remote_envelopes_list_all(p->remote, NULL, NULL, &all, NULL, err);
    if (rc == 0)
        rc = remote_envelopes_fetch(p->remote, all.at, all.count, mark_envelope, p, err);
    remote_envelopes_done(&all);
    p->has_searched = rc == 0;
    return rc;
}

int repair_plans_check_free(struct repair_plans *p, const char *replaced, const char *successor, struct err *err)
{
    const size_t own = find(p, replaced, successor);
    for (size_t i = 0; i < own; i++) {
        if (strcmp(p->at[i].successor, successor) != 0)
            continue;
        if (!p->is_open[i] && !p->has_searched)
            TRY(find_open_plans(p, err));
        if (p->is_open[i])
            return err_set(err, ERR_CHAIN,
                           "node %s is to get the shares of %s; finish that repair, or add another node", successor,
                           p->at[i].replaced);
    }
    return 0;
}

void repair_plans_done(struct repair_plans *p)
{
    remote_rosters_done(&p->rosters);
}
