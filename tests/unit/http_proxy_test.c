/* http_proxy_test: proxy URLs, no_proxy and responses to CONNECT are read as other programs write them. */
#include "common/dial/connect_reply.h"
#include "common/dial/http_proxy.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static int clear_environment(void **state)
{
    (void)state;
    return unsetenv("https_proxy") | unsetenv("HTTPS_PROXY") | unsetenv("no_proxy") | unsetenv("NO_PROXY");
}

static void urls_are_parsed(void **state)
{
    static const char *const rows[][3] = {{"http://proxy.test:3128", "proxy.test:3128", ""},
                                          {"HTTP://proxy.test/", "proxy.test:80", ""},
                                          {"10.0.0.1:8080", "10.0.0.1:8080", ""},
                                          {"http://[fd00::1]", "[fd00::1]:80", ""},
                                          {"http://a%5cb:p%40s@s%@[fd00::1]:81/", "[fd00::1]:81", "a\\b:p@s@s%"},
                                          {"http://token@proxy.test:1", "proxy.test:1", "token:"},
                                          {"vsock://3:3128", "vsock://3:3128", ""},
                                          {"VSOCK://u:p@16:4294967294/", "vsock://16:4294967294", "u:p"}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct http_proxy p = {.is_required = false};
        assert_int_equal(http_proxy_parse(rows[i][0], &p, NULL), 0);
        assert_string_equal(p.address, rows[i][1]);
        assert_string_equal(p.credentials, rows[i][2]);
    }
}

static void a_wrong_url_is_not_quoted(void **state)
{
    static const char *const urls[] = {"https://u:secret@p:1",
                                       "http://u:secret",
                                       "http://u:secret@",
                                       "http://u:secret%0d@p:1",
                                       "http://u:secret@p:1/path",
                                       "http://u:secret@p:0",
                                       "http://u:secret@p q:1",
                                       "secret",
                                       "vsock://u:secret@3",
                                       "vsock://u:secret@3:",
                                       "vsock://u:secret@:1",
                                       "vsock://u:secret@p:1",
                                       "vsock://u:secret@3:0",
                                       "vsock://u:secret@3:4294967295",
                                       "vsock://u:secret@4294967299:1",
                                       "vsock://u:secret@3:1x",
                                       "vsock://u:secret@3:1/x",
                                       "vsock://u:secret@3/1"};
    (void)state;
    for (size_t i = 0; i < COUNT(urls); i++) {
        struct http_proxy *p = NULL;
        struct err err = {0};
        assert_int_equal(http_proxy_new(urls[i], &p, &err), ERR_CONFIG);
        assert_null(strstr(err.text, "secret"));
    }
}

static bool covers(const char *setting, const char *no_proxy, const char *address)
{
    struct http_proxy *p = NULL;
    assert_int_equal(setenv("HTTPS_PROXY", "http://proxy.test:3128", 1) | setenv("NO_PROXY", no_proxy, 1), 0);
    assert_int_equal(http_proxy_new(setting, &p, NULL), 0);
    bool result = http_proxy_covers(p, address);
    http_proxy_free(p);
    return result;
}

static void exceptions_are_matched(void **state)
{
    static const char *const direct[][2] = {{"", "127.40.1.11:1"},         {"", "[::1]:1"},
                                            {"", "[::ffff:127.0.0.1]:1"},  {"", "LocalHost:1"},
                                            {"", "n1.localhost:1"},        {"*", "n1.test:1"},
                                            {"a, test", "n1.TEST.:1"},     {".test", "n1.test:1"},
                                            {"*.test:7", "n1.test:7"},     {"10.0.0.0/8", "10.1.2.3:1"},
                                            {"a,,10.1.2.3", "10.1.2.3:1"}, {"[fd00::1]", "[fd00:0::1]:1"},
                                            {"fd00::/8", "[fd00::1]:1"}};
    static const char *const proxied[][2] = {
        {"", "n1.test:1"},     {"est", "n1.test:1"},          {".", "n1.test:1"},      {"test:8", "n1.test:7"},
        {"2.3", "10.1.2.3:1"}, {"10.0.0.0/16", "10.1.2.3:1"}, {"", "localhost.test:1"}};
    (void)state;
    for (size_t i = 0; i < COUNT(direct); i++) {
        assert_false(covers(NULL, direct[i][0], direct[i][1]));
        assert_true(covers("http://required.test:1", direct[i][0], direct[i][1]));
    }
    for (size_t i = 0; i < COUNT(proxied); i++) {
        assert_true(covers(NULL, proxied[i][0], proxied[i][1]));
        assert_false(covers("none", proxied[i][0], proxied[i][1]));
    }
}

static void responses_are_parsed_byte_by_byte(void **state)
{
    static const struct {
        const char *text;
        int rc;
        bool is_open;
    } rows[] = {{"HTTP/1.0 200 Connection established\r\nProxy-agent: x\r\n\r\n", 0, true},
                {"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204\n\n", 0, true},
                {"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n", 0, false},
                {"HTTP/1.1 407 Proxy Authentication Required\r\n", ERR_CLOSED, false},
                {"HTTP/1.1 2000\r\n\r\n", ERR_FORMAT, false},
                {"HTTP/1.1 20\r\n\r\n", ERR_FORMAT, false},
                {"HTTP/2 200\r\n\r\n", ERR_FORMAT, false},
                {"HTTP/1.1 200 OK\r\n\r\n\x16", ERR_FORMAT, true}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct connect_reply r = {.seen = 0};
        int rc = 0;
        for (const char *c = rows[i].text; rc == 0 && *c != '\0'; c++)
            rc = connect_reply_feed(&r, BYTES(c, 1), NULL);
        assert_int_equal(rc, rows[i].rc);
        assert_int_equal(r.is_open, rows[i].is_open);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(urls_are_parsed), cmocka_unit_test(a_wrong_url_is_not_quoted),
                                       cmocka_unit_test(exceptions_are_matched),
                                       cmocka_unit_test(responses_are_parsed_byte_by_byte)};
    return cmocka_run_group_tests(tests, clear_environment, NULL);
}
