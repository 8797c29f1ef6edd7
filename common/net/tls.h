/* tls: TLS 1.3, mutual, as bytes in and bytes out (memory BIOs); no sockets.
 *
 * No tickets, no 0-RTT, no renegotiation; X25519 or P-256; the peer sends one certificate, directly under an anchor.
 * A server trusts device CAs (workloads) and roster identities (nodes); a client trusts roster identities. Anchors are
 * trusted by themselves, whoever issued them; certificates are judged at the system's time. A peer is who its issuer is
 * (tls_peer), never a name in its leaf.
 *
 * A client's handshake ends before the server has judged the client's certificate: a refusal comes with the first
 * tls_read. Never take a client's tls_ready for acceptance. Nodes renew their leaves by themselves: one that is not
 * valid now speaks of this host's clock, and is ERR_CLOCK. */
#ifndef ENFILADE_NET_TLS_H
#define ENFILADE_NET_TLS_H

#include "common/base/bytes.h"
#include "common/crypto/hash.h"
#include "common/net/certificate.h"

#define TLS_NONCE_LEN 32

struct tls_context; /* immutable, reference-counted: shared by connections, replaced when roster or leaf changes */

struct tls_settings {
    bool server;
    bool anonymous;              /* a client without a certificate: it learns identity and level, and is refused */
    bool any_server;             /* a client that does not verify the server: tls_peer fails */
    struct bytes leaf_der;       /* own certificate */
    void *leaf_key;              /* EVP_PKEY *; a reference is taken */
    const struct bytes *anchors; /* DER certificates: identities and device CAs */
    size_t anchor_count;
    size_t identity_count; /* a server's first anchors that are identities, whose dates are ignored (trust_store.h) */
};
MUST_CHECK int tls_context_new(const struct tls_settings *s, struct tls_context **ret, struct err *err);
/* A client's context with c's leaf, which trusts this one anchor (DER). */
MUST_CHECK int tls_context_toward(const struct tls_context *c, struct bytes anchor, struct tls_context **ret,
                                  struct err *err);
/* For a client whose clock may be wrong: the context verifies everything about a peer's certificate except its dates,
 * which the caller must check in tls_peer. Call it before the context's first use. */
void tls_context_ignore_dates(struct tls_context *c);
struct tls_context *tls_context_ref(struct tls_context *c);
void tls_context_unref(struct tls_context *c);

struct tls; /* one connection */
MUST_CHECK int tls_new(struct tls_context *c, struct tls **ret);
void tls_free(struct tls *t);
/* A server, before the handshake: a self-signed certificate of a P-256 key passes too, as a guest. */
void tls_admit_guest(struct tls *t);
/* A server, before the handshake: if is_listed accepts the hash of the client's P-256 key, the client passes with any
 * certificate, whatever its issuer and dates. It must still prove that it has the key, and is never a guest. */
void tls_admit_listed(struct tls *t, bool (*is_listed)(void *arg, const uint8_t key_hash[HASH_LEN]), void *arg);
/* A server, before the handshake: a client that asks for a nonce gets a random one. */
void tls_offer_nonce(struct tls *t);
/* Handshake, decrypt, encrypt: each consumes what it can and never blocks. Bytes for the peer collect in tls_outgoing.
 * ERR_TLS with the reason ("the node refused our certificate: …"), ERR_CLOSED on close_notify. A client gets
 * ERR_UNAVAILABLE for an answer that refuses nothing, such as one that is not TLS, or the alert internal_error. */
MUST_CHECK int tls_feed(struct tls *t, struct bytes from_peer,
                        struct err *err); /* also the start of a client: empty input */
bool tls_ready(const struct tls *t);      /* handshake done */
MUST_CHECK int tls_read(struct tls *t, uint8_t *out, size_t out_len, size_t *ret_len,
                        struct err *err); /* 0: nothing now */
MUST_CHECK int tls_write(struct tls *t, struct bytes plain, struct err *err);
struct bytes
tls_outgoing(struct tls *t); /* pending ciphertext, borrowed until the next call; tls_sent(n) drops its first n bytes */
void tls_sent(struct tls *t, size_t n);
void tls_close(struct tls *t); /* queues close_notify */

/* After tls_ready: the highest level that both ends read (proto/level.h). */
unsigned tls_level(const struct tls *t);
/* After tls_ready: did the key exchange include ML-KEM? */
bool tls_is_hybrid(const struct tls *t);
/* After tls_ready: who is it, and what binds evidence to this very connection. */
MUST_CHECK int tls_exporter(struct tls *t, const uint8_t nonce[32],
                            uint8_t ret[32]); /* label EXPORTER_LABEL, context nonce */
/* After tls_ready: the 32 bytes that the server sent with the handshake, or NULL if it sent none. A client's conn
 * replaces them with each later nonce, so they stay with a connection that is kept for another visit. */
const uint8_t *tls_nonce(const struct tls *t);
void tls_replace_nonce(struct tls *t, const uint8_t nonce[TLS_NONCE_LEN]);
struct tls_peer {
    uint8_t leaf_hash[HASH_LEN]; /* SHA-256 of the leaf (DER) */
    uint8_t key_hash[HASH_LEN];  /* SHA-256 of the leaf key's SPKI */
    struct bytes
        issuer_der; /* the anchor it chains to, borrowed from t: compare with roster identities or device CAs */
    uint64_t not_before_ms, not_after_ms;
    bool is_guest;                     /* nobody vouches for it: issuer_der is empty */
    bool is_only_listed;               /* only tls_admit_listed let it pass: issuer_der and uri are empty */
    bool needs_inventory;              /* see certificate_needs_inventory */
    char subject[65];                  /* CN of the leaf, for logs only; "" if not a name */
    char uri[CERTIFICATE_URI_MAX + 1]; /* see certificate_uri_of; "" for a guest */
};
MUST_CHECK int tls_peer(struct tls *t, struct tls_peer *ret,
                        struct err *err); /* ERR_TLS if there is no verified peer */
/* After tls_ready with any_server: would a context that trusts only this anchor (DER) have accepted the server? */
bool tls_is_issued_by(struct tls *t, struct bytes anchor);
void tls_own_key_hash(const struct tls_context *c, uint8_t ret[HASH_LEN]); /* SPKI of our own leaf */
void tls_own_leaf_hash(const struct tls_context *c, uint8_t ret[HASH_LEN]);

/* A certificate that a server has refused because of a date. TLS refuses it before the client proves that it has the
 * key, and a certificate is public. Anybody may therefore have sent it, and it must decide nothing. */
struct tls_outdated {
    uint8_t key_hash[HASH_LEN];        /* SHA-256 of the leaf key's SPKI */
    uint8_t issuer_hash[HASH_LEN];     /* SHA-256 of the anchor (DER) that has signed the leaf */
    char uri[CERTIFICATE_URI_MAX + 1]; /* see certificate_uri_of */
    bool needs_inventory;              /* see certificate_needs_inventory */
    bool has_expired;                  /* otherwise it is not valid yet */
};

/* Call this after a failed handshake. It returns false unless an anchor has signed the client's certificate, and one of
 * the two is not valid now. */
bool tls_outdated_find(struct tls *t, struct tls_outdated *ret);

#endif
