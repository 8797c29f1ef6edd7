/* gossip: what one node does about everybody's logs: decisions only.
 *
 * Pure: events in, a batch of actions out, time passed in; no I/O, no clock, bounded memory.
 * Author, mirror and cosigner in one. The core never calls its owner (node/replication, or a
 * simulator): the owner tells it events, takes the batch, carries it out and reports back.
 * The owner verifies signatures before an event; the core believes a head that it is given, and
 * never that a peer tells the truth about what it holds.
 *
 * A log is known by its size and root. Nodes are numbered by the core (gossip_roster) in a table that only grows.
 *
 *   own log:  own head ──► SEND_SEGMENT to the mirrors ──► cosignatures ──► q of them: CONFIRMED, next round
 *   others':  segment ──► STORE ──► stored ──► COSIGN ──► cosigned ──► ANSWER_SEGMENT
 *   repair:   FRONTIER at a (re)connection, every 30 s, and after changes; who is behind asks with SEND_GET
 *   start:    FRONTIER with notes to all mirrors ──► q answers: READY, or RECOVER first; before, nothing is signed
 *   fork:     two roots for one size, or a segment that does not continue what is stored: SEARCH ──► fork found
 *             ──► frozen, SEND_FORK to everybody first
 *
 * Rounds: one head of the own log is on its way to the mirrors at a time; the next begins when the last has its quorum
 * or GOSSIP_ROUND_MS passed (longer where quorums take longer), so that mirrors sign the same heads: for the own log
 * the note that goes with SEND_SEGMENT is head's, never a newer one. At most GOSSIP_CALLS_PER_PEER calls to a peer are
 * unanswered; a slow peer is a cursor (what it has acknowledged), never a queue. A peer that fails is tried again after
 * a time that doubles from GOSSIP_RETRY_MIN_MS to GOSSIP_RETRY_MAX_MS, with jitter. A frozen author's log is neither
 * stored further nor cosigned.
 *
 * A segment costs much the same with one entry as with a hundred, so only a quorum gets each head at once. A mirror
 * whose cosignature was not needed rests for up to GOSSIP_REST_MS and then gets all in one segment; sooner when a round
 * is late. Behind a quick quorum it waits GOSSIP_FOLLOW_MS even for the first head after a pause. Above
 * GOSSIP_DIRECT_MAX nodes not everybody is a mirror of every log. There the others hear of news from their neighbours
 * (gossip_neighbours) and fetch it; telling, fetching and resting all go by GOSSIP_BATCH_MS.
 *
 * A mirror whose cosignature was not needed is also a spare for GOSSIP_SPARE_MS. Its segments say so, and if its token
 * is slow it only stores them. It is asked to cosign the newest head when that time ends, when the other mirrors cannot
 * make a quorum, or when a round takes twice as long as the last one.
 *
 * With gossip_use_majority, a head also gets MAJORITY on its way to CONFIRMED. The next round still waits for the full
 * quorum, so that distant mirrors sign the same heads as near ones, unless too few mirrors work to make one. */
#ifndef ENFILADE_NODE_GOSSIP_GOSSIP_H
#define ENFILADE_NODE_GOSSIP_GOSSIP_H

#include "common/base/rng.h"
#include "common/ledger/cosign.h"
#include "common/ledger/head.h"

#define GOSSIP_NODES_MAX 5120u
#define GOSSIP_DIRECT_MAX 17u
#define GOSSIP_DEGREE 8u
#define GOSSIP_ROUND_MS 100u
#define GOSSIP_LATE_MS 20u /* a round is late when it takes so much longer than the last one */
/* Less the time that the mirror took to answer, so that all hold an entry within 250 ms. */
#define GOSSIP_REST_MS 200u
#define GOSSIP_REST_MIN_MS 150u
#define GOSSIP_QUICK_MS 10u  /* a quorum that takes no longer is not competed for: */
#define GOSSIP_FOLLOW_MS 50u /* the other mirrors get a head so much later at least, but before they would fetch it */
#define GOSSIP_BATCH_MS 5000u
#define GOSSIP_SPARE_MS 10000u
#define GOSSIP_FRONTIER_MS 30000u
#define GOSSIP_CHANGES_MS 1000u
#define GOSSIP_PAGE_MAX 128u /* items of one frontier message, so that it fits with notes of 16 cosignatures */
#define GOSSIP_CALLS_PER_PEER 4u
#define GOSSIP_CALL_MS 2000u /* the owner reports gossip_failed after this time; later if the peer is still signing */
#define GOSSIP_RETRY_MIN_MS 100u
#define GOSSIP_RETRY_MAX_MS 10000u
#define GOSSIP_RECOVER_MS 10000u
#define GOSSIP_STORES_MAX 256u  /* segments at the store at once; then peers are answered BUSY */
#define GOSSIP_BATCH_MAX 65536u /* actions: more than ten for each of GOSSIP_NODES_MAX */
#define GOSSIP_NONE UINT32_MAX

enum gossip_action_type {
    GOSSIP_SEND_SEGMENT, /* to peer: author's log from `from` on, towards head; as much as fits into one message. `call`
                          */
    GOSSIP_SEND_GET,     /* to peer: author's log from `from` on. `call` */
    GOSSIP_SEND_FRONTIER, /* to peer: items, after, with_notes. `call` */
    GOSSIP_SEND_FORK,     /* to peer: the fork of author. `call` */
    GOSSIP_STORE,  /* the segment that came with `request` (perhaps a while ago: keep it until its ANSWER) or as the
                      answer to `call` (in the batch of gossip_got, or never): verify and store; then gossip_stored(job).
                      cosigned: also record its head as cosigned if all of it is held then, and it goes with `floor` */
    GOSSIP_COSIGN, /* author, head: record it as cosigned unless that STORE did, if it goes with `floor`; then sign it;
                      then gossip_cosigned(job) */
    GOSSIP_ANSWER, /* `request`: SegmentAnswer{result, size, cosignature of `job` when it has one, retry_after_ms} */
    GOSSIP_ANSWER_GET,      /* `request`: a Segment of author from `from` on, as this node holds it */
    GOSSIP_ANSWER_FRONTIER, /* `request`: items, next. with_notes: the newest note of each that
                               the store has; of the asker's own log too where size is 0 */
    GOSSIP_CONFIRMED,       /* the own head has its quorum */
    GOSSIP_MAJORITY,        /* a majority of the mirrors has cosigned the own head, which is less than its quorum */
    GOSSIP_READY,           /* the own log may append, and others' heads may be cosigned */
    GOSSIP_RECOVER, /* the own log is behind what it once signed: peer has it up to head. Then gossip_own. Again,
                       perhaps with another peer, when that does not come within GOSSIP_RECOVER_MS */
    GOSSIP_SEARCH,  /* peer says head of author, which does not go with what is held: find the fork; then gossip_fork or
                       gossip_searched. peer GOSSIP_NONE: it was shown. One at a time per author */
    GOSSIP_HALT,    /* the own log forked (author = me): stop appending for ever. Others' logs are mirrored as before */
};
struct gossip_item { /* of a frontier */
    uint32_t node;
    struct tree_head head;
};
struct gossip_action {
    enum gossip_action_type type;
    uint32_t peer, author;
    uint64_t call;    /* a number of the core's for what is sent to a peer */
    uint64_t request; /* the owner's number for what a peer sent */
    uint64_t job;     /* a number of the core's for STORE and COSIGN */
    uint64_t from, size, retry_after_ms;
    struct tree_head head;
    struct tree_head floor; /* what this node may have cosigned before its disk was set back; size 0: nothing */
    enum gossip_result result;
    bool cosigned, with_notes;
    bool is_spare; /* SEND_SEGMENT: the quorum does not need this peer's cosignature */
    const struct gossip_item *items;
    size_t item_count;
    uint32_t after, next; /* pages of a frontier are by number of node; GOSSIP_NONE: from the first, that was all */
};

struct gossip_batch { /* owns its actions and their items */
    struct gossip_action *at;
    size_t count, cap;
};

struct gossip;
struct gossip_settings {
    const char *name;          /* of this node; it comes first in the table and may be in no roster */
    struct rng rng;            /* jitter only */
    const struct gossip *like; /* NULL, or a core whose table of names and rosters is shared: many in one process */
};
struct gossip_member {
    const char *name, *operator_;
    bool author, mirror; /* roles hsm, mirror */
};

/* ERR_NOMEM, ERR_FULL. */
MUST_CHECK int gossip_new(const struct gossip_settings *s, struct gossip **ret);
void gossip_free(struct gossip *g);
/* The roster in force. Nodes that are gone keep their number and what is held of them, but are neither called nor
 * counted; a quorum of the old and of the new mirrors is needed for the round that is under way. ERR_FULL (too many
 * that left still have calls to answer: again later), ERR_NOMEM: the one of before stays in force. */
MUST_CHECK int gossip_roster(struct gossip *g, const struct gossip_member *members, size_t count, uint64_t now_ms);
uint32_t gossip_number(const struct gossip *g, struct bytes name); /* GOSSIP_NONE */
const char *gossip_name(const struct gossip *g, uint32_t node);
uint32_t gossip_count(const struct gossip *g);
/* The mirrors of author's log: at most COSIGN_MIRRORS_MAX, the same for everybody (see roster_mirrors). */
size_t gossip_mirrors(const struct gossip *g, uint32_t author, uint32_t ret[COSIGN_MIRRORS_MAX]);

/* ---- actions */

/* What the core has decided since the last call, oldest first. Events may be told while the batch
 * is carried out; what they lead to is in the next one. *ret is always set, for gossip_batch_done.
 *
 * ERR_NOMEM, ERR_FULL (GOSSIP_BATCH_MAX): an action was lost. The core would wait for its result
 * for ever, so it decides nothing any more: this batch and all later ones are empty and fail. */
MUST_CHECK int gossip_take(struct gossip *g, struct gossip_batch *ret);
void gossip_batch_done(struct gossip_batch *b);

/* ---- events. Times are monotonic milliseconds and never fall. */

/* What the disk held at start: per author what is stored, and what was cosigned; forked: the proof of a fork is there,
 * and SEND_FORK can be served. Before start. */
void gossip_restore(struct gossip *g, uint32_t author, const struct tree_head *held, const struct tree_head *cosigned,
                    bool forked);
/* What is held of author does not hold any more: it is frozen here, and nobody is accused with it. */
void gossip_damaged(struct gossip *g, uint32_t author);
/* Nothing is held of this author any more: it left the roster long ago. */
void gossip_forget(struct gossip *g, uint32_t author);
/* Begins the questions; with no other mirror in the roster: READY at once. Without a roster: never. */
void gossip_start(struct gossip *g, uint64_t now_ms);
void gossip_tick(struct gossip *g, uint64_t now_ms); /* within about 20 ms of gossip_due_ms; sooner does no harm */
void gossip_own(struct gossip *g, const struct tree_head *head, uint64_t now_ms); /* the own log has signed this */
/* Says whether a policy has `audit: majority`. If so, the start needs only committee_start_quorum answers. */
void gossip_use_majority(struct gossip *g, bool is_used, uint64_t now_ms);
void gossip_hurry(struct gossip *g, uint64_t now_ms); /* the node is about to stop: its mirrors' rests end now */
void gossip_connected(struct gossip *g, uint32_t peer, uint64_t now_ms); /* a session with peer begins (again) */
/* A checkpoint of author was shown somewhere (a receipt at the door) and verified. */
void gossip_shown(struct gossip *g, uint32_t author, const struct tree_head *head, uint64_t now_ms);

/* A peer pushed [from, to) of author's log, under head (to <= head.size). Answered by GOSSIP_ANSWER: with a cosignature
 * only to the author itself, and never for a spare. */
void gossip_on_segment(struct gossip *g, uint32_t peer, uint64_t request, uint32_t author, uint64_t from, uint64_t to,
                       const struct tree_head *head, bool is_spare, uint64_t now_ms);
void gossip_on_get(struct gossip *g, uint32_t peer, uint64_t request, uint32_t author, uint64_t from, uint64_t now_ms);
void gossip_on_frontier(struct gossip *g, uint32_t peer, uint64_t request, const struct gossip_item *items,
                        size_t count, uint32_t after, bool with_notes, uint64_t now_ms);

/* Answers to calls. gossip_answered: to SEND_SEGMENT; to SEND_GET when there is no segment; to SEND_FORK (GOSSIP_STORED
 * when the peer has it now, GOSSIP_BAD when it does not take it: again later, and what else there is goes on);
 * GOSSIP_BUSY to any call: the peer lives and is asked again after retry_after_ms. A peer that names a node nobody here
 * knows as the next of a frontier has failed. With notes, an item is the head of its note. */
void gossip_answered(struct gossip *g, uint64_t call, enum gossip_result result, uint64_t size, bool cosigned,
                     uint64_t retry_after_ms, uint64_t now_ms); /* cosigned: the cosignature was verified and kept */
void gossip_got(struct gossip *g, uint64_t call, uint64_t from, uint64_t to, const struct tree_head *head,
                uint64_t now_ms); /* SEND_GET brought a segment */
/* SEND_FRONTIER brought items. verified: every one of them came with a note that holds (with_notes). next: as the peer
 * said. */
void gossip_frontier(struct gossip *g, uint64_t call, const struct gossip_item *items, size_t count, bool verified,
                     uint32_t next, uint64_t now_ms);
void gossip_failed(struct gossip *g, uint64_t call, uint64_t now_ms); /* no answer, or one that makes no sense */

/* Jobs. held: what is stored of the author now (its newest note's head in `head` may be larger). */
void gossip_stored(struct gossip *g, uint64_t job, enum gossip_result result, uint64_t held,
                   const struct tree_head *head, uint64_t now_ms);
void gossip_cosigned(struct gossip *g, uint64_t job, bool ok, uint64_t now_ms);
void gossip_fork(struct gossip *g, uint32_t author, uint64_t now_ms); /* a fork is proven and stored: freeze, flood */
void gossip_searched(struct gossip *g, uint32_t author, uint64_t now_ms); /* SEARCH found nothing */
/* Does this head still wait for its search, or for what is held to get there? */
bool gossip_doubts(const struct gossip *g, uint32_t author, const struct tree_head *head);

/* ---- what it knows */
struct gossip_author {
    struct tree_head held, cosigned; /* the last head that is stored here whole; cosigned by this node */
    bool active, frozen, mirror;
    uint64_t claimed; /* largest size that any peer says it holds */
};
void gossip_author(const struct gossip *g, uint32_t author, struct gossip_author *ret);
struct gossip_peer {
    bool connected;
    uint64_t acked;   /* of the own log */
    uint64_t seen_ms; /* last answer; 0: never */
};
void gossip_peer(const struct gossip *g, uint32_t peer, struct gossip_peer *ret);
uint64_t gossip_due_ms(const struct gossip *g); /* when there is something to tick or to take; UINT64_MAX: never */
unsigned gossip_ready_count(const struct gossip *g, unsigned *ret_needed); /* mirrors that answered at start */
const struct tree_head *gossip_round(const struct gossip *g); /* the head that mirrors are sent; NULL: none yet */
bool gossip_awaits_quorum(const struct gossip *g); /* for that head; not once it is late, or without mirrors */
/* True while that head lacks its quorum and enough mirrors to make one have not failed, however long they take. With
 * AUDIT_MAJORITY, also true while the same holds for a majority that is in use. */
bool gossip_expects_quorum(const struct gossip *g, enum audit_level level);
const struct tree_head *gossip_confirmed(const struct gossip *g); /* size 0: none yet */

/* The overlay above GOSSIP_DIRECT_MAX nodes: GOSSIP_DEGREE/2 cycles through all nodes, each in an order of its own that
 * follows from hashes of the names; a node's neighbours are those beside it. Same for everybody. */
size_t gossip_neighbours(const struct gossip *g, uint32_t node, uint32_t ret[GOSSIP_DEGREE]);

#endif
