/* depot_test: what a client's folders give back at the next start, when keys and owners have changed meanwhile too. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/yaml.h"
#include "orchestrator/documents/depot.h"
#include "tests/lib/network.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

static struct network net;
static struct client_config config;
static struct depot *depot;
static struct err err;
static char top[64], state[80], documents[80], root[80];

static void put(const char *folder, const char *name, const char *note)
{
    char path[160];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    if (file_write(path, bytes_str(note), 0644, &err) != 0)
        fail_msg("%s", err.text);
}

static void put_signed(const char *folder, const char *name, const char *text, unsigned keys)
{
    char *note = network_sign(&net, text, keys);
    put(folder, name, note);
    free(note);
}

static int begin(void **s)
{
    (void)s;
    network_init(&net);
    (void)strcpy(top, "/tmp/enfilade-depot-XXXXXX");
    assert_non_null(mkdtemp(top));
    (void)snprintf(state, sizeof(state), "%s/state", top);
    (void)snprintf(documents, sizeof(documents), "%s/documents", top);
    (void)snprintf(root, sizeof(root), "%s/root.note", top);
    assert_int_equal(mkdir(state, 0700) | mkdir(documents, 0700), 0);
    put_signed(top, "root.note", net.root_text, KEYS_ROOT);
    config = (struct client_config){.network = NETWORK_NAME, .root = root, .state = state, .documents = documents};
    memcpy(config.root_hash, net.root->hash, HASH_LEN);
    return 0;
}

static int end(void **s)
{
    (void)s;
    char command[128];
    depot_close(depot);
    depot = NULL;
    network_done(&net);
    (void)snprintf(command, sizeof(command), "rm -r %s", top);
    return system(command);
}

/* A start of the client. */
static int start(void)
{
    depot_close(depot);
    depot = NULL;
    err = (struct err){0};
    return depot_open(&config, NULL, false, &depot, &err);
}

static void starts(void)
{
    if (start() != 0)
        fail_msg("%s", err.text);
}

/* ---- texts */

static void key_text(enum network_key key, char ret[256])
{
    struct buf b;
    buf_init(&b, 256);
    note_key_text(&net.vkey[key], &b);
    (void)snprintf(ret, 256, "%s", buf_cstr(&b));
    buf_done(&b);
}

/* The text with one key in another's place. */
static char *with_key(const char *text, enum network_key old, enum network_key new)
{
    char from[256], to[256];
    key_text(old, from);
    key_text(new, to);
    return network_replace(text, from, to);
}

/* Replaced in place: the old text is freed. */
static char *change(char *text, const char *from, const char *to)
{
    char *changed = network_replace(text, from, to);
    free(text);
    return changed;
}

static char *next_version(char *text)
{
    return change(text, "\nversion: 1\n", "\nversion: 2\n");
}

/* Valid whenever the test runs. */
static char *lasting(const char *text)
{
    char *from = network_replace(text, "issued: 2026-11-18T11:06:40Z", "issued: 2020-01-01T00:00:00Z");
    return change(from, "expires: 2026-11-19T11:06:40Z", "expires: 2099-01-01T00:00:00Z");
}

static void hash_text(const char *text, char ret[2 * HASH_LEN + 1])
{
    uint8_t hash[HASH_LEN];
    sha256(bytes_str(text), hash);
    hex_encode(BYTES_OF(hash), ret);
}

static const struct document *held(enum document_type type, const char *name)
{
    return shelf_find(depot_shelf(depot), type, bytes_str(name));
}

/* ---- what no longer fits */

static void an_owner_that_left(void **s)
{
    (void)s;
    char *policy = next_version(with_key(net.policy_text, KEY_OWNER, KEY_OTHER));
    put_signed(state, "policy-db-policy.note", policy, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OTHER));
    put_signed(state, "envelope-1.note", net.envelope_text, KEY_BIT(KEY_OWNER));
    put_signed(documents, "envelope.note", net.envelope_text, KEY_BIT(KEY_OWNER));
    put_signed(state, "status.note", net.status_text, KEY_BIT(KEY_STATUS));
    starts();
    assert_int_equal(held(DOCUMENT_POLICY, "db-policy")->version, 2);
    assert_null(held(DOCUMENT_ENVELOPE, net.envelope->name));
    assert_non_null(strstr(depot_passed_over(depot)->text, "/documents/envelope.note: "));
    assert_non_null(held(DOCUMENT_STATUS, ""));
    free(policy);
}

static void a_policy_key_that_was_replaced(void **s)
{
    (void)s;
    char *two = next_version(with_key(net.root_text, KEY_POLICY, KEY_OTHER));
    put_signed(state, "root-2.note", two, KEYS_ROOT);
    const char *folders[] = {state, documents};
    for (size_t i = 0; i < 2; i++) {
        put_signed(folders[i], "policy-db-policy.note", net.policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER));
        put_signed(folders[i], "envelope-1.note", net.envelope_text, KEY_BIT(KEY_OWNER));
        put_signed(folders[i], "inventory.note", net.inventory_text, KEY_BIT(KEY_INVENTORY));
    }
    starts();
    assert_int_equal(held(DOCUMENT_ROOT, "")->version, 2);
    assert_null(held(DOCUMENT_POLICY, "db-policy"));
    assert_non_null(held(DOCUMENT_INVENTORY, ""));
    free(two);
}

/* Whoever holds the new status key cannot use a restart of the client to drop what was revoked. */
static void a_status_key_that_was_replaced(void **s)
{
    (void)s;
    char *two = next_version(with_key(net.root_text, KEY_STATUS, KEY_OTHER));
    char *lasts = next_version(lasting(net.status_text));
    char *forgets = network_replace(lasts, "  - node: n8\n", "");
    put_signed(state, "root-2.note", two, KEYS_ROOT);
    put_signed(state, "status.note", net.status_text, KEY_BIT(KEY_STATUS));
    starts();
    assert_null(held(DOCUMENT_STATUS, ""));
    char *note = network_sign(&net, forgets, KEY_BIT(KEY_OTHER));
    assert_int_equal(depot_offer(depot, bytes_str(note), "test", &err), ERR_THRESHOLD);
    free(note);
    note = network_sign(&net, lasts, KEY_BIT(KEY_OTHER));
    assert_int_equal(depot_offer(depot, bytes_str(note), "test", &err), 0);
    free(note);
    free(forgets);
    free(lasts);
    free(two);
}

static void damage_is_named(void **s)
{
    (void)s;
    char *policy = network_sign(&net, net.policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER));
    char *envelope = network_sign(&net, net.envelope_text, KEY_BIT(KEY_OWNER));
    char *bad = network_replace(envelope, "operation: unlock-db", "operation: unlock-dc");
    put(state, "policy-db-policy.note", policy);
    put(state, "envelope-1.note", bad);
    assert_int_equal(start(), ERR_SIGNATURE);
    assert_non_null(strstr(err.text, "/state/envelope-1.note: "));
    put(state, "envelope-1.note", envelope);
    starts();
    free(bad);
    bad = network_replace(policy, "chain_lifetime_s: 3600", "chain_lifetime_s: 3601");
    put(state, "policy-db-policy.note", bad);
    assert_int_equal(start(), ERR_SIGNATURE);
    assert_non_null(strstr(err.text, "/state/policy-db-policy.note: "));
    put(state, "policy-db-policy.note", "no document\n");
    assert_int_not_equal(start(), 0);
    assert_non_null(strstr(err.text, "/state/policy-db-policy.note: "));
    free(bad);
    free(policy);
    free(envelope);
}

/* Nobody ever could have signed this policy: a mistake, not the past. */
static void a_mistake_in_the_documents_is_named(void **s)
{
    (void)s;
    put_signed(documents, "policy.note", net.policy_text, KEY_BIT(KEY_STATUS) | KEY_BIT(KEY_OWNER));
    assert_int_equal(start(), ERR_THRESHOLD);
    assert_non_null(strstr(err.text, "/documents/policy.note: "));
}

/* ---- what is newer stays */

/* Two versions of a policy with two owners, and an envelope that names the first. */
static struct {
    char *policy[2], *envelope;
} texts;

static void make_texts(void)
{
    char one[256], both[520], old[2 * HASH_LEN + 1], new[2 * HASH_LEN + 1], other[256];
    key_text(KEY_OWNER, one);
    key_text(KEY_OTHER, other);
    (void)snprintf(both, sizeof(both), "%s, %s", one, other);
    texts.policy[0] = change(lasting(net.policy_text), one, both);
    texts.policy[1] = next_version(strdup(texts.policy[0]));
    hash_text(net.policy_text, old);
    hash_text(texts.policy[0], new);
    texts.envelope = change(lasting(net.envelope_text), old, new);
}

static void free_texts(void)
{
    free(texts.policy[0]);
    free(texts.policy[1]);
    free(texts.envelope);
}

static void offer(const char *text, unsigned keys)
{
    char *note = network_sign(&net, text, keys);
    if (depot_offer(depot, bytes_str(note), "server", &err) != 0)
        fail_msg("%s", err.text);
    free(note);
}

static uint64_t generation(enum network_key owner)
{
    const struct document *d =
        shelf_find_envelope(depot_shelf(depot), net.vkey[owner].public, net.envelope->envelope.id);
    return d != NULL ? d->version : 0;
}

static void an_older_one_is_not_written_over_a_newer(void **s)
{
    (void)s;
    make_texts();
    char *second = network_replace(texts.envelope, "generation: 1", "generation: 2");
    starts();
    offer(texts.policy[1], KEY_BIT(KEY_POLICY));
    offer(second, KEY_BIT(KEY_OWNER));
    offer(texts.envelope, KEY_BIT(KEY_OWNER)); /* a server that lags */
    offer(texts.policy[0], KEY_BIT(KEY_POLICY));
    assert_int_equal(generation(KEY_OWNER), 2);
    starts();
    assert_int_equal(generation(KEY_OWNER), 2);
    assert_int_equal(held(DOCUMENT_POLICY, "db-policy")->version, 2);
    free(second);
    free_texts();
}

static void each_owner_has_its_envelope(void **s)
{
    (void)s;
    make_texts();
    char *own = network_owned_by(&net, texts.envelope, KEY_OTHER),
         *huge = network_replace(own, "generation: 1", "generation: 9223372036854775807");
    starts();
    offer(texts.policy[0], KEY_BIT(KEY_POLICY));
    offer(texts.envelope, KEY_BIT(KEY_OWNER));
    offer(huge, KEY_BIT(KEY_OTHER));
    starts();
    assert_int_equal(generation(KEY_OWNER), 1);
    assert_true(generation(KEY_OTHER) == INT64_MAX);
    free(own);
    free(huge);
    free_texts();
}

/* ---- the state folder */

static void write_nothing(bool nothing)
{
    struct rlimit limit;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &limit), 0);
    limit.rlim_cur = nothing ? 0 : limit.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
}

static void a_full_disk_prevents_nothing(void **s)
{
    (void)s;
    char *policy = lasting(net.policy_text);
    starts();
    assert_int_equal(depot_unsaved(depot)->code, 0);
    write_nothing(true);
    offer(policy, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER));
    starts(); /* nothing changed: nothing is written */
    write_nothing(false);
    assert_int_equal(depot_unsaved(depot)->code, 0);
    assert_null(held(DOCUMENT_POLICY, "db-policy"));
    write_nothing(true);
    offer(policy, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER));
    write_nothing(false);
    assert_non_null(held(DOCUMENT_POLICY, "db-policy"));
    assert_non_null(strstr(depot_unsaved(depot)->text, "/state/policy-db-policy.note: cannot be written: "));
    free(policy);
}

static void a_state_folder_that_cannot_be_made_prevents_nothing(void **s)
{
    (void)s;
    config.state = "/proc/self/state";
    starts();
    assert_non_null(strstr(depot_unsaved(depot)->text, "/proc/self/state: cannot be created: "));
    config.state = root;
    assert_int_equal(start(), ERR_CONFIG);
    assert_non_null(strstr(err.text, "root.note is a file, not a directory"));
}

/* ---- clocks */

static void a_clock_that_is_behind_is_told_by_what_was_signed(void **s)
{
    (void)s;
    char *early = network_replace(net.roster_text, "issued: ", "issued: 2098-01-01T00:00:00Z #"),
         *end_ = strchr(early, '#');
    memmove(end_, strchr(end_, '\n'), strlen(strchr(end_, '\n')) + 1);
    starts();
    assert_int_equal(depot_clock(depot, net.root->issued_ms, &err), 0);
    assert_int_equal(depot_clock(depot, net.root->issued_ms - 3600000, &err), ERR_CLOCK);
    assert_non_null(strstr(err.text, "but the root was signed at "));
    char *lasts = network_replace(early, "expires: 20", "expires: 21");
    put_signed(documents, "roster.note", lasts, KEY_BIT(KEY_ROSTER));
    starts();
    assert_null(held(DOCUMENT_ROSTER, ""));
    assert_int_equal(depot_clock(depot, now_ms(), &err), ERR_CLOCK);
    assert_non_null(strstr(err.text, "but the roster was signed at 2098-01-01T00:00:00Z"));
    free(lasts);
    free(early);
}

/* ---- chains */

/* A server whose answer is told when the depot has asked. */
static struct {
    fetch_done done;
    void *arg;
} asked;

int __wrap_fetch_start(uv_loop_t *loop, struct tls_context *tls, const struct dial_target *server,
                       const struct fetch_want *wants, size_t count, fetch_done done, void *arg, struct fetch **ret,
                       struct err *e);
int __wrap_fetch_start(uv_loop_t *loop, struct tls_context *tls, const struct dial_target *server,
                       const struct fetch_want *wants, size_t count, fetch_done done, void *arg, struct fetch **ret,
                       struct err *e)
{
    (void)loop, (void)tls, (void)server, (void)wants, (void)count, (void)ret, (void)e;
    asked.done = done;
    asked.arg = arg;
    return 0;
}

int __wrap_tls_context_new(const struct tls_settings *s, struct tls_context **ret, struct err *e);
int __wrap_tls_context_new(const struct tls_settings *s, struct tls_context **ret, struct err *e)
{
    (void)s, (void)e;
    *ret = NULL;
    return 0;
}

static void on_answered(void *arg, const struct err *e)
{
    (void)arg;
    assert_null(e);
}

static void each_operation_has_its_chain(void **s)
{
    (void)s;
    char *kept = network_replace(net.chain_text, "not_after: 2026", "not_after: 2099");
    char *sent = network_replace(kept, "operation: unlock-db", "operation: other");
    struct msg_note note = {bytes_str(sent)};
    struct msg_documents answer = {.notes = {&note, 1}};
    struct fetch_want want = {.type = DOCUMENT_CHAIN, .name = "other"};
    struct client_server server = {.node = "n1"};
    put(documents, "unlock-db.chain", kept);
    put_signed(state, "roster.note", net.roster_text, KEY_BIT(KEY_ROSTER));
    starts();
    if (depot_fetch(depot, &want, 1, &server, on_answered, NULL, &err) != 0)
        fail_msg("%s", err.text);
    asked.done(asked.arg, &answer, NULL);
    assert_true(bytes_equal(depot_chain(depot, "other"), bytes_str(sent)));
    assert_true(bytes_equal(depot_chain(depot, "unlock-db"), bytes_str(kept)));
    assert_int_equal(depot_chain(depot, "none").len, 0);
    free(kept);
    free(sent);
}

static void answer(struct bytes first, struct bytes second)
{
    struct msg_note notes[] = {{first}, {second}};
    struct msg_documents documents_ = {.notes = {notes, second.len > 0 ? 2 : 1}};
    struct fetch_want want = {.type = DOCUMENT_STATUS};
    struct client_server server = {.node = "n1"};
    depot_refusal_forget(depot);
    if (depot_fetch(depot, &want, 1, &server, on_answered, NULL, &err) != 0)
        fail_msg("%s", err.text);
    asked.done(asked.arg, &documents_, NULL);
}

/* The newest status no longer says "halted"; the one that lifted the halt, which the root role signed, is over. */
static void a_halt_that_was_lifted_meanwhile(void **s)
{
    (void)s;
    char *lifted = network_replace(net.status_text, "  - node: n8\n", ""), *second = next_version(lifted);
    char *third = change(lasting(second), "\nversion: 2\n", "\nversion: 3\n");
    char *step = network_sign(&net, second, KEYS_ROOT | KEY_BIT(KEY_STATUS));
    char *newest = network_sign(&net, third, KEY_BIT(KEY_STATUS));
    put_signed(state, "status.note", net.status_text, KEY_BIT(KEY_STATUS));
    put_signed(state, "roster.note", net.roster_text, KEY_BIT(KEY_ROSTER));
    starts();
    answer(bytes_str(newest), BYTES_NONE);
    assert_int_equal(held(DOCUMENT_STATUS, "")->version, 1);
    assert_int_equal(depot_refusal(depot)->code, ERR_THRESHOLD);
    answer(bytes_str(newest), bytes_str(step));
    assert_int_equal(held(DOCUMENT_STATUS, "")->version, 3);
    assert_int_equal(depot_refusal(depot)->code, 0);
    starts();
    assert_int_equal(held(DOCUMENT_STATUS, "")->version, 3);
    free(newest);
    free(step);
    free(third);
    free(second);
}

/* Two depots of one handle. The second has not seen the halt being lifted, and a server that lags gives it the step. */
static void threads_never_go_back(void **s)
{
    (void)s;
    char *lifted = network_replace(net.status_text, "  - node: n8\n", ""), *expired = next_version(lifted);
    char *second = lasting(expired), *third = network_replace(second, "\nversion: 2\n", "\nversion: 3\n");
    char *step = network_sign(&net, second, KEYS_ROOT | KEY_BIT(KEY_STATUS));
    char *newest = network_sign(&net, third, KEY_BIT(KEY_STATUS));
    struct shared_notes *notes = NULL;
    struct depot *other = NULL;
    put_signed(state, "status.note", net.status_text, KEY_BIT(KEY_STATUS));
    starts();
    assert_int_equal(depot_open(&config, NULL, false, &other, &err) | shared_notes_new(&notes), 0);
    depot_share(depot, notes);
    depot_share(other, notes);
    assert_int_equal(depot_offer(depot, bytes_str(step), "a server", &err), 0);
    assert_int_equal(depot_offer(depot, bytes_str(newest), "a server", &err), 0);
    depot_catch_up(other, &(struct client_operation){.is_derived = false});
    assert_int_equal(shelf_find(depot_shelf(other), DOCUMENT_STATUS, BYTES_NONE)->version, 3);
    assert_int_equal(depot_offer(other, bytes_str(step), "a server that lags", &err), 0);
    depot_close(other);
    starts();
    assert_int_equal(held(DOCUMENT_STATUS, "")->version, 3);
    shared_notes_free(notes);
    for (char **text = (char *[]){newest, step, third, second, expired, NULL}; *text != NULL; text++)
        free(*text);
}

#define STORY(f) cmocka_unit_test_setup_teardown(f, begin, end)

int main(void)
{
    signal(SIGXFSZ, SIG_IGN);
    const struct CMUnitTest tests[] = {
        STORY(an_owner_that_left),
        STORY(a_policy_key_that_was_replaced),
        STORY(a_status_key_that_was_replaced),
        STORY(damage_is_named),
        STORY(a_mistake_in_the_documents_is_named),
        STORY(an_older_one_is_not_written_over_a_newer),
        STORY(each_owner_has_its_envelope),
        STORY(each_operation_has_its_chain),
        STORY(a_halt_that_was_lifted_meanwhile),
        STORY(threads_never_go_back),
        STORY(a_full_disk_prevents_nothing),
        STORY(a_state_folder_that_cannot_be_made_prevents_nothing),
        STORY(a_clock_that_is_behind_is_told_by_what_was_signed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
