/* remote: the connections to all nodes of a network, and the requests that are sent over them.
 *
 * All calls block, and use one thread. A node is dialled and logged in to when it is first asked, and again after its
 * connection was lost, so a service can keep one remote for months. Nodes are verified by the roster. What they answer
 * is not verified here: any single node may lie.
 *
 * Most commands get their remote from the loader (loader.remote), which has already called remote_sync. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_H

#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/documents/login.h"
#include "orchestrator/base/config.h"
#include "orchestrator/client/remote/invitation.h"
#include "orchestrator/client/remote/remote_key.h"
#include "proto/message.h"

/* Further questions are not sent early (remote_early.h).
 * A node closes a connection on which it has to answer Busy 17 times in a row. */
#define REMOTE_EARLY_MAX 15u

#define REMOTE_ANSWER_MS 8000u /* for one request, including the connection and the login */
#define REMOTE_STATUSES_MAX 32u

/* Give `config` or `invitation`. Unused members are zero. Nothing is borrowed beyond remote_open, except opened_key.
 *
 * The remote logs in with the first of these: opened_key, key, the configuration's key, or a login from the control
 * socket of a node in the configuration's `nodes`. An HSM node's host also uses that login if the nodes refuse the
 * configuration's key, so that its backups and repairs do not depend on its status key. With only an invitation it does
 * not log in, has no cache, and can use only remote_sync (roots and roster) and the items under request/. With an
 * invitation and opened_key it logs in, and can sync, reserve, fetch and publish envelopes, and use items. */
struct remote_source {
    const char *config; /* the path of a connected client.yaml */
    const struct invitation *invitation;
    const char *key; /* a KEY, as user_key_open takes it */
    const struct user_key *opened_key;
    bool skips_key;       /* logs in through the node although the configuration names a key */
    bool is_quiet;        /* no progress and no warnings on stderr */
    bool is_selective;    /* see remote_policies.h */
    bool signs_status;    /* it logs in only with its key, and works without a writable cache (remote.cache_error) */
    const char *key_name; /* with is_selective: also selects the policies that list a key with this name */
};

struct remote_node {
    name_text name;
    unsigned roles;         /* enum node_role */
    bool is_voter;          /* see remote_voters.h; only voters are asked by remote_ask_all */
    bool was_reached;       /* it has finished a handshake, even if its release is too old */
    uint64_t rights;        /* enum login_right, as it reported at the login */
    struct message *view;   /* its View at the last remote_sync, or NULL */
    struct message *answer; /* to the last remote_ask_all or remote_ask_each, or NULL; take it by setting it to NULL */
    struct err err;         /* why its last request failed, in printable ASCII and without its name; else code 0 */

    struct remote_connection *connection; /* private to this directory */
};

/* Read-only for callers. remote_sync and remote_publish may replace `shelf`, `nodes` and `statuses`, so take a
 * reference to a document that must outlive those calls. */
struct remote {
    name_text network;
    struct client_config *config; /* NULL with only an invitation */
    char *config_path;            /* likewise */
    struct http_proxy *proxy;     /* the configuration's, or with an invitation the environment's; NULL: none */
    const struct user_key *key;   /* NULL without a key */
    struct shelf *shelf;        /* the verified documents, also expired ones, without envelopes; has root and roster */
    struct remote_node **nodes; /* those of the newest roster, in its order */
    size_t count;
    size_t voter_count, majority;
    /* The newest status first, then each other one that says something that the newest lacks. More than one means that
     * the statuses have diverged, and the next one must merge them. */
    struct document *statuses[REMOTE_STATUSES_MAX];
    size_t status_count;
    bool is_ahead;         /* at the last sync no node had statuses[0], so a new status is needed too */
    uint64_t change_count; /* grows whenever the documents change */
    /* With signs_status: why the cache could not be written, and is therefore older than `shelf`; else code 0. */
    struct err cache_error;

    struct clock_watch watch; /* a service that signs statuses keeps it current; zero otherwise */
    char signer_state[256];   /* likewise; the nodes pass it on (ViewGet.signer_state) */

    struct remote_private *private; /* private to this directory */
};

/* With `config` it reads the cache and opens the key, which may ask for a passphrase, and contacts no node. With
 * `invitation` it fetches the roots and the roster from the invitation's addresses. Only a remote with `backends` can
 * log in; remote_login_open passes those of people's keys. Errors: those of config_load and of the backends;
 * ERR_CONFIG if the configuration is not connected; ERR_UNAVAILABLE. */
MUST_CHECK int remote_open(const struct remote_source *source, const struct remote_key_backends *backends,
                           struct remote **ret, struct err *err);
/* Logs in with this key from now on. It is borrowed. */
void remote_use_key(struct remote *r, const struct user_key *key);
void remote_close(struct remote *r); /* NULL is fine */
DEFINE_CLEANUP_POINTER(struct remote, remote_close)

/* Asks all voters for their Views, fetches and verifies what is new, and writes it to the cache. It costs one round
 * trip if nothing has changed. A configuration that pins a founding root is re-pinned here.
 *
 * It fails unless a majority of the voters answers, is not catching up, and holds the same root as the cache. What
 * could be verified is kept in any case, so a command that only reads may continue after an error. Errors:
 * ERR_UNAVAILABLE (the message names the nodes and their reasons), ERR_STALE, ERR_VERSION (the nodes are too old, or
 * have no status), the nodes' reason for refusing the login, and those of file_write. */
MUST_CHECK int remote_sync(struct remote *r, struct err *err);
/* Two syncs that give the same digest have seen the same documents and pending items. */
void remote_digest(const struct remote *r, uint8_t ret[HASH_LEN]);

/* ---- requests. A Deny becomes an error with its code. A request that is answered with Busy is repeated. */

struct remote_node *remote_find(const struct remote *r, const char *name); /* NULL if the roster has no such node */

/* Asks one node, even a revoked one. The caller frees *ret_answer with message_free. The message names the node. */
MUST_CHECK int remote_ask(struct remote *r, struct remote_node *node, const struct message *question,
                          enum message_type expected, struct message **ret_answer, struct err *err);

enum remote_wait {
    REMOTE_WAIT_MAJORITY, /* once a majority has answered, the others get only a moment longer */
    REMOTE_WAIT_ALL,      /* every node gets REMOTE_ANSWER_MS */
};
/* Asks all voters in parallel, and sets each node's `answer` or `err`. Returns the number of answers.
 *
 * A negative answer is kept and counted, but does not shorten the wait. That is a View of a node that is catching up,
 * or an answer whose own code is not 0 (Posted, Reserved, Leased, or any outcome of Published). */
size_t remote_ask_all(struct remote *r, const struct message *question, enum message_type expected,
                      enum remote_wait wait);
/* The same with one question for each node: questions[i] goes to r->nodes[i], unless it is NULL. */
size_t remote_ask_each(struct remote *r, const struct message *const *questions, enum message_type expected,
                       enum remote_wait wait);

/* The same for requests that take long. It waits up to limit_ms for all answers, and prints no progress. */
size_t remote_ask_within(struct remote *r, const struct message *const *questions, enum message_type expected,
                         unsigned limit_ms);
/* The same with progress. If it has waited in vain for a node's connection, the next calls skip that node for limit_ms,
 * unless it answers a sync. Its question is then set to NULL. */
size_t remote_ask_reachable(struct remote *r, const struct message **questions, enum message_type expected,
                            unsigned limit_ms);

/* Sets *err to "WHAT: n1, n2: reason; n3: reason" for the voters whose `err` is set. Returns their most common code if
 * so many refused that no majority is possible, and otherwise ERR_UNAVAILABLE. */
int remote_explain(const struct remote *r, const char *what, struct err *err);
int remote_code(uint64_t wire_code); /* the ERR_* of a code in an answer; 0 for 0 */

#endif
