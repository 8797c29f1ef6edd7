/* mesh_world: the mesh's surroundings for tests. */
#include "tests/lib/mesh_world.h"
#include "common/base/macros.h"
#include "common/base/secret.h"
#include "common/net/identity.h"
#include "node/documents/roster_history.h"
#include "proto/level.h"
#include "tests/lib/fixed_keys.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define HOUR_MS UINT64_C(3600000)

size_t mesh_world_map_bytes = (size_t)256 << 20;
static struct mesh_world *here; /* whose carrier and leaf these are */

struct carrier {
    int unused;
};
static struct carrier the_carrier;

void mesh_world_pack(const struct message *m, struct buf *ret)
{
    struct err err = {.code = 0};
    int rc = record_pack(m, ret, &err);
    if (rc != 0)
        (void)fprintf(stderr, "%s\n", err.text);
    assert(rc == 0);
}

static struct message *unpacked(struct bytes record)
{
    struct message *m = NULL;
    int rc = record_unpack(record, &m, NULL);
    assert(rc == 0);
    return m;
}

/* ---- the carrier */

int carrier_start(uv_loop_t *loop, const char *listen, const struct carrier_identity *me,
                  struct carrier_anchors anchors, const struct carrier_handlers *h, struct carrier **ret,
                  struct err *err)
{
    (void)loop, (void)listen, (void)me, (void)anchors;
    here->starts++;
    if (here->start_fails != 0)
        return err_set(err, here->start_fails, "the listener does not start");
    here->handlers = *h;
    *ret = &the_carrier;
    return 0;
}

int carrier_renew(struct carrier *c, const struct carrier_identity *me, struct carrier_anchors anchors, struct err *err)
{
    (void)c, (void)me, (void)anchors, (void)err;
    here->renewals++;
    return 0;
}

int carrier_peer(struct carrier *c, uint32_t peer, const char *address, struct bytes identity, struct err *err)
{
    (void)c, (void)identity;
    assert(peer < MESH_WORLD_NODES);
    here->peers_set++;
    if (here->peer_fails[peer] && address != NULL)
        return err_set(err, ERR_TLS, "this peer cannot be set");
    here->is_set[peer] = address != NULL;
    return 0;
}

int carrier_call(struct carrier *c, uint32_t peer, struct bytes record, unsigned deadline_ms,
                 void (*done)(void *arg, struct bytes record, const struct err *err), void *arg)
{
    (void)c, (void)deadline_ms;
    if (!here->is_set[peer])
        return ERR_UNAVAILABLE;
    assert(here->call_count < MESH_WORLD_CALLS);
    struct message *m = unpacked(record);
    here->asked[m->type]++;
    here->call[here->call_count++] = (struct mesh_world_call){peer, m, done, arg};
    return 0;
}

void carrier_answer(struct carrier *c, uint64_t request, struct bytes record)
{
    (void)c;
    assert(request < MESH_WORLD_ANSWERS && here->answer[request] == NULL && record.len > 0);
    here->answer[request] = unpacked(record);
}

unsigned carrier_peer_level(const struct carrier *c, uint32_t peer)
{
    (void)c, (void)peer;
    return LEVEL_NEWEST_CONNECTION;
}

unsigned carrier_request_level(const struct carrier *c, uint64_t request)
{
    (void)c, (void)request;
    return LEVEL_NEWEST_CONNECTION;
}

void carrier_guest_is(struct carrier *c, uint64_t guest, uint32_t member)
{
    (void)c;
    here->named_guest = guest;
    here->named_member = member;
}

void carrier_counts(const struct carrier *c, struct carrier_counts *ret)
{
    (void)c;
    *ret = (struct carrier_counts){.dialled = 0};
}

static void (*carrier_stopped)(void *arg);
static void *carrier_stopped_arg;

void carrier_stop(struct carrier *c, void (*stopped)(void *arg), void *arg)
{
    (void)c;
    carrier_stopped = stopped;
    carrier_stopped_arg = arg;
}

struct bytes leaf_der(const struct leaf *l)
{
    (void)l;
    return buf_view(&here->leaf[0]);
}

void *leaf_key(const struct leaf *l)
{
    (void)l;
    return here->leaf_key[0];
}

/* ---- what peers answer */

static bool usual_reply(const struct message *m, struct buf *ret)
{
    static const uint8_t random[32] = {1, 2, 3};
    struct message answer;
    switch (m->type) {
    case MESSAGE_GOSSIP_HELLO:
        answer = (struct message){.type = MESSAGE_GOSSIP_NONCE, .gossip_nonce = {.nonce = BYTES_OF(random)}};
        break;
    case MESSAGE_GOSSIP_PROOF:
        answer = (struct message){.type = MESSAGE_GOSSIP_SESSION,
                                  .gossip_session = {.session = BYTES(random, HELLO_SESSION_LEN)}};
        break;
    case MESSAGE_FRONTIER:
        answer = (struct message){.type = MESSAGE_FRONTIER_ANSWER};
        break;
    case MESSAGE_SEGMENT:
        answer = (struct message){
            .type = MESSAGE_SEGMENT_ANSWER,
            .segment_answer = {.result = GOSSIP_STORED, .size = m->segment.from + m->segment.entries.count}};
        break;
    case MESSAGE_SEGMENT_GET:
        if (m->segment_get.names.len == 0)
            return false;
        answer = (struct message){.type = MESSAGE_NAMES};
        break;
    case MESSAGE_FORK_PUSH:
        answer = (struct message){.type = MESSAGE_GOSSIP_OK};
        break;
    default:
        return false;
    }
    mesh_world_pack(&answer, ret);
    return true;
}

static void answer_call(struct mesh_world *w, struct mesh_world_call *c)
{
    static const struct err none = {ERR_DEADLINE, "no answer"};
    struct buf record;
    bool silent = false;
    buf_init(&record, RECORD_PEER_MAX);
    bool answered = w->reply != NULL && w->reply(w, c->peer, c->asked, &record, &silent);
    if (!answered && !silent)
        answered = usual_reply(c->asked, &record);
    c->done(c->arg, buf_view(&record), answered ? NULL : &none);
    message_free(c->asked);
    buf_done(&record);
}

static bool answer_calls(struct mesh_world *w)
{
    struct mesh_world_call *calls = malloc(sizeof(w->call));
    size_t count = w->call_count;
    assert(calls != NULL);
    memcpy(calls, w->call, count * sizeof(*calls));
    w->call_count = 0;
    for (size_t i = 0; i < count; i++)
        answer_call(w, &calls[i]);
    free(calls);
    return count > 0;
}

/* ---- time */

struct marker {
    struct worker_job job;
    bool done;
};

static void marker_run(struct worker_job *job)
{
    (void)job;
}

static void marker_done(struct worker_job *job, bool cancelled)
{
    (void)cancelled;
    ((struct marker *)job)->done = true;
}

/* The store thread has one thread: what was put in before is done then. */
static void finish_jobs(struct mesh_world *w)
{
    struct marker m = {.job = {.run = marker_run, .done = marker_done}};
    int rc = worker_submit(w->log.pool, &m.job);
    assert(rc == 0);
    world_until(&w->log, &m.done);
    world_run_some(&w->log, 3); /* the token's answers */
    mesh_act(w->mesh);
}

void mesh_world_settle(struct mesh_world *w)
{
    for (unsigned still = 0; still < 3; still++) {
        finish_jobs(w);
        still = answer_calls(w) ? 0 : still;
    }
}

void mesh_world_pass(struct mesh_world *w, uint64_t ms)
{
    for (uint64_t at = 0; at < ms && !w->stopped; at += MESH_TICK_MS) {
        w->log.monotonic_ms += MESH_TICK_MS;
        w->log.now_ms += MESH_TICK_MS;
        node_log_tick(w->log.log);
        mesh_tick(w->mesh);
        mesh_world_settle(w);
    }
}

void mesh_world_ready(struct mesh_world *w)
{
    for (unsigned i = 0; i < 250 && !w->is_ready; i++)
        mesh_world_pass(w, MESH_TICK_MS);
    assert(w->is_ready);
    if (w->ready_err.code == 0)
        node_log_open(w->log.log);
}

static uint64_t now_ms(void *arg)
{
    return ((struct world *)arg)->now_ms;
}

static uint64_t monotonic_ms(void *arg)
{
    return ((struct world *)arg)->monotonic_ms;
}

static int fill(void *arg, uint8_t *out, size_t len)
{
    struct mesh_world *w = arg;
    memset(out, ++w->random, len);
    return 0;
}

static int ask(struct token *t, struct message *m, unsigned deadline_ms, token_done done, void *arg)
{
    (void)t, (void)m, (void)deadline_ms, (void)done, (void)arg;
    return ERR_TOKEN;
}

/* ---- documents */

static void make_party(struct mesh_world *w, size_t i, const char *name)
{
    struct buf spki;
    uint64_t from = NETWORK_ISSUED_MS - HOUR_MS, to = NETWORK_EXPIRES_MS + HOUR_MS;
    int rc = identity_key_new(&w->identity_key[i]) | identity_key_new(&w->leaf_key[i]);
    assert(rc == 0);
    rc = identity_self_signed(w->identity_key[i], name, from, to, &w->identity[i], NULL);
    assert(rc == 0);
    rc = identity_spki(w->leaf_key[i], &spki);
    assert(rc == 0);
    rc = identity_leaf(w->identity_key[i], buf_view(&w->identity[i]), buf_view(&spki), name, NULL, false, from, to,
                       &w->leaf[i], NULL);
    assert(rc == 0);
    buf_done(&spki);
}

static void make_point(uint8_t kind, size_t i, uint8_t ret[EC_POINT_LEN])
{
    uint8_t scalar[32] = {kind, (uint8_t)(i + 1)};
    struct secret *s = NULL;
    struct ec_key *key = NULL;
    int rc = secret_copy(BYTES_OF(scalar), &s) | ec_key_from_scalar(s, &key);
    assert(rc == 0);
    ec_key_point(key, ret);
    ec_key_free(key);
    secret_free(s);
}

static void make_node(struct mesh_world *w, size_t i, const struct roster_node *like, struct roster_node *v,
                      char address[64])
{
    char name[96];
    uint8_t public[ED25519_PUBLIC_LEN];
    *v = *like;
    (void)snprintf(v->name, sizeof(v->name), "n%zu", i + 1);
    (void)snprintf(address, 64, "127.0.1.%zu:7600", i + 1);
    (void)snprintf(v->gossip, sizeof(v->gossip), "127.0.1.%zu:7700", i + 1);
    v->addresses = (char(*)[64])address;
    v->address_count = 1;
    make_party(w, i, v->name);
    v->identity = (struct certificate){w->identity[i].p, w->identity[i].len};
    make_point(1, i, v->kem);
    make_point(2, i, v->seal);
    make_point(3, i, v->peer);
    made_log_new(&w->author[i], v->name, (uint8_t)(i + 1), MESH_WORLD_ENTRIES, MESH_WORLD_ENTRIES);
    v->log = w->author[i].key;
    (void)snprintf(name, sizeof(name), NETWORK_NAME "/%.64s/mirror", v->name);
    memset(public, (int)(0x80 + i), sizeof(public));
    int rc = note_key_make(name, public, &v->mirror);
    assert(rc == 0);
}

static const struct document *offer(struct mesh_world *w, const char *text, unsigned keys)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    struct err err = {.code = 0};
    char *note = network_sign(&w->net, text, keys);
    int rc = shelf_offer(w->node.shelf, bytes_str(note), "test", w->log.now_ms, &outcome, &d, &err);
    if (rc != 0)
        (void)fprintf(stderr, "%s\n", err.text);
    assert(rc == 0);
    free(note);
    return d;
}

static const struct document *offer_roster(struct mesh_world *w)
{
    struct document d = *w->net.roster;
    d.roster = w->roster;
    d.version = ++w->version;
    d.issued_ms += 1000 * (d.version - 1);

    char *text = network_write(&d);
    const struct document *roster = offer(w, text, KEY_BIT(KEY_ROSTER));
    free(text);
    return roster;
}

static void make_roster(struct mesh_world *w)
{
    w->roster = (struct roster){.nodes = calloc(w->count, sizeof(*w->roster.nodes)), .count = w->count};
    assert(w->roster.nodes != NULL);
    for (size_t i = 0; i < w->count; i++)
        make_node(w, i, &w->net.roster->roster.nodes[0], &w->roster.nodes[i], w->addresses[i]);
    offer_roster(w);
}

static void offer_status(struct mesh_world *w, const struct document *roster, const char *revoked)
{
    struct document d = *w->net.status;
    struct status_entry entries[] = {d.status.documents[0], d.status.documents[1], d.status.documents[2]};
    struct revocation revocation = {.kind = REVOKED_NODE};
    for (size_t i = 0; i < COUNT_OF(entries); i++)
        if (entries[i].type == DOCUMENT_ROSTER) {
            entries[i].version = roster->version;
            memcpy(entries[i].hash, roster->hash, HASH_LEN);
        }
    if (revoked != NULL)
        WORDS_COPY(revocation.id, revoked);

    d.version = roster->version;
    d.status = (struct status){.written_level = d.status.written_level,
                               .documents = entries,
                               .document_count = COUNT_OF(entries),
                               .revocations = &revocation,
                               .revocation_count = revoked != NULL};
    char *text = network_write(&d);
    offer(w, text, KEY_BIT(KEY_STATUS));
    free(text);
}

void mesh_world_publish(struct mesh_world *w, const char *revoked)
{
    const struct document *roster = offer_roster(w);
    offer_status(w, roster, revoked);

    struct store_txn *t = NULL;
    int rc = store_begin(w->node.store, true, &t, NULL);
    rc = rc == 0 ? roster_history_add_past(t, roster, NULL) : rc;
    rc = rc == 0 ? store_commit(t, NULL) : rc;
    assert(rc == 0);
    if (w->mesh != NULL)
        mesh_roster_changed(w->mesh);
}

/* ---- open and close */

static void on_head(void *arg, uint64_t size, const uint8_t root[HASH_LEN])
{
    struct mesh_world *w = arg;
    if (w->mesh != NULL)
        mesh_own_head(w->mesh, size, root);
}

static void on_signed(void *arg, uint64_t size, const uint8_t root[HASH_LEN], struct bytes note)
{
    struct mesh_world *w = arg;
    if (w->mesh != NULL)
        mesh_own_signed(w->mesh, size, root, note);
}

void mesh_world_prepare(struct mesh_world *w, size_t nodes)
{
    memset(w, 0, sizeof(*w));
    here = w;
    w->count = nodes;
    w->guest = 1;
    network_init(&w->net);
    world_folder(&w->log);
    w->log.now_ms = NETWORK_NOW_MS;
    w->log.closed = true;
    w->log.on_head = on_head;
    w->log.on_signed = on_signed;
    w->log.head_arg = w;
    (void)snprintf(w->names_are_local, sizeof(w->names_are_local), "%s/keep-names-local", w->log.folder);
    w->config =
        (struct node_config){.network = NETWORK_NAME, .name = "n1", .hsm = true, .names_are_local = w->names_are_local};
    w->node =
        (struct node){.config = &w->config, .clock = {now_ms, monotonic_ms, &w->log}, .rng = {.fill = fill, .arg = w}};
    int rc = shelf_new(SHELF_COMMAND, NETWORK_NAME, w->net.root->hash, &w->node.shelf);
    assert(rc == 0);
    offer(w, w->net.root_text, KEYS_ROOT);
    make_roster(w);
    ed25519_key_free(w->log.secret);
    w->log.secret = w->author[0].secret;
    w->log.key = w->author[0].key;
    rc = world_open(&w->log, mesh_world_map_bytes);
    assert(rc == 0);
    w->token = (struct token){.ask = ask};
    w->node.store = w->log.store;
    w->node.store_thread = w->log.pool;
    w->node.token = &w->token;
    w->node.log = w->log.log;
}

static void on_ready(void *arg, const struct err *err)
{
    struct mesh_world *w = arg;
    assert(!w->is_ready);
    w->is_ready = true;
    w->ready_err = err != NULL ? *err : (struct err){.code = 0};
}

void mesh_world_start(struct mesh_world *w)
{
    struct err err = {.code = 0};
    int rc = mesh_start(&w->node, NULL, &w->log.loop, on_ready, w, &w->mesh, &err);
    if (rc != 0)
        (void)fprintf(stderr, "%s\n", err.text);
    assert(rc == 0);
    mesh_world_settle(w);
    for (uint32_t i = 1; i < w->count; i++)
        if (w->is_set[i])
            w->handlers.connected(w->handlers.arg, i, true);
    mesh_world_settle(w);
}

static void on_stopped(void *arg)
{
    *(bool *)arg = true;
}

static void stop_mesh(struct mesh_world *w)
{
    carrier_stopped = NULL;
    mesh_stop(w->mesh, on_stopped, &w->stopped);
    answer_calls(w);
    if (carrier_stopped != NULL)
        carrier_stopped(carrier_stopped_arg);
    for (unsigned i = 0; i < 500 && !w->stopped; i++) {
        finish_jobs(w);
        answer_calls(w);
        mesh_tick(w->mesh);
    }
    assert(w->stopped);
    w->mesh = NULL;
}

void mesh_world_restart(struct mesh_world *w)
{
    stop_mesh(w);
    w->stopped = w->is_ready = false;
    mesh_world_start(w);
    mesh_world_ready(w);
}

void mesh_world_close(struct mesh_world *w)
{
    stop_mesh(w);
    world_close(&w->log);
    world_remove(&w->log);
    w->author[0].secret = NULL; /* the log's */
    for (size_t i = 0; i < w->count; i++) {
        made_log_done(&w->author[i]);
        identity_key_free(w->identity_key[i]);
        identity_key_free(w->leaf_key[i]);
        buf_done(&w->identity[i]);
        buf_done(&w->leaf[i]);
    }
    for (size_t i = 0; i < MESH_WORLD_ANSWERS; i++)
        message_free(w->answer[i]);
    free(w->roster.nodes);
    shelf_free(w->node.shelf);
    network_done(&w->net);
}

/* ---- peers */

uint32_t mesh_world_number(const struct mesh_world *w, size_t node)
{
    return gossip_number(w->mesh->gossip, bytes_str(w->author[node].name));
}

uint64_t mesh_world_ask(struct mesh_world *w, const struct message *m)
{
    struct buf record;
    buf_init(&record, RECORD_PEER_MAX);
    mesh_world_pack(m, &record);
    uint64_t request = ++w->last_request;
    w->handlers.request(w->handlers.arg, w->guest, request, buf_view(&record));
    mesh_act(w->mesh);
    buf_done(&record);
    return request;
}

void mesh_world_session(struct mesh_world *w, size_t node, uint8_t ret[HELLO_SESSION_LEN])
{
    struct buf signature;
    struct err err = {.code = 0};
    const char *name = w->author[node].name;
    struct message hello = {
        .type = MESSAGE_GOSSIP_HELLO,
        .gossip_hello = {.network = bytes_str(NETWORK_NAME), .node = bytes_str(name), .to = bytes_str("n1")}};
    const struct message *nonce = w->answer[mesh_world_ask(w, &hello)];
    assert(nonce != NULL && nonce->type == MESSAGE_GOSSIP_NONCE);
    int rc = hello_prove(NETWORK_NAME, name, "n1", nonce->gossip_nonce.nonce, buf_view(&w->leaf[node]),
                         w->leaf_key[node], &signature, &err);
    assert(rc == 0);
    struct message proof = {.type = MESSAGE_GOSSIP_PROOF,
                            .gossip_proof = {.nonce = nonce->gossip_nonce.nonce,
                                             .leaf = buf_view(&w->leaf[node]),
                                             .signature = buf_view(&signature)}};
    const struct message *session = w->answer[mesh_world_ask(w, &proof)];
    assert(session != NULL && session->type == MESSAGE_GOSSIP_SESSION);
    memcpy(ret, session->gossip_session.session.p, HELLO_SESSION_LEN);
    buf_done(&signature);
}

uint64_t mesh_world_push(struct mesh_world *w, const uint8_t session[HELLO_SESSION_LEN], const struct made_log *l,
                         uint64_t from, uint64_t to, uint64_t note_size)
{
    struct made_segment s;
    made_segment(l, from, to, note_size, &s);
    struct message m = {.type = MESSAGE_SEGMENT,
                        .segment = {.session = BYTES(session, HELLO_SESSION_LEN),
                                    .author = bytes_str(l->name),
                                    .from = from,
                                    .entries = {s.entries, to - from},
                                    .proof = {s.proof, s.segment.proof_count},
                                    .note = buf_view(&s.note)}};
    uint64_t request = mesh_world_ask(w, &m);
    made_segment_done(&s);
    mesh_world_settle(w);
    for (unsigned i = 0; i < 10 && w->answer[request] == NULL; i++)
        mesh_world_pass(w, MESH_TICK_MS);
    assert(w->answer[request] != NULL);
    if (w->answer[request]->type == MESSAGE_FORK_PUSH)
        return MESH_WORLD_FORK;
    assert(w->answer[request]->type == MESSAGE_SEGMENT_ANSWER);
    return w->answer[request]->segment_answer.result;
}

void mesh_world_prove(const struct made_log *l, const struct msg_proof_get *asked, struct buf *ret)
{
    uint8_t leaf[HASH_LEN], path[MERKLE_PROOF_MAX][HASH_LEN];
    struct msg_hash hashes[MERKLE_PROOF_MAX];
    unsigned count = 0;
    struct buf note;
    merkle_leaf(buf_view(&l->entry[asked->index]), leaf);
    int rc = merkle_inclusion(asked->index, asked->size, made_node, (void *)(uintptr_t)l, path, &count);
    assert(rc == 0);
    for (unsigned i = 0; i < count; i++)
        hashes[i].hash = BYTES(path[i], HASH_LEN);
    made_note(l, asked->size, &note);
    struct message m = {.type = MESSAGE_PROOF,
                        .proof = {.leaf = BYTES_OF(leaf), .path = {hashes, count}, .note = buf_view(&note)}};
    mesh_world_pack(&m, ret);
    buf_done(&note);
}
