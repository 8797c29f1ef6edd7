/* made_log: a log made of memory, with its key: segments, notes and proofs of any part of it, for tests.
 *
 * Two logs of one seed and different forks share their entries below the smaller fork index and differ from there on:
 * an author that shows two books. */
#ifndef ENFILADE_TESTS_MADE_LOG_H
#define ENFILADE_TESTS_MADE_LOG_H

#include "node/ledger/mirror.h"

#define MADE_LEVELS 24u

struct made_log {
    char name[65];
    struct ed25519_key *secret;
    struct note_key key;
    uint64_t size, fork;
    struct buf *entry;
    uint8_t (*node[MADE_LEVELS])[HASH_LEN]; /* full ones */
};
extern uint64_t made_log_from_ms;                  /* the time of the first entry, of logs that are made from now on */
extern void (*made_log_edit)(struct msg_entry *e); /* if set, it may change each entry before it is packed */
void made_log_new(struct made_log *l, const char *name, uint8_t seed, uint64_t size, uint64_t fork);
void made_log_done(struct made_log *l);
int made_node(void *arg, unsigned level, uint64_t index, uint8_t ret[HASH_LEN]); /* a merkle_read */
void made_root(const struct made_log *l, uint64_t size, uint8_t ret[HASH_LEN]);
void made_note(const struct made_log *l, uint64_t size, struct buf *ret); /* initialised here */

/* [from, to) under the note of note_size, with the consistency proof when to < note_size. */
struct made_segment {
    struct mirror_segment segment;
    struct buf note;
    struct msg_entry_bytes *entries;
    struct msg_hash proof[MERKLE_PROOF_MAX];
    uint8_t hashes[MERKLE_PROOF_MAX][HASH_LEN];
};
void made_segment(const struct made_log *l, uint64_t from, uint64_t to, uint64_t note_size, struct made_segment *ret);
void made_segment_done(struct made_segment *m);

/* Keys of mirrors, and a note with cosignatures of the first `count` of them. */
struct made_mirrors {
    struct mirrors mirrors;
    struct ed25519_key *secret[COSIGN_MIRRORS_MAX];
};
void made_mirrors_new(struct made_mirrors *m, size_t count);
void made_mirrors_done(struct made_mirrors *m);
void made_confirmed(const struct made_log *l, const struct made_mirrors *m, uint64_t size, size_t count,
                    struct buf *ret); /* initialised here */

#endif
