/* verify_state: what `audit verify` saves so that a later run does not have to begin at entry 0.
 *
 * For each log, it saves the largest verified checkpoint with its signatures. Every later run must find the same
 * root at that size. For each copy of a long log, it saves a resume point: the tree's hashes up to some entry. The
 * rest of the copy must lead from these hashes to its checkpoint, so the run that uses them also verifies them. They
 * can therefore be saved before the run has finished, and an interrupted run loses little.
 *
 *   STATE/verified/LOG.checkpoint   LOG and COPY are prefixes of the SHA-256 of the log's key and of the copy's name
 *   STATE/verified/LOG-COPY.place   u8 1 ‖ u64 since_ms ‖ u64 pruned ‖ files ‖ u64 size ‖ hashes ‖ SHA-256 of these
 *   STATE/verified/NETWORK.run      u64 version of the root ‖ its hash ‖ u64 time_ms, of the last run
 *   STATE/verified/LOG.checkpoint.before-VERSION   the last checkpoint before the log was lost, or before the restore
 * with that root version */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_VERIFY_STATE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_VERIFY_STATE_H

#include "common/ledger/tiles.h"
#include <limits.h>

#define VERIFY_STATE_LONG 8192u /* entries; a shorter log is always read completely */
#define VERIFY_STATE_TAIL 4096u /* this many of a long log's newest entries are always read */
#define VERIFY_STATE_DAYS 30u   /* after this time, a copy is read completely again */

struct verify_state { /* one for each run; a zeroed one saves nothing */
    char directory[PATH_MAX - 64];
    uint64_t skipped, oldest_ms; /* how many entries were skipped; when the oldest of them were read */
    bool rereads_all, is_unsaved;
    bool forbids_holes; /* the last run is so recent that no later entry can have been pruned */
};

/* If `state` is NULL, nothing is saved. rereads_all deletes all resume points, but no checkpoints. */
void verify_state_open(struct verify_state *v, const char *state, bool rereads_all);
bool verify_state_is_enabled(const struct verify_state *v);

/* Returns how many entries of this log earlier runs have verified. */
uint64_t verify_state_size(const struct verify_state *v, const struct note_key *log);
/* Keeps the log's checkpoint under another name, and forgets it. */
void verify_state_set_aside(struct verify_state *v, const struct note_key *log, uint64_t root_version);

struct verify_last_run { /* that read the logs from the nodes */
    bool is_known;
    uint64_t root_version, time_ms;
    uint8_t root_hash[HASH_LEN];
};
void verify_state_read_last_run(const struct verify_state *v, const char *network, struct verify_last_run *ret);
void verify_state_write_last_run(struct verify_state *v, const char *network, const struct verify_last_run *run);

/* The state while one copy of a log is read. */
struct verify_resume {
    struct verify_state *verified;
    char head_path[PATH_MAX], place_path[PATH_MAX]; /* the files LOG.checkpoint and LOG-COPY.place */
    struct checkpoint head; /* the checkpoint that was verified earlier; size 0 if there is none */
    bool contradicts;       /* this copy has another root at that size */
    uint64_t from;          /* the entry at which reading resumed; 0 if it did not resume */
    uint64_t since_ms;      /* when the skipped entries were first read */
};

/* *ret_place is the resume point, and is empty if there is none. `copy` is any name that identifies the copy. */
void verify_resume_open(struct verify_resume *r, struct verify_state *v, const struct note_key *log, const char *copy,
                        struct tiles_place *ret_place);

/* Call this when reading begins at `place`, in a copy whose first stored entry is `minimum`. */
void verify_resume_begin(struct verify_resume *r, const struct tiles_place *place, uint64_t minimum);

/* Call this after each entry while no error has been found. `size` is the size of the log. */
void verify_resume_step(struct verify_resume *r, const struct tiles_place *place, uint64_t size);

/* Call this when the copy has been verified against this checkpoint, to save it. ERR_INTEGRITY if the copy
 * contradicts the earlier checkpoint, or begins after it although pruning cannot explain that. */
MUST_CHECK int verify_resume_finish(struct verify_resume *r, struct bytes note, uint64_t minimum, struct err *err);

/* Call this if the copy failed, so that the next run reads all of it. */
void verify_resume_forget(const struct verify_resume *r);

#endif
