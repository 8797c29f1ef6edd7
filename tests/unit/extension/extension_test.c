/* extension_test: one file and one name in a table are enough to add a factor or an evidence format. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/admission/appraise.h"
#include "common/admission/guest.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/analysis/lint.h"
#include "orchestrator/admin/analysis/policy_devices.h"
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

/* ---- what the analysis makes of a new factor */

#define ANYBODY "without proving its identity"
#define STRANGER "anyone else who can connect"
#define NOT_ENROLLED "not in the inventory can pass"
#define INVENTORY_ROLE "anyone who signs the inventory"

extern const struct factor_type prefix_factor;

/* Returns a policy whose first factor is `prefix: web`, with `row` as its type. */
static struct document *policy_with(const struct factor_type *row, const char *other_factors)
{
    char factors[256];
    struct document *d = NULL;
    (void)snprintf(factors, sizeof(factors), "all: [{prefix: web}%s]", other_factors);
    assert_int_equal(parse(factors, &d, NULL), 0);

    d->policy.stages[0].factors.children[0].type = row;
    return d;
}

/* Returns the row of an author who has described nothing to the analysis. */
static struct factor_type silent_row(void)
{
    return (struct factor_type){.name = prefix_factor.name, .evaluate = prefix_factor.evaluate};
}

static bool lint_says(const struct document *policy, const char *words)
{
    struct diagnostics found = {.warning_count = 0};
    lint_policy(&(struct policy_context){.policy = policy}, "t", &found);

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, DIAGNOSTICS_OUTPUT_MAX);
    diagnostics_write(&found, &text);
    diagnostics_done(&found);
    assert_true(buf_ok(&text));
    return memmem(text.p, text.len, words, strlen(words)) != NULL;
}

static void lint_assumes_that_anybody_meets_a_silent_factor(void **state)
{
    (void)state;
    const struct factor_type row = silent_row();
    struct document *d = policy_with(&row, "");

    assert_true(lint_says(d, ANYBODY));
    assert_false(lint_says(d, STRANGER)); /* its policy admits no guests */
    assert_true(lint_says(d, NOT_ENROLLED));
    assert_int_equal(policy_devices_admission(d, "db-1"), DEVICE_IGNORED);
    document_unref(d);
}

static void lint_believes_what_a_row_declares(void **state)
{
    (void)state;
    struct document *d = policy_with(&prefix_factor, "");

    assert_true(lint_says(d, INVENTORY_ROLE));
    assert_false(lint_says(d, ANYBODY));
    assert_false(lint_says(d, STRANGER));
    assert_false(lint_says(d, NOT_ENROLLED));
    document_unref(d);
}

static void a_row_says_which_workloads_it_admits(void **state)
{
    (void)state;
    struct document *d = policy_with(&prefix_factor, "");

    assert_int_equal(policy_devices_admission(d, "web-1"), DEVICE_ADMITTED);
    assert_int_equal(policy_devices_admission(d, "db-1"), DEVICE_REFUSED);
    document_unref(d);
}

static struct factor_strength needs_nothing(const void *terms)
{
    (void)terms;
    return (struct factor_strength){NEEDS_NOTHING, .effort = 0};
}

static void guests_are_admitted_only_if_the_row_allows_it(void **state)
{
    (void)state;
    struct factor_type row = silent_row();
    struct document *d = policy_with(&row, ", {evidence: {format: toy, least: 3}}");
    assert_int_equal(guest_check_policy(&d->policy, NULL), ERR_DEVICE);

    row.strength = prefix_factor.strength;
    assert_int_equal(guest_check_policy(&d->policy, NULL), ERR_DEVICE);

    row.strength = needs_nothing;
    assert_int_equal(guest_check_policy(&d->policy, NULL), 0);
    document_unref(d);
}

/* ---- a new format */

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
        cmocka_unit_test(lint_assumes_that_anybody_meets_a_silent_factor),
        cmocka_unit_test(lint_believes_what_a_row_declares),
        cmocka_unit_test(a_row_says_which_workloads_it_admits),
        cmocka_unit_test(guests_are_admitted_only_if_the_row_allows_it),
        cmocka_unit_test(a_new_format_is_read_and_matched),
        cmocka_unit_test(each_format_has_its_own_keys),
        cmocka_unit_test(an_unknown_format_is_read_and_never_met),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
