/* chain_parse_test: tokend's chain parser agrees with the node's on every chain, and parses nothing else. */
#include "common/documents/chain_parse.h"
#include "tests/lib/network.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct network net;

static void assert_same_chain(const struct document *a, const struct document *b)
{
    struct buf x, y;
    assert_int_equal(document_write(a, &x, NULL), 0);
    assert_int_equal(document_write(b, &y, NULL), 0);
    assert_true(bytes_equal(buf_view(&x), buf_view(&y)));
    assert_memory_equal(a->hash, b->hash, HASH_LEN);
    buf_done(&x);
    buf_done(&y);
}

/* Returns the result of chain_parse. */
static int compare_parsers(struct bytes text)
{
    struct document chain, *parsed = NULL;
    struct err err = {0}, expected_err = {0};
    int rc = chain_parse(text, "chain", &chain, &err);
    int expected = document_parse(text, "chain", &parsed, &expected_err);
    assert_int_equal(rc == 0, expected == 0 && parsed->type == DOCUMENT_CHAIN);
    if (rc == 0) {
        assert_same_chain(&chain, parsed);
        chain_parse_done(&chain);
    } else if (strstr(err.text, "not a chain") == NULL) {
        assert_int_equal(rc, expected);
        assert_string_equal(err.text, expected_err.text);
    }
    document_unref(parsed);
    return rc;
}

static void both_agree_after_any_change_of_one_byte(void **state)
{
    static const char replacements[] = "0aA :#\r\n";
    char *text = network_replace(net.chain_text, "stages:\n", "template: t\nclass: c\nlineup: judged\nstages:\n");
    size_t len = strlen(text), accepted = 0, refused = 0;
    (void)state;
    assert_int_equal(compare_parsers(bytes_str(text)), 0);
    for (size_t i = 0; i < len; i++) {
        char original = text[i];
        (void)compare_parsers(BYTES(text, i));
        for (size_t k = 0; k < sizeof(replacements); k++) {
            text[i] = replacements[k];
            if (compare_parsers(BYTES(text, len)) == 0)
                accepted++;
            else
                refused++;
        }
        text[i] = original;
    }
    assert_true(accepted > 100 && refused > 100);
    free(text);
}

static void both_have_the_same_size_limit(void **state)
{
    struct buf text;
    (void)state;
    buf_init(&text, CHAIN_MAX + 1);
    buf_str(&text, net.chain_text);
    while (text.len < CHAIN_MAX)
        buf_str(&text, "\n");
    assert_int_equal(compare_parsers(buf_view(&text)), 0);
    buf_str(&text, "\n");
    assert_int_equal(compare_parsers(buf_view(&text)), ERR_TOO_LONG);
    buf_done(&text);
}

static void other_documents_are_refused_by_their_first_line(void **state)
{
    const char *const others[] = {net.root_text,     net.roster_text, net.inventory_text,       net.policy_text,
                                  net.envelope_text, net.status_text, "enfilade: policy/v1\n[", ""};
    (void)state;
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        struct document chain;
        struct err err = {0};
        assert_int_equal(chain_parse(bytes_str(others[i]), "chain", &chain, &err), ERR_FORMAT);
        assert_non_null(strstr(err.text, "line 1: not a chain"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_agree_after_any_change_of_one_byte),
        cmocka_unit_test(both_have_the_same_size_limit),
        cmocka_unit_test(other_documents_are_refused_by_their_first_line),
    };
    network_init(&net);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    return failed;
}
