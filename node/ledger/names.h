/* names: stores this node's copies of the rows that authors keep beside their entries (node/store/salts.h).
 *
 * A row is stored only for an entry that is held here, and only after common/documents/entry_row.h has verified it. An
 * empty author means this node's own log, whose lost rows come back into this table too. So does the ending beside an
 * own denial, which is where release 0.11 looks for it. Store thread only.
 *
 *   table STORE_NAMES   u8 length ‖ author ‖ u64be index   u8 flags, then salt, approvals, input, details, holders
 *                                                          and ending, each after its u32be length. A row stored by
 *                                                          release 0.9 lacks the last.
 *                       0xfe ‖ author                      u64be for each member of struct names_position
 *                       0xff ‖ author                      u64be bytes of its rows
 *   table STORE_META    "names-erased"                     u64be own index ‖ u64be time, of the last `erase-salts`
 *
 * After an `erase-salts` of release 0.7, a store lacks the first table and still has the second. */
#ifndef ENFILADE_NODE_LEDGER_NAMES_H
#define ENFILADE_NODE_LEDGER_NAMES_H

#include "common/documents/entry_row.h"
#include "node/ledger/held.h"

struct names_row {
    struct entry_row row; /* for a row that this node wrote itself, only the views are set */
    bool is_settled;      /* no other holder needs to be asked for it */
};

/* These read the first row from this index on, and the row of this index. The views are valid until the transaction
 * ends or writes. ERR_NOT_FOUND, ERR_STORAGE. */
MUST_CHECK int names_next(const struct held_log *log, uint64_t from, struct names_row *ret);
MUST_CHECK int names_get(const struct held_log *log, uint64_t index, struct names_row *ret);
/* Adds or replaces a row, whose views may point into the store. */
MUST_CHECK int names_put(const struct held_log *log, const struct names_row *r, struct err *err);
/* Stores a packed RequestEnding for an own entry, in that entry's transaction. */
MUST_CHECK int names_put_ending(struct store_txn *t, uint64_t index, struct bytes ending, struct err *err);
/* Deletes the copies below this index, in transactions of bounded size. */
MUST_CHECK int names_erase(struct store *s, struct bytes author, uint64_t below, struct err *err);
/* Deletes some of the oldest rows of the author whose rows take the most space, so that one author's rows cannot
 * displace those of the others. ERR_NOT_FOUND if there are no rows. */
MUST_CHECK int names_evict(struct store *s, char ret_author[AUTHOR_MAX + 1], struct err *err);

struct names_position { /* how far the rows of one log have been fetched */
    uint64_t from;      /* earlier entries were pruned, or their rows erased */
    uint64_t next;      /* earlier entries have been examined */
    uint64_t gap;       /* the first entry whose row should be asked for again, or UINT64_MAX */
    uint64_t missing;   /* the grants below `next` that have no row */
};
void names_read_position(const struct held_log *log, struct names_position *ret);
MUST_CHECK int names_write_position(const struct held_log *log, const struct names_position *p, struct err *err);

struct names_erasure {  /* what the operator has erased, and what is therefore never fetched again */
    uint64_t own_index; /* the own entries below it */
    uint64_t time_ms;   /* the entries of all logs that are dated before it */
};
void names_read_erasure(struct store_txn *t, struct names_erasure *ret);
/* Counts the own rows and the copies that an erasure covers. */
MUST_CHECK int names_count_erasure(struct store_txn *t, struct names_erasure e, bool erases_all, uint64_t *ret_count,
                                   struct err *err);
/* Records an erasure, unless an earlier one went further. Then it deletes the copies that it covers, or all of them. */
MUST_CHECK int names_apply_erasure(struct store *s, struct names_erasure e, bool erases_all, struct err *err);

#endif
