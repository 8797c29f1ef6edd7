/* log_reader: reads one node's copy of a log, and verifies it against the checkpoint that came with it.
 *
 * Call log_reader_open, read or skip as far as you like, and call log_reader_finish. No entry that was visited is
 * proven before that has succeeded. Every function also returns the errors of node_access_ask and of `visit`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_LOG_READER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_LOG_READER_H

#include "common/ledger/entry.h"
#include "orchestrator/admin/ledger/log_check.h"
#include "orchestrator/admin/ledger/node_access.h"

#define LOG_UNSIGNED UINT64_MAX /* the size of a head for which the node has no checkpoint */

/* Gets each entry in order. A result other than 0 ends the reading with that error. */
typedef int (*log_visit)(void *arg, uint64_t index, struct bytes entry, struct err *err);

struct log_reader {
    const struct client_node *holder;
    const struct roster_node *author;
    struct merkle_range *range; /* the entries before the next one, or during a visit before that one */
    log_visit visit;
    void *arg;

    /* The reader sets these. */
    struct message *first_page; /* its checkpoint is the note of `head` */
    struct checkpoint head;
    uint64_t minimum;       /* the first entry that the node has */
    uint8_t leaf[HASH_LEN]; /* of the entry that is being visited */
    bool is_incomplete;     /* the copy ends before its checkpoint, or has none */
};

/* Fetches and verifies the checkpoint. If the copy cannot resume after the caller's range, that is replaced by the
 * range of the entries that the node has pruned. Call log_reader_close also after a failure. */
MUST_CHECK int log_reader_open(struct log_reader *r, struct err *err);
/* Visits the entries before `end`, as far as the copy has them. ERR_INTEGRITY if the node leaves one out. */
MUST_CHECK int log_reader_read_to(struct log_reader *r, uint64_t end, struct err *err);
/* Takes the hashes of the entries before `end` in their place. Nodes supply those only for confirmed entries. */
MUST_CHECK int log_reader_skip_to(struct log_reader *r, uint64_t end, struct err *err);
/* Visits an entry that the caller has fetched itself, as the next one. */
MUST_CHECK int log_reader_take(struct log_reader *r, struct bytes entry, struct err *err);
/* Reads the rest, and returns the result of log_check_range. */
MUST_CHECK int log_reader_finish(struct log_reader *r, struct err *err);
void log_reader_close(struct log_reader *r);

/* Calls `accepts` with the author, and then with the other nodes, until it returns true. The node with the longest
 * signed checkpoint comes first, so that one node cannot hide the end of a log whose author is gone. */
void log_reader_choose(const struct client_config *config, const struct roster_node *author,
                       bool (*accepts)(void *arg, const struct client_node *holder), void *arg);

/* ---- single requests, whose answers are not verified */

MUST_CHECK int log_ask_page(const struct client_node *holder, const char *author, uint64_t from, uint64_t count,
                            struct message **ret, struct err *err);
/* The answer is a Subtrees with the newest confirmed checkpoint. */
MUST_CHECK int log_ask_confirmed(const struct client_node *holder, const char *author, struct message **ret);
MUST_CHECK int log_ask_entries(const struct client_node *holder, const char *author, uint64_t from, uint64_t end,
                               log_visit visit, void *arg, struct err *err);
/* Returns the date of one entry, or 0 if the node does not supply it. */
uint64_t log_ask_time(const struct client_node *holder, const char *author, uint64_t index);

#endif
