/* address: numeric addresses and host names, each with a port; what is wrong with others is said. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/net/address.h"
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

static void addresses_are_numeric_and_strict(void **state)
{
    (void)state;
    static const char *const bad[] = {"",
                                      "127.0.0.1",
                                      "127.0.0.1:",
                                      ":80",
                                      "127.0.0.1:65536",
                                      "1.2.3:4",
                                      "127.0.0.1:080",
                                      "127.0.0.1:80 ",
                                      "[::1]",
                                      "[::1:80",
                                      "[::1]80",
                                      "::1:80",
                                      "localhost.test:7600",
                                      "[localhost]:7600",
                                      "[1.2.3.4]:1",
                                      "127.0.0.1:-1",
                                      "127.0.0.1:+1",
                                      "[fe80::1%lo]:1"};
    struct sockaddr_storage out;
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        if (address_parse(bad[i], &out) != ERR_FORMAT)
            fail_msg("\"%s\" was accepted", bad[i]);
    assert_int_equal(address_parse("127.0.0.11:7600", &out), 0);
    memcpy(&in, &out, sizeof(in));
    assert_int_equal(in.sin_family, AF_INET);
    assert_int_equal(ntohs(in.sin_port), 7600);
    assert_int_equal(ntohl(in.sin_addr.s_addr), 0x7f00000b);
    assert_int_equal(address_parse("localhost:8210", &out), 0);
    memcpy(&in, &out, sizeof(in));
    assert_int_equal(ntohs(in.sin_port), 8210);
    assert_int_equal(ntohl(in.sin_addr.s_addr), 0x7f000001);
    assert_true(address_is_loopback("localhost:1") && address_is_loopback("127.9.0.1:1") &&
                address_is_loopback("[::1]:1"));
    assert_false(address_is_loopback("0.0.0.0:1") || address_is_loopback("[::]:1") || address_is_loopback("localhost"));
    assert_int_equal(address_parse("[::1]:65535", &out), 0);
    memcpy(&in6, &out, sizeof(in6));
    assert_int_equal(in6.sin6_family, AF_INET6);
    assert_int_equal(ntohs(in6.sin6_port), 65535);
}

static void what_is_wrong_is_said(void **state)
{
    (void)state;
    static const struct {
        const char *text, *words;
    } bad[] = {
        {"", "port is missing"},
        {"n1.example", "port is missing"},
        {"n1.example:", "port must be"},
        {"n1.example:0", "port must be"},
        {"n1.example:65536", "port must be"},
        {"n1.example:07600", "port must be"},
        {"n1.example:7600 ", "port must be"},
        {"n1.example:https", "port must be"},
        {":7600", "host is missing"},
        {"[]:7600", "host is missing"},
        {"::1:7600", "in brackets"},
        {"fe80::1", "in brackets"},
        {"https://n1.example:7600", "not a URL"},
        {"[::1:7600", "']' is missing"},
        {"[::1]", "port is missing"},
        {"[::1]7600", "port is missing"},
        {"[n1.example]:7600", "only an IPv6 address"},
        {"[10.0.0.1]:7600", "only an IPv6 address"},
        {"[fe80::1%lo]:7600", "only an IPv6 address"},
        {"n_1:7600", "only letters, digits"},
        {"n 1:7600", "only letters, digits"},
        {"n1/x:7600", "only letters, digits"},
        {"m\xc3\xbcnchen.example:7600", "only letters, digits"},
        {"n1..example:7600", "not have an empty part"},
        {".example:7600", "not have an empty part"},
        {"n1.example..:7600", "not have an empty part"},
        {".:7600", "not have an empty part"},
        {"-n1.example:7600", "begin or end with '-'"},
        {"n1-.example:7600", "begin or end with '-'"},
        {"a23456789012345678901234567890123456789012345678901234567890abcd.example:7600", "at most 63"},
        {"10.0.0.256:7600", "neither an IPv4"},
        {"10.1:7600", "neither an IPv4"},
        {"010.0.0.1:7600", "neither an IPv4"},
        {"2130706433:7600", "neither an IPv4"},
        {"0x7f000001:7600", "neither an IPv4"},
        {"n1.0x7F:7600", "neither an IPv4"},
        {"n1.example.7.:7600", "neither an IPv4"},
    };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct address a;
        struct err err = {.code = 0};
        if (address_read(bad[i].text, &a, &err) != ERR_FORMAT || strstr(err.text, bad[i].words) == NULL)
            fail_msg("\"%s\": %s", bad[i].text, err.code != 0 ? err.text : "accepted");
    }
}

static void names_are_read_as_they_are_written(void **state)
{
    (void)state;
    static const struct {
        const char *text, *host;
        bool is_name;
    } good[] = {
        {"n1:7600", "n1", true},
        {"N1.Example:7600", "N1.Example", true},
        {"n1.example.:7600", "n1.example.", true},
        {"3com.example:7600", "3com.example", true},
        {"1.2.3.4.in-addr.arpa:7600", "1.2.3.4.in-addr.arpa", true},
        {"0xyz:7600", "0xyz", true},
        {"xn--mnchen-3ya.example:7600", "xn--mnchen-3ya.example", true},
        {"127.0.0.11:7600", "127.0.0.11", false},
        {"[2001:DB8::1]:7600", "2001:DB8::1", false},
        {"[::ffff:10.0.0.1]:7600", "::ffff:10.0.0.1", false},
    };
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        struct address a;
        struct err err = {.code = 0};
        if (address_read(good[i].text, &a, &err) != 0)
            fail_msg("%s", err.text);
        assert_string_equal(a.host, good[i].host);
        assert_int_equal(a.port, 7600);
        assert_true(a.is_name == good[i].is_name);
    }
    char longest[ADDRESS_HOST_MAX + 8];
    struct address a;
    memset(longest, 'a', sizeof(longest));
    for (size_t i = 50; i < ADDRESS_HOST_MAX; i += 50)
        longest[i] = '.';
    memcpy(longest + ADDRESS_HOST_MAX, ":7600", 6);
    assert_int_equal(address_read(longest, &a, NULL), 0);
    memcpy(longest + ADDRESS_HOST_MAX, "a:7600", 7);
    assert_int_equal(address_read(longest, &a, NULL), ERR_FORMAT);
}

static void numeric_addresses_are_written_as_they_are_read(void **state)
{
    (void)state;
    static const char *const texts[] = {"127.0.0.11:7600", "[::1]:65535", "[2001:db8::1]:1",
                                        "[1111:2222:3333:4444:5555:6666:7777:8888]:65535"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct sockaddr_storage a;
        char text[ADDRESS_TEXT_MAX];
        assert_int_equal(address_parse(texts[i], &a), 0);
        address_text(&a, text);
        assert_string_equal(text, texts[i]);
    }
}

static void a_name_is_listened_for_where_the_node_listens(void **state)
{
    (void)state;
    static const struct {
        const char *called, *listen, *at;
    } rows[] = {
        {"10.0.0.1:7700", "127.0.0.1:7600", "10.0.0.1:7700"},
        {"n1.example:7700", "10.0.0.1:7600", "10.0.0.1:7700"},
        {"n1.example:7700", "[::]:7600", "[::]:7700"},
    };
    char text[ADDRESS_TEXT_MAX];
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(address_listen(rows[i].called, rows[i].listen, text), 0);
        assert_string_equal(text, rows[i].at);
    }
    assert_int_equal(address_listen("n1.example", "10.0.0.1:7600", text), ERR_FORMAT);
    assert_int_equal(address_listen("n1.example:7700", "n1.example:7600", text), ERR_FORMAT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_are_numeric_and_strict),
        cmocka_unit_test(what_is_wrong_is_said),
        cmocka_unit_test(names_are_read_as_they_are_written),
        cmocka_unit_test(numeric_addresses_are_written_as_they_are_read),
        cmocka_unit_test(a_name_is_listened_for_where_the_node_listens),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
