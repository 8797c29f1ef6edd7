/* coverage: tracks every log that is known to have existed in the network, and which of them a run has not read.
 *
 * A log's name can come from any verified roster, from the copies and peers that the nodes list, from the FRONTIER
 * entries of other logs, or from a revocation. Its key can come only from a verified roster. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_COVERAGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_COVERAGE_H

#include "orchestrator/admin/ledger/history.h"

#define COVERAGE_LOGS_MAX 4096u

struct covered_log {
    name_text name;
    const struct roster_node *author; /* NULL: its key is not known */
    uint64_t left_ms;                 /* it had left the roster by this time; UINT64_MAX if it may still be listed */
    uint64_t joined_ms;               /* no roster had it before this time; 0 if that is not known */
    uint64_t named_ms;                /* the last time at which another log is known to have named it */
    bool has_two_keys;                /* it has left, and the rosters disagree on its key */
    bool is_held;                     /* a node of this host lists a copy */
    bool is_read;
    uint64_t read_size;
    uint64_t recorded_size;        /* the largest size that another log has recorded for it */
    const char *disconnected_from; /* a node on this host that has lost its connection to the author, or NULL */
};

struct coverage {
    const struct history *history;
    const struct cli_list *without; /* logs that the user allows to be missing */
    struct covered_log *logs;       /* those with a key first */
    size_t keyed_count, count;
    uint64_t now_ms, unlisted_left_ms; /* the second is the left_ms of a log that no known roster lists */
    uint64_t since_ms, until_ms;       /* a missing log that cannot have entries of this period is only a note */
    bool may_hold_more;                /* a node of this host cannot list its copies */
    bool is_full;                      /* there are more names than fit */
};

/* Call coverage_done afterwards. */
void coverage_init(struct coverage *c, const struct history *h, const struct cli_list *without);
void coverage_done(struct coverage *c);
struct covered_log *coverage_find(const struct coverage *c, struct bytes name); /* NULL if it is unknown */
/* Call this for every entry that is read, of any type. */
void coverage_add_entry(struct coverage *c, struct bytes entry);
/* Records that a complete copy of this size has been verified against its author's checkpoint. */
void coverage_mark_read(struct coverage *c, const char *node, uint64_t size);

struct gap {
    const char *node; /* NULL: it is not about one log */
    bool is_missing;  /* if false, it is only a note and the exit code stays 0 */
    char text[ERR_TEXT_MAX + 512];
};
/* Call this after the logs have been read, with *position 0 at first. Returns false when there are no more gaps. */
bool coverage_next_gap(const struct coverage *c, size_t *position, struct gap *ret);

#endif
