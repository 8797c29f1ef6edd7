/* names_case: a mesh_world whose peers hold the rows of made_row, and may alter or withhold them.
 *
 * The programs that use it are linked with objects whose defences can be switched off (common/base/mutant.h). */
#ifndef ENFILADE_TESTS_NAMES_CASE_H
#define ENFILADE_TESTS_NAMES_CASE_H

#include "node/ledger/names.h"
#include "tests/lib/made_row.h"
#include "tests/lib/mesh_world.h"
#include <setjmp.h>
#include <stdarg.h>
/* after the above */
#include <cmocka.h>

enum { N1, N2, N3, N4, N5, N6 }; /* N1 is the node under test */

#define FRESH_MS (NETWORK_NOW_MS - 60000)
#define OLD_MS (NETWORK_NOW_MS - 1800000) /* so long ago that one holder is not enough, not even the author */

struct holder { /* how a peer answers a request for rows */
    bool has_rows, is_silent;
    void (*alter)(struct made_row *r);
    size_t most;             /* rows in one answer, unless it is 0 */
    bool ignores_wanted;     /* it sends all rows of the window */
    const char *only_author; /* if set, it has the rows of no other log */
    unsigned asked;          /* counts those requests */
};

extern struct mesh_world w;
extern struct holder holders[MESH_WORLD_NODES];

/* cmocka's setup and teardown. The network has six nodes and a status, and the mesh is not started yet. */
int names_case_setup(void **state);
int names_case_teardown(void **state);
void names_case_prepare(size_t nodes);
#define NAMES_CASE(test) cmocka_unit_test_setup_teardown(test, names_case_setup, names_case_teardown)

/* The attack returns whether it has succeeded. It must fail in the current world, and succeed in a new one that lacks
 * this defence. */
void assert_defended_by(const char *defence, bool (*attack)(void));

/* Replaces this node's log by one of grants, which are one millisecond apart. */
void names_case_make_log(size_t node, uint64_t size, uint64_t from_ms, size_t chain_len);
void names_case_start(void);
void names_case_push(size_t node, uint64_t from, uint64_t to); /* the node sends these entries of its log */
void names_case_skip(uint64_t ms);                             /* this time passes at once, and then two seconds */
bool names_case_reply(struct mesh_world *world, uint32_t peer, const struct message *asked, struct buf *ret,
                      bool *ret_silent);

/* What N1 has stored of this node's log. */
struct stored_rows {
    uint64_t count, first; /* `first` is the lowest index */
    uint64_t true_count;   /* of those with exactly the author's bytes */
    uint64_t settled_count;
    char holders[HOLDERS_MAX_LEN + 1]; /* of the last one */
};
struct stored_rows names_case_stored(size_t node);
struct msg_log_copy names_case_reported(size_t node); /* as status would get it */
/* Sends a request in this session, and returns the answer. */
const struct message *names_case_ask(const uint8_t session[HELLO_SESSION_LEN], struct msg_segment_get request);

#endif
