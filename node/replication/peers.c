/* mesh_peers: the nodes of the roster, the sessions with them, and what the operator sees of them. */
#include "common/base/log.h"
#include "common/base/secret.h"
#include "common/net/address.h"
#include "common/net/identity.h"
#include "node/replication/inside.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HELLO_WAIT_MIN_MS 100u
#define HELLO_WAIT_MAX_MS 10000u
#define CALL_AGAIN_MS 1000u
#define SEARCH_AGAIN_MS 10000u
#define LOOK_MS 1000u
#define CONNECT_AGAIN_MS 2000u
#define ROSTER_AGAIN_MS 1000u
#define PEM_MAX (4u * 1024u * 1024u) /* of 1000 identities */

/* ---- the table */

static int add_member(struct mesh *m, const char *name)
{
    struct member *o = calloc(1, sizeof(*o));
    if (o == NULL)
        return ERR_NOMEM;
    memcpy(o->name, name, strlen(name) + 1);
    for (size_t i = 0; i < MESH_NOTES_SEEN; i++)
        buf_init(&o->seen[i].note, CHECKPOINT_MAX);
    for (size_t i = 0; i < MESH_NOTES_SHOWN; i++)
        buf_init(&o->shown[i].note, CHECKPOINT_MAX);
    buf_init(&o->fork, FORK_MAX);
    m->members[m->member_count++] = o;
    return 0;
}

void peers_done(struct mesh *m)
{
    for (uint32_t i = 0; i < m->member_count; i++) {
        struct member *o = m->members[i];
        for (size_t k = 0; k < MESH_NOTES_SEEN; k++)
            buf_done(&o->seen[k].note);
        for (size_t k = 0; k < MESH_NOTES_SHOWN; k++)
            buf_done(&o->shown[k].note);
        buf_done(&o->fork);
        free(o);
    }
    m->member_count = 0;
}

/* Room for whom the core does not know yet, before it hears of them: it calls new peers at once, from inside. */
static int make_room(struct mesh *m, const struct gossip_member *at, size_t count)
{
    size_t needed = gossip_count(m->gossip);
    for (size_t i = 0; i < count; i++)
        needed += gossip_number(m->gossip, bytes_str(at[i].name)) == GOSSIP_NONE;
    while (m->member_count < needed && m->member_count < GOSSIP_NODES_MAX)
        TRY(add_member(m, ""));
    return 0;
}

/* The same for all: the core's numbers, the names it knows, and what the roster in force says of them. */
static int take_roster(struct mesh *m, const struct document *roster)
{
    struct gossip_member *at = calloc(roster->roster.count + 1, sizeof(*at));
    size_t count = 0;
    if (at == NULL)
        return ERR_NOMEM;
    for (size_t i = 0; i < roster->roster.count; i++) {
        const struct roster_node *n = &roster->roster.nodes[i];
        if ((n->roles & NODE_HSM) != 0)
            at[count++] = (struct gossip_member){n->name, n->operator_, true, (n->roles & NODE_MIRROR) != 0};
    }
    int rc = make_room(m, at, count);
    if (rc == 0)
        rc = gossip_roster(m->gossip, at, count, mesh_now(m));
    free(at);
    TRY(rc);
    for (uint32_t i = 0; i < m->member_count; i++) {
        struct member *o = m->members[i];
        if (o->name[0] == '\0' && i < gossip_count(m->gossip))
            memcpy(o->name, gossip_name(m->gossip, i), strlen(gossip_name(m->gossip, i)) + 1);
        const struct roster_node *n = roster_find(roster, bytes_str(o->name));
        o->active = n != NULL && (n->roles & NODE_HSM) != 0;
        o->is_mirror = o->active && (n->roles & NODE_MIRROR) != 0;
        o->address[0] = '\0';
        if (!o->active)
            continue;
        if (o->has_log && memcmp(o->log.public, n->log.public, sizeof(o->log.public)) != 0)
            o->checked_ok = false; /* that note was judged by another key */
        o->has_log = true;         /* whoever is gone keeps its key: its log can still be verified */
        o->log = n->log;
        o->mirror = n->mirror;
        memcpy(o->address, n->gossip, sizeof(n->gossip));
    }
    return 0;
}

void peers_mirrors(const struct mesh *m, uint32_t author, struct mirrors *ret)
{
    ret->count = roster_mirrors(mesh_roster(m), bytes_str(m->members[author]->name), ret->key);
}

/* ---- the carrier */

static int put_anchors(const struct mesh *m, struct buf *ret_pem)
{
    const struct document *roster = mesh_roster(m);
    for (size_t i = 0; i < roster->roster.count; i++) {
        const struct certificate *c = &roster->roster.nodes[i].identity;
        struct buf pem;
        int rc = identity_cert_to_pem(BYTES(c->der, c->len), &pem);
        buf_put(ret_pem, buf_view(&pem));
        buf_done(&pem);
        TRY(rc);
    }
    return buf_ok(ret_pem) ? 0 : ERR_NOMEM;
}

/* Above GOSSIP_DIRECT_MAX nodes only with those that the core calls. */
static bool is_called(const struct mesh *m, uint32_t peer)
{
    uint32_t list[COSIGN_MIRRORS_MAX + GOSSIP_DEGREE], theirs[COSIGN_MIRRORS_MAX];
    if (m->member_count <= GOSSIP_DIRECT_MAX)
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
    const struct roster_node *n = roster_find(mesh_roster(m), bytes_str(o->name));
    struct buf pem;
    if (peer >= CARRIER_PEERS_MAX)
        return 0; /* it calls us */
    if (n == NULL || o->address[0] == '\0' || !is_called(m, peer)) {
        bool was = !bytes_is_zero(BYTES_OF(o->identity));
        memset(o->identity, 0, HASH_LEN);
        return was ? carrier_peer(m->carrier, peer, NULL, BYTES_NONE, err) : 0;
    }
    int rc = identity_cert_to_pem(BYTES(n->identity.der, n->identity.len), &pem);
    if (rc == 0)
        rc = carrier_peer(m->carrier, peer, o->address, buf_view(&pem), err);
    if (rc == 0)
        sha256(BYTES(n->identity.der, n->identity.len), o->identity);
    buf_done(&pem);
    return rc;
}

/* Whom the carrier does not take now is not called until it does. */
static void try_peer(struct mesh *m, uint32_t peer)
{
    struct member *o = m->members[peer];
    struct err err = {.code = 0};
    int rc = set_peer(m, peer, &err);
    if (rc != 0)
        m->connect_ms = mesh_now(m) + CONNECT_AGAIN_MS;
    if (rc != 0 && !o->unset)
        log_warn("%s cannot be called: %s", o->name, err.code != 0 ? err.text : err_advice_text(rc));
    o->unset = rc != 0;
}

static bool has_mirrors(const struct mesh *m)
{
    for (uint32_t i = 0; i < m->member_count; i++)
        if (m->members[i]->is_mirror)
            return true;
    return false;
}

static int start_carrier(struct mesh *m, const struct carrier_identity *me, struct bytes anchors, struct err *err)
{
    const struct node_config *c = m->node->config;
    const char *address = m->members[MESH_ME]->address;
    char at[ADDRESS_TEXT_MAX];
    const char *listen = c->gossip_listen != NULL                                               ? c->gossip_listen
                         : address[0] != '\0' && address_listen(address, c->listen[0], at) == 0 ? at
                                                                                                : NULL;
    struct carrier_handlers h = {.request = serve_request, .connected = peers_connected, .arg = m};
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

/* Only when something of it is new: connections are made anew. */
static int use_identity(struct mesh *m, const struct carrier_identity *me, struct bytes anchors, struct err *err)
{
    uint8_t hash[2][HASH_LEN];
    sha256(me->certificates, hash[0]);
    sha256(anchors, hash[1]);
    sha256(BYTES(hash, sizeof(hash)), hash[0]);
    if (m->carrier == NULL)
        TRY(start_carrier(m, me, anchors, err));
    else if (memcmp(hash[0], m->carrier_has, HASH_LEN) != 0)
        TRY(carrier_renew(m->carrier, me, anchors, err));
    memcpy(m->carrier_has, hash[0], HASH_LEN);
    return 0;
}

static int set_identity(struct mesh *m, struct err *err)
{
    struct buf anchors, certificate;
    struct secret *key = NULL;
    buf_init(&anchors, PEM_MAX);
    buf_init(&certificate, IDENTITY_CERT_MAX * 2);
    int rc = leaf_pem(m->leaf, &certificate, &key, err);
    if (rc == 0)
        rc = put_anchors(m, &anchors);
    if (rc == 0) {
        const struct carrier_identity me = {buf_view(&certificate), secret_borrow(key)};
        rc = use_identity(m, &me, buf_view(&anchors), err);
    }
    secret_free(key);
    buf_done(&anchors);
    buf_done(&certificate);
    return rc;
}

int peers_connect(struct mesh *m, struct err *err)
{
    m->connect_ms = 0;
    if (m->stopping || (m->carrier == NULL && !has_mirrors(m)))
        return 0;
    int rc = set_identity(m, err);
    for (uint32_t i = 1; i < m->member_count && m->carrier != NULL; i++)
        try_peer(m, i);
    if (rc == 0)
        return 0;
    m->connect_ms = mesh_now(m) + CONNECT_AGAIN_MS;
    return err->code == 0 ? err_set(err, rc, "gossip: %s", err_advice_text(rc)) : rc;
}

void peers_connect_failed(struct mesh *m, const struct err *err)
{
    if (err->code != 0 && strcmp(m->connect_said, err->text) != 0)
        log_error("%s", err->text);
    memcpy(m->connect_said, err->text, sizeof(m->connect_said));
    if (m->carrier == NULL)
        memcpy(m->said, err->text, sizeof(m->said)); /* mesh_words */
}

int peers_roster(struct mesh *m, struct err *err)
{
    struct document *roster = shelf_find(m->node->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    if (roster == NULL && m->roster == NULL)
        return err_set(err, ERR_DOCUMENTS, "no roster: put the network's roster into the documents folder");
    if (roster == NULL)
        return 0; /* until the next one comes, gossip goes on with the last */
    struct document *former = m->roster;
    m->roster = document_ref(roster); /* the core asks for it from inside */
    int rc = take_roster(m, roster);
    document_unref(rc == 0 ? former : roster);
    if (rc != 0) {
        m->roster = former;
        return err_set(err, rc, "the roster cannot be taken over: %s", err_advice_text(rc));
    }
    hello_roster(m->hello, roster);
    return 0;
}

/* What does not go now goes soon: who has left may have calls open for as long as calls last. */
static void change_roster(struct mesh *m)
{
    struct err err = {.code = 0};
    bool was_said = m->roster_ms != 0;
    int rc = peers_roster(m, &err);
    m->roster_ms = rc != 0 ? mesh_now(m) + ROSTER_AGAIN_MS : 0;
    if (rc == 0)
        m->connect_ms = mesh_now(m);
    else if (!was_said)
        log_warn("%s; tried again until it can", err.text);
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

void peers_connected(void *mesh, uint32_t peer, bool up)
{
    struct mesh *m = mesh;
    if (m->stopping || peer >= m->member_count)
        return;
    struct member *o = m->members[peer];
    o->up = up;
    o->fork_told = false;
    o->hello_at_ms = o->hello_wait_ms = 0;
    if (o->session_state == SESSION_OPEN)
        o->session_state = SESSION_NONE;
}

/* It lives, as it has just greeted us: the carrier, whose pauses between attempts have grown, calls it at once. */
void peers_greeted(struct mesh *m, uint32_t peer)
{
    struct member *o = m->members[peer];
    struct err err = {.code = 0};
    uint64_t now = mesh_now(m);
    o->fork_told = false;
    if (o->up || bytes_is_zero(BYTES_OF(o->identity)) || now - o->called_ms < CALL_AGAIN_MS)
        return;
    o->called_ms = now;
    if (carrier_peer(m->carrier, peer, NULL, BYTES_NONE, &err) != 0)
        log_warn("%s cannot be called: %s", o->name, err.text);
    else
        try_peer(m, peer);
}

void peers_session_lost(struct mesh *m, uint32_t peer)
{
    if (m->members[peer]->session_state == SESSION_OPEN)
        m->members[peer]->session_state = SESSION_NONE;
}

static void hello_failed(struct mesh *m, struct member *o)
{
    uint8_t random = 0;
    o->session_state = SESSION_NONE;
    (void)m->node->rng.fill(m->node->rng.arg, &random, 1);
    uint64_t wait = o->hello_wait_ms * 2;
    wait = wait < HELLO_WAIT_MIN_MS ? HELLO_WAIT_MIN_MS : wait;
    o->hello_wait_ms = wait < HELLO_WAIT_MAX_MS ? wait : HELLO_WAIT_MAX_MS;
    o->hello_at_ms = mesh_now(m) + o->hello_wait_ms / 2 + o->hello_wait_ms * random / 255;
}

static void on_session(struct call *c, struct message *answer)
{
    struct mesh *m = c->mesh;
    struct member *o = m->members[c->peer];
    if (answer == NULL || answer->type != MESSAGE_GOSSIP_SESSION ||
        answer->gossip_session.session.len != HELLO_SESSION_LEN || !o->up) {
        hello_failed(m, o);
        return;
    }
    memcpy(o->session, answer->gossip_session.session.p, HELLO_SESSION_LEN);
    o->session_state = SESSION_OPEN;
    o->told = 0;
    o->hello_wait_ms = 0;
    gossip_connected(m->gossip, c->peer, mesh_now(m));
}

static void on_nonce(struct call *c, struct message *answer)
{
    struct mesh *m = c->mesh;
    struct member *o = m->members[c->peer];
    struct call *next = NULL;
    struct buf signature;
    struct err err = {.code = 0};
    buf_init(&signature, 128);
    bool is_good = answer != NULL && answer->type == MESSAGE_GOSSIP_NONCE;
    if (is_good && hello_prove(m->node->config->network, m->node->config->name, o->name, answer->gossip_nonce.nonce,
                               leaf_der(m->leaf), leaf_key(m->leaf), &signature, &err) == 0)
        next = call_new(m, c->peer, on_session);
    if (next != NULL) {
        struct message proof = {.type = MESSAGE_GOSSIP_PROOF,
                                .gossip_proof = {.nonce = answer->gossip_nonce.nonce,
                                                 .leaf = leaf_der(m->leaf),
                                                 .signature = buf_view(&signature)}};
        mesh_call(next, &proof);
    } else
        hello_failed(m, o);
    buf_done(&signature);
}

static void say_hello(struct mesh *m, uint32_t peer)
{
    struct member *o = m->members[peer];
    struct call *c = call_new(m, peer, on_nonce);
    if (c == NULL)
        return;
    struct message hello = {.type = MESSAGE_GOSSIP_HELLO,
                            .gossip_hello = {.network = bytes_str(m->node->config->network),
                                             .node = bytes_str(m->node->config->name),
                                             .to = bytes_str(o->name)}};
    o->session_state = SESSION_ASKING;
    mesh_call(c, &hello);
}

/* ---- notes */

int peers_note(struct mesh *m, uint32_t author, struct bytes note, struct tree_head *ret)
{
    struct member *o = m->members[author];
    struct checkpoint c;
    uint8_t hash[HASH_LEN];
    if (!o->has_log)
        return ERR_NOT_FOUND;
    sha256(note, hash);
    if (!o->checked_ok || memcmp(hash, o->checked_hash, HASH_LEN) != 0) {
        TRY(checkpoint_open(note, &o->log, &c, NULL));
        memcpy(o->checked_hash, hash, HASH_LEN);
        o->checked.size = c.size;
        memcpy(o->checked.root, c.root, HASH_LEN);
        o->checked_ok = true;
    }
    *ret = o->checked;
    return 0;
}

static void forget_note(struct note_seen *s)
{
    buf_done(&s->note);
    buf_init(&s->note, CHECKPOINT_MAX);
    s->head = (struct tree_head){.size = 0};
    s->again_ms = 0;
}

static void set_note(struct note_seen *s, const struct tree_head *head, struct bytes note)
{
    forget_note(s);
    buf_put(&s->note, note);
    s->head = *head;
}

void peers_saw(struct mesh *m, uint32_t author, const struct tree_head *head, struct bytes note)
{
    struct member *o = m->members[author];
    for (size_t i = 0; i < MESH_NOTES_SEEN; i++)
        if (o->seen[i].note.len > 0 && head_equal(&o->seen[i].head, head))
            return;
    set_note(&o->seen[o->seen_next++ % MESH_NOTES_SEEN], head, note);
}

struct bytes peers_note_of(const struct mesh *m, uint32_t author, const struct tree_head *head)
{
    const struct member *o = m->members[author];
    for (size_t i = 0; i < MESH_NOTES_SHOWN; i++)
        if (o->shown[i].note.len > 0 && head_equal(&o->shown[i].head, head))
            return buf_view(&o->shown[i].note);
    for (size_t i = 0; i < MESH_NOTES_SEEN; i++)
        if (o->seen[i].note.len > 0 && head_equal(&o->seen[i].head, head))
            return buf_view(&o->seen[i].note);
    return BYTES_NONE;
}

/* In a free place, or in that of the largest head if it is larger than this one: the smaller ones are soon judged. */
static void keep_shown(struct member *o, const struct tree_head *head, struct bytes note)
{
    struct note_seen *at = &o->shown[0];
    for (size_t i = 0; i < MESH_NOTES_SHOWN; i++) {
        struct note_seen *s = &o->shown[i];
        if (s->note.len > 0 && head_equal(&s->head, head))
            return;
        if (at->note.len > 0 && (s->note.len == 0 || s->head.size > at->head.size))
            at = s;
    }
    if (at->note.len == 0 || at->head.size > head->size)
        set_note(at, head, note);
}

void peers_searched(struct mesh *m, uint32_t author, const struct tree_head *head, bool again)
{
    struct member *o = m->members[author];
    for (size_t i = 0; i < MESH_NOTES_SHOWN; i++) {
        struct note_seen *s = &o->shown[i];
        if (s->note.len == 0 || !head_equal(&s->head, head))
            continue;
        if (again)
            s->again_ms = mesh_now(m) + SEARCH_AGAIN_MS;
        else
            forget_note(s);
    }
}

/* What the core has given up for others is mentioned again; what it does not doubt any more is over. */
static void check_shown(struct mesh *m, uint32_t author)
{
    struct member *o = m->members[author];
    uint64_t now = mesh_now(m);
    for (size_t i = 0; i < MESH_NOTES_SHOWN; i++) {
        struct note_seen *s = &o->shown[i];
        if (s->note.len == 0 || now < s->again_ms || gossip_doubts(m->gossip, author, &s->head))
            continue;
        gossip_shown(m->gossip, author, &s->head, now);
        if (!gossip_doubts(m->gossip, author, &s->head))
            forget_note(s);
    }
}

void mesh_shown(struct mesh *m, struct bytes author, struct bytes note)
{
    struct tree_head head;
    uint32_t number = gossip_number(m->gossip, author);
    if (m->stopping || m->phase == MESH_LOADING || number == GOSSIP_NONE || peers_note(m, number, note, &head) != 0)
        return;
    gossip_shown(m->gossip, number, &head, mesh_now(m));
    if (!gossip_doubts(m->gossip, number, &head))
        return;
    check_shown(m, number);
    keep_shown(m->members[number], &head, note);
}

/* ---- time */

void peers_tick(struct mesh *m)
{
    uint64_t now = mesh_now(m);
    struct err err = {.code = 0};
    if (m->roster_ms != 0 && now >= m->roster_ms)
        change_roster(m);
    if (m->connect_ms != 0 && now >= m->connect_ms) {
        (void)!peers_connect(m, &err);
        peers_connect_failed(m, &err);
    }
    for (uint32_t i = 1; i < m->member_count && m->carrier != NULL; i++) {
        const struct member *o = m->members[i];
        if (o->active && o->up && o->session_state == SESSION_NONE && now >= o->hello_at_ms)
            say_hello(m, i);
    }
    if (now - m->looked_ms < LOOK_MS)
        return;
    m->looked_ms = now;
    for (uint32_t i = 0; i < m->member_count; i++)
        check_shown(m, i);
}

/* ---- for the operator */

const char *mesh_state(const struct mesh *m)
{
    static const char *const words[] = {[MESH_LOADING] = "starting",
                                        [MESH_STARTING] = "starting",
                                        [MESH_RECOVERING] = "recovering",
                                        [MESH_OPEN] = "ready",
                                        [MESH_HALTED] = "halted"};
    return words[m->phase];
}

void mesh_words(const struct mesh *m, char ret[ERR_TEXT_MAX])
{
    struct buf b;
    unsigned needed = 0, have = gossip_ready_count(m->gossip, &needed);
    uint32_t mirrors[COSIGN_MIRRORS_MAX];
    ret[0] = '\0';
    if (m->phase == MESH_HALTED)
        (void)snprintf(ret, ERR_TEXT_MAX, "%s", m->halted.text);
    if (m->phase == MESH_STARTING && m->carrier == NULL) /* nobody can answer before it can call */
        (void)snprintf(ret, ERR_TEXT_MAX, "%s", m->connect_said);
    if (m->phase != MESH_STARTING || ret[0] != '\0')
        return;
    buf_init(&b, ERR_TEXT_MAX - 8);
    size_t count = gossip_mirrors(m->gossip, MESH_ME, mirrors);
    buf_printf(&b, "waiting for %u of %u mirrors", needed > have ? needed - have : 0, needed);
    size_t unnamed = b.len;
    for (size_t i = 0; i < count; i++) {
        struct gossip_peer p;
        gossip_peer(m->gossip, mirrors[i], &p);
        if (p.seen_ms == 0)
            buf_printf(&b, "%s %s", b.len == unnamed ? ":" : "", m->members[mirrors[i]]->name);
    }
    /* nng does not say why TLS failed; a clock that is wrong here looks like mirrors that are away */
    if (b.len > unnamed)
        buf_printf(&b, "; do they run, and do their clocks agree with this one?");
    (void)snprintf(ret, ERR_TEXT_MAX, "%.*s", (int)b.len, b.len > 0 ? (const char *)b.p : "");
    buf_done(&b);
}

struct audit_view { /* what an answer's views point to */
    struct msg_audit_peer at[GOSSIP_NODES_MAX];
};

static const char *peer_state(const struct member *o, const struct gossip_author *a, const struct gossip_peer *p)
{
    return a->frozen && !o->damaged           ? "frozen"
           : o->damaged                       ? "damaged"
           : !o->active                       ? "gone"
           : o->session_state == SESSION_OPEN ? "connected"
           : p->seen_ms != 0 || p->connected  ? "lost"
                                              : "unseen";
}

/* Monotonic times are turned into times of the clock. */
static uint64_t seen_at(const struct mesh *m, uint64_t seen_ms)
{
    uint64_t now = m->node->clock.now_ms(m->node->clock.arg), ago = mesh_now(m) - seen_ms;
    return seen_ms == 0 || ago > now ? 0 : now - ago;
}

void mesh_audit(const struct mesh *m, struct msg_audit *ret)
{
    static struct audit_view view;
    struct mirrors mirrors;
    uint8_t root[HASH_LEN];
    size_t count = 0;
    peers_mirrors(m, MESH_ME, &mirrors);
    *ret = (struct msg_audit){.confirmed_size = m->confirmed.size,
                              .mirrors = mirrors.count,
                              .quorum = mirrors_quorum(mirrors.count),
                              .state = bytes_str(mesh_state(m))};
    node_log_head(m->node->log, &ret->signed_size, root);
    ret->size = ret->signed_size;
    for (uint32_t i = 1; i < m->member_count && count < 1000; i++) {
        const struct member *o = m->members[i];
        struct gossip_author a;
        struct gossip_peer p;
        gossip_author(m->gossip, i, &a);
        gossip_peer(m->gossip, i, &p);
        if (!o->active && a.held.size == 0)
            continue;
        view.at[count++] = (struct msg_audit_peer){.node = bytes_str(o->name),
                                                   .state = bytes_str(peer_state(o, &a, &p)),
                                                   .size = a.claimed > a.held.size ? a.claimed : a.held.size,
                                                   .held = a.held.size,
                                                   .cosigned = a.cosigned.size,
                                                   .seen_ms = seen_at(m, p.seen_ms),
                                                   .text = bytes_str(o->words),
                                                   .acked = p.acked};
    }
    ret->peers.at = view.at;
    ret->peers.count = count;
    confirm_figures(m, ret);
}
