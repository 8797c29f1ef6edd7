/* envelope_scan: visits the record of every stored envelope on a worker thread.
 *
 * The scan reads one portion per job and per transaction, so that it never occupies a worker or the store for long.
 *
 *   read a portion ──┬── delete ────────┬── read a portion …     until the last record
 *   (worker)         │ (store thread)   │
 *                    └──────────────────┘ */
#ifndef ENFILADE_NODE_OPERATOR_ENVELOPE_SCAN_H
#define ENFILADE_NODE_OPERATOR_ENVELOPE_SCAN_H

#include "node/base/node.h"
#include "node/documents/envelope_store.h"

#define ENVELOPE_SCAN_PORTION 2048u   /* records; a few milliseconds if the visitor parses no envelope */
#define ENVELOPE_SCAN_DELETES_MAX 64u /* in one commit, because grants wait behind it */

enum envelope_scan_action {
    ENVELOPE_SCAN_CONTINUE,
    ENVELOPE_SCAN_DELETE, /* delete this envelope from the store, and continue */
    ENVELOPE_SCAN_ENOUGH, /* stop at the end of this portion */
    ENVELOPE_SCAN_FAIL,   /* this envelope cannot be read: stop with ERR_STORAGE */
};

struct envelope_scan {
    struct worker_job job; /* private; must be first */

    /* The caller zeroes the struct and sets these. */
    const struct node *node;
    size_t portion; /* records per job */
    /* Runs on a worker. NULL: the scan reads nothing and only calls done. */
    enum envelope_scan_action (*visit)(void *arg, struct store_txn *t, const struct envelope_record *record,
                                       enum envelope_rank rank);
    /* Runs once on the loop, and may free the scan. err is NULL after success. */
    void (*done)(void *arg, const struct err *err);
    void *arg;

    /* The results, for done. */
    size_t visited_count, deleted_count;
    bool is_cut; /* ENVELOPE_SCAN_ENOUGH ended the scan before the last record */

    /* Private. */
    struct envelope_store_cursor cursor;
    struct store_txn *txn;
    size_t portion_count;
    bool has_enough;
    struct envelope_record to_delete[ENVELOPE_SCAN_DELETES_MAX];
    size_t to_delete_count;
    struct err err;
};

/* Never calls done from inside. After ERR_BUSY, done is not called at all. */
MUST_CHECK int envelope_scan_start(struct envelope_scan *s);

#endif
