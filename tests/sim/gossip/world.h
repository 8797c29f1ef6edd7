/* world: many gossip cores in one process, in virtual time: logs that can fork, disks, links, faults, an oracle.
 *
 * The cores are the product's (node/gossip, from its archive). Here stand their owners: what node/replication,
 * node/ledger and node/replication/carrier do for a real node, on logs whose entries are mere counts. A log is a tree
 * of branches; a head (branch, size) has the root that says which branch it is on, so two heads have the same root
 * exactly when their entries are the same. A signature is an 8-byte tag over key, head and size, that only whoever has
 * the key asks for. Everything happens in the order of (time, number), from one seeded source of chance.
 * Single-threaded. */
#ifndef ENFILADE_SIM_GOSSIP_WORLD_H
#define ENFILADE_SIM_GOSSIP_WORLD_H

#include "node/gossip/gossip.h"
#include "tests/lib/gossip_probe.h"
#include <stdio.h>

#define NOBODY UINT32_MAX
#define SEGMENT_ENTRIES 850u /* 256 KiB of entries */
#define ENTRY_BYTES 300u
#define NOTE_BYTES 330u /* with some cosignatures */
#define ITEM_BYTES 60u
#define ENVELOPE_BYTES 110u /* frame, session, TLS record, names */
#define LAG_MAX_MS 60000u

/* ---- sets of nodes (members.c) */

struct set {
    uint64_t word[GOSSIP_NODES_MAX / 64];
};
bool set_has(const struct set *s, uint32_t node);
void set_add(struct set *s, uint32_t node);

/* ---- rosters (members.c): one comes after the other, and reaches each node in its own time */

#define ROSTERS_MAX 4u
struct roster {
    struct set in;
    struct gossip_member *members;
    size_t count;
    struct gossip *core; /* one that knows it, for committees */
    uint32_t rekeyed;    /* this mirror signs with another key than before; NOBODY */
};

/* ---- logs (content.c) */

struct head { /* of a known author */
    uint32_t branch;
    uint64_t size;
};
struct branch {
    uint32_t parent;
    uint64_t fork, tip, signed_to; /* same as the parent up to `fork`; entries that ever were; signed heads */
};
struct log_tree {
    uint32_t node; /* the author */
    struct branch *branches;
    uint32_t count;
    uint64_t *signed_ms; /* when size was first signed on branch 0; index size */
    uint64_t signed_cap;
};
uint32_t tree_branch(struct log_tree *t, uint32_t parent, uint64_t fork);
struct head tree_canonical(const struct log_tree *t,
                           struct head h); /* on the branch where its last entry was written */
bool tree_goes(const struct log_tree *t, struct head a, struct head b); /* one continues the other */
void tree_free(struct log_tree *t);

/* ---- what a node keeps (content.c) */

struct hold { /* of one author's log */
    struct head held, newest, cosigned;
    bool frozen;
    struct head fork[2]; /* the proof */
};
struct disk {
    struct head own;
    struct hold *holds; /* by author */
};

/* ---- messages */

enum msg_type { MSG_HELLO, MSG_SEGMENT, MSG_GET, MSG_FRONTIER, MSG_FORK, MSG_PROBE };
enum msg_owner { OWNER_CORE, OWNER_RECOVER, OWNER_SEARCH };
struct item {
    uint32_t author;
    struct head head;
    uint64_t tag; /* of its note; 0: none */
};
struct msg {
    enum msg_type type;
    enum msg_owner owner; /* whose call it is, at the caller's */
    bool is_reply, is_segment, with_notes, cosigned;
    uint32_t from, to; /* nodes */
    uint32_t caller_life;
    uint64_t call;
    uint32_t author;           /* index of the log */
    uint64_t begin, end;       /* entries */
    struct head head, other;   /* MSG_FORK, MSG_PROBE: both sides */
    uint64_t tag, other_tag;   /* of their notes */
    uint64_t cosignature;      /* tag */
    enum gossip_result result; /* replies */
    uint64_t size, retry_after_ms;
    uint32_t after, next; /* of a frontier: nodes */
    struct item *items;
    size_t item_count;
    struct head truth; /* for the oracle: what an honest mirror holds of the log of whom it answers */
};

/* ---- nodes */

enum kind { HONEST, LIAR, FORKER };
struct session {
    uint32_t peer, pause_ms;
    bool up, dialing;
    uint64_t boot_call; /* the last question of a start that it answered */
};
struct request { /* came and is not answered yet */
    uint64_t id;
    struct msg *msg;
    struct request *next;
};
struct job { /* a COSIGN whose signature is there */
    uint64_t id, tag;
};
struct own_round { /* who cosigned this own head */
    struct head head;
    struct set signed_by;
};
struct forker; /* actors.c */
struct node {
    uint32_t id, life; /* life: counts incarnations */
    uint32_t roster;   /* the one it goes by */
    enum kind kind;
    bool up, halted, committing, writes;
    bool set_back; /* some disk of it came back as it was earlier */
    bool asked;    /* a quorum had answered when it went on */
    struct gossip *g;
    uint64_t clock_ms; /* its monotonic clock runs so far ahead of the world's */
    struct disk disk, copy;
    bool has_copy;
    struct session *sessions;
    size_t session_count;
    struct request *requests;
    struct msg *got; /* the answer that is being given to the core */
    struct job jobs[64];
    unsigned job_next;
    struct own_round rounds[8];
    unsigned round_next;
    uint64_t *searching; /* by author: the number of the search */
    uint64_t jitter;     /* the core's chance */
    uint64_t recovering; /* size wanted */
    uint32_t recover_peer;
    struct set answered; /* mirrors that answered the question of this life */
    struct head heard;   /* the most that any of them held of this node's log then */
    uint64_t up_since;
    struct forker *forker;
};

/* ---- sabotages: the world broken on purpose, each to show that a property notices */
#define SABOTAGES(X)                                                                                                   \
    X(SIGN_FIRST, "persist")     /* a cosignature leaves before its record is written */                               \
    X(CARELESS_MIRROR, "cosign") /* a mirror signs what it is shown, whatever it holds */                              \
    X(EAGER_AUTHOR, "append")    /* appends before the question is answered */                                         \
    X(SMALL_QUORUM, "two")       /* more liars than f: the same as a quorum too small */                               \
    X(DEAF_TO_FORKS, "evidence") /* proofs of a fork are received and dropped */                                       \
    X(FALSE_PROOF, "innocent")   /* a proof is believed without its signatures */                                      \
    X(NO_REPAIR, "whole")        /* frontiers and GETs are lost: what a push did not bring never comes */              \
    X(LOST_TAIL, "resumes")      /* mirrors tell a node that starts nothing of its own log */                          \
    X(SHORT_TAIL, "caught")      /* or only what was confirmed */                                                      \
    X(NO_SYNC, "single")         /* a crash loses an author's last commits */                                          \
    X(BLIND_COUNT, "confirm")    /* the author counts answers without a cosignature */
enum sabotage {
    SABOTAGE_NONE,
#define SABOTAGE_ENUM(name, property) SABOTAGE_##name,
    SABOTAGES(SABOTAGE_ENUM)
#undef SABOTAGE_ENUM
        SABOTAGE_COUNT
};
const char *sabotage_name(enum sabotage s);
const char *sabotage_property(enum sabotage s);

/* ---- the world */

struct event {
    uint64_t at, order, a;
    void *p; /* a struct msg, or NULL */
    uint32_t node, life, peer;
    uint8_t type;
};
struct settings {
    uint64_t seed;
    uint32_t nodes, authors, liars,
        forkers;        /* of the nodes: the first write, forkers are among them, liars are the last */
    uint32_t newcomers; /* the last ones are in no roster yet */
    uint32_t delay_min_ms, delay_max_ms;
    uint32_t loss, duplicates; /* of 10,000 messages */
    uint32_t resent;           /* of 10,000 messages: a packet is lost, TCP sends it again, later */
    uint32_t slow_bytes_s;     /* the last node's line, all that it says and hears; 0: like the others' */
    bool clocks;               /* an hour off */
    bool two_faced;            /* forkers now and then show somebody the other side */
    enum sabotage sabotage;
    FILE *trace;
};
struct cut { /* nothing gets from these to those */
    struct set from, to;
};
struct lag {
    uint64_t *count; /* by ms, LAG_MAX_MS + 1 */
    uint64_t total, max;
};
struct oracle {
    unsigned violations;
    char property[16], why[200]; /* the first one */
    struct head *confirmed;      /* by author: the largest */
    uint64_t *cosigned;          /* hash table of (mirror, author, size) -> branch */
    size_t cosigned_count, cosigned_cap;
    uint64_t *confirms_of;             /* by author */
    bool *self_forked;                 /* by author: an honest one signed twice over a disk of before */
    uint64_t confirms, contradictions; /* mirrors that contradicted themselves over a disk of before */
    uint64_t self_forks;               /* honest authors that signed twice, over a disk of before */
    uint64_t unheard;                  /* of these: no mirror had anything of what was signed before */
    uint64_t recovered, recovers;
};
struct world {
    struct settings s;
    uint64_t now, order, chance, hash, slow_free; /* slow_free: when the slow line is */
    struct event *heap;
    size_t heap_count, heap_cap;
    struct node *nodes;
    struct gossip *names; /* keeps the table of names and rosters that all cores share */
    struct roster rosters[ROSTERS_MAX];
    uint32_t roster_count;
    struct log_tree *logs;
    struct gossip_member *members;
    struct cut *cuts;
    size_t cut_count;
    unsigned f;              /* of an author's mirrors, by the first roster */
    uint64_t write_every_ms; /* per author; 0: nobody writes */
    struct oracle oracle;
    struct lag lag, confirm; /* from the author's signature to each other node's disk; to its quorum */
    uint64_t messages, bytes, copies, entries, crashes, stores, cosignatures;
    uint64_t next_request;
};

void world_open(struct world *w, const struct settings *s);
void world_close(struct world *w);
void world_run(struct world *w, uint64_t ms);
uint64_t chance(struct world *w, uint64_t below);
bool chance_of(struct world *w, uint64_t of_10000);
struct set set_of_chance(struct world *w); /* each node, or not */
void world_trace(struct world *w, uint32_t node, const char *format, ...) __attribute__((format(printf, 3, 4)));
uint32_t world_roster(struct world *w, const struct set *in, uint32_t rekeyed); /* ret: its number */
void node_roster(struct world *w, uint32_t id, uint32_t roster);
void node_start(struct world *w, uint32_t id);
void node_crash(struct world *w, uint32_t id);
void node_copy(struct world *w, uint32_t id);     /* a copy of its disk is made */
void node_set_back(struct world *w, uint32_t id); /* crashes, and its disk comes back as in the copy */
void world_cut(struct world *w, const struct set *from, const struct set *to); /* one way */
void world_heal(struct world *w);
void world_show(struct world *w); /* somebody is shown a checkpoint at the door */

/* ---- between the files */
enum {
    EV_MSG,
    EV_TIMEOUT,
    EV_DIAL,
    EV_STORE,
    EV_COSIGN,
    EV_COMMIT,
    EV_SIGN,
    EV_WRITE,
    EV_FORK,
    EV_SEARCH,
    EV_TICK,
    EV_RESEND,
    EV_FORGE
};
void later(struct world *w, uint64_t ms, uint8_t type, uint32_t node, uint32_t peer, struct msg *p, uint64_t a);
bool is_cut(const struct world *w, uint32_t from, uint32_t to);
void send(struct world *w, const struct msg *m, bool to_lose);
void reply(struct world *w, const struct msg *request, struct msg *answer);
uint64_t note_tag(const struct world *w, uint32_t author, struct head h);
/* With the key that the mirror has in this roster. */
uint64_t cosign_tag(const struct world *w, uint32_t roster, uint32_t mirror, uint32_t author, struct head h);
struct tree_head to_core(const struct world *w, uint32_t author, struct head h);
struct head from_core(const struct tree_head *h);         /* (NOBODY, size) when it is no head of ours */
uint32_t author_of(const struct world *w, uint32_t node); /* index of its log, or NOBODY */
/* An author's mirrors, by the roster that it goes by; how many of them are in the set. */
size_t mirrors_of(const struct world *w, uint32_t author, uint32_t ret[COSIGN_MIRRORS_MAX]);
unsigned mirrors_in(const struct world *w, uint32_t author, const struct set *s, unsigned *ret_quorum);
void rosters_free(struct world *w);
struct msg *msg_copy(const struct msg *m);
void msg_free(struct msg *m);
uint64_t mix(uint64_t x);

void owner_event(struct world *w, struct event *e);
void owner_message(struct world *w, struct node *n, struct msg *m);
void owner_start(struct world *w, struct node *n);
void owner_roster(struct world *w, struct node *n);
void owner_stop(struct node *n);
void owner_act(struct world *w, struct node *n); /* carries out what its core has decided */

void actor_open(struct world *w, struct node *n);
void actor_close(struct node *n);
void actor_event(struct world *w, struct event *e);
void actor_message(struct world *w, struct node *n, const struct msg *m);

/* ---- the oracle (oracle.c) */
void oracle_open(struct world *w);
void oracle_close(struct world *w);
void violate(struct world *w, const char *property, const char *format, ...) __attribute__((format(printf, 3, 4)));
void oracle_cosigned(struct world *w, const struct node *n, uint32_t author, struct head h);
void oracle_signed(struct world *w, const struct node *n, uint32_t author, struct head h);
void oracle_confirmed(struct world *w, uint32_t author, struct head h, const struct set *signed_by);
void oracle_append(struct world *w, const struct node *n, uint32_t author);
void oracle_ready(struct world *w, struct node *n);
void oracle_frozen(struct world *w, const struct node *n, uint32_t author);
void oracle_stored(struct world *w, uint32_t author, uint64_t from, uint64_t to);
/* Everything honest holds everything, and the proof of every fork that honest nodes can see. */
bool world_is_whole(struct world *w);
void oracle_end(struct world *w);

#endif
