/* expiry_notice_test: a workload warns of each expiry once, in time, and again when it becomes more urgent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "orchestrator/walk/expiry_notice.h"
#include <stdio.h>
#include <string.h>

#define DAY_MS (24ull * 3600 * 1000)
#define YEAR_MS (365 * DAY_MS)
#define T0 1800000000000ull /* 2027-01-15T08:00:00Z */

static struct notices notices;
static char story[4096];

static void on_notice(void *arg, const struct enf_notice *n)
{
    size_t used = strlen(story);
    (void)arg;
    snprintf(story + used, sizeof(story) - used, "%d %s %s: %s\n", n->severity, n->what, n->name, n->text);
}

static int begin(void **state)
{
    (void)state;
    story[0] = '\0';
    notices = (struct notices){0};
    notices_observe(&notices, on_notice, NULL);
    return 0;
}

static int end(void **state)
{
    (void)state;
    notices_done(&notices);
    return 0;
}

/* A policy of a year, seen so many days before its end. */
static void see_policy(uint64_t days, uint64_t expires_ms)
{
    struct document d = {
        .type = DOCUMENT_POLICY, .version = 4, .issued_ms = expires_ms - YEAR_MS, .expires_ms = expires_ms};
    strcpy(d.name, "db-policy");
    expiry_notice_document(&notices, &d, expires_ms - days * DAY_MS);
}

static void each_step_is_said_once(void **state)
{
    (void)state;
    for (uint64_t days = 30; days > 0; days--) {
        see_policy(days, T0);
        see_policy(days, T0);
    }
    static const char words[] = " policy db-policy: the policy document db-policy, version 4, expires at "
                                "2027-01-15T08:00:00Z: renew it with `enfilade plan --renew`, or ";
    for (int severity = '1'; severity <= '3'; severity++) {
        const char *line = strstr(story, words);
        assert_true(line != NULL && line[-1] == severity);
        memmove(story, line + 1, strlen(line));
    }
    assert_null(strstr(story, words));
}

static void a_renewed_one_is_said_anew(void **state)
{
    (void)state;
    see_policy(1, T0);
    story[0] = '\0';
    see_policy(14, T0 + YEAR_MS);
    assert_non_null(strstr(story, "1 policy db-policy: "));
    assert_non_null(strstr(story, "2028-01-15"));
}

static void a_device_that_ended(void **state)
{
    (void)state;
    expiry_notice_device(&notices, "web-1", T0 - YEAR_MS, T0, T0 - 20 * DAY_MS);
    assert_string_equal(story, "");
    expiry_notice_device(&notices, "web-1", T0 - YEAR_MS, T0, T0 + 1);
    assert_string_equal(story, "3 device web-1: the certificate of workload web-1 has expired at 2027-01-15T08:00:00Z: "
                               "renew it with `enfilade device renew`\n");
}

static void who_listens_late_hears_all(void **state)
{
    (void)state;
    notices_observe(&notices, NULL, NULL);
    see_policy(1, T0);
    assert_string_equal(story, "");
    notices_observe(&notices, on_notice, NULL);
    assert_non_null(strstr(story, "db-policy"));
}

static void the_list_is_bounded(void **state)
{
    (void)state;
    char name[32];
    for (int i = 0; i < 3 * NOTICES_MAX; i++) {
        snprintf(name, sizeof(name), "number %d", i);
        notices_add(&notices, &(struct enf_notice){.severity = 1, .what = "state", .name = name, .text = ""});
    }
    assert_int_equal(notices.count, NOTICES_MAX);
    assert_string_equal(notices.at[NOTICES_MAX - 1]->view.name, name);
}

#define STORY(f) cmocka_unit_test_setup_teardown(f, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {STORY(each_step_is_said_once), STORY(a_renewed_one_is_said_anew),
                                       STORY(a_device_that_ended), STORY(who_listens_late_hears_all),
                                       STORY(the_list_is_bounded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
