/* requests_fuzz: sends any message from any kind of caller to a node's request table, with a real store and real files.
 *
 * The input is one byte that selects the caller, the frame's type, and its protobuf. Each request must get exactly one
 * answer that can be sent. No input may log in, pass without its right, or change the current documents. */
#include "node/coordination/coordination.h"
#include "node/documents/record_store.h"
#include "node/documents/set_aside.h"
#include "node/documents/team_admission.h"
#include "node/operator/access.h"
#include "node/operator/requests.h"
#include "node/payloads/payloads.h"
#include "node/sync/sync.h"
#include "proto/frame.h"
#include "tests/fuzz/secure_heap.h"
#include "tests/fuzz/team_notes.h"
#include "tests/lib/visit_world.h"
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PERSON (CALLER_INTRODUCED | LOGIN_READ)

static const struct {
    unsigned rights;
    enum network_key key; /* KEY_COUNT: none */
} callers[] = {
    {0, KEY_COUNT},
    {CALLER_INTRODUCED, KEY_COUNT},
    {CALLER_INTRODUCED | LOGIN_INVITED, KEY_OTHER},
    {PERSON, KEY_COUNT},
    {PERSON | LOGIN_PUBLISH | LOGIN_OWNER, KEY_OWNER},
    {PERSON | LOGIN_PUBLISH | LOGIN_ROLE | LOGIN_STATUS, KEY_STATUS},
    {PERSON | LOGIN_PUBLISH | LOGIN_ROLE | LOGIN_AUDIT, KEY_ROOT_A},
    {CALLER_MEMBER, KEY_COUNT},
    {CALLER_WORKLOAD, KEY_COUNT},
    {CALLER_WORKLOAD | CALLER_GUEST, KEY_COUNT},
    {CALLER_LOCAL | LOGIN_READ | LOGIN_AUDIT, KEY_COUNT},
    {PERSON | LOGIN_OWNER, KEY_OTHER},
    {PERSON | LOGIN_OWNER, KEY_ROSTER},
};

static struct visit_world world;
static struct session_host host;
static struct sweep sweep;
static struct expiry_monitor expiry_monitor;
static struct collateral_batch_queue batches;
static struct leaf *leaf;
static const struct request_context context = {&world.node, &host, &sweep, &batches, &leaf};

static void on_changed(void *arg)
{
    (void)arg;
}

static int remove_file(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)st;
    (void)type;
    (void)position;
    return remove(path);
}

static void remove_files(void)
{
    (void)nftw(world.log.folder, remove_file, 4, FTW_DEPTH | FTW_PHYS);
}

/* Puts the team's root and list on the shelf, and its secret into the store. */
static void add_team(void)
{
    char *notes[NOTE_COUNT];
    struct store_txn *t = NULL;
    team_notes_make(&world.net, 2, notes);
    int rc = store_begin(world.node.store, true, &t, NULL);

    for (size_t i = 0; i < NOTE_COUNT; i++) {
        struct document *d = NULL;
        if (rc != 0 || document_parse_note(bytes_str(notes[i]), "team", &d, NULL) != 0)
            abort();
        if (i == NOTE_ROOT || i == NOTE_LIST)
            rc = shelf_restore(world.node.shelf, d->note, "team", &(enum shelf_outcome){0},
                               &(const struct document *){NULL}, NULL);
        else if (i == NOTE_LATE)
            rc = set_aside_add(t, d, NULL);
        else
            rc = i == NOTE_RECORD ? record_store_put(t, d, NULL) : envelope_store_put(t, d, NULL);
        document_unref(d);
        free(notes[i]);
    }
    if (rc != 0 || store_commit(t, NULL) != 0)
        abort();
}

static void open_node(void)
{
    secure_heap_open();
    visit_world_open(&world, NULL);
    visit_world_status(&world, "revocations:", "# network-level: 6\n");
    add_team();
    world.config.state = world.log.folder;
    world.config.store_gib = 1;
    batches.node = &world.node;
    sweep.node = &world.node;
    host = (struct session_host){.visits = &world.visits,
                                 .papers = &world.papers,
                                 .expiry_monitor = &expiry_monitor,
                                 .loop = &world.log.loop,
                                 .papers_changed = on_changed};
    if (shelf_last_status(world.node.shelf) == NULL || coordination_open(&world.node, NULL) != 0 ||
        payloads_start(&world.node, host.loop) != 0 ||
        sync_new(&world.papers, host.loop, on_changed, NULL, &world.node.sync) != 0 || atexit(remove_files) != 0)
        abort();
}

static void on_reply(void *arg, const struct message *answer, const struct err *err)
{
    struct buf frame;
    struct err why = {.code = 0};
    if (++*(size_t *)arg != 1 || (answer == NULL) == (err == NULL) || (err != NULL && err->code == 0))
        abort();
    if (answer == NULL)
        return;
    buf_init(&frame, FRAME_HEADER + message_max(answer->type));
    if (frame_pack(answer, &frame, &why) != 0)
        abort();
    buf_done(&frame);
}

/* No input has a valid signature, but a member can sign any text. So the team's rules also get the unverified note. */
static void check_admission(struct bytes note, bool is_replica)
{
    struct document *d = NULL, *previous = NULL;
    struct store_txn *t = NULL;
    if (document_parse_note(note, "fuzz", &d, NULL) != 0)
        return;
    if (store_begin(world.node.store, false, &t, NULL) != 0)
        abort();

    if (d->type == DOCUMENT_ENVELOPE)
        (void)!team_admission_check_envelope(&world.node, t, d, is_replica, NULL);
    if (d->type == DOCUMENT_RECORD) {
        (void)!record_store_newest(t, d->record.owner, d->record.id, &previous);
        (void)!team_admission_check_record(&world.node, t, previous, d, is_replica, NULL);
    }
    store_abort(t);
    document_unref(previous);
    document_unref(d);
}

static void send_request(size_t kind, struct message *m)
{
    struct caller who = {.rights = callers[kind].rights, .has_key = callers[kind].key != KEY_COUNT, .member = "n2"};
    struct access access = {.peer.is_guest = true};
    size_t reply_count = 0;
    if (who.has_key)
        memcpy(who.key, world.net.vkey[callers[kind].key].public, sizeof(who.key));
    if (m->type == MESSAGE_LOGIN && access_prove(&world.node, m, &access) == 0)
        abort();
    if (m->type == MESSAGE_INTRODUCE && (access_prove(&world.node, m, &access) == 0) !=
                                            bytes_equal(m->introduce.root_hash, BYTES_OF(world.net.root->hash)))
        abort();
    if (m->type == MESSAGE_FEED_GET)
        m->feed_get.wait_ms = 0;
    if (m->type == MESSAGE_PUBLISH && m->publish.notes.count > 0)
        check_admission(m->publish.notes.at[0].text, (who.rights & CALLER_LOCAL) != 0);
    int rc = requests_start(&context, &who, m, on_reply, &reply_count);
    if ((requests_rights(m->type) & who.rights) == 0 && rc != ERR_REFUSED && rc != ERR_ORDER)
        abort();
    if (rc == 0)
        world_until_count(&world.log, &reply_count, 1);
    world_run_some(&world.log, 1);
    if (reply_count != (rc == 0))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct message *m = NULL;
    if (host.loop == NULL)
        open_node();
    if (size < 2 || message_max((enum message_type)data[1]) == 0 ||
        message_unpack((enum message_type)data[1], BYTES(data + 2, size - 2), &m, NULL) != 0)
        return 0;
    send_request(data[0] % (sizeof(callers) / sizeof(callers[0])), m);
    message_free(m);
    world.log.monotonic_ms += 1000; /* so that unfinished uploads expire */
    if (world.node.counters.documents != 0)
        abort();
    return 0;
}
