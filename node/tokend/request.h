/* request: is this exactly what the token may do: a release as the chain allows it, a cosignature on another's log?
 * Pure: no token, no files, no clock.
 *
 * Everything that decides which locks go into an answer comes from the chain text and tokend's own configuration:
 * network, node, the previous stage's members and `need`, the next stage's members. The request only fills in what
 * those are not: points and hashes. The result holds everything that the token then works on, with no pointer into the
 * request but names and the ML-KEM ciphertext. */
#ifndef ENFILADE_NODE_TOKEND_REQUEST_H
#define ENFILADE_NODE_TOKEND_REQUEST_H

#include "common/documents/chain_parse.h"
#include "proto/message.h"

struct neighbour {
    struct bytes node;
    uint64_t slot;
    uint8_t point[EC_POINT_LEN];
    uint8_t ctx_tag[HASH_LEN];
    bool uses_next_peer; /* this node's own key for the tag is that of its next set */
};

struct release_share {
    uint8_t point[EC_POINT_LEN]; /* R */
    uint8_t sealed[SEALED_LEN];
    struct bytes mlkem; /* the ciphertext of a hybrid share, in the request; else empty */
    uint8_t ctx[HASH_LEN];
};

struct release {
    struct release_share shares[CHAIN_ENVELOPES_MAX]; /* one for each of the chain's envelopes */
    size_t share_count;
    uint8_t session_key[EC_POINT_LEN]; /* E */
    bool uses_next_seal, uses_next_kem;
    struct session_fields session; /* all but the locks */
    size_t previous_count, next_count;
    struct neighbour previous[SLOT_MAX], next[SLOT_MAX]; /* in slot order */
    name_text template;                                  /* the chain's */
    struct chain_input input;                            /* the chain's, in its last stage; else none */
    uint8_t message[SIGN_MESSAGE_MAX];                   /* a copy of input.message, which points here */
    uint8_t key_id[HASH_LEN];                            /* of the key for it */
    uint8_t met[TEMPLATES_MAX][HASH_LEN];                /* the rules of that key that this walk would meet */
    size_t met_count;
    bool is_part; /* see release_keep_part */
};

struct request_self { /* who this tokend is */
    struct bytes network, node;
    uint64_t profile;                                /* of derive with seal and kem */
    uint64_t tag_profile;                            /* with peer; 0: the same */
    const uint8_t *kem, *seal, *peer;                /* [65] own points */
    const uint8_t *next_kem, *next_seal, *next_peer; /* NULL except during a rotation */
};

/* Names in *ret point into m. Errors (text for the operator): ERR_VERSION (tag profile), ERR_FORMAT, ERR_TOO_LONG (the
 * text is not a valid chain, a field has the wrong length), ERR_NETWORK (another network's chain), ERR_STAGE (this node
 * is not at that stage and slot), ERR_LINK (previous members: other number than `need`, unlisted, out of order, twice;
 * prevhash), ERR_CHAIN (next members or the number of shares are not the chain's), ERR_SESSION_KEY (E off the curve or
 * one of our own keys), ERR_KEYS (the request names a key as this node's that the token does not hold). */
MUST_CHECK int request_check(const struct msg_token_release *m, const struct request_self *self, struct release *ret,
                             struct err *err);

/* Computes the session id, without parsing the chain. ERR_FORMAT. */
MUST_CHECK int request_sid(const struct msg_token_release *m, const struct request_self *self, uint8_t ret[HASH_LEN],
                           struct err *err);

/* What the mirror key signs for this request, made from its fields (common/ledger/cosign.h). ERR_FORMAT (a field has
 * not its length or range, the origin is not "<network>/<node>/log"), ERR_NETWORK (another network's log), ERR_IDENTITY
 * (this node's own log: a node never cosigns itself), ERR_NOMEM. */
MUST_CHECK int request_cosign(const struct msg_token_cosign *m, const struct request_self *self, struct buf *ret_text,
                              struct err *err);

#endif
