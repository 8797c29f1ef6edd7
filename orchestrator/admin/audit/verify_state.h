/* verify_state: what `audit verify` remembers, so that a later run need not begin at entry 0.
 *
 * Of each log the largest checkpoint that held, as it was signed: every later reading must pass
 * through it. Of each copy of a long log the tree's hashes up to some entry. The rest of the copy
 * must lead from these to its checkpoint, so they are checked by the run that uses them, and may
 * be written before any verdict: an interrupted run loses little.
 *
 *   STATE/verified/LOG.checkpoint     LOG, COPY: the beginning of the SHA-256 of key, and of place
 *   STATE/verified/LOG-COPY.place     u8 1 ‖ u64 since_ms ‖ u64 said ‖ files ‖ u64 size ‖ hashes ‖ SHA-256 of these */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_VERIFY_STATE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_VERIFY_STATE_H

#include "common/ledger/tiles.h"
#include <limits.h>

#define VERIFY_STATE_LONG 8192u /* entries: a shorter log is always read whole */
#define VERIFY_STATE_TAIL 4096u /* and so many of the newest of a long one */
#define VERIFY_STATE_DAYS 30u   /* then a copy is read whole again */

struct verify_state { /* of one run; {0} remembers nothing */
    char folder[PATH_MAX - 64];
    uint64_t skipped, oldest_ms; /* entries that were not read again; since when */
    bool is_anew, has_warned;
};
/* state NULL: nothing is remembered. is_anew: all places are forgotten now, but no checkpoint. */
void verify_state_open(struct verify_state *v, const char *state, bool is_anew);
bool verify_state_is_enabled(const struct verify_state *v);

/* One reading of one copy. */
struct verify_resume {
    struct verify_state *verified;
    char head_path[PATH_MAX], policy_location_path[PATH_MAX];
    struct checkpoint head; /* that held before; size 0: none */
    bool contradicts;       /* this copy has another root at that size */
    uint64_t from;          /* the first entry that was read, if that is not the first that is there */
    uint64_t since_ms;      /* when those before it began to be read */
};
/* *ret_place: where to go on; an empty one: nowhere. copy: any name for it. */
void verify_resume_open(struct verify_resume *r, struct verify_state *v, const struct note_key *log, const char *copy,
                        struct tiles_place *ret_place);
/* The reading begins at this place, in a copy whose first entry is `minimum`. */
void verify_resume_begin(struct verify_resume *r, const struct tiles_place *place, uint64_t minimum);
/* After each entry that held so far, of a log of `size`. */
void verify_resume_step(struct verify_resume *r, const struct tiles_place *place, uint64_t size);
/* All led to this checkpoint: it is remembered. ERR_INTEGRITY: it contradicts the earlier one. */
MUST_CHECK int verify_resume_finish(struct verify_resume *r, struct bytes note, uint64_t minimum, struct err *err);
void verify_resume_forget(const struct verify_resume *r); /* the copy does not hold: the next run reads all of it */

#endif
