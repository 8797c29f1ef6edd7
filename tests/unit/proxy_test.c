/* proxy_test: a PROXY header is parsed however it is split, and any other start of a connection is refused. */
#include "common/net/proxy.h"
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define SIGNATURE "\r\n\r\n\0\r\nQUIT\n"
#define LITERAL(text) BYTES(text, sizeof(text) - 1)
#define IPV4 "\xc0\x00\x02\x07\x0a\x00\x00\x01\x9c\x40\x1d\xb0" /* 192.0.2.7:40000 to 10.0.0.1:7600 */
#define SOURCE6 "\x20\x01\x0d\xb8\0\0\0\0\0\0\0\0\0\0\0\x07"
#define IPV6 SOURCE6 "\xfd\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01\x9c\x40\x1d\xb0"
#define MAPPED "\0\0\0\0\0\0\0\0\0\0\xff\xff\xc0\x00\x02\x07"
#define HELLO "\x16\x03\x01"

/* stream: a header, then HELLO. address NULL: the balancer's own connection. */
static void is_read(struct bytes stream, const char *address)
{
    for (size_t piece_len = 1; piece_len <= stream.len; piece_len++) {
        struct proxy_header h = {.seen = 0};
        size_t used = 0;
        while (h.result == PROXY_INCOMPLETE) {
            size_t len = piece_len < stream.len - used ? piece_len : stream.len - used;
            struct bytes piece = BYTES(stream.p + used, len);
            assert_true(len > 0);
            assert_int_equal(proxy_feed(&h, &piece, NULL), 0);
            used += len - piece.len;
        }
        assert_int_equal(used, stream.len - strlen(HELLO));
        assert_int_equal(h.result, address != NULL ? PROXY_CLIENT : PROXY_LOCAL);
        if (address != NULL)
            assert_memory_equal(h.address, address, 16);
    }
}

static int code_of(struct bytes stream)
{
    struct proxy_header h = {.seen = 0};
    int rc = proxy_feed(&h, &stream, NULL);
    assert_int_equal(h.result, PROXY_INCOMPLETE);
    return rc;
}

static void test_clients(void **state)
{
    (void)state;
    is_read(LITERAL(SIGNATURE "\x21\x11\x00\x0c" IPV4 HELLO), MAPPED);
    is_read(LITERAL(SIGNATURE "\x21\x21\x00\x24" IPV6 HELLO), SOURCE6);
    is_read(LITERAL(SIGNATURE "\x21\x11\x00\x16" IPV4 "\x05\x00\x02id\x04\x00\x02\0\0" HELLO), MAPPED);
}

static void test_health_checks(void **state)
{
    (void)state;
    is_read(LITERAL(SIGNATURE "\x20\x00\x00\x00" HELLO), NULL);
    is_read(LITERAL(SIGNATURE "\x20\x11\x00\x0c" IPV4 HELLO), NULL);
}

static void test_longest(void **state)
{
    static uint8_t stream[PROXY_HEADER_MAX + 3] = SIGNATURE "\x21\x11\x0f\xf0" IPV4;
    (void)state;
    memcpy(stream + PROXY_HEADER_MAX, (const uint8_t[]){0x16, 0x03, 0x01}, 3);
    is_read(BYTES_OF(stream), MAPPED);
    assert_int_equal(code_of(LITERAL(SIGNATURE "\x21\x11\x0f\xf1")), ERR_TOO_LONG);
    assert_int_equal(code_of(LITERAL(SIGNATURE "\x20\x00\xff\xff")), ERR_TOO_LONG);
}

static void test_refused(void **state)
{
    (void)state;
    assert_int_equal(code_of(LITERAL("\x16")), ERR_FORMAT);
    assert_int_equal(code_of(LITERAL("PROXY TCP4 192.0.2.7 10.0.0.1 40000 7600\r\n")), ERR_FORMAT);
    assert_int_equal(code_of(LITERAL(SIGNATURE "\x11\x11\x00\x0c" IPV4)), ERR_FORMAT); /* version */
    assert_int_equal(code_of(LITERAL(SIGNATURE "\x22\x11\x00\x0c" IPV4)), ERR_FORMAT); /* command */
    assert_int_equal(code_of(LITERAL(SIGNATURE "\x21\x00\x00\x00")), ERR_FORMAT);      /* an unknown client */
    assert_int_equal(code_of(LITERAL(SIGNATURE "\x21\x12\x00\x0c" IPV4)), ERR_FORMAT); /* UDP */
    assert_int_equal(code_of(LITERAL(SIGNATURE "\x21\x31\x00\xd8")), ERR_FORMAT);      /* a unix socket */
    assert_int_equal(code_of(LITERAL(SIGNATURE "\x21\x11\x00\x0b" IPV4)), ERR_FORMAT);
    assert_int_equal(code_of(LITERAL(SIGNATURE "\x21\x21\x00\x23" IPV6)), ERR_FORMAT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_clients),
        cmocka_unit_test(test_health_checks),
        cmocka_unit_test(test_longest),
        cmocka_unit_test(test_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
