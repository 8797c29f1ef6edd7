/* normalize_test: a text means the same however an editor saved it, and errors name what cannot be read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/normalize.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LITERAL(text_)                                                                                                 \
    {                                                                                                                  \
        (const uint8_t *)(text_), sizeof(text_) - 1                                                                    \
    }

static void same_text_however_it_was_saved(void **state)
{
    (void)state;
    static const struct {
        struct bytes typed;
        const char *plain;
        unsigned changes;
    } rows[] = {
        {LITERAL("a: 1\nb\n"), "a: 1\nb\n", 0},
        {LITERAL(""), "", 0},
        {LITERAL("\n\n"), "\n\n", 0},
        {LITERAL("\xef\xbb\xbf"
                 "a\n"),
         "a\n", NORMALIZE_BOM},
        {LITERAL("a\r\n\r\nb\r\n"), "a\n\nb\n", NORMALIZE_CR},
        {LITERAL("a\r\r\nb"), "a\nb", NORMALIZE_CR}, /* converted twice */
        {LITERAL("a  \n\t\n b \t"), "a\n\n b", NORMALIZE_TRAILING_SPACE},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct buf text;
        struct err err = {0};
        struct secret *typed = NULL, *same = NULL;
        unsigned changes = 77;
        assert_int_equal(normalize_text(rows[i].typed, &text, &changes, &err), 0);
        if (!bytes_is(buf_view(&text), rows[i].plain))
            fail_msg("row %zu: %.*s", i, (int)text.len, (const char *)text.p);
        assert_int_equal(changes, rows[i].changes);
        assert_int_equal(secret_copy(rows[i].typed, &typed), 0);
        assert_int_equal(normalize_secret(typed, &same, &err), 0);
        assert_true(bytes_equal(secret_borrow(same), buf_view(&text)));
        secret_free(typed);
        secret_free(same);
        buf_done(&text);
    }
}

static void one_sentence_refuses_everything_else(void **state)
{
    (void)state;
    static const struct {
        struct bytes typed;
        unsigned line;
    } rows[] = {
        {LITERAL("\xff\xfez\0\n\0"), 1}, {LITERAL("\xfe\xff\0z\0\n"), 1}, {LITERAL("a\0\n\0"), 1},
        {LITERAL("a\rb\r"), 1},          {LITERAL("a\r\nb\rc\n"), 2},     {LITERAL("a\n\nM\xfcller\n"), 3},
        {LITERAL("a\n\xed\xa0\x80"), 2}, {LITERAL("\xc0\xaf"), 1},        {LITERAL("a\xc3"), 1},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct buf text;
        struct err err = {0};
        char expected[120];
        (void)snprintf(expected, sizeof(expected),
                       "line %u: not readable as text; save the file as UTF-8, with Unix or Windows line ends",
                       rows[i].line);
        assert_int_equal(normalize_text(rows[i].typed, &text, NULL, &err), ERR_FORMAT);
        assert_string_equal(err.text, expected);
        assert_int_equal(text.len, 0);
        buf_done(&text);
    }
}

static void a_key_may_have_a_comment_in_any_encoding(void **state)
{
    (void)state;
    struct secret *typed = NULL, *text = NULL;
    assert_int_equal(secret_copy(bytes_str("M\xfcller\r\n"), &typed), 0);
    assert_int_equal(normalize_secret(typed, &text, NULL), 0);
    assert_true(bytes_is(secret_borrow(text), "M\xfcller\n"));

    secret_write(typed)[1] = '\0';
    assert_int_equal(normalize_secret(typed, &text, NULL), ERR_FORMAT);
    secret_free(typed);
    secret_free(text);
}

static void characters_are_named_with_line_and_remedy(void **state)
{
    (void)state;
    static const struct {
        const char *text, *words;
    } rows[] = {
        {"a\nb\tc", "line 2, character 2: a tab (U+0009); type spaces"},
        {"\xc3\xa4\xc3\xa4\xe2\x80\x9c", "line 1, character 3: a smart quote (U+201C); type a plain one"},
        {"a\r\n", "line 1, character 2: a Windows line end (CR) (U+000D); save the text with Unix line ends"},
        {"\xe4", "line 1: not readable as text; save the file as UTF-8"},
        {"a\xc2\xa0", "line 1, character 2: a no-break space"},
        {"a\xe2\x80\xa8", "line 1, character 2: an invisible line break"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct err err = {0};
        struct cursor c = {bytes_str(rows[i].text)};
        const uint8_t *at = c.left.p;
        while (normalize_next(&c) == NORMALIZE_ASCII || (*at == 0xc3 && c.left.len > 0))
            at = c.left.p;
        assert_int_equal(normalize_reject(bytes_str(rows[i].text), (size_t)(at - bytes_str(rows[i].text).p), &err),
                         ERR_FORMAT);
        if (strncmp(err.text, rows[i].words, strlen(rows[i].words)) != 0)
            fail_msg("%s", err.text);
    }
}

/* ---- random texts */

static uint32_t random_state;

static uint32_t draw(uint32_t below)
{
    random_state = random_state * 1664525u + 1013904223u;
    return (random_state >> 8) % below;
}

/* Lines of random characters, once plain and once as an editor of this style saves them. */
static void make_text(unsigned style, struct buf *plain, struct buf *typed)
{
    static const char *const utf8[] = {"a", "#", " ", "\xc3\xa4", "\xe2\x80\x9c", "\xe4\xb8\xad", "\xf0\x9f\x98\x80"};
    buf_str(typed, style % 2 == 1 ? "\xef\xbb\xbf" : "");
    for (uint32_t line = draw(5) + 1; line > 0; line--) {
        for (uint32_t n = draw(9); n > 0; n--) {
            size_t i = n == 1 ? 0 : draw(7); /* no blank at the end */
            buf_str(plain, utf8[i]);
            buf_str(typed, utf8[i]);
        }
        buf_str(plain, "\n");
        buf_str(typed, style / 2 % 2 == 1 ? "\r\n" : "\n");
    }
}

static void random_texts_come_back(void **state)
{
    (void)state;
    for (random_state = 1; random_state < 4000; random_state++) {
        uint32_t seed = random_state;
        struct buf plain, typed, got, again;
        struct err err = {0};
        unsigned changes;
        buf_init(&plain, 1000);
        buf_init(&typed, 1000);
        make_text(seed, &plain, &typed);
        if (normalize_text(buf_view(&typed), &got, NULL, &err) != 0 || !bytes_equal(buf_view(&got), buf_view(&plain)))
            fail_msg("seed %u: %s", seed, err.text);
        assert_int_equal(normalize_text(buf_view(&got), &again, &changes, &err), 0); /* plain stays plain */
        assert_true(bytes_equal(buf_view(&again), buf_view(&plain)));
        assert_int_equal(changes, 0);
        buf_done(&plain);
        buf_done(&typed);
        buf_done(&got);
        buf_done(&again);
        random_state = seed;
    }
}

/* Any bytes: within bounds (the sanitizers watch), and what was made plain once stays as it is. */
static void random_bytes_do_no_harm(void **state)
{
    (void)state;
    static const uint8_t likely[] = {0,    '\r', '\n', ' ',  '\t', 'a',  0xff, 0xfe,
                                     0xef, 0xbb, 0xbf, 0xd8, 0xdc, 0xe2, 0x80};
    for (uint32_t seed = 1; seed < 20000; seed++) {
        uint8_t *raw = malloc(16); /* a block of its own: reading past it shows */
        assert_non_null(raw);
        random_state = seed;
        size_t len = draw(17);
        for (size_t i = 0; i < len; i++)
            raw[i] = likely[draw(sizeof(likely))];
        struct buf once, twice;
        if (normalize_text(BYTES(raw, len), &once, NULL, NULL) == 0 && once.len > 0 && once.p[0] < 0x80 &&
            normalize_text(buf_view(&once), &twice, NULL, NULL) == 0) {
            if (!bytes_equal(buf_view(&once), buf_view(&twice)))
                fail_msg("seed %u", seed);
            buf_done(&twice);
        }
        buf_done(&once);
        free(raw);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(same_text_however_it_was_saved),
        cmocka_unit_test(one_sentence_refuses_everything_else),
        cmocka_unit_test(a_key_may_have_a_comment_in_any_encoding),
        cmocka_unit_test(characters_are_named_with_line_and_remedy),
        cmocka_unit_test(random_texts_come_back),
        cmocka_unit_test(random_bytes_do_no_harm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
