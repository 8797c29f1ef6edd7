/* inside: what the files of the gossip core share; nobody else includes it.
 *
 * Each file may call those above it in this list, never one below:
 *
 *   table.c    names, rosters, committees, the overlay; shared between cores of one process
 *   batch.c    what was decided, until the owner takes it
 *   lookup.c    finds authors, edges, roles; when to look again
 *   call.c     peers and what is under way to them; back-off
 *   fork.c     heads that do not fit: SEARCH, frozen authors, the flood
 *   round.c    the own log's rounds; segments pushed to its mirrors
 *   pull.c     frontiers, claims, GET
 *   arrival.c  segments that came: stored, cosigned, answered
 *   boot.c     the questions at start, recovery, READY
 *   gossip.c   every event comes in here, and goes to the file whose matter it is; who gets what first
 *
 * Memory: an author is allocated when something is said about it, a peer when it is called; an edge is one author's log
 * towards one peer. Peers have slots, so that sets of them are bits. */
#ifndef ENFILADE_NODE_GOSSIP_INSIDE_H
#define ENFILADE_NODE_GOSSIP_INSIDE_H

#include "node/gossip/gossip.h"

#define NEVER UINT64_MAX
#define ME 0u         /* this node's number */
#define SLOTS_MAX 64u /* peers: at most 16 mirrors and 8 neighbours, or 16 in all, and those that are leaving */
#define RECENT_MAX 3u
#define DOUBTS_MAX 8u
#define PAGE_MAX GOSSIP_PAGE_MAX
#define PAGES_MAX 64u /* of one exchange: GOSSIP_NODES_MAX / PAGE_MAX, and some */
#define ROUNDS_MAX 4u
#define FORMER_MAX 4u
#define GRACE_MS 100u  /* what is on its way by push is not asked for yet */
#define SECOND_MS 400u /* a GET is silent: another peer is asked too */
#define ROUND_LONGEST_MS GOSSIP_CALL_MS

/* ---- table.c */
enum { ROLE_IN = 1, ROLE_AUTHOR = 2, ROLE_MIRROR = 4 };
struct registry; /* names, numbered; only grows; shared */
struct sheet;    /* one roster, immutable; shared, counted */

struct gossip_committee {
    size_t count;
    uint32_t node[COSIGN_MIRRORS_MAX];
};
int registry_new(struct registry **ret);
struct registry *registry_ref(struct registry *b);
void registry_unref(struct registry *b);
int registry_put(struct registry *b, struct bytes name, uint32_t *ret_index);
uint32_t registry_find(const struct registry *b, struct bytes name); /* GOSSIP_NONE */
const char *registry_name(const struct registry *b, uint32_t index);
uint32_t registry_count(const struct registry *b);
/* The same object again for the same roster. Indexes are the registry's. */
int sheet_make(struct registry *b, const struct gossip_member *members, size_t count, struct sheet **ret);
struct sheet *sheet_ref(struct sheet *s);
void sheet_unref(struct sheet *s); /* NULL is fine */
unsigned sheet_roles(const struct sheet *s, uint32_t index);
bool sheet_is_overlay(const struct sheet *s);
void sheet_committee(const struct sheet *s, const struct registry *b, uint32_t author, struct gossip_committee *ret);
size_t sheet_neighbours(const struct sheet *s, uint32_t node, uint32_t ret[GOSSIP_DEGREE]);
size_t sheet_mirrors(const struct sheet *s, uint32_t *ret, size_t max); /* nodes with the role mirror, up to max */

/* ---- state */
enum {
    EDGE_ACKED = 1,    /* `acked` is what the peer said, not a guess */
    EDGE_SENDING = 2,  /* a segment is on its way */
    EDGE_FORK = 4,     /* the peer has acknowledged the fork */
    EDGE_FORKING = 8,  /* the fork is on its way */
    EDGE_DIFFERS = 16, /* the peer says another root for our size */
};
struct edge {
    uint64_t acked;         /* the peer holds this much */
    uint64_t told, telling; /* of our size it knows; is being told */
    uint64_t claimed;       /* it says it holds; since the last full exchange */
    uint64_t retry_at;      /* not before: segments and GET of this author */
    uint64_t believed_at;   /* not before: another root that it says and does not show */
    uint32_t retry_ms;
    uint8_t flags, strikes;
};

struct doubt { /* a head that may not go with what is held */
    struct tree_head head;
    uint32_t peer;  /* GOSSIP_NONE: it was shown */
    bool is_signed; /* its author signed it; else a peer says so, one at a time */
    bool conflicts; /* the store says that its entries do not continue what is held */
    uint64_t since_ms;
};

struct author {
    uint32_t node;
    bool frozen;    /* neither stored nor cosigned */
    bool forked;    /* the proof is at the owner: frozen, and everybody is told */
    bool whole;     /* held.root is known */
    bool searching; /* doubts[0] is at the owner */
    uint8_t doubt_count, recent_at;
    uint16_t edge_count;
    uint64_t previous; /* held before it last grew */
    struct tree_head held, newest, cosigned, floor;
    struct tree_head recent[RECENT_MAX]; /* heads that were held, the present one too */
    struct doubt *doubts;                /* DOUBTS_MAX, when there was one */
    struct edge *edges;                  /* by slot */
    uint64_t storing;                    /* job at the store */
    uint64_t pulling[2];                 /* calls: the second when the first is silent */
    uint64_t second_at;
    uint64_t pull_at;
    uint64_t push_by;  /* a busy author's next push comes before; 0: it has not pushed yet */
    bool is_busy;      /* its last push did */
    uint64_t wanted;   /* what the peer that was asked last had claimed */
    uint64_t batch_at; /* no GET before: the last one brought all that was wanted */
};

enum { PEER_NEIGHBOUR = 2, PEER_MIRROR = 4 };
enum call_type { CALL_NONE, CALL_SEGMENT, CALL_GET, CALL_FRONTIER, CALL_BOOT, CALL_FORK };
struct gossip_call {
    uint64_t id;
    enum call_type type;
    uint32_t author;
    uint64_t from, began_ms;
    struct tree_head head;
    bool is_spare;
};
struct peer {
    uint32_t node;
    uint8_t slot, flags, call_count;
    bool connected, telling; /* telling: a frontier is on its way */
    bool full;               /* the exchange under way is a full one */
    bool mine_done;          /* all of ours was told in it */
    bool is_behind;          /* its last answer to a segment ended before that segment's head */
    uint8_t pages, boot_pages;
    bool boot_asked, boot_done;
    uint64_t boot_size; /* of the own log, by its answer */
    uint32_t boot_after, mine_after, theirs_after;
    uint64_t seen_ms, retry_at, wake_at, full_at, changes_at, changed_ms;
    uint64_t rests_until; /* a mirror is sent no head before; 0: it does not rest */
    uint64_t spare_until; /* before this time, the mirror may store a head without cosigning it */
    uint64_t deferred;    /* the size of the last head that it stored in this way */
    uint32_t retry_ms;
    struct gossip_call calls[GOSSIP_CALLS_PER_PEER];
};

struct round {
    struct tree_head head;
    uint64_t began_ms, signed_by; /* bits of slots */
    bool confirmed, has_majority;
    uint8_t former_count;
    struct sheet *former[FORMER_MAX]; /* rosters that were in force while it was under way */
};

enum arrival_state { ARRIVAL_WAITS, ARRIVAL_STORES, ARRIVAL_COSIGNS };
struct arrival {
    uint64_t id, request;
    enum arrival_state state;
    bool has_request, is_spare;
    uint32_t author, peer;
    uint64_t from, to, size;
    struct tree_head head;
    enum gossip_result result;
};

enum stage { STAGE_IDLE, STAGE_ASKING, STAGE_RECOVERING, STAGE_READY };
struct gossip {
    struct gossip_settings s;
    struct registry *registry;
    struct sheet *sheet; /* NULL before the first roster */
    uint32_t me;         /* index in the registry */
    enum stage stage;
    bool halted, recover_failed, uses_majority;
    uint64_t now, wake_at, last_id;
    struct author **authors; /* by number */
    uint32_t author_count, author_cap;
    struct peer *peers[SLOTS_MAX];
    struct round rounds[ROUNDS_MAX]; /* oldest first */
    unsigned round_count;
    uint64_t round_ms, late_ms, overdue_ms; /* resting mirrors join a late round, and spare ones an overdue one */
    uint64_t late_at; /* of the round under way. Not part of wake_at: its quorum takes it back, and nobody is woken */
    uint64_t batch_phase_ms; /* where this node's batches begin, so that not all nodes fetch at once */
    struct tree_head confirmed;
    struct tree_head best; /* of the own log, by the answers at start */
    uint32_t best_peer;
    uint64_t recover_at;
    struct arrival *arrivals; /* by age */
    size_t arrival_count, arrival_cap;
    struct gossip_batch batch;
    int batch_error; /* why an action was lost; it stays */
};

/* ---- lookup.c */
uint32_t to_node(const struct gossip *g, uint32_t index); /* the core's number of what has this index in the registry */
unsigned roles_of(const struct gossip *g, uint32_t node);
bool is_author(const struct gossip *g, uint32_t node);      /* by the roster; or this node */
bool is_mirror_of(const struct gossip *g, uint32_t author); /* this node is */
struct author *author_find(const struct gossip *g, uint32_t node);
struct author *author_get(struct gossip *g, uint32_t node); /* NULL: no memory */
struct edge *edge_find(const struct author *a, const struct peer *p);
struct edge *edge_get(struct author *a, const struct peer *p); /* NULL: no memory */
/* Known to be wrong or right without asking: -1 it differs from what was held, 1 the same, 0 cannot be told. */
int head_compare(const struct author *a, const struct tree_head *head);
void wake_at(struct gossip *g, uint64_t ms);
uint64_t jittered(struct gossip *g, uint64_t ms); /* [ms/2, ms] */

/* ---- batch.c */
void batch_add(struct gossip *g, const struct gossip_action *a); /* copies it, with its items */
#define ACT(g, ...) batch_add(g, &(const struct gossip_action){__VA_ARGS__})

/* ---- call.c */
struct peer *peer_find(const struct gossip *g, uint32_t node);
int peers_choose(struct gossip *g); /* after a new roster; an error changes nothing */
bool peer_can_call(struct gossip *g, struct peer *p);
struct gossip_call *call_begin(struct gossip *g, struct peer *p, enum call_type type, uint32_t author);
/* Takes the call out of its peer; false: unknown. */
bool call_end(struct gossip *g, uint64_t id, struct peer **ret_peer, struct gossip_call *ret);
void peer_answered(struct gossip *g, struct peer *p);
void peer_failed(struct gossip *g, struct peer *p);
void peer_later(struct gossip *g, struct peer *p, uint64_t at_ms); /* it is served again then */
void edge_failed(struct gossip *g, struct peer *p, struct edge *e);
void edge_later(struct gossip *g, struct peer *p, struct edge *e, uint64_t ms);

/* ---- fork.c */
void doubt_add(struct gossip *g, struct author *a, uint32_t peer, const struct tree_head *head); /* it is signed */
void doubt_claim(struct gossip *g, struct author *a, const struct peer *p, const struct tree_head *head);
void doubt_conflict(struct gossip *g, struct author *a, uint32_t peer, const struct tree_head *head);
void doubts_check(struct gossip *g, struct author *a);
bool doubts_wait(struct gossip *g, const struct author *a); /* a signed one is being searched, or is to be next */
void search_over(struct gossip *g, struct author *a);
void author_freeze(struct author *a);
bool fork_found(struct gossip *g, struct author *a); /* true: it is the own log, and halts with this */
void fork_send(struct gossip *g, struct peer *p);

/* ---- round.c */
void round_wake(struct gossip *g,
                uint64_t by_ms); /* rests that would end by then end now; all who are due are sent the newest round */
void round_check(struct gossip *g);                                   /* begin one? confirmed? */
bool round_is_settled(const struct gossip *g, const struct round *r); /* the next one need not wait for it */
void round_roster(struct gossip *g, struct sheet *former);
void rounds_free(struct gossip *g);
void push_peer(struct gossip *g, struct peer *p); /* the own log, if it is due */
void push_answered(struct gossip *g, struct peer *p, const struct gossip_call *c, enum gossip_result result,
                   uint64_t size, bool cosigned, uint64_t retry_after_ms);
void push_failed(struct gossip *g, struct peer *p, const struct gossip_call *c);

/* ---- pull.c */
void frontier_send(struct gossip *g, struct peer *p);
void frontier_answered(struct gossip *g, struct peer *p, const struct gossip_item *items, size_t count, uint32_t next);
void frontier_failed(struct gossip *g, struct peer *p);
void frontier_changed(struct gossip *g, const struct author *a);
void frontier_request(struct gossip *g, uint32_t peer, uint64_t request, const struct gossip_item *items, size_t count,
                      uint32_t after, bool with_notes);
void peer_forget(struct gossip *g, struct peer *p); /* what it said it holds */
/* is_signed: it came with a note that holds. */
void claim(struct gossip *g, struct peer *p, uint32_t node, const struct tree_head *head, bool is_signed);
void pull_soon(struct gossip *g, struct author *a, uint64_t ms);
/* Somebody holds more: soon, but after what is on its way. */
void pull_unless_pushed(struct gossip *g, struct author *a);
void pull_try(struct gossip *g, struct author *a);
void pull_stored(struct gossip *g, struct author *a); /* what a GET brought is stored */
void pull_over(struct author *a, const struct gossip_call *c);
void pull_answered(struct gossip *g, struct peer *p, const struct gossip_call *c, enum gossip_result result,
                   uint64_t size, uint64_t retry_after_ms);
void pull_failed(struct gossip *g, struct peer *p, const struct gossip_call *c);

/* ---- arrival.c */
/* What is held of an author grew, or got its root; or nothing changed. */
void author_grew(struct gossip *g, struct author *a, const struct tree_head *newest, uint64_t held);
void arrival_pushed(struct gossip *g, const struct arrival *j);
void arrival_pulled(struct gossip *g, struct peer *p, const struct gossip_call *c, uint64_t from, uint64_t to,
                    const struct tree_head *head);
void arrival_stored(struct gossip *g, uint64_t id, enum gossip_result result, uint64_t held,
                    const struct tree_head *head);
void arrival_cosigned(struct gossip *g, uint64_t id, bool ok);

/* ---- boot.c */
void boot_ask(struct gossip *g, struct peer *p);
/* True: that was the last page of p's answer, and boot_check may say more now. */
bool boot_answer(struct gossip *g, struct peer *p, const struct gossip_item *items, size_t count, uint32_t next);
bool boot_check(struct gossip *g); /* enough answers? True: READY, just now */
void boot_tick(struct gossip *g);

#endif
