/* expiry_monitor_test: each expiry warning is logged once for each step, and again after a restart. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/net/certificate.h"
#include "node/documents/expiry_monitor.h"
#include "tests/lib/network.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DAY_MS 86400000ull
#define QUARTER_MS (DAY_MS / 4)

static struct network net;
static struct node node;
static struct node_config config;
static struct expiry_monitor expiry_monitor;
static uint64_t now_ms;

static uint64_t read_clock(void *arg)
{
    (void)arg;
    return now_ms;
}

static void offer(const char *text, unsigned keys)
{
    enum shelf_outcome outcome;
    const struct document *d;
    struct err err = {0};
    char *note = network_sign(&net, text, keys);
    assert_int_equal(shelf_offer(node.shelf, bytes_str(note), "test", now_ms, &outcome, &d, &err), 0);
    free(note);
}

static int begin(void **state)
{
    (void)state;
    network_init(&net);
    now_ms = NETWORK_NOW_MS;
    (void)strcpy(config.name, "n1");
    node = (struct node){.config = &config, .clock = {read_clock, read_clock, NULL}};
    expiry_monitor = (struct expiry_monitor){.next_ms = 0};
    assert_int_equal(shelf_new(SHELF_COMMAND, NETWORK_NAME, net.root->hash, &node.shelf), 0);
    offer(net.root_text, KEYS_ROOT);
    offer(net.roster_text, KEY_BIT(KEY_ROSTER));
    offer(net.inventory_text, KEY_BIT(KEY_INVENTORY));
    offer(net.policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER));
    offer(net.status_text, KEY_BIT(KEY_STATUS));
    offer(net.envelope_text, KEY_BIT(KEY_OWNER));
    return 0;
}

static int end(void **state)
{
    (void)state;
    shelf_free(node.shelf);
    network_done(&net);
    return 0;
}

/* What the log is told by so many seconds from `at` on. */
static const char *said_from(uint64_t at, unsigned seconds)
{
    static char text[32768];
    int saved = dup(STDERR_FILENO);
    FILE *log = tmpfile();
    assert_non_null(log);
    assert_true(dup2(fileno(log), STDERR_FILENO) >= 0);
    for (now_ms = at; seconds-- > 0; now_ms += 1000)
        expiry_monitor_tick(&expiry_monitor, &node);
    assert_true(dup2(saved, STDERR_FILENO) >= 0);
    (void)close(saved);
    assert_int_equal(fseek(log, 0, SEEK_SET), 0);
    text[fread(text, 1, sizeof(text) - 1, log)] = '\0';
    (void)fclose(log);
    return text;
}

static unsigned count(const char *text, const char *what)
{
    unsigned found = 0;
    for (const char *at = strstr(text, what); at != NULL; at = strstr(at + 1, what))
        found++;
    return found;
}

static void once_for_each_step(void **state)
{
    (void)state;
    static const char *const documents[] = {
        "the root document, ",   "the roster document, ",           "the inventory document, ",
        "the status document, ", "the policy document db-policy, ", "the envelope document "};
    assert_int_equal(count(said_from(NETWORK_EXPIRES_MS - QUARTER_MS - 10000, 10), " document"), 0);
    for (unsigned step = 0; step < 2; step++) {
        const char *log = said_from(step == 0 ? NETWORK_EXPIRES_MS - QUARTER_MS : NETWORK_EXPIRES_MS, 200);
        for (size_t i = 0; i < sizeof(documents) / sizeof(documents[0]); i++)
            assert_int_equal(count(log, documents[i]), 1);
        assert_int_equal(
            count(log, step == 0 ? "a status key; once it expires" : "a status key; nothing is released until"), 1);
    }
    expiry_monitor = (struct expiry_monitor){.next_ms = 0}; /* a restart */
    assert_int_equal(count(said_from(now_ms, 100), "the status document, version 1, has expired at "), 1);
}

static void a_renewed_document_is_said_anew(void **state)
{
    (void)state;
    char *two = network_replace(net.status_text, "\nversion: 1\n", "\nversion: 2\n");
    (void)said_from(NETWORK_EXPIRES_MS - QUARTER_MS, 2);
    offer(two, KEY_BIT(KEY_STATUS));
    const char *log = said_from(now_ms, 2); /* of the status at once */
    assert_int_equal(count(log, "\n"), 1);
    assert_int_equal(count(log, "the status document, version 2, expires at "), 1);
    free(two);
}

static void withdrawn_secrets_end_in_silence(void **state)
{
    (void)state;
    char lines[256], owner[2 * ED25519_PUBLIC_LEN + 1];
    hex_encode(BYTES(net.envelope->envelope.owner, ED25519_PUBLIC_LEN), owner);
    (void)snprintf(lines, sizeof(lines), "withdrawn:\n  - {owner: %s, envelope: %s, least_generation: 9}\n", owner,
                   net.envelope->name);
    char *two = network_replace(net.status_text, "\nversion: 1\n", "\nversion: 2\n"),
         *withdrawing = network_replace(two, "withdrawn:\n", lines);
    offer(withdrawing, KEY_BIT(KEY_STATUS));
    assert_int_equal(count(said_from(NETWORK_EXPIRES_MS - QUARTER_MS, 2), "envelope document"), 0);
    free(two);
    free(withdrawing);
}

/* ---- devices */

static void list(void *arg, const struct expiry_item *i, enum expiry_step step)
{
    char *text = arg;
    if (strcmp(i->type, "device") == 0)
        (void)snprintf(text + strlen(text), 64, "%s %d ", i->name, (int)step);
}

static void devices_are(const char *expected)
{
    char text[1024] = "";
    expiry_monitor_each(&expiry_monitor, &node, list, text);
    assert_string_equal(text, expected);
}

static void certificates_of_devices(void **state)
{
    (void)state;
    struct tls_peer peer = {.not_before_ms = now_ms - 300 * DAY_MS, .not_after_ms = now_ms + 10 * DAY_MS};
    memcpy(peer.key_hash, net.inventory->inventory.devices[0].key_hash, HASH_LEN);
    struct tls_peer stranger = peer;
    stranger.key_hash[0] ^= 1;
    expiry_monitor_add_peer(&expiry_monitor, &node, &stranger);
    devices_are("");
    expiry_monitor_add_peer(&expiry_monitor, &node, &peer);
    expiry_monitor_add_peer(&expiry_monitor, &node, &peer);
    char expected[80];
    (void)snprintf(expected, sizeof(expected), "%s %d ", net.inventory->inventory.devices[0].id, EXPIRY_DAYS_14);
    devices_are(expected);
    assert_int_equal(count(said_from(now_ms, 100), "certificate of workload"), 0); /* it was said when it called */
    assert_int_equal(count(said_from(peer.not_after_ms - DAY_MS, 100), "certificate of workload"), 1);
    (void)snprintf(expected, sizeof(expected), "%s %d ", net.inventory->inventory.devices[0].id, EXPIRY_DAY_1);
    now_ms = peer.not_after_ms - 1;
    devices_are(expected);
    now_ms++; /* it may have another by now, that only other nodes have seen */
    devices_are("");
    peer.not_after_ms += 365 * DAY_MS; /* renewed */
    expiry_monitor_add_peer(&expiry_monitor, &node, &peer);
    devices_are("");
}

#define T(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(once_for_each_step),
        T(a_renewed_document_is_said_anew),
        T(withdrawn_secrets_end_in_silence),
        T(certificates_of_devices),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
