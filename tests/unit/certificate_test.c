/* certificate_test: a device CA that would fail every device is refused, with a message that says what is wrong. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/clock.h"
#include "common/net/certificate.h"
#include "tests/lib/fips.h"
#include "tests/lib/made_ca.h"
#include <string.h>

static void check(const struct ca_wish *w, uint64_t until_ms, const char *words)
{
    struct err err = {.code = 0};
    struct party ca = make_wished_ca("ca", w);
    int rc = certificate_check_ca(buf_view(&ca.cert), now_ms(), until_ms, &err);
    if (rc != (words != NULL ? ERR_CONFIG : 0) || (words != NULL && strstr(err.text, words) == NULL))
        fail_msg("%s: %s", words != NULL ? words : "good", rc != 0 ? err.text : "accepted");
    drop(&ca);
}

/* Its start is in the future too, but within the allowed difference of clocks. */
static void a_ca_that_expires_too_early_is_told_with_its_end(void **state)
{
    (void)state;
    const struct ca_wish wish = {.constraints = "CA:TRUE", .from_ms = now_ms() + 10000, .until_ms = now_ms() + HOUR};
    char end[CLOCK_TEXT_LEN + 1];
    clock_text(wish.until_ms, end);

    check(&wish, wish.until_ms + HOUR, end);
}

static void device_cas_are_judged(void **state)
{
    (void)state;
    struct party root = make_ca("company");
    const char *ca = "critical,CA:TRUE", *sign = "critical,keyCertSign,cRLSign";
    uint64_t soon = now_ms() + HOUR;
    const struct {
        struct ca_wish wish;
        const char *words; /* NULL: good */
    } rows[] = {
        {{.constraints = ca, .usage = sign}, NULL},
        {{.constraints = ca, .usage = sign, .issuer = &root}, NULL},
        {{.constraints = ca, .issuer = &root}, NULL},
        {{.constraints = "CA:TRUE,pathlen:0", .purposes = "clientAuth,serverAuth", .issuer = &root}, NULL},
        {{.constraints = ca, .usage = sign, .rsa_bits = 2048}, NULL},
        {{.usage = sign}, "CA:TRUE"},
        {{.constraints = "CA:FALSE", .usage = "digitalSignature", .issuer = &root}, "CA:TRUE"},
        {{.constraints = ca, .usage = "digitalSignature,cRLSign"}, "keyCertSign"},
        {{.constraints = ca, .usage = sign, .purposes = "serverAuth", .issuer = &root}, "clientAuth"},
        {{.constraints = ca, .usage = sign, .rsa_bits = 1024}, "too weak"},
        {{.constraints = ca, .usage = sign, .from_ms = soon}, "not valid before 20"},
        {{.constraints = ca, .usage = sign, .until_ms = soon - 60000}, "before this document does"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (rows[i].wish.rsa_bits != 1024 || !fips_is_on())
            check(&rows[i].wish, soon, rows[i].words);
    assert_int_equal(certificate_check_ca(bytes_str("x"), now_ms(), soon, NULL), ERR_CONFIG);
    drop(&root);
}

/* Companies bind their CAs to their own names; a device's id stands in its certificate as one. */
static void a_ca_that_forbids_the_name_is_told(void **state)
{
    (void)state;
    struct err err = {.code = 0};
    struct party free = make_wished_ca("ca", &(struct ca_wish){.constraints = "CA:TRUE"});
    struct party bound =
        make_wished_ca("ca", &(struct ca_wish){.constraints = "CA:TRUE", .names = "permitted;DNS:corp.example"});
    struct party a = make_leaf(&free, "web-1", true), b = make_leaf(&bound, "web-1", true),
                 c = make_leaf(&bound, "web-1.corp.example", true);
    assert_int_equal(certificate_check_device(buf_view(&free.cert), buf_view(&a.cert), &err), 0);
    assert_int_equal(certificate_check_device(buf_view(&bound.cert), buf_view(&c.cert), &err), 0);
    assert_int_equal(certificate_check_device(buf_view(&bound.cert), buf_view(&b.cert), &err), ERR_CONFIG);
    assert_non_null(strstr(err.text, "permitted subtree violation"));
    drop(&a);
    drop(&b);
    drop(&c);
    drop(&free);
    drop(&bound);
}

static void what_it_says_is_read(void **state)
{
    (void)state;
    struct party ca = make_ca("ca"), leaf = make_leaf(&ca, "web-1", true);
    char name[CERTIFICATE_NAME_MAX + 1];
    uint64_t from = 0, to = 0;
    struct buf spki, expected;
    assert_int_equal(certificate_name(buf_view(&leaf.cert), name), 0);
    assert_string_equal(name, "web-1");
    assert_int_equal(certificate_times(buf_view(&leaf.cert), &from, &to), 0);
    assert_int_equal(to - from, 2 * HOUR);
    assert_int_equal(certificate_spki(buf_view(&leaf.cert), &spki), 0);
    assert_int_equal(identity_spki(leaf.key, &expected), 0);
    assert_true(bytes_equal(buf_view(&spki), buf_view(&expected)));
    buf_done(&spki);
    buf_done(&expected);
    assert_int_equal(certificate_name(bytes_str("x"), name), ERR_FORMAT);
    assert_int_equal(certificate_times(bytes_str("x"), &from, &to), ERR_FORMAT);
    assert_int_equal(certificate_spki(bytes_str("x"), &spki), ERR_FORMAT);
    drop(&leaf);
    drop(&ca);
}

static void a_summary_needs_the_matching_key(void **state)
{
    (void)state;
    struct party ca = make_ca("ca"), leaf = make_leaf(&ca, "web-1", true);
    struct certificate_summary summary;
    uint8_t expected[HASH_LEN];
    assert_int_equal(certificate_summarize(buf_view(&leaf.cert), leaf.key, &summary), 0);
    identity_spki_hash(leaf.key, expected);
    assert_memory_equal(summary.key_hash, expected, HASH_LEN);
    assert_string_equal(summary.name, "web-1");
    assert_int_equal(summary.to_ms - summary.from_ms, 2 * HOUR);
    assert_int_equal(certificate_summarize(buf_view(&leaf.cert), ca.key, &summary), ERR_KEYS);
    assert_int_equal(certificate_summarize(bytes_str("x"), leaf.key, &summary), ERR_FORMAT);
    drop(&leaf);
    drop(&ca);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(device_cas_are_judged),
        cmocka_unit_test(a_ca_that_expires_too_early_is_told_with_its_end),
        cmocka_unit_test(a_ca_that_forbids_the_name_is_told),
        cmocka_unit_test(what_it_says_is_read),
        cmocka_unit_test(a_summary_needs_the_matching_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
