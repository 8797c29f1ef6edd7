/* reference_read: builds one schema from the keys of all formats, and reads the values of one format with it. */
#include "common/evidence/issuer_signers.h"
#include "common/evidence/reference.h"
#include "common/evidence/token_rules.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>

#define VALUES_MAX 1024
#define REGISTERS_MAX 255
#define REGISTER_VALUES_MAX 16
#define HEX_MAX 64   /* bytes */
#define KEY_MAX 1024 /* bytes of DER */

struct raw_register {
    char *index;
    char **values;
    unsigned values_count;
};
static const cyaml_schema_field_t register_fields[] = {
    FIELD_TEXT("index", struct raw_register, index),
    FIELD_TEXTS("values", CYAML_FLAG_DEFAULT, struct raw_register, values, 1, REGISTER_VALUES_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t register_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_register, register_fields)};

#define OPTIONAL (CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL)
static const cyaml_schema_value_t as_number = {CYAML_VALUE_STRING(OPTIONAL, char, 1, SCALAR_MAX)};
static const cyaml_schema_value_t as_list = {CYAML_VALUE_SEQUENCE(OPTIONAL, char *, &text_schema, 1, VALUES_MAX)};
static const cyaml_schema_value_t as_registers = {
    CYAML_VALUE_SEQUENCE(OPTIONAL, struct raw_register, &register_value, 1, REGISTERS_MAX)};

/* Holds the three common keys, then one field for each entry of raw_reference.key that is in use, then the
 * terminator. */
cyaml_schema_field_t reference_fields[3 + REFERENCE_KEYS_MAX + 1] = {
    FIELD_TEXT("format", struct raw_reference, format),
    CYAML_FIELD_MAPPING_PTR("builds", OPTIONAL, struct raw_reference, signers.builds, build_terms_fields),
    CYAML_FIELD_SEQUENCE("pcr11_keys", OPTIONAL, struct raw_reference, signers.pcr11_keys, &text_schema, 1,
                         BUILD_PCR11_KEYS_MAX),
};
static cyaml_schema_field_t *const all_keys = reference_fields + 3;
static const struct claim_rule allow_rule = RULE("allow", TEXT, NULL, 0);

/* Returns the index of the key, or the index of the terminator. */
static size_t index_of(const char *key)
{
    size_t i = 0;
    while (all_keys[i].key != NULL && !str_equal(all_keys[i].key, key))
        i++;
    return i;
}

static const cyaml_schema_value_t *schema_of(const struct claim_rule *rule)
{
    if (rule->kind == RULE_TOKEN)
        return rule->schema;
    if (rule->kind == RULE_REGISTERS)
        return &as_registers;
    return rule->kind >= RULE_LEAST ? &as_number : &as_list;
}

static void add_key(const struct claim_rule *rule)
{
    const cyaml_schema_value_t *as = schema_of(rule);
    size_t i = index_of(rule->key);
    size_t at = offsetof(struct raw_reference, key) + i * sizeof(struct raw_key);
    assert(i < REFERENCE_KEYS_MAX);
    assert(all_keys[i].key == NULL || all_keys[i].value.data_size == as->data_size);

    all_keys[i] = (cyaml_schema_field_t){
        .key = rule->key,
        .value = *as,
        .data_offset = (uint32_t)(at + offsetof(struct raw_key, value)),
        .count_offset = (uint32_t)(at + offsetof(struct raw_key, count)),
        .count_size = as->type == CYAML_SEQUENCE ? sizeof(unsigned) : 0,
    };
}

void reference_fields_init(void)
{
    for (size_t i = 0; evidence_formats[i] != NULL; i++)
        for (const struct claim_rule *rule = evidence_formats[i]->rules; rule->key != NULL; rule++)
            add_key(rule);
    add_key(&allow_rule);
}

/* ---- values */

static int copy_text(struct reader *r, const char *text, const char **ret)
{
    char *copy;
    TRY(read_array(r, strlen(text) + 1, 1, &copy));
    *ret = memcpy(copy, text, strlen(text));
    return 0;
}

static int check_word(struct reader *r, const char *path, const char *text, const char *const *words)
{
    char all[200] = "";
    for (size_t i = 0; words[i] != NULL; i++) {
        if (str_equal(words[i], text))
            return 0;
        (void)snprintf(all + strlen(all), sizeof(all) - strlen(all), "%s%s", i > 0 ? ", " : "", words[i]);
    }
    return read_fail(r, ERR_FORMAT, path, "must be one of %s", all);
}

static int read_value(struct reader *r, const char *path, const struct claim_rule *rule, const char *text,
                      struct bytes *ret)
{
    if (rule->kind == RULE_TEXT || rule->kind == RULE_EACH)
        return rule->words != NULL ? check_word(r, path, text, rule->words) : 0;
    if (rule->kind == RULE_KEYS)
        return read_base64(r, path, text, KEY_MAX, ret);

    size_t len = rule->len != 0 ? rule->len : (strlen(text) + 1) / 2;
    if (len > HEX_MAX)
        return read_fail(r, ERR_FORMAT, path, "must be at most %d bytes in hex", HEX_MAX);

    uint8_t *data;
    TRY(read_array(r, len, 1, &data));
    *ret = BYTES(data, len);
    return read_hex(r, path, text, data, len);
}

static int read_list(struct reader *r, const char *path, const struct claim_rule *rule, char **texts, size_t count,
                     struct value_list *ret)
{
    TRY(read_array(r, count, sizeof(*ret->texts), &ret->texts));
    TRY(read_array(r, count, sizeof(*ret->decoded), &ret->decoded));

    for (size_t i = 0; i < count; i++) {
        char entry[160];
        (void)snprintf(entry, sizeof(entry), "%s[%zu]", path, i);
        TRY(read_value(r, entry, rule, texts[i], &ret->decoded[i]));
        TRY(copy_text(r, texts[i], &ret->texts[i]));
    }
    ret->count = count;
    return 0;
}

static int read_registers(struct reader *r, const char *path, const struct claim_rule *rule,
                          const struct raw_register *raw, struct rule_value *t)
{
    for (size_t i = 0; i < t->count; i++) {
        char key[128];
        (void)snprintf(key, sizeof(key), "%s[%zu].index", path, i);
        TRY(read_unsigned(r, key, raw[i].index, 0, (unsigned)rule->number, &t->lists[i].index));

        (void)snprintf(key, sizeof(key), "%s[%zu].values", path, i);
        TRY(read_list(r, key, rule, raw[i].values, raw[i].values_count, &t->lists[i]));
        if (i > 0 && t->lists[i].index <= t->lists[i - 1].index)
            return read_fail(r, ERR_FORMAT, path, "indexes must be unique and in ascending order");
    }
    return 0;
}

/* ---- keys */

static int read_rule_value(struct reader *r, const struct raw_reference *raw, const struct claim_rule *rule,
                           const struct build_terms *builds, struct rule_value *t)
{
    const struct raw_key *given = &raw->key[index_of(rule->key)];
    char path[64];
    (void)snprintf(path, sizeof(path), "evidence.%s", rule->key);

    t->is_given = given->value != NULL;
    if (!t->is_given && (rule->flags & RULE_REQUIRED) != 0 && !build_terms_cover(builds, rule))
        return read_fail(r, ERR_FORMAT, path, "missing; add this key");
    if (!t->is_given)
        return 0;
    if (rule->with != NULL && raw->key[index_of(rule->with)].value == NULL)
        return read_fail(r, ERR_FORMAT, path, "also requires the key %s", rule->with);

    if (rule->kind == RULE_TOKEN)
        return 0;
    if (rule->kind >= RULE_LEAST)
        return read_u64(r, path, given->value, rule->kind == RULE_COUNT, INT64_MAX, &t->number);

    t->count = rule->kind == RULE_REGISTERS ? given->count : 1;
    TRY(read_array(r, t->count, sizeof(*t->lists), &t->lists));
    if (rule->kind == RULE_REGISTERS)
        return read_registers(r, path, rule, given->value, t);
    return read_list(r, path, rule, given->value, given->count, t->lists);
}

/* A key of another format is an error. If it were ignored, the policy would require less than its signer believes. */
static int refuse_foreign_keys(struct reader *r, const struct raw_reference *raw, const struct evidence_format *f,
                               unsigned flags)
{
    if (flags != 0 && (raw->signers.builds != NULL || raw->signers.pcr11_keys != NULL))
        return read_fail(r, ERR_FORMAT, "evidence.format", "there is no format %s", raw->format);

    for (size_t i = 0; all_keys[i].key != NULL; i++) {
        const char *key = all_keys[i].key;
        if (raw->key[i].value == NULL)
            continue;

        bool is_own = f->allowable != NULL && str_equal(key, allow_rule.key);
        for (const struct claim_rule *rule = f->rules; rule->key != NULL; rule++)
            is_own |= str_equal(rule->key, key) && (rule->flags & flags) == flags;
        if (is_own)
            continue;

        char path[64];
        (void)snprintf(path, sizeof(path), "evidence.%s", key);
        return read_fail(r, ERR_FORMAT, path, "format %s has no such key%s", raw->format,
                         flags != 0 ? ": it is unknown here" : "");
    }
    return 0;
}

/* Without a key that identifies the workload, any genuine evidence of the format would meet the factor. */
static int require_identifying_key(struct reader *r, const struct evidence_format *f, const struct reference *want)
{
    char path[64] = "", others[128] = "";
    for (size_t i = 0; f->rules[i].key != NULL; i++) {
        if ((f->rules[i].flags & RULE_IDENTIFIES) == 0)
            continue;
        if (want->terms[i].is_given || build_terms_cover(want->builds, &f->rules[i]))
            return 0;

        if (path[0] == '\0')
            (void)snprintf(path, sizeof(path), "evidence.%s", f->rules[i].key);
        else
            (void)snprintf(others + strlen(others), sizeof(others) - strlen(others), " or %s", f->rules[i].key);
    }

    return read_fail(r, ERR_FORMAT, path, "missing; add this key%s", others);
}

static int require_one_anchor(struct reader *r, const struct evidence_format *f, const struct rule_value *terms)
{
    char keys[128] = "";
    size_t count = 0;
    for (size_t i = 0; f->rules[i].key != NULL; i++) {
        if ((f->rules[i].flags & RULE_ANCHOR) == 0)
            continue;
        count += terms[i].is_given;
        (void)snprintf(keys + strlen(keys), sizeof(keys) - strlen(keys), "%s%s", keys[0] != '\0' ? ", " : "",
                       f->rules[i].key);
    }

    if (keys[0] == '\0' || count == 1)
        return 0;
    return read_fail(r, ERR_FORMAT, "evidence", "format %s needs exactly one of the keys %s", f->name, keys);
}

static struct raw_token_list token_list(const struct raw_reference *raw, const char *key)
{
    const struct raw_key *given = &raw->key[index_of(key)];
    return (struct raw_token_list){given->value, given->count};
}

static int read_allow(struct reader *r, const struct raw_reference *raw, const struct evidence_format *f,
                      struct rule_value *ret)
{
    const char *caveats[2 * CAVEATS_MAX] = {NULL};
    if (f->allowable != NULL)
        for (size_t i = 0; f->allowable[i] != NULL; i++)
            caveats[i] = f->allowable[i]->name;

    struct claim_rule allow = allow_rule;
    allow.words = caveats;
    return read_rule_value(r, raw, &allow, NULL, ret);
}

/* Accepts only keys whose rules have all of `flags`. */
static int read_as(struct reader *r, const struct raw_reference *raw, const struct evidence_format *f, unsigned flags,
                   struct reference *ret)
{
    TRY(refuse_foreign_keys(r, raw, f, flags));
    TRY(build_terms_read(r, &raw->signers, f, &ret->builds));

    size_t count = 0;
    while (f->rules[count].key != NULL)
        count++;
    TRY(read_array(r, count, sizeof(*ret->terms), &ret->terms));
    for (size_t i = 0; i < count; i++)
        TRY(read_rule_value(r, raw, &f->rules[i], ret->builds, &ret->terms[i]));

    TRY(build_terms_check(r, f, ret));
    TRY(require_identifying_key(r, f, ret));
    TRY(require_one_anchor(r, f, ret->terms));

    if (f->subject == OF_CALLER)
        TRY(token_rules_read(r, token_list(raw, "subject"), token_list(raw, "subject_claim"), token_list(raw, "claims"),
                             &ret->token));
    if (token_list(raw, "issuer_keys").value != NULL)
        TRY(issuer_signers_read(r, token_list(raw, "issuer_keys").value, &ret->issuer));
    return read_allow(r, raw, f, &ret->allow);
}

int reference_read(struct reader *r, const struct raw_reference *raw, struct reference *ret)
{
    struct reference unused = {.known = NULL};
    TRY(read_name(r, "evidence.format", raw->format, ret->format));
    const struct evidence_format *f = evidence_find(bytes_str(ret->format));
    if (f == NULL)
        return read_as(r, raw, evidence_formats[0], RULE_ANY_FORMAT, &unused);

    struct err why = {.code = 0};
    struct reader quiet = *r;
    quiet.err = &why;
    int rc = read_as(&quiet, raw, f, 0, ret);
    if (rc == 0) {
        ret->known = f;
        return 0;
    }

    /* Release 0.1 accepted the keys of tpm2 under any format's name. Such a policy stays readable, but `known` stays
     * NULL, so no evidence meets the factor. */
    quiet.err = NULL;
    if (rc == ERR_FORMAT && read_as(&quiet, raw, evidence_formats[0], RULE_ANY_FORMAT, &unused) == 0)
        return copy_text(r, why.text, &ret->why_unknown);
    return err_set(r->err, rc, "%s", why.text);
}
