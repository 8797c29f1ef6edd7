/* bytes_test: numbers as the wire and the tables have them: big endian, one spelling, never past the end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/base64url.h"
#include "common/base/bytes.h"
#include <ctype.h>
#include <string.h>

static const uint8_t counted[8] = {1, 2, 3, 4, 5, 6, 7, 8};
static const uint64_t number = UINT64_C(0x0102030405060708);

static void numbers_are_big_endian(void **state)
{
    (void)state;
    uint8_t at[10];
    struct buf b;
    memset(at, 0xee, sizeof(at));
    u64be_put(number, at + 1);
    assert_memory_equal(at + 1, counted, 8);
    assert_int_equal(at[0], 0xee);
    assert_int_equal(at[9], 0xee);
    buf_init(&b, 8);
    buf_u64be(&b, number);
    assert_true(buf_ok(&b));
    assert_true(bytes_equal(buf_view(&b), BYTES_OF(counted)));
    buf_u8(&b, 0);
    assert_false(buf_ok(&b)); /* full */
    buf_done(&b);
}

static void keys_sort_as_their_numbers(void **state)
{
    (void)state;
    static const uint64_t rising[] = {0, 1, 255, 256, 65535, 65536, UINT64_C(1) << 32, UINT64_MAX - 1, UINT64_MAX};
    uint8_t before[8], key[8];
    u64be_put(rising[0], before);
    for (size_t i = 1; i < sizeof(rising) / sizeof(rising[0]); i++) {
        uint64_t back = 0;
        u64be_put(rising[i], key);
        assert_true(memcmp(before, key, 8) < 0);
        struct cursor c = {BYTES_OF(key)};
        assert_int_equal(cursor_u64be(&c, &back), 0);
        assert_true(back == rising[i]);
        assert_int_equal(c.left.len, 0);
        memcpy(before, key, 8);
    }
}

static void others_words_become_printable(void **state)
{
    (void)state;
    struct buf b;
    buf_init(&b, 64);
    buf_printable(&b, bytes_str(" ~\x1b\x7f\xc3\xa4"));
    assert_string_equal(buf_cstr(&b), " ~\\x1b\\x7f\\xc3\\xa4");
    buf_done(&b);
}

static void cursors_refuse_to_pass_the_end(void **state)
{
    (void)state;
    uint64_t v = 5;
    uint32_t w = 5;
    uint16_t x = 5;
    for (size_t len = 0; len < 8; len++) {
        struct cursor c = {BYTES(counted, len)};
        assert_int_equal(cursor_u64be(&c, &v), ERR_FORMAT);
        assert_int_equal(c.left.len, len);
    }
    assert_int_equal(v, 5);
    struct cursor c = {BYTES_OF(counted)};
    assert_int_equal(cursor_u16be(&c, &x), 0);
    assert_int_equal(x, 0x0102);
    assert_int_equal(cursor_u32be(&c, &w), 0);
    assert_int_equal(w, 0x03040506);
    assert_int_equal(cursor_u32be(&c, &w), ERR_FORMAT);
    assert_int_equal(c.left.len, 2);
}

static void base64url_is_base64_in_another_alphabet(void **state)
{
    (void)state;
    uint8_t data[400];
    for (size_t i = 0; i < sizeof(data); i++)
        data[i] = (uint8_t)(i * 251);

    for (size_t len = 0; len <= sizeof(data); len++) {
        struct buf plain, text, back;
        buf_init(&plain, 600);
        buf_init(&text, 600);
        buf_init(&back, len);
        buf_base64(&plain, BYTES(data, len));
        base64url_encode(BYTES(data, len), &text);
        assert_int_equal(text.len, (4 * len + 2) / 3);
        for (size_t i = 0; i < text.len; i++)
            assert_int_equal(text.p[i], plain.p[i] == '+' ? '-' : plain.p[i] == '/' ? '_' : plain.p[i]);

        assert_true(base64url_decode(buf_view(&text), &back));
        assert_true(bytes_equal(buf_view(&back), BYTES(data, len)));
        assert_false(base64url_decode(bytes_str("AA"), &back)); /* it is full */
        buf_done(&plain);
        buf_done(&text);
        buf_done(&back);
    }
}

static void base64url_has_one_spelling(void **state)
{
    (void)state;
    static const char *const bad[] = {"A", "AAAAA", "AB", "AAB", "AA==", "AAA=", "AA\n", " AA"};
    struct buf out;
    buf_init(&out, 1000);
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_false(base64url_decode(bytes_str(bad[i]), &out));

    for (int c = 0; c < 256; c++) {
        const uint8_t text[] = {'A', 'A', 'A', (uint8_t)c};
        assert_int_equal(base64url_decode(BYTES(text, 4), &out), (c < 128 && isalnum(c)) || c == '-' || c == '_');
    }
    buf_done(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_are_big_endian),
        cmocka_unit_test(keys_sort_as_their_numbers),
        cmocka_unit_test(others_words_become_printable),
        cmocka_unit_test(cursors_refuse_to_pass_the_end),
        cmocka_unit_test(base64url_is_base64_in_another_alphabet),
        cmocka_unit_test(base64url_has_one_spelling),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
