/* tpm_list_verdicts_test: tokend's list agrees with the node's verdicts, for random policies and workloads.
 *
 * usage: tpm_list_verdicts_test [COUNT [FIRST_SEED]] */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/admission/appraise.h"
#include "common/admission/tpm_policy.h"
#include "common/base/macros.h"
#include "common/documents/devices.h"
#include "common/documents/shelf_bundle.h"
#include "common/evidence/tpm2/tpm2.h"
#include "common/walk/approval_rule.h"
#include "common/walk/tpm_list.h"
#include "node/tpm_list/list_state.h"
#include "node/tpm_list/list_write.h"
#include "tests/lib/history.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STEPS 12u /* of a history, each with new policies */
#define ZEROS "0000000000000000000000000000000"
#define HASH(digit) ZEROS ZEROS "0" digit
#define MEASUREMENT ZEROS ZEROS ZEROS "007"
#define PCRS(digit) "pcrs: [{index: 7, values: [" HASH(digit) "]}]"
#define QUOTE "evidence: {format: tpm2, " PCRS("7") "}"

static struct network net;
static unsigned long history_count = 20, first_seed = 1;

static struct {
    unsigned checked, unchecked, admitted, omitted, passed_without_quote, needs_approvals;
} seen;

/* ---- random policies */

static const char *const leaves[] = {
    QUOTE,
    QUOTE,
    QUOTE,
    "evidence: {format: tpm2, " PCRS("8") "}",
    "evidence: {format: tpm2, ak_roots: [" HASH("1") "], " PCRS("7") "}",
    "evidence: {format: nitro, pcrs: [{index: 0, values: [" MEASUREMENT "]}]}",
    "device: enrolled",
    "device_name: {patterns: [\"web-*\"]}",
    "device_name: {patterns: [\"*-1\", db-0]}",
    "device_name: {patterns: [\"d*2\", web-0]}",
    "device_name: {patterns: [\"spiffe://example.test/*\"]}",
    "device_ca: {sha256: [" HASH("1") "]}",
    "network: {cidrs: [\"::/0\"]}",
    "own_secrets: {prefix: own/}",
};

static void write_factor(struct dice *d, unsigned depth, struct buf *out)
{
    if (depth == 0 || dice_one_in(d, 3)) {
        buf_printf(out, "{%s}", leaves[dice_roll(d, COUNT_OF(leaves))]);
        return;
    }

    const unsigned kind = dice_roll(d, 3), count = 2 + dice_roll(d, 2);
    if (kind == FACTOR_AT_LEAST)
        buf_printf(out, "{at_least: {count: %u, of: [", 1 + dice_roll(d, count));
    else
        buf_str(out, kind == FACTOR_ALL ? "{all: [" : "{any: [");

    for (unsigned i = 0; i < count; i++) {
        buf_str(out, i > 0 ? ", " : "");
        write_factor(d, depth - 1, out);
    }
    buf_str(out, kind == FACTOR_AT_LEAST ? "]}}" : "]}");
}

/* Few random trees would be checked, so many get a quote beside them. */
static void write_stage(struct dice *d, unsigned number, struct buf *out)
{
    static const char approvals[] = "{approvals: {count: 1, of: people, text: t, within_s: 60}}, ";
    const char *kind = dice_one_in(d, 8) ? "any" : "all", *quote = dice_one_in(d, 3) ? "" : "{" QUOTE "}, ";
    buf_printf(out, "{name: s%u, need: 1, audit: local, factors: {%s: [%s%s", number, kind, quote,
               dice_one_in(d, 5) ? approvals : "");
    write_factor(d, 2, out);
    buf_str(out, "]}}");
}

static void write_rules(struct dice *d, struct buf *out)
{
    buf_str(out, "templates:\n");
    for (unsigned i = 0, count = 1 + dice_roll(d, 2); i < count; i++) {
        buf_printf(out, "  - {name: t%u, stages: [", i);
        for (unsigned left = 1 + dice_roll(d, 3); left > 0; left--) {
            write_stage(d, left, out);
            buf_str(out, left > 1 ? ", " : "]}\n");
        }
    }
}

static void replace_policies(struct history *h)
{
    for (unsigned i = 0; i < HISTORY_POLICIES; i++) {
        CLEANUP(buf_done) struct buf rules;
        buf_init(&rules, DOCUMENT_MAX);
        write_rules(&h->dice, &rules);
        (void)history_publish_policy(h, i, buf_cstr(&rules)); /* otherwise the last version stays */
    }
    history_publish_status(h);
}

/* ---- the node's verdicts */

enum piece_kind { ENROLLED_QUOTE, OTHER_QUOTE, ENCLAVE, PIECE_KINDS };

static json_t *claims;

/* A tree has no negation, so the caller has the best of everything else. `device` is NULL for a guest or a stranger. */
static bool passes_with(const struct policy_stage *stage, const struct device *device, bool has_enrolled_quote,
                        bool has_approvals)
{
    struct appraise_evidence pieces[PIECE_KINDS] = {
        [ENROLLED_QUOTE] = {.format = &tpm2_format, .claims = {.fields = claims}},
        [OTHER_QUOTE] = {.format = &tpm2_format, .claims = {.fields = claims, .key_hash = {1}}},
        [ENCLAVE] = {.format = evidence_find(bytes_str("nitro")), .claims = {.fields = claims, .key_hash = {2}}},
    };
    if (device != NULL)
        memcpy(pieces[ENROLLED_QUOTE].claims.key_hash, device->ak_hash, HASH_LEN);

    char secret[SECRET_NAME_MAX];
    (void)snprintf(secret, sizeof(secret), "own/%s/db", device != NULL ? device->id : "nobody");
    const uint8_t ca[HASH_LEN] = {[HASH_LEN - 1] = 1};
    const struct appraise_facts facts = {.device = device,
                                         .device_key = ca,
                                         .device_ca = ca,
                                         .spiffe_id = "spiffe://example.test/web",
                                         .secret_names = &(const char *){secret},
                                         .secret_count = 1,
                                         .now_ms = NETWORK_NOW_MS,
                                         .evidence = pieces + !has_enrolled_quote,
                                         .evidence_count = PIECE_KINDS - !has_enrolled_quote,
                                         .all_approve = has_approvals};

    static struct appraise_verdict verdict;
    assert_int_equal(appraise(&stage->factors, &facts, &verdict), 0);
    return verdict.code == 0;
}

static bool passes(const struct policy_stage *stage, const struct device *device, bool has_enrolled_quote)
{
    return passes_with(stage, device, has_enrolled_quote, true);
}

static bool passes_a_template(const struct policy *p, const struct device *device)
{
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++) {
        size_t passed = 0;
        while (passed < t->stage_count && passes(&t->stages[passed], device, true))
            passed++;
        if (passed == t->stage_count)
            return true;
    }
    return false;
}

static bool passes_a_stage_without_quote(const struct policy *p, const struct device *device)
{
    for (size_t i = 0; i < p->stage_count; i++)
        if (passes(&p->stages[i], device, false))
            return true;
    return false;
}

/* ---- the comparison */

struct comparison {
    const struct history *history;
    struct tpm_list list;
    unsigned long seed;
};

static void expect(const struct comparison *c, bool holds, const struct document *policy, const char *what)
{
    if (holds)
        return;

    (void)fprintf(stderr, "%.*s", PRINTF_BYTES(policy->text));
    fail_msg("seed %lu: %s", c->seed, what);
}

/* This is what node/release/judge.c asks before the factors. */
static const struct device *find_unrevoked(const struct history *h, const uint8_t key_hash[HASH_LEN],
                                           struct device *ret)
{
    const bool is_enrolled = devices_by_key(shelf_inventory(h->node), key_hash, ret, NULL) == 0;
    return is_enrolled && !status_revokes(shelf_status(h->node), REVOKED_DEVICE, bytes_str(ret->id)) ? ret : NULL;
}

/* Every factor but the PCR value 8 can be met, so without that value the list must be exact. */
static bool is_exact(const struct document *policy)
{
    return memmem(policy->text.p, policy->text.len, PCRS("8"), strlen(PCRS("8"))) == NULL;
}

static void compare_checked(const struct comparison *c, const struct document *policy,
                            const struct tpm_list_policy *row)
{
    size_t admitted = 0, listed = 0;
    expect(c, !passes_a_stage_without_quote(&policy->policy, NULL), policy, "a stranger passes a checked stage");

    for (size_t i = 0; i < HISTORY_WORKLOADS; i++) {
        struct device d;
        if (find_unrevoked(c->history, c->history->workloads[i].device.key_hash, &d) == NULL)
            continue;

        const bool is_listed = tpm_list_admits(&c->list, row, d.ak_hash),
                   opens = passes_a_template(&policy->policy, &d);
        expect(c, !passes_a_stage_without_quote(&policy->policy, &d), policy, "a checked stage needs no quote");
        expect(c, is_listed || !opens, policy, "the node admits a workload that is not listed");
        expect(c, opens || !is_listed || !is_exact(policy), policy, "a listed workload can never pass");
        expect(c, !is_listed || tpm_policy_may_admit(&policy->policy, d.id), policy, "the node expects a refusal");
        admitted += is_listed;
        seen.admitted += opens;
        seen.omitted += !is_listed;
    }

    for (size_t i = 0; i < c->list.key_count; i++)
        listed += tpm_list_admits_at(row, i);
    expect(c, listed == admitted, policy, "a revoked or dropped workload is listed");
    seen.checked++;
}

static void compare_unchecked(const struct comparison *c, const struct document *policy)
{
    bool passes_without_quote = false;
    for (size_t i = 0; i < HISTORY_WORKLOADS; i++)
        passes_without_quote |= passes_a_stage_without_quote(&policy->policy, &c->history->workloads[i].device);

    seen.unchecked++;
    seen.passed_without_quote += passes_without_quote;
}

/* approval_verdicts_test.c compares the approvals themselves. */
static void compare_approvals(const struct comparison *c, const struct document *policy)
{
    const struct policy *p = &policy->policy;
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++) {
        struct approval_rule rule;
        if (approval_rule_find(c->list.rules, bytes_str(p->name), bytes_str(t->name), &rule) == ERR_NOT_FOUND)
            continue;

        seen.needs_approvals++;
        for (size_t i = 0; i < HISTORY_WORKLOADS; i++)
            expect(c, !passes_with(&t->stages[rule.stage - 1], &c->history->workloads[i].device, true, false), policy,
                   "only tokend demands approvals");
    }
}

static void compare_policy(const struct comparison *c, struct bytes name)
{
    const struct shelf *node = c->history->node;
    const struct document *policy = shelf_policy_in_force(node, name);
    const struct tpm_list_policy row = tpm_list_find(&c->list, name);
    const bool is_served = policy != NULL && !status_halts(shelf_status(node), bytes_str(HISTORY_NODE), name);
    assert_int_equal(row.kind != TPM_LIST_MISSING, is_served);

    if (!is_served)
        return;
    compare_approvals(c, policy);
    if (row.kind == TPM_LIST_CHECKED)
        compare_checked(c, policy, &row);
    else
        compare_unchecked(c, policy);
}

static void make_list(const struct history *h, struct buf *out)
{
    CLEANUP(buf_done) struct buf handed;
    buf_init(&handed, SHELF_BUNDLE_MAX);
    shelf_bundle_write(h->node, true, &handed);

    struct shelf *made = NULL;
    struct err err = {0};
    const struct list_inputs in = {NETWORK_NAME, h->now_ms, buf_view(&handed), .first_root = shelf_root(h->node)->note};
    assert_int_equal(list_state_build(&in, &made, &err), 0);
    assert_int_equal(list_write(made, HISTORY_NODE, h->now_ms, out, &err), 0);
    shelf_free(made);
}

static void compare(const struct history *h, unsigned long seed)
{
    CLEANUP(buf_done) struct buf file;
    buf_init(&file, TPM_LIST_FILE_MAX);
    make_list(h, &file);

    struct comparison c = {.history = h, .seed = seed};
    assert_int_equal(tpm_list_parse(buf_view(&file), &c.list), 0);
    for (uint8_t i = 0; i < HISTORY_POLICIES; i++)
        compare_policy(&c, BYTES_OF(((uint8_t[]){'p', '0' + i})));
}

static void the_list_agrees_with_the_node(void **state)
{
    (void)state;
    for (unsigned long seed = first_seed; seed < first_seed + history_count; seed++) {
        struct history h;
        history_init(&h, &net, seed);
        for (unsigned step = 0; step < STEPS; step++) {
            history_step(&h);
            history_step(&h);
            replace_policies(&h);
            compare(&h, seed);
        }
        history_done(&h);
    }

    print_message("%u checked policies admit %u workloads and omit %u; %u of %u unchecked ones pass without a quote\n",
                  seen.checked, seen.admitted, seen.omitted, seen.passed_without_quote, seen.unchecked);
    assert_true(seen.admitted > 0 && seen.omitted > 0 && seen.passed_without_quote > 0 && seen.needs_approvals > 0);
}

/* The comparison would miss a fault in the treatment of a factor that its callers cannot meet. */
static void the_callers_meet_each_factor(void **state)
{
    (void)state;
    struct history h;
    history_init(&h, &net, 1);
    for (size_t i = 0; i < COUNT_OF(leaves); i++) {
        char rules[1024];
        (void)snprintf(rules, sizeof(rules), "stages: [{name: s, need: 1, audit: local, factors: {%s}}]\n", leaves[i]);
        if (!history_publish_policy(&h, 0, rules))
            fail_msg("%s cannot be signed", leaves[i]);

        const struct document *p = h.policies[0].current;
        const bool is_met = passes_a_template(&p->policy, &h.workloads[0].device) ||
                            passes_a_template(&p->policy, &h.workloads[3].device);
        if (is_met != is_exact(p))
            fail_msg("%s is%s met", leaves[i], is_met ? "" : " not");
        assert_int_equal(tpm_policy_is_checked(&p->policy, NULL, NULL), str_equal(leaves[i], QUOTE) || !is_met);
    }
    history_done(&h);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_callers_meet_each_factor),
                                       cmocka_unit_test(the_list_agrees_with_the_node)};
    if (argc > 1)
        history_count = strtoul(argv[1], NULL, 10);
    if (argc > 2)
        first_seed = strtoul(argv[2], NULL, 10);

    network_init(&net);
    claims = json_pack("{s{s{ss}ss}sssi}", "pcrs", "sha256", "7", HASH("7"), "0", MEASUREMENT, "ak_root", HASH("1"),
                       "age_s", 0);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    json_decref(claims);
    network_done(&net);
    return failed;
}
