/* secret_tolerance: takes away each region and each operator in turn, and tests whether the secret still opens. */
#include "orchestrator/admin/analysis/secret_tolerance.h"
#include "common/admission/rules.h"
#include "common/documents/payload_holders.h"
#include "common/walk/committee.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct member { /* one that can serve */
    const struct roster_node *node;
    size_t mirror_count;                                   /* 0 unless the policy needs confirmed entries */
    const struct roster_node *serving[ROSTER_MIRRORS_MAX]; /* the mirrors that can serve */
    size_t serving_count;
};

struct counting {
    const struct secret_tolerance_question *q;
    enum audit_level audit;
    struct member *members;
    size_t member_count;
    struct payload_holders copies; /* empty unless the nodes store a large value */

    /* The loss that is being tested. */
    enum trait trait;
    const char *lost; /* NULL: none */
    bool needs_mirrors;
};

static bool can_serve(const struct secret_tolerance_question *q, const struct roster_node *n)
{
    return n != NULL && (q->can_serve == NULL || q->can_serve(q->arg, n->name));
}

static void add_member(struct counting *c, const struct roster_node *node)
{
    const struct roster *roster = &c->q->roster->roster;
    struct note_key mirrors[ROSTER_MIRRORS_MAX];
    struct member *m = &c->members[c->member_count++];
    m->node = node;
    if (c->audit != AUDIT_LOCAL)
        m->mirror_count = roster_mirrors(c->q->roster, bytes_str(node->name), mirrors);

    for (size_t i = 0; i < m->mirror_count; i++) {
        const struct roster_node *n = roster->nodes;
        while (n < roster->nodes + roster->count && !str_equal(n->mirror.name, mirrors[i].name))
            n++;
        if (n < roster->nodes + roster->count && can_serve(c->q, n))
            m->serving[m->serving_count++] = n;
    }
}

static bool is_lost(const struct counting *c, const struct roster_node *n)
{
    return c->lost != NULL && str_equal(rules_trait(n, c->trait), c->lost);
}

static size_t count_left(const struct counting *c, const struct roster_node *const *nodes, size_t count)
{
    size_t left = 0;
    for (size_t i = 0; i < count; i++)
        left += !is_lost(c, nodes[i]);
    return left;
}

static bool is_usable(const void *arg, const char *name)
{
    const struct counting *c = arg;
    for (const struct member *m = c->members; m < c->members + c->member_count; m++) {
        if (!str_equal(m->node->name, name))
            continue;
        const bool has_quorum =
            count_left(c, m->serving, m->serving_count) >= committee_quorum_for(c->audit, m->mirror_count);
        return !is_lost(c, m->node) && (has_quorum || !c->needs_mirrors);
    }
    return false;
}

static void add_envelope(const struct counting *c, struct tolerance *t)
{
    tolerance_add_envelope(t, &(struct chain_world){c->q->policy, c->q->envelope, c->q->roster, NULL}, is_usable, c);
}

static bool opens(struct counting *c, bool needs_mirrors)
{
    struct tolerance t = {.margin = 0};
    c->needs_mirrors = needs_mirrors;
    add_envelope(c, &t);
    return t.margin >= 0 && (c->copies.holder_count == 0 || count_left(c, c->copies.at, c->copies.holder_count) > 0);
}

static void count_nodes(const struct counting *c, struct tolerance *t)
{
    const size_t copy_count = c->q->copy_count;
    add_envelope(c, t);

    if (copy_count > 0 && t->margin >= (int)copy_count) {
        t->margin = (int)copy_count - 1;
        (void)snprintf(t->why, sizeof(t->why), "%zu nodes have the large value", copy_count);
    }

    for (const struct member *m = c->members; m < c->members + c->member_count; m++)
        tolerance_add_mirrors(t, c->audit, m->mirror_count, m->serving_count);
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
    struct counting c = {.q = q, .audit = tolerance_audit_level(q->policy)};
    c.members = alloc_zeroed(e->stage_count * SLOT_MAX + 1, sizeof(*c.members));

    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++)
        for (size_t i = 0; i < s->count; i++) {
            const struct roster_node *node = roster_find(q->roster, bytes_str(s->members[i].node));
            if (can_serve(q, node))
                add_member(&c, node);
        }
    if (payload_is_on_nodes(e))
        payload_holders_find(q->roster, NULL, e->payload_hash, &c.copies);

    *ret = (struct secret_tolerance){.loses_shares = false};
    count_nodes(&c, &ret->nodes);
    find_critical(&c, TRAIT_REGION, &ret->regions, &ret->loses_shares);
    find_critical(&c, TRAIT_OPERATOR, &ret->operators, &ret->loses_shares);
    free(c.members);
}

/* ---- output */

static void write_names(const char *kind, const struct critical_names *names, struct buf *out)
{
    for (size_t i = 0; i < names->count; i++)
        buf_printf(out, "%s %s", i == 0 ? kind : " or", names->at[i]);
}

void secret_tolerance_write(const struct secret_tolerance *t, struct buf *out)
{
    const int failures = t->nodes.margin;
    if (failures <= 0) {
        buf_printf(out, "It %s: %s.\n", failures == 0 ? "tolerates 0 node failures" : "cannot be opened", t->nodes.why);
        return;
    }

    buf_printf(out, "It tolerates %d node failure%s.\n", failures, failures == 1 ? "" : "s");
    if (t->regions.count + t->operators.count == 0) {
        buf_str(out, "It survives the loss of any one region or operator.\n");
        return;
    }

    buf_str(out, t->loses_shares ? "It does not open without "
                                 : "Its shares survive the loss of any one region or operator, but too few mirrors are "
                                   "left to open it without ");
    write_names("region", &t->regions, out);
    write_names(t->regions.count > 0 ? ", or without operator" : "operator", &t->operators, out);
    buf_str(out, ".\n");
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
