/* startup_wait_test: tests which conditions a starting node waits for, and which are configuration errors. */
#include "common/base/clock.h"
#include "node/startup_wait.h"
#include "tests/lib/network.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

static struct network net;
static char top[64], root[128], identity[128], documents[128], state_folder[128];
static struct node_config config;

static char *in(char at[128], const char *name)
{
    (void)snprintf(at, 128, "%s/%s", top, name);
    return at;
}

static void shell(const char *format, const char *path)
{
    char command[256];
    (void)snprintf(command, sizeof(command), format, path);
    assert_int_equal(system(command), 0); /* NOLINT(bugprone-command-processor) */
}

static void put(const char *path, struct bytes text)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_int_equal(fwrite(text.p, 1, text.len, f), text.len);
    assert_int_equal(fclose(f), 0);
}

/* A first start: mounts "a" (files) and "b" (documents), each with what belongs there, and "c" for the state. */
static int setup(void **state)
{
    (void)state;
    char file[200];
    network_init(&net);
    (void)strcpy(top, "/tmp/enfilade-late-XXXXXX");
    assert_non_null(mkdtemp(top));
    shell("cd %s && mkdir a b c", top);
    config = (struct node_config){.root = in(root, "a/root.note"),
                                  .identity = in(identity, "a/identity.pem"),
                                  .documents = in(documents, "b"),
                                  .state = in(state_folder, "c/state")};
    put(root, net.root->note);
    put(identity, bytes_str("a certificate"));
    (void)snprintf(file, sizeof(file), "%s/roster.note", documents);
    put(file, net.roster->note);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    network_done(&net);
    shell("rm -r %s", top);
    return 0;
}

static void starts(void)
{
    struct err what = {.code = 0};
    if (startup_wait_is_needed(&config, NETWORK_NOW_MS, &what))
        fail_msg("it waits: %s", what.text);
}

static void waits(uint64_t now_ms, int code, const char *words)
{
    struct err what = {.code = 0};
    assert_true(startup_wait_is_needed(&config, now_ms, &what));
    assert_int_equal(what.code, code);
    if (strstr(what.text, words) == NULL)
        fail_msg("%s", what.text);
}

static void test_all_is_there(void **state)
{
    (void)state;
    starts();
    config.documents = NULL;
    starts();
}

static void test_mounts(void **state)
{
    (void)state;
    shell("rm %s", root); /* among others: a mistake */
    starts();
    shell("rm %s", identity);
    waits(NETWORK_NOW_MS, ERR_NOT_FOUND, "field root");
    shell("rmdir %s/a", top);
    waits(NETWORK_NOW_MS, ERR_NOT_FOUND, "field root");
}

static void test_state(void **state)
{
    (void)state;
    shell("rmdir %s/c", top);
    waits(NETWORK_NOW_MS, ERR_NOT_FOUND, "field state");
}

static void test_documents(void **state)
{
    (void)state;
    shell("rm %s/roster.note", documents);
    waits(NETWORK_NOW_MS, ERR_NOT_FOUND, "field documents");
    shell("mkdir -p %s/store", state_folder); /* later it may be empty: the store has them */
    starts();
    config.documents = in(documents, "b/inner");
    waits(NETWORK_NOW_MS, ERR_NOT_FOUND, "field documents");
}

static void test_clock(void **state)
{
    (void)state;
    char file[200];
    waits(0, ERR_CLOCK, "1970-01-01T00:00:00Z");
    waits(NETWORK_ISSUED_MS - CLOCK_SKEW_MS - 1, ERR_CLOCK, "clock");
    char *text = network_replace(net.roster_text, "issued: 2026-11-18T11:06:40Z", "issued: 2026-11-18T19:06:40Z");
    char *note = network_sign(&net, text, KEY_BIT(KEY_ROSTER));
    (void)snprintf(file, sizeof(file), "%s/roster.note", documents);
    put(file, bytes_str(note));
    free(text);
    free(note);
    waits(NETWORK_NOW_MS, ERR_CLOCK, "clock");
    shell("mkdir -p %s/store", state_folder); /* it has a roster already */
    starts();
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {T(test_all_is_there), T(test_mounts), T(test_state), T(test_documents),
                                       T(test_clock)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
