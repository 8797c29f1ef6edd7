/* request: the state of one request, which the caller's thread and the engine share.
 *
 *   NEW --start--> QUEUED --attempt---> RUNNING --> ENDED --step--> the result is the caller's
 *                    ^                     |
 *                    +---- to try again ---+
 *
 * The request's descriptor is a timer. It fires at once when there is an event, and otherwise at limit_ms. The
 * caller therefore steps the request, and that step ends it, even if the engine's thread hangs. If the attempt
 * returns later, its outcome is discarded. */
#ifndef ENFILADE_API_REQUEST_H
#define ENFILADE_API_REQUEST_H

#include "orchestrator/api/event_list.h"
#include "orchestrator/walk/open.h"
#include <pthread.h>
#include <stdatomic.h>

#define REQUEST_GRACE_MS 450               /* lets an attempt end with its own, more precise error */
#define REQUEST_DEADLINE_MAX_MS UINT32_MAX /* so that no sum of times overflows */
#define REQUEST_NEVER UINT64_MAX

enum request_kind { REQUEST_UNSEAL, REQUEST_WATCH, REQUEST_VERSION };
enum request_state { REQUEST_NEW, REQUEST_QUEUED, REQUEST_RUNNING, REQUEST_ENDED };

struct enf_secret {
    struct secret *secret;
    size_t used;
    uint64_t generation, origin;
    int64_t issued_s, expires_s;
};

struct member_failure { /* a member that refused or failed */
    int code;
    name_text stage, node;
    char denial_id[129];
    uint64_t retry_after_ms;
};

struct outcome { /* the result of one attempt; zeroed, it is empty */
    struct err err;
    struct member_failure failure;
    struct buf explanation;
    struct buf missing_text; /* replaces err.text if it is not empty; see missing_secrets.h */
    bool is_missing;         /* the secret does not exist, or was removed */
    struct enf_secret *secret;
    uint64_t generation, len, pause_ms; /* pause_ms is the delay before a retry; 0 if a retry is pointless */
    int64_t expires_s;
    unsigned changed;
    const char *name;      /* of the secret that has failed, in a request with items; borrowed from that item */
    struct outcome *parts; /* one for each item, or NULL. The next attempt takes them over */
    size_t part_count;
    size_t group; /* of a part, from 1, if its request was split; otherwise 0 */
};
void outcome_done(struct outcome *o);
void outcome_free_secret(struct enf_secret *s); /* NULL is fine */

struct secret_hashes { /* the inputs of a secret whose changes a watch reports */
    bool is_known;
    uint64_t current_since, generation; /* the number of the put or rollback that made the value current */
    size_t removal_count;               /* from its team; each may have made an earlier version current */
    uint8_t envelope[HASH_LEN], policy[HASH_LEN], device[HASH_LEN];
};

struct request_item { /* one of the secrets of a request for several */
    char name[SECRET_NAME_MAX + 1];
    struct client_operation wanted;
    struct needs needs;
    bool is_resolved;         /* client.yaml has an operation or an owner for the name */
    const char *label;        /* see call_set_label; may be NULL */
    uint64_t generation;      /* a watch ends when another one is current */
    struct enf_result result; /* owned by the caller's thread */
};

struct enf_request {
    /* fixed at the start */
    struct queue *queue;
    enum request_kind kind;
    char name[SECRET_NAME_MAX + 1];
    struct open_order order; /* holds the caller's observer; its strings point to the next two members */
    char *chain_path, *reason;
    struct request_item *items; /* NULL for one secret. Otherwise `name` and `order` are those of the first item */
    size_t item_count;
    bool may_split; /* see call_allow_split */
    bool tries_all; /* an item that fails does not stop the others */
    bool needs_all; /* see enf_set_all_needed */
    void *input;    /* the input of order.key_operation */
    bool has_deadline, is_blocking, is_warm;
    int given_output;                   /* the caller's number of `output`, or -1 */
    uint64_t fetch_period_ms;           /* how often a watch asks the servers; 0: as usual */
    uint64_t wait_ms, began_ms, end_ms; /* across all attempts; times are from request_now_ms */
    uint64_t busy_wait_ms;              /* see call_set_busy_wait */
    int fd;

    /* owned by the running attempt */
    int output; /* -1: none */
    struct secret_hashes hashes;
    uint64_t fetch_ms;    /* when a watch asks the servers next */
    bool is_spread;       /* its rounds have been shifted by a random time */
    bool has_seen_change; /* a watch of several secrets saw a change, and asks for all of them once more */
    int notified_code;    /* the failure that the last notice was about */

    /* under the queue's lock */
    struct enf_request *next;
    struct engine *engine; /* while an attempt runs, even if the request has ended */
    enum request_state state;
    uint64_t due_ms, limit_ms;
    struct event_list events;
    struct outcome outcome;
    bool is_stopping, is_freed;
    bool waits_in_queue;                   /* without a limit, until its first attempt */
    bool is_observed;                      /* an observer is running */
    pthread_t thread;                      /* on which that observer runs */
    bool is_simple_call, is_kept, is_read; /* used by simple_call.c */

    atomic_bool is_cancelled;

    /* owned by the caller's thread */
    struct enf_result result;
    bool awaits_observer; /* its last step left events undelivered, because another thread is in an observer */
};

uint64_t request_now_ms(void);              /* monotonic, never 0 */
void request_cancel(struct enf_request *r); /* async-signal-safe */
/* Call these under the queue's lock. */
void request_arm(struct enf_request *r); /* sets the timer; call it when events, state or limit_ms change */
void request_begin(struct enf_request *r, uint64_t now); /* its deadline and its wait count from now */
void request_close_output(struct enf_request *r);
void request_destroy(struct enf_request *r);

#endif
