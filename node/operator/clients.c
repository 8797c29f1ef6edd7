/* clients: keeps each kind of caller in its own pool, and each key or address in its own account.
 *
 *   IDLE ── a request ── WAITING ────────────────────────────── WORKING ── the answer ── IDLE
 *                        while its account has enough at work
 *
 * A newcomer to a full account or pool replaces the connection in it that has been idle longest. No pool shares places,
 * rates or memory with another, or with the sessions of workloads. */
#include "node/operator/clients.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "node/operator/access.h"
#include "node/release/peer.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define IDLE_MS 60000u
#define BUSY_RETRY_MS 250u
#define TOO_EARLY_MAX 16u                      /* requests in a row that do not wait as long as Busy said */
#define WORKING_MAX 4u                         /* requests of one account */
#define HELD_MAX ((size_t)16u * 1024u * 1024u) /* bytes of messages in and out, for an account or an untrusted pool */
#define KEY_CONNECTIONS_MAX 32u
#define PEOPLE_CONNECTIONS_MAX 256u
#define ADDRESS_CONNECTIONS_MAX 512u /* one for each workload that waits there, or each poll would cost a handshake */
#define STRANGER_CONNECTIONS_MAX (4 * ADDRESS_CONNECTIONS_MAX)
#define KEY_REQUESTS_PER_MINUTE 6000u
#define STRANGER_REQUESTS_PER_MINUTE 1200u
#define SIGNERS_MAX 16u
#define ACCOUNT_ID_LEN 16u /* an address, or the first bytes of a hash */

static const struct pool_limits {
    unsigned rights; /* a caller belongs to the first pool of which it has a right */
    unsigned connections, per_account, requests_per_minute;
    bool is_by_address; /* because new keys cost such a caller nothing */
    bool shares_memory; /* among all its accounts */
} pool_limits[] = {
    {LOGIN_ROLE, PEOPLE_CONNECTIONS_MAX, KEY_CONNECTIONS_MAX, KEY_REQUESTS_PER_MINUTE, false, false},
    {LOGIN_READ, PEOPLE_CONNECTIONS_MAX, KEY_CONNECTIONS_MAX, KEY_REQUESTS_PER_MINUTE, false, false},
    {CALLER_MEMBER, 2048, 8, 60000, false, false},
    {LOGIN_INVITED, 64, 8, STRANGER_REQUESTS_PER_MINUTE, false, true},
    {CALLER_GUEST, 64, 8, 6000, true, false},
    {CALLER_WORKLOAD, 256, 8, 12000, false, false},
    {CALLER_INTRODUCED, STRANGER_CONNECTIONS_MAX, ADDRESS_CONNECTIONS_MAX, STRANGER_REQUESTS_PER_MINUTE, true, true},
};
#define POOL_COUNT COUNT_OF(pool_limits)

struct pool {
    struct limits *limits;
    size_t held;
};

struct account {
    struct pool *pool;
    uint8_t id[ACCOUNT_ID_LEN];
    size_t held;
    unsigned client_count, working_count;
};

enum state { IDLE, WAITING, WORKING };

struct client {
    struct clients *all;
    struct conn *conn; /* NULL: it has closed while its request is WORKING */
    struct access access;
    struct account *account; /* NULL on the control socket */
    bool has_place;          /* it counts in its pool's limits */
    enum state state;
    struct message *request;
    bool has_skipped; /* the request's body, because the caller lacked the right to send it */
    struct caller caller;
    uint64_t since_ms; /* when its last request arrived */
    uint64_t busy_until_ms;
    unsigned too_early_count;
    bool is_signer;
    char signer_fault[256]; /* why that cannot renew the status, or "" */
    struct client *next, *previous;
};

struct clients {
    struct request_context context;
    struct pool pools[POOL_COUNT];
    struct client *first;
    void (*stopped)(void *arg); /* set while stopping */
    void *arg;
};

static uint64_t monotonic_ms(const struct clients *all)
{
    return clock_monotonic_ms(&all->context.node->clock);
}

static unsigned rights_of(const struct clients *all, const struct access *a)
{
    return access_rights(all->context.node, a, all->context.host->admits_guests);
}

/* ---- places and accounts */

static void leave_place(struct client *c)
{
    if (c->has_place)
        limits_disconnect(c->account->pool->limits, c->account->id);
    c->has_place = false;
}

static void leave_account(struct client *c)
{
    leave_place(c);
    if (c->account != NULL && --c->account->client_count == 0)
        free(c->account);
    c->account = NULL;
}

static void account_id(const struct access *a, const struct pool_limits *pool, uint8_t ret[ACCOUNT_ID_LEN])
{
    const uint8_t *certified = pool->rights == CALLER_MEMBER ? a->peer.issuer_hash : a->peer.key_hash;
    uint8_t hash[HASH_LEN];
    sha256(BYTES(a->proof == ACCESS_CERTIFICATE ? certified : a->id, HASH_LEN), hash);
    limits_source(pool->is_by_address ? a->peer.address : hash, ret);
}

static struct account *find_account(const struct clients *all, const struct pool *pool, const uint8_t *id)
{
    for (const struct client *c = all->first; c != NULL; c = c->next)
        if (c->account != NULL && c->account->pool == pool && memcmp(c->account->id, id, ACCOUNT_ID_LEN) == 0)
            return c->account;
    return NULL;
}

/* Searches the account, or the whole pool if account is NULL. */
static void close_longest_idle(const struct clients *all, const struct pool *pool, const struct account *account)
{
    struct client *found = NULL;
    for (struct client *c = all->first; c != NULL; c = c->next) {
        const bool is_idle_in_pool = c->has_place && c->state == IDLE && c->account->pool == pool;
        if (!is_idle_in_pool || (account != NULL && c->account != account))
            continue;
        if (found == NULL || c->since_ms <= found->since_ms)
            found = c;
    }
    if (found == NULL)
        return;

    leave_place(found);
    conn_abort(found->conn, ERR_BUSY, "too many connections: closed to admit a newer one");
}

/* Moves the client to the pool and account that its rights and key select. After an error, it is where it was. */
static int take_place(struct client *c, const struct access *a, unsigned rights)
{
    struct clients *all = c->all;
    uint64_t now_ms = monotonic_ms(all);
    uint8_t id[ACCOUNT_ID_LEN];
    size_t i = 0;
    while (i + 1 < POOL_COUNT && (pool_limits[i].rights & rights) == 0)
        i++;
    struct pool *pool = &all->pools[i];

    account_id(a, &pool_limits[i], id);
    struct account *account = find_account(all, pool, id);
    if (account != NULL && account == c->account)
        return 0;

    if (limits_lack_own_room(pool->limits, id, now_ms))
        close_longest_idle(all, pool, account);
    if (limits_lack_room(pool->limits, id, now_ms))
        close_longest_idle(all, pool, NULL);
    if (!limits_connect(pool->limits, id, now_ms))
        return ERR_BUSY;

    if (account == NULL)
        account = calloc(1, sizeof(*account));
    if (account == NULL) {
        limits_disconnect(pool->limits, id);
        return ERR_NOMEM;
    }

    account->pool = pool;
    account->client_count++;
    memcpy(account->id, id, ACCOUNT_ID_LEN);
    conn_share(c->conn, pool_limits[i].shares_memory ? &pool->held : &account->held, HELD_MAX);
    leave_account(c);
    c->account = account;
    c->has_place = true;
    return 0;
}

/* ---- the list */

static void link_client(struct client *c)
{
    c->next = c->all->first;
    if (c->next != NULL)
        c->next->previous = c;
    c->all->first = c;
}

static void finish_stop(struct clients *all)
{
    void (*stopped)(void *arg) = all->stopped;
    void *arg = all->arg;
    if (stopped == NULL || all->first != NULL)
        return;

    for (size_t i = 0; i < POOL_COUNT; i++)
        limits_free(all->pools[i].limits);
    free(all);
    stopped(arg);
}

static void client_free(struct client *c)
{
    struct clients *all = c->all;
    if (c->previous != NULL)
        c->previous->next = c->next;
    else
        all->first = c->next;
    if (c->next != NULL)
        c->next->previous = c->previous;

    leave_account(c);
    message_free(c->request);
    free(c);
    finish_stop(all);
}

/* ---- signer services */

static void notice_signer(struct client *c, const struct message *m)
{
    if ((c->caller.rights & LOGIN_STATUS) == 0)
        return;

    const struct bytes state = m->type == MESSAGE_VIEW_GET ? m->view_get.signer_state : BYTES_NONE;
    if (state.len > 0 || m->type == MESSAGE_LEASE)
        c->is_signer = true;
    if (state.len > 0)
        (void)snprintf(c->signer_fault, sizeof(c->signer_fault), "%.*s", bytes_is(state, "ok") ? 0 : (int)state.len,
                       (const char *)state.p);
}

static size_t list_signers(const struct clients *all, struct msg_signer ret[SIGNERS_MAX])
{
    const struct role_keys *role = &shelf_root(all->context.node->shelf)->root.role[ROLE_STATUS];
    size_t count = 0;
    for (const struct client *c = all->first; c != NULL; c = c->next) {
        if (c->conn == NULL || !c->is_signer)
            continue;
        for (size_t i = 0; i < role->count && count < SIGNERS_MAX; i++)
            if (memcmp(role->keys[i].public, c->caller.key, ED25519_PUBLIC_LEN) == 0)
                ret[count++] = (struct msg_signer){bytes_str(role->keys[i].name), tls_level(conn_tls(c->conn)),
                                                   bytes_str(c->signer_fault)};
    }
    return count;
}

static bool is_listed(const struct msg_signer *signers, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (bytes_is(signers[i].name, name))
            return true;
    return false;
}

size_t clients_count_absent_signers(const struct clients *all)
{
    const struct shelf *shelf = all->context.node->shelf;
    if (shelf_root(shelf) == NULL || shelf_roster(shelf) == NULL)
        return 0;

    struct msg_signer signers[SIGNERS_MAX];
    const size_t count = list_signers(all, signers);
    const struct role_keys *role = &shelf_root(shelf)->root.role[ROLE_STATUS];
    size_t absent_count = 0;
    for (size_t i = 0; i < role->count; i++) {
        const char *name = role->keys[i].name, *slash = strrchr(name, '/');
        const bool is_of_host = slash != NULL && roster_find(shelf_roster(shelf), bytes_str(slash + 1)) != NULL;
        absent_count += is_of_host && !is_listed(signers, count, name);
    }
    return absent_count;
}

/* ---- requests */

static void send_answer(struct client *c, const struct message *m)
{
    struct err err = {.code = 0};
    int rc = conn_send(c->conn, m, &err);
    message_free(c->request); /* m may point into it */
    c->request = NULL;
    c->state = IDLE;

    if (rc != 0) {
        conn_abort(c->conn, rc, err.code != 0 ? err.text : "the answer could not be sent");
        return;
    }

    conn_pause(c->conn, false);
    conn_deadline(c->conn, IDLE_MS, "idle");
}

static void send_view(struct client *c, struct message m)
{
    struct msg_signer signers[SIGNERS_MAX];
    m.view.signers.at = signers;
    m.view.signers.count = !c->is_signer ? list_signers(c->all, signers) : 0;
    send_answer(c, &m);
}

/* Commands on the control socket do not expect Busy. */
static void send_error(struct client *c, int code)
{
    if (code == ERR_BUSY && c->account != NULL)
        send_answer(c, &(struct message){.type = MESSAGE_BUSY, .busy = {.retry_after_ms = BUSY_RETRY_MS}});
    else
        send_answer(c, &(struct message){.type = MESSAGE_DENY, .deny = {.code = err_wire(code)}});
}

static struct client *longest_waiting(const struct clients *all, const struct account *account)
{
    if (account == NULL)
        return NULL;

    struct client *found = NULL;
    for (struct client *c = all->first; c != NULL; c = c->next)
        if (c->account == account && c->state == WAITING && (found == NULL || c->since_ms <= found->since_ms))
            found = c;
    return found;
}

static void work(struct client *c);

static void on_answer(void *arg, const struct message *answer, const struct err *err)
{
    struct client *c = arg, *next = longest_waiting(c->all, c->account);
    if (c->account != NULL)
        c->account->working_count--;

    if (c->conn == NULL)
        client_free(c);
    else if (err != NULL)
        send_error(c, err->code);
    else if (answer->type == MESSAGE_VIEW)
        send_view(c, *answer);
    else
        send_answer(c, answer);

    if (next != NULL)
        work(next);
}

static int identify(struct client *c)
{
    const struct access *a = &c->access;
    if (c->account == NULL) {
        c->caller = (struct caller){.rights = LOGIN_READ | LOGIN_AUDIT | CALLER_LOCAL, .address_text = "this host"};
        return 0;
    }

    if (access_has_expired(c->all->context.node, a))
        return ERR_EXPIRED;

    const struct request_context *x = &c->all->context;
    const unsigned rights = access_rights_for(x->node, a, x->host->admits_guests, c->request->type);
    c->caller = (struct caller){.rights = rights, .has_key = a->proof == ACCESS_KEY};
    if (c->caller.has_key)
        memcpy(c->caller.key, a->id, sizeof(c->caller.key));
    if ((c->caller.rights & CALLER_MEMBER) != 0)
        memcpy(c->caller.member, peer_member(c->all->context.node->shelf, &a->peer)->name, sizeof(c->caller.member));
    memcpy(c->caller.address, a->peer.address, sizeof(c->caller.address));
    memcpy(c->caller.address_text, a->peer.address_text, sizeof(c->caller.address_text));
    return c->all->context.node->draining ? ERR_UNAVAILABLE : 0;
}

static void work(struct client *c)
{
    struct err err = {.code = identify(c)};
    notice_signer(c, c->request);
    c->state = WORKING;
    if (c->account != NULL)
        c->account->working_count++;

    if (err.code == 0 && c->has_skipped)
        err.code = ERR_REFUSED;
    if (err.code == 0)
        err.code = requests_start(&c->all->context, &c->caller, c->request, on_answer, c);
    if (err.code != 0)
        on_answer(c, NULL, &err);
}

/* Answering Busy also costs time on the loop, so a peer that ignores it loses its connection. */
static void refuse_for_rate(struct client *c, uint64_t retry_after_ms)
{
    c->too_early_count = c->since_ms < c->busy_until_ms ? c->too_early_count + 1 : 0;
    c->busy_until_ms = c->since_ms + retry_after_ms;
    send_answer(c, &(struct message){.type = MESSAGE_BUSY, .busy = {.retry_after_ms = retry_after_ms}});
    if (c->too_early_count >= TOO_EARLY_MAX)
        conn_close(c->conn);
}

static void begin_request(struct client *c, struct message *m)
{
    struct account *account = c->account;
    uint64_t retry_after_ms = 0;
    conn_pause(c->conn, true);
    conn_deadline(c->conn, 0, "");
    c->request = m;
    c->state = WAITING;
    c->since_ms = monotonic_ms(c->all);

    if (account != NULL && !limits_begin(account->pool->limits, account->id, c->since_ms, &retry_after_ms))
        refuse_for_rate(c, retry_after_ms);
    else if (account == NULL || account->working_count < WORKING_MAX)
        work(c);
}

/* ---- connections */

static bool is_proof(enum message_type type)
{
    return type == MESSAGE_LOGIN || type == MESSAGE_INTRODUCE;
}

/* Verifies m if it is a proof, and gives the client a place. */
static int admit(struct client *c, const struct message *m)
{
    struct access a = c->access;
    if (is_proof(m->type))
        TRY(access_prove(c->all->context.node, m, &a));
    TRY(take_place(c, &a, rights_of(c->all, &a)));
    c->access = a;
    return 0;
}

static void on_message(struct conn *conn, void *arg, struct message *m)
{
    struct client *c = arg;
    int rc = 0;
    if (c->account != NULL && is_proof(m->type))
        rc = admit(c, m);
    if (rc == 0) {
        begin_request(c, m);
        return;
    }

    c->request = m;
    send_error(c, rc);
    conn_close(conn);
}

/* The rights for a request that may be large are checked before it is read, and again when its turn comes. */
static bool is_allowed(void *arg, enum message_type type)
{
    struct client *c = arg;
    const struct request_context *x = &c->all->context;
    const unsigned needed = requests_rights(type);

    const bool may_be_large = c->account != NULL && message_max(type) > CONN_OWN_BYTES && !mutant("RIGHTS_FIRST");
    c->has_skipped =
        may_be_large && (access_rights_for(x->node, &c->access, x->host->admits_guests, type) & needed) == 0;
    if (c->has_skipped)
        conn_skip_message(c->conn);
    return needed != 0;
}

static void on_local_ready(struct conn *conn, void *)
{
    unsigned uid = 0;
    if (conn_peer_uid(conn, &uid) != 0 || (uid != 0 && uid != getuid()))
        conn_abort(conn, ERR_IDENTITY, "only root and the node's own user may use the control socket");
    else
        conn_deadline(conn, IDLE_MS, "idle");
}

static void on_close(struct conn *, void *arg, const struct err *why)
{
    struct client *c = arg;
    if (why->code != 0 && why->code != ERR_CLOSED)
        log_debug("control connection closed: %s", why->text);
    c->conn = NULL;
    if (c->state != WORKING) /* otherwise it keeps its place, so that closing does not evade the limits */
        client_free(c);
}

static const struct conn_events events = {on_local_ready, on_message, on_close, is_allowed};

int clients_accept_local(struct clients *all, uv_stream_t *listener)
{
    struct client *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return ERR_NOMEM;

    int rc = conn_accept(all->context.host->loop, listener, NULL, IDLE_MS, &events, c, &c->conn);
    if (rc != 0) {
        free(c);
        return rc;
    }

    c->all = all;
    link_client(c);
    return 0;
}

/* A session serves the requests of a visit itself. */
static bool wants_session(void *arg, const struct visit_peer *peer, enum message_type type)
{
    if (type < MESSAGE_INTRODUCE)
        return false;
    return is_proof(type) || (requests_rights(type) & rights_of(arg, &(struct access){.peer = *peer})) != 0;
}

static int take_session(void *arg, struct conn *conn, const struct visit_peer *peer, struct message *m)
{
    struct client *c = malloc(sizeof(*c));
    if (c == NULL)
        return ERR_NOMEM;
    *c = (struct client){.all = arg, .conn = conn, .access.peer = *peer};
    int rc = admit(c, m);
    if (rc != 0) {
        free(c);
        return rc;
    }

    link_client(c);
    conn_hand_over(conn, &events, c);
    begin_request(c, m);
    return 0;
}

/* ---- start and stop */

int clients_start(const struct request_context *context, struct clients **ret)
{
    struct clients *all = calloc(1, sizeof(*all));
    if (all == NULL)
        return ERR_NOMEM;

    bool has_memory = true;
    for (size_t i = 0; has_memory && i < POOL_COUNT; i++) {
        const struct pool_limits *l = &pool_limits[i];
        all->pools[i].limits = limits_new(l->connections, l->per_account, l->requests_per_minute);
        has_memory = all->pools[i].limits != NULL;
    }
    if (!has_memory) {
        for (size_t i = 0; i < POOL_COUNT; i++)
            limits_free(all->pools[i].limits);
        free(all);
        return ERR_NOMEM;
    }

    all->context = *context;
    context->host->successor = (struct session_successor){wants_session, take_session, all};
    *ret = all;
    return 0;
}

void clients_stop(struct clients *all, void (*stopped)(void *arg), void *arg)
{
    all->stopped = stopped;
    all->arg = arg;
    all->context.host->successor = (struct session_successor){.arg = NULL};

    for (struct client *c = all->first; c != NULL; c = c->next)
        if (c->conn != NULL)
            conn_close(c->conn);
    finish_stop(all);
}
