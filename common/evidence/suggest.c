/* suggest: uses a format's rules to turn claims into policy values. */
#include "common/evidence/suggest.h"
#include "common/base/value_text.h"
#include "common/evidence/kit/jose.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* Returns a new reference to what a policy would give for this claim. */
static json_t *value_of(const struct claim_rule *rule, json_t *claim)
{
    if (rule->kind == RULE_EACH) {
        json_t *keys = json_array();
        for (void *at = json_object_iter(claim); at != NULL; at = json_object_iter_next(claim, at))
            (void)json_array_append_new(keys, json_string(json_object_iter_key(at)));
        return keys;
    }

    if (rule->kind == RULE_REGISTERS && rule->words != NULL) {
        json_t *chosen = json_object();
        for (size_t i = 0; rule->words[i] != NULL; i++)
            (void)json_object_set(chosen, rule->words[i], json_object_get(claim, rule->words[i]));
        return chosen;
    }

    return json_incref(claim);
}

json_t *suggest_of_claims(const struct evidence_format *f, const struct claims *c)
{
    json_t *values = json_object();
    for (const struct claim_rule *rule = f->rules; rule->key != NULL; rule++) {
        json_t *claim = (rule->flags & RULE_SUGGESTED) != 0 ? claims_at(c, rule->claim) : NULL;
        if (claim != NULL)
            (void)json_object_set_new(values, rule->key, value_of(rule, claim));
    }
    return values;
}

static void add_value(struct verification *q, json_t *to, const char *key, const struct claim_rule *rule,
                      const char *text)
{
    if (text == NULL)
        return;

    uint8_t data[HASH512_LEN];
    size_t len;
    struct bytes value = jose_hex(q, text + (strncmp(text, "0x", 2) == 0 ? 2 : 0));
    if (value.len == 0 && base64_decode(bytes_str(text), data, sizeof(data), &len) == 0)
        value = BYTES(data, len);

    bool has_hash_len = value.len >= HASH_LEN && value.len <= HASH512_LEN;
    if (rule->len != 0 ? value.len == rule->len : has_hash_len)
        field_hex(q, to, key, value);
}

/* Finds the key only if it occurs once, because a file with the measurements of two images is ambiguous. */
static void search(json_t *object, const char *key, const char **found, unsigned *count)
{
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        json_t *value = json_object_iter_value(at);
        if (strcasecmp(json_object_iter_key(at), key) == 0 && json_is_string(value)) {
            *found = *count == 0 ? json_string_value(value) : NULL;
            (*count)++;
        }
        search(value, key, found, count);
    }
}

static const char *find(json_t *object, const char *key)
{
    const char *found = NULL;
    search(object, key, &found, &(unsigned){0});
    return found;
}

static void add_from_json(struct verification *q, const struct claim_rule *rule, json_t *json)
{
    json_t *to = q->claims.fields;
    if (rule->kind == RULE_HEX)
        add_value(q, to, rule->key, rule, find(json, rule->key));
    if (rule->kind != RULE_REGISTERS)
        return;

    json_t *registers = field_set(q, to, rule->key, json_object());
    for (unsigned i = 0; i <= rule->number; i++) {
        char name[64];
        (void)snprintf(name, sizeof(name), "%s%u", rule->text, i);
        add_value(q, registers, name + strlen(rule->text), rule, find(json, name));
    }

    if (json_object_size(registers) == 0)
        (void)json_object_del(to, rule->key);
}

json_t *suggest_of_text(const struct evidence_format *f, struct bytes text)
{
    struct verification q = {.piece = NULL};
    verification_begin(&q);

    while (text.len > 0 && isspace(text.p[text.len - 1]))
        text.len--;
    while (text.len > 0 && isspace(text.p[0]))
        text = field_at(text, 1, text.len - 1);

    json_t *json = jose_parse(&q, text);
    if (json != NULL)
        for (const struct claim_rule *rule = f->rules; rule->key != NULL; rule++)
            add_from_json(&q, rule, json);

    /* Anything but JSON is taken as the value of the format's first key. */
    char word[256];
    WORDS_COPY_BYTES(word, text);
    if (json == NULL && f->rules->kind == RULE_HEX)
        add_value(&q, q.claims.fields, f->rules->key, f->rules, word);

    if (verification_end(&q, 0) != 0)
        claims_done(&q.claims);
    return q.claims.fields;
}

/* JSON is valid YAML. */
static void write_value(const json_t *value, struct buf *out)
{
    char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
    out->failed |= text == NULL;
    if (text != NULL)
        buf_printf(out, json_is_string(value) ? "[%s]" : "%s", text);
    free(text);
}

static void write_registers(const struct claim_rule *rule, const json_t *values, struct buf *out)
{
    for (unsigned i = 0; i <= rule->number; i++) {
        const json_t *value = json_object_get(values, number_text(i).text);
        if (value == NULL)
            continue;

        buf_printf(out, "\n    - {index: %u, values: ", i);
        write_value(value, out);
        buf_str(out, "}");
    }
}

void suggest_write(const struct evidence_format *f, const json_t *values, struct buf *out)
{
    buf_printf(out, "evidence:\n  format: %s\n", f->name);
    for (const struct claim_rule *rule = f->rules; rule->key != NULL; rule++) {
        const json_t *value = json_object_get(values, rule->key);
        if (value == NULL && (rule->flags & RULE_REQUIRED) != 0)
            buf_printf(out, "  # %s: also required\n", rule->key);
        if (value == NULL)
            continue;

        buf_printf(out, "  %s:%s", rule->key, rule->kind == RULE_REGISTERS ? "" : " ");
        if (rule->kind == RULE_REGISTERS)
            write_registers(rule, value, out);
        else
            write_value(value, out);
        buf_str(out, "\n");
    }
}
