/* err_test: tests what err_wrap makes of the text that is there. */
#include "common/base/err.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

static void the_inner_text_stays_when_the_code_changes(void **state)
{
    struct err err = {0};
    (void)state;
    (void)err_set(&err, ERR_DEVICE, "web-1 has another TPM");
    assert_int_equal(err_wrap(&err, ERR_DEVICE, "row %d", 3), ERR_DEVICE);
    assert_int_equal(err_wrap(&err, ERR_CONFIG, "network.yaml"), ERR_CONFIG);
    assert_int_equal(err.code, ERR_CONFIG);
    assert_string_equal(err.text, "network.yaml: row 3: web-1 has another TPM");
}

static void a_code_without_a_text_gets_its_sentence(void **state)
{
    struct err fresh = {0}, without_text = {.code = ERR_IO}, cleared = {.code = 0, .text = "an earlier failure"};
    struct err *all[] = {&fresh, &without_text, &cleared};
    (void)state;
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        (void)err_wrap(all[i], ERR_NOMEM, "a.yaml");
        assert_string_equal(all[i]->text, "a.yaml: out of memory");
    }
    assert_int_equal(err_wrap(NULL, ERR_NOMEM, "a.yaml"), ERR_NOMEM);
}

static void a_context_is_not_repeated(void **state)
{
    struct err err = {0};
    (void)state;
    (void)err_set(&err, ERR_FORMAT, "a.yaml: line 2: not a number");
    assert_int_equal(err_wrap(&err, ERR_CONFIG, "a.yaml"), ERR_CONFIG);
    assert_int_equal(err.code, ERR_CONFIG);
    assert_string_equal(err.text, "a.yaml: line 2: not a number");
}

static void a_long_text_loses_its_end(void **state)
{
    struct err err = {0};
    (void)state;
    (void)err_set(&err, ERR_FORMAT, "%-*s", ERR_TEXT_MAX - 1, "inner");
    (void)err_wrap(&err, ERR_CONFIG, "outer");
    assert_int_equal(strlen(err.text), ERR_TEXT_MAX - 1);
    assert_memory_equal(err.text, "outer: inner ", strlen("outer: inner "));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_inner_text_stays_when_the_code_changes),
                                       cmocka_unit_test(a_code_without_a_text_gets_its_sentence),
                                       cmocka_unit_test(a_context_is_not_repeated),
                                       cmocka_unit_test(a_long_text_loses_its_end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
