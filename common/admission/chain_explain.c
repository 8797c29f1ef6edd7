/* chain_explain: writes one line for the needs, one for each template, and one for the choice. */
#include "common/admission/chain_explain.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"

static void list_regions(const char *label, const name_text *names, size_t count, struct buf *out)
{
    for (size_t i = 0; i < count; i++)
        buf_printf(out, "%s%s", i == 0 ? label : ", ", names[i]);
}

static void describe_needs(const struct needs *n, struct buf *out)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, 4096);

    if (n->class[0] != '\0')
        buf_printf(&text, "; class %s", n->class);
    list_regions("; only in ", n->regions, n->region_count, &text);
    list_regions("; not in ", n->avoid_regions, n->avoid_region_count, &text);
    if (n->near[0] != '\0')
        buf_printf(&text, "; preferably in %s", n->near);
    for (enum trait t = 0; t < TRAIT_COUNT; t++)
        if (n->least[t] > 0)
            buf_printf(&text, "; at least %u %s%s", n->least[t], trait_name(t), n->least[t] > 1 ? "s" : "");
    if (n->latency_ms > 0)
        buf_printf(&text, "; within %llu ms", (unsigned long long)n->latency_ms);

    /* Skip the semicolon before the first need. */
    if (text.len > 0)
        buf_printf(out, "needs:%.*s\n", (int)text.len - 1, (const char *)text.p + 1);
}

static void describe_members(const struct chain_candidate *c, struct buf *out)
{
    for (size_t s = 0; s < c->pool.stage_count; s++) {
        buf_printf(out, "%s%s by", s > 0 ? ", " : "", c->pool.template->stages[s].name);
        for (unsigned m = 0; m < c->pool.stages[s].count; m++)
            if (member_set_has(&c->lineup, s, m))
                buf_printf(out, " %s", c->pool.stages[s].node[m]->name);
    }

    buf_printf(out, "; %llu visit%s", (unsigned long long)c->cost[COST_VISITS], c->cost[COST_VISITS] > 1 ? "s" : "");
    if (c->cost[COST_LATENCY] > 0)
        buf_printf(out, ", about %llu ms", (unsigned long long)c->cost[COST_LATENCY]);
    if (c->cost[COST_PEOPLE] > 0)
        buf_str(out, "; may require approvals");
    if (c->cost[COST_DOWN] > 0)
        buf_str(out, "; depends on a node that did not answer recently");
}

/* Returns the criterion by which the chosen template beat its closest rival. */
static const char *reason(const struct chain_candidate *all, size_t count, const struct chain_candidate *chosen)
{
    static const char *const reasons[COST_COUNT + 1] = {
        "all its members answered recently", "it has the fewest stages that may require approvals",
        "it takes the fewest visits", "it is the fastest", "it is the weakest of those that cost the same"};

    const char *result = "no other can be used";
    size_t closest = 0;
    for (const struct chain_candidate *c = all; c < all + count; c++) {
        if (c == chosen || c->why.code != 0)
            continue;

        size_t i = 0;
        while (i < COST_COUNT && c->cost[i] == chosen->cost[i])
            i++;
        closest = max_u64(closest, i);
        result = reasons[closest];
    }
    return result;
}

void chain_explain(const struct needs *needs, const struct chain_candidate *all, size_t count,
                   const struct chain_candidate *chosen, struct buf *out)
{
    describe_needs(needs, out);

    for (const struct chain_candidate *c = all; c < all + count; c++) {
        const char *name = c->pool.template->name;
        buf_printf(out, "%s%s: ", name[0] != '\0' ? "template " : "the policy's stages", name);
        if (c->why.code != 0)
            buf_printf(out, "no: %s", c->why.text);
        else
            describe_members(c, out);
        buf_str(out, "\n");
    }

    if (chosen != NULL && chosen->pool.template->name[0] != '\0')
        buf_printf(out, "chosen: %s, because %s\n", chosen->pool.template->name, reason(all, count, chosen));
}
