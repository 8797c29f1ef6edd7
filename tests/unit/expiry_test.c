/* expiry_test: tests when a warning about a document's expiry is due. */
#include "common/documents/expiry.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define HOUR 3600000ull
#define DAY (24 * HOUR)

static void test_steps(void **state)
{
    static const struct {
        uint64_t span, left;
        enum expiry_step step;
    } rows[] = {
        {365 * DAY, 15 * DAY, EXPIRY_FAR},
        {365 * DAY, 14 * DAY, EXPIRY_DAYS_14},
        {365 * DAY, 3 * DAY + 1, EXPIRY_DAYS_14},
        {365 * DAY, 3 * DAY, EXPIRY_DAYS_3},
        {365 * DAY, DAY, EXPIRY_DAY_1},
        {365 * DAY, 1, EXPIRY_DAY_1},
        {365 * DAY, 0, EXPIRY_OVER},
        {30 * DAY, 14 * DAY, EXPIRY_DAYS_14},
        {7 * DAY, 7 * DAY, EXPIRY_FAR},
        {7 * DAY, 3 * DAY, EXPIRY_DAYS_3},
        {3 * DAY, 3 * DAY, EXPIRY_FAR},
        {3 * DAY, DAY + 1, EXPIRY_FAR},
        {3 * DAY, DAY, EXPIRY_DAY_1},
        {DAY, 6 * HOUR + 1, EXPIRY_FAR},
        {DAY, 6 * HOUR, EXPIRY_DAY_1},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        assert_int_equal(expiry_step(DAY, DAY + rows[i].span, DAY + rows[i].span - rows[i].left), rows[i].step);
    assert_int_equal(expiry_step(DAY, DAY + 365 * DAY, 400 * DAY), EXPIRY_OVER);
}

static void test_words(void **state)
{
    static const struct {
        struct expiry_item item;
        const char *command, *words;
    } rows[] = {
        {{"status", "", 3, DAY},
         "enfilade document status",
         "the status document, version 3, expires at 1970-01-02T00:00:00Z: renew it with `enfilade document status` "
         "on a host with a status key; once it expires, nothing is released"},
        {{"policy", "db", 1, DAY},
         "enfilade document renew policy-db.note --key KEY",
         "the policy document db, version 1, expires at 1970-01-02T00:00:00Z: renew it with `enfilade plan --renew`, "
         "or at an air-gapped site with `enfilade document renew "
         "policy-db.note --key KEY`"},
        {{"root", "", 1, DAY}, "enfilade document renew root.note --key KEY", NULL},
        {{"root", "", 4, DAY}, "enfilade document renew root-4.note --key KEY", NULL},
        {{"device", "web-1", 0, HOUR},
         "enfilade device renew",
         "the certificate of workload web-1 has expired at 1970-01-01T01:00:00Z: renew it with `enfilade device "
         "renew`"},
        {{"of-a-newer-node", "x", 0, DAY}, "", "the of-a-newer-node x expires at 1970-01-02T00:00:00Z"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char command[EXPIRY_REMEDY_MAX], words[EXPIRY_MESSAGE_MAX];
        expiry_remedy(&rows[i].item, command);
        assert_string_equal(command, rows[i].command);
        expiry_message(&rows[i].item, 2 * HOUR, words);
        if (rows[i].words != NULL)
            assert_string_equal(words, rows[i].words);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_steps), cmocka_unit_test(test_words)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
