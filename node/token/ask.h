/* ask: the node's side of tokend: requests over a SEQPACKET socket, answers on the loop.
 *
 * Requests are idempotent; what a dead worker left unanswered is sent again, and so is what was unanswered when the
 * connection was lost, until its deadline. When tokend is away, new requests are refused with ERR_TOKEN at once and ask
 * reconnects by itself (100 ms … 2 s, jitter). At most ASK_PENDING_MAX are under way; then ERR_BUSY. Of these only
 * ASK_WINDOW are handed to tokend, from where nothing can be taken back: the others wait here, and end at their
 * deadline without having cost the token anything. When ask returns 0, done fires exactly
 * once, on the loop, never from inside the call; when it returns an error, done never fires. A leaf request has a
 * connection of its own and is not sent again. Behind `struct token` so that a simulator can stand in.
 *
 * A deadline finds a token that hangs, not one that is slow or has a queue. It starts again whenever an earlier
 * request is answered, and it grows with the measured speed of the device (speed.h). */
#ifndef ENFILADE_NODE_TOKEN_ASK_H
#define ENFILADE_NODE_TOKEN_ASK_H

#include "common/crypto/ec.h"
#include "proto/counts_state.h"
#include "proto/message.h"
#include "proto/tpm_check.h"

#define ASK_PENDING_MAX 256
#define ASK_WINDOW 16     /* as many as tokend can have workers */
#define ASK_RESEND_MAX 10 /* then a request fails with ERR_TOKEN */

#define ASK_LEAF_SUFFIX ".leaf" /* to the name of tokend's socket: those of its two other doors */
#define ASK_SPARE_SUFFIX ".side"

typedef struct uv_loop_s uv_loop_t;

/* reply: the message that answered (TOKEN_ANSWER, TOKEN_SIGNATURE, …), valid during the call, or NULL with err set
 * (ERR_TOKEN: away or failed; ERR_BUSY; ERR_DEADLINE; the code of a TOKEN_FAILURE). */
typedef void (*token_done)(void *arg, const struct message *reply, const struct err *err);

struct token_speed {
    uint64_t request_ms; /* how long a request usually takes; 0 if that is not known yet */
    uint64_t batch_ms;   /* how much longer a release of several shares that is under way may take; else 0 */
    bool is_overdue;     /* requests are waiting, and nothing has been answered for several times as long */
};

struct token { /* the table a node calls */
    /* m: TOKEN_RELEASE, TOKEN_SIGN, TOKEN_COSIGN, TOKEN_PUBLIC_GET, TOKEN_REPAIR or TOKEN_LEAF, id is filled in;
     * copied before return. deadline_ms is the deadline on a fast token. */
    MUST_CHECK int (*ask)(struct token *t, struct message *m, unsigned deadline_ms, token_done done, void *arg);
    const char *(*health)(const struct token *t); /* "ok", "absent", … */
    void *self;
    struct token_speed (*speed)(const struct token *t); /* may be NULL */
};

#define TOKEN_QUEUE_REQUESTS 16u /* about as many as are ahead of a new request on a busy node */

/* t may be NULL. */
static inline struct token_speed token_speed(const struct token *t)
{
    return t != NULL && t->speed != NULL ? t->speed(t) : (struct token_speed){.request_ms = 0};
}

/* Returns how long to wait for work that queues for the token. It is least_ms on a fast token. t may be NULL. */
static inline uint64_t token_wait_ms(const struct token *t, uint64_t least_ms)
{
    const struct token_speed speed = token_speed(t);
    uint64_t queue_ms = TOKEN_QUEUE_REQUESTS * speed.request_ms + speed.batch_ms;
    return queue_ms > least_ms ? queue_ms : least_ms;
}

struct ask;
/* path: tokend's socket; leaf requests go to its leaf door. peer_uid: the uid tokend must run under. */
MUST_CHECK int ask_start(uv_loop_t *loop, const char *path, unsigned peer_uid, struct ask **ret, struct err *err);
/* The same for its side door, behind which are the spare workers. */
MUST_CHECK int ask_start_spare(uv_loop_t *loop, const char *path, unsigned peer_uid, struct ask **ret, struct err *err);
struct token *ask_token(struct ask *a);
/* Returns the number of tokend's workers, or 0 if it has not told yet. Call it regularly, because it also asks. */
unsigned ask_workers(struct ask *a);
struct err ask_worker_fault(const struct ask *a);  /* while requests fail: why workers cannot start; or the code 0 */
enum counts_state ask_counts(const struct ask *a); /* from the last answer to that question */
uint64_t ask_tpm_check(const struct ask *a);       /* likewise: TokenPublic.tpm_check */
void ask_workers_again(struct ask *a);             /* makes the next ask_workers repeat its question */

/* Returns a non-blocking connection to one of tokend's sockets. Errors: ERR_NOT_FOUND if nobody listens; ERR_TOKEN. */
int ask_connect(const char *path, bool is_stream, unsigned peer_uid, struct err *err);

struct ask_figures {
    size_t queue;             /* requests under way, at most ASK_PENDING_MAX */
    uint64_t tokend_restarts; /* connections to tokend after the first */
    uint64_t worker_restarts; /* workers that died; not those that leave after their `requests` */
};
struct ask_figures ask_figures(const struct ask *a);

void ask_stop(struct ask *a, void (*stopped)(void *arg), void *arg); /* fails what is pending with ERR_CLOSED */

#endif
