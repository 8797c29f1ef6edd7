/* tpm_feed_test: the node hands its documents to tokend when that is due, and lets refused visits wait for it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/duration.h"
#include "common/documents/shelf_bundle.h"
#include "node/base/tpm_feed.h"
#include "node/token/handover.h"
#include "proto/tpm_check.h"
#include "tests/lib/history.h"
#include "tests/lib/scratch.h"
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

static struct network net;
static struct history history;
static struct node_config config;
static struct node node;
static struct tpm_feed *feed;
static uint64_t monotonic_ms;
static unsigned ended_count; /* of waits and of the feed itself */

/* ---- tokend, in place of handover.c and ask.c */

static struct {
    int open_code;
    uint64_t restarts, mode;
    unsigned handover_count;
    bool has_inventory; /* in the last bundle */
    handover_done done; /* NULL unless a handover is running */
    void *arg;
    bool is_cancelled;
} tokend;

int handover_open(uv_loop_t *loop, const char *path, unsigned peer_uid, handover_done done, void *arg,
                  struct handover **ret)
{
    (void)loop, (void)path, (void)peer_uid;
    assert_null(tokend.done);
    TRY(tokend.open_code);

    tokend.done = done;
    tokend.arg = arg;
    *ret = (struct handover *)&tokend;
    return 0;
}

void handover_send(struct handover *h, struct buf bundle)
{
    (void)h;
    tokend.handover_count++;
    tokend.has_inventory = false;

    struct bytes text;
    for (struct cursor c = {buf_view(&bundle)}; shelf_bundle_next(&c, &text) == 0;)
        tokend.has_inventory |= document_type_of(text) == DOCUMENT_INVENTORY;
    buf_done(&bundle);
}

void handover_cancel(struct handover *h)
{
    (void)h;
    tokend.is_cancelled = true;
}

struct ask_figures ask_figures(const struct ask *a)
{
    (void)a;
    return (struct ask_figures){.tokend_restarts = tokend.restarts};
}

uint64_t ask_tpm_check(const struct ask *a)
{
    (void)a;
    return tokend.mode;
}

void ask_workers_again(struct ask *a)
{
    (void)a;
}

static void answer(bool is_accepted)
{
    const handover_done done = tokend.done;
    assert_non_null(done);
    tokend.done = NULL;
    done(tokend.arg, is_accepted ? TPM_FAULT_NONE : TPM_FAULT_DISK, bytes_str(is_accepted ? "" : "full"));
}

/* ---- the node */

int node_now_for_others(const struct node *n, uint64_t *ret_ms, struct err *err)
{
    (void)n, (void)err;
    *ret_ms = history.now_ms;
    return 0;
}

static uint64_t read_monotonic(void *arg)
{
    (void)arg;
    return monotonic_ms;
}

static void on_ended(void *arg)
{
    (void)arg;
    ended_count++;
}

/* Returns whether a handover has begun. */
static bool tick_after(uint64_t ms)
{
    const unsigned before = tokend.handover_count;
    monotonic_ms += ms;
    tpm_feed_tick(feed);
    return tokend.handover_count > before;
}

static int begin(void **state)
{
    (void)state;
    tokend = (__typeof__(tokend)){.mode = TPM_CHECK_ENFORCES};
    monotonic_ms = HOUR_MS;
    ended_count = 0;
    history_init(&history, &net, 1);
    node = (struct node){.config = &config, .clock.monotonic_ms = read_monotonic, .shelf = history.node};
    assert_int_equal(tpm_feed_start(NULL, &node, NULL, &feed), 0);

    assert_true(tick_after(0) && tokend.has_inventory);
    answer(true);
    return 0;
}

static int end(void **state)
{
    (void)state;
    if (feed != NULL)
        tpm_feed_stop(feed, on_ended, NULL);
    if (tokend.done != NULL)
        answer(false);
    history_done(&history);
    return 0;
}

/* ---- the cases */

static void only_a_change_makes_a_handover_due(void **state)
{
    (void)state;
    assert_false(tick_after(HOUR_MS));
    history_publish_status(&history);
    assert_true(tick_after(0));
    assert_false(tokend.has_inventory);
    answer(true);

    history_take(&history, "enroll", 1);
    assert_true(tick_after(0) && tokend.has_inventory);
}

static void a_change_during_a_handover_follows_it(void **state)
{
    (void)state;
    static struct tpm_feed_wait wait = {.done = on_ended};
    history_publish_status(&history);
    assert_true(tick_after(0));
    history_publish_status(&history);
    assert_false(tick_after(0));
    assert_true(tpm_feed_await(feed, &wait));

    answer(true);
    assert_int_equal(ended_count, 0);
    answer(true);
    assert_int_equal(ended_count, 1);
    assert_false(tick_after(HOUR_MS));
}

static void expired_documents_are_held_back(void **state)
{
    (void)state;
    history_publish_status(&history);
    history.now_ms = shelf_status(node.shelf)->expires_ms;
    assert_false(tick_after(0));

    history_publish_status(&history);
    assert_true(tick_after(0));
}

static void a_new_tokend_gets_everything(void **state)
{
    (void)state;
    tokend.restarts++;
    assert_true(tick_after(0) && tokend.has_inventory);
}

static void root_asks_for_everything_by_touching_the_socket(void **state)
{
    (void)state;
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s" TPM_CHECK_SOCKET_SUFFIX, config.socket);
    assert_int_equal(close(creat(path, 0600)), 0);
    assert_true(tick_after(0));
    answer(true);

    assert_int_equal(utimensat(AT_FDCWD, path, (struct timespec[2]){{.tv_sec = 1}, {.tv_sec = 1}}, 0), 0);
    assert_true(tick_after(0) && tokend.has_inventory);
    assert_int_equal(unlink(path), 0);
}

static void a_missing_list_is_a_fault_once_a_handover_fails_or_is_late(void **state)
{
    (void)state;
    tokend.mode |= TPM_CHECK_LACKS_LIST;
    assert_true(tick_after(1000) && tokend.has_inventory);
    assert_false(tpm_feed_report(feed).lacks_list);
    (void)tick_after(TPM_FEED_WAIT_MS);
    assert_true(tpm_feed_report(feed).lacks_list);

    answer(false);
    assert_true(tpm_feed_report(feed).lacks_list);
    assert_string_equal(tpm_feed_report(feed).reason, "full");

    assert_true(tick_after(1000));
    answer(true);
    assert_false(tpm_feed_report(feed).lacks_list);
}

static void a_missing_socket_is_a_fault_only_while_tokend_runs(void **state)
{
    (void)state;
    tokend.restarts++;
    tokend.open_code = ERR_NOT_FOUND;
    assert_false(tick_after(0) || tick_after(1000));
    assert_true(tpm_feed_report(feed).is_stale);

    tokend.mode = TPM_CHECK_UNKNOWN;
    assert_false(tick_after(2000) || tpm_feed_report(feed).is_stale);
}

static void failures_are_retried_at_growing_intervals(void **state)
{
    (void)state;
    history_publish_status(&history);
    assert_true(tick_after(0));

    for (unsigned failures = 1; failures <= 70; failures++) {
        answer(false);
        assert_int_equal(tpm_feed_report(feed).is_stale, failures >= 2);

        const uint64_t pause_ms = failures < 6 ? UINT64_C(500) << failures : 30000;
        assert_false(tick_after(pause_ms - 1));
        assert_true(tick_after(1) && tokend.has_inventory);
    }

    answer(true);
    assert_false(tpm_feed_report(feed).is_stale);
    assert_false(tick_after(HOUR_MS));
}

static void refusals_cause_one_handover_a_second(void **state)
{
    (void)state;
    static struct tpm_feed_wait first = {.done = on_ended}, second = {.done = on_ended};
    monotonic_ms += 999;
    assert_false(tpm_feed_await(feed, &first));

    monotonic_ms += 1;
    assert_true(tpm_feed_await(feed, &first) && tpm_feed_await(feed, &second) && tokend.has_inventory);
    answer(true);
    assert_int_equal(ended_count, 2);
    assert_int_equal(tokend.handover_count, 2);
}

static void a_wait_ends_once_although_tokend_hangs(void **state)
{
    (void)state;
    static struct tpm_feed_wait wait = {.done = on_ended};
    history_publish_status(&history);
    assert_true(tpm_feed_await(feed, &wait));

    (void)tick_after(TPM_FEED_WAIT_MS - 1);
    assert_int_equal(ended_count, 0);
    (void)tick_after(1);
    assert_int_equal(ended_count, 1);
    answer(true);
    assert_int_equal(ended_count, 1);
}

static void stopping_ends_the_waits_and_then_the_handover(void **state)
{
    (void)state;
    static struct tpm_feed_wait wait = {.done = on_ended};
    history_publish_status(&history);
    assert_true(tpm_feed_await(feed, &wait));

    tpm_feed_stop(feed, on_ended, NULL);
    feed = NULL;
    assert_true(ended_count == 1 && tokend.is_cancelled);
    answer(false);
    assert_int_equal(ended_count, 2);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        CASE(only_a_change_makes_a_handover_due),
        CASE(a_change_during_a_handover_follows_it),
        CASE(expired_documents_are_held_back),
        CASE(a_new_tokend_gets_everything),
        CASE(root_asks_for_everything_by_touching_the_socket),
        CASE(a_missing_list_is_a_fault_once_a_handover_fails_or_is_late),
        CASE(a_missing_socket_is_a_fault_only_while_tokend_runs),
        CASE(failures_are_retried_at_growing_intervals),
        CASE(refusals_cause_one_handover_a_second),
        CASE(a_wait_ends_once_although_tokend_hangs),
        CASE(stopping_ends_the_waits_and_then_the_handover),
    };

    static char directory[64], socket[80];
    scratch_pattern("tpm-feed", directory, sizeof(directory));
    assert_non_null(mkdtemp(directory));
    (void)snprintf(socket, sizeof(socket), "%s/tokend", directory);
    config.socket = socket;

    network_init(&net);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    (void)rmdir(directory);
    return failed;
}
