/* approval_notes_test: signed approvals parse back as written and prove their entry, and uses are counted even after a
 * disk is lost. */
#include "node/approvals/standing_uses.h"
#include "node/ledger/lost.h"
#include "node/store/salts.h"
#include "tests/lib/ledger_shorthand.h"
#include "tests/lib/scratch.h"
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

#define NOW_MS UINT64_C(1800000000000)

static struct ed25519_key *key;
static struct store *store;
static char folder[128];

static int setup(void **state)
{
    struct err err = {0};
    (void)state;
    scratch_pattern("notes", folder, sizeof(folder));
    assert_non_null(mkdtemp(folder));
    assert_int_equal(secret_setup(&err), 0);
    assert_int_equal(ed25519_key_new(&key, NULL), 0);
    return store_open(folder, (size_t)16 << 20, false, &store, &err);
}

static int teardown(void **state)
{
    char path[160];
    (void)state;
    ed25519_key_free(key);
    store_close(store);
    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", folder, i == 0 ? "data.mdb" : "lock.mdb");
        (void)unlink(path);
    }
    return rmdir(folder);
}

static struct approval sample(enum approval_kind kind)
{
    return (struct approval){.kind = kind,
                             .network = "a.example",
                             .policy = "p",
                             .issued_ms = NOW_MS,
                             .expires_ms = NOW_MS + 900000,
                             .subject = {1},
                             .operation = "open",
                             .stage = "vault",
                             .text = "Opens it",
                             .device = "web-1",
                             .from = "::1",
                             .reason = "why not",
                             .uses = 3,
                             .shares = {{"n1", 3}},
                             .share_count = 1,
                             .signer.name = "alice"};
}

/* Appends its note. */
static void sign(struct approval *a, struct buf *out)
{
    struct buf text;
    buf_init(&text, APPROVAL_MAX);
    approval_text(a, &text);
    ed25519_key_public(key, a->signer.public);
    sha256(buf_view(&text), a->hash);
    a->signature.len = ED25519_SIGNATURE_LEN;
    assert_int_equal(ed25519_sign(key, buf_view(&text), a->signature.bytes), 0);
    buf_done(&text);
    approval_note(a, out);
    assert_true(buf_ok(out));
}

static struct approval reopened(struct approval *a)
{
    struct approval back = {.kind = APPROVAL_YES};
    struct err err = {0};
    struct buf note;
    buf_init(&note, APPROVAL_MAX);
    sign(a, &note);
    if (approval_open(buf_view(&note), a->signer.public, &back, &err) != 0)
        fail_msg("%s in %s", err.text, buf_cstr(&note));
    buf_done(&note);
    return back;
}

static void any_words_read_back(void **state)
{
    static const char awkward[] = "'\"\\#:-{}[],&*!|>%@`~? a1";
    uint64_t seed = 14;
    (void)state;
    for (unsigned round = 0; round < 200; round++) {
        struct approval a = sample(APPROVAL_YES);
        memset(a.reason, 0, sizeof(a.reason));
        for (size_t i = 0; i < (round % 2 == 0 ? round % 5 : round + 1); i++) {
            seed = seed * 6364136223846793005u + 1442695040888963407u;
            a.reason[i] = awkward[(seed >> 33) % (sizeof(awkward) - 1)];
        }
        assert_string_equal(reopened(&a).reason, a.reason);
    }
}

static void fill(char *text, size_t len, char c)
{
    memset(text, c, len);
    text[len] = '\0';
}

static void the_longest_of_each_kind_fits(void **state)
{
    (void)state;
    for (enum approval_kind kind = APPROVAL_YES; kind <= APPROVAL_WITHDRAWAL; kind++) {
        struct approval a = sample(kind);
        char *const names[] = {a.network, a.policy, a.operation, a.stage, a.device, a.signer.name};
        char *const words[] = {a.text, a.reason, a.comment, a.input};
        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
            fill(names[i], NAME_MAX_LEN, 'n');
        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
            fill(words[i], APPROVALS_TEXT_MAX, '\'');
        for (; a.device_count < STANDING_DEVICES_MAX; a.device_count++)
            fill(a.devices[a.device_count], NAME_MAX_LEN, 'd');
        a.uses = STANDING_USES_MAX;
        for (a.share_count = 0; a.share_count < SLOT_MAX; a.share_count++) {
            fill(a.shares[a.share_count].node, NAME_MAX_LEN, (char)('a' + a.share_count));
            a.shares[a.share_count].uses = a.uses;
        }
        assert_int_equal(reopened(&a).kind, kind);
    }
}

static void no_byte_can_change(void **state)
{
    struct approval a = sample(APPROVAL_YES), back;
    struct buf note;
    (void)state;
    buf_init(&note, APPROVAL_MAX);
    sign(&a, &note);
    for (size_t i = 0; i < note.len; i++) {
        note.p[i] ^= 1;
        assert_int_not_equal(approval_open(buf_view(&note), a.signer.public, &back, NULL), 0);
        note.p[i] ^= 1;
        assert_int_not_equal(approval_open(BYTES(note.p, i), a.signer.public, &back, NULL), 0);
    }
    buf_done(&note);
}

static void texts_prove_their_entry_alone(void **state)
{
    struct approval two[2] = {sample(APPROVAL_YES), sample(APPROVAL_YES)}, back;
    struct buf notes;
    uint8_t walk_id[WALK_ID_LEN];
    (void)state;
    buf_init(&notes, (size_t)2 * APPROVAL_MAX);
    memcpy(two[1].signer.name, "bob", 4);
    sign(&two[0], &notes);
    sign(&two[1], &notes);
    context_walk_id(two[0].subject, walk_id);
    struct msg_approver named[] = {approval_in_entry(&two[0]), approval_in_entry(&two[1])};
    const struct msg_entry good = {
        .type = ENTRY_GRANT, .time_ms = NOW_MS, .walk_id = BYTES_OF(walk_id), .approvers = {named, 2}};
    struct msg_entry bad[] = {good, good, good, good};
    assert_int_equal(approval_proves(buf_view(&notes), &good, 1, &back, NULL), 0);
    assert_string_equal(back.signer.name, "bob");
    bad[0].walk_id = BYTES(two[0].subject, WALK_ID_LEN);
    bad[1].type = ENTRY_DENY;
    bad[2].time_ms += 3600000;
    bad[3].approvers.at = named + 1;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_int_equal(approval_proves(buf_view(&notes), &bad[i], 0, &back, NULL), ERR_PROOF);
    assert_int_equal(approval_proves(BYTES(notes.p, notes.len - 1), &good, 1, &back, NULL), ERR_PROOF);
    buf_done(&notes);
}

static void texts_are_erased_with_the_salts(void **state)
{
    struct approval a = sample(APPROVAL_NO);
    struct store_txn *t = NULL;
    struct bytes kept;
    uint64_t count = 0;
    (void)state;
    assert_int_equal(store_begin(store, true, &t, NULL), 0);
    assert_int_equal(salts_put_approvals(t, 4, &a, 1, NULL), 0);
    assert_int_equal(salts_put_approvals(t, 5, &a, 1, NULL), 0);
    assert_int_equal(store_commit(t, NULL), 0);
    assert_int_equal(salts_erase(store, 0, 5, &count, NULL), 0);
    assert_int_equal(store_begin(store, false, &t, NULL), 0);
    assert_int_equal(row_of_entry(t, STORE_APPROVED, 4, &kept), ERR_NOT_FOUND);
    assert_int_equal(row_of_entry(t, STORE_APPROVED, 5, &kept), 0);
    store_abort(t);
}

static void lost_grants_count_as_uses(void **state)
{
    static const uint8_t walks[2][WALK_ID_LEN] = {{1}, {2}};
    const struct msg_entry before = {
        .type = ENTRY_GRANT, .index = 1, .time_ms = NOW_MS - 3600000, .walk_id = BYTES_OF(walks[0])};
    const struct msg_entry since = {
        .type = ENTRY_GRANT, .index = 2, .time_ms = NOW_MS + 1, .walk_id = BYTES_OF(walks[1])};
    struct approval a = sample(APPROVAL_STANDING);
    struct store_txn *t = NULL;
    uint64_t count = 0;
    (void)state;
    assert_int_equal(store_begin(store, true, &t, NULL), 0);
    assert_int_equal(standing_uses_take(t, &a, "n2", &count, NULL), ERR_APPROVALS);
    assert_int_equal(lost_put(t, &before, NULL), 0);
    assert_int_equal(lost_put(t, &since, NULL), 0);
    assert_int_equal(standing_uses_take(t, &a, "n1", &count, NULL), 0);
    assert_int_equal(standing_uses_take(t, &a, "n1", &count, NULL), 0);
    assert_int_equal(count, 3);
    assert_int_equal(standing_uses_take(t, &a, "n1", &count, NULL), ERR_APPROVALS);
    store_abort(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_words_read_back),
        cmocka_unit_test(the_longest_of_each_kind_fits),
        cmocka_unit_test(no_byte_can_change),
        cmocka_unit_test(texts_prove_their_entry_alone),
        cmocka_unit_test(texts_are_erased_with_the_salts),
        cmocka_unit_test(lost_grants_count_as_uses),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
