/* approval_verdicts_test: tokend counts the same approvals as the node, for random policies, requests and notes.
 *
 * usage: approval_verdicts_test [COUNT [FIRST_SEED]] */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/admission/tpm_policy.h"
#include "common/base/macros.h"
#include "common/documents/approval_check.h"
#include "common/walk/tpm_list.h"
#include "node/tokend/approval_verify.h"
#include "node/tpm_list/list_write.h"
#include "tests/lib/history.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PEOPLE 5u /* the first keys of the network, of which the last is in no set */
#define POLICIES 10u
#define REQUESTS 20u /* for each policy */
#define WITHIN_MS 900000u

static struct network net;
static unsigned long history_count = 20, first_seed = 1;
static const char *const workloads[] = {"", "web-0", "web-1", "db-0"};

static struct {
    unsigned accepted, refused, undemanded;
} seen;

/* ---- random policies */

static void write_people(struct dice *d, struct buf *out)
{
    for (unsigned i = 0; i < PEOPLE - 1; i++) {
        buf_str(out, i > 0 ? ", {key: " : "{key: ");
        note_key_text(&net.vkey[i], out);
        if (dice_one_in(d, 4))
            buf_printf(out, ", devices: [%s%s]", workloads[1 + dice_roll(d, 2)], dice_one_in(d, 2) ? ", db-0" : "");
        buf_str(out, "}");
    }
}

static void write_stage(struct dice *d, unsigned number, struct buf *out)
{
    buf_printf(out, "{name: s%u, need: 1, audit: local, factors: {%s: [{network: {cidrs: [\"::/0\"]}}, ", number,
               dice_one_in(d, 12) ? "any" : "all");
    if (dice_one_in(d, 12))
        buf_str(out, "{device: enrolled}");
    else
        buf_printf(out, "{approvals: {count: %u, of: people, text: \"it's\", within_s: %u%s}}", 1 + dice_roll(d, 3),
                   WITHIN_MS / 1000, dice_one_in(d, 12) ? ", standing: {uses: 1, lifetime_s: 60}" : "");
    buf_str(out, "]}}");
}

static const struct document *replace_policy(struct history *h)
{
    CLEANUP(buf_done) struct buf people = {0}, rules = {0};
    buf_init(&people, DOCUMENT_MAX);
    buf_init(&rules, DOCUMENT_MAX);
    write_people(&h->dice, &people);

    buf_str(&rules, "templates:\n");
    for (unsigned i = 0, count = 1 + dice_roll(&h->dice, 2); i < count; i++) {
        buf_printf(&rules, "  - {name: t%u, stages: [", i);
        for (unsigned left = 1 + dice_roll(&h->dice, 2); left > 0; left--) {
            write_stage(&h->dice, left, &rules);
            buf_str(&rules, left > 1 ? ", " : "]}\n");
        }
    }

    h->people = buf_cstr(&people);
    assert_true(history_publish_policy(h, 0, buf_cstr(&rules)));
    h->people = NULL;
    if (h->revoked_approver == NULL && dice_one_in(&h->dice, POLICIES / 2))
        h->revoked_approver = net.vkey[dice_roll(&h->dice, PEOPLE)].public;
    history_publish_status(h);
    return h->policies[0].current;
}

/* ---- random notes */

static void spoil(struct dice *d, uint64_t now_ms, struct approval *a)
{
    switch (dice_roll(d, 40)) {
    case 0:
        a->kind = APPROVAL_NO;
        break;
    case 1:
        a->subject[0] ^= 1;
        break;
    case 2:
        a->secret[0] ^= 1;
        break;
    case 3:
        WORDS_COPY(a->stage, "s9");
        break;
    case 4:
        WORDS_COPY(a->policy, "p1");
        break;
    case 5:
        WORDS_COPY(a->device, str_equal(a->device, "web-1") ? "" : "web-1");
        break;
    case 6:
        a->expires_ms = now_ms - APPROVAL_VERIFY_SLACK_MS - 1000;
        a->issued_ms = a->expires_ms - WITHIN_MS;
        break;
    default:
        break;
    }
}

/* The free texts look like the lines that tokend reads. */
static void make_note(struct history *h, const struct approval_context *c, struct approval *a, struct buf *text)
{
    const unsigned person = dice_roll(&h->dice, PEOPLE);
    *a = c->asked;
    a->expires_ms = h->now_ms + 1000 + UINT64_C(1000) * dice_roll(&h->dice, WITHIN_MS / 1000);
    a->issued_ms = a->expires_ms - WITHIN_MS;
    WORDS_COPY(a->from, "expires: 2000-01-01T00:00:00Z");
    WORDS_COPY(a->comment, dice_one_in(&h->dice, 2) ? "device: db-0" : "");
    spoil(&h->dice, h->now_ms, a);

    buf_init(text, APPROVAL_MAX);
    approval_text(a, text);
    a->signer = net.vkey[person];
    a->signature.len = ED25519_SIGNATURE_LEN;
    assert_int_equal(ed25519_sign(net.key[person], buf_view(text), a->signature.bytes), 0);
}

/* ---- the comparison */

static int verify(const struct history *h, struct bytes rules, const struct policy_template *t,
                  const struct approval_context *c, struct msg_token_approval *notes, size_t count)
{
    static const uint8_t other[ENVELOPE_ID_LEN] = {9};
    struct msg_token_share share = {.envelope_id = BYTES_OF(other)};
    const struct msg_token_release m = {.policy_name = bytes_str("p0"),
                                        .envelope_id = BYTES_OF(c->asked.secret),
                                        .stage = t->stage_count,
                                        .others = {&share, c->asked.others[0] != '\0'},
                                        .approvals = {notes, count}};
    static struct release r;
    WORDS_COPY(r.template, t->name);
    memcpy(r.session.sid, c->asked.subject, HASH_LEN);

    const struct approval_facts facts = {rules, bytes_str(c->asked.device), h->now_ms};
    return approval_verify(&facts, &m, &r, &(struct err){0});
}

static struct approval_context make_context(struct dice *d, const struct policy_template *t)
{
    static const uint8_t other[ENVELOPE_ID_LEN] = {9};
    struct approval_context c = {
        .terms = tpm_policy_approvals(t),
        .asked = {
            .network = NETWORK_NAME, .policy = "p0", .operation = "open", .reason = "session: 00", .secret = {7}}};
    WORDS_COPY(c.asked.stage, t->stages[t->stage_count - 1].name);
    WORDS_COPY(c.asked.text, c.terms->text);
    WORDS_COPY(c.asked.device, workloads[dice_roll(d, COUNT_OF(workloads))]);
    c.asked.subject[0] = (uint8_t)dice_roll(d, 256);
    context_other_secrets(&(const uint8_t *){other}, dice_roll(d, 2), c.asked.others);
    return c;
}

static void compare_request(struct history *h, struct bytes rules, const struct policy_template *t, unsigned long seed)
{
    const struct approval_context c = make_context(&h->dice, t);
    const size_t count = c.terms->count - dice_one_in(&h->dice, 8);
    struct approval notes[3];
    struct buf texts[3];
    struct msg_token_approval passed[3];
    struct approval_tally tally = {.count = 0};
    for (size_t i = 0; i < count; i++) {
        make_note(h, &c, &notes[i], &texts[i]);
        passed[i] = (struct msg_token_approval){BYTES_OF(notes[i].signer.public), buf_view(&texts[i]),
                                                signature_view(&notes[i].signature)};
        approval_tally_add(&c, shelf_status(h->node), h->now_ms, &notes[i], &tally);
    }

    /* Without a TPM, tokend takes the workload from the first approval. */
    const bool is_comparable = c.asked.device[0] != '\0' || count == 0 || notes[0].device[0] == '\0';
    const bool node_accepts = tally.count == c.terms->count, accepts = verify(h, rules, t, &c, passed, count) == 0;
    if (is_comparable && accepts != node_accepts)
        fail_msg("seed %lu: only %s accepts, under\n%.*s", seed, accepts ? "tokend" : "the node",
                 PRINTF_BYTES(h->policies[0].current->text));

    seen.accepted += accepts;
    seen.refused += !accepts;
    for (size_t i = 0; i < count; i++)
        buf_done(&texts[i]);
}

static void compare_policy(struct history *h, unsigned long seed)
{
    const struct policy *p = &replace_policy(h)->policy;
    CLEANUP(buf_done) struct buf file;
    buf_init(&file, TPM_LIST_FILE_MAX);
    struct tpm_list list;
    assert_int_equal(list_write(h->node, HISTORY_NODE, h->now_ms, &file, &(struct err){0}), 0);
    assert_int_equal(tpm_list_parse(buf_view(&file), &list), 0);

    for (unsigned i = 0; i < REQUESTS; i++) {
        const struct policy_template *t = &p->templates[dice_roll(&h->dice, (unsigned)p->template_count)];
        if (tpm_policy_needs_approvals(p)) {
            compare_request(h, list.rules, t, seed);
        } else {
            assert_int_equal(verify(h, list.rules, t, &(struct approval_context){0}, NULL, 0), 0);
            seen.undemanded++;
        }
    }
}

static void tokend_agrees_with_the_node(void **state)
{
    (void)state;
    for (unsigned long seed = first_seed; seed < first_seed + history_count; seed++) {
        struct history h;
        history_init(&h, &net, seed);
        h.uses_parts = false;
        for (unsigned i = 0; i < POLICIES; i++)
            compare_policy(&h, seed);
        history_done(&h);
    }

    print_message("tokend accepts %u requests, refuses %u, and demands nothing of %u\n", seen.accepted, seen.refused,
                  seen.undemanded);
    assert_true(seen.accepted > 0 && seen.refused > 0 && seen.undemanded > 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(tokend_agrees_with_the_node)};
    if (argc > 1)
        history_count = strtoul(argv[1], NULL, 10);
    if (argc > 2)
        first_seed = strtoul(argv[2], NULL, 10);

    network_init(&net);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    return failed;
}
