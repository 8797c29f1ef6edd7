/* pcr_alternatives_test: takes 500 hosts through many updates, and has the parser of policies check each result. */
#include "common/factors/device.h"
#include "orchestrator/admin/analysis/diff_conditions.h"
#include "orchestrator/admin/analysis/pcr_alternatives.h"
#include "orchestrator/admin/analysis/pcr_changes.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define HOSTS 500u

static json_t *policy, *stage;
static unsigned booted[HOSTS]; /* each host's value of PCR 7 */

static json_t *name_of(unsigned host)
{
    return json_sprintf("web-%u", host);
}

static json_t *evidence_with(unsigned value)
{
    return json_pack("{s{sss[{sss[o]}]}}", "evidence", "format", "tpm2", "pcrs", "index", "7", "values",
                     json_sprintf("%064x", value));
}

static void begin(json_t *factors)
{
    stage = json_pack("{ssssssso}", "name", "gate", "audit", "local", "need", "2", "factors", factors);
    policy = json_pack("{sssssss[s]s[s]sss[o]}", "enfilade", "policy/v1", "network", "example.net", "name", "web",
                       "operations", "open", "owners",
                       "example.net/ann+362ef343+AYqHX/8es4RRV3rNWv7kBUVlaN18ieCQhjoFV7x69J8X", "chain_lifetime_s",
                       "60", "stages", stage);
    assert_non_null(policy);
    for (unsigned host = 0; host < HOSTS; host++)
        booted[host] = 1;
}

/* The first policy, as `plan` writes it. */
static void begin_with_names(void)
{
    json_t *any = json_array(), *names = NULL;
    for (unsigned host = 0; host < HOSTS; host++) {
        if (host % DEVICE_PATTERNS_MAX == 0) {
            names = json_array();
            json_array_append_new(
                any, json_pack("{s[{s{so}}o]}", "all", "device_name", "patterns", names, evidence_with(1)));
        }
        json_array_append_new(names, name_of(host));
    }
    begin(json_pack("{so}", "any", any));
}

static int tear_down(void **state)
{
    (void)state;
    json_decref(policy);
    return 0;
}

static struct document *parse(void)
{
    struct buf text;
    buf_init(&text, DOCUMENT_MAX);
    policy_body_dump(policy, JSON_INDENT(2), &text);

    struct policy_draft draft;
    struct document *parsed = NULL;
    struct err err = {0};
    if (policy_draft_read(buf_view(&text), "web.json", &draft, &err) != 0 ||
        policy_draft_document(&draft, "web.json", 1, UINT64_C(1800000000000), &parsed, &err) != 0)
        fail_msg("%s", err.text);
    policy_draft_done(&draft);
    buf_done(&text);
    return parsed;
}

static bool is_admitted(unsigned host, unsigned value)
{
    struct pcr_factors all;
    pcr_factors_list(stage, &all);
    json_t *name = name_of(host), *factor = evidence_with(value);

    bool is_found = false;
    for (const struct pcr_factor *f = all.at; f < all.at + all.count; f++)
        is_found |= json_equal(f->factor, factor) && pcr_factors_is_for(f, json_string_value(name));
    json_decref(name);
    json_decref(factor);
    return is_found;
}

/* Updates every step-th host from `first` to before `end`. The policy must stay valid, and admit all running hosts. */
static void update(unsigned first, unsigned end, unsigned step, unsigned value)
{
    json_t *workloads = json_object();
    for (unsigned host = first; host < end; host += step) {
        json_t *name = name_of(host);
        json_object_set_new(workloads, json_string_value(name),
                            json_pack("{so}", "pcrs.7", json_sprintf("%064x", value)));
        json_decref(name);
        booted[host] = value;
    }
    assert_true(pcr_alternatives_add(policy, workloads));
    json_decref(workloads);

    document_unref(parse());
    for (unsigned host = 0; host < HOSTS; host++)
        assert_true(is_admitted(host, booted[host]));
}

static json_t *alternatives(void)
{
    return json_object_get(json_object_get(stage, "factors"), "any");
}

static void test_64_hosts_share_an_alternative(void **state)
{
    (void)state;
    begin(evidence_with(1));
    update(0, 60, 1, 2);
    update(50, 64, 1, 2);
    assert_int_equal(json_array_size(alternatives()), 2);
    assert_false(is_admitted(64, 2));

    update(64, 65, 1, 2);
    assert_int_equal(json_array_size(alternatives()), 3);
    update(0, HOSTS, 1, 2);
    assert_int_equal(json_array_size(alternatives()), 1 + 8);
    assert_false(is_admitted(HOSTS, 2));
}

static void test_earlier_values_stay_while_there_is_room(void **state)
{
    (void)state;
    begin_with_names();
    update(0, 256, 1, 2);
    for (unsigned host = 0; host < HOSTS; host++)
        assert_true(is_admitted(host, 1));
}

static void test_the_signers_are_told_of_a_replacement(void **state)
{
    (void)state;
    begin_with_names();
    struct document *was = parse();
    update(0, HOSTS, 1, 2);
    assert_false(is_admitted(0, 1));

    struct document *now = parse();
    struct conditions changed;
    assert_int_equal(diff_conditions(was, now, &changed, &(struct err){0}), 0);
    char *lines = json_dumps(changed.lines, 0);
    assert_non_null(strstr(lines, "web-7 and 492 more are refused if they boot with the removed values"));
    assert_non_null(strstr(lines, "PCR 7 has a new value"));
    assert_true(pcr_changes_has_new_values(&was->policy, &now->policy));
    free(lines);
    diff_conditions_done(&changed);
    document_unref(was);
    document_unref(now);
}

/* Each update begins with one host and goes on in two waves. One host differs, nine lag, and the last never updates. */
static void update_repeatedly(void)
{
    for (unsigned value = 2; value < 8; value++) {
        update(0, 1, 1, value);
        update(1, 2, 1, 100 + value);
        update(2, 490, 2, value);
        update(3, 490, 2, value);
        if (value % 2 == 1)
            update(490, HOSTS - 1, 1, value);
    }
    assert_false(is_admitted(2, 107));
    assert_false(is_admitted(HOSTS - 1, 7));
}

static void test_a_first_policy_never_runs_out_of_room(void **state)
{
    (void)state;
    begin_with_names();
    update_repeatedly();
}

static void test_further_conditions_are_kept_and_counted(void **state)
{
    (void)state;
    json_t *network = json_pack("{s{s[s]}}", "network", "cidrs", "10.0.0.0/8");
    begin(json_pack("{s[oO{s{s[s]}}]}", "all", evidence_with(1), network, "device_name", "patterns", "web-*"));
    update_repeatedly();

    for (size_t i = 1; i < json_array_size(alternatives()); i++)
        assert_true(json_equal(json_array_get(json_object_get(json_array_get(alternatives(), i), "all"), 2), network));
    assert_true(is_admitted(2, 1));
    json_decref(network);
}

static void test_alternatives_for_single_hosts_are_joined(void **state)
{
    (void)state;
    json_t *any = json_pack("[o]", evidence_with(1));
    for (unsigned host = 0; host < FACTOR_CHILDREN_MAX - 1; host++)
        json_array_append_new(
            any, json_pack("{s[{s{s[o]}}o]}", "all", "device_name", "patterns", name_of(host), evidence_with(2)));
    begin(json_pack("{so}", "any", any));

    update(0, 20, 1, 3);
    assert_int_equal(json_array_size(alternatives()), 3);
    assert_true(is_admitted(14, 2));
    assert_false(is_admitted(15, 2));
}

/* ---- workloads that have just enrolled */

static int enter(unsigned host, unsigned value)
{
    json_auto_t *name = name_of(host);
    json_auto_t *values = value == 0 ? json_object() : json_pack("{so}", "pcrs.7", json_sprintf("%064x", value));
    const struct pcr_newcomer newcomer = {.workload = json_string_value(name), .values = values};
    return pcr_alternatives_enter(policy, &newcomer, &(struct err){0});
}

static void test_32_hosts_have_room_for_their_own_values(void **state)
{
    (void)state;
    begin(json_pack("{s[{s{s[o]}}o]}", "all", "device_name", "patterns", name_of(0), evidence_with(100)));
    json_auto_t *updated = json_object();
    for (unsigned host = 0; host < 32; host++) {
        assert_int_equal(enter(host, 100 + host), 0);
        document_unref(parse());
        json_auto_t *name = name_of(host);
        json_object_set_new(updated, json_string_value(name),
                            json_pack("{so}", "pcrs.7", json_sprintf("%064x", 200 + host)));
    }

    assert_true(pcr_alternatives_add(policy, updated));
    document_unref(parse());
    for (unsigned host = 0; host < 32; host++) {
        assert_true(is_admitted(host, 200 + host));
        assert_false(is_admitted(host, 201 + host));
    }
}

#define ALL(factors) "{all: [" factors "]},"
#define ANY(factors) "{any: [" factors "]},"
#define NAMES(list) "{device_name: {patterns: [" list "]}},"
#define PCR(index, digit) "{evidence: {format: tpm2, pcrs: [{index: " #index ", values: [" ZEROS #digit "]}]}},"
#define ZEROS "000000000000000000000000000000000000000000000000000000000000000"
#define NETWORK "{network: {cidrs: [10.0.0.0/8]}},"
#define QUOTA "{quota: {per: device, count: 1, window_s: 60}},"
#define SIGNED "{evidence: {format: tpm2, builds: {measures: [pcrs.4]}}},"
#define SNP "{evidence: {format: snp}},"
#define FIRST NAMES("web-1") PCR(7, 1)
#define SECOND NAMES("web-2") PCR(7, 2)

static json_t *factor_of(const char *text_with_comma)
{
    return policy_body_tree(BYTES(text_with_comma, strlen(text_with_comma) - 1));
}

static void test_a_workload_enters_only_at_a_clear_place(void **state)
{
    static const struct {
        unsigned value;             /* of PCR 7 on web-2, or 0 without a TPM */
        const char *before, *after; /* `after` is NULL for a refusal */
    } rows[] = {
        {1, ALL(FIRST), ALL(NAMES("web-1, web-2") PCR(7, 1))},
        {2, ALL(FIRST NETWORK), ANY(ALL(FIRST NETWORK) ALL(SECOND NETWORK))},
        {2, ALL(FIRST QUOTA NETWORK), ALL(QUOTA NETWORK ANY(ALL(FIRST) ALL(SECOND)))},
        {2, ALL(QUOTA ANY(ALL(FIRST))), ALL(QUOTA ANY(ALL(FIRST) ALL(SECOND)))},
        {2, ANY(ALL(FIRST) SNP), ANY(ALL(FIRST) SNP ALL(SECOND))},
        {1, PCR(7, 1), PCR(7, 1)},
        {2, PCR(7, 1), ANY(ALL(PCR(7, 1)) ALL(SECOND))},
        {2, ALL(NAMES("web-*") PCR(7, 1)), ANY(ALL(NAMES("web-*") PCR(7, 1)) ALL(SECOND))},
        {2, NAMES("web-1"), ANY(ALL(NAMES("web-1")) ALL(SECOND))},
        {2, ALL(NAMES("web-1") SIGNED), ALL(NAMES("web-1, web-2") SIGNED)},
        {2, ALL(NAMES("web-1") SNP), ALL(NAMES("web-1, web-2") SNP)},
        {0, NAMES("web-1"), NULL},
        {0, ALL(FIRST), NULL},
        {0, ALL(NAMES("web-1") SIGNED), NULL},
        {2, ALL(NAMES("web-1") PCR(4, 1)), NULL},
        {2, ANY(ALL(FIRST NETWORK) ALL(NAMES("db-1") PCR(7, 1))), NULL},
        {2, ALL(NAMES("web-1") ANY(PCR(7, 1) PCR(7, 3))), NULL},
        {2, ALL(FIRST NAMES("w*-1")), NULL},
        {2, "{at_least: {count: 2, of: [" FIRST NETWORK "]}},", NULL},
    };

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        begin(factor_of(rows[i].before));
        const int rc = enter(2, rows[i].value);
        json_auto_t *wanted = factor_of(rows[i].after != NULL ? rows[i].after : rows[i].before);
        const bool is_refused = rc == ERR_CONFIG || rc == ERR_EVIDENCE;
        if ((rows[i].after != NULL ? rc != 0 : !is_refused) || !json_equal(json_object_get(stage, "factors"), wanted))
            fail_msg("row %zu: %d, %s", i, rc, json_dumps(stage, 0));
        tear_down(state);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_64_hosts_share_an_alternative, tear_down),
        cmocka_unit_test_teardown(test_earlier_values_stay_while_there_is_room, tear_down),
        cmocka_unit_test_teardown(test_the_signers_are_told_of_a_replacement, tear_down),
        cmocka_unit_test_teardown(test_a_first_policy_never_runs_out_of_room, tear_down),
        cmocka_unit_test_teardown(test_further_conditions_are_kept_and_counted, tear_down),
        cmocka_unit_test_teardown(test_alternatives_for_single_hosts_are_joined, tear_down),
        cmocka_unit_test_teardown(test_32_hosts_have_room_for_their_own_values, tear_down),
        cmocka_unit_test(test_a_workload_enters_only_at_a_clear_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
