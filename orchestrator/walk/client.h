/* client: one conversation with one node, from Begin to Release: one state machine.
 *
 *   DIALING --ready, with a nonce--> PREPARING --evidence--> SENT --Release, Pending--> over
 *      |                                                      | Challenge
 *      +--ready, older node--> BEGUN --Challenge--> QUOTING <-+
 *                                                      +--evidence--> ATTESTED --Release, Pending--> over
 *
 * In SENT the Begin has brought its Attest along, with a quote that other members may share (shared_quotes.h). Deny and
 * Busy end the conversation. NeedDocuments is answered with the documents and the same Begin. If the connection is lost
 * after the evidence was sent, the client dials once more.
 *
 * It checks who the node is, that a Challenge asks for exactly the factors of the policy, and that the node knows no
 * newer documents than we do; harvest.h checks what the Release holds. Evidence is made on the quoter's thread. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_H
#define ENFILADE_ORCHESTRATOR_CLIENT_H

#include "common/dial/dial.h"
#include "orchestrator/walk/shared_quotes.h"

#define CLIENT_DOCUMENT_ROUNDS 3 /* NeedDocuments that are answered */
#define CLIENT_DIALS_MAX 2       /* new connections for one visit: the second asks for an answer that was lost */
#define CLIENT_EVIDENCE_MS 10000 /* the longest that making evidence may take */

struct client;
struct approval_wait;

/* Borrowed until client_free, but for node (copied as far as it is needed). */
struct client_order {
    uv_loop_t *loop;
    struct quoter *quoter;        /* how this workload makes evidence; NULL: it cannot */
    struct shared_quotes *quotes; /* of the walk; NULL: the client waits for a Challenge */
    struct tls_context *tls;      /* a reference is taken */
    const struct roster_node *node;
    const char *source;
    const char *vouchers;                /* the device's file, read for each visit that needs it; NULL: none */
    const char *pcr_signature;           /* likewise; NULL: systemd's */
    struct dial_pool *pool;              /* connections kept warm between visits; NULL: none */
    const struct message *begin;         /* MESSAGE_BEGIN, complete */
    const struct factor *factors;        /* of the policy's stage */
    const struct measurement_pin *pin;   /* of the envelope's stage; NULL: none */
    struct approval_wait *approval_wait; /* of that stage (approval_wait.h); NULL: it asks nobody */
    bool needs_hybrid_tls;               /* send nothing on a connection with a classical key exchange */
    const uint8_t *sid, *prevhash;       /* [32] each */
};

/* From the loop, never from inside client_start. After on_release, on_failed, on_busy, on_pending and on_behind the
 * client is over: free it. */
struct client_events {
    void (*on_alive)(void *arg, uint64_t quiet_until_ms); /* monotonic: uv_now of the loop */
    void (*on_attested)(void *arg);                       /* the node has our evidence: we only wait now. May be NULL */
    /* The node has our Begin: its acknowledgement or first answer came rtt_ms after we sent it. May be NULL. */
    void (*on_accepted)(void *arg, uint64_t rtt_ms);
    void (*on_working)(void *arg); /* the node reports that its answer needs more time. May be NULL */
    void (*on_release)(void *arg, const struct msg_release *release);
    void (*on_busy)(void *arg, uint64_t retry_after_ms);
    void (*on_pending)(void *arg);                  /* nothing but approvals is missing; only with order.people */
    void (*on_behind)(void *arg, const char *what); /* the node has a newer document than we: fetch, then start again */
    /* The node wants the inventory. False: `find` has it, or nobody. True: the client has been freed. */
    bool (*on_inventory)(void *arg);
    void (*on_failed)(void *arg, const struct err *why, bool denied, struct bytes denial_id);
    /* The notes that a node wants, borrowed, at most max; and whether v is newer than what we hold. */
    size_t (*find)(void *arg, const struct msg_document_want *want, struct msg_note *ret, size_t max);
    bool (*is_newer)(void *arg, const struct msg_document_version *v);
};

MUST_CHECK int client_start(const struct client_order *order, const struct client_events *events, void *arg,
                            struct client **ret, struct err *err);
void client_free(struct client *c);                     /* ends the conversation; NULL is fine */
const char *client_awaits(const struct client *c);      /* what it waits for now, in words */
uint64_t client_round_trip_ms(const struct client *c);  /* also during the handshake; 0: TCP is not connected */
bool client_was_turned_away(const struct client *c);    /* that is why it failed (dial.h) */
uint64_t client_retry_after_ms(const struct client *c); /* what its Deny named; 0: nothing */
uint64_t client_denied_secret(const struct client *c);  /* its Deny.secret */

#endif
