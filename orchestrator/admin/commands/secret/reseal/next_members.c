/* next_members: first keeps the remaining members of all stages, then finds a successor for each of the others. */
#include "orchestrator/admin/commands/secret/reseal/next_members.h"
#include "common/admission/post_quantum.h"
#include "common/admission/rules.h"
#include "common/documents/roster_attestation.h"
#include "common/documents/roster_keys.h"
#include "common/walk/derive.h"
#include "orchestrator/admin/analysis/members.h"
#include <stdio.h>

struct choosing {
    const struct chain_world *w;
    const struct member_overrides *overrides;
    struct next_members *m;
    const struct policy_stage *rules[STAGES_ALL_MAX];        /* for each of the envelope's stages */
    const struct policy_template *templates[STAGES_ALL_MAX]; /* likewise */
};

static const struct member_override *override_for(const struct choosing *c, const char *node)
{
    for (size_t i = 0; i < c->overrides->count; i++)
        if (str_equal(c->overrides->at[i].node, node))
            return &c->overrides->at[i];
    return NULL;
}

static bool has_key(const struct roster_node *n, const struct envelope_member *m)
{
    return n != NULL && n->profile == m->profile && memcmp(roster_keys_newest_seal(n), m->seal, EC_POINT_LEN) == 0;
}

static void describe_change(struct next_members *m, const char *node, const char *what, const char *successor)
{
    size_t used = strlen(m->changes);
    (void)snprintf(m->changes + used, sizeof(m->changes) - used, "%s%s %s%s", used > 0 ? ", " : "", node, what,
                   successor);
}

static void add(struct seal_stage *s, const char *node)
{
    words_copy(s->nodes[s->count++], sizeof(name_text), node);
}

/* A halted node is expected back. */
static int may_hold(const struct choosing *c, size_t stage, const char *node, struct err *err)
{
    const struct roster_node *n = roster_find(c->w->roster, bytes_str(node));
    if (n == NULL || (n->roles & NODE_HSM) == 0)
        return err_set(err, ERR_POLICY, "the roster has no HSM node %s", node);
    if (status_revokes(c->w->status, REVOKED_NODE, bytes_str(node)) || override_for(c, node) != NULL)
        return err_set(err, ERR_POLICY, "%s is revoked, or is being removed too", node);

    if (post_quantum_applies(&c->w->policy->policy, &c->w->envelope->envelope))
        TRY(post_quantum_check_node(n, err));
    return rules_filters(c->rules[stage], n, err);
}

static int check_device(const struct choosing *c, const struct roster_node *n, struct err *err)
{
    if (!roster_attestation_exists(n))
        return 0;

    for (const struct seal_stage *s = c->m->stages; s < c->m->stages + c->m->stage_count; s++)
        for (size_t i = 0; i < s->count; i++)
            if (roster_attestation_shares_device(n, roster_find(c->w->roster, bytes_str(s->nodes[i]))))
                return err_set(err, ERR_POLICY, "%s uses the same device as %s", n->name, s->nodes[i]);
    return 0;
}

static int may_join(const struct choosing *c, size_t stage, const char *node, struct err *err)
{
    const struct seal_stage *s = &c->m->stages[stage];
    const struct roster_node *nodes[SLOT_MAX];
    TRY(may_hold(c, stage, node, err));
    TRY(rules_in_service(c->w->status, s->name, node, err));
    TRY(check_device(c, roster_find(c->w->roster, bytes_str(node)), err));

    for (size_t i = 0; i < c->m->stage_count; i++)
        for (size_t k = 0; k < c->m->stages[i].count; k++)
            if (str_equal(c->m->stages[i].nodes[k], node) && str_equal(c->m->stages[i].template, s->template))
                return err_set(err, ERR_POLICY, "%s holds a share of it already", node);

    for (size_t i = 0; i <= s->count; i++)
        nodes[i] = roster_find(c->w->roster, bytes_str(i < s->count ? s->nodes[i] : node));
    return rules_diverse(c->rules[stage], nodes, s->count + 1, s->need, err);
}

/* Does the node keep the template's `apart` and `distinct` with the members of the other stages? */
static bool keeps_stages_apart(const struct choosing *c, size_t stage, const struct roster_node *n)
{
    const struct policy_template *t = c->templates[stage];
    if (t == NULL)
        return false;

    for (size_t i = 0; i < c->m->stage_count; i++) {
        if (i == stage || c->templates[i] != t)
            continue;
        for (size_t k = 0; k < c->m->stages[i].count; k++) {
            const struct roster_node *other = roster_find(c->w->roster, bytes_str(c->m->stages[i].nodes[k]));
            if (rules_check_pair(t, (size_t)(c->rules[stage] - t->stages), n, (size_t)(c->rules[i] - t->stages), other,
                                 NULL) != 0)
                return false;
        }
    }
    return true;
}

struct preference {                             /* compared as bytes; the lowest wins */
    uint8_t operator_is_fatal, region_is_fatal; /* to the stage, if it is lost */
    uint8_t largest_operator, largest_region;
    uint8_t rank[HASH_LEN];
};

static struct preference preference_for(const struct choosing *c, size_t stage, const struct roster_node *n)
{
    struct seal_stage with = c->m->stages[stage];
    add(&with, n->name);
    struct preference p = {.largest_operator = (uint8_t)members_largest_group(c->w->roster, &with, TRAIT_OPERATOR),
                           .largest_region = (uint8_t)members_largest_group(c->w->roster, &with, TRAIT_REGION)};

    p.operator_is_fatal = with.count - p.largest_operator < with.need;
    p.region_is_fatal = with.count - p.largest_region < with.need;
    members_rank(&c->w->policy->policy, n, p.rank);
    return p;
}

static const char *find_successor(const struct choosing *c, size_t stage, const struct envelope_member *old)
{
    const struct roster *r = &c->w->roster->roster;
    const char *chosen = NULL;
    struct preference best = {0};
    for (const struct roster_node *n = r->nodes; n < r->nodes + r->count; n++) {
        if (old->profile != DERIVE_PROFILE_HOST && !roster_shares_in_token(n))
            continue;
        if (may_join(c, stage, n->name, NULL) != 0 || !keeps_stages_apart(c, stage, n))
            continue;

        const struct preference p = preference_for(c, stage, n);
        if (chosen == NULL || memcmp(&p, &best, sizeof(p)) < 0) {
            best = p;
            chosen = n->name;
        }
    }
    return chosen;
}

/* True if the stage's members have the envelope's key in their tokens. Resealing cannot move that key. */
static bool holds_key(const struct choosing *c, size_t stage)
{
    const struct envelope *e = &c->w->envelope->envelope;
    const struct envelope_sharing *s = envelope_sharing(e, envelope_template_of(e, stage));
    return e->key.use != KEY_USE_NONE && &e->stages[stage] == &s->stages[s->stage_count - 1];
}

static int replace(const struct choosing *c, size_t stage, const struct envelope_member *old, struct err *err)
{
    const char *node = old->node;
    const struct member_override *override = override_for(c, node);
    struct seal_stage *s = &c->m->stages[stage];
    if (override != NULL && override->drop) {
        describe_change(c->m, node, "dropped", "");
        return 0;
    }

    /* Nothing here can tell whether a successor has the key, but the line that `node key` prints there shows it. */
    if (holds_key(c, stage) && c->w->envelope->envelope.secret_name[0] != '\0')
        return err_set(err, ERR_POLICY,
                       "stage %s: the key is in the token of %s, and resealing cannot move it. Run `enfilade node key` "
                       "on the successor, with --import if you have a copy, and put the lines of its nodes",
                       s->name, node);

    bool is_named = override != NULL && override->successor[0] != '\0';
    if (!is_named && holds_key(c, stage))
        return err_set(err, ERR_POLICY,
                       "stage %s: the key is in the token of %s and cannot be moved: generate a new one, or name a "
                       "node whose HSM has a replica: --replace %s=NODE",
                       s->name, node, node);

    const char *successor = is_named ? override->successor : find_successor(c, stage, old);
    if (successor == NULL)
        return err_set(err, ERR_POLICY,
                       "stage %s: no node can replace %s: add one that the policy admits, name one with --replace, or "
                       "use --drop %s",
                       s->name, node, node);
    struct err why = {0};
    if (may_join(c, stage, successor, &why) != 0)
        return err_set(err, ERR_POLICY, "--replace %s=%s: %s", node, successor, why.text);

    add(s, successor);
    describe_change(c->m, node, "by ", successor);
    return 0;
}

static void keep(const struct choosing *c, size_t stage)
{
    const struct envelope_stage *old = &c->w->envelope->envelope.stages[stage];
    struct seal_stage *s = &c->m->stages[stage];
    *s = (struct seal_stage){.need = old->need};
    WORDS_COPY(s->name, old->name);
    WORDS_COPY(s->template, envelope_template_of(&c->w->envelope->envelope, stage));

    for (const struct envelope_member *m = old->members; m < old->members + old->count; m++) {
        if (may_hold(c, stage, m->node, NULL) != 0)
            continue;
        add(s, m->node);
        const struct roster_node *n = roster_find(c->w->roster, bytes_str(m->node));
        if (!has_key(n, m))
            describe_change(c->m, m->node, "with its new key", roster_shares_in_token(n) ? "" : " of profile 4");
    }
}

static int refill(const struct choosing *c, size_t stage, struct err *err)
{
    const struct envelope_stage *old = &c->w->envelope->envelope.stages[stage];
    for (const struct envelope_member *m = old->members; m < old->members + old->count; m++) {
        const struct roster_node *n = roster_find(c->w->roster, bytes_str(m->node));
        if (may_hold(c, stage, m->node, NULL) != 0)
            TRY(replace(c, stage, m, err));
        else if (holds_key(c, stage) && !roster_keys_has_seal(n, m->seal))
            return err_set(
                err, ERR_POLICY,
                "stage %s: %s has new tokens, and the key was in the old ones: generate a new one, or --drop %s",
                old->name, m->node, m->node);
    }

    if (c->m->stages[stage].count < old->need)
        return err_set(err, ERR_POLICY, "stage %s needs %u members: use --replace, not --drop", old->name, old->need);
    return 0;
}

static bool find_rules(struct choosing *c)
{
    const struct envelope *e = &c->w->envelope->envelope;
    size_t count = 0;
    for (size_t i = 0; i < e->sharing_count; i++) {
        const struct policy_template *t = policy_template(&c->w->policy->policy, e->sharings[i].template);
        if (t == NULL || t->stage_count != e->sharings[i].stage_count)
            return false;
        for (size_t k = 0; k < t->stage_count; k++, count++) {
            c->rules[count] = &t->stages[k];
            c->templates[count] = t;
        }
    }
    return count == e->stage_count;
}

int next_members_choose(const struct chain_world *w, const struct member_overrides *overrides, struct next_members *ret,
                        struct err *err)
{
    struct choosing c = {.w = w, .overrides = overrides, .m = ret};
    ret->stage_count = w->envelope->envelope.stage_count;
    ret->changes[0] = '\0';
    if (!find_rules(&c))
        return err_set(err, ERR_POLICY, "policy %s has different stages than the envelope", w->policy->name);

    for (size_t i = 0; i < ret->stage_count; i++)
        keep(&c, i);
    for (size_t i = 0; i < ret->stage_count; i++)
        TRY(refill(&c, i, err));
    return 0;
}

bool next_members_match(const struct next_members *m, const struct document *envelope, const struct document *roster)
{
    bool same = m->stage_count == envelope->envelope.stage_count;
    for (size_t i = 0; same && i < m->stage_count; i++) {
        const struct envelope_stage *s = &envelope->envelope.stages[i];
        same = s->need == m->stages[i].need && s->count == m->stages[i].count;
        for (size_t k = 0; same && k < s->count; k++)
            same = has_key(roster_find(roster, bytes_str(m->stages[i].nodes[k])), &s->members[k]);
    }
    return same;
}
