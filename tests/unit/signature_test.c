/* signature_test: every bit of a signature in the SSHSIG form counts, and a log entry names an approver's exact one. */
#include "common/crypto/hash.h"
#include "common/documents/approval_check.h"
#include "common/documents/document.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

#define NOW_MS UINT64_C(1800000000000)
#define TEXT bytes_str("enfilade: trial/v1\n")

static struct ed25519_key *key;
static struct note_key public = {.name = "alice"};

static int setup(void **state)
{
    (void)state;
    assert_int_equal(secret_setup(NULL), 0);
    assert_int_equal(ed25519_key_new(&key, NULL), 0);
    ed25519_key_public(key, public.public);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    ed25519_key_free(key);
    return 0;
}

static struct signature by_card(struct bytes text)
{
    uint8_t message[SSHSIG_MESSAGE_LEN];
    struct signature s;
    assert_int_equal(ed25519_sign(key, signature_sshsig_message(text, message), s.bytes), 0);
    signature_wrap_card(&s);
    return s;
}

static struct signature by_fido2(struct bytes text, uint8_t counter)
{
    static const char head[] = "\0\0\0\x1a" SSH_FIDO2_ED25519 "\0\0\0\x40";
    const uint8_t tail[] = {0x01, 0, 0, 0, counter};
    uint8_t message[SSHSIG_MESSAGE_LEN], data[HASH_LEN + sizeof(tail) + HASH_LEN];
    sha256(bytes_str("ssh:"), data);
    memcpy(data + HASH_LEN, tail, sizeof(tail));
    sha256(signature_sshsig_message(text, message), data + HASH_LEN + sizeof(tail));

    struct signature s = {.len = SIGNATURE_FIDO2_LEN};
    memcpy(s.bytes, head, sizeof(head) - 1);
    assert_int_equal(ed25519_sign(key, BYTES_OF(data), s.bytes + sizeof(head) - 1), 0);
    memcpy(s.bytes + s.len - sizeof(tail), tail, sizeof(tail));
    return s;
}

static int verify(enum signature_forms forms, struct bytes signature)
{
    return signature_verify(forms, public.public, TEXT, signature, NULL);
}

static void every_bit_and_byte_counts(void **state)
{
    struct signature both[] = {by_card(TEXT), by_fido2(TEXT, 1)};
    (void)state;
    for (struct signature *s = both; s < both + 2; s++) {
        assert_int_equal(verify(SIGNATURE_ANY_FORM, signature_view(s)), 0);
        assert_int_equal(verify(SIGNATURE_PLAIN_ONLY, signature_view(s)), ERR_SIGNATURE);
        for (unsigned bit = 0; bit < 8u * s->len; bit++) {
            s->bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
            assert_int_equal(verify(SIGNATURE_ANY_FORM, signature_view(s)), ERR_SIGNATURE);
            s->bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        }
        for (size_t len = 0; len < s->len; len++)
            assert_int_equal(verify(SIGNATURE_ANY_FORM, BYTES(s->bytes, len)), ERR_SIGNATURE);
    }
}

static struct approval approval_with_counter(uint8_t counter, struct buf *ret_note)
{
    struct approval a = {.kind = APPROVAL_YES,
                         .network = "a.example",
                         .policy = "p",
                         .operation = "open",
                         .stage = "gate",
                         .text = "Open it",
                         .issued_ms = NOW_MS,
                         .expires_ms = NOW_MS + 60000,
                         .signer = public};
    buf_init(ret_note, APPROVAL_MAX);
    approval_text(&a, ret_note);
    sha256(buf_view(ret_note), a.hash);
    a.signature = by_fido2(buf_view(ret_note), counter);

    ret_note->len = 0;
    approval_note(&a, ret_note);
    return a;
}

static void an_entry_names_the_exact_signature(void **state)
{
    struct buf logged_note, other_note;
    struct approval back;
    const struct approval logged = approval_with_counter(1, &logged_note);
    (void)approval_with_counter(2, &other_note);
    (void)state;

    uint8_t walk_id[WALK_ID_LEN];
    context_walk_id(logged.subject, walk_id);
    struct msg_approver named = approval_in_entry(&logged);
    const struct msg_entry entry = {
        .type = ENTRY_GRANT, .time_ms = NOW_MS, .walk_id = BYTES_OF(walk_id), .approvers = {&named, 1}};
    assert_int_equal(approval_proves(buf_view(&logged_note), &entry, 0, &back, NULL), 0);
    assert_int_equal(approval_proves(buf_view(&other_note), &entry, 0, &back, NULL), ERR_PROOF);

    assert_int_equal(setenv("ENFILADE_MUTANT", "APPROVAL_EXACT", 1), 0);
    assert_int_equal(approval_proves(buf_view(&other_note), &entry, 0, &back, NULL), 0);
    assert_int_equal(unsetenv("ENFILADE_MUTANT"), 0);
    buf_done(&logged_note);
    buf_done(&other_note);
}

/* One approver signs twice, and a stage needs two. */
static void an_approver_counts_once_and_only_if_the_root_accepts_the_form(void **state)
{
    struct buf notes[2];
    const struct approval twice[] = {approval_with_counter(1, &notes[0]), approval_with_counter(2, &notes[1])};
    struct approver_set set = {.people = &(struct approver){.key = public}, .count = 1};
    const struct approvals_terms terms = {.set = &set, .count = 2, .within_ms = 60000};
    const struct document status = {.type = DOCUMENT_STATUS};
    struct approval_context context = {.terms = &terms, .need = 1, .asked = twice[0]};
    (void)state;

    for (context.forms = SIGNATURE_PLAIN_ONLY; context.forms <= SIGNATURE_ANY_FORM; context.forms++) {
        struct approval_tally tally = {.count = 0};
        approval_tally_add(&context, &status, NOW_MS, &twice[0], &tally);
        approval_tally_add(&context, &status, NOW_MS, &twice[1], &tally);
        assert_int_equal(tally.count, context.forms == SIGNATURE_ANY_FORM ? 1 : 0);
    }
    buf_done(&notes[0]);
    buf_done(&notes[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_bit_and_byte_counts),
        cmocka_unit_test(an_entry_names_the_exact_signature),
        cmocka_unit_test(an_approver_counts_once_and_only_if_the_root_accepts_the_form),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
