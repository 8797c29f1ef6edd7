/* remote_private: the state that the files of this directory share. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_PRIVATE_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_PRIVATE_H

#include "common/dial/dial.h"
#include "orchestrator/client/remote/remote.h"

#define REMOTE_ATTEMPT_LEN 16u
#define REMOTE_LOGIN_MS (LOGIN_LIFETIME_MS_MAX / 2) /* leaves room for a node whose clock is behind */

struct remote_early { /* a question of remote_early.h */
    struct message *question;
    struct buf packed;
    enum message_type expected;
};

enum remote_sent { REMOTE_SENT_GREETING, REMOTE_SENT_QUESTION, REMOTE_SENT_EARLY, REMOTE_SENT_ABANDONED };

struct remote_request { /* one that is on the wire */
    enum message_type awaited;
    enum remote_sent kind;
    size_t early; /* its index among the early questions */
};

#define REMOTE_SELECTED_MAX 64u /* as in proto/shape.c */

struct remote_selection { /* see remote_policies.h */
    bool is_selective;
    bool has_changed; /* it has grown since the last successful sync */
    name_text names[REMOTE_SELECTED_MAX];
    struct msg_health_line lines[REMOTE_SELECTED_MAX]; /* they point to the names */
    size_t count;
    char containing[sizeof(name_text) + 1];
};

struct remote_private {
    struct remote_selection selection;
    uv_loop_t *loop;
    bool is_quiet;
    bool signs_status;     /* see struct remote_source */
    bool may_borrow_login; /* its key is the configuration's, and need not be used */
    bool borrows_login;    /* the nodes have refused that key */
    bool tolerates_clock;  /* see remote_clock_tolerate */
    bool includes_revoked; /* see remote_voters.h */

    void *tls_key; /* EVP_PKEY *, for this process only */
    struct buf tls_leaf;
    const struct remote_key_backends *backends; /* NULL: it never logs in */
    struct user_key own_key;
    uint8_t root_hash[HASH_LEN]; /* the pinned one */

    struct message login; /* expires_ms is 0 until there is one; it points into the next two members */
    struct signature login_signature;
    struct message *node_login;

    struct document *roster;        /* the nodes' entries point into it */
    uint8_t state_digest[HASH_LEN]; /* of all notes, to notice a change */
    bool is_waiting;                /* cleared by every event on a connection */

    struct message reservation; /* the last one that was granted; it points into the next three members */
    uint8_t reserved_owner[ED25519_PUBLIC_LEN], reserved_id[ENVELOPE_ID_LEN], attempt[REMOTE_ATTEMPT_LEN];

    struct remote_early early[REMOTE_EARLY_MAX];
    size_t early_count;
};

struct remote_connection {
    struct remote *remote;
    struct remote_node *node;
    const struct roster_node *entry; /* without an identity, it is an invitation's address, and anybody may answer */
    struct dial *dial;
    bool is_ready;
    bool is_introduced;        /* without a key: Introduce was answered */
    uint64_t login_expires_ms; /* of the Login that the node has accepted */

    /* The requests that are on the wire, oldest first. They may belong to an earlier round. */
    struct remote_request sent[2 + REMOTE_EARLY_MAX];
    size_t sent_count;
    uint64_t sent_ms;

    bool is_early_due[REMOTE_EARLY_MAX]; /* that question is still to be sent */
    struct message *early_answers[REMOTE_EARLY_MAX];
    struct message *early_documents; /* the last early answer of that type; remote_batches verifies its notes */

    /* The current round. */
    const struct message *question; /* NULL once it is answered or has failed */
    enum message_type expected;
    uint64_t due_ms;            /* nothing is sent before */
    bool may_redial;            /* the connection is older than the round, so its loss says nothing about the node */
    unsigned turned_away_count; /* connections that the node has closed for lack of room */
    bool was_late;              /* the round ended early, without this node's answer */

    bool is_slow;             /* it has not answered since it was late */
    uint64_t silent_until_ms; /* it could not be reached in a whole round; remote_ask fails at once until then */

    /* The last sync. */
    struct err view_error; /* why the node has no View */
    bool is_view_late;
    struct buf delivered;      /* the hashes of documents that it has sent, which need not be fetched from it again */
    uint64_t confirmed_change; /* without a key: the last change_count at which no root was missing here or there */
    bool is_useless;           /* in this sync, it failed to send what its View lists */
};

#endif
