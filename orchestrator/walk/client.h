/* client: runs one visit to one node, from Begin to Release, as a state machine.
 *
 *   DIALING --ready, with a nonce--> PREPARING --evidence--> SENT --Release, Pending--> over
 *      |                                                      | Challenge
 *      +--ready, no nonce----> BEGUN --Challenge--> QUOTING <-+
 *                                                      +--evidence--> ATTESTED --Release, Pending--> over
 *
 * In SENT, the Attest was sent together with the Begin. Other members may share its quote (shared_quotes.h). Deny and
 * Busy end the conversation. NeedDocuments is answered with the documents and the same Begin. If the connection is lost
 * after the evidence was sent, or during a long wait for it, the client dials once more.
 *
 * The client verifies the node's identity. It checks that a Challenge asks for exactly the policy's factors, and that
 * the node knows no newer documents than the workload. harvest.h checks the content of the Release. Evidence is made on
 * the quoter's thread. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_H
#define ENFILADE_ORCHESTRATOR_CLIENT_H

#include "common/dial/dial.h"
#include "orchestrator/walk/shared_quotes.h"

#define CLIENT_DOCUMENT_ROUNDS 3 /* the most NeedDocuments messages that are answered */
#define CLIENT_DIALS_MAX 2       /* new connections for one visit: the second asks for an answer that was lost */
/* The longest that making evidence may take. The rest of the nonce's life is for sending it. */
#define CLIENT_EVIDENCE_MS (NONCE_TTL_MS - 2000)

struct client;
struct approval_wait;

/* Everything is borrowed until client_free, except `node`, whose needed fields are copied. */
struct client_order {
    uv_loop_t *loop;
    struct quoter *quoter;        /* how this workload makes evidence; NULL: it cannot */
    struct shared_quotes *quotes; /* of the walk; NULL: the client waits for a Challenge */
    struct tls_context *tls;      /* a reference is taken */
    const struct roster_node *node;
    const char *source;
    const char *vouchers;      /* the device's file, read for each visit that needs it; NULL: none */
    const char *pcr_signature; /* likewise; NULL: systemd's */
    struct dial_pool *pool;    /* connections kept warm between visits; NULL: none */

    const struct message *begin;         /* MESSAGE_BEGIN, complete */
    const struct factor *factors;        /* of the policy's stage */
    const struct measurement_pin *pin;   /* of the envelope's stage; NULL: none */
    struct approval_wait *approval_wait; /* of that stage (approval_wait.h); NULL: it needs no approvals */
    bool needs_hybrid_tls;               /* send nothing on a connection with a classical key exchange */
    const uint8_t *sid, *prevhash;       /* [32] each */
};

/* The callbacks run on the loop, and never inside client_start. After on_release, on_failed, on_no_evidence, on_busy,
 * on_pending or on_behind, the visit is over and the owner must free the client. */
struct client_events {
    void (*on_alive)(void *arg, uint64_t quiet_until_ms); /* monotonic: uv_now of the loop */
    void (*on_attested)(void *arg); /* the node has the evidence, and its answer is awaited; may be NULL */
    /* The node has our Begin: its acknowledgement or first answer came rtt_ms after we sent it. May be NULL. */
    void (*on_accepted)(void *arg, uint64_t rtt_ms);
    void (*on_working)(void *arg); /* the node reports that its answer needs more time. May be NULL */
    void (*on_release)(void *arg, const struct msg_release *release);
    void (*on_busy)(void *arg, uint64_t retry_after_ms);
    void (*on_pending)(void *arg);                  /* only approvals are missing; needs order.approval_wait */
    void (*on_behind)(void *arg, const char *what); /* the node has a newer document: fetch it, and start again */
    /* The node asks for the inventory. Return true if the callback has freed the client. Return false to continue,
     * either because `find` has the inventory or because nobody can supply it. */
    bool (*on_inventory)(void *arg);
    void (*on_failed)(void *arg, const struct err *why, bool denied, struct bytes denial_id);
    /* The workload's own attester has failed or is too slow, which says nothing about the node. */
    void (*on_no_evidence)(void *arg, const struct err *why);

    /* Writes at most `max` borrowed notes that match a node's want, and returns their number. */
    size_t (*find)(void *arg, const struct msg_document_want *want, struct msg_note *ret, size_t max);
    /* Returns whether this version is newer than the workload's. */
    bool (*is_newer)(void *arg, const struct msg_document_version *v);
};

MUST_CHECK int client_start(const struct client_order *order, const struct client_events *events, void *arg,
                            struct client **ret, struct err *err);
void client_free(struct client *c);                     /* ends the conversation; NULL is fine */
const char *client_awaits(const struct client *c);      /* describes what it is waiting for, for messages */
bool client_awaits_evidence(const struct client *c);    /* from the workload's own attester */
uint64_t client_round_trip_ms(const struct client *c);  /* also during the handshake; 0: TCP is not connected */
uint64_t client_lookup_ms(const struct client *c);      /* how long it has waited for the name servers */
bool client_was_connected(const struct client *c);      /* its last dial has completed the handshake */
bool client_was_turned_away(const struct client *c);    /* see dial_was_turned_away */
uint64_t client_retry_after_ms(const struct client *c); /* the delay that the node's Deny named, or 0 */
uint64_t client_denied_secret(const struct client *c);  /* the field `secret` of the node's Deny */

#endif
