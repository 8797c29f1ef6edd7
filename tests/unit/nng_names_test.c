/* nng_names_test: nodes reach one another by host name over IPv6 and IPv4, also after an address has changed. */
#include "tests/lib/carrier_world.h"
#include "tests/lib/fake_names.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

/* The host of AT[i], then " " and that of AT[k]. */
static const char *hosts(int i, int k)
{
    static char text[64];
    int a = (int)strcspn(AT[i], ":"), b = (int)strcspn(AT[k], ":");
    (void)snprintf(text, sizeof(text), "%.*s %.*s", a, AT[i], b, AT[k]);
    return text;
}

static const char *named(const char *host)
{
    static char text[64];
    (void)snprintf(text, sizeof(text), "%s%s", host, strchr(AT[1], ':'));
    return text;
}

static void every_address_of_a_name_is_tried(void **state)
{
    struct node a, b, c;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&c, C, AT[2]); /* A's name means C too, which is refused */
    start(&b, B, NULL);
    fake_name("a.test", hosts(2, 1));
    peer(&b, 0, named("a.test"), A);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "by name");
    assert_int_equal(c.requests, 0);
    stop(&b);
    stop(&c);
    stop(&a);
    close_loop();
}

static void a_node_that_moved_is_found(void **state)
{
    struct node a, b;
    (void)state;
    setup_loop();
    start(&b, B, NULL);
    peer(&b, 0, named("moving.test"), A); /* nobody knows the name yet */
    start(&a, A, AT[1]);
    WAIT(fake_names_asked() > 2);
    assert_int_equal(b.ups, 0);
    fake_name("moving.test", hosts(1, 1));
    WAIT(b.up[0]);
    stop(&a);
    WAIT(!b.up[0]);
    start(&a, A, AT[2]);
    fake_name("moving.test", hosts(2, 2));
    WAIT(b.up[0]);
    expect_echo(&b, 0, "at its new place");
    stop(&a);
    stop(&b);
    close_loop();
}

static void ipv6_in_figures_works(void **state)
{
    struct node a, b;
    (void)state;
    setup_loop();
    start(&a, A, named("[::1]"));
    start(&b, B, NULL);
    peer(&b, 0, named("[::1]"), A);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "by IPv6");
    stop(&b);
    stop(&a);
    close_loop();
}

static void stopping_waits_for_no_name_server(void **state)
{
    struct node b;
    (void)state;
    setup_loop();
    fake_name_silent("silent.test");
    unsigned asked = fake_names_asked();
    start(&b, B, NULL);
    peer(&b, 0, named("silent.test"), A);
    while (fake_names_asked() == asked)
        (void)uv_run(&loop, UV_RUN_NOWAIT); /* the thread wakes no loop before it has an answer */
    stop(&b);
    close_loop();
    fake_names_speak();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_address_of_a_name_is_tried),
        cmocka_unit_test(a_node_that_moved_is_found),
        cmocka_unit_test(ipv6_in_figures_works),
        cmocka_unit_test(stopping_waits_for_no_name_server),
    };
    return cmocka_run_group_tests_name("nng_names", tests, make_parties, drop_parties);
}
