/* mesh_counts_test: what an entry costs its author and a mirror, in verifications, signatures, commits and messages.
 *
 * One real node among six that the test plays, in the test's time: the counts are the same on every machine. */
#include "node/ledger/own_checkpoints.h"
#include "tests/lib/fixed_keys.h"
#include "tests/lib/mesh_world.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

#define NODES 7u
#define QUORUM 4u
#define TIME_S UINT64_C(0x60000000)

static struct mesh_world w;
static struct ed25519_key *mirror_key[NODES];
static uint8_t session[NODES][HELLO_SESSION_LEN];
static uint64_t cosignature_ms; /* the time that this node's token takes */
static bool is_spare;           /* what the other nodes' segments say */

/* ---- counting */

static struct {
    atomic_uint verified, synced, reads, proofs;
    unsigned signed_, segments;
} counts;

int real_verify(const void *sig, const void *m, unsigned long long len,
                const void *key) __asm__("__real_crypto_sign_ed25519_verify_detached");
int counted_verify(const void *sig, const void *m, unsigned long long len,
                   const void *key) __asm__("__wrap_crypto_sign_ed25519_verify_detached");
int counted_verify(const void *sig, const void *m, unsigned long long len, const void *key)
{
    counts.verified++;
    return real_verify(sig, m, len, key);
}

int real_commit(void *txn) __asm__("__real_mdb_txn_commit");
int counted_commit(void *txn) __asm__("__wrap_mdb_txn_commit");
int counted_commit(void *txn)
{
    counts.synced++;
    return real_commit(txn);
}

__typeof__(segment_read_under) real_read __asm__("__real_segment_read_under");
__typeof__(segment_read_under) counted_read __asm__("__wrap_segment_read_under");
int counted_read(struct store *s, uint64_t from, struct bytes note, struct segment_out *ret, struct err *err)
{
    counts.reads++;
    return real_read(s, from, note, ret, err);
}

__typeof__(mirror_prove) real_prove __asm__("__real_mirror_prove"), counted_prove __asm__("__wrap_mirror_prove");
int counted_prove(struct store *s, struct bytes author, uint64_t index, uint64_t size, struct proof_out *ret,
                  struct err *err)
{
    counts.proofs++;
    return real_prove(s, author, index, size, ret, err);
}

static void count_anew(void)
{
    counts.verified = counts.synced = counts.reads = counts.proofs = 0;
    counts.signed_ = counts.segments = 0;
}

/* ---- the token, and the other nodes */

struct signing {
    struct worker_job job;
    token_done done;
    void *arg;
    uint8_t signature[ED25519_SIGNATURE_LEN];
};

static void nothing(struct worker_job *job)
{
    (void)job;
}

static void signing_done(struct worker_job *job, bool cancelled)
{
    struct signing *s = (struct signing *)job;
    (void)cancelled;
    w.log.monotonic_ms += cosignature_ms;
    s->done(
        s->arg,
        &(const struct message){.type = MESSAGE_TOKEN_SIGNATURE, .token_signature.signature = BYTES_OF(s->signature)},
        NULL);
    free(s);
}

/* As faulty as a token can be: no two signatures are the same. */
static int sign_later(struct token *t, struct message *m, unsigned deadline_ms, token_done done, void *arg)
{
    struct signing *s = malloc(sizeof(*s));
    (void)t, (void)m, (void)deadline_ms;
    assert_non_null(s);
    *s = (struct signing){{.run = nothing, .done = signing_done}, done, arg, {(uint8_t)++counts.signed_}};
    return worker_submit(w.log.pool, &s->job);
}

static void cosign(size_t mirror, struct bytes note, uint8_t ret[COSIGN_LEN])
{
    const uint8_t *end = memmem(note.p, note.len, "\n\n", 2);
    assert_int_equal(cosign_make(BYTES(note.p, (size_t)(end - note.p) + 1), TIME_S, mirror_key[mirror], ret), 0);
}

static bool cosigns(struct mesh_world *x, uint32_t peer, const struct message *asked, struct buf *ret, bool *ret_silent)
{
    uint8_t cosignature[COSIGN_LEN];
    (void)x;
    *ret_silent = false;
    if (asked->type != MESSAGE_SEGMENT)
        return false;
    counts.segments++;
    cosign(peer, asked->segment.note, cosignature);
    mesh_world_pack(
        &(const struct message){.type = MESSAGE_SEGMENT_ANSWER,
                                .segment_answer = {.result = GOSSIP_STORED,
                                                   .size = asked->segment.from + asked->segment.entries.count,
                                                   .cosignature = BYTES_OF(cosignature)}},
        ret);
    return true;
}

static void offer(const char *text, unsigned keys)
{
    const struct document *taken = NULL;
    enum shelf_outcome outcome;
    char *note = network_sign(&w.net, text, keys);
    assert_int_equal(shelf_offer(w.node.shelf, bytes_str(note), "test", w.log.now_ms, &outcome, &taken, NULL), 0);
    free(note);
}

static void give_mirror_keys(void)
{
    struct document d = *shelf_find(w.node.shelf, DOCUMENT_ROSTER, BYTES_NONE);
    struct roster_node nodes[NODES];
    memcpy(nodes, d.roster.nodes, sizeof(nodes));
    for (size_t i = 0; i < NODES; i++) {
        uint8_t seed[32] = {(uint8_t)(i + 1), 1}, public[ED25519_PUBLIC_LEN];
        struct secret *s = NULL;
        assert_int_equal(secret_copy(BYTES_OF(seed), &s), 0);
        assert_int_equal(ed25519_key_from_seed(s, &mirror_key[i]), 0);
        secret_free(s);
        ed25519_key_public(mirror_key[i], public);
        assert_int_equal(note_key_make(d.roster.nodes[i].mirror.name, public, &nodes[i].mirror), 0);
    }
    d.roster.nodes = nodes;
    d.version++;
    char *text = network_write(&d);
    offer(text, KEY_BIT(KEY_ROSTER) | KEYS_ROOT);
    free(text);
}

static int setup(void **state)
{
    (void)state;
    alarm(300);
    cosignature_ms = 0;
    is_spare = false;
    mesh_world_prepare(&w, NODES);
    w.config.frontier_s = 3600;
    w.token.ask = sign_later;
    w.reply = cosigns;
    give_mirror_keys();
    offer(w.net.status_text, KEY_BIT(KEY_STATUS));
    mesh_world_start(&w);
    mesh_world_ready(&w);
    for (size_t i = 1; i < NODES; i++)
        mesh_world_session(&w, i, session[i]);
    count_anew();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    mesh_world_close(&w);
    for (size_t i = 0; i < NODES; i++)
        ed25519_key_free(mirror_key[i]);
    return 0;
}

/* Node i pushes [from, to) of its log, and says that `from` is confirmed. Not settled. */
static uint64_t push(size_t i, uint64_t from, uint64_t to)
{
    struct made_segment s;
    struct buf confirmed;
    made_segment(&w.author[i], from, to, to, &s);
    made_note(&w.author[i], from > 0 ? from : to, &confirmed);
    for (size_t k = 1; k <= QUORUM; k++) {
        uint8_t cosignature[COSIGN_LEN];
        uint32_t mirror = (uint32_t)((i + k) % NODES);
        cosign(mirror, buf_view(&confirmed), cosignature);
        cosign_line(&w.mesh->members[mirror]->mirror, cosignature, &confirmed);
    }
    const struct message m = {.type = MESSAGE_SEGMENT,
                              .segment = {.session = BYTES_OF(session[i]),
                                          .author = bytes_str(w.author[i].name),
                                          .from = from,
                                          .entries = {s.entries, to - from},
                                          .note = buf_view(&s.note),
                                          .confirmed = buf_view(&confirmed),
                                          .is_spare = is_spare}};
    uint64_t request = mesh_world_ask(&w, &m);
    buf_done(&confirmed);
    made_segment_done(&s);
    return request;
}

static struct bytes cosignature_for(uint64_t request)
{
    mesh_world_settle(&w);
    assert_non_null(w.answer[request]);
    assert_int_equal(w.answer[request]->segment_answer.cosignature.len, COSIGN_LEN);
    return w.answer[request]->segment_answer.cosignature;
}

static uint64_t stored_as_confirmed(struct bytes author)
{
    struct buf notes[3];
    struct checkpoint c = {.size = 0};
    const struct member *o = w.mesh->members[author.len > 0 ? gossip_number(w.mesh->gossip, author) : MESH_ME];
    for (size_t i = 0; i < 3; i++)
        buf_init(&notes[i], CHECKPOINT_MAX);
    assert_int_equal(mirror_notes(w.log.store, author, &notes[0], &notes[1], &notes[2], NULL), 0);
    assert_int_equal(checkpoint_open(buf_view(&notes[1]), &o->log, &c, NULL), 0);
    for (size_t i = 0; i < 3; i++)
        buf_done(&notes[i]);
    return c.size;
}

/* ---- the author */

/* Fifty entries a second, each alone. The two mirrors that rest come in six times, after the first round. */
static void an_author_asks_a_quorum(void **state)
{
    enum { ENTRIES = 50, SPARE = (NODES - 1 - QUORUM) * 7 };
    (void)state;
    for (uint64_t i = 0; i < ENTRIES; i++) {
        world_append(&w.log, i, 1, 1);
        mesh_world_pass(&w, MESH_TICK_MS);
        assert_int_equal(w.mesh->confirmed.size, i + 1);
    }
    print_message("%u segments, %u reads, %u verifications, %u commits\n", counts.segments, counts.reads,
                  counts.verified, counts.synced);
    assert_in_range(counts.segments, ENTRIES * QUORUM, ENTRIES * QUORUM + SPARE);
    assert_in_range(counts.reads, ENTRIES, ENTRIES + SPARE);
    assert_in_range(counts.verified, ENTRIES * QUORUM, ENTRIES + counts.segments + 10); /* the memo forgets a few */
    assert_in_range(counts.synced, ENTRIES, ENTRIES + MESH_KEEP_BURST + 1); /* the entry's; some confirmed notes */
    mesh_world_pass(&w, GOSSIP_REST_MS + MESH_TICK_MS);
    assert_true(mesh_is_held(w.mesh));
    mesh_world_pass(&w, MESH_KEEP_MS);
    assert_int_equal(stored_as_confirmed(BYTES_NONE), ENTRIES);
}

static uint64_t stored_as_signed(void)
{
    struct checkpoint_set n;
    struct checkpoint c = {.size = 0};
    checkpoint_set_init(&n);
    assert_int_equal(own_checkpoints_read(w.log.store, &n, NULL), 0);
    assert_int_equal(checkpoint_open(buf_view(&n.note[CHECKPOINT_SET_SIGNED]), &w.log.key, &c, NULL), 0);
    assert_true(n.note[CHECKPOINT_SET_CONFIRMED].len > 0); /* which is left out if it is beyond the signed one */
    checkpoint_set_done(&n);
    return c.size;
}

static uint64_t size_of(struct bytes note)
{
    struct checkpoint c = {.size = 0};
    assert_int_equal(checkpoint_open(note, &w.log.key, &c, NULL), 0);
    return c.size;
}

static const struct message *answer_to(const struct message *m)
{
    uint64_t request = mesh_world_ask(&w, m);
    mesh_world_settle(&w);
    assert_non_null(w.answer[request]);
    return w.answer[request];
}

static void a_head_is_served_before_it_is_stored(void **state)
{
    enum { ENTRIES = MESH_KEEP_BURST + 3 };
    const struct bytes me = bytes_str("n1"), from = BYTES_OF(session[1]);
    (void)state;
    for (uint64_t i = 0; i < ENTRIES; i++) {
        world_append(&w.log, i, 1, 1);
        mesh_world_settle(&w);
        assert_in_range(stored_as_signed(), i < MESH_KEEP_BURST ? i : MESH_KEEP_BURST, i + 1);
    }
    assert_int_equal(w.mesh->confirmed.size, ENTRIES);
    assert_int_equal(stored_as_signed(), MESH_KEEP_BURST);
    const struct message *m = answer_to(&(const struct message){
        .type = MESSAGE_SEGMENT_GET, .segment_get = {.session = from, .author = me, .from = ENTRIES - 1}});
    assert_int_equal(m->type, MESSAGE_SEGMENT);
    assert_int_equal(size_of(m->segment.note), ENTRIES);
    m = answer_to(&(const struct message){.type = MESSAGE_PROOF_GET,
                                          .proof_get = {.session = from, .author = me, .size = ENTRIES}});
    assert_int_equal(size_of(m->proof.note), ENTRIES);
    mesh_world_pass(&w, LOG_KEEP_MS);
    assert_int_equal(stored_as_signed(), ENTRIES);
    world_append(&w.log, ENTRIES, 1, 1);
    w.log.monotonic_ms += LOG_KEEP_MS; /* without a tick: one of the next groups takes its head along */
    world_append(&w.log, ENTRIES + 1, 3, 1);
    mesh_world_settle(&w);
    assert_int_equal(stored_as_signed(), ENTRIES + 1);
}

/* The second head is signed before the first one's round was sent to anybody. */
static void a_round_keeps_its_note(void **state)
{
    struct buf notes[2];
    struct checkpoint c[2];
    (void)state;
    w.mesh->stopping = true; /* it does not listen */
    for (uint64_t i = 0; i < 2; i++) {
        struct visit_entry v;
        size_t done = 0;
        struct bytes note;
        world_entry(&w.log, &v, i, &done);
        assert_int_equal(node_log_append(w.log.log, &v.append), 0);
        world_until(&w.log, &v.done);
        assert_int_equal(receipt_note(buf_view(&v.receipt), &note, NULL), 0);
        assert_int_equal(checkpoint_open(note, &w.log.key, &c[i], NULL), 0);
        buf_init(&notes[i], CHECKPOINT_MAX);
        buf_put(&notes[i], note);
        world_entry_done(&v);
    }
    w.mesh->stopping = false;
    for (size_t i = 0; i < 2; i++)
        mesh_own_signed(w.mesh, c[i].size, c[i].root, buf_view(&notes[i]));
    for (size_t i = 0; i < 2; i++) {
        assert_true(bytes_equal(confirm_note(w.mesh, i + 1), buf_view(&notes[i])));
        buf_done(&notes[i]);
    }
}

static bool is_through;

static void on_through(struct worker_job *job, bool cancelled)
{
    (void)job, (void)cancelled;
    is_through = true;
}

/* -> the commits since count_anew, once the store thread has done all that it was given */
static unsigned commits(void)
{
    struct worker_job job = {.run = nothing, .done = on_through};
    is_through = false;
    assert_int_equal(worker_submit(w.log.pool, &job), 0);
    world_until(&w.log, &is_through);
    return counts.synced;
}

/* A round begins, and nobody has answered yet when these come. */
static void append_during_a_round(struct visit_entry *v, size_t count, size_t *done)
{
    mesh_world_settle(&w);
    world_append(&w.log, 0, 1, 1);
    (void)commits();
    count_anew();
    *done = 0;
    for (size_t i = 0; i < count; i++) {
        world_entry(&w.log, &v[i], i, done);
        v[i].append.may_wait_for_round = true;
        assert_int_equal(node_log_append(w.log.log, &v[i].append), 0);
        assert_int_equal(commits(), 0);
    }
}

static void all_share_a_head(struct visit_entry *v, size_t count, const size_t *done)
{
    world_until_count(&w.log, done, count);
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(v[i].err.code, 0);
        assert_int_equal(v[i].checkpoint_size, world_head_size(&w.log));
        world_entry_done(&v[i]);
    }
}

static void patient_entries_wait_for_the_round(void **state)
{
    enum { COUNT = 5 };
    struct visit_entry v[COUNT];
    size_t done = 0;
    (void)state;
    append_during_a_round(v, COUNT, &done);
    mesh_world_settle(&w); /* its quorum */
    all_share_a_head(v, COUNT, &done);

    append_during_a_round(v, COUNT, &done);
    world_append(&w.log, 0, 1, 1); /* one that is not patient takes them along */
    assert_int_equal(commits(), 1);
    all_share_a_head(v, COUNT, &done);

    append_during_a_round(v, COUNT, &done);
    w.log.monotonic_ms += LOG_PATIENCE_MS;
    node_log_tick(w.log.log);
    all_share_a_head(v, COUNT, &done);

    append_during_a_round(v, COUNT, &done);
    w.log.monotonic_ms += GOSSIP_LATE_MS;
    mesh_tick(w.mesh);
    mesh_act(w.mesh);
    assert_int_equal(commits(), 1);
    all_share_a_head(v, COUNT, &done);
}

/* A fast token would sign each of these entries by itself, because the round is late. */
static void a_slow_token_signs_once_for_each_round(void **state)
{
    enum { COUNT = 5 };
    struct visit_entry v[COUNT];
    size_t done = 0;
    (void)state;
    append_during_a_round(v, 0, &done);
    for (unsigned i = 0; i < LOG_SLOW_COUNT; i++)
        node_log_measure(w.log.log, LOG_SLOW_MS);
    for (size_t i = 0; i < COUNT; i++) {
        world_entry(&w.log, &v[i], i, &done);
        v[i].append.may_wait_for_round = true;
        assert_int_equal(node_log_append(w.log.log, &v[i].append), 0);
        w.log.monotonic_ms += LOG_PATIENCE_MS;
        mesh_tick(w.mesh);
        mesh_act(w.mesh);
        node_log_tick(w.log.log);
        (void)commits();
    }
    assert_int_equal(done, 0);
    mesh_world_settle(&w); /* the round's quorum */
    all_share_a_head(v, COUNT, &done);
}

static void a_slow_token_finishes_its_queue_before_the_checkpoint(void **state)
{
    (void)state;
    for (unsigned how = 0; how < 2; how++) {
        struct visit_entry v;
        size_t done = 0;
        mesh_world_settle(&w);
        for (unsigned i = 0; i < LOG_SLOW_COUNT; i++)
            node_log_measure(w.log.log, LOG_SLOW_MS);
        mesh_token_load(w.mesh, 1, 2);
        mesh_token_load(w.mesh, 0, 1);
        mesh_act(w.mesh);
        world_entry(&w.log, &v, how, &done);
        v.append.may_wait_for_round = true;
        assert_int_equal(node_log_append(w.log.log, &v.append), 0);
        uint64_t size = world_head_size(&w.log);
        mesh_world_pass(&w, MESH_BATCH_MS - MESH_TICK_MS);
        assert_int_equal(world_head_size(&w.log), size);
        if (how == 0)
            mesh_token_load(w.mesh, 0, 0);
        else
            w.log.monotonic_ms += MESH_TICK_MS;
        mesh_act(w.mesh);
        all_share_a_head(&v, 1, &done);
    }
}

static void on_confirmed(struct mesh_wait *wait, struct bytes receipt, const struct err *err)
{
    struct checkpoint c;
    struct mirrors mirrors;
    struct bytes note;
    uint64_t index = 0;
    assert_null(err);
    assert_int_equal(receipt_verify(receipt, wait->append.entry_bytes, &w.log.key, &index, &c, NULL), 0);
    assert_int_equal(index, wait->index);
    assert_int_equal(receipt_note(receipt, &note, NULL), 0);
    members_mirrors(w.mesh, MESH_ME, &mirrors);
    assert_int_equal(checkpoint_confirmed(note, &w.log.key, &mirrors, &c, NULL), 0);
    assert_null(wait->append.done); /* the log was not asked */
    ++*(size_t *)wait->arg;
}

static void fresh_receipts_need_no_other_thread(void **state)
{
    enum { COUNT = 7 };
    struct mesh_wait waits[COUNT];
    size_t done = 0;
    (void)state;
    world_append(&w.log, 0, COUNT, COUNT);
    for (size_t i = 0; i < COUNT; i++) {
        waits[i] = (struct mesh_wait){.done = on_confirmed, .arg = &done};
        mesh_confirm(w.mesh, &waits[i], i);
    }
    mesh_world_settle(&w);
    assert_int_equal(done, COUNT);
}

static void a_release_waits_for_mirrors_that_are_still_signing(void **state)
{
    size_t done = 0;
    struct mesh_wait wait = {.done = on_confirmed, .arg = &done};
    (void)state;
    world_append(&w.log, 0, 1, 1);
    mesh_act(w.mesh);
    mesh_confirm(w.mesh, &wait, 0);
    w.log.monotonic_ms += MESH_CONFIRM_MAX_MS - 1;
    mesh_tick(w.mesh);
    assert_int_equal(done, 0);
    mesh_world_settle(&w);
    assert_int_equal(done, 1);
}

static bool has_caught_up;
static bool (*usual_reply)(struct mesh_world *, uint32_t, const struct message *, struct buf *, bool *);

/* The mirrors answer every segment, but hold none of the log yet. */
static bool reply_from_behind(struct mesh_world *world, uint32_t peer, const struct message *asked, struct buf *ret,
                              bool *ret_silent)
{
    static const struct message gap = {.type = MESSAGE_SEGMENT_ANSWER, .segment_answer.result = GOSSIP_GAP};
    if (asked->type != MESSAGE_SEGMENT || has_caught_up)
        return usual_reply != NULL && usual_reply(world, peer, asked, ret, ret_silent);

    mesh_world_pack(&gap, ret);
    return true;
}

static void connected_mirrors_that_are_behind_do_not_count(void **state)
{
    (void)state;
    usual_reply = w.reply;
    w.reply = reply_from_behind;
    world_append(&w.log, 0, 1, 1);
    mesh_world_pass(&w, MESH_CONFIRM_MAX_MS + 1000);
    assert_int_equal(mesh_may_confirm(w.mesh, AUDIT_CONFIRMED, NULL), 0);
    assert_int_equal(mesh_would_confirm(w.mesh, AUDIT_CONFIRMED, NULL), ERR_QUORUM);

    has_caught_up = true;
    mesh_world_pass(&w, 2 * GOSSIP_RETRY_MAX_MS);
    assert_int_equal(mesh_would_confirm(w.mesh, AUDIT_CONFIRMED, NULL), 0);
}

static void an_idle_node_sleeps(void **state)
{
    (void)state;
    mesh_world_pass(&w, 200);
    assert_int_equal(mesh_rest_ms(w.mesh), MESH_REST_MS);
    world_append(&w.log, 0, 1, 1);
    assert_int_equal(mesh_rest_ms(w.mesh), GOSSIP_LATE_MS);
    mesh_world_settle(&w); /* its quorum: the round cannot be late any more */
    assert_int_equal(mesh_rest_ms(w.mesh), MESH_REST_MS);
}

/* ---- a mirror */

static void a_mirror_verifies_one_signature_for_a_segment(void **state)
{
    enum { SEGMENTS = 20 };
    (void)state;
    (void)cosignature_for(push(1, 0, 1));
    mesh_world_pass(&w, 200); /* its FRONTIER entry */
    count_anew();
    for (uint64_t i = 1; i <= SEGMENTS; i++)
        (void)cosignature_for(push(1, i, i + 1));
    assert_int_equal(counts.verified, SEGMENTS);
    assert_int_equal(counts.signed_, SEGMENTS);
    assert_int_equal(counts.synced, SEGMENTS);
    assert_int_equal(stored_as_confirmed(bytes_str("n2")), 1);
    w.log.monotonic_ms += MESH_QUORUM_MS;
    (void)cosignature_for(push(1, SEGMENTS + 1, SEGMENTS + 2));
    assert_int_equal(stored_as_confirmed(bytes_str("n2")), SEGMENTS + 1);
}

static void segments_that_come_during_a_commit_share_the_next(void **state)
{
    uint64_t request[NODES];
    (void)state;
    for (size_t i = 1; i < NODES; i++)
        request[i] = push(i, 0, 3);
    for (size_t i = 1; i < NODES; i++)
        (void)cosignature_for(request[i]);
    assert_int_equal(counts.synced, 2);
}

/* A mirror that rests has skipped the heads that receipts name. */
static void a_skipped_head_is_compared_in_one_read(void **state)
{
    struct buf note;
    (void)state;
    (void)cosignature_for(push(1, 0, 5));
    made_note(&w.author[1], 3, &note);
    count_anew();
    mesh_shown(w.mesh, bytes_str("n2"), buf_view(&note));
    mesh_world_settle(&w);
    assert_int_equal(counts.proofs, 1);
    buf_done(&note);
}

static void the_same_bytes_are_signed_once(void **state)
{
    (void)state;
    struct bytes first = cosignature_for(push(1, 0, 3));
    assert_true(bytes_equal(cosignature_for(push(1, 3, 3)), first));
    assert_int_equal(counts.signed_, 1);
    w.log.now_ms += 1000;
    assert_false(bytes_equal(cosignature_for(push(1, 3, 3)), first));
}

static void only_a_slow_spare_mirror_leaves_out_its_cosignature(void **state)
{
    uint64_t size = 0;
    (void)state;
    is_spare = true;
    cosignature_ms = LOG_SLOW_MS;
    for (; size < LOG_SLOW_COUNT; size++)
        (void)cosignature_for(push(1, size, size + 1));
    uint64_t request = push(1, size, size + 1);
    mesh_world_settle(&w);
    const struct msg_segment_answer *answer = &w.answer[request]->segment_answer;
    assert_int_equal(answer->result, GOSSIP_STORED);
    assert_int_equal(answer->size, ++size);
    assert_int_equal(answer->cosignature.len, 0);
    assert_int_equal(counts.signed_, LOG_SLOW_COUNT);

    is_spare = false;
    cosignature_ms = LOG_SLOW_MS - 1;
    (void)cosignature_for(push(1, size, size));
    is_spare = true;
    (void)cosignature_for(push(1, size, size + 1));
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(an_author_asks_a_quorum),
        T(a_head_is_served_before_it_is_stored),
        T(a_round_keeps_its_note),
        T(patient_entries_wait_for_the_round),
        T(a_slow_token_signs_once_for_each_round),
        T(a_slow_token_finishes_its_queue_before_the_checkpoint),
        T(fresh_receipts_need_no_other_thread),
        T(a_release_waits_for_mirrors_that_are_still_signing),
        T(connected_mirrors_that_are_behind_do_not_count),
        T(an_idle_node_sleeps),
        T(a_mirror_verifies_one_signature_for_a_segment),
        T(segments_that_come_during_a_commit_share_the_next),
        T(a_skipped_head_is_compared_in_one_read),
        T(the_same_bytes_are_signed_once),
        T(only_a_slow_spare_mirror_leaves_out_its_cosignature),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
