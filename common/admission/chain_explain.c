/* chain_explain: a line for the needs, one for each template, and one for the choice. */
#include "common/admission/chain_explain.h"

static void list_regions(const char *words, const name_text *names, size_t count, struct buf *out)
{
    for (size_t i = 0; i < count; i++)
        buf_printf(out, "%s%s", i == 0 ? words : ", ", names[i]);
}

static void tell_needs(const struct needs *n, struct buf *out)
{
    struct buf words;
    buf_init(&words, 4096);
    if (n->class[0] != '\0')
        buf_printf(&words, "; class %s", n->class);
    list_regions("; only in ", n->regions, n->region_count, &words);
    list_regions("; not in ", n->avoid_regions, n->avoid_region_count, &words);
    if (n->near[0] != '\0')
        buf_printf(&words, "; best in %s", n->near);
    for (enum trait t = 0; t < TRAIT_COUNT; t++)
        if (n->least[t] > 0)
            buf_printf(&words, "; at least %u %s%s", n->least[t], trait_name(t), n->least[t] > 1 ? "s" : "");
    if (n->latency_ms > 0)
        buf_printf(&words, "; within %llu ms", (unsigned long long)n->latency_ms);
    if (words.len > 0)
        buf_printf(out, "needs:%.*s\n", (int)words.len - 1, (const char *)words.p + 1);
    buf_done(&words);
}

static void tell_lineup(const struct candidate *c, struct buf *out)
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
        buf_str(out, "; can ask people");
    if (c->cost[COST_DOWN] > 0)
        buf_str(out, "; counts on a node that did not answer lately");
}

/* What set it apart from its closest rival. */
static const char *reason(const struct candidate *all, size_t count, const struct candidate *chosen)
{
    static const char *const words[COST_COUNT + 1] = {
        "all its members answered lately", "it asks people in the fewest stages", "it takes the fewest visits",
        "it is the quickest", "it is the weakest of those that cost the same"};
    const char *said = "no other can be used";
    size_t closest = 0;
    for (const struct candidate *c = all; c < all + count; c++) {
        size_t i = 0;
        if (c == chosen || c->why.code != 0)
            continue;
        while (i < COST_COUNT && c->cost[i] == chosen->cost[i])
            i++;
        closest = i > closest ? i : closest;
        said = words[closest];
    }
    return said;
}

void chain_explain(const struct needs *needs, const struct candidate *all, size_t count, const struct candidate *chosen,
                   struct buf *out)
{
    tell_needs(needs, out);
    for (const struct candidate *c = all; c < all + count; c++) {
        const char *name = c->pool.template->name;
        buf_printf(out, "%s%s: ", name[0] != '\0' ? "template " : "the policy's one chain", name);
        if (c->why.code != 0)
            buf_printf(out, "no: %s", c->why.text);
        else
            tell_lineup(c, out);
        buf_str(out, "\n");
    }
    if (chosen != NULL && chosen->pool.template->name[0] != '\0')
        buf_printf(out, "chosen: %s, because %s\n", chosen->pool.template->name, reason(all, count, chosen));
}
