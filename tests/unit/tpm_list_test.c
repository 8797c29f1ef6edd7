/* tpm_list_test: the reader of tokend's list finds its rows, and refuses every damaged file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/cleanup.h"
#include "tests/lib/quoted_request.h"
#include <string.h>

#define LIST_AT (sizeof(TPM_LIST_MAGIC) - 1 + 8)           /* in the file */
#define DOCUMENTS_LEN (8 + strlen("documents") + HASH_LEN) /* of the whole second section */
#define COUNTS_AT 24u                                      /* in the list */

static struct buf file;
static struct tpm_list list;

static int begin(void **state)
{
    (void)state;
    buf_init(&file, 4096);
    quoted_list_write(&file);
    return tpm_list_parse(buf_view(&file), &list);
}

static int end(void **state)
{
    (void)state;
    buf_done(&file);
    return 0;
}

static void it_has_what_was_written(void **state)
{
    (void)state;
    struct bytes documents;
    assert_int_equal(tpm_list_documents(buf_view(&file), &documents), 0);
    assert_true(bytes_is(documents, "documents"));

    assert_true(list.made_ms == 1234 && list.status_version == 56 && bytes_is(list.root, "root"));
    assert_true(list.key_count == 2 && list.policy_count == 3);
}

static void a_policy_is_found_by_its_exact_name(void **state)
{
    (void)state;
    assert_int_equal(tpm_list_find(&list, bytes_str("checked")).kind, TPM_LIST_CHECKED);
    assert_int_equal(tpm_list_find(&list, bytes_str("unchecked")).kind, TPM_LIST_UNCHECKED);
    assert_int_equal(tpm_list_find(&list, bytes_str("missing")).kind, TPM_LIST_MISSING);

    assert_int_equal(tpm_list_find(&list, bytes_str("uncheck")).kind, TPM_LIST_MISSING);
    assert_int_equal(tpm_list_find(&list, bytes_str("unchecked2")).kind, TPM_LIST_MISSING);
    assert_int_equal(tpm_list_find(&list, BYTES("unchecked\0", 10)).kind, TPM_LIST_MISSING);
    assert_int_equal(tpm_list_find(&list, BYTES_NONE).kind, TPM_LIST_MISSING);
}

static void a_policy_admits_only_the_keys_of_its_bits(void **state)
{
    (void)state;
    const struct tpm_list_policy checked = tpm_list_policy_at(&list, 0), absent = tpm_list_find(&list, BYTES_NONE);
    for (size_t i = 0; i < list.key_count; i++) {
        const uint8_t *key = tpm_list_key_at(&list, i).p;
        assert_int_equal(tpm_list_admits(&list, &checked, key), bytes_is(tpm_list_workload_at(&list, i), "web-0"));
        assert_false(tpm_list_admits(&list, &absent, key));
    }

    assert_false(tpm_list_admits(&list, &checked, (uint8_t[HASH_LEN]){0}));
    assert_false(tpm_list_admits_at(&checked, 8));
}

static void an_unknown_kind_releases_nothing(void **state)
{
    (void)state;
    file.p[list.policies.p - file.p + TPM_LIST_NAME_LEN] = TPM_LIST_CHECKED + 1;
    assert_int_equal(tpm_list_policy_at(&list, 0).kind, TPM_LIST_MISSING);
}

/* Damaged documents must not end the releases. */
static void each_damaged_byte_is_noticed_in_its_own_section(void **state)
{
    (void)state;
    for (size_t i = 0; i < file.len; i++) {
        const bool is_in_list = i < file.len - DOCUMENTS_LEN;
        file.p[i] ^= 1;
        assert_int_equal(tpm_list_parse(buf_view(&file), &list), is_in_list ? ERR_INTEGRITY : 0);
        if (!is_in_list)
            assert_int_equal(tpm_list_documents(buf_view(&file), &(struct bytes){0}), ERR_INTEGRITY);
        file.p[i] ^= 1;
    }
}

static void a_short_file_is_refused(void **state)
{
    (void)state;
    for (size_t len = 0; len < file.len; len++) {
        assert_int_equal(tpm_list_parse(BYTES(file.p, len), &list), len < file.len - DOCUMENTS_LEN ? ERR_INTEGRITY : 0);
        assert_int_equal(tpm_list_documents(BYTES(file.p, len), &(struct bytes){0}), ERR_INTEGRITY);
    }
}

static int parse_with_right_hash(void)
{
    CLEANUP(buf_done) struct buf other;
    buf_init(&other, 4096);
    quoted_list_wrap(BYTES(file.p + LIST_AT, file.len - DOCUMENTS_LEN - HASH_LEN - LIST_AT), BYTES_NONE, &other);
    return tpm_list_parse(buf_view(&other), &(struct tpm_list){0});
}

/* The program that writes the list may be compromised, so a right hash proves nothing about the counts. */
static void the_counts_must_fit_the_length(void **state)
{
    (void)state;
    assert_int_equal(parse_with_right_hash(), 0);
    for (unsigned bit = 0; bit < 64; bit++) {
        uint8_t *at = &file.p[LIST_AT + COUNTS_AT + bit / 8];
        *at ^= (uint8_t)(1U << bit % 8);
        assert_int_equal(parse_with_right_hash(), ERR_INTEGRITY);
        *at ^= (uint8_t)(1U << bit % 8);
    }
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        CASE(it_has_what_was_written),
        CASE(a_policy_is_found_by_its_exact_name),
        CASE(a_policy_admits_only_the_keys_of_its_bits),
        CASE(an_unknown_kind_releases_nothing),
        CASE(each_damaged_byte_is_noticed_in_its_own_section),
        CASE(a_short_file_is_refused),
        CASE(the_counts_must_fit_the_length),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
