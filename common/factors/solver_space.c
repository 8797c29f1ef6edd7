/* solver_space: lists the choices of each dimension, and records which leaves each choice meets. */
#include "common/factors/solver_space.h"
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "common/base/word_list.h"
#include "common/evidence/reference_compare.h"
#include "common/evidence/token_rules.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/network.h"
#include "common/factors/own_secrets.h"
#include "common/factors/quota.h"
#include "common/factors/time.h"
#include <stdio.h>
#include <string.h>

#define AFFIXES_MAX 128      /* distinct prefixes, and distinct suffixes, of patterns */
#define SIGNER_SETS_MAX 4096 /* sets of signers to try */
#define BIT(i) (UINT64_C(1) << (i))

/* The leaves of both trees are numbered as one list. */
static size_t leaf_total(const struct solver_space *a)
{
    return a->leaf_count[0] + a->leaf_count[1];
}

static const struct factor *leaf_at(const struct solver_space *a, size_t i)
{
    return i < a->leaf_count[0] ? a->leaf[0][i] : a->leaf[1][i - a->leaf_count[0]];
}

/* Returns NULL if that leaf has another type. */
static const void *terms_at(const struct solver_space *a, size_t i, const struct factor_type *type)
{
    return leaf_at(a, i)->type == type ? leaf_at(a, i)->terms : NULL;
}

/* Records whether leaf `i` is met with the choice. */
static void mark(const struct solver_space *a, size_t i, bool is_met, struct choice *c)
{
    size_t side = i >= a->leaf_count[0];
    uint64_t bit = BIT(side == 0 ? i : i - a->leaf_count[0]);
    if (side == 1 && a->is_excluded)
        c->holds |= is_met ? bit : 0;
    else
        c->fails[side] |= is_met ? 0 : bit;
}

static void begin_dimension(struct solver_space *a, enum dimension_kind kind)
{
    if (a->count < DIMENSIONS_MAX)
        a->at[a->count++] = (struct dimension){kind, &a->choices[a->choice_count], 0};
    else
        a->is_truncated = true;
}

static bool is_as_good(const struct choice *x, const struct choice *y)
{
    return (x->fails[0] & ~y->fails[0]) == 0 && (x->fails[1] & ~y->fails[1]) == 0 && (x->holds & ~y->holds) == 0;
}

/* Adds a choice to the current dimension, unless an existing one is as good. Drops the choices that it makes
 * redundant. */
static void add_choice(struct solver_space *a, const struct choice *c)
{
    struct dimension *to = &a->at[a->count - 1];
    for (size_t i = 0; i < to->count; i++)
        if (is_as_good(&to->choices[i], c))
            return;

    a->is_truncated |= a->choice_count == CHOICES_MAX;
    if (a->is_truncated)
        return;

    size_t kept = 0;
    for (size_t i = 0; i < to->count; i++)
        if (!is_as_good(c, &to->choices[i]))
            to->choices[kept++] = to->choices[i];
    to->choices[kept++] = *c;
    a->choice_count += kept - to->count;
    to->count = kept;
}

/* ---- time: every edge of a window, for a week after each change of an offset */

static void add_times(struct solver_space *a)
{
    begin_dimension(a, DIMENSION_TIME);
    for (uint64_t at_ms = a->from_ms, steady_ms = at_ms; at_ms < a->until_ms;) {
        struct choice c = {.at_ms = at_ms};
        uint64_t edge_ms = UINT64_MAX, change_ms = UINT64_MAX;
        for (size_t i = 0; i < leaf_total(a); i++) {
            const struct time_terms *t = terms_at(a, i, &time_factor);
            if (t == NULL)
                continue;
            edge_ms = min_u64(edge_ms, time_next_edge(t, at_ms));
            change_ms = min_u64(change_ms, zone_next_change(t->zone, at_ms));
            mark(a, i, time_holds(t, at_ms), &c);
        }
        add_choice(a, &c);

        /* The offsets have not changed since steady_ms. After a week the windows repeat, so skip to the next change. */
        at_ms = edge_ms - steady_ms > WEEK_MS ? change_ms : edge_ms;
        if (at_ms == change_ms)
            steady_ms = at_ms;
    }
}

/* ---- address: the first address of each network, and the one after its last */

static void add_address(struct solver_space *a, const uint8_t address[16])
{
    struct choice c = {.holds = 0};
    memcpy(c.address, address, sizeof(c.address));
    for (size_t i = 0; i < leaf_total(a); i++)
        if (terms_at(a, i, &network_factor) != NULL)
            mark(a, i, network_holds(terms_at(a, i, &network_factor), address), &c);
    add_choice(a, &c);
}

static void add_network(struct solver_space *a, const struct cidr *net)
{
    uint8_t after[16];
    memcpy(after, net->address, sizeof(after));
    for (unsigned bit = net->prefix; bit-- > 0;) { /* adds one at the prefix's last bit */
        uint8_t mask = (uint8_t)(0x80 >> bit % 8);
        after[bit / 8] ^= mask;
        if ((after[bit / 8] & mask) != 0)
            break;
    }

    add_address(a, net->address);
    add_address(a, after);
}

static void add_addresses(struct solver_space *a)
{
    begin_dimension(a, DIMENSION_ADDRESS);
    for (size_t i = 0; i < leaf_total(a); i++) {
        const struct network_terms *t = terms_at(a, i, &network_factor);
        for (size_t j = 0; t != NULL && j < t->cidr_count; j++)
            add_network(a, &t->cidrs[j]);
    }
    add_address(a, (const uint8_t[16]){0});
}

/* ---- CA: each listed one, and one that is not listed */

static void add_ca(struct solver_space *a, const uint8_t *ca)
{
    struct choice c = {.ca = ca};
    for (size_t i = 0; i < leaf_total(a); i++)
        if (terms_at(a, i, &device_ca_factor) != NULL)
            mark(a, i, device_ca_holds(terms_at(a, i, &device_ca_factor), ca), &c);
    add_choice(a, &c);
}

static void add_cas(struct solver_space *a)
{
    begin_dimension(a, DIMENSION_CA);
    add_ca(a, NULL);
    for (size_t i = 0; i < leaf_total(a); i++) {
        const struct device_ca_terms *t = terms_at(a, i, &device_ca_factor);
        if (t == NULL)
            continue;
        for (size_t j = 0; j < t->count; j++)
            add_ca(a, t->hashes[j]);
    }
}

/* ---- SPIFFE id: none, and each listed pattern */

static void add_spiffe_id(struct solver_space *a, const char *id)
{
    struct choice c = {.spiffe_id = id};
    for (size_t i = 0; i < leaf_total(a); i++)
        if (device_name_is_spiffe(leaf_at(a, i)))
            mark(a, i, device_name_holds_spiffe(leaf_at(a, i)->terms, id), &c);
    add_choice(a, &c);
}

static void add_spiffe_ids(struct solver_space *a)
{
    begin_dimension(a, DIMENSION_SPIFFE);
    add_spiffe_id(a, NULL);
    for (size_t i = 0; i < leaf_total(a); i++) {
        const struct device_name_terms *t = terms_at(a, i, &device_name_factor);
        if (t == NULL)
            continue;
        for (size_t j = 0; j < t->spiffe_count; j++)
            add_spiffe_id(a, t->spiffe_patterns[j]);
    }
}

/* ---- device: its id, and who approves for it */

static bool counts(const struct approvals_terms *t, const struct approver *signer, const char *id)
{
    const struct approver *who = t != NULL ? approver_by_key(t->set, signer->key.public) : NULL;
    return who != NULL && !approver_is_requester(t->set, who, id);
}

static size_t choose_approvers(const struct solver_space *a, const char *id, const struct approver **ret)
{
    const struct approvals_terms *t = approvals_in(a->tree[0]), *other = approvals_in(a->tree[1]);
    size_t count = 0;

    /* The first round takes people who do not count in the second tree, and the second round takes the rest. */
    for (int round = 0; t != NULL && round < 2; round++)
        for (size_t i = 0; i < t->set->count && count < t->count; i++)
            if (counts(t, &t->set->people[i], id) && counts(other, &t->set->people[i], id) == round)
                ret[count++] = &t->set->people[i];
    return count;
}

void solver_space_approvers(const struct solver_space *a, const char *id, struct hypothetical *to)
{
    to->approver_count = choose_approvers(a, id, to->approvers);
}

static bool is_approved(const struct solver_space *a, const struct approvals_terms *t, const char *id)
{
    const struct approver *some[APPROVALS_COUNT_MAX];
    size_t signed_count = a->is_excluded ? choose_approvers(a, id, some) : t->set->count, count = 0;
    for (size_t i = 0; i < signed_count; i++)
        count += counts(t, a->is_excluded ? some[i] : &t->set->people[i], id);
    return count >= t->count;
}

static void add_device(struct solver_space *a, const char *id)
{
    bool is_enrolled = id[0] != '\0';
    for (int approves = 0; approves < 2; approves++) {
        struct choice c = {.is_approved = approves};
        WORDS_COPY(c.id, id);
        for (size_t i = 0; i < leaf_total(a); i++) {
            const struct factor *f = leaf_at(a, i);
            if (f->type == &device_factor)
                mark(a, i, is_enrolled, &c);
            else if (f->type == &device_name_factor && !device_name_is_spiffe(f))
                mark(a, i, is_enrolled && device_name_holds(f->terms, id), &c);
            else if (f->type == &approvals_factor)
                mark(a, i, approves && is_approved(a, f->terms, id), &c);
            else if (!is_enrolled && factors_strength(f).needs == NEEDS_ENROLMENT)
                mark(a, i, false, &c);
        }
        add_choice(a, &c);
    }
}

struct affixes {
    const char *at[AFFIXES_MAX];
    size_t count;
};

static void add_affix(struct solver_space *a, struct affixes *to, const char *text)
{
    if (word_list_has(to->at, to->count, text))
        return;
    if (to->count < AFFIXES_MAX)
        to->at[to->count++] = text;
    else
        a->is_truncated = true;
}

/* For patterns, only an id's longest listed prefix, its longest listed suffix and their overlap matter. */
static void add_joined_ids(struct solver_space *a, const char *head, const char *tail)
{
    size_t head_len = strlen(head), tail_len = strlen(tail);
    name_text id;
    int starred_len = snprintf(id, sizeof(id), "%s*%s", head, tail);
    if (starred_len <= NAME_MAX_LEN)
        add_device(a, id);

    for (size_t shared = 0; shared <= min_size(head_len, tail_len); shared++) {
        if (memcmp(head + head_len - shared, tail, shared) != 0)
            continue;
        int len = snprintf(id, sizeof(id), "%s%s", head, tail + shared);
        if (len <= NAME_MAX_LEN && name_ok(bytes_str(id)))
            add_device(a, id);
    }
}

static void add_patterns(struct solver_space *a, const struct device_name_terms *t, struct affixes *heads,
                         struct affixes *tails)
{
    for (size_t j = 0; j < t->count; j++) {
        if (t->patterns[j].has_star)
            add_affix(a, heads, t->patterns[j].head);
        else
            add_device(a, t->patterns[j].head);
        add_affix(a, tails, t->patterns[j].tail);
    }
}

static void add_devices(struct solver_space *a)
{
    begin_dimension(a, DIMENSION_DEVICE);
    add_device(a, "*");
    add_device(a, "");

    struct affixes heads = {{""}, 1}, tails = {{""}, 1};
    for (size_t i = 0; i < leaf_total(a); i++) {
        const struct device_name_terms *t = terms_at(a, i, &device_name_factor);
        const struct approvals_terms *asked = terms_at(a, i, &approvals_factor);
        if (t != NULL)
            add_patterns(a, t, &heads, &tails);

        if (asked == NULL)
            continue;
        for (size_t j = 0; j < asked->set->count; j++)
            for (size_t k = 0; k < asked->set->people[j].device_count; k++)
                add_device(a, asked->set->people[j].devices[k]);
    }

    for (size_t i = 0; i < heads.count * tails.count; i++)
        add_joined_ids(a, heads.at[i / tails.count], tails.at[i % tails.count]);
}

/* ---- vouchers, with an excluded tree: any subset of the first tree's signers may have signed */

void solver_space_vouchers(const struct solver_space *a, uint32_t signers, struct vouchers *ret)
{
    *ret = (struct vouchers){.count = 0};
    for (size_t i = 0; i < a->signer_count; i++)
        if ((signers >> i & 1) != 0)
            vouchers_add(ret, a->signers[i]);
}

/* Two signers are interchangeable if every leaf lists both or neither. */
static bool are_interchangeable(const struct solver_space *a, size_t one, size_t other)
{
    struct vouchers both;
    solver_space_vouchers(a, (uint32_t)(BIT(one) | BIT(other)), &both);

    for (size_t i = 0; i < leaf_total(a); i++) {
        const struct vouched_terms *t = terms_at(a, i, &vouched_factor);
        size_t listed = 0;
        for (size_t j = 0; t != NULL && j < t->signer_count; j++)
            listed += vouchers_have(&both, &t->signers[j]);
        if (listed == 1)
            return false;
    }
    return true;
}

/* Enumerates the subsets of the signers from `next` on. Interchangeable signers are only chosen in order. */
static void add_signer_sets(struct solver_space *a, size_t next, uint32_t signers, size_t *tried)
{
    if (next == a->signer_count) {
        struct choice c = {.signers = signers};
        struct vouchers some;
        solver_space_vouchers(a, signers, &some);
        for (size_t i = 0; i < leaf_total(a); i++)
            if (terms_at(a, i, &vouched_factor) != NULL)
                mark(a, i, vouched_holds(terms_at(a, i, &vouched_factor), &some), &c);
        add_choice(a, &c);
        (*tried)++;
        a->is_truncated |= *tried > SIGNER_SETS_MAX;
        return;
    }

    add_signer_sets(a, next + 1, signers, tried);
    for (size_t i = 0; i < next; i++)
        if ((signers >> i & 1) == 0 && are_interchangeable(a, i, next))
            return;
    if (!a->is_truncated)
        add_signer_sets(a, next + 1, signers | (uint32_t)BIT(next), tried);
}

static void add_vouchers(struct solver_space *a)
{
    struct vouchers seen = {.count = 0};
    for (size_t i = 0;; i++) {
        const struct note_key *signer = vouched_signer(a->tree[0], i);
        if (signer == NULL)
            break;
        if (vouchers_have(&seen, signer))
            continue;
        if (a->signer_count == VOUCHERS_MAX) {
            a->is_truncated = true;
            return;
        }
        vouchers_add(&seen, signer);
        a->signers[a->signer_count++] = signer;
    }

    begin_dimension(a, DIMENSION_VOUCHERS);
    add_signer_sets(a, 0, 0, &(size_t){0});
}

/* ---- evidence from one machine: each measurement has a single value */

static const struct value_list *pinned(const struct solver_space *a, size_t i, const struct evidence_format *f,
                                       const struct pin *like)
{
    struct pin pins[PINS_MAX];
    size_t count = evidence_of(leaf_at(a, i)) == f ? reference_pins(leaf_at(a, i)->terms, pins) : 0;
    for (size_t j = 0; j < count; j++)
        if (pins[j].rule == like->rule && pins[j].values->index == like->values->index)
            return pins[j].values;
    return NULL;
}

static bool has_value(const struct value_list *l, struct bytes value)
{
    for (size_t i = 0; i < l->count; i++)
        if (bytes_compare(l->decoded[i], value) == 0)
            return true;
    return false;
}

static void add_pin(struct solver_space *a, size_t first, const struct pin *pin)
{
    const struct value_list *lists[2 * FACTOR_LEAVES_MAX] = {NULL};
    size_t total = leaf_total(a), users = 0;
    for (size_t i = 0; i < total; i++) {
        lists[i] = pinned(a, i, evidence_of(leaf_at(a, first)), pin);
        users += lists[i] != NULL;
        if (lists[i] != NULL && i < first) /* already added for that leaf */
            return;
    }
    if (users < 2)
        return;

    begin_dimension(a, DIMENSION_OTHER);
    for (size_t i = first; i < total; i++) {
        if (lists[i] == NULL)
            continue;
        for (size_t v = 0; v < lists[i]->count; v++) {
            struct choice c = {.holds = 0};
            for (size_t j = first; j < total; j++)
                mark(a, j, lists[j] == NULL || has_value(lists[j], lists[i]->decoded[v]), &c);
            add_choice(a, &c);
        }
    }
}

static void add_pins(struct solver_space *a)
{
    for (size_t i = 0; i < leaf_total(a); i++) {
        struct pin pins[PINS_MAX];
        size_t count = evidence_of(leaf_at(a, i)) != NULL ? reference_pins(leaf_at(a, i)->terms, pins) : 0;
        for (size_t j = 0; j < count; j++)
            add_pin(a, i, &pins[j]);
    }
}

/* ---- with an excluded tree: each piece of evidence may be presented or withheld, and the secret may be anybody's */

static bool implies(const struct factor *leaf, const struct factor *other)
{
    if (evidence_of(leaf) != NULL)
        return evidence_of(other) != NULL && reference_implies(leaf->terms, other->terms);

    const struct own_secrets_terms *a = own_secrets_of(leaf), *b = own_secrets_of(other);
    if (b == NULL || !str_equal(a->prefix, b->prefix) || !str_equal(a->subject, b->subject))
        return false;
    return a->token == NULL || (reference_implies(a->token, b->token) && token_rules_share_subject(a->token, b->token));
}

static void add_pieces(struct solver_space *a)
{
    for (size_t i = 0; i < a->leaf_count[0]; i++) {
        struct choice shown = {.holds = 0};
        if (evidence_of(a->leaf[0][i]) == NULL && own_secrets_of(a->leaf[0][i]) == NULL)
            continue;
        for (size_t j = 0; j < a->leaf_count[1]; j++)
            if (implies(a->leaf[0][i], a->leaf[1][j]))
                shown.holds |= BIT(j);

        begin_dimension(a, DIMENSION_OTHER);
        add_choice(a, &(struct choice){.fails = {BIT(i)}});
        add_choice(a, &shown);
    }
}

/* A factor type that this file does not know stays unmarked, which means that it may or may not be met. */
static void add_constants(struct solver_space *a)
{
    struct choice c = {.holds = 0};
    for (size_t i = 0; i < leaf_total(a); i++) {
        const struct factor *f = leaf_at(a, i);
        if (quota_of(f) != NULL)
            mark(a, i, true, &c);
        else if (f->type == &evidence_factor &&
                 (evidence_of(f) == NULL || reference_devices(f->terms) > EVIDENCE_SET_MAX))
            mark(a, i, false, &c);
    }

    begin_dimension(a, DIMENSION_OTHER);
    add_choice(a, &c);
}

void solver_space_build(struct solver_space *a)
{
    for (size_t side = 0; side < 2 && a->tree[side] != NULL; side++)
        a->leaf_count[side] = factors_leaves(a->tree[side], a->leaf[side]);

    add_constants(a);
    add_devices(a);
    add_cas(a);
    add_spiffe_ids(a);
    add_addresses(a);
    add_times(a);
    if (a->is_excluded) {
        add_vouchers(a);
        add_pieces(a);
    } else {
        add_pins(a);
    }
}
