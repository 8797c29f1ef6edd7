/* open: from an operation's name to its secret: documents, chain, walk, DEK, payload.
 *
 * The inside of enfilade.h, which programs of this project use directly: it also shows the session and hands the
 * payload out piece by piece, so that it may be larger than one secret. */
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
    struct dial_pool *pool;      /* warm connections, from one walk to the next */
    struct open_shared *shared;  /* owns the configuration; NULL before open_share */
    struct attesters *attesters; /* a reference; NULL until they are needed */
    struct quoter *quoter;       /* once a policy asked for evidence */
    struct loop_wakeup *quoted;
    struct walk *walk;         /* the last one: its visits are still on show */
    struct document *chain;    /* its chain */
    struct recheck *recheck;   /* while a walk runs on stored documents */
    struct document *envelope; /* that the last open_unseal found; NULL: it did not come so far */
    bool is_secret_absent;     /* the last search for documents found that its secret does not exist */
    enf_observer observer;     /* of open_key, and of orders unless they name another */
    void *observer_arg;
    struct notices notices;
    struct node_hints health;
    uint64_t until_ms;         /* the deadline of the call under way (loop.h) */
    const char *_Atomic doing; /* what it is busy with, in words, for another thread that loses patience */
    struct queue *queue;       /* api/queue.h; NULL unless it is from enf_open */
};

#define OPEN_CLOSE_MS 400 /* beyond the deadline: for connections and the TPM to be let go of */

/* A piece of the secret, at most 64 KiB, borrowed; nonzero stops with that code. */
typedef int (*open_sink)(void *arg, struct bytes piece);
/* plain_len is told before the walk, so that a secret which the caller cannot take costs no grant; told again when
 * documents changed and another walk is made. Pieces are handed out only after the payload's hash was right. */
typedef int (*open_begin)(void *arg, uint64_t plain_len);

struct open_order { /* borrowed */
    struct client_operation wanted;
    bool needs_answer;      /* see gather_request; no walk follows in which a node would name a newer version */
    bool keeps_generation;  /* a newer one that a member names is not opened instead */
    const char *chain_path; /* NULL: the configuration server's, else a generated one */
    struct needs needs;
    struct key_operation
        key_operation;    /* zeroed: the secret is opened; else its key is used, and the sink gets what that gives */
    uint64_t deadline_ms; /* how long it may take */
    const char *reason;   /* for approvers to read; NULL: none */
    uint64_t approval_wait_ms; /* beyond the deadline, at each stage; UINT64_MAX: as long as the policy allows */
    struct buf *explanation;   /* NULL, or where lines are appended that say why this chain */
    enf_observer observer;
    void *observer_arg;
    void (*progress)(uint64_t done_len, uint64_t len); /* of a download (payload_download.h); may be NULL */
    open_begin begin;                                  /* may be NULL */
    open_sink sink;
    void *arg;
};

/* Reads files and asks nobody. */
MUST_CHECK int open_new(const char *config_path, struct enf **ret, struct err *err);
/* The same for who has seen to secret_heap, and decides on core dumps itself. */
MUST_CHECK int open_load(const char *config_path, struct enf **ret, struct err *err);
/* Walks in parallel need one `struct enf` each. Siblings share the configuration, the attesters and the newest
 * documents, and may be freed in any order. Call open_share before the first walk. ERR_NOMEM. */
MUST_CHECK int open_share(struct enf *e, struct err *err);
/* Reads no file, and may be called while another thread uses e. ERR_NOMEM. */
MUST_CHECK int open_sibling(const struct enf *e, struct enf **ret);
/* Reads a sibling's files, unless that was done before. Errors as for open_load. */
MUST_CHECK int open_load_sibling(struct enf *e, struct err *err);
void open_free(struct enf *e); /* within OPEN_CLOSE_MS, whatever hangs */
/* For the secret of that name (config_resolve); the sink is left to set. ERR_NOT_FOUND. */
MUST_CHECK int open_order_init(const struct enf *e, const char *name, struct open_order *ret, struct err *err);
/* ERR_CANCELLED after loop_cancel. */
MUST_CHECK int open_unseal(struct enf *e, const struct open_order *order, struct err *err);

/* Takes in the files that have changed, as open_unseal does first. */
void open_refresh(struct enf *e);
/* Asks for the newest documents of the order's secret, and walks nothing. warm: connections to its chain's members are
 * left in the pool. Errors as before a walk. */
MUST_CHECK int open_prefetch(struct enf *e, const struct open_order *order, bool warm, struct err *err);

/* Finds the current envelope as gather_version does, and walks nothing. */
MUST_CHECK int open_version(struct enf *e, const struct open_order *order, struct document **ret, struct err *err);

/* What a walk would start from. */
MUST_CHECK int open_papers(struct enf *e, const char *name, const char *chain_path, struct gather_result *ret,
                           struct err *err);
/* Walks them: the key of their envelope's payload. ERR_STALE: newer ones have come. */
MUST_CHECK int open_key(struct enf *e, const struct gather_result *p, struct secret **ret_key, struct err *err);

#endif
