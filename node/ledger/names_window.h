/* names_window: decides which rows of some consecutive entries this node should fetch, and stores those that arrive.
 *
 * A row is *settled* once its author has sent all of it soon after the entry, once two peers have sent copies that have
 * passed through different nodes, or else once every peer has been asked for it. One holder can therefore not keep a
 * part from this node, not even a key's input, which no entry announces. Store thread only. */
#ifndef ENFILADE_NODE_LEDGER_NAMES_WINDOW_H
#define ENFILADE_NODE_LEDGER_NAMES_WINDOW_H

#include "node/ledger/names.h"

struct names_window {
    struct bytes author;                /* empty: the own log */
    uint64_t from, to;                  /* at most NAMES_WINDOW entries */
    uint64_t last_ms;                   /* the time of the last one */
    uint8_t wanted[NAMES_WINDOW / 8];   /* a bit for each entry whose row is not settled */
    uint8_t asked[NAMES_WINDOW / 8];    /* the wanted rows that the present peer has not sent yet; set by the caller */
    uint8_t nameless[NAMES_WINDOW / 8]; /* a bit for each grant that has no row */
};

static inline bool names_window_has(const uint8_t bits[NAMES_WINDOW / 8], uint64_t at)
{
    return (bits[at / 8] >> at % 8 & 1) != 0;
}

/* Fills in the rest of a window whose author, `from` and `to` are set. *io_first, the first entry whose row this node
 * may keep, is raised past those that its operator has erased. ERR_INTEGRITY, ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int names_window_examine(struct store_txn *t, struct names_window *w, uint64_t *io_first, struct err *err);

struct names_delivery {
    const char *network, *sender;
    bool is_from_author;
    uint64_t now_ms;
    const struct msg_names *rows;
    size_t true_bytes, stored_bytes; /* these and the next are results */
    bool has_false_row;              /* or one that was not asked for */
};
/* Stores what is true and new in these rows, and clears their bits. ERR_INTEGRITY, ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int names_window_take(struct store_txn *t, struct names_window *w, struct names_delivery *d,
                                 struct err *err);
/* Call this when every peer has answered. It settles the rows that have details. ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int names_window_settle(struct store_txn *t, struct names_window *w, struct err *err);

#endif
