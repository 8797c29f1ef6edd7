/* punycode_test: texts in any language survive the round trip through their signed form, and cannot hide characters. */
#include "common/base/punycode.h"
#include "common/base/unicode_line.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const char *encoded(const char *typed)
{
    static char form[UNICODE_LINE_SIGNED_MAX + 1];
    unicode_line_text back;
    struct err err = {0};
    if (unicode_line_encode(bytes_str(typed), form, &err) != 0)
        fail_msg("%s: %s", typed, err.text);
    for (const char *c = form; *c != '\0'; c++)
        assert_in_range(*c, ' ', '~');
    assert_string_equal(unicode_line_decode(form, back), typed);
    return form;
}

static void is_refused(const char *typed, const char *words)
{
    char form[UNICODE_LINE_SIGNED_MAX + 1];
    struct err err = {0};
    assert_int_equal(unicode_line_encode(bytes_str(typed), form, &err), ERR_FORMAT);
    if (strstr(err.text, words) == NULL)
        fail_msg("'%s' lacks '%s'", err.text, words);
}

/* The expected values are those of Python's codec "punycode". */
static void test_signed_forms(void **state)
{
    (void)state;
    assert_string_equal(encoded("Öffnet die Kundendatenbank - für 1 Tag"),
                        "xn--ffnet die Kundendatenbank - fr 1 Tag-6uc78l");
    assert_string_equal(encoded("Открывает базу данных"), "xn--  -njc6ebbefxfz3a3ca7a4afw7b1go");
    assert_string_equal(encoded("顧客データベースを開きます"), "xn--w8jya7h6c8i9a5czizmc7021jcizgw0h");
    assert_string_equal(encoded("يفتح قاعدة البيانات"), "xn--  -ctdbaaffgiy0a3kpesa2byb7cn");
    assert_string_equal(encoded("ग्राहक डेटाबेस"), "xn-- -tudf8aj1exa3ed3cf0id7e");
    assert_string_equal(encoded("🔑"), "xn--kv8h");
    assert_string_equal(encoded("C:\\users\\it's #1"), "C:\\users\\it's #1");
    assert_string_equal(encoded(""), "");
}

static void test_scripts_that_need_invisible_characters(void **state)
{
    (void)state;
    (void)encoded("می\u200cخواهم");
    (void)encoded("ශ්\u200dරී ලංකා");
    (void)encoded("❤\ufe0f\u200d🔥");
    (void)encoded("葛\U000e0100城");
    (void)encoded("«\u00a0urgent\u202f!\u00a0»");
}

static void test_hidden_characters_are_refused(void **state)
{
    (void)state;
    is_refused("one\ntwo", "character 4 is a line break");
    is_refused("\x1b[2J", "U+001B");
    is_refused("é\xc2\x9b", "character 2 is a line break or control character (U+009B)");
    is_refused("a\u2028b", "U+2028");
    is_refused((const char[]){'a', '\xe2', '\x80', '\xae', '\0'}, "text direction (U+202E)");
    is_refused((const char[]){'\xe2', '\x81', '\xa7', '\0'}, "text direction (U+2067)");
    is_refused("pay\u200broll", "U+200B");
    is_refused("pay\u200droll", "joiner that has no effect");
    is_refused("ی\u200c\u200cخ", "character 3");
    is_refused("❤\ufe0f\ufe01", "selector that has no effect");
    is_refused("ok\U000e0041", "U+E0041");
    is_refused("\u3164", "U+3164");
    is_refused("\ue000", "U+E000");
    is_refused("\U0001ffff", "U+1FFFF");
    is_refused("caf\xe9", "character 4 is not UTF-8");
    is_refused("\xc0\xaf", "not UTF-8");
    is_refused("\xed\xa0\x80", "character 1");
}

static void test_length(void **state)
{
    char text[2 * UNICODE_LINE_SIGNED_MAX + 3] = "";
    (void)state;
    memset(text, 'a', UNICODE_LINE_SIGNED_MAX);
    assert_string_equal(encoded(text), text);
    text[UNICODE_LINE_SIGNED_MAX] = 'a';
    is_refused(text, "too long");
    (void)snprintf(text + 192, 3, "é");
    assert_int_equal(strlen(encoded(text)), UNICODE_LINE_SIGNED_MAX);
    (void)snprintf(text + 192, 4, "aé");
    is_refused(text, "too long");
}

/* A workload or a node can send any ASCII. */
static void test_other_forms_are_shown_as_they_are(void **state)
{
    const struct code_points overridden = {{'a', 0x202e, 'b'}, 3};
    char hostile[32] = "xn--";
    const char *const forms[] = {hostile,        "xn--",          "xn--abc-", "xn--caf-DMA",      "xn---9ca",
                                 "xn--caf-dma9", "xn--caf-dma !", "xn--a",    "xn--999999999999a"};
    unicode_line_text text;
    (void)state;
    assert_true(punycode_encode(&overridden, hostile + 4, 16) < 16);
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++)
        assert_string_equal(unicode_line_show(forms[i], text), forms[i]);
}

static void test_showing(void **state)
{
    unicode_line_text text;
    struct buf out;
    (void)state;
    assert_string_equal(unicode_line_show(encoded("café"), text), "café");
    assert_string_equal(unicode_line_show(encoded("לא"), text), "\xe2\x81\xa8לא\xe2\x81\xa9");
    buf_init(&out, 256);
    unicode_line_message(bytes_str("bob" UNICODE_LINE_QUOTE "xn--caf-dma"), true, &out);
    unicode_line_message(bytes_str("; xn--caf-dma"), true, &out);
    assert_string_equal(buf_cstr(&out), "bob said no: café; xn--caf-dma");
    buf_done(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_signed_forms),
        cmocka_unit_test(test_scripts_that_need_invisible_characters),
        cmocka_unit_test(test_hidden_characters_are_refused),
        cmocka_unit_test(test_length),
        cmocka_unit_test(test_other_forms_are_shown_as_they_are),
        cmocka_unit_test(test_showing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
