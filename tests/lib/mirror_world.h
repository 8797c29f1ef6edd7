/* mirror_world: a store in a temporary folder with mirrored logs in it, and what was asked of it, for tests. */
#ifndef ENFILADE_TESTS_MIRROR_WORLD_H
#define ENFILADE_TESTS_MIRROR_WORLD_H

#include "tests/lib/ledger_shorthand.h"
#include "tests/lib/made_log.h"

struct shelf_of_logs {
    char folder[64];
    struct store *store;
    /* of the last mirror_store */
    enum gossip_result result;
    struct mirror_state state;
    bool cosign;
    struct err err;
};
/* The n-th write or sync from now on fails with EIO, once; 0: none. */
extern unsigned logs_fail_at;
void logs_open(struct shelf_of_logs *s); /* a new folder */
void logs_reopen(struct shelf_of_logs *s);
void logs_remove(struct shelf_of_logs *s);

/* What a test program works on: logs that are made once, and shelves that are new for each test. Its group setup says
 * which (they live as long as the program), and hands them on to the other three. */
#define LOGS_MADE_MAX 3u
#define LOGS_SHELVES_MAX 2u
struct logs_of_tests {
    struct {
        struct made_log *log; /* the rest as in made_log_new; NULL: no more */
        const char *name;
        uint8_t seed;
        uint64_t size, fork;
    } made[LOGS_MADE_MAX];
    struct shelf_of_logs *shelf[LOGS_SHELVES_MAX]; /* NULL: no more */
};
int logs_group_setup(struct logs_of_tests *t, void **state);
int logs_group_teardown(void **state);
int logs_setup(void **state);
int logs_teardown(void **state);

/* [from, to) of l under its note of note_size. */
enum gossip_result logs_store(struct shelf_of_logs *s, const struct made_log *l, uint64_t from, uint64_t to,
                              uint64_t note_size);
/* The same, and cosign. */
enum gossip_result logs_cosign(struct shelf_of_logs *s, const struct made_log *l, uint64_t from, uint64_t to,
                               uint64_t note_size, const struct tree_head *floor);
enum gossip_result logs_take(struct shelf_of_logs *s, const struct mirror_segment *m, const struct note_key *key,
                             const struct mirrors *mirrors);
/* Loads and compares with l: size, root. */
void logs_hold(struct shelf_of_logs *s, const struct made_log *l, uint64_t size);
uint64_t logs_count(struct shelf_of_logs *s, enum store_table table);
/* Changes a row: its byte `flip` (counted from the end when negative), or removes it. */
void logs_edit(struct shelf_of_logs *s, enum store_table table, struct bytes key, bool remove, long flip);

#endif
