/* measurement_pin: extracts measurements from claims, using each format's table of claims. */
#include "common/admission/measurement_pin.h"
#include "common/base/word_list.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LIST_MAX 255 /* the most fields that th_add accepts */
#define BANK_REGISTERS 32u

static bool is_measurement(const struct claim_rule *rule)
{
    return (rule->flags & RULE_SUGGESTED) != 0 && rule->check == CHECK_NONE &&
           (rule->kind == RULE_HEX || rule->kind == RULE_REGISTERS);
}

bool measurement_pin_supports(const struct evidence_format *f)
{
    if (f->subject == OF_ACCESSORY)
        return false;

    for (const struct claim_rule *rule = f->rules; rule->key != NULL; rule++)
        if (is_measurement(rule) && (rule->flags & RULE_IDENTIFIES) != 0)
            return true;
    return false;
}

bool measurement_pin_is_enforceable(const struct factor *tree)
{
    if (tree->kind == FACTOR_LEAF)
        return evidence_of(tree) != NULL && measurement_pin_supports(evidence_of(tree));

    size_t without = 0;
    for (size_t i = 0; i < tree->child_count; i++)
        without += !measurement_pin_is_enforceable(&tree->children[i]);

    /* The children that need no measurement must be too few to meet the group. */
    return without < factors_need(tree);
}

/* A stage that could be passed without a measurement would give a pinned share to anybody. */
int measurement_pin_check_template(const struct envelope_sharing *sharing, const struct policy *p,
                                   const struct policy_template *t, struct err *err)
{
    for (size_t s = 0; s < sharing->stage_count && s < t->stage_count; s++) {
        const struct envelope_stage *e = &sharing->stages[s];
        if (e->pin.count > 0 && !measurement_pin_is_enforceable(&t->stages[s].factors))
            return err_set(err, ERR_POLICY,
                           "stage %s is pinned to a measurement, and policy %s lets it be passed without one", e->name,
                           p->name);
    }
    return 0;
}

/* Sets v->value to the claim's text, or to a hash if the claim is a list (such as firmware components). It is empty if
 * the claim is absent. */
static void value_of(const struct claims *c, struct pin_value *v)
{
    const json_t *claim = claims_at(c, v->claim);
    v->value[0] = '\0';
    if (json_is_string(claim) && json_string_length(claim) < sizeof(v->value))
        memcpy(v->value, json_string_value(claim), json_string_length(claim) + 1);

    if (json_array_size(claim) == 0 || json_array_size(claim) > LIST_MAX)
        return;

    uint8_t hash[HASH_LEN];
    struct th *t = th_begin("pin-list");
    for (size_t i = 0; i < json_array_size(claim); i++)
        th_add(t, bytes_str(json_string_value(json_array_get(claim, i))));
    th_finish(t, hash);
    hex_encode(BYTES_OF(hash), v->value);
}

/* ---- at a node */

static bool matches(const struct measurement_pin *pin, struct appraise_evidence *e)
{
    bool is_pinned = false;
    for (const struct pin_value *want = pin->values; want < pin->values + pin->count; want++) {
        struct pin_value actual = *want;
        if (!str_equal(want->format, e->format->name))
            continue;
        is_pinned = true;

        value_of(&e->claims, &actual);
        if (str_equal(actual.value, want->value))
            continue;
        (void)snprintf(e->why, sizeof(e->why), "the envelope is pinned to another measurement: %s = %.64s, not %.64s",
                       want->claim, actual.value[0] != '\0' ? actual.value : "absent", want->value);
        return false;
    }

    /* Evidence of a format that the pin does not cover is rejected too, or a workload could avoid the pin by using
     * it. */
    if (!is_pinned)
        (void)snprintf(e->why, sizeof(e->why), "the envelope is pinned to a measurement of another format");
    return is_pinned;
}

void measurement_pin_filter(const struct measurement_pin *pin, struct appraise_evidence *all, size_t count)
{
    if (pin->count == 0)
        return;

    for (size_t i = 0; i < count; i++)
        if (all[i].code == 0 && measurement_pin_supports(all[i].format) && !matches(pin, &all[i]))
            all[i].code = ERR_EVIDENCE;
}

/* ---- at the workload */

void measurement_pin_registers(const struct measurement_pin *pin, const char *format, struct registers *to)
{
    static const char *const banks[BANK_COUNT] = {"pcrs.sha256.", "pcrs.sha384.", "pcrs.sha512."};
    for (size_t i = 0; i < pin->count; i++) {
        if (!str_equal(pin->values[i].format, format))
            continue;
        for (size_t b = 0; b < BANK_COUNT; b++) {
            size_t len = strlen(banks[b]);
            if (strncmp(pin->values[i].claim, banks[b], len) != 0)
                continue;
            unsigned long index = strtoul(pin->values[i].claim + len, NULL, 10);
            to->bank[b] |= index < BANK_REGISTERS ? 1u << index : 0;
        }
    }
}

static bool is_suggested(const struct claim_rule *rule, const char *index)
{
    return rule->words == NULL || word_list_includes(rule->words, index);
}

static int add_rule(struct measurement_pin *pin, const char *format, const struct claim_rule *rule,
                    const struct claims *c)
{
    bool is_bank = rule->kind == RULE_REGISTERS;
    for (unsigned i = 0; i <= (is_bank ? rule->number : 0); i++) {
        struct pin_value v = {.format = ""};
        char index[16];
        (void)snprintf(index, sizeof(index), ".%u", i);
        WORDS_COPY(v.format, format);
        (void)snprintf(v.claim, sizeof(v.claim), "%s%s", rule->claim, is_bank ? index : "");

        value_of(c, &v);
        if (v.value[0] == '\0' || (is_bank && !is_suggested(rule, index + 1)))
            continue;

        if (pin->count == PIN_VALUES_MAX)
            return ERR_FULL;
        pin->values[pin->count++] = v;
    }
    return 0;
}

int measurement_pin_add(struct measurement_pin *pin, const struct evidence_format *f, const struct claims *c,
                        struct err *err)
{
    bool is_named = false, is_complete = true;
    for (const struct claim_rule *rule = f->rules; rule->key != NULL; rule++) {
        size_t before = pin->count;
        if (!is_measurement(rule))
            continue;
        if (add_rule(pin, f->name, rule, c) != 0)
            return err_set(err, ERR_FULL, "a measurement of more than %d values", PIN_VALUES_MAX);

        is_named |= pin->count > before && (rule->flags & RULE_IDENTIFIES) != 0;
        is_complete &= pin->count > before || (rule->flags & RULE_REQUIRED) == 0;
    }

    if (!is_named || !is_complete)
        return err_set(err, ERR_EVIDENCE, "this evidence of format %s contains no measurement", f->name);
    context_pin(pin->values, pin->count, pin->hash);
    return 0;
}
