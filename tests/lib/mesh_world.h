/* mesh_world: one node's mesh on a real store, log and gossip core, with a carrier whose other end the test is.
 *
 * Nodes n1 (this one), n2, … of network.h's network, each with a log of made_log, an identity and a leaf. Time is the
 * test's. Calls of the mesh are answered by `reply`, or as a peer without any news would; requests of peers are put in
 * with mesh_world_ask. The functions of node/replication/carrier/nng.h and those of node/base/leaf.h that the mesh uses
 * are here. */
#ifndef ENFILADE_TESTS_MESH_WORLD_H
#define ENFILADE_TESTS_MESH_WORLD_H

#include "node/replication/inside.h"
#include "tests/lib/log_world.h"
#include "tests/lib/made_log.h"
#include "tests/lib/network.h"

#define MESH_WORLD_NODES 72u
#define MESH_WORLD_ENTRIES 48u /* in each made log, unless the test makes others */
#define MESH_WORLD_CALLS 512u
#define MESH_WORLD_ANSWERS 2048u

struct mesh_world {
    struct world log; /* loop, store, store thread, the own log and its signer */
    struct network net;
    size_t count;                             /* of nodes */
    struct made_log author[MESH_WORLD_NODES]; /* [0]: made with the own log's key */
    void *identity_key[MESH_WORLD_NODES], *leaf_key[MESH_WORLD_NODES];
    struct buf identity[MESH_WORLD_NODES], leaf[MESH_WORLD_NODES];
    struct roster roster; /* a test may change it, and then calls mesh_world_publish */
    char addresses[MESH_WORLD_NODES][64];
    uint64_t version; /* of the last roster */
    char names_are_local[96];
    struct node_config config;
    struct node node;
    struct token token; /* cosigns nothing */
    struct mesh *mesh;
    bool is_ready, stopped;
    struct err ready_err; /* code 0: ready */
    uint8_t random;
    /* the carrier */
    struct carrier_handlers handlers;
    int start_fails;                   /* what carrier_start says; 0: it starts */
    bool peer_fails[MESH_WORLD_NODES]; /* carrier_peer for that number */
    bool is_set[MESH_WORLD_NODES];
    unsigned starts, renewals, peers_set; /* calls of these functions */
    struct mesh_world_call {
        uint32_t peer;
        struct message *asked;
        void (*done)(void *arg, struct bytes record, const struct err *err);
        void *arg;
    } call[MESH_WORLD_CALLS];
    size_t call_count;
    unsigned asked[256];                        /* calls by type, since the start */
    struct message *answer[MESH_WORLD_ANSWERS]; /* to requests, by number */
    uint64_t last_request, guest;               /* guest: the connection that requests come on */
    uint64_t named_guest;                       /* of the last carrier_guest_is */
    uint32_t named_member;
    /* Fills *ret (a record) and returns true, or leaves it to the world. False with *ret_silent: no answer. */
    bool (*reply)(struct mesh_world *w, uint32_t peer, const struct message *asked, struct buf *ret, bool *ret_silent);
};

extern size_t mesh_world_map_bytes;                          /* the size of the stores that are made from now on */
void mesh_world_prepare(struct mesh_world *w, size_t nodes); /* documents, keys, folder, the log closed and ready */
void mesh_world_start(struct mesh_world *w);                 /* the mesh; all peers connect */
void mesh_world_ready(struct mesh_world *w); /* time passes until the mesh says ready; the log is opened if it may */
void mesh_world_pass(struct mesh_world *w, uint64_t ms); /* ticks; jobs are done and calls answered after each */
void mesh_world_settle(struct mesh_world *w);            /* the same without time */
void mesh_world_restart(struct mesh_world *w);           /* a new mesh on the same store and log, until it is ready */
void mesh_world_close(struct mesh_world *w);
/* Puts w->roster in force as the next version, and adds it to the store's past rosters. Its status revokes this node,
 * unless that is NULL. */
void mesh_world_publish(struct mesh_world *w, const char *revoked);

uint32_t mesh_world_number(const struct mesh_world *w, size_t node); /* of n<node+1> in the mesh */
/* A request of a peer; its number. The answer is answer[number] once it is there. */
uint64_t mesh_world_ask(struct mesh_world *w, const struct message *m);
/* A session of n<node+1> at this node: HELLO and PROOF. */
void mesh_world_session(struct mesh_world *w, size_t node, uint8_t ret[HELLO_SESSION_LEN]);
/* [from, to) of l under its note of note_size is pushed by whose session it is; settled. The result it is answered
 * with, or MESH_WORLD_FORK: a proof that its log has forked. */
#define MESH_WORLD_FORK 1000u
uint64_t mesh_world_push(struct mesh_world *w, const uint8_t session[HELLO_SESSION_LEN], const struct made_log *l,
                         uint64_t from, uint64_t to, uint64_t note_size);
/* An answer to PROOF_GET out of l; with the note of that size. */
void mesh_world_prove(const struct made_log *l, const struct msg_proof_get *asked, struct buf *ret);
void mesh_world_pack(const struct message *m, struct buf *ret); /* appends the record */

#endif
