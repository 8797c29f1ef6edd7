/* visit: one workload's visit to this node: Begin, Challenge, Attest, and Release or Deny, as one state machine.
 *
 *   Begin ── PARSING ── JUDGING ── CHALLENGED ── APPRAISING ── LOOKING ──┬── ASKING ── WRITING ──┐
 *            chain      chain,     Attest        bind,         a grant?  │   token     entry,    │
 *              │        links                    evidence,     quotas    │             grant,    │
 *              │          │                      factors                 │             quota     │
 *              └──────────┴── NeedDocuments                              └── REISSUING ──────────┤
 *                                                                            entry               │
 *   Release ──┬── at once: a new grant ──────────────────────────────────────────────────────────┤
 *             ├── CONFIRMING: the mirrors' quorum, where the policy asks for it ─────────────────┤
 *             └── FETCHING: today's receipt for the old grant ───────────────────────────────────┘
 *
 *   a refusal in any state ── REFUSING ── Deny        no time or room, and nothing granted yet ── Busy
 *                             entry and record
 *
 *   JUDGING ── APPRAISING: the Begin has brought its Attest, for a valid nonce and the node's current documents.
 *   JUDGING ── REPORTING ── Release without an answer: the Begin reports a walk that has verified a rebuilt share.
 *   ASKING ── HANDING_OVER ── ASKING: tokend's TPM check has refused, and gets the node's documents before one more
 * try. LOOKING ── Pending: nothing but approvals is missing. The request is filed (node/approvals), and the visit is
 * over. Where the policy asks for mirrors, AWAITING_OLD_ENTRY comes before REISSUING: it waits for the grant's own
 * quorum. JUDGING, APPRAISING and ASKING first queue for a thread or the token. An overloaded node answers Busy before
 * JUDGING (fair_queue.h).
 *
 * The words below a state say what it waits for. When that is complete, visit_step (visit.c) chooses the next state. No
 * answer is released before its log entry is durable. If the mirrors confirm too late, the visit is refused, but the
 * grant stays and the workload may come back for it.
 *
 * Worker jobs read immutable documents to which the visit holds references. The connection may close at any time. The
 * caller then calls visit_detach, and the work in progress finishes by itself. A grant that was written stays.
 *
 * Each call of visit_judge or visit_attest leads to exactly one answer. After a Challenge the visit waits for
 * visit_attest, and after any other answer it calls io->finished. */
#ifndef ENFILADE_NODE_VISIT_H
#define ENFILADE_NODE_VISIT_H

#include "common/factors/spiffe.h"
#include "node/release/visits.h"

struct visit_peer {                                  /* what TLS and TCP say about the other end */
    uint8_t leaf_hash[HASH_LEN], key_hash[HASH_LEN]; /* the device's certificate and its key */
    uint8_t issuer_hash[HASH_LEN];                   /* SHA-256 of the certificate it chains to */
    uint8_t own_key_hash[HASH_LEN];                  /* SPKI of the leaf we showed on this connection */
    char uri[SPIFFE_ID_MAX + 1];                     /* in its certificate, or "" */
    uint64_t not_after_ms;

    bool is_guest;        /* its certificate is self-signed, and the inventory does not admit its key */
    bool is_only_listed;  /* only the inventory admits its key; issuer_hash is zero */
    bool needs_inventory; /* its certificate counts only while the inventory lists its key */
    bool is_hybrid;       /* the connection's key exchange included ML-KEM */
    unsigned level;       /* of the connection */

    uint8_t address[16];
    char address_text[64];

    bool has_offered; /* it has sent documents just before */
    int refused;      /* the error if some of those documents were refused; else 0 */
};

struct visit_io {
    void (*send)(void *arg, const struct message *m);
    int (*exporter)(void *arg, const uint8_t nonce[NONCE_LEN], uint8_t ret[32]);
    void (*finished)(void *arg);                        /* the visit is over and freed; not called after visit_detach */
    bool (*spend_nonce)(void *arg, struct bytes nonce); /* nonces_spend; called only for a Begin that names one */
};

/* Takes over `begin`. Nothing is sent before visit_judge, so that the caller can store *ret first. Errors:
 * ERR_NOMEM. */
MUST_CHECK int visit_start(struct visits *all, const struct visit_peer *peer, const struct visit_io *io, void *arg,
                           struct message *begin, struct visit **ret);
void visit_judge(struct visit *v); /* may finish, and free, v before it returns */
bool visit_is_challenged(const struct visit *v);
void visit_attest(struct visit *v, struct message *attest); /* only when challenged; takes over `attest` */
void visit_detach(struct visit *v);                         /* the connection is gone */

#endif
