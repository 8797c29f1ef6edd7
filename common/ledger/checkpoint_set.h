/* checkpoint_set: holds a log's newest checkpoint of each kind, and chooses the one at which an export ends.
 *
 * The functions may block. */
#ifndef ENFILADE_COMMON_LEDGER_CHECKPOINT_SET_H
#define ENFILADE_COMMON_LEDGER_CHECKPOINT_SET_H

#include "common/ledger/checkpoint.h"

#define CHECKPOINT_SET_WAIT_MS 2000u /* how long to wait for mirrors; a release waits equally long */

enum checkpoint_set_kind {
    CHECKPOINT_SET_SIGNED,
    CHECKPOINT_SET_CONFIRMED, /* by a quorum of mirrors */
    CHECKPOINT_SET_WITNESSED, /* and by witnesses outside the network */
    CHECKPOINT_SET_KINDS,
    CHECKPOINT_SET_BEST =
        /* Covers every signed entry, with the strongest cosignatures that are available for it. */
    CHECKPOINT_SET_KINDS
};

struct checkpoint_set {
    struct buf note[CHECKPOINT_SET_KINDS]; /* empty if there is none of that kind */
    struct buf witnesses;                  /* the node's witnesses, as lines of a tlog-policy */
};
void checkpoint_set_init(struct checkpoint_set *set);
void checkpoint_set_done(struct checkpoint_set *set);

/* Parses "signed", "confirmed" or "witnessed". NULL gives CHECKPOINT_SET_BEST. Returns ERR_USAGE. */
MUST_CHECK int checkpoint_set_kind(const char *name, enum checkpoint_set_kind *ret, struct err *err);

struct checkpoint_source {
    MUST_CHECK int (*read)(void *arg, struct checkpoint_set *ret, struct err *err); /* appends to empty bufs */
    void *arg;
    bool is_running; /* the node is running, so waiting can help */
};
/* Reads the checkpoints repeatedly, for at most CHECKPOINT_SET_WAIT_MS, until mirrors have confirmed what was signed at
 * the first read. *ret_note is a view into *set, and *ret_head is its content. Returns ERR_NOT_FOUND if nothing is
 * signed yet, ERR_UNAVAILABLE if there is no checkpoint of that kind, ERR_FORMAT, or the source's errors. */
MUST_CHECK int checkpoint_set_choose(const struct checkpoint_source *source, enum checkpoint_set_kind kind,
                                     struct checkpoint_set *set, struct bytes *ret_note, struct checkpoint *ret_head,
                                     struct err *err);
/* checkpoint_set_write adds these files to an export of `size` entries: the witnesses' keys, and their checkpoint if
 * the export covers it. It returns ERR_IO. */
#define CHECKPOINT_SET_WITNESSED_FILE "checkpoint.witnessed"
#define CHECKPOINT_SET_WITNESSES_FILE "witnesses"
MUST_CHECK int checkpoint_set_write(const struct checkpoint_set *set, const char *directory, uint64_t size,
                                    struct err *err);

#endif
