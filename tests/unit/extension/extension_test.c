/* extension_test: one file and one name in a table are enough to add a factor or an evidence format. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/admission/appraise.h"
#include <stdio.h>
#include <string.h>

#define ZEROS "0000000000000000000000000000000000000000000000000000000000000000"
#define PCRS "pcrs: [{index: 1, values: [" ZEROS "]}]"

static int parse(const char *factors, struct document **ret, struct err *err)
{
    char text[1024];
    (void)snprintf(text, sizeof(text),
                   "enfilade: policy/v1\nnetwork: net\nversion: 1\nname: p\n"
                   "issued: 2026-01-01T00:00:00Z\nexpires: 2027-01-01T00:00:00Z\n"
                   "operations: [open]\nchain_lifetime_s: 60\n"
                   "owners: [owner+d0f42841+AddamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea]\n"
                   "stages:\n  - {name: s, need: 1, audit: local, factors: {%s}}\n",
                   factors);
    return document_parse(bytes_str(text), "t", ret, err);
}

/* For the device web-1, with toy evidence of version 3. */
static struct appraise_leaf judge(const char *factors)
{
    static const struct device device = {.id = "web-1"};
    static const uint8_t data[65] = {1, [64] = 3};
    struct appraise_evidence e = {.format = evidence_find(bytes_str("toy"))};
    struct appraise_facts facts = {.device = &device, .evidence = &e, .evidence_count = 1};
    struct appraise_verdict verdict;
    struct document *d = NULL;
    struct piece piece = {.count = 0};
    struct verification q = {.piece = &piece};
    piece_add(&piece, "toy.bin", BYTES_OF(data));
    assert_int_equal(evidence_verify(e.format, &q), 0);
    e.claims = q.claims;
    assert_int_equal(evidence_check_bind(e.format, &e.claims, data), 0);
    assert_int_equal(parse(factors, &d, NULL), 0);
    assert_int_equal(appraise(&d->policy.stages[0].factors, &facts, &verdict), 0);
    assert_int_equal(verdict.code, verdict.leaf[0].code);
    document_unref(d);
    claims_done(&e.claims);
    return verdict.leaf[0];
}

static void refused(const char *factors, const char *words)
{
    struct document *d = NULL;
    struct err err = {.code = 0};
    assert_int_equal(parse(factors, &d, &err), ERR_FORMAT);
    if (strstr(err.text, words) == NULL || strstr(err.text, "t: line 11: ") == NULL)
        fail_msg("%s: %s", factors, err.text);
}

static void a_new_factor_is_read_and_judged(void **state)
{
    (void)state;
    struct appraise_leaf leaf = judge("prefix: db");
    assert_int_equal(leaf.code, ERR_DEVICE);
    assert_string_equal(leaf.name, "prefix");
    assert_string_equal(leaf.actual, "web-1");
    assert_true(judge("any: [{prefix: web}]").met);
    refused("", "exactly one of all, any, at_least, evidence, prefix");
}

static void a_new_format_is_read_and_matched(void **state)
{
    (void)state;
    struct appraise_leaf leaf = judge("evidence: {format: toy, least: 4}");
    assert_int_equal(leaf.code, ERR_EVIDENCE);
    assert_string_equal(leaf.name, "evidence:toy");
    assert_string_equal(leaf.expected, "least = 4");
    assert_string_equal(leaf.actual, "version = 3");
    assert_true(judge("evidence: {least: 3, format: toy}").met);
    assert_false(judge("evidence: {format: tpm2, " PCRS "}").met);
}

static void each_format_has_its_own_keys(void **state)
{
    (void)state;
    refused("evidence: {format: toy, least: 1, " PCRS "}", "pcrs: format toy has no such key");
    refused("evidence: {format: tpm2, least: 1, " PCRS "}", "least: format tpm2 has no such key");
    refused("evidence: {format: toy}", "evidence.least: missing");
    refused("evidence: {format: tpm2}", "evidence.pcrs: missing");
}

static void an_unknown_format_is_read_and_never_met(void **state)
{
    (void)state;
    assert_int_equal(judge("evidence: {format: other, " PCRS "}").code, ERR_EVIDENCE);
    assert_int_equal(judge("evidence: {format: toy, " PCRS "}").code, ERR_EVIDENCE); /* once unknown */
    refused("evidence: {format: other}", "evidence.pcrs: missing");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_factor_is_read_and_judged),
        cmocka_unit_test(a_new_format_is_read_and_matched),
        cmocka_unit_test(each_format_has_its_own_keys),
        cmocka_unit_test(an_unknown_format_is_read_and_never_met),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
