/* open: opens a secret by its name. It gathers the documents, selects a chain, walks it, derives the data key and
 * decrypts the payload.
 *
 * This implements enfilade.h, and the project's own programs use it directly. Unlike enfilade.h, it gives access to the
 * session and delivers the payload in pieces, so the payload may be larger than one struct secret. */
#ifndef ENFILADE_ORCHESTRATOR_OPEN_H
#define ENFILADE_ORCHESTRATOR_OPEN_H

#include "orchestrator/base/notices.h"
#include "orchestrator/documents/gather.h"
#include "orchestrator/seal/key_operation.h"
#include "orchestrator/walk/walk.h"

struct open_shared;
struct queue;
struct recheck;

struct enf {
    struct client_config *config;
    uv_loop_t *loop;
    struct depot *depot;
    struct dial_pool *pool;     /* warm connections, from one walk to the next */
    struct open_shared *shared; /* owns the configuration; NULL before open_share */

    struct attesters *attesters; /* a reference; NULL until they are needed */
    struct quoter *quoter;       /* NULL until a policy asks for evidence */
    struct loop_wakeup *quoted;

    struct walk *walk;         /* the last walk, kept so that its visits can still be read */
    struct document *chain;    /* its chain */
    struct recheck *recheck;   /* while a walk runs on stored documents */
    struct document *envelope; /* the one that the last open_unseal found; NULL if it failed before that */
    bool is_secret_absent;     /* the last search for documents found that its secret does not exist */
    bool was_server_busy;      /* a search for documents has met a Busy; whoever retries clears it for each attempt */

    enf_observer observer; /* of open_key, and of orders unless they name another */
    void *observer_arg;
    struct notices notices;
    struct node_hints health;

    uint64_t until_ms;         /* the deadline of the call under way (loop.h) */
    const char *_Atomic doing; /* describes the current step, for another thread that reports a timeout */
    struct queue *queue;       /* api/queue.h; NULL unless it is from enf_open */
};

#define OPEN_CLOSE_MS 400 /* the time after the deadline in which connections and the TPM are closed */

/* Receives a borrowed piece of the secret, of at most 64 KiB. A nonzero result stops the call with that code. No piece
 * is delivered before the payload's hash has been verified. */
typedef int (*open_sink)(void *arg, struct bytes piece);

/* Receives the secret's length before the walk, so that no grant is spent on a secret that the caller cannot take. It
 * is called again if the documents change and another walk is made. */
typedef int (*open_begin)(void *arg, uint64_t plain_len);

struct open_order { /* borrowed */
    struct client_operation wanted;
    bool needs_answer;      /* see gather_request; set it if no walk follows that would reveal a newer version */
    bool asks_any_server;   /* see gather_request */
    bool keeps_generation;  /* do not switch to a newer generation that a member names */
    const char *chain_path; /* NULL: the configuration server's, else a generated one */
    struct needs needs;
    /* If this is zeroed, the secret is opened. Otherwise its key is used, and the sink receives the result. */
    struct key_operation key_operation;

    uint64_t deadline_ms;      /* how long the call may take */
    const char *reason;        /* for approvers to read; NULL: none */
    uint64_t approval_wait_ms; /* beyond the deadline, at each stage; UINT64_MAX: as long as the policy allows */
    struct walk_busy_wait busy_wait;

    struct buf *explanation; /* if not NULL, receives the lines that explain the choice of the chain */
    enf_observer observer;
    void *observer_arg;
    void (*progress)(uint64_t done_len, uint64_t len); /* of a download (payload_download.h); may be NULL */
    open_begin begin;                                  /* may be NULL */
    open_sink sink;
    void *arg;
};

/* Sets up the process for holding secrets (secret_setup_workload), and reads the configuration and the documents. It
 * contacts no server. */
MUST_CHECK int open_new(const char *config_path, struct enf **ret, struct err *err);

/* The same for a caller that has set up the heap for secrets, and decides about core dumps itself. */
MUST_CHECK int open_load(const char *config_path, struct enf **ret, struct err *err);

/* Walks in parallel need one `struct enf` each. Siblings share the configuration, the attesters and the newest
 * documents, and may be freed in any order. Call open_share before the first walk. ERR_NOMEM. */
MUST_CHECK int open_share(struct enf *e, struct err *err);
/* Reads no file, and may be called while another thread uses e. ERR_NOMEM. */
MUST_CHECK int open_sibling(const struct enf *e, struct enf **ret);
/* Reads a sibling's files, unless that was done before. Errors as for open_load. */
MUST_CHECK int open_load_sibling(struct enf *e, struct err *err);

void open_free(struct enf *e); /* returns within OPEN_CLOSE_MS, even if something hangs */

/* Fills in an order for the secret with this name (config_resolve). The caller must still set the sink. Errors:
 * ERR_NOT_FOUND. */
MUST_CHECK int open_order_init(const struct enf *e, const char *name, struct open_order *ret, struct err *err);

/* Carries out the order, and passes the result to its sink. Returns ERR_CANCELLED after loop_cancel. */
MUST_CHECK int open_unseal(struct enf *e, const struct open_order *order, struct err *err);

/* Returns true if the last call has failed with this code because nodes were busy. That includes a deadline of
 * which a busy server has used up a part. */
bool open_was_busy(const struct enf *e, int code);

/* Reads the files that have changed. open_unseal does this itself. */
void open_refresh(struct enf *e);

/* Fetches the newest documents of the order's secret, without a walk. With `warm`, it also connects to the chain's
 * members and leaves the connections in the pool. The errors are those that open_unseal can return before its walk. */
MUST_CHECK int open_prefetch(struct enf *e, const struct open_order *order, bool warm, struct err *err);

/* Finds the current envelope as gather_version does, and walks nothing. */
MUST_CHECK int open_version(struct enf *e, const struct open_order *order, struct document **ret, struct err *err);

/* Returns the current envelope of one of depot_expect_others, or NULL unless the last fetch has brought it and all that
 * it depends on. It is borrowed from the shelf. */
const struct document *open_other_version(struct enf *e, const struct open_order *order,
                                          const struct depot_other *other);

/* Gathers the documents and the chain from which a walk for this secret would start. */
MUST_CHECK int open_gather_documents(struct enf *e, const char *name, const char *chain_path, struct gather_result *ret,
                                     struct err *err);

/* Walks the chain in `p`, and returns the key of the envelope's payload. Returns ERR_STALE if newer documents have
 * arrived. */
MUST_CHECK int open_key(struct enf *e, const struct gather_result *p, struct secret **ret_key, struct err *err);

#endif
