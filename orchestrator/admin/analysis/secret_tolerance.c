/* secret_tolerance: takes away each region and each operator in turn, and tests whether the secret still opens. */
#include "orchestrator/admin/analysis/secret_tolerance.h"
#include "common/admission/rules.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct counting {
    const struct secret_tolerance_question *q;
    struct impact_node *now, *left; /* before and after the loss that is being tested */
    struct payload_holders copies;  /* empty unless the nodes store a large value */
    enum trait trait;
    const char *lost;
};

static bool is_lost(const struct counting *c, const struct roster_node *n)
{
    return str_equal(rules_trait(n, c->trait), c->lost);
}

static void find_serving(struct counting *c)
{
    const struct secret_tolerance_question *q = c->q;
    const struct roster *roster = &q->roster->roster;
    if (q->surveyed != NULL)
        memcpy(c->now, q->surveyed, roster->count * sizeof(*c->now));

    for (size_t i = 0; i < roster->count; i++)
        c->now[i].serves = (q->surveyed == NULL || c->now[i].serves) &&
                           (q->can_serve == NULL || q->can_serve(q->arg, roster->nodes[i].name));
    if (q->surveyed == NULL)
        impact_count_mirrors(q->roster, c->now);
}

static struct tolerance count_with(const struct counting *c, const struct impact_node *nodes)
{
    const struct tolerance_question q = {{c->q->roster, NULL, nodes}, c->q->policy, .envelope = c->q->envelope};
    return tolerance_of_envelope(&q, NULL);
}

static bool opens(struct counting *c, bool needs_mirrors)
{
    const struct roster *roster = &c->q->roster->roster;
    for (size_t i = 0; i < roster->count; i++) {
        struct impact_node *n = &c->left[i];
        *n = (struct impact_node){c->now[i].serves && !is_lost(c, &roster->nodes[i]),
                                  .mirror_count = c->now[i].mirror_count};
        for (size_t k = 0; k < c->now[i].have; k++)
            if (!needs_mirrors || !is_lost(c, &roster->nodes[c->now[i].cosigners[k]]))
                n->cosigners[n->have++] = c->now[i].cosigners[k];
    }

    bool has_copy = c->copies.holder_count == 0;
    for (size_t i = 0; i < c->copies.holder_count; i++)
        has_copy |= !is_lost(c, c->copies.at[i]);

    return has_copy && count_with(c, c->left).margin >= 0;
}

static void count_nodes(const struct counting *c, struct tolerance *t)
{
    const size_t copy_count = c->q->copy_count;
    *t = count_with(c, c->now);

    if (copy_count > 0 && t->margin >= (int)copy_count) {
        t->margin = (int)copy_count - 1;
        (void)snprintf(t->why, sizeof(t->why), "%zu nodes have the large value", copy_count);
    }
}

static void find_critical(struct counting *c, enum trait trait, struct critical_names *ret, bool *loses_shares)
{
    const struct roster *roster = &c->q->roster->roster;
    c->trait = trait;
    for (size_t i = 0; i < roster->count; i++) {
        size_t first = 0;
        c->lost = rules_trait(&roster->nodes[i], trait);
        while (!is_lost(c, &roster->nodes[first]))
            first++;
        if (first < i || opens(c, true))
            continue;

        *loses_shares |= !opens(c, false);
        if (ret->count < CRITICAL_NAMES_MAX)
            words_copy(ret->at[ret->count++], sizeof(name_text), c->lost);
    }
}

void secret_tolerance_count(const struct secret_tolerance_question *q, struct secret_tolerance *ret)
{
    const struct envelope *e = &q->envelope->envelope;
    const size_t count = q->roster->roster.count;
    struct counting c = {.q = q, .now = alloc_zeroed(2 * count + 1, sizeof(*c.now))};
    c.left = c.now + count;

    find_serving(&c);
    if (payload_is_on_nodes(e))
        payload_holders_find(q->roster, NULL, e->payload_hash, &c.copies);

    *ret = (struct secret_tolerance){.loses_shares = false};
    count_nodes(&c, &ret->nodes);
    find_critical(&c, TRAIT_REGION, &ret->regions, &ret->loses_shares);
    find_critical(&c, TRAIT_OPERATOR, &ret->operators, &ret->loses_shares);
    free(c.now);
}

/* ---- output */

static void write_names(const char *kind, const struct critical_names *names, struct buf *out)
{
    for (size_t i = 0; i < names->count; i++)
        buf_printf(out, "%s %s", i == 0 ? kind : " or", names->at[i]);
}

void secret_tolerance_write_losses(const struct secret_tolerance *t, struct buf *out)
{
    if (t->regions.count + t->operators.count == 0) {
        buf_str(out, "It survives the loss of any one region or operator.\n");
        return;
    }

    buf_str(out, "It would not open if all nodes of ");
    write_names("region", &t->regions, out);
    write_names(t->regions.count > 0 ? ", or of operator" : "operator", &t->operators, out);
    buf_str(out, t->regions.count > 0 && t->operators.count > 0 ? ", were down" : " were down");
    buf_str(out,
            t->loses_shares ? ".\n" : ", because too few mirrors would be left. Enough of its shares would survive.\n");
}

void secret_tolerance_write(const struct secret_tolerance *t, struct buf *out)
{
    const int failures = t->nodes.margin;
    if (failures <= 0) {
        buf_printf(out, "It tolerates 0 node failures: %s.\n", t->nodes.why);
        return;
    }

    buf_printf(out, "It tolerates %d node failure%s.\n", failures, failures == 1 ? "" : "s");
    secret_tolerance_write_losses(t, out);
}

static void write_json_names(const char *key, const struct critical_names *names, struct json *j)
{
    json_open(j, key, '[');
    for (size_t i = 0; i < names->count; i++)
        json_text(j, NULL, names->at[i]);
    json_close(j, ']');
}

void secret_tolerance_write_json(const struct secret_tolerance *t, struct json *j)
{
    json_number(j, "tolerated_failures", t->nodes.margin > 0 ? (uint64_t)t->nodes.margin : 0);
    write_json_names("critical_regions", &t->regions, j);
    write_json_names("critical_operators", &t->operators, j);
}
