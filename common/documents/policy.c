/* policy: the schema of the document that says what must hold at which stage. */
#include "common/documents/schema.h"
#include "common/factors/tree.h"
#include <string.h>

#define OPERATIONS_MAX 64
#define OWNERS_MAX 16
#define FILTERS_MAX 64
#define CHAIN_LIFETIME_MAX_S (31u * 86400u)

struct raw_stage {
    char *name, *need, *min_regions, *min_operators, *min_vendors;
    char **regions, **operators, **vendors;
    unsigned regions_count, operators_count, vendors_count;
    enum audit_level audit;
    enum shares_place shares;
    struct raw_factor factors;
};

struct raw_policy {
    struct head head;
    char *name, *chain_lifetime_s;
    enum shares_place shares;
    char **operations, **owners;
    unsigned operations_count, owners_count;
    struct raw_stage *stages;
    unsigned stages_count;
};

static const cyaml_strval_t audit_words[] = {{"local", AUDIT_LOCAL}, {"confirmed", AUDIT_CONFIRMED}};
static const cyaml_strval_t shares_words[] = {{"in_token", SHARES_IN_TOKEN}};
static const cyaml_schema_field_t stage_fields[] = {
    FIELD_TEXT("name", struct raw_stage, name),
    FIELD_TEXT("need", struct raw_stage, need),
    FIELD_TEXTS("regions", CYAML_FLAG_OPTIONAL, struct raw_stage, regions, 1, FILTERS_MAX),
    FIELD_TEXTS("operators", CYAML_FLAG_OPTIONAL, struct raw_stage, operators, 1, FILTERS_MAX),
    FIELD_TEXTS("vendors", CYAML_FLAG_OPTIONAL, struct raw_stage, vendors, 1, FILTERS_MAX),
    FIELD_TEXT_OPTIONAL("min_regions", struct raw_stage, min_regions),
    FIELD_TEXT_OPTIONAL("min_operators", struct raw_stage, min_operators),
    FIELD_TEXT_OPTIONAL("min_vendors", struct raw_stage, min_vendors),
    CYAML_FIELD_ENUM("audit", CYAML_FLAG_STRICT, struct raw_stage, audit, audit_words, 2),
    CYAML_FIELD_ENUM("shares", CYAML_FLAG_STRICT | CYAML_FLAG_OPTIONAL, struct raw_stage, shares, shares_words, 1),
    CYAML_FIELD_MAPPING("factors", CYAML_FLAG_DEFAULT, struct raw_stage, factors, factors_fields),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t stage_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_stage, stage_fields)};
static const cyaml_schema_field_t policy_fields[] = {
    FIELDS_HEAD(struct raw_policy),
    FIELD_TEXT("version", struct raw_policy, head.version),
    FIELD_TEXT("name", struct raw_policy, name),
    FIELD_TEXTS("operations", CYAML_FLAG_DEFAULT, struct raw_policy, operations, 1, OPERATIONS_MAX),
    FIELD_TEXTS("owners", CYAML_FLAG_DEFAULT, struct raw_policy, owners, 1, OWNERS_MAX),
    FIELD_TEXT("chain_lifetime_s", struct raw_policy, chain_lifetime_s),
    CYAML_FIELD_ENUM("shares", CYAML_FLAG_STRICT | CYAML_FLAG_OPTIONAL, struct raw_policy, shares, shares_words, 1),
    CYAML_FIELD_SEQUENCE("stages", CYAML_FLAG_POINTER, struct raw_policy, stages, &stage_value, 1, STAGE_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t policy_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_policy, policy_fields)};

static int read_minimum(struct reader *r, const char *key, const char *text, unsigned *ret)
{
    return text != NULL ? read_unsigned(r, key, text, 1, SLOT_MAX, ret) : 0;
}

static int read_stage(struct reader *r, size_t i, const struct raw_stage *raw, struct policy *p)
{
    struct policy_stage *s = &p->stages[i];
    reader_at(r, "stages[%zu]", i);
    TRY(read_name(r, "name", raw->name, s->name));
    for (size_t j = 0; j < i; j++)
        if (strcmp(p->stages[j].name, s->name) == 0)
            return read_fail(r, ERR_FORMAT, "name", "the same as stages[%zu].name", j);
    TRY(read_unsigned(r, "need", raw->need, 1, SLOT_MAX, &s->need));
    TRY(read_names(r, "regions", raw->regions, raw->regions_count, &s->regions, &s->region_count));
    TRY(read_names(r, "operators", raw->operators, raw->operators_count, &s->operators, &s->operator_count));
    TRY(read_names(r, "vendors", raw->vendors, raw->vendors_count, &s->vendors, &s->vendor_count));
    TRY(read_minimum(r, "min_regions", raw->min_regions, &s->min_regions));
    TRY(read_minimum(r, "min_operators", raw->min_operators, &s->min_operators));
    TRY(read_minimum(r, "min_vendors", raw->min_vendors, &s->min_vendors));
    s->audit = raw->audit;
    reader_at(r, "stages[%zu].factors", i);
    return factors_read(r, &raw->factors, &s->factors);
}

static int read_policy(struct reader *r, const void *raw_, struct document *d)
{
    const struct raw_policy *raw = raw_;
    struct policy *p = &d->policy;
    uint64_t lifetime_s;
    TRY(read_head(r, &raw->head, d));
    TRY(read_name(r, "name", raw->name, p->name));
    memcpy(d->name, p->name, sizeof(d->name));
    TRY(read_names(r, "operations", raw->operations, raw->operations_count, &p->operations, &p->operation_count));
    TRY(read_vkeys(r, "owners", raw->owners, raw->owners_count, &p->owners, &p->owner_count));
    TRY(read_array(r, p->owner_count, sizeof(*p->owner_signed), &p->owner_signed));
    TRY(read_u64(r, "chain_lifetime_s", raw->chain_lifetime_s, 1, CHAIN_LIFETIME_MAX_S, &lifetime_s));
    p->chain_lifetime_ms = lifetime_s * 1000;
    TRY(read_array(r, raw->stages_count, sizeof(*p->stages), &p->stages));
    for (size_t i = 0; i < raw->stages_count; i++) {
        TRY(read_stage(r, i, &raw->stages[i], p));
        p->stages[i].shares = raw->shares == SHARES_IN_TOKEN ? raw->shares : raw->stages[i].shares;
    }
    p->stage_count = raw->stages_count;
    TRY(read_array(r, 1, sizeof(*p->templates), &p->templates));
    p->templates[p->template_count++] = (struct policy_template){.stages = p->stages, .stage_count = p->stage_count};
    return 0;
}

const struct schema policy_schema = {&policy_value, read_policy, NULL};
