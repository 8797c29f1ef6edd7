/* checkpoint_set: a log's newest checkpoints of each kind, and at which of them an export ends. Blocking. */
#ifndef ENFILADE_COMMON_LEDGER_CHECKPOINT_SET_H
#define ENFILADE_COMMON_LEDGER_CHECKPOINT_SET_H

#include "common/ledger/checkpoint.h"

#define CHECKPOINT_SET_WAIT_MS 2000u /* for mirrors; a release waits as long */

enum checkpoint_set_kind {
    CHECKPOINT_SET_SIGNED,
    CHECKPOINT_SET_CONFIRMED, /* by a quorum of mirrors */
    CHECKPOINT_SET_WITNESSED, /* and by witnesses outside the network */
    CHECKPOINT_SET_KINDS,
    CHECKPOINT_SET_BEST =
        CHECKPOINT_SET_KINDS /* all that is signed, under the most cosignatures that there are for it */
};

struct checkpoint_set {
    struct buf note[CHECKPOINT_SET_KINDS]; /* empty: there is none */
    struct buf witnesses;                  /* the node's witnesses, as lines of a tlog-policy */
};
void checkpoint_set_init(struct checkpoint_set *n);
void checkpoint_set_done(struct checkpoint_set *n);

/* "signed", "confirmed" or "witnessed"; NULL is CHECKPOINT_SET_BEST. ERR_USAGE. */
MUST_CHECK int checkpoint_set_kind(const char *word, enum checkpoint_set_kind *ret, struct err *err);

struct checkpoint_source {
    MUST_CHECK int (*read)(void *arg, struct checkpoint_set *ret, struct err *err); /* appends to empty bufs */
    void *arg;
    bool is_running; /* the node: so it is worth waiting */
};
/* Reads, and again until mirrors have confirmed what was signed at the first reading, for CHECKPOINT_SET_WAIT_MS at
 * most. *ret_note is a view into *n, and *ret_head what it says. ERR_NOT_FOUND: nothing is signed yet; ERR_UNAVAILABLE:
 * there is none of that kind; ERR_FORMAT; errors of the source. */
MUST_CHECK int checkpoint_set_choose(const struct checkpoint_source *source, enum checkpoint_set_kind kind,
                                     struct checkpoint_set *n, struct bytes *ret_note, struct checkpoint *ret_head,
                                     struct err *err);
/* Beside the tiles of `size` entries: the witnesses' keys, and their checkpoint if the tiles reach it. ERR_IO. */
#define CHECKPOINT_SET_WITNESSED_FILE "checkpoint.witnessed"
#define CHECKPOINT_SET_WITNESSES_FILE "witnesses"
MUST_CHECK int checkpoint_set_write(const struct checkpoint_set *n, const char *folder, uint64_t size, struct err *err);

#endif
