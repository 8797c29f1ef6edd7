/* gossip_world: one gossip core whose decisions go onto a list, for tests that tell it a story rule by rule.
 *
 * Node 0 is the core itself, n0; the others are n1, n2, ... as in its roster. Time stands still but for tick(). What a
 * test asks for and does not find ends it. The names are short: every line of these tests is made of them. */
#ifndef ENFILADE_TESTS_GOSSIP_WORLD_H
#define ENFILADE_TESTS_GOSSIP_WORLD_H

#include "node/gossip/gossip.h"
#include "tests/lib/gossip_probe.h"

#define GOT_MAX 4096
struct got {
    struct gossip_action a;
    struct gossip_item items[128];
};
struct one {
    struct gossip *g;
    struct got *got; /* what it decided and nobody took yet, oldest first */
    size_t count;
    uint64_t now;
};
size_t decided(struct one *o); /* puts the core's batch onto the list; how long that is then */
void forget_decided(struct one *o);

/* The head of author's log at that size; on the branch `fork` the root is another one. */
struct tree_head head_of(unsigned author, uint64_t size, unsigned fork);
void name_of(unsigned i, char out[16]);
void set_roster(struct one *o, unsigned first, unsigned count); /* of n<first> ... n<first+count-1> */
void make(struct one *o, unsigned count);                       /* n0 in a roster of n0 ... n<count-1>; not started */
/* Started, with nothing anywhere, and READY; frontier exchanges answered. */
void make_ready(struct one *o, unsigned count);
void done(struct one *o);

/* The first action of this type, taken off the list; peer GOSSIP_NONE: to anybody. */
bool find(struct one *o, enum gossip_action_type type, uint32_t peer, struct got *ret);
struct gossip_action expect(struct one *o, enum gossip_action_type type, uint32_t peer);
/* The question at start, not the exchange with a neighbour. */
struct gossip_action expect_boot(struct one *o, uint32_t peer);
void expect_none(struct one *o, enum gossip_action_type type);

void tick(struct one *o, uint64_t ms);         /* time passes, 20 ms at a time */
void boot_empty(struct one *o, uint32_t peer); /* peer answers the question at start: it holds nothing */
void own(struct one *o, uint64_t size);        /* the own log has signed this */
/* peer pushes; the action of that type that follows. */
struct gossip_action push(struct one *o, uint32_t peer, uint64_t request, uint32_t author, uint64_t from, uint64_t to,
                          struct tree_head head, enum gossip_action_type type);
/* Author `author` pushes all up to `size`; stored, cosigned, answered. */
void push_whole(struct one *o, uint32_t author, uint64_t from, uint64_t size);
/* peer says in a frontier that it holds this. */
void claims(struct one *o, uint32_t peer, uint32_t author, struct tree_head head);

#endif
