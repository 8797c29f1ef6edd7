/* admission_test: tests the answers of admission_of for each kind of requester, and the causes of readers_check. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/admission/readers.h"
#include "common/base/cleanup.h"
#include "common/factors/evidence.h"
#include "common/factors/fleet.h"
#include "tests/lib/network.h"
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HEX_16 "0123456789abcdef"
#define HEX HEX_16 HEX_16 HEX_16 HEX_16
#define ALL(children) "{all: [" children "]}"
#define ANY(children) "{any: [" children "]}"
#define AND ", "
#define NAME(patterns) "{device_name: {patterns: [" patterns "]}}"
#define WEB NAME("\"web-*\"")
#define TPM "{evidence: {format: tpm2, pcrs: [{index: 7, values: [" HEX "]}]}}"
#define ROOTED(roots) "{evidence: {format: tpm2, ak_roots: [" roots "], pcrs: [{index: 7, values: [" HEX "]}]}}"
#define FLEET ROOTED(FLEET_MARK AND HEX)
#define TOKEN_OF(issuer, subjects)                                                                                     \
    "{evidence: {format: jwt, issuer: [" issuer "], subject: [" subjects "], roots: [" HEX "]}}"
#define TOKEN(subjects) TOKEN_OF("ci", subjects)
#define OWN "{own_secrets: {prefix: shop/}}"
#define OWN_ACCOUNT "{own_secrets: {prefix: shop/, subject: \"sa:*\"}}"
#define PLACE "{network: {cidrs: [\"127.0.0.0/8\"]}}"
#define QUOTA "{quota: {count: 5, window_s: 60, per: device}}"
#define APPROVAL "{approvals: {count: 1, of: people, text: why, within_s: 60}}"

/* Its inventory has web-1 with a TPM, and web-2 without. Its root has a device CA. */
static struct network net;

static struct document *parse(const char *text)
{
    struct document *d = NULL;
    struct err err = {};
    if (document_parse(bytes_str(text), "test", &d, &err) != 0)
        fail_msg("%s", err.text);
    return d;
}

/* The only approver has the laptop web-2. */
static struct document *policy_of(const char *first, const char *second)
{
    CLEANUP(buf_done) struct buf b = {.max = 8192};
    buf_put(&b, BYTES(net.policy_text, (size_t)(strstr(net.policy_text, "stages:\n") - net.policy_text)));
    if (strstr(second, "approvals") != NULL) {
        buf_str(&b, "approvers: [{name: people, people: [{devices: [web-2], key: \"");
        note_key_text(&net.vkey[KEY_OTHER], &b);
        buf_str(&b, "\"}]}]\n");
    }
    buf_printf(&b, "stages:\n  - {name: gate, need: 1, audit: local, factors: %s}\n", first);
    buf_printf(&b, "  - {name: vault, need: 1, audit: local, factors: %s}\n", second);
    return parse(buf_cstr(&b));
}

static struct document *status_revoking(const char *workload)
{
    char *text = network_replace(net.status_text, "web-9", workload);
    struct document *d = parse(text);
    free(text);
    return d;
}

static void add_reader(void *out, const struct requester *who, enum admitted how)
{
    static const char *const kinds[] = {"guest:", "certified:", "on-enrolled:"};
    const char *name = who->evidence != NULL ? evidence_asked(who->evidence) : "";
    if (who->device != NULL)
        buf_str(out, who->device->id);
    else
        buf_printf(out, "%s%.8s", kinds[who->kind], who->subject != NULL ? who->subject : name);
    buf_str(out, how == ADMITTED_YES ? " " : "? ");
}

struct row {
    const char *readers; /* a question mark stands for "perhaps" */
    int code;
    const char *first, *second, *secret, *revoked;
    bool has_ca;
};

static void check_row(const struct row *r)
{
    struct document *policy = policy_of(r->first, r->second != NULL ? r->second : r->first);
    struct document *status = status_revoking(r->revoked != NULL ? r->revoked : "web-9");
    struct document root = *net.root;
    root.root.device_ca_count = r->has_ca;
    root.root.admits_enrolled_keys = true;
    const struct admission_question q = {&policy->policy, .secret_name = r->secret, .root = &root, .status = status};

    CLEANUP(buf_done) struct buf readers = {.max = 1024};
    assert_true(readers_each_workload(&q, net.inventory, add_reader, &readers));
    readers_each_other(&q, add_reader, &readers);

    CLEANUP(readers_search_done) struct readers_search search = {.inventory = net.inventory};
    struct err err = {};
    const int rc = readers_check(&q, &search, &err);
    if (!str_equal(buf_cstr(&readers), r->readers) || rc != r->code)
        fail_msg("%s has the readers '%s' and not '%s', and the cause '%s'", r->first, buf_cstr(&readers), r->readers,
                 err.text);
    document_unref(status);
    document_unref(policy);
}

#define CHECK(...) check_row(&(struct row){__VA_ARGS__})

static void workloads_need_their_name_and_their_tpm(void **)
{
    CHECK("web-1 web-2 ", 0, .first = ALL(WEB AND QUOTA));
    CHECK("web-1? web-2? ", 0, .first = ALL(WEB AND PLACE));
    CHECK("web-1? ", 0, .first = ALL(WEB AND TPM));
    CHECK("web-2 ", 0, .first = WEB, .second = NAME("web-2"));
    CHECK("", ERR_NOT_FOUND, .first = ALL(NAME("web-2") AND TPM));
    CHECK("", ERR_REVOKED, .first = ALL(WEB AND TPM), .revoked = "web-1");
}

static void a_token_admits_its_subject_and_no_workload(void **)
{
    CHECK("guest:a guest:b ", 0, .first = TOKEN("a, b"));
    CHECK("guest:b ", 0, .first = TOKEN("a, b"), .second = TOKEN("b"));
    CHECK("guest:sa:*? guest:sa:api ", 0, .first = TOKEN("\"sa:*\""), .second = TOKEN("\"sa:api\""));
    CHECK("guest:a? guest:b? ", 0, .first = TOKEN("a"), .second = TOKEN_OF("other", "b"));
    CHECK("web-1? on-enrolled:a ", 0, .first = ALL(NAME("web-1") AND TOKEN("a")));
}

static void a_device_factor_locks_guests_out(void **)
{
    CHECK("web-1 on-enrolled:a ", 0, .first = ANY(NAME("web-1") AND TOKEN("a")));
    CHECK("web-1 certified:a ", 0, .first = ANY(NAME("web-1") AND TOKEN("a")), .has_ca = true);
    CHECK("on-enrolled:a ", ERR_REVOKED, .first = ANY(NAME("web-1") AND TOKEN("a")), .revoked = "web-1");
    CHECK("web-1? web-2? certified:? ", 0, .first = PLACE, .has_ca = true);
}

static void a_fleet_admits_its_keys(void **)
{
    CHECK("guest:01234567? ", 0, .first = FLEET);
    CHECK("", ERR_NOT_FOUND, .first = ROOTED(FLEET_MARK));
    CHECK("web-1? guest:tpm2? ", 0, .first = ROOTED(HEX));
}

static void own_secrets_have_one_reader(void **)
{
    CHECK("web-2 ", 0, .first = OWN, .secret = "shop/web-2/key");
    CHECK("", ERR_NOT_FOUND, .first = ALL(OWN AND TPM), .secret = "shop/web-2/key");
    CHECK("", ERR_NOT_FOUND, .first = OWN, .secret = "shop/web-3/key");
    CHECK("", ERR_REVOKED, .first = OWN, .secret = "shop/web-2/key", .revoked = "web-2");
    CHECK("", ERR_POLICY, .first = OWN, .secret = "shop/db");
    CHECK("on-enrolled:a ", ERR_NOT_FOUND, .first = ALL(ANY(TOKEN("a") AND NAME("web-1")) AND OWN),
          .secret = "shop/web-2/key");
    CHECK("web-1 ", 0, .first = ANY(OWN AND NAME("web-1")), .secret = "shop/db");
    CHECK("guest:sa:* ", 0, .first = ALL(TOKEN("job, \"sa:*\"") AND OWN_ACCOUNT));
    CHECK("guest:sa:api ", 0, .first = ALL(TOKEN("\"sa:*\"") AND OWN_ACCOUNT), .secret = "shop/api/key");
    CHECK("", ERR_NOT_FOUND, .first = ALL(TOKEN("\"sa:web\"") AND OWN_ACCOUNT), .secret = "shop/api/key");
}

static void nobody_approves_their_own_request(void **)
{
    CHECK("web-1 ", 0, .first = WEB, .second = ALL(WEB AND APPROVAL));
    CHECK("", ERR_APPROVALS, .first = NAME("web-2"), .second = APPROVAL);
    CHECK("on-enrolled:a ", ERR_APPROVALS, .first = TOKEN("a"), .second = APPROVAL);
}

static void known_pcrs_decide(void **)
{
    struct document *policy = policy_of(TPM, TPM);
    const struct admission_question q = {.policy = &policy->policy};
    json_auto_t *right = json_pack("{ss}", "pcrs.7", HEX), *wrong = json_pack("{ss}", "pcrs.7", FLEET_MARK);
    const struct device *d = &net.inventory->inventory.devices[0];

    assert_int_equal(admission_of(&q, &(struct requester){REQUESTER_ENROLLED, d, .pcrs = right}, NULL), ADMITTED_YES);
    assert_int_equal(admission_of(&q, &(struct requester){REQUESTER_ENROLLED, d, .pcrs = wrong}, NULL), ADMITTED_NO);
    assert_int_equal(admission_of(&q, &(struct requester){}, NULL), ADMITTED_NO);
    document_unref(policy);
}

static void a_pin_closes_a_version_once_a_token_suffices(void **)
{
    struct document *measured = policy_of(TPM, TPM), *weaker = policy_of(ANY(TPM AND TOKEN("a")), TPM);
    struct document *envelope = parse(net.envelope_text);
    envelope->envelope.stages[0].pin.count = 1;

    struct admission_question q = {&measured->policy, .envelope = &envelope->envelope};
    struct readers_search search = {.inventory = net.inventory};
    assert_int_equal(readers_check(&q, &search, NULL), 0);
    q.policy = &weaker->policy;
    assert_int_equal(readers_check(&q, &search, NULL), ERR_POLICY);

    document_unref(envelope);
    document_unref(weaker);
    document_unref(measured);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(workloads_need_their_name_and_their_tpm),
        cmocka_unit_test(a_token_admits_its_subject_and_no_workload),
        cmocka_unit_test(a_device_factor_locks_guests_out),
        cmocka_unit_test(a_fleet_admits_its_keys),
        cmocka_unit_test(own_secrets_have_one_reader),
        cmocka_unit_test(nobody_approves_their_own_request),
        cmocka_unit_test(known_pcrs_decide),
        cmocka_unit_test(a_pin_closes_a_version_once_a_token_suffices),
    };
    network_init(&net);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    return failed;
}
