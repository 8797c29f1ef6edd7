/* policy: the schema of the document that says what must hold at which stage. */
#include "common/documents/approvers.h"
#include "common/documents/recovery.h"
#include "common/documents/schema.h"
#include "common/factors/tree.h"
#include "common/factors/zone.h"
#include <stdio.h>
#include <string.h>

#define OPERATIONS_MAX 64
#define OWNERS_MAX 16
#define FILTERS_MAX 64
#define APART_MAX 32
#define CLASSES_MAX 16
#define REPAIR_WAIT_MAX_S (14u * 86400u)
#define RECOVERY_WINDOW_MAX_S (UINT64_C(3650) * 86400u)
#define CHAIN_LIFETIME_MAX_S (31u * 86400u)

struct raw_stage {
    char *name, *need, *min_regions, *min_operators, *min_vendors;
    char **regions, **operators, **vendors;
    unsigned regions_count, operators_count, vendors_count;
    enum audit_level audit;
    enum shares_place shares;
    enum hsm_keys hsm_keys;
    char *order;
    struct raw_factor factors;
};

struct raw_apart {
    char **stages, *by;
    unsigned stages_count;
};

struct raw_template {
    char *name, **distinct;
    struct raw_apart *apart;
    struct raw_stage *stages;
    unsigned distinct_count, apart_count, stages_count;
};

struct raw_class {
    char *name, **templates;
    unsigned templates_count;
};

struct raw_policy {
    struct head head;
    char *name, *chain_lifetime_s, *recovery_window_s;
    enum shares_place shares;
    enum quote_scope quotes;
    enum post_quantum post_quantum;
    enum hsm_keys hsm_keys;
    char *repair, *repair_wait_s, **repair_operators;
    unsigned repair_operators_count;
    struct raw_recovery *recovery;
    char **hsm_roots;
    unsigned hsm_roots_count;
    char **operations, **owners;
    unsigned operations_count, owners_count;
    char **distinct;
    struct raw_apart *apart;
    struct raw_stage *stages;
    struct raw_template *templates;
    struct raw_class *classes;
    struct raw_approver_set *approvers;
    struct raw_zone *zones;
    unsigned distinct_count, apart_count, stages_count, templates_count, classes_count, approvers_count, zones_count;
};

#define LIST_OPTIONAL (CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL)

static const cyaml_strval_t audit_words[] = {
    {"local", AUDIT_LOCAL}, {"majority", AUDIT_MAJORITY}, {"confirmed", AUDIT_CONFIRMED}};
static const cyaml_strval_t shares_words[] = {{"in_token", SHARES_IN_TOKEN}};
static const cyaml_strval_t hsm_keys_words[] = {{"attested", HSM_KEYS_ATTESTED}};
static const cyaml_schema_field_t stage_fields[] = {
    FIELD_TEXT("name", struct raw_stage, name),
    FIELD_TEXT("need", struct raw_stage, need),
    FIELD_TEXTS("regions", CYAML_FLAG_OPTIONAL, struct raw_stage, regions, 1, FILTERS_MAX),
    FIELD_TEXTS("operators", CYAML_FLAG_OPTIONAL, struct raw_stage, operators, 1, FILTERS_MAX),
    FIELD_TEXTS("vendors", CYAML_FLAG_OPTIONAL, struct raw_stage, vendors, 1, FILTERS_MAX),
    FIELD_TEXT_OPTIONAL("min_regions", struct raw_stage, min_regions),
    FIELD_TEXT_OPTIONAL("min_operators", struct raw_stage, min_operators),
    FIELD_TEXT_OPTIONAL("min_vendors", struct raw_stage, min_vendors),
    CYAML_FIELD_ENUM("audit", CYAML_FLAG_STRICT, struct raw_stage, audit, audit_words, 3),
    CYAML_FIELD_ENUM("shares", CYAML_FLAG_STRICT | CYAML_FLAG_OPTIONAL, struct raw_stage, shares, shares_words, 1),
    CYAML_FIELD_ENUM("hsm_keys", CYAML_FLAG_STRICT | CYAML_FLAG_OPTIONAL, struct raw_stage, hsm_keys, hsm_keys_words,
                     1),
    FIELD_TEXT_OPTIONAL("order", struct raw_stage, order),
    CYAML_FIELD_MAPPING("factors", CYAML_FLAG_DEFAULT, struct raw_stage, factors, factors_fields),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t stage_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_stage, stage_fields)};
static const cyaml_schema_field_t apart_fields[] = {
    FIELD_TEXTS("stages", CYAML_FLAG_DEFAULT, struct raw_apart, stages, 2, 2),
    FIELD_TEXT("by", struct raw_apart, by),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t apart_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_apart, apart_fields)};
static const cyaml_schema_field_t template_fields[] = {
    FIELD_TEXT("name", struct raw_template, name),
    FIELD_TEXTS("distinct", CYAML_FLAG_OPTIONAL, struct raw_template, distinct, 1, TRAIT_COUNT),
    CYAML_FIELD_SEQUENCE("apart", LIST_OPTIONAL, struct raw_template, apart, &apart_value, 1, APART_MAX),
    CYAML_FIELD_SEQUENCE("stages", CYAML_FLAG_POINTER, struct raw_template, stages, &stage_value, 1, STAGE_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t template_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_template, template_fields)};
static const cyaml_schema_field_t class_fields[] = {
    FIELD_TEXT("name", struct raw_class, name),
    FIELD_TEXTS("templates", CYAML_FLAG_DEFAULT, struct raw_class, templates, 1, TEMPLATES_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t class_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_class, class_fields)};
static const cyaml_strval_t quotes_words[] = {{"per_stage", QUOTES_PER_STAGE}, {"per_walk", QUOTES_PER_WALK}};
static const cyaml_strval_t post_quantum_words[] = {{"transition", POST_QUANTUM_TRANSITION},
                                                    {"required", POST_QUANTUM_REQUIRED}};
static const cyaml_schema_field_t policy_fields[] = {
    FIELDS_HEAD(struct raw_policy),
    FIELD_TEXT("version", struct raw_policy, head.version),
    FIELD_TEXT("name", struct raw_policy, name),
    FIELD_TEXTS("operations", CYAML_FLAG_DEFAULT, struct raw_policy, operations, 1, OPERATIONS_MAX),
    FIELD_TEXTS("owners", CYAML_FLAG_DEFAULT, struct raw_policy, owners, 1, OWNERS_MAX),
    FIELD_TEXT("chain_lifetime_s", struct raw_policy, chain_lifetime_s),
    FIELD_TEXT_OPTIONAL("recovery_window_s", struct raw_policy, recovery_window_s),
    CYAML_FIELD_ENUM("shares", CYAML_FLAG_STRICT | CYAML_FLAG_OPTIONAL, struct raw_policy, shares, shares_words, 1),
    CYAML_FIELD_ENUM("quotes", CYAML_FLAG_STRICT | CYAML_FLAG_OPTIONAL, struct raw_policy, quotes, quotes_words, 2),
    CYAML_FIELD_ENUM("hsm_keys", CYAML_FLAG_STRICT | CYAML_FLAG_OPTIONAL, struct raw_policy, hsm_keys, hsm_keys_words,
                     1),
    FIELD_TEXT_OPTIONAL("repair", struct raw_policy, repair),
    FIELD_TEXTS("repair_operators", CYAML_FLAG_OPTIONAL, struct raw_policy, repair_operators, 1, FILTERS_MAX),
    FIELD_TEXT_OPTIONAL("repair_wait_s", struct raw_policy, repair_wait_s),
    CYAML_FIELD_ENUM("post_quantum", CYAML_FLAG_STRICT | CYAML_FLAG_OPTIONAL, struct raw_policy, post_quantum,
                     post_quantum_words, 2),
    CYAML_FIELD_MAPPING_PTR("recovery", CYAML_FLAG_OPTIONAL, struct raw_policy, recovery, recovery_fields),
    FIELD_TEXTS("hsm_roots", CYAML_FLAG_OPTIONAL, struct raw_policy, hsm_roots, 1, POLICY_HSM_ROOTS_MAX),
    FIELD_TEXTS("distinct", CYAML_FLAG_OPTIONAL, struct raw_policy, distinct, 1, TRAIT_COUNT),
    CYAML_FIELD_SEQUENCE("apart", LIST_OPTIONAL, struct raw_policy, apart, &apart_value, 1, APART_MAX),
    CYAML_FIELD_SEQUENCE("stages", LIST_OPTIONAL, struct raw_policy, stages, &stage_value, 1, STAGE_MAX),
    CYAML_FIELD_SEQUENCE("templates", LIST_OPTIONAL, struct raw_policy, templates, &template_value, 1, TEMPLATES_MAX),
    CYAML_FIELD_SEQUENCE("approvers", LIST_OPTIONAL, struct raw_policy, approvers, &approver_set_schema, 1,
                         APPROVER_SETS_MAX),
    CYAML_FIELD_SEQUENCE("zones", LIST_OPTIONAL, struct raw_policy, zones, &zone_value, 1, ZONES_MAX),
    CYAML_FIELD_SEQUENCE("classes", LIST_OPTIONAL, struct raw_policy, classes, &class_value, 1, CLASSES_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t policy_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_policy, policy_fields)};

static int read_minimum(struct reader *r, const char *key, const char *text, unsigned *ret)
{
    return text != NULL ? read_unsigned(r, key, text, 1, SLOT_MAX, ret) : 0;
}

static int read_trait(struct reader *r, const char *key, const char *text, enum trait *ret)
{
    for (enum trait t = 0; t < TRAIT_COUNT; t++)
        if (strcmp(text, trait_name(t)) == 0) {
            *ret = t;
            return 0;
        }
    return read_fail(r, ERR_FORMAT, key, "must be region, operator or vendor");
}

static int read_order(struct reader *r, const char *text, enum stage_order *ret)
{
    if (text == NULL)
        return 0;
    if (strcmp(text, "at_once") != 0 && strcmp(text, "in_turn") != 0)
        return read_fail(r, ERR_FORMAT, "order", "must be at_once or in_turn");
    *ret = strcmp(text, "in_turn") == 0 ? ORDER_IN_TURN : ORDER_AT_ONCE;
    return 0;
}

/* The next stage of t. place: "templates[1]." or "". */
static int read_stage(struct reader *r, const char *place, const struct raw_stage *raw, struct policy_template *t)
{
    size_t i = t->stage_count;
    struct policy_stage *s = &t->stages[i];
    reader_at(r, "%sstages[%zu]", place, i);
    TRY(read_name(r, "name", raw->name, s->name));
    for (size_t j = 0; j < i; j++)
        if (strcmp(t->stages[j].name, s->name) == 0)
            return read_fail(r, ERR_FORMAT, "name", "the same as stages[%zu].name", j);
    TRY(read_unsigned(r, "need", raw->need, 1, SLOT_MAX, &s->need));
    TRY(read_names(r, "regions", raw->regions, raw->regions_count, &s->regions, &s->region_count));
    TRY(read_names(r, "operators", raw->operators, raw->operators_count, &s->operators, &s->operator_count));
    TRY(read_names(r, "vendors", raw->vendors, raw->vendors_count, &s->vendors, &s->vendor_count));
    TRY(read_minimum(r, "min_regions", raw->min_regions, &s->min_regions));
    TRY(read_minimum(r, "min_operators", raw->min_operators, &s->min_operators));
    TRY(read_minimum(r, "min_vendors", raw->min_vendors, &s->min_vendors));
    TRY(read_order(r, raw->order, &s->order));
    s->audit = raw->audit;
    s->shares = raw->shares;
    s->hsm_keys = raw->hsm_keys;
    reader_at(r, "%sstages[%zu].factors", place, i);
    return factors_read(r, &raw->factors, &s->factors);
}

static int read_apart(struct reader *r, const struct raw_apart *raw, const struct policy_template *t,
                      struct policy_apart *ret)
{
    for (size_t k = 0; k < 2; k++) {
        size_t s = 0;
        while (s < t->stage_count && strcmp(t->stages[s].name, raw->stages[k]) != 0)
            s++;
        if (s == t->stage_count)
            return read_fail(r, ERR_FORMAT, "stages", "there is no stage '%s'", raw->stages[k]);
        ret->stage[k] = s;
    }
    if (ret->stage[0] == ret->stage[1])
        return read_fail(r, ERR_FORMAT, "stages",
                         "names one stage twice; within one stage, use min_regions, min_operators or min_vendors");
    return read_trait(r, "by", raw->by, &ret->by);
}

static int read_template(struct reader *r, const char *place, const struct raw_template *raw, struct policy *p,
                         struct policy_template *t)
{
    for (size_t i = 0; i < raw->distinct_count; i++) {
        enum trait trait = TRAIT_REGION;
        TRY(read_trait(r, "distinct", raw->distinct[i], &trait));
        t->distinct |= 1u << trait;
    }
    t->stages = p->stages + p->stage_count;
    for (; t->stage_count < raw->stages_count; t->stage_count++, p->stage_count++)
        TRY(read_stage(r, place, &raw->stages[t->stage_count], t));
    TRY(read_array(r, raw->apart_count, sizeof(*t->apart), &t->apart));
    for (; t->apart_count < raw->apart_count; t->apart_count++) {
        reader_at(r, "%sapart[%zu]", place, t->apart_count);
        TRY(read_apart(r, &raw->apart[t->apart_count], t, &t->apart[t->apart_count]));
    }
    return 0;
}

static int read_plain(struct reader *r, const struct raw_policy *raw, struct policy *p)
{
    const struct raw_template only = {.distinct = raw->distinct,
                                      .distinct_count = raw->distinct_count,
                                      .apart = raw->apart,
                                      .apart_count = raw->apart_count,
                                      .stages = raw->stages,
                                      .stages_count = raw->stages_count};
    if (raw->stages_count == 0)
        return read_fail(r, ERR_FORMAT, "stages", "is missing; a policy needs either stages or templates");
    if (raw->classes_count > 0)
        return read_fail(r, ERR_FORMAT, "classes", "select templates, but the policy has none");
    TRY(read_array(r, raw->stages_count, sizeof(*p->stages), &p->stages));
    TRY(read_array(r, 1, sizeof(*p->templates), &p->templates));
    return read_template(r, "", &only, p, &p->templates[p->template_count++]);
}

static int read_class(struct reader *r, const struct raw_class *raw, const struct policy *p, struct policy_class *ret)
{
    TRY(read_name(r, "name", raw->name, ret->name));
    if (policy_class(p, ret->name) != NULL)
        return read_fail(r, ERR_FORMAT, "name", "another class already has this name");
    for (size_t i = 0; i < raw->templates_count; i++) {
        const struct policy_template *t = policy_template(p, raw->templates[i]);
        if (t == NULL)
            return read_fail(r, ERR_FORMAT, "templates", "there is no template '%s'", raw->templates[i]);
        ret->templates |= 1u << (t - p->templates);
    }
    return 0;
}

static int read_templates(struct reader *r, const struct raw_policy *raw, struct policy *p)
{
    const char *stray = raw->stages_count > 0 ? "stages" : raw->distinct_count > 0 ? "distinct" : "apart";
    size_t stages = 0;
    if (raw->stages_count + raw->distinct_count + raw->apart_count > 0)
        return read_fail(r, ERR_FORMAT, stray, "must be given inside each template");
    for (size_t i = 0; i < raw->templates_count; i++)
        stages += raw->templates[i].stages_count;
    if (stages > STAGES_ALL_MAX)
        return read_fail(r, ERR_FORMAT, "templates", "have %zu stages in total; the limit is %d", stages,
                         STAGES_ALL_MAX);
    TRY(read_array(r, stages, sizeof(*p->stages), &p->stages));
    TRY(read_array(r, raw->templates_count, sizeof(*p->templates), &p->templates));
    for (size_t i = 0; i < raw->templates_count; i++, p->template_count++) {
        char place[40];
        (void)snprintf(place, sizeof(place), "templates[%zu].", i);
        reader_at(r, "templates[%zu]", i);
        TRY(read_name(r, "name", raw->templates[i].name, p->templates[i].name));
        if (policy_template(p, p->templates[i].name) != NULL)
            return read_fail(r, ERR_FORMAT, "name", "another template already has this name");
        TRY(read_template(r, place, &raw->templates[i], p, &p->templates[i]));
    }
    TRY(read_array(r, raw->classes_count, sizeof(*p->classes), &p->classes));
    for (size_t i = 0; i < raw->classes_count; i++, p->class_count++) {
        reader_at(r, "classes[%zu]", i);
        TRY(read_class(r, &raw->classes[i], p, &p->classes[i]));
    }
    return 0;
}

static int read_hsm_keys(struct reader *r, const struct raw_policy *raw, struct policy *p)
{
    uint8_t(*roots)[HASH_LEN] = NULL;
    reader_at(r, "%s", "");
    TRY(read_array(r, raw->hsm_roots_count, HASH_LEN, &roots));
    for (size_t i = 0; i < raw->hsm_roots_count; i++)
        TRY(read_hex(r, "hsm_roots", raw->hsm_roots[i], roots[i], HASH_LEN));
    p->hsm_roots = BYTES(roots, (size_t)raw->hsm_roots_count * HASH_LEN);
    for (struct policy_stage *s = p->stages; s < p->stages + p->stage_count; s++)
        if (raw->hsm_keys == HSM_KEYS_ATTESTED)
            s->hsm_keys = HSM_KEYS_ATTESTED;
    return 0;
}

static int read_repair(struct reader *r, const struct raw_policy *raw, struct policy *p)
{
    uint64_t wait_s = 0;
    reader_at(r, "%s", "");
    TRY(read_array(r, p->owner_count, sizeof(*p->owner_objects), &p->owner_objects));
    if (raw->repair == NULL && (raw->repair_operators_count > 0 || raw->repair_wait_s != NULL))
        return read_fail(r, ERR_FORMAT, raw->repair_wait_s != NULL ? "repair_wait_s" : "repair_operators",
                         "has no effect without `repair: allowed`; add that line or remove this key");
    if (raw->repair == NULL)
        return 0;
    if (strcmp(raw->repair, "allowed") != 0)
        return read_fail(r, ERR_FORMAT, "repair", "must be allowed; to forbid repair, remove this key");
    TRY(read_names(r, "repair_operators", raw->repair_operators, raw->repair_operators_count, &p->repair.operators,
                   &p->repair.operator_count));
    if (raw->repair_wait_s != NULL)
        TRY(read_u64(r, "repair_wait_s", raw->repair_wait_s, 1, REPAIR_WAIT_MAX_S, &wait_s));
    p->repair.is_allowed = true;
    p->repair.wait_ms = wait_s * 1000;
    return 0;
}

static int read_recovery_window(struct reader *r, const struct raw_policy *raw, struct policy *p)
{
    uint64_t window_s = 0;
    p->recovery_window_ms = RECOVERY_WINDOW_DEFAULT_MS;
    if (raw->recovery_window_s == NULL)
        return 0;
    reader_at(r, "%s", "");
    TRY(read_u64(r, "recovery_window_s", raw->recovery_window_s, 1, RECOVERY_WINDOW_MAX_S, &window_s));
    p->recovery_window_ms = window_s * 1000;
    return 0;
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
    TRY(zones_read(r, raw->zones, raw->zones_count));
    reader_at(r, "%s", "");
    TRY(raw->templates_count > 0 ? read_templates(r, raw, p) : read_plain(r, raw, p));
    for (size_t i = 0; raw->shares == SHARES_IN_TOKEN && i < p->stage_count; i++)
        p->stages[i].shares = SHARES_IN_TOKEN;
    p->quotes = raw->quotes;
    p->post_quantum = raw->post_quantum;
    TRY(approvers_read(r, raw->approvers, raw->approvers_count, p));
    TRY(read_repair(r, raw, p));
    TRY(recovery_read_policy(r, raw->recovery, p));
    TRY(read_hsm_keys(r, raw, p));
    return read_recovery_window(r, raw, p);
}

const struct schema policy_schema = {&policy_value, read_policy, NULL};
