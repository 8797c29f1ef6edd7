/* tpm_feed: hands the node's documents to tokend, which makes the list for its TPM check from them.
 *
 * It does so whenever those documents have changed, tokend is new or lacks a list, or root has touched tokend's socket
 * for them. After a failure it tries again at growing intervals. One handover runs at a time, and only with fresh
 * documents. */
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
    enum tpm_check_mode mode;
    enum tpm_list_fault fault; /* of the last handover */
    const char *reason;        /* of that fault; valid until the loop goes on */
    /* While the check is off, both are false. Otherwise at most one is true. */
    bool lacks_list; /* tokend refuses every release, and no list is about to appear */
    bool is_stale;   /* it serves from its old list, because two handovers in a row have failed */
};

struct tpm_feed { /* the table that a node calls; the simulator has none */
    /* Call this after a refusal. Returns false if there is nothing to wait for. Otherwise w->done is called once, when
     * tokend has had the current documents, or after TPM_FEED_WAIT_MS. */
    bool (*await)(struct tpm_feed *f, struct tpm_feed_wait *w);
    struct tpm_feed_report (*report)(const struct tpm_feed *f);
};

/* In these two, f may be NULL. */
static inline bool tpm_feed_await(struct tpm_feed *f, struct tpm_feed_wait *w)
{
    return f != NULL && f->await(f, w);
}

static inline struct tpm_feed_report tpm_feed_report(const struct tpm_feed *f)
{
    return f != NULL ? f->report(f) : (struct tpm_feed_report){.reason = ""};
}

MUST_CHECK int tpm_feed_start(uv_loop_t *loop, struct node *n, struct ask *a, struct tpm_feed **ret); /* ERR_NOMEM */
void tpm_feed_tick(struct tpm_feed *table); /* several times a second */
/* Ends all waits, and frees the feed. `stopped` may be called before this returns. */
void tpm_feed_stop(struct tpm_feed *table, void (*stopped)(void *arg), void *arg);

#endif
