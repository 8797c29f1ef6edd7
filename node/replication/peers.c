/* peers: keeps a connection with a session to each member that the core calls. */
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/net/address.h"
#include "node/replication/inside.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HELLO_WAIT_MIN_MS 100u
#define HELLO_WAIT_MAX_MS 10000u
#define CALL_AGAIN_MS 1000u
#define REDIAL_AGAIN_MS 30000u
#define CONNECT_AGAIN_MS 2000u
#define ROSTER_AGAIN_MS 1000u

/* ---- the carrier */

/* In a network of more than GOSSIP_DIRECT_MAX nodes, this node connects only to those that the core calls. */
static bool is_called(const struct mesh *m, uint32_t peer)
{
    uint32_t list[COSIGN_MIRRORS_MAX + GOSSIP_DEGREE], theirs[COSIGN_MIRRORS_MAX];
    if (m->member_count <= GOSSIP_DIRECT_MAX || m->members[peer]->keeps_same_names)
        return true;

    size_t count = gossip_mirrors(m->gossip, MESH_ME, list);
    count += gossip_neighbours(m->gossip, MESH_ME, list + count);
    for (size_t i = 0; i < count; i++)
        if (list[i] == peer)
            return true;

    count = gossip_mirrors(m->gossip, peer, theirs);
    for (size_t i = 0; i < count; i++)
        if (theirs[i] == MESH_ME)
            return true;
    return false;
}

static int set_peer(struct mesh *m, uint32_t peer, struct err *err)
{
    struct member *o = m->members[peer];
    const struct roster_node *n = roster_find(m->roster, bytes_str(o->name));
    if (peer >= CARRIER_PEERS_MAX)
        return 0; /* it calls us */

    if (n == NULL || o->address[0] == '\0' || !is_called(m, peer)) {
        bool was = !bytes_is_zero(BYTES_OF(o->identity));
        memset(o->identity, 0, HASH_LEN);
        if (!was)
            return 0;
        return carrier_peer(m->carrier, peer, NULL, BYTES_NONE, err);
    }

    struct bytes identity = BYTES(n->identity.der, n->identity.len);
    TRY(carrier_peer(m->carrier, peer, o->address, identity, err));
    sha256(identity, o->identity);
    return 0;
}

/* If the carrier refuses the peer, it is tried again after CONNECT_AGAIN_MS. */
static void try_peer(struct mesh *m, uint32_t peer)
{
    struct member *o = m->members[peer];
    struct err err = {.code = 0};
    int rc = set_peer(m, peer, &err);
    if (rc != 0)
        m->connect_ms = mesh_now(m) + CONNECT_AGAIN_MS;
    if (rc != 0 && !o->unset)
        log_warn("cannot connect to %s: %s", o->name, err.code != 0 ? err.text : err_advice_text(rc));
    o->unset = rc != 0;
}

static bool has_mirrors(const struct mesh *m)
{
    for (uint32_t i = 0; i < m->member_count; i++)
        if (m->members[i]->is_mirror)
            return true;
    return false;
}

static void on_connected(void *mesh, uint32_t peer, bool up)
{
    struct mesh *m = mesh;
    if (m->stopping || peer >= m->member_count)
        return;

    struct member *o = m->members[peer];
    o->up = up;
    o->fork_told = false;
    o->is_unresponsive = false;
    o->hello_at_ms = o->hello_wait_ms = 0;
    if (o->session_state == SESSION_OPEN)
        o->session_state = SESSION_NONE;
}

static int start_carrier(struct mesh *m, const struct carrier_identity *me, struct carrier_anchors anchors,
                         struct err *err)
{
    const struct node_config *c = m->node->config;
    const char *address = m->members[MESH_ME]->address;
    char at[ADDRESS_TEXT_MAX];
    const char *listen = c->gossip_listen;
    if (listen == NULL && address[0] != '\0' && address_listen(address, c->listen[0], at) == 0)
        listen = at;

    struct carrier_handlers h = {.request = serve_request, .connected = on_connected, .arg = m};
    int rc = carrier_start(m->loop, listen, me, anchors, &h, &m->carrier, err);
    if (rc == ERR_UNAVAILABLE)
        return err_set(err, rc,
                       "waiting for %s (field gossip_listen; when it is absent: the roster's gossip address): no "
                       "interface has this address yet",
                       listen);
    if (rc == ERR_CONFIG)
        return err_wrap(err, rc, "field gossip_listen (when it is absent: the roster's gossip address)");
    TRY(rc);

    if (listen != NULL)
        log_info("gossip on %s", listen);
    return 0;
}

/* Renews the carrier only if the certificate or the anchors have changed. */
static int use_identity(struct mesh *m, const struct carrier_identity *me, struct carrier_anchors anchors,
                        struct err *err)
{
    uint8_t hash[2][HASH_LEN];
    sha256(me->der, hash[0]);
    for (size_t i = 0; i < anchors.count; i++) {
        sha256(anchors.der[i], hash[1]);
        sha256(BYTES(hash, sizeof(hash)), hash[0]);
    }

    if (m->carrier == NULL)
        TRY(start_carrier(m, me, anchors, err));
    else if (!hash_equal(hash[0], m->carrier_has))
        TRY(carrier_renew(m->carrier, me, anchors, err));
    memcpy(m->carrier_has, hash[0], HASH_LEN);
    return 0;
}

static int set_identity(struct mesh *m, struct err *err)
{
    const struct roster *r = &m->roster->roster;
    const struct carrier_identity me = {leaf_der(m->leaf), leaf_key(m->leaf)};
    if (me.key == NULL)
        return err_set(err, ERR_TLS, "there is no TLS certificate yet");

    struct bytes *der = calloc(r->count, sizeof(*der));
    if (der == NULL)
        return ERR_NOMEM;
    for (size_t i = 0; i < r->count; i++)
        der[i] = BYTES(r->nodes[i].identity.der, r->nodes[i].identity.len);

    int rc = use_identity(m, &me, (struct carrier_anchors){der, r->count}, err);
    free(der);
    return rc;
}

int peers_connect(struct mesh *m, struct err *err)
{
    m->connect_ms = 0;
    if (m->stopping || (m->carrier == NULL && !has_mirrors(m)))
        return 0;

    int rc = set_identity(m, err);
    if (m->carrier != NULL)
        for (uint32_t i = 1; i < m->member_count; i++)
            try_peer(m, i);
    if (rc == 0)
        return 0;

    m->connect_ms = mesh_now(m) + CONNECT_AGAIN_MS;
    return err->code == 0 ? err_set(err, rc, "gossip: %s", err_advice_text(rc)) : rc;
}

void peers_connect_failed(struct mesh *m, const struct err *err)
{
    if (err->code != 0 && !str_equal(m->connect_said, err->text))
        log_error("%s", err->text);
    memcpy(m->connect_said, err->text, sizeof(m->connect_said));
    if (m->carrier == NULL)
        memcpy(m->said, err->text, sizeof(m->said)); /* mesh_words */
}

/* A failure is retried soon. A node that has left the roster may still have open calls until they time out. */
static void change_roster(struct mesh *m)
{
    struct err err = {.code = 0};
    bool was_said = m->roster_ms != 0;
    int rc = members_roster(m, &err);
    m->roster_ms = rc != 0 ? mesh_now(m) + ROSTER_AGAIN_MS : 0;
    if (rc == 0)
        m->connect_ms = mesh_now(m);
    else if (!was_said)
        log_warn("%s; retrying", err.text);
}

/* Roster and leaf often change together: the carrier hears of both with the next tick. */
void mesh_roster_changed(struct mesh *m)
{
    if (!m->stopping)
        change_roster(m);
}

void mesh_leaf_changed(struct mesh *m)
{
    m->connect_ms = mesh_now(m);
}

/* ---- sessions: proven once for each connection, and again when a peer has forgotten it */

static void redial(struct mesh *m, uint32_t peer)
{
    struct err err = {.code = 0};
    if (carrier_peer(m->carrier, peer, NULL, BYTES_NONE, &err) != 0)
        log_warn("cannot connect to %s: %s", m->members[peer]->name, err.text);
    else
        try_peer(m, peer);
}

/* On a very slow line, a probe also fails because it waits behind a large segment. So a connection is replaced only
 * now and then, which lets the segment arrive. */
static void replace_connection(struct mesh *m, uint32_t peer)
{
    struct member *o = m->members[peer];
    uint64_t now = mesh_now(m);
    o->is_unresponsive = false;
    if (!o->up || now < o->redial_at_ms)
        return;

    o->redial_at_ms = now + REDIAL_AGAIN_MS;
    m->redial_until_ms = now + MESH_REDIAL_MS;
    log_info("the gossip connection to %s does not respond: connecting again", o->name);
    redial(m, peer);
}

/* The peer has just greeted us, so it is up. The carrier calls it at once, although its pauses have grown. */
static void call_again(struct mesh *m, uint32_t peer)
{
    struct member *o = m->members[peer];
    uint64_t now = mesh_now(m);
    o->greeted = false;
    if (o->up || bytes_is_zero(BYTES_OF(o->identity)) || now - o->called_ms < CALL_AGAIN_MS)
        return;

    o->called_ms = now;
    redial(m, peer);
}

static void hello_failed(struct mesh *m, struct member *o)
{
    uint8_t random = 0;
    o->session_state = SESSION_NONE;
    (void)m->node->rng.fill(m->node->rng.arg, &random, 1);
    o->hello_wait_ms = min_u64(max_u64(o->hello_wait_ms * 2, HELLO_WAIT_MIN_MS), HELLO_WAIT_MAX_MS);
    o->hello_at_ms = mesh_now(m) + o->hello_wait_ms / 2 + o->hello_wait_ms * random / 255;
}

static void on_session(struct mesh_call *c, struct message *answer)
{
    struct mesh *m = c->mesh;
    struct member *o = m->members[c->peer];
    const bool is_session = answer != NULL && answer->type == MESSAGE_GOSSIP_SESSION &&
                            answer->gossip_session.session.len == HELLO_SESSION_LEN;
    if (!is_session || !o->up) {
        hello_failed(m, o);
        return;
    }

    memcpy(o->session, answer->gossip_session.session.p, HELLO_SESSION_LEN);
    const struct bytes release = answer->gossip_session.release;
    WORDS_COPY_BYTES(o->release, release);

    o->session_state = SESSION_OPEN;
    o->told = 0;
    o->hello_wait_ms = 0;
    o->fault = 0;
    o->owes_since_ms = 0;
    o->lacks_pruned = false;
    o->state_asked_ms = mesh_now(m);
    o->copy_at_ms = 0;
    logs_ask_again(m);
    gossip_connected(m->gossip, c->peer, mesh_now(m));
}

static bool send_proof(struct mesh *m, uint32_t peer, struct bytes nonce)
{
    const struct node_config *config = m->node->config;
    CLEANUP(buf_done) struct buf signature;
    buf_init(&signature, 128);
    if (hello_prove(config->network, config->name, m->members[peer]->name, nonce, leaf_der(m->leaf), leaf_key(m->leaf),
                    &signature, &(struct err){0}) != 0)
        return false;

    struct mesh_call *c = mesh_call_new(m, peer, on_session);
    if (c == NULL)
        return false;

    struct message proof = {
        .type = MESSAGE_GOSSIP_PROOF,
        .gossip_proof = {.nonce = nonce, .leaf = leaf_der(m->leaf), .signature = buf_view(&signature)}};
    mesh_call_send(c, &proof);
    return true;
}

static void on_nonce(struct mesh_call *c, struct message *answer)
{
    const bool is_nonce = answer != NULL && answer->type == MESSAGE_GOSSIP_NONCE;
    if (!is_nonce || !send_proof(c->mesh, c->peer, answer->gossip_nonce.nonce))
        hello_failed(c->mesh, c->mesh->members[c->peer]);
}

static void say_hello(struct mesh *m, uint32_t peer)
{
    struct member *o = m->members[peer];
    struct mesh_call *c = mesh_call_new(m, peer, on_nonce);
    if (c == NULL)
        return;

    struct message hello = {.type = MESSAGE_GOSSIP_HELLO,
                            .gossip_hello = {.network = bytes_str(m->node->config->network),
                                             .node = bytes_str(m->node->config->name),
                                             .to = bytes_str(o->name)}};
    o->session_state = SESSION_ASKING;
    mesh_call_send(c, &hello);
}

/* ---- time */

static bool wants_hello(const struct member *o)
{
    return o->active && o->up && o->session_state == SESSION_NONE;
}

static bool is_connect_due(const struct mesh *m, uint64_t now)
{
    return m->connect_ms != 0 && now >= m->connect_ms;
}

bool peers_are_waiting(const struct mesh *m)
{
    uint64_t now = mesh_now(m);
    if (m->carrier != NULL)
        for (uint32_t i = 1; i < m->member_count; i++)
            if (m->members[i]->greeted || (wants_hello(m->members[i]) && now >= m->members[i]->hello_at_ms))
                return true;
    return is_connect_due(m, now);
}

void peers_tick(struct mesh *m)
{
    uint64_t now = mesh_now(m);
    struct err err = {.code = 0};

    if (m->roster_ms != 0 && now >= m->roster_ms)
        change_roster(m);
    if (is_connect_due(m, now)) {
        (void)!peers_connect(m, &err);
        peers_connect_failed(m, &err);
    }

    if (m->carrier == NULL)
        return;

    for (uint32_t i = 1; i < m->member_count; i++) {
        const struct member *o = m->members[i];
        if (o->greeted)
            call_again(m, i);
        if (wants_hello(o) && now >= o->hello_at_ms)
            say_hello(m, i);
        if (o->is_unresponsive)
            replace_connection(m, i);
        else
            probe_if_silent(m, i);
        peer_state_ask_if_due(m, i);
    }
}
