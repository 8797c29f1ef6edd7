/* appraise_test: facts against factors, each factor met and not met, and how the tree combines them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/admission/appraise.h"
#include "common/evidence/tpm2/tpm2.h"
#include "common/factors/evidence.h"
#include "common/factors/network.h"
#include "common/factors/time.h"
#include "common/factors/tree.h"
#include <string.h>

#define MONDAY_MS 1764547200000u /* 2025-12-01T00:00:00Z, a Monday */
#define MINUTE_MS 60000u

#define LEAF(name, ...)                                                                                                \
    {                                                                                                                  \
        .kind = FACTOR_LEAF, .type = &name##_factor, .terms = __VA_ARGS__                                              \
    }

extern const struct factor_type device_factor;
#define GOOD "0102030000000000000000000000000000000000000000000000000000000000"
#define PCR(index) "pcrs: [{index: " #index ", values: [" GOOD "]}]"
static struct arena memory;
static json_t *fields;
static struct cidr net10 = {.address = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 10}, .prefix = 104};
static struct device device = {.id = "web-1", .ak_hash = {9}};
static const uint8_t key[HASH_LEN] = {7};

static struct factor factor_of(const char *text)
{
    static const cyaml_schema_value_t schema = {
        CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_factor, factors_fields)};
    struct reader r = {.text = bytes_str(text), .source = "t", .memory = &memory};
    struct factor f;
    void *raw;
    factors_fields_init();
    assert_int_equal(yaml_load(r.text, "t", &schema, &raw, &(struct err){0}), 0);
    assert_int_equal(factors_read(&r, raw, &f), 0);
    yaml_free(&schema, raw);
    return f;
}

static struct factor asks_pcr14(void)
{
    return factor_of("evidence: {format: tpm2, " PCR(14) "}");
}

static struct appraise_facts facts(const struct appraise_evidence *e, size_t count)
{
    struct appraise_facts f = {
        .device = &device, .device_key = key, .now_ms = MONDAY_MS, .evidence = e, .evidence_count = count};
    static const uint8_t a[16] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 10, 1, 2, 3};
    memcpy(f.address, a, 16);
    return f;
}

static struct appraise_evidence good_evidence(void)
{
    json_decref(fields);
    fields = json_pack("{s{s{ss}}}", "pcrs", "sha256", "14", GOOD);
    return (struct appraise_evidence){.format = &tpm2_format, .claims = {.fields = fields, .key_hash = {9}}};
}

static int judge(const struct factor *f, const struct appraise_facts *x)
{
    struct appraise_verdict v;
    assert_int_equal(appraise(f, x, &v), 0);
    return v.code;
}

static void registers_of_every_branch_are_asked_for(void **state)
{
    (void)state;
    struct factor inner[] = {factor_of("evidence: {format: tpm2, " PCR(7) "}"),
                             factor_of("evidence: {format: other, " PCR(9) "}"), LEAF(device, NULL)};
    struct factor outer[] = {asks_pcr14(), {.kind = FACTOR_ALL, .children = inner, .child_count = 3}};
    struct factor tree = {.kind = FACTOR_ANY, .children = outer, .child_count = 2};
    assert_int_equal(evidence_registers(&tree, "tpm2").bank[BANK_SHA256], 1u << 7 | 1u << 14);
    assert_int_equal(evidence_registers(&tree, "other").bank[BANK_SHA256], 0);
}

static void evidence_must_match(void **state)
{
    (void)state;
    struct factor f = asks_pcr14();
    struct appraise_evidence e = good_evidence();
    struct appraise_facts x = facts(&e, 1);
    assert_int_equal(judge(&f, &x), 0);
    json_string_set(claims_at(&e.claims, "pcrs.sha256.14"), GOOD "00");
    assert_int_equal(judge(&f, &x), ERR_EVIDENCE);
    e = good_evidence();
    json_object_clear(claims_at(&e.claims, "pcrs.sha256")); /* not covered by the quote */
    assert_int_equal(judge(&f, &x), ERR_EVIDENCE);
    e = good_evidence();
    e.claims.key_hash[0] ^= 1; /* another machine's attestation key */
    assert_int_equal(judge(&f, &x), ERR_DEVICE);
    e = good_evidence();
    e.code = ERR_BIND;
    assert_int_equal(judge(&f, &x), ERR_BIND);
    x = facts(NULL, 0);
    assert_int_equal(judge(&f, &x), ERR_EVIDENCE);
    e = good_evidence();
    x = facts(&e, 1);
    struct device without = device;
    memset(without.ak_hash, 0, HASH_LEN);
    memset(e.claims.key_hash, 0, HASH_LEN);
    x.device = &without; /* a device without a TPM never matches a zero key */
    assert_int_equal(judge(&f, &x), ERR_DEVICE);
}

static void device_must_be_enrolled(void **state)
{
    (void)state;
    struct factor f = LEAF(device, NULL);
    struct appraise_facts x = facts(NULL, 0);
    assert_int_equal(judge(&f, &x), 0);
    x.device = NULL;
    assert_int_equal(judge(&f, &x), ERR_DEVICE);
}

static void network_must_contain(void **state)
{
    (void)state;
    struct factor f = LEAF(network, &(struct network_terms){.cidrs = &net10, .cidr_count = 1});
    struct appraise_facts x = facts(NULL, 0);
    assert_int_equal(judge(&f, &x), 0);
    x.address[12] = 11;
    assert_int_equal(judge(&f, &x), ERR_NETWORK);
    struct cidr odd = net10; /* 10.128.0.0/9 */
    odd.address[13] = 128;
    odd.prefix = 105;
    f.terms = &(struct network_terms){&odd, 1};
    x = facts(NULL, 0);
    assert_int_equal(judge(&f, &x), ERR_NETWORK);
    x.address[13] = 129;
    assert_int_equal(judge(&f, &x), 0);
}

static void networks_are_named_with_their_prefix(void **state)
{
    (void)state;
    struct cidr both[] = {{.address = {0x20, 1, 0xd, 0xb8, [15] = 5}, .prefix = 128}, net10};
    struct factor f = LEAF(network, &(struct network_terms){.cidrs = both, .cidr_count = 2});
    struct appraise_facts x = facts(NULL, 0);
    struct appraise_verdict v;
    assert_int_equal(appraise(&f, &x, &v), 0);
    assert_string_equal(v.leaf[0].expected, "2001:db8::5/128, 10.0.0.0/8");
    assert_string_equal(v.leaf[0].actual, "10.1.2.3");
}

static int at(const struct factor *f, unsigned day, unsigned minute)
{
    struct appraise_facts x = facts(NULL, 0);
    x.now_ms = MONDAY_MS + ((uint64_t)day * 1440 + minute) * MINUTE_MS;
    return judge(f, &x);
}

static void time_must_be_inside(void **state)
{
    (void)state;
    struct factor day = LEAF(time, &(struct time_terms){.days = 0x1f, .from_minute = 480, .to_minute = 1080});
    assert_int_equal(at(&day, 0, 479), ERR_TIME);
    assert_int_equal(at(&day, 0, 480), 0);
    assert_int_equal(at(&day, 4, 1079), 0);
    assert_int_equal(at(&day, 4, 1080), ERR_TIME);
    assert_int_equal(at(&day, 5, 600), ERR_TIME); /* Saturday */
    struct factor night = LEAF(time, &(struct time_terms){.days = 1, .from_minute = 1320, .to_minute = 120});
    assert_int_equal(at(&night, 0, 1320), 0);
    assert_int_equal(at(&night, 1, 119), 0); /* Monday's night ends on Tuesday */
    assert_int_equal(at(&night, 1, 120), ERR_TIME);
    assert_int_equal(at(&night, 1, 1320), ERR_TIME);
    assert_int_equal(at(&night, 0, 60), ERR_TIME); /* Sunday's night */
    struct factor never = LEAF(time, &(struct time_terms){.days = 0, .from_minute = 0, .to_minute = 1440});
    assert_int_equal(at(&never, 0, 0), ERR_TIME);
}

static void trees_combine(void **state)
{
    (void)state;
    struct factor leaf[3] = {LEAF(device, NULL),
                             LEAF(network, &(struct network_terms){.cidrs = &net10, .cidr_count = 1}), asks_pcr14()};
    struct factor all = {.kind = FACTOR_ALL, .children = leaf, .child_count = 3};
    struct appraise_facts x = facts(NULL, 0);
    struct appraise_verdict v;
    assert_int_equal(appraise(&all, &x, &v), 0);
    assert_int_equal(v.code, ERR_EVIDENCE);
    assert_int_equal(v.count, 3);
    assert_true(v.leaf[0].met && v.leaf[1].met && !v.leaf[2].met);
    assert_string_equal(v.leaf[2].name, "evidence:tpm2");
    struct factor any = {.kind = FACTOR_ANY, .children = leaf, .child_count = 3};
    assert_int_equal(judge(&any, &x), 0);
    struct factor two = {.kind = FACTOR_AT_LEAST, .at_least = 2, .children = leaf, .child_count = 3};
    assert_int_equal(judge(&two, &x), 0);
    two.at_least = 3;
    assert_int_equal(judge(&two, &x), ERR_EVIDENCE);
    x.device = NULL;
    x.address[12] = 11;
    assert_int_equal(judge(&any, &x), ERR_DEVICE); /* the first that fails names the refusal */
}

static void empty_trees_are_never_met(void **state)
{
    (void)state;
    struct appraise_facts x = facts(NULL, 0);
    enum factor_kind kinds[] = {FACTOR_ALL, FACTOR_ANY, FACTOR_AT_LEAST};
    for (size_t i = 0; i < 3; i++) {
        struct factor f = {.kind = kinds[i]};
        assert_int_equal(judge(&f, &x), ERR_POLICY);
    }
    struct factor unknown = {.kind = (enum factor_kind)99};
    struct appraise_verdict v;
    assert_int_equal(appraise(&unknown, &x, &v), ERR_POLICY);
}

#define QUOTE "{evidence: {format: tpm2, " PCR(14) "}}"
#define HERE "{network: {cidrs: [10.0.0.0/8]}}"
#define ELSEWHERE "{network: {cidrs: [11.0.0.0/8]}}"

/* With good evidence, both checks must give the same code. */
static void the_early_check_refuses_only_who_cannot_pass(void **state)
{
    (void)state;
    static const struct {
        const char *tree;
        int code;
        size_t shown; /* factors in the early verdict */
    } rows[] = {
        {"all: [" QUOTE ", " HERE "]", 0, 1},
        {"all: [" QUOTE ", " ELSEWHERE "]", ERR_NETWORK, 1},
        {"any: [" QUOTE ", " ELSEWHERE "]", 0, 1},
        {"any: [{all: [" QUOTE ", " ELSEWHERE "]}, {all: [" QUOTE ", " HERE "]}]", 0, 2},
        {"at_least: {count: 2, of: [" QUOTE ", " ELSEWHERE ", " HERE "]}", 0, 2},
        {"at_least: {count: 2, of: [" QUOTE ", " ELSEWHERE ", " ELSEWHERE "]}", ERR_NETWORK, 2},
        {"all: [" QUOTE ", {own_secrets: {prefix: shop/}}]", 0, 1},
        {"all: [" QUOTE ", {own_secrets: {prefix: pay/}}]", ERR_POLICY, 1},
    };

    const struct appraise_evidence e = good_evidence();
    struct appraise_facts without = facts(NULL, 0), with = facts(&e, 1);
    without.secret_names = with.secret_names = (const char *const[]){"shop/web-1/db", "shop/web-1/api"};
    without.secret_count = with.secret_count = 2;

    struct appraise_verdict v;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const struct factor tree = factor_of(rows[i].tree);
        assert_int_equal(appraise_before_evidence(&tree, &without, &v), 0);
        assert_int_equal(v.code, rows[i].code);
        assert_int_equal(v.count, rows[i].shown);
        assert_int_equal(judge(&tree, &with), rows[i].code);
    }

    /* No quote can have the enrolled key of a workload that has none. */
    const struct factor quote = asks_pcr14();
    without.device = with.device = &(struct device){.id = "web-2"};
    assert_int_equal(appraise_before_evidence(&quote, &without, &v), 0);
    assert_int_equal(v.code, ERR_DEVICE);
    assert_int_equal(judge(&quote, &with), ERR_DEVICE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(evidence_must_match),
        cmocka_unit_test(registers_of_every_branch_are_asked_for),
        cmocka_unit_test(device_must_be_enrolled),
        cmocka_unit_test(network_must_contain),
        cmocka_unit_test(time_must_be_inside),
        cmocka_unit_test(trees_combine),
        cmocka_unit_test(the_early_check_refuses_only_who_cannot_pass),
        cmocka_unit_test(empty_trees_are_never_met),
        cmocka_unit_test(networks_are_named_with_their_prefix),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
