/* tpm_list_history_test: tokend's list follows a node through random honest histories, whatever it has missed of them.
 *
 * usage: tpm_list_history_test [COUNT [FIRST_SEED]] */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/macros.h"
#include "common/documents/parts.h"
#include "common/documents/shelf_bundle.h"
#include "common/documents/shelf_roots.h"
#include "common/walk/tpm_list.h"
#include "node/tpm_list/list_state.h"
#include "node/tpm_list/list_write.h"
#include "tests/lib/history.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STEPS 24u
#define HOSTS 4u

static struct network net;
static unsigned long history_count = 24, first_seed = 1;

/* ---- a host's directory of documents */

/* A newer document of these types replaces the file. Roots are only added. */
enum file { ROSTER, INVENTORY, INVENTORY_BASELINE, STATUS, STATUS_BASELINE, FILE_COUNT };

struct directory {
    struct document *pinned, *files[FILE_COUNT];
    size_t root_count;
};

static void save(struct document **file, struct document *d)
{
    if (d == NULL)
        return;

    struct document *before = *file;
    *file = document_ref(d);
    document_unref(before);
}

/* This is all that `node join` and `node tpm-check` fetch. */
static void fetch_roots(struct directory *d, const struct shelf *node)
{
    d->root_count = shelf_roots_count(node);
    save(&d->files[ROSTER], shelf_roster(node));
}

static void save_with_baseline(struct document **files, const struct shelf *node, enum document_type type)
{
    save(&files[0], shelf_find(node, type, BYTES_NONE));
    if (shelf_baseline(node, type) != files[0])
        save(&files[1], shelf_baseline(node, type));
}

/* A command that uses the host's operator.yaml does this. */
static void copy_documents(struct directory *d, const struct shelf *node)
{
    fetch_roots(d, node);
    save_with_baseline(&d->files[INVENTORY], node, DOCUMENT_INVENTORY);
    save_with_baseline(&d->files[STATUS], node, DOCUMENT_STATUS);
}

static void add_part(const struct parts *p, const uint8_t hash[HASH_LEN], struct buf *out)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, DOCUMENT_MAX);
    assert_true(parts_write_text(p, hash, &text));
    shelf_bundle_add(buf_view(&text), out);
}

static void read_directory(const struct directory *d, const struct shelf *node, struct buf *out)
{
    for (size_t i = 0; i < d->root_count; i++)
        shelf_bundle_add(shelf_roots_at(node, i)->note, out);

    for (size_t i = 0; i < FILE_COUNT; i++) {
        const struct document *file = d->files[i];
        if (file != NULL)
            shelf_bundle_add(file->note, out);
        if (file == NULL || file->parts == NULL)
            continue;

        add_part(file->parts, file->parts->hash, out);
        for (unsigned k = 0; k < file->parts->count; k++)
            add_part(file->parts, file->parts->hashes[k], out);
    }
}

/* ---- a host's tokend */

struct host {
    unsigned number, gap; /* it gets one handover in `gap` */
    struct directory directory;
    struct buf list, floors;     /* empty if there is no such file */
    uint8_t inventory[HASH_LEN]; /* which the node believes that tokend has */
    bool is_stuck;
};

struct trial {
    struct history history;
    struct dice dice;
    struct host hosts[HOSTS];
    unsigned long seed;
};

static unsigned handover_count, stuck_count;

static void assert_same_list(const struct history *h, struct bytes file)
{
    CLEANUP(buf_done) struct buf expected;
    buf_init(&expected, TPM_LIST_FILE_MAX);
    assert_int_equal(list_write(h->node, HISTORY_NODE, h->now_ms, &expected, &(struct err){0}), 0);

    struct tpm_list a, b;
    assert_int_equal(tpm_list_parse(file, &a), 0);
    assert_int_equal(tpm_list_parse(buf_view(&expected), &b), 0);
    assert_true(bytes_equal(a.keys, b.keys) && bytes_equal(a.policies, b.policies) && bytes_equal(a.rules, b.rules));
}

static int compare_documents(const struct shelf *node, const struct shelf *made, struct err *err)
{
    static const enum document_type types[] = {DOCUMENT_ROOT, DOCUMENT_ROSTER, DOCUMENT_INVENTORY, DOCUMENT_STATUS};
    for (size_t i = 0; i < COUNT_OF(types); i++)
        if (shelf_find_hash(made, types[i], shelf_find(node, types[i], BYTES_NONE)->hash) == NULL)
            return err_set(err, ERR_STALE, "the list was made from another %s", document_type_name(types[i]));
    return 0;
}

static int make_list(const struct history *h, struct host *host, const struct list_inputs *in, struct err *err)
{
    struct shelf *made = NULL;
    TRY(list_state_build(in, &made, err));

    const int rc = compare_documents(h->node, made, err);
    if (rc == 0) {
        buf_done(&host->floors);
        buf_done(&host->list);
        buf_init(&host->list, TPM_LIST_FILE_MAX);
        assert_int_equal(list_write(made, HISTORY_NODE, h->now_ms, &host->list, err), 0);
        assert_same_list(h, buf_view(&host->list));
    }
    shelf_free(made);
    return rc;
}

/* As in tpm_feed.c, the node omits an inventory that it has handed over before, unless that handover has failed. */
static int hand_over(const struct history *h, struct host *host, struct err *err)
{
    CLEANUP(buf_done) struct buf handed;
    buf_init(&handed, SHELF_BUNDLE_MAX);
    shelf_bundle_write(h->node, !hash_equal(host->inventory, shelf_inventory(h->node)->hash), &handed);

    CLEANUP(buf_done) struct buf documents;
    buf_init(&documents, SHELF_BUNDLE_MAX);
    read_directory(&host->directory, h->node, &documents);

    const struct list_inputs in = {.network = NETWORK_NAME,
                                   .now_ms = h->now_ms,
                                   .handed = buf_view(&handed),
                                   .has_list = host->list.len > 0,
                                   .list = buf_view(&host->list),
                                   .first_root = host->directory.pinned->note,
                                   .documents = buf_view(&documents),
                                   .floors = buf_view(&host->floors)};
    const int rc = make_list(h, host, &in, err);

    handover_count++;
    memset(host->inventory, 0, HASH_LEN);
    if (rc == 0)
        memcpy(host->inventory, shelf_inventory(h->node)->hash, HASH_LEN);
    return rc;
}

static void reset_list(struct host *host)
{
    if (host->list.len > 0) {
        buf_done(&host->floors);
        host->floors = host->list;
        host->list = (struct buf){0};
    }
    memset(host->inventory, 0, HASH_LEN);
}

static void host_done(struct host *host)
{
    document_unref(host->directory.pinned);
    for (size_t i = 0; i < FILE_COUNT; i++)
        document_unref(host->directory.files[i]);
    buf_done(&host->list);
    buf_done(&host->floors);
}

static void join(struct host *host, const struct shelf *node)
{
    host_done(host);
    *host = (struct host){host->number, host->gap, .directory.pinned = document_ref(shelf_root(node))};
    fetch_roots(&host->directory, node);
}

/* ---- the trial */

static void tell(struct trial *t, const struct host *host, const char *what)
{
    buf_printf(&t->history.story, "    host %u: %s\n", host->number, what);
}

/* In the middle of a change the node may lack a baseline that follows at once, so a refusal is no failure yet. */
static void on_change(void *arg)
{
    struct trial *t = arg;
    if (shelf_fresh(t->history.node, t->history.now_ms, NULL) != 0)
        return;

    for (struct host *host = t->hosts; host < t->hosts + HOSTS; host++)
        if (!host->is_stuck && dice_one_in(&t->dice, 3 * host->gap))
            tell(t, host, hand_over(&t->history, host, &(struct err){0}) == 0 ? "early list" : "early refusal");
}

static void operate(struct trial *t, struct host *host)
{
    const struct shelf *node = t->history.node;
    const unsigned action = dice_roll(&t->dice, 40);
    if (action == 0) {
        tell(t, host, "joins");
        join(host, node);
    } else if (action <= 3) {
        tell(t, host, "a command copies the node's documents");
        copy_documents(&host->directory, node);
    } else if (action <= 5) {
        tell(t, host, "tpm-check reset");
        fetch_roots(&host->directory, node);
        reset_list(host);
    } else if (action == 6) {
        tell(t, host, "tpm-check reset, while no other node answers");
        reset_list(host);
    }
}

static void report(struct trial *t, struct host *host, const struct err *why)
{
    fetch_roots(&host->directory, t->history.node);
    reset_list(host);
    const bool does_reset_help = hand_over(&t->history, host, &(struct err){0}) == 0;

    (void)fprintf(stderr, "%sseed %lu: host %u is stuck, and a reset %s: %s\n\n", buf_cstr(&t->history.story), t->seed,
                  host->number, does_reset_help ? "helps" : "does not help", why->text);
    host->is_stuck = true;
    stuck_count++;
}

static void visit_host(struct trial *t, struct host *host, bool is_last)
{
    operate(t, host);
    if (!is_last && !dice_one_in(&t->dice, host->gap))
        return;

    struct err why = {0};
    if (hand_over(&t->history, host, &why) == 0)
        tell(t, host, "list");
    else
        report(t, host, &why);
}

static void run_trial(unsigned long seed)
{
    static const unsigned gaps[HOSTS] = {1, 4, 10, 100};
    struct trial t = {.seed = seed, .dice = {~seed}};
    history_init(&t.history, &net, seed);
    t.history.on_change = on_change;
    t.history.arg = &t;
    for (unsigned i = 0; i < HOSTS; i++) {
        t.hosts[i] = (struct host){.number = i, .gap = gaps[i]};
        join(&t.hosts[i], t.history.node);
    }

    for (unsigned step = 1; step <= STEPS; step++) {
        history_step(&t.history);
        for (struct host *host = t.hosts; host < t.hosts + HOSTS; host++)
            if (!host->is_stuck)
                visit_host(&t, host, step == STEPS);
    }

    for (size_t i = 0; i < HOSTS; i++)
        host_done(&t.hosts[i]);
    history_done(&t.history);
}

static void the_list_has_the_documents_of_a_fresh_node(void **state)
{
    (void)state;
    for (unsigned long seed = first_seed; seed < first_seed + history_count; seed++)
        run_trial(seed);

    print_message("%u handovers\n", handover_count);
    assert_int_equal(stuck_count, 0);
}

/* ---- histories that are too rare for a short search. Each role has its own key. */

enum { WEB_0 = 0, DB_0 = 3 };

static struct history past;
static struct host away;

static int begin(void **state)
{
    (void)state;
    history_init(&past, &net, 1);
    join(&away, past.node);
    return 0;
}

static int end(void **state)
{
    (void)state;
    host_done(&away);
    away = (struct host){0};
    history_done(&past);
    return 0;
}

static void assert_follows(void)
{
    struct err why = {0};
    if (hand_over(&past, &away, &why) != 0)
        fail_msg("%s", why.text);
}

static void it_misses_a_drop_and_a_new_root_key(void **state)
{
    (void)state;
    history_take(&past, "revoke", WEB_0);
    assert_follows();

    history_take(&past, "drop", WEB_0);
    history_take(&past, "enroll", WEB_0);
    history_take(&past, "replace_key", ROLE_ROOT);
    assert_follows();
}

static void it_misses_a_reused_id_and_a_new_inventory_key(void **state)
{
    (void)state;
    history_take(&past, "revoke", WEB_0);
    assert_follows();

    history_take(&past, "drop", WEB_0);
    history_take(&past, "enroll", WEB_0);
    history_take(&past, "revoke", WEB_0);
    history_take(&past, "replace_key", ROLE_INVENTORY);
    assert_follows();
}

static void its_directory_has_the_former_key_of_a_revoked_workload(void **state)
{
    (void)state;
    history_take(&past, "revoke", WEB_0);
    copy_documents(&away.directory, past.node);

    history_take(&past, "drop", WEB_0);
    history_take(&past, "replace_workload_key", DB_0);
    history_take(&past, "revoke", DB_0);
    history_take(&past, "replace_key", ROLE_INVENTORY);
    fetch_roots(&away.directory, past.node);
    assert_follows();
}

static void it_misses_new_mirrors_and_a_new_root_key(void **state)
{
    (void)state;
    assert_follows();

    history_take(&past, "exchange_mirrors", 0);
    history_take(&past, "replace_key", ROLE_ROOT);
    assert_follows();
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_misses_a_drop_and_a_new_root_key, begin, end),
        cmocka_unit_test_setup_teardown(it_misses_a_reused_id_and_a_new_inventory_key, begin, end),
        cmocka_unit_test_setup_teardown(its_directory_has_the_former_key_of_a_revoked_workload, begin, end),
        cmocka_unit_test_setup_teardown(it_misses_new_mirrors_and_a_new_root_key, begin, end),
        cmocka_unit_test(the_list_has_the_documents_of_a_fresh_node),
    };
    if (argc > 1)
        history_count = strtoul(argv[1], NULL, 10);
    if (argc > 2)
        first_seed = strtoul(argv[2], NULL, 10);

    network_init(&net);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    return failed;
}
