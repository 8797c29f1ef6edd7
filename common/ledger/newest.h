/* newest: a log's newest checkpoints of each kind, and at which of them an export ends. Blocking. */
#ifndef ENFILADE_LEDGER_NEWEST_H
#define ENFILADE_LEDGER_NEWEST_H

#include "common/ledger/checkpoint.h"

#define NEWEST_WAIT_MS 2000u /* for mirrors; a release waits as long */

enum newest_kind {
    NEWEST_SIGNED,
    NEWEST_CONFIRMED, /* by a quorum of mirrors */
    NEWEST_WITNESSED, /* and by witnesses outside the network */
    NEWEST_KINDS,
    NEWEST_BEST = NEWEST_KINDS /* all that is signed, under the most cosignatures that there are for it */
};

struct newest {
    struct buf note[NEWEST_KINDS]; /* empty: there is none */
    struct buf witnesses;          /* the node's witnesses, as lines of a tlog-policy */
};
void newest_init(struct newest *n);
void newest_done(struct newest *n);

/* "signed", "confirmed" or "witnessed"; NULL is NEWEST_BEST. ERR_USAGE. */
MUST_CHECK int newest_kind(const char *word, enum newest_kind *ret, struct err *err);

struct newest_source {
    MUST_CHECK int (*read)(void *arg, struct newest *ret, struct err *err); /* appends to empty bufs */
    void *arg;
    bool is_running; /* the node: so it is worth waiting */
};
/* Reads, and again until mirrors have confirmed what was signed at the first reading, for NEWEST_WAIT_MS at most.
 * *ret_note is a view into *n, and *ret_head what it says. ERR_NOT_FOUND: nothing is signed yet; ERR_UNAVAILABLE: there
 * is none of that kind; ERR_FORMAT; errors of the source. */
MUST_CHECK int newest_choose(const struct newest_source *source, enum newest_kind kind, struct newest *n,
                             struct bytes *ret_note, struct checkpoint *ret_head, struct err *err);
/* Beside the tiles of `size` entries: the witnesses' keys, and their checkpoint if the tiles reach it. ERR_IO. */
#define NEWEST_WITNESSED_FILE "checkpoint.witnessed"
#define NEWEST_WITNESSES_FILE "witnesses"
MUST_CHECK int newest_write(const struct newest *n, const char *folder, uint64_t size, struct err *err);

#endif
