/* options_test: the command-line parser, in its strict syntax and compared with getopt_long. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/duration.h"
#include "common/base/options.h"
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

struct result {
    const char *config, *out, *outage, *wait;
    bool json, help;
    struct cli_list needs, operands;
    struct err err;
};

static int parse_argv(struct options parser, struct result *r)
{
    *r = (struct result){0};
    const struct cli_option table[] = {
        {"config", .value = &r->config, .letter = 'c'},
        {"outage", .value = &r->outage},
        {"out", .value = &r->out},
        {"wait", .value = &r->wait, .implied = "forever"},
        {"json", .flag = &r->json},
        {"help", .flag = &r->help, .letter = 'h'},
        {"need", .list = &r->needs},
    };
    parser.table = table;
    parser.count = COUNT(table);
    return options_parse(&parser, &r->operands, &r->err);
}

static int parse(struct options parser, const char *line, struct result *r)
{
    static char copy[2048];
    char *argv[200], *rest = NULL;
    (void)snprintf(copy, sizeof(copy), "%s", line);
    for (char *word = strtok_r(copy, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest))
        argv[parser.argc++] = word;
    parser.argv = argv;
    return parse_argv(parser, r);
}

static const struct options strict = {0}, gnu = {.gnu_syntax = true}, once = {.refuses_repeats = true};

static void assert_refused(struct options parser, const char *line, const char *text)
{
    struct result r;
    assert_int_equal(parse(parser, line, &r), ERR_USAGE);
    assert_non_null(strstr(r.err.text, text));
}

static void options_and_operands_come_in_any_order(void **state)
{
    (void)state;
    struct result r;
    assert_int_equal(parse(strict, "a --config=x=y --need 1 b --json --need=2 --out first --out --json --outage=", &r),
                     0);
    assert_string_equal(r.config, "x=y");
    assert_string_equal(r.out, "--json");
    assert_string_equal(r.outage, "");
    assert_true(r.json);
    assert_int_equal(r.needs.count, 2);
    assert_string_equal(r.needs.at[1], "2");
    assert_int_equal(r.operands.count, 2);
    assert_string_equal(r.operands.at[1], "b");
}

static void some_arguments_with_dashes_are_operands(void **state)
{
    (void)state;
    static const char *const expected[] = {"-", "-5", "-cfile", "--json", "--", "-h"};
    struct result r;
    assert_int_equal(parse(strict, "- -5 -cfile -- --json -- -h", &r), 0);
    assert_false(r.json || r.help);
    assert_int_equal(r.operands.count, COUNT(expected));
    for (size_t i = 0; i < COUNT(expected); i++)
        assert_string_equal(r.operands.at[i], expected[i]);
}

static void an_optional_value_is_attached_or_a_duration(void **state)
{
    (void)state;
    struct result r;
    assert_int_equal(parse(strict, "--wait 2fa", &r), 0);
    assert_string_equal(r.wait, "forever");
    assert_int_equal(r.operands.count, 1);
    assert_int_equal(parse(strict, "--wait 1m30s 5s", &r), 0);
    assert_string_equal(r.wait, "1m30s");
    assert_int_equal(r.operands.count, 1);
    assert_int_equal(parse(strict, "--wait 30min", &r), 0);
    assert_string_equal(r.wait, "30min");

    assert_int_equal(parse(strict, "--wait forever", &r), 0);
    assert_int_equal(r.operands.count, 0);
    assert_int_equal(parse(strict, "name --wait", &r), 0);
    assert_string_equal(r.wait, "forever");
    assert_int_equal(parse(strict, "--wait=5s", &r), 0);
    assert_string_equal(r.wait, "5s");
}

static void errors_name_the_argument(void **state)
{
    (void)state;
    assert_refused(strict, "--conf x", "unknown option '--conf'");
    assert_refused(strict, "--configs x", "unknown option '--configs'");
    assert_refused(strict, "-x", "unknown option '-x'");
    assert_refused(strict, "--json=1", "--json takes no value");
    assert_refused(strict, "a --config", "--config needs a value");
    assert_refused(gnu, "--ou x", "ambiguous option '--ou'");
    assert_refused(once, "--json --json", "--json may be given only once");
    assert_refused(once, "--out a --out a", "--out may be given only once");
}

static void lists_are_bounded(void **state)
{
    (void)state;
    char need[] = "--need=1", operand[] = "a", *argv[CLI_LIST_MAX + 1];
    char *const arguments[] = {need, operand};
    struct result r;
    for (size_t k = 0; k < COUNT(arguments); k++) {
        for (size_t i = 0; i < COUNT(argv); i++)
            argv[i] = arguments[k];
        assert_int_equal(parse_argv((struct options){.argc = CLI_LIST_MAX, .argv = argv}, &r), 0);
        assert_int_equal(parse_argv((struct options){.argc = CLI_LIST_MAX + 1, .argv = argv}, &r), ERR_USAGE);
    }
}

static int parse_with_getopt(int argc, char **argv, struct result *r)
{
    static const struct option table[] = {
        {"config", required_argument, NULL, 'c'}, {"outage", required_argument, NULL, 'a'},
        {"out", required_argument, NULL, 'o'},    {"json", no_argument, NULL, 'j'},
        {"help", no_argument, NULL, 'h'},         {0},
    };
    *r = (struct result){0};
    optind = 0;
    opterr = 0;
    for (int c; (c = getopt_long(argc, argv, "c:h", table, NULL)) != -1;) {
        if (c == '?')
            return ERR_USAGE;
        r->config = c == 'c' ? optarg : r->config;
        r->outage = c == 'a' ? optarg : r->outage;
        r->out = c == 'o' ? optarg : r->out;
        r->json |= c == 'j';
        r->help |= c == 'h';
    }
    while (optind < argc)
        r->operands.at[r->operands.count++] = argv[optind++];
    return 0;
}

/* Every sequence of three of these arguments. */
static void gnu_syntax_agrees_with_getopt_long(void **state)
{
    (void)state;
    static char words[][12] = {"run",   "-",    "--",     "",       "-c",   "-cfile", "-h",       "-hc", "-hcx",
                               "-x",    "-hx",  "-5",     "--c",    "--c=", "--ou",   "--config", "--j", "--json=1",
                               "--out", "--=x", "--outa", "--none", "---",  "-h-",    "--out=a=b"};
    const size_t n = COUNT(words);
    assert_int_equal(unsetenv("POSIXLY_CORRECT"), 0);
    for (size_t i = 0; i < n * n * n; i++) {
        char *argv[] = {words[0], words[i % n], words[i / n % n], words[i / n / n], NULL};
        struct result ours, theirs;
        int rc = parse_argv((struct options){.argc = 3, .argv = argv + 1, .gnu_syntax = true}, &ours);
        assert_int_equal(rc, parse_with_getopt(4, argv, &theirs));
        if (rc != 0)
            continue;
        assert_true(ours.config == theirs.config && ours.out == theirs.out && ours.outage == theirs.outage);
        assert_true(ours.json == theirs.json && ours.help == theirs.help);
        assert_memory_equal(&ours.operands, &theirs.operands, sizeof(ours.operands));
    }
}

static void durations_may_have_several_units(void **state)
{
    static const struct {
        const char *text;
        uint64_t s;
    } good[] = {{"0", 0},
                {"0s", 0},
                {"90m", 5400},
                {"1h30m", 5400},
                {"1h05m0s", 3900},
                {"2d3s", 172803},
                {"30min", 1800},
                {"1h30min5s", 5405},
                {"1w", 7 * 86400},
                {"6mo", 180 * 86400},
                {"1y", 365 * 86400},
                {"1y1mo1w1d1m", 403 * 86400 + 60},
                {"10000000d", UINT64_C(864000000000)}};
    static const char *const bad[] = {"",       "5",    "h",    "1h30",   "30m1h", "1h1h",      "1.5h",
                                      "-1s",    "+1s",  " 1s",  "1h 30m", "5ms",   "10000001s", "18446744073709551617s",
                                      "1m1min", "1d1w", "1mon", "1M",     "1mi",   "10000000y"};
    uint64_t ms = 1;
    (void)state;
    for (size_t i = 0; i < COUNT(good); i++) {
        assert_int_equal(duration_parse(good[i].text, &ms), 0);
        assert_int_equal(ms, good[i].s * 1000);
    }
    for (size_t i = 0; i < COUNT(bad); i++)
        assert_int_equal(duration_parse(bad[i], &ms), ERR_FORMAT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_and_operands_come_in_any_order),
        cmocka_unit_test(some_arguments_with_dashes_are_operands),
        cmocka_unit_test(an_optional_value_is_attached_or_a_duration),
        cmocka_unit_test(errors_name_the_argument),
        cmocka_unit_test(lists_are_bounded),
        cmocka_unit_test(gnu_syntax_agrees_with_getopt_long),
        cmocka_unit_test(durations_may_have_several_units),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
