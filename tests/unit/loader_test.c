/* loader_test: each mode of the commands' loader accepts, skips or refuses the files that its header says. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/file.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include "orchestrator/client/path.h"
#include "orchestrator/documents/depot.h"
#include "tests/lib/network.h"
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define DAY_MS 86400000u
#define BAD_ENVELOPE "enfilade: envelope/v1\ntruncated"

static struct network net;
static struct loader loaded;
static struct err err;
static char top[64];
static struct path client_yaml, documents;

static struct path at(const char *name)
{
    return path_in(top, name);
}

static void put(const char *name, struct bytes text)
{
    assert_int_equal(file_write(at(name).text, text, 0644, &err), 0);
}

/* A copy of d with this version that expired, or expires, at the given time. */
static void put_version(const char *name, const struct document *d, uint64_t version, uint64_t expires_ms,
                        enum network_key key)
{
    struct document copy = *d;
    copy.version = version;
    copy.expires_ms = expires_ms / 1000 * 1000;
    copy.issued_ms = copy.expires_ms - 2 * DAY_MS;
    char *text = network_write(&copy), *note = network_sign(&net, text, KEY_BIT(key));
    put(name, bytes_str(note));
    free(text);
    free(note);
}

static uint64_t tomorrow(void)
{
    return now_ms() + DAY_MS;
}

/* A test network with a root, and a client.yaml for its directory. The fixture's other documents have expired. */
static int setup(void **state)
{
    char hash[2 * HASH_LEN + 1], yaml[256];
    (void)state;
    network_init(&net);
    assert_true(now_ms() > NETWORK_EXPIRES_MS);
    (void)strcpy(top, "/tmp/enfilade-loader-XXXXXX");
    assert_non_null(mkdtemp(top));
    const char *const directories[] = {"config", "config/envelopes", "state",
                                       "nodes",  "nodes/n1",         "nodes/n1/documents"};
    for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++)
        assert_int_equal(mkdir(at(directories[i]).text, 0700), 0);
    put("config/root.note", net.root->note);
    hex_encode(BYTES_OF(net.root->hash), hash);
    (void)snprintf(yaml, sizeof(yaml),
                   "enfilade: client/v1\nnetwork: " NETWORK_NAME "\nroot: config/root.note\nroot_hash: %s\n"
                   "documents: config\nstate: state\n",
                   hash);
    put("client.yaml", bytes_str(yaml));
    client_yaml = at("client.yaml");
    documents = at("config");
    return 0;
}

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
    (void)st;
    (void)flag;
    (void)ftw;
    return remove(path);
}

static int teardown(void **state)
{
    (void)state;
    loader_close(&loaded);
    network_done(&net);
    return nftw(top, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

static int load(const struct loader_source *source)
{
    loader_close(&loaded);
    err = (struct err){0};
    return loader_open(source, &loaded, &err);
}
#define LOAD(...) load(&(struct loader_source){__VA_ARGS__})

static uint64_t version_of(enum document_type type)
{
    const struct document *d = shelf_find(loaded.shelf, type, BYTES_NONE);
    return d != NULL ? d->version : 0;
}

static void only_the_current_mode_skips_expired_documents(void **state)
{
    (void)state;
    put("config/roster.note", net.roster->note);
    assert_int_equal(LOAD(.config = client_yaml.text), 0);
    assert_int_equal(version_of(DOCUMENT_ROSTER), 0);
    assert_string_equal(loaded.directory, documents.text);
    assert_int_equal(LOAD(.mode = LOADER_WITH_EXPIRED, .config = client_yaml.text), 0);
    assert_int_equal(version_of(DOCUMENT_ROSTER), net.roster->version);
    assert_int_equal(LOAD(.mode = LOADER_STRICT, .network = top), 0);
    assert_int_equal(version_of(DOCUMENT_ROSTER), net.roster->version);
}

static void named_files_start_with_the_root_and_must_be_valid(void **state)
{
    const struct path root = at("config/root.note"), roster = at("roster.note");
    const char *const paths[] = {root.text, roster.text};
    (void)state;
    put_version("roster.note", net.roster, 7, tomorrow(), KEY_ROSTER);
    assert_int_equal(LOAD(.paths = paths, .path_count = 2), 0);
    assert_int_equal(version_of(DOCUMENT_ROSTER), 7);
    assert_int_equal(LOAD(.paths = paths + 1, .path_count = 1), ERR_USAGE);
    assert_int_equal(LOAD(.path_count = 0), ERR_USAGE);
    put("roster.note", net.roster->note);
    assert_int_equal(LOAD(.paths = paths, .path_count = 2), ERR_EXPIRED);
    assert_non_null(strstr(err.text, roster.text));
    assert_null(loaded.shelf);
}

static void a_wrong_signer_is_fatal_except_before_renewal(void **state)
{
    (void)state;
    put_version("config/roster.note", net.roster, 2, tomorrow(), KEY_OTHER);
    assert_int_equal(LOAD(.config = client_yaml.text), ERR_THRESHOLD);
    assert_int_equal(LOAD(.mode = LOADER_STRICT, .network = top), ERR_THRESHOLD);
    assert_int_equal(LOAD(.mode = LOADER_WITH_EXPIRED, .network = top), 0);
    assert_int_equal(loaded.skipped.code, ERR_THRESHOLD);
    assert_int_equal(version_of(DOCUMENT_ROSTER), 0);
}

static void two_documents_of_one_version_stop_a_renewal(void **state)
{
    (void)state;
    put_version("config/a.note", net.roster, 2, tomorrow(), KEY_ROSTER);
    put_version("config/b.note", net.roster, 2, tomorrow() + 5000, KEY_ROSTER);
    assert_int_equal(LOAD(.mode = LOADER_WITH_EXPIRED, .network = top), ERR_USAGE);
}

static void only_envelopes_may_be_damaged_and_only_on_request(void **state)
{
    const enum loader_mode modes[] = {LOADER_CURRENT, LOADER_WITH_EXPIRED};
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        put("config/bad.note", bytes_str(BAD_ENVELOPE));
        assert_int_not_equal(LOAD(.mode = modes[i], .config = client_yaml.text), 0);
        assert_int_equal(LOAD(.mode = modes[i], .config = client_yaml.text, .skips_bad_envelopes = true), 0);
        put("config/bad.note", bytes_str("enfilade: status/v1\ntruncated"));
        assert_int_not_equal(LOAD(.mode = modes[i], .config = client_yaml.text, .skips_bad_envelopes = true), 0);
    }
}

static void the_pinned_root_must_be_present(void **state)
{
    const struct path copy = at("nodes/n1/documents");
    const uint8_t other_hash[HASH_LEN] = {1};
    struct loader_source source = {
        .mode = LOADER_WITH_EXPIRED, .directory = copy.text, .root_hash = net.root->hash, .requires_pinned_root = true};
    (void)state;
    put("nodes/n1/documents/roster.note", net.roster->note);
    assert_int_equal(load(&source), ERR_CONFIG);
    source.extra_directory = documents.text;
    assert_int_equal(load(&source), 0);
    assert_memory_equal(loaded.pinned_root->hash, net.root->hash, HASH_LEN);
    assert_non_null(loader_path_of(&loaded, net.roster, copy.text));
    assert_null(loader_path_of(&loaded, net.roster, documents.text));
    source.root_hash = other_hash;
    assert_int_equal(load(&source), ERR_CONFIG);
}

static void an_envelope_is_loaded_without_its_unrelated_neighbours(void **state)
{
    const struct path envelope = at("config/envelopes/one.note");
    (void)state;
    put("config/policy.note", net.policy->note);
    put("config/envelopes/one.note", net.envelope->note);
    put("config/envelopes/other.note", bytes_str(BAD_ENVELOPE));
    assert_int_equal(LOAD(.mode = LOADER_WITH_EXPIRED, .beside = envelope.text), 0);
    assert_string_equal(loaded.named->path, envelope.text);
    assert_non_null(shelf_find_hash(loaded.shelf, DOCUMENT_ENVELOPE, net.envelope->hash));
    assert_int_equal(remove(at("config/root.note").text), 0);
    assert_int_equal(LOAD(.mode = LOADER_WITH_EXPIRED, .beside = envelope.text), ERR_USAGE);
}

static void the_newest_status_is_found_wherever_it_is(void **state)
{
    const struct path out = at("out.note");
    (void)state;
    put_version("config/status.note", net.status, 4, NETWORK_EXPIRES_MS, KEY_STATUS);
    put_version("out.note", net.status, 5, NETWORK_EXPIRES_MS, KEY_STATUS);
    put_version("nodes/n1/documents/status.note", net.status, 6, NETWORK_EXPIRES_MS, KEY_STATUS);
    assert_int_equal(LOAD(.config = client_yaml.text), 0);
    assert_int_equal(loader_add_statuses(&loaded, NULL, &err), 0);
    assert_int_equal(version_of(DOCUMENT_STATUS), 4);
    assert_int_equal(loader_add_statuses(&loaded, out.text, &err), 0);
    assert_int_equal(version_of(DOCUMENT_STATUS), 5);
    put("out.note", bytes_str("enfilade: status/v1\ntruncated"));
    assert_int_equal(loader_add_statuses(&loaded, out.text, &err), 0);
    assert_int_not_equal(loaded.skipped.code, 0);
    assert_int_equal(LOAD(.mode = LOADER_STRICT, .network = top), 0);
    assert_int_equal(loader_add_statuses(&loaded, NULL, &err), 0);
    assert_int_equal(version_of(DOCUMENT_STATUS), 6);
}

static void superseded_rosters_are_listed_and_verified(void **state)
{
    struct folder files = {0};
    struct document *d = NULL;
    (void)state;
    assert_int_equal(mkdir(at("state/rosters").text, 0700), 0);
    put_version("state/rosters/1.note", net.roster, 1, NETWORK_EXPIRES_MS, KEY_ROSTER);
    put_version("state/rosters/2.note", net.roster, 2, NETWORK_EXPIRES_MS, KEY_OTHER);
    put_version("config/roster.note", net.roster, 3, tomorrow(), KEY_ROSTER);
    assert_int_equal(LOAD(.config = client_yaml.text), 0);
    assert_int_equal(loader_list(&loaded, DOCUMENT_ROSTER, &files, &err), 0);
    assert_int_equal(files.count, 3);
    assert_int_equal(loader_verify(&loaded, buf_view(&files.at[1]->note), "2", &d, &err), ERR_THRESHOLD);
    assert_int_equal(loader_verify(&loaded, buf_view(&files.at[0]->note), "1", &d, &err), 0);
    assert_int_equal(d->version, 1);
    document_unref(d);
    folder_done(&files);
}

/* A workload deletes its oldest roster while an auditor lists them. */
static void a_roster_that_vanishes_from_the_state_is_no_error(void **state)
{
    struct folder files = {0};
    (void)state;
    assert_int_equal(mkdir(at("state/rosters").text, 0700), 0);
    put_version("config/roster.note", net.roster, 3, tomorrow(), KEY_ROSTER);
    assert_int_equal(LOAD(.config = client_yaml.text), 0);
    assert_int_equal(symlink("gone", at("state/rosters/1.note").text), 0);
    assert_int_equal(loader_list(&loaded, DOCUMENT_ROSTER, &files, &err), 0);
    assert_int_equal(files.count, 1);
    folder_done(&files);
}

static void a_damaged_root_of_a_test_network_is_an_integrity_error(void **state)
{
    (void)state;
    put("config/root.note", bytes_str("junk\n"));
    assert_int_equal(LOAD(.mode = LOADER_STRICT, .network = top), ERR_FORMAT);
}

static void unverified_files_are_only_parsed(void **state)
{
    const char *const paths[] = {documents.text};
    const struct path inventory = at("config/inventory.note");
    struct document *d = NULL;
    (void)state;
    put_version("config/status.note", net.status, 9, tomorrow(), KEY_OTHER);
    put("config/envelope.note", bytes_str(BAD_ENVELOPE));
    assert_int_equal(LOAD(.mode = LOADER_UNVERIFIED, .paths = paths, .path_count = 1), 0);
    assert_null(loaded.shelf);
    assert_int_equal(loaded.files.count, 2);
    assert_int_equal(LOAD(.mode = LOADER_UNVERIFIED, .beside = inventory.text), 0);
    assert_int_equal(loaded.files.count, 1);
    assert_int_equal(loader_parse(loaded.files.at[0], &d, &err), 0);
    assert_int_equal(d->version, 9);
    document_unref(d);
}

static void the_lock_is_held_until_it_is_released(void **state)
{
    int lock = -1;
    (void)state;
    assert_int_equal(LOAD(.mode = LOADER_WITH_EXPIRED, .network = top, .locks = true), 0);
    assert_int_equal(path_lock(top, LOCK_EX | LOCK_NB, &lock, &err), ERR_BUSY); /* the lock of ceremony_open */
    loader_unlock(&loaded);
    assert_int_equal(path_lock(top, LOCK_EX | LOCK_NB, &lock, &err), 0);
    assert_int_equal(close(lock), 0);

    assert_int_equal(LOAD(.mode = LOADER_WITH_EXPIRED, .config = client_yaml.text, .locks = true), 0);
    assert_int_equal(path_lock(documents.text, LOCK_EX | LOCK_NB, &lock, &err), ERR_BUSY);
    loader_unlock(&loaded);
    assert_int_equal(path_lock(documents.text, LOCK_EX | LOCK_NB, &lock, &err), 0);
    assert_int_equal(close(lock), 0);
}

static void the_active_version_survives_its_file(void **state)
{
    const struct status_entry *entry = active_versions_entry(&net.status->status, DOCUMENT_ROSTER, "");
    (void)state;
    put("config/roster.note", net.roster->note);
    assert_int_equal(LOAD(.mode = LOADER_WITH_EXPIRED, .network = top), 0);
    active_versions_save(&loaded, net.status);
    put_version("config/roster.note", net.roster, net.roster->version + 1, tomorrow(), KEY_ROSTER);
    assert_int_equal(LOAD(.mode = LOADER_WITH_EXPIRED, .network = top), 0);
    struct document *d = active_versions_find(&loaded, entry);
    assert_non_null(d);
    assert_memory_equal(d->hash, net.roster->hash, HASH_LEN);
    document_unref(d);
}

static int count_envelope(void *count, const struct indexed_envelope *e, struct err *unused)
{
    (void)unused;
    assert_memory_equal(e->document->hash, net.envelope->hash, HASH_LEN);
    ++*(size_t *)count;
    return 0;
}

static void a_forged_or_damaged_file_hides_no_envelope(void **state)
{
    size_t count = 0;
    char *newer = network_replace(net.envelope_text, "generation: ", "generation: 1");
    char *forged = network_sign(&net, newer, KEY_BIT(KEY_OTHER));
    (void)state;
    put("config/policy.note", net.policy->note);
    put("config/envelopes/real.note", net.envelope->note);
    put("config/envelopes/forged.note", bytes_str(forged));
    put("config/envelopes/damaged.note", bytes_str(BAD_ENVELOPE));
    assert_int_equal(LOAD(.mode = LOADER_STRICT, .network = top), 0);
    assert_int_equal(envelope_index_each_of(&loaded, NULL, count_envelope, &count, &err), 0);
    assert_int_equal(count, 1);
    free(newer);
    free(forged);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_the_current_mode_skips_expired_documents),
        TEST(named_files_start_with_the_root_and_must_be_valid),
        TEST(a_wrong_signer_is_fatal_except_before_renewal),
        TEST(two_documents_of_one_version_stop_a_renewal),
        TEST(only_envelopes_may_be_damaged_and_only_on_request),
        TEST(the_pinned_root_must_be_present),
        TEST(an_envelope_is_loaded_without_its_unrelated_neighbours),
        TEST(the_newest_status_is_found_wherever_it_is),
        TEST(superseded_rosters_are_listed_and_verified),
        TEST(a_roster_that_vanishes_from_the_state_is_no_error),
        TEST(a_damaged_root_of_a_test_network_is_an_integrity_error),
        TEST(unverified_files_are_only_parsed),
        TEST(the_lock_is_held_until_it_is_released),
        TEST(the_active_version_survives_its_file),
        TEST(a_forged_or_damaged_file_hides_no_envelope),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
