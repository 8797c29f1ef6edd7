/* tpm_feed: hands the node's documents to tokend, which makes the list for its TPM check from them.
 *
 * It does so whenever those documents have changed, tokend is new, or root has touched tokend's socket for them. After
 * a failure it tries again at growing intervals. One handover runs at a time, and only with fresh documents. */
#ifndef ENFILADE_NODE_BASE_TPM_FEED_H
#define ENFILADE_NODE_BASE_TPM_FEED_H

#include "node/base/node.h"

#define TPM_FEED_WAIT_MS 5000u

struct tpm_feed_wait {
    void (*done)(void *arg);
    void *arg;
    bool has_timed_out; /* the feed sets it if the handover was still running */
    uint64_t until_ms;  /* these two are the feed's */
    struct tpm_feed_wait *next;
};

struct tpm_feed_report {
    struct ask_tpm_check check; /* as tokend has reported it */
    bool is_refused;            /* tokend has not accepted the documents, also at the second try */
};

struct tpm_feed { /* the table that a node calls; the simulator has none */
    /* Does the tokend that runs now have the check? Any other would refuse a request with the field `quote`. */
    bool (*is_wanted)(struct tpm_feed *f);
    /* Call this after a refusal. Returns false if there is nothing to wait for. Otherwise w->done is called once, when
     * tokend has had the current documents, or after TPM_FEED_WAIT_MS. */
    bool (*await)(struct tpm_feed *f, struct tpm_feed_wait *w);
    struct tpm_feed_report (*report)(const struct tpm_feed *f);
};

/* In these three, f may be NULL. */
static inline bool tpm_feed_is_wanted(struct tpm_feed *f)
{
    return f != NULL && f->is_wanted(f);
}

static inline bool tpm_feed_await(struct tpm_feed *f, struct tpm_feed_wait *w)
{
    return f != NULL && f->await(f, w);
}

static inline struct tpm_feed_report tpm_feed_report(const struct tpm_feed *f)
{
    return f != NULL ? f->report(f) : (struct tpm_feed_report){.is_refused = false};
}

MUST_CHECK int tpm_feed_start(uv_loop_t *loop, struct node *n, struct ask *a, struct tpm_feed **ret); /* ERR_NOMEM */
void tpm_feed_tick(struct tpm_feed *table); /* several times a second */
/* Ends all waits, and frees the feed. `stopped` may be called before this returns. */
void tpm_feed_stop(struct tpm_feed *table, void (*stopped)(void *arg), void *arg);

#endif
