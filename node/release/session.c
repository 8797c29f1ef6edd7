/* session: decides which message may come next on an admitted connection, and passes it to its handler.
 *
 * Documents that wait to be verified have a bound (node/documents/intake.h), since they outlive their connection. A
 * peer that exceeds it is closed as busy. Anybody can be a guest, so guests offer documents only when they were asked
 * for some.
 *
 * A connection that logs in, or asks for something else that is not part of a visit, goes to the host's successor and
 * no longer counts here. */
#include "node/release/session.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/net/alpn.h"
#include "node/base/refusals.h"
#include "node/collateral/collateral_reply.h"
#include "node/documents/intake.h"
#include "node/release/peer.h"
#include "node/release/session_inside.h"
#include "node/sync/sync.h"
#include "proto/level.h"

#define IDLE_MS 60000u
#define BUSY_RETRY_MS 250u
#define GUEST_NOTES_MAX (SHELF_ROOTS_UNPAGED + 16u) /* in one offer: all that a node may have asked for */
#define GUEST_INTAKES_MAX 2u                        /* behind so many offers a guest's does not wait */
#define GUEST_REQUEST_LEN 32768u                    /* bytes of an offer that count as one request */
#define GUEST_NOTE_LEN_MIN 8192u                    /* that a shorter note counts as */

static void deny(struct session *s, int code)
{
    const struct message m = {.type = MESSAGE_DENY, .deny = {.code = err_wire(code)}};
    visit_stats_add_denial(&s->host->visits->stats, code);
    s->host->visits->unlogged_denials++;
    session_send(s, &m);
}

/* Between requests: what comes next must come within the idle time. */
static void become_idle(struct session *s)
{
    s->visit = NULL;
    s->peer.refused = 0;
    s->peer.has_offered = false;
    if (s->host->visits->node->draining) {
        s->closing = true;
        conn_close(s->conn);
        return;
    }

    conn_pause(s->conn, false);
    conn_deadline(s->conn, IDLE_MS, "idle");
}

/* ---- nonces */

static void send_nonce(struct session *s, bool acknowledges)
{
    const struct rng *rng = &s->host->visits->node->rng;
    uint8_t nonce[NONCE_LEN];
    const struct message m = {.type = MESSAGE_NONCE, .nonce = {BYTES_OF(nonce), acknowledges}};
    if (rng->fill(rng->arg, nonce, NONCE_LEN) != 0) {
        conn_abort(s->conn, ERR_INTERNAL, "cannot create a nonce");
        return;
    }

    nonces_add(&s->nonces, nonce, monotonic_ms(s));
    session_send(s, &m);
}

static bool on_visit_nonce(void *arg, struct bytes nonce)
{
    struct session *s = arg;
    return nonces_spend(&s->nonces, nonce, monotonic_ms(s));
}

/* ---- the visit's side */

static void on_visit_send(void *arg, const struct message *m)
{
    struct session *s = arg;
    if (m->type == MESSAGE_WORKING && s->nonces.issued_count == 0)
        return; /* only a client that takes nonces expects frames between a request and its answer */

    bool answers_report = m->type == MESSAGE_RELEASE && m->release.answer.len == 0; /* the new record follows */
    s->was_asked = m->type == MESSAGE_NEED_DOCUMENTS || answers_report;
    if (m->type == MESSAGE_CHALLENGE) {
        conn_pause(s->conn, false);
        conn_deadline(s->conn, NONCE_TTL_MS, "waiting for Attest");
    }
    session_send(s, m);
}

static int on_visit_exporter(void *arg, const uint8_t nonce[NONCE_LEN], uint8_t ret[32])
{
    struct session *s = arg;
    return tls_exporter(conn_tls(s->conn), nonce, ret);
}

static void on_visit_finished(void *arg)
{
    become_idle(arg);
}

static const struct visit_io visit_io = {on_visit_send, on_visit_exporter, on_visit_finished, on_visit_nonce};

/* ---- subscribers to approval events */

static void on_subscriber_send(void *arg, const struct message *m)
{
    session_send(arg, m);
}

static bool is_sending(void *arg)
{
    return conn_is_sending(((struct session *)arg)->conn);
}

static const struct subscriber_io subscriber_io = {on_subscriber_send, is_sending, on_visit_finished};

static void on_listen(struct session *s, struct message *m)
{
    struct approval_state *b = s->host->visits->approvals;
    int rc = ERR_STAGE;
    if (b != NULL && m->type == MESSAGE_AWAIT)
        rc = subscriber_await(b, &s->subscriber, &subscriber_io, s, s->peer.key_hash, &m->await);
    else if (b != NULL)
        rc = subscriber_watch(b, &s->subscriber, &subscriber_io, s, s->peer.key_hash, &m->watch);

    const struct message no = {.type = MESSAGE_DENY, .deny = {.code = err_wire(rc)}};
    message_free(m);
    conn_deadline(s->conn, rc == 0 ? 0 : BEGIN_MS, "idle");
    if (rc != 0)
        session_send(s, &no);
}

static void on_post(struct session *s, struct message *m)
{
    subscriber_post(&s->subscriber, m->post.note);
    message_free(m);
}

/* ---- messages */

/* A visit checks its peer itself, and logs the refusal. It may first ask for documents. */
static bool is_of_visit(const struct session *s, enum message_type type)
{
    return type == MESSAGE_BEGIN || type == MESSAGE_ATTEST || (type == MESSAGE_DOCUMENTS && s->was_asked);
}

static bool is_for_successor(const struct session *s, enum message_type type)
{
    const struct session_successor *next = &s->host->successor;
    const bool is_between_requests = s->visit == NULL && s->intake == NULL && !subscriber_is_active(&s->subscriber);
    return next->wants != NULL && is_between_requests && next->wants(next->arg, &s->peer, type);
}

/* Returns true for a workload whose self-signed certificate passed the handshake only because people log in with such
 * certificates. */
static bool is_unwanted_guest(const struct session *s, enum message_type type)
{
    if (!s->peer.is_guest || s->host->admits_guests || subscriber_is_active(&s->subscriber))
        return false;
    return (type == MESSAGE_BEGIN || type == MESSAGE_GET_DOCUMENTS) && admits_logins(s->host);
}

static bool is_allowed(const struct session *s, enum message_type type)
{
    if (!s->ready || (mutant("ORDER") && type != MESSAGE_POST))
        return s->ready;
    if (s->intake != NULL)
        return false;
    if (s->visit != NULL)
        return type == MESSAGE_ATTEST && visit_is_challenged(s->visit);
    if (subscriber_is_active(&s->subscriber))
        return type == MESSAGE_POST ? subscriber_may_post(&s->subscriber)
                                    : type == MESSAGE_GET_DOCUMENTS && subscriber_is_approver(&s->subscriber);

    if (type == MESSAGE_WATCH || is_for_successor(s, type) || is_unwanted_guest(s, type))
        return true;
    const bool is_unasked_offer = type == MESSAGE_DOCUMENTS && !s->was_asked;
    if (s->peer.is_guest && (!s->host->admits_guests || is_unasked_offer))
        return false;
    if (type == MESSAGE_COLLATERAL_LIST_GET || type == MESSAGE_COLLATERAL_GET)
        return peer_is_member(s->host->visits->node->shelf, &s->peer);
    return type == MESSAGE_BEGIN || type == MESSAGE_AWAIT || type == MESSAGE_DOCUMENTS || type == MESSAGE_GET_DOCUMENTS;
}

/* A guest without a place may only log in or introduce itself. */
static bool needs_place(const struct session *s, enum message_type type)
{
    return s->lacks_place && type != MESSAGE_LOGIN && type != MESSAGE_INTRODUCE;
}

/* The body of a message that will be refused whatever it says is neither stored nor decoded. */
bool session_on_header(void *arg, enum message_type type)
{
    struct session *s = arg;
    if (!is_allowed(s, type))
        return false;

    s->is_unwanted = is_unwanted_guest(s, type);
    if ((s->is_unwanted || needs_place(s, type)) && !mutant("STRANGER_UNREAD"))
        conn_skip_message(s->conn);
    return true;
}

static void on_begin(struct session *s, struct message *m)
{
    struct node *n = s->host->visits->node;
    struct message busy = {.type = MESSAGE_BUSY};
    uint64_t now_ms = monotonic_ms(s);
    if (m->begin.nonce.len > 0)
        send_nonce(s, true);

    bool within = limits_begin(limits_of(s), s->peer.address, now_ms, &busy.busy.retry_after_ms);
    within = within && !s->was_dropped;
    s->was_dropped = false;
    if (within && sync_holds_back_workloads(n->sync)) {
        within = false;
        busy.busy.retry_after_ms = BUSY_RETRY_MS;
    }

    const bool can_serve = n->log != NULL && !n->draining && !s->host->is_disk_hung;
    if (within && can_serve) {
        conn_pause(s->conn, true);
        conn_deadline(s->conn, 0, "");
        if (visit_start(s->host->visits, &s->peer, &visit_io, s, m, &s->visit) == 0)
            visit_judge(s->visit);
        else
            conn_abort(s->conn, ERR_NOMEM, "out of memory");
        return;
    }

    message_free(m);
    if (n->log == NULL || s->host->is_disk_hung) {
        deny(s, n->log == NULL ? ERR_STAGE : ERR_STORAGE); /* a configuration server has no stages */
        return;
    }

    n->counters.busy++;
    session_send(s, &busy);
}

static void on_attest(struct session *s, struct message *m)
{
    conn_pause(s->conn, true);
    conn_deadline(s->conn, 0, "");
    visit_attest(s->visit, m);
}

static void on_taken_in(void *arg, unsigned accepted, const struct err *err)
{
    struct session *s = arg;
    s->intake = NULL;
    s->peer.has_offered = true;
    s->peer.refused = err != NULL ? err->code : 0;

    if (err != NULL && may_log(s, err))
        log_warn("%s offered a document that is not accepted: %s", s->peer.address_text, err->text);
    if (accepted > 0)
        s->host->papers_changed(s->host->arg);

    conn_pause(s->conn, false);
    conn_deadline(s->conn, BEGIN_MS, "waiting for Begin");
}

static bool may_exchange(struct session *s)
{
    return limits_documents(limits_of(s), s->peer.address, monotonic_ms(s));
}

/* A large offer counts as several requests, so that the rate also limits the work that an address can cause. */
static bool is_offer_within_rate(struct session *s, const struct msg_documents *offer)
{
    size_t len = 0;
    for (size_t i = 0; i < offer->notes.count; i++)
        len += max_u64(offer->notes.at[i].text.len, GUEST_NOTE_LEN_MIN);

    for (; len > GUEST_REQUEST_LEN && !mutant("OFFER_RATE"); len -= GUEST_REQUEST_LEN)
        if (!may_exchange(s))
            return false;
    return true;
}

static bool accepts_guest_offer(struct session *s, const struct msg_documents *offer)
{
    if (offer->notes.count > GUEST_NOTES_MAX) {
        conn_abort(s->conn, ERR_TOO_LONG, "it sent more documents than the node asked for");
        return false;
    }
    s->was_dropped = intake_count(s->host->papers) >= GUEST_INTAKES_MAX || !is_offer_within_rate(s, offer);
    return !s->was_dropped;
}

static void on_documents(struct session *s, struct message *m)
{
    s->was_asked = false;
    if (s->peer.is_guest && !accepts_guest_offer(s, &m->documents)) {
        message_free(m);
        return;
    }

    conn_pause(s->conn, true);
    conn_deadline(s->conn, 0, "");
    const struct msg_documents *offer = &m->documents;
    int rc = (s->peer.is_guest ? intake_offer_of_guest : intake_offer)(
        s->host->papers, offer->notes.at, offer->notes.count, s->peer.address_text, on_taken_in, s, &s->intake);
    message_free(m);
    if (rc != 0)
        conn_abort(s->conn, rc, "the node is too busy to verify the documents");
}

static void close_with_error(struct session *s, int code)
{
    const struct message busy = {.type = MESSAGE_BUSY, .busy = {.retry_after_ms = BUSY_RETRY_MS}};
    const struct message no = {.type = MESSAGE_DENY, .deny = {.code = err_wire(code)}};
    s->host->visits->node->counters.busy += code == ERR_BUSY;
    session_close_with(s, code == ERR_BUSY ? &busy : &no);
}

static void on_get_documents(struct session *s, struct message *m)
{
    const struct node *n = s->host->visits->node;
    struct msg_note notes[PAPERS_REPLY_MAX];
    struct message reply = {.type = MESSAGE_DOCUMENTS};
    bool is_approver = subscriber_is_approver(&s->subscriber);
    if (sync_holds_back_workloads(n->sync) && !is_approver && !peer_is_member(n->shelf, &s->peer)) {
        message_free(m);
        close_with_error(s, ERR_BUSY);
        return;
    }

    reply.documents.notes.at = notes;
    enum papers_audience audience = peer_is_member(n->shelf, &s->peer) ? PAPERS_FOR_NETWORK : PAPERS_FOR_DEVICE;
    if (s->is_revoked || (s->peer.is_guest && !is_approver))
        audience = PAPERS_FOR_GUEST;

    papers_find(n->shelf, audience, m->get_documents.wants.at, m->get_documents.wants.count, notes,
                &reply.documents.notes.count);
    session_send(s, &reply);
    message_free(m);

    conn_deadline(s->conn, is_approver ? 0 : IDLE_MS, "idle");
}

static void on_get_collateral(struct session *s, struct message *m)
{
    struct collateral_reply answer;
    collateral_reply(s->host->visits->node->stock, m, &answer);
    session_send(s, &answer.message);
    message_free(m);
    conn_deadline(s->conn, IDLE_MS, "idle");
}

/* It has asked for documents too often. */
static void close_as_busy(struct session *s)
{
    struct message busy = {.type = MESSAGE_BUSY};
    busy.busy.retry_after_ms = limits_documents_retry_ms(limits_of(s), s->peer.address, monotonic_ms(s));
    s->host->visits->node->counters.busy++;
    session_close_with(s, &busy);
}

/* A failure closes the connection, so each attempt to log in costs the peer a handshake. */
static void hand_over(struct session *s, struct message *m)
{
    const struct session_successor *next = &s->host->successor;
    bool is_login = m->type == MESSAGE_LOGIN;
    int rc = next->take(next->arg, s->conn, &s->peer, m);
    if (rc == 0) {
        if (is_login)
            session_places_logged_in(s);
        session_free(s);
        return;
    }

    if (log_throttle_allows(&s->host->log_throttle, err_name(rc)))
        log_info("%s from %s is refused: %s", message_name(m->type), s->peer.address_text, err_name(rc));
    message_free(m);
    close_with_error(s, rc);
}

/* Only the request tells a person's command or a signer service from a workload. */
static bool is_too_old(const struct session *s, enum message_type type)
{
    const bool is_of_person = type == MESSAGE_LOGIN || type == MESSAGE_INTRODUCE || type == MESSAGE_WATCH;
    if (s->peer.level < LEVEL_OLDEST_WORKLOAD && !mutant("OLDER_WORKLOAD"))
        return true;
    if (s->peer.level >= LEVEL_OLDEST_PEER || mutant("OLDER_PEER"))
        return false;
    return is_of_person || peer_is_member(s->host->visits->node->shelf, &s->peer);
}

/* An upgrade would not help a revoked workload, so that one is refused and reported as revoked. */
static void refuse_as_too_old(struct session *s)
{
    if (s->is_device && session_refuse_if_revoked(s, NULL))
        return;

    struct err why = {.code = 0};
    const int rc = alpn_explain_older("it", s->peer.level, &why);
    if (log_throttle_allows(&s->host->log_throttle, why.text))
        log_warn("a request from %s is refused: %s", s->peer.address_text, why.text);

    visit_stats_add_denial(&s->host->visits->stats, rc);
    if (s->is_device && s->peer.level < LEVEL_OLDEST_WORKLOAD)
        refusals_note_older(s->host->visits->node, s->peer.key_hash, s->peer.uri, s->peer.level);
    close_with_error(s, rc);
}

void session_on_message(struct conn *c, void *arg, struct message *m)
{
    struct session *s = arg;
    static const struct {
        enum message_type type;
        bool (*within_limits)(struct session *s); /* NULL: the handler checks any limit itself */
        void (*handle)(struct session *s, struct message *m);
    } handlers[] = {
        {MESSAGE_BEGIN, NULL, on_begin},
        {MESSAGE_ATTEST, NULL, on_attest},
        {MESSAGE_DOCUMENTS, may_exchange, on_documents},
        {MESSAGE_GET_DOCUMENTS, may_exchange, on_get_documents},
        {MESSAGE_AWAIT, may_exchange, on_listen},
        {MESSAGE_WATCH, may_exchange, on_listen},
        {MESSAGE_POST, may_exchange, on_post},
        {MESSAGE_COLLATERAL_LIST_GET, may_exchange, on_get_collateral},
        {MESSAGE_COLLATERAL_GET, may_exchange, on_get_collateral},
    };

    size_t i = 0, count = COUNT_OF(handlers);
    s->asked_ms = monotonic_ms(s);
    if (is_too_old(s, m->type)) {
        message_free(m);
        refuse_as_too_old(s);
        return;
    }
    if (needs_place(s, m->type)) {
        message_free(m);
        s->host->visits->node->counters.refused++;
        close_with_error(s, ERR_BUSY);
        return;
    }
    if (is_for_successor(s, m->type)) {
        hand_over(s, m);
        return;
    }
    if (s->is_unwanted || is_unwanted_guest(s, m->type)) {
        message_free(m);
        close_with_error(s, s->peer.needs_inventory ? ERR_DEVICE : ERR_TLS);
        return;
    }

    while (i < count && handlers[i].type != m->type)
        i++;
    bool expected = i < count && is_allowed(s, m->type);
    if (expected && (handlers[i].within_limits == NULL || handlers[i].within_limits(s))) {
        if (is_of_visit(s, m->type) || !session_refuse_if_revoked(s, m))
            handlers[i].handle(s, m);
        else
            message_free(m);
        return;
    }

    bool is_question = m->type == MESSAGE_GET_DOCUMENTS && !subscriber_is_active(&s->subscriber);
    message_free(m);
    if (expected && is_question)
        close_as_busy(s);
    else if (expected)
        conn_abort(c, ERR_RATE, "too many document requests");
    else
        conn_abort(c, ERR_ORDER, "a message out of order");
}

/* ---- all sessions */

void session_renew_nonces(struct session_host *host)
{
    for (struct session *s = host->sessions; s != NULL; s = s->next)
        if (!s->closing && !subscriber_is_active(&s->subscriber) && nonces_need_renewal(&s->nonces, monotonic_ms(s)))
            send_nonce(s, false);
}

void session_set_disk_hung(struct session_host *host, bool is_hung)
{
    host->is_disk_hung = is_hung;
    if (!is_hung)
        return;

    for (struct session *s = host->sessions; s != NULL; s = s->next) {
        if (s->visit == NULL || visit_is_challenged(s->visit))
            continue;

        visit_detach(s->visit);
        deny(s, ERR_STORAGE);
        become_idle(s);
    }
}
