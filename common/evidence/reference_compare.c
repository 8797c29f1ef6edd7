/* reference_compare: interprets the rules as match.c does, with a second reference in place of the claims. */
#include "common/evidence/reference_compare.h"
#include "common/base/value_text.h"
#include "common/base/word_list.h"
#include "common/evidence/issuer_signers.h"
#include "common/evidence/token_rules.h"
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

static bool lists(const struct value_list *l, const char *text)
{
    if (l == NULL)
        return false;

    return word_list_has(l->texts, l->count, text);
}

/* Returns the list with this index, or NULL. A rule with a single list has it at index 0. */
static const struct value_list *list_at(const struct rule_value *t, unsigned index)
{
    for (size_t i = 0; i < t->count; i++)
        if (t->lists[i].index == index)
            return &t->lists[i];
    return NULL;
}

static bool is_active(const struct claim_rule *rule, const struct rule_value *t)
{
    return t->is_given || (rule->flags & (RULE_DEFAULT | RULE_ALWAYS)) != 0;
}

static uint64_t bound_of(const struct claim_rule *rule, const struct rule_value *t)
{
    return t->is_given ? t->number : rule->number;
}

/* ---- comparing two references */

/* `usual` is NULL, or a value that always counts as listed. */
static bool is_within(const struct value_list *some, const struct value_list *all, const char *usual)
{
    if (some == NULL)
        return true;

    for (size_t i = 0; i < some->count; i++)
        if (!lists(all, some->texts[i]) && (usual == NULL || !str_equal(usual, some->texts[i])))
            return false;
    return true;
}

static bool registers_imply(const struct rule_value *a, const struct rule_value *b)
{
    for (size_t i = 0; i < b->count; i++) {
        const struct value_list *own = list_at(a, b->lists[i].index);
        if (own == NULL || !is_within(own, &b->lists[i], NULL))
            return false;
    }
    return true;
}

static bool term_implies(const struct claim_rule *rule, const struct rule_value *a, const struct rule_value *b)
{
    if ((rule->flags & RULE_GRACE) != 0)
        return !a->is_given || (b->is_given && a->number <= b->number);
    if (rule->kind == RULE_COUNT || rule->kind == RULE_TOKEN || !is_active(rule, b))
        return true;
    if (!is_active(rule, a))
        return false;

    uint64_t x = bound_of(rule, a), y = bound_of(rule, b);
    switch (rule->kind) {
    case RULE_REGISTERS:
        return registers_imply(a, b);
    case RULE_EACH:
        return is_within(list_at(b, 0), list_at(a, 0), NULL);
    case RULE_LEAST:
        return x >= y;
    case RULE_MOST:
        return x <= y;
    case RULE_EQUAL:
        return x == y;
    case RULE_BITS:
        return (x & y) == y;
    default:
        return is_within(list_at(a, 0), list_at(b, 0), rule->text);
    }
}

bool reference_implies(const struct reference *a, const struct reference *b)
{
    if (build_terms_exceed(a->builds, b->builds) != NULL)
        return false;
    if (a->known != b->known || reference_needs_enrolment(a) != reference_needs_enrolment(b))
        return false;
    if (reference_devices(a) < reference_devices(b))
        return false;
    if (!is_within(list_at(&a->allow, 0), list_at(&b->allow, 0), NULL))
        return false;

    for (size_t i = 0; a->known->rules[i].key != NULL; i++)
        if (!term_implies(&a->known->rules[i], &a->terms[i], &b->terms[i]))
            return false;

    if (b->issuer != NULL && (a->issuer == NULL || !issuer_signers_imply(a->issuer, b->issuer)))
        return false;
    return a->token == NULL || token_rules_imply(a->token, b->token);
}

/* Returns no pins for accessories, because a machine may have several. Returns none if the policy lists its own keys
 * either, because those may attest several parts of one machine. */
size_t reference_pins(const struct reference *want, struct pin ret[PINS_MAX])
{
    if (want->known == NULL || want->known->subject == OF_ACCESSORY)
        return 0;

    struct anchors own = {.key_count = 0};
    if (reference_anchors(want, &own) != 0 || own.key_count + own.root_count > 0)
        return 0;

    size_t count = 0;
    for (size_t i = 0; want->known->rules[i].key != NULL; i++) {
        const struct claim_rule *rule = &want->known->rules[i];
        if (rule->kind != RULE_REGISTERS && (rule->kind != RULE_HEX || rule->len == 0))
            continue;
        for (size_t j = 0; j < want->terms[i].count && count < PINS_MAX; j++)
            ret[count++] = (struct pin){i, &want->terms[i].lists[j]};
    }
    return count;
}

/* ---- an example */

struct example {
    const struct reference *want, *const *others;
    size_t other_count;
};

/* Prefers a value that none of the other references lists. */
static json_t *pick(const struct example *e, size_t rule, const struct value_list *l)
{
    for (size_t v = 0; v < l->count; v++) {
        bool is_taken = false;
        for (size_t i = 0; i < e->other_count; i++)
            is_taken |= e->others[i]->known == e->want->known &&
                        lists(list_at(&e->others[i]->terms[rule], l->index), l->texts[v]);
        if (!is_taken)
            return json_string(l->texts[v]);
    }
    return json_string(l->texts[0]);
}

/* Takes ownership of object and value. Returns NULL if memory runs out. */
static json_t *with_member(json_t *object, const char *key, json_t *value)
{
    if (json_object_set_new(object, key, value) == 0)
        return object;
    json_decref(object);
    return NULL;
}

static json_t *value_of(const struct example *e, size_t i)
{
    const struct claim_rule *rule = &e->want->known->rules[i];
    const struct rule_value *t = &e->want->terms[i];
    if (rule->kind == RULE_BITS)
        return json_sprintf("0x%" PRIx64, bound_of(rule, t));
    if (rule->kind >= RULE_LEAST)
        return json_integer((json_int_t)bound_of(rule, t));
    if (!t->is_given)
        return rule->text != NULL ? json_string(rule->text) : json_array();
    if (rule->kind != RULE_REGISTERS && rule->kind != RULE_EACH)
        return pick(e, i, t->lists);

    json_t *object = json_object();
    if (rule->kind == RULE_EACH) {
        for (size_t j = 0; j < t->lists->count; j++)
            object = with_member(object, t->lists->texts[j], json_true());
        return object;
    }

    for (size_t j = 0; j < t->count; j++) {
        object = with_member(object, number_text(t->lists[j].index).text, pick(e, i, &t->lists[j]));
    }
    return object;
}

/* Takes ownership of the value. */
static int set_claim(json_t *at, const char *path, json_t *value)
{
    for (size_t len = strcspn(path, "."); path[len] == '.'; len = strcspn(path, ".")) {
        if (json_object_getn(at, path, len) == NULL)
            (void)json_object_setn_new(at, path, len, json_object());
        at = json_object_getn(at, path, len);
        path += len + 1;
    }
    return json_object_set_new(at, path, value) == 0 ? 0 : ERR_NOMEM;
}

int reference_example(const struct reference *want, const struct reference *const *others, size_t other_count,
                      struct claims *ret)
{
    const struct example e = {want, others, other_count};
    const struct evidence_format *f = want->known;
    *ret = (struct claims){.fields = json_object(), .is_read = true};

    if (f->allowable != NULL)
        for (size_t i = 0; f->allowable[i] != NULL; i++)
            if (reference_allows(want, f->allowable[i]) && ret->caveat_count < CAVEATS_MAX)
                ret->caveats[ret->caveat_count++] = f->allowable[i];

    for (size_t i = 0; f->rules[i].key != NULL; i++) {
        const struct claim_rule *rule = &f->rules[i];
        const bool is_met_by_absence = rule->kind == RULE_EACH && (rule->flags & RULE_IF_PRESENT) != 0;
        if (rule->kind == RULE_COUNT || rule->kind == RULE_TOKEN)
            continue;
        if (is_active(rule, &want->terms[i]) || is_met_by_absence)
            TRY(set_claim(ret->fields, rule->claim, value_of(&e, i)));
    }

    if (claims_at(ret, TCB_GRACE_CLAIMS) != NULL) /* the example makes use of the grace period */
        TRY(set_claim(ret->fields, "advisories", json_string("a new advisory")));

    if (want->issuer != NULL)
        TRY(issuer_signers_example(want->issuer, others, other_count, ret));
    if (want->token != NULL)
        TRY(token_rules_example(want, others, other_count, ret));
    return 0;
}
