/* inside: what the files of this folder share. Private to them.
 *
 * The declarations stand in the order of the files: each calls only those before it, and mesh.c
 * comes last. Everything is the loop's, but what `run` of a job does. Events are told to the core
 * where they happen; what it decides is carried out at the end of the loop's turn, by mesh_act. */
#ifndef ENFILADE_NODE_MESH_INSIDE_H
#define ENFILADE_NODE_MESH_INSIDE_H

#include "node/base/leaf.h"
#include "node/ledger/departed_logs.h"
#include "node/ledger/figures.h"
#include "node/ledger/mirror.h"
#include "node/ledger/retention.h"
#include "node/replication/carrier/hello.h"
#include "node/replication/carrier/nng.h"
#include "node/replication/mesh.h"
#include "proto/frame.h"
#include <assert.h>

#define MESH_ME 0u         /* this node's number: the core puts it first */
#define MESH_NOTES_SEEN 4u /* notes of one author that peers showed */
/* Those that workloads showed and that are in doubt: peers cannot push these out. Enough for the walks of a few
 * seconds, which the log may take to get here. */
#define MESH_NOTES_SHOWN 32u
#define MESH_ROUNDS 4u
#define MESH_WAITS_MAX 4096u
#define MESH_SERVING_MAX 8u                         /* requests of one peer at a time; then Busy */
#define MESH_BYTES_PER_S (8u * 1024u * 1024u)       /* that one peer may send and be sent in answers */
#define MESH_REQUESTS_PER_S 1000u                   /* of one peer; some count for more (serve.c) */
#define MESH_STRANGER_PER_S 50u                     /* requests that need no session, of one connection */
#define MESH_STRANGERS_MAX 512u                     /* connections that are counted at a time */
#define MESH_RETRY_MS 100u                          /* what a peer over its limits is told */
#define MESH_TOKEN_MS 2000u                         /* for a cosignature */
#define MESH_SEGMENT_MS 8000u                       /* for a mirror's answer, which may wait in a slow token's queue */
#define MESH_SILENCE_MS 500u                        /* a peer that owes an answer is probed after this time */
#define MESH_PROBE_MS 1500u                         /* for the answer to a probe */
#define MESH_REDIAL_MS 1500u                        /* a release waits this long for connections that are replaced */
#define MESH_GROWTH_PER_MS 256u                     /* bytes of one log, for each millisecond by its entries' times */
#define MESH_GROWTH_MAX (UINT64_C(1) << 30)         /* and so many more at once */
#define MESH_GROWTH_ENTRY 64u                       /* what an entry takes in the store besides its bytes */
#define MESH_CONFIRMED_MS 250u                      /* between two confirmed notes for one mirror */
#define MESH_KEEP_MS 1000u                          /* between two commits of the own confirmed note, */
#define MESH_KEEP_BURST UINT64_C(8)                 /* once so many have come faster */
#define MESH_QUORUM_MS 600000u                      /* between two confirmed notes of another log that are verified */
#define MESH_FRESH_MAX 256u                         /* the newest own entries, which the loop may read */
#define MESH_GROUP_MAX 64u                          /* segments in one commit */
#define MESH_SAID_MS 60000u                         /* before the operator is told the same of the store again */
#define MESH_EVIDENCE_MAX 64u                       /* EVIDENCE entries that wait to be written */
#define MESH_FRONTIER_MS 1000u                      /* before what a FRONTIER entry left over */
#define MESH_FRONTIER_ITEMS 64u                     /* in one */
#define MESH_ANSWER_BYTES (RECORD_PEER_MAX - 4096u) /* of items in one frontier */

struct note_seen {
    struct tree_head head;
    struct buf note;   /* empty: none */
    uint64_t again_ms; /* shown: it contradicts what is held, and nobody has proven it yet: the next search */
};

enum session_state { SESSION_NONE, SESSION_ASKING, SESSION_OPEN };

struct member { /* by the core's number; numbers and names stay */
    char name[NAME_MAX_LEN + 1], address[64];
    bool active, has_log, is_mirror; /* of the roster in force; has_log: it has the role hsm */
    struct note_key log, mirror;
    uint8_t identity[HASH_LEN]; /* SHA-256 of the certificate that the carrier has; zero: none */
    bool unset;                 /* the carrier did not take it; that was said */
    bool up;                    /* the carrier's connection */
    bool greeted;               /* it has opened a session with this node since the last tick */
    enum session_state session_state;
    uint8_t session[HELLO_SESSION_LEN];
    char release[33]; /* as it said with the session; empty: it did not */
    uint64_t hello_at_ms, hello_wait_ms, called_ms;
    unsigned serving;
    unsigned call_count;               /* calls to it that are under way */
    uint64_t silent_since_ms;          /* its last answer, or the first of these calls if that is later */
    bool is_probed;                    /* a probe is under way */
    bool is_unresponsive;              /* the last probe got no answer */
    bool is_state_asked;               /* a PeerStateGet is under way */
    uint64_t state_asked_ms;           /* when the last one was due */
    uint64_t fault;                    /* as in its last PeerState */
    uint64_t owes_since_ms;            /* the first segment of the own log that it has not cosigned; 0: none */
    uint64_t redial_at_ms;             /* its connection is not replaced for that reason again before this time */
    int64_t bytes_left, requests_left; /* in thousandths; below zero: answers were larger than what was left */
    uint64_t earned_ms;                /* until when these two are counted; 0: never yet */
    struct note_seen seen[MESH_NOTES_SEEN];
    unsigned seen_next;
    struct note_seen shown[MESH_NOTES_SHOWN];
    struct tree_head contradicted;  /* the last of these that the operator was told of */
    uint8_t checked_hash[HASH_LEN]; /* the last note that was verified, and what it says */
    struct tree_head checked;
    bool checked_ok;
    struct buf fork;                    /* the first that is known, as bytes of Fork */
    bool fork_told;                     /* the node itself was, since it or we connected last */
    bool damaged;                       /* what is stored of it does not hold: neither stored nor cosigned */
    char words[257];                    /* about that; as long as AuditPeer.text may be */
    struct tree_head recorded;          /* last head that was recorded as cosigned */
    struct tree_head cosigned;          /* last head that the token signed, */
    uint8_t cosignature[COSIGN_LEN];    /* and what it gave */
    uint64_t quorum_size, quorum_at_ms; /* its confirmed note that is stored here; when another one is wanted */
    uint64_t prune_size;                /* its log up to the last PRUNE entry that came */
    bool news;                          /* an entry that is no FRONTIER came since the last FRONTIER entry */
    struct retention_said said;         /* by PRUNE entries of its log */
    uint64_t grown, grown_ms; /* bytes of its log beyond what it may grow by, at the time of its entry grown_ms */
    uint64_t grown_at_ms;     /* when that was counted, by mesh_now */
    uint64_t missed_ms; /* of the time before this node started, what its log has not used up; 0 for who joined since */
    bool grown_said;    /* that it grows too fast */
    bool is_ahead_logged;    /* that its entries are dated in the future */
    struct tree_head listed; /* in FRONTIER entries since the start; size 0: not yet */
    uint64_t told, told_ms;  /* size of the own confirmed head that this session was sent, and when */
};

struct incoming { /* a request that is not answered yet */
    uint64_t request;
    uint32_t peer;
    struct message *message; /* NULL: a job has it */
    bool with_notes, cosigned;
    uint8_t cosignature[COSIGN_LEN]; /* for its answer, once cosigned */
    struct incoming *next;
};

struct stranger {             /* a connection that asked for something without a session */
    uint64_t guest, since_ms; /* since_ms 0: free */
    unsigned count;           /* in the second that began then */
};

struct mesh_call { /* to a peer; mesh_call_send takes it over */
    struct mesh *mesh;
    uint64_t number; /* the core's */
    uint32_t peer, author;
    struct tree_head head;
    unsigned deadline_ms;
    bool with_notes, is_spare;
    bool taken; /* done has kept the answer */
    struct search *search;
    /* Once, never from inside mesh_call_send. answer NULL: none came, or one of no sense. */
    void (*done)(struct mesh_call *c, struct message *answer);
    struct mesh_call *next; /* late, or waiting for the same read */
};

struct mesh_job { /* on a pool's thread; mesh_job_submit takes it over */
    struct worker_job worker;
    struct mesh *mesh;
    void (*run)(struct mesh_job *j);
    void (*done)(struct mesh_job *j); /* on the loop, once, never from inside mesh_job_submit; j is freed afterwards */
    struct err err;                   /* ERR_CLOSED: was not run */
    uint64_t number, request;         /* the core's job or call; the carrier's request */
    uint32_t peer, author;
    char name[NAME_MAX_LEN + 1];
    bool own; /* the own log */
    struct note_key log;
    struct mirrors mirrors;
    struct message *message;
    struct mesh_call *call;
    struct search *search;
    uint64_t from, to, index;
    struct tree_head floor;
    struct tree_head head;
    bool flag;
    bool pruned; /* the peer lacks what is not kept any more */
    struct buf note, confirmed, bytes;
    struct segment_out segment;
    struct proof_out proof;
    struct mirror_state state;
    struct mirror_storing storing;
    struct mesh_job *next; /* late, or in a group */
};

struct store_group { /* segments for one commit: all that came while the last one was written */
    struct worker_job worker;
    struct mesh *mesh;
    struct mesh_job *waiting, *writing; /* oldest first; `writing` is the store thread's */
};

struct got { /* a segment that a peer gave, until the core has decided what becomes of it */
    uint64_t call;
    struct message *message;
    struct got *next;
};

struct cosigning { /* one own head on its way to the mirrors; size 0: none */
    struct tree_head head;
    struct buf note;
    uint32_t from[COSIGN_MIRRORS_MAX]; /* whose cosignature */
    uint8_t cosignature[COSIGN_MIRRORS_MAX][COSIGN_LEN];
    size_t count;
    size_t enough; /* so many made its quorum, and its note is not made yet; else 0 */
};

struct departed_pruning { /* while it has a roster, a job owns it */
    struct document *roster;
    struct departed_logs_scan round;
    uint64_t now_ms, at_ms; /* at_ms: of the next round */
};

enum mesh_phase { MESH_LOADING, MESH_STARTING, MESH_RECOVERING, MESH_OPEN, MESH_HALTED };

struct mesh {
    struct node *node;
    const struct leaf *leaf;
    uv_loop_t *loop;
    struct gossip *gossip;
    struct hello *hello;
    /* As of the last mesh_roster_changed. While the shelf has none (a new root gave the role to
     * others, and their first roster is not here yet) gossip goes on with the one before. */
    struct document *roster;
    struct carrier *carrier;       /* NULL: not started, or stopping */
    uint8_t carrier_has[HASH_LEN]; /* SHA-256 of certificate and anchors */
    enum mesh_phase phase;
    bool stopping, carrier_gone;
    bool has_new_work; /* the last tick began something, and the next may go on with it */
    uint64_t ticked_ms;
    uint64_t looked_ms;       /* at what was shown */
    uint64_t connect_ms;      /* when carrier and peers are set next; 0: nothing changed and nothing failed */
    uint64_t redial_until_ms; /* until then, a connection may be missing because it is being replaced */
    uint64_t roster_ms;       /* when the shelf's roster is tried again; 0: it was taken over */
    char connect_said[ERR_TEXT_MAX];
    size_t busy; /* calls, jobs, questions to token and log under way */
    void (*ready)(void *arg, const struct err *err);
    void *ready_arg;
    void (*stopped)(void *arg);
    void *stopped_arg;
    bool told; /* ready was called */
    struct err halted;
    struct err fault; /* by mesh_set_fault */
    uint64_t said_ms;
    char said[ERR_TEXT_MAX];
    char storage_said[ERR_TEXT_MAX]; /* what is wrong with storing others' logs, until it goes well again */
    uint64_t storage_said_ms;

    struct member *members[GOSSIP_NODES_MAX];
    uint32_t member_count;
    struct incoming *incoming;
    struct mesh_call *late_calls;
    struct mesh_job *late_jobs;
    struct store_group group;
    struct mesh_job *reading; /* of the own log, for the mirrors that this turn sends the same */
    struct got *got;
    struct stranger strangers[MESH_STRANGERS_MAX];

    struct tree_head newest; /* of the own log, by mesh_own_signed: the store may not have its note yet */
    struct buf newest_note;
    uint64_t batch_until_ms; /* see mesh_token_load; 0: no release has waited since that checkpoint */
    struct cosigning rounds[MESH_ROUNDS];
    unsigned rounds_next;
    struct tree_head confirmed;
    uint64_t confirmed_ms; /* monotonic; 0: nothing since the start */
    struct buf confirmed_note;
    size_t confirmed_signed_len; /* of it, before the cosignatures */
    bool is_confirmed_unsaved;   /* the store has an older one */
    uint64_t keep_ms;            /* MESH_KEEP_MS further for each one that it got */
    struct tree_head majority;   /* the newest that only a majority had cosigned; it is not stored */
    struct buf majority_note;
    struct mesh_wait *waits, *waits_last;
    size_t wait_count;
    struct figures figures;

    struct search *searches;
    uint8_t evidence[MESH_EVIDENCE_MAX][HASH_LEN];
    size_t evidence_count;
    bool evidence_writing;
    struct log_append evidence_append;
    struct recovery *recovery;
    struct frontier_entry *frontier;
    bool frontier_writing;
    uint64_t frontier_ms;                 /* no FRONTIER entry before */
    uint64_t news_count, news_ms;         /* entries of others since the last one, and when the first came */
    char frontier_last[NAME_MAX_LEN + 1]; /* the last that was named in a FRONTIER entry */
    struct scrub *scrub;
    struct pruning *pruning;
    bool prune_busy, prune_said; /* said: in this round, so that the next one comes soon */
    uint32_t prune_author;
    uint64_t prune_at, fill_at; /* the next round; the next look at how full the store is */
    bool is_store_new;          /* store_is_new, as of that look */
    struct departed_pruning departed_pruning;
};

/* Monotonic, ms. */
static inline uint64_t mesh_now(const struct mesh *m)
{
    return clock_monotonic_ms(&m->node->clock);
}

/* One of `busy` is over. */
static inline void mesh_leave(struct mesh *m)
{
    assert(m->busy > 0);
    m->busy--;
}

/* ---- members.c */
MUST_CHECK int members_roster(struct mesh *m, struct err *err); /* takes over the shelf's */
void members_mirrors(const struct mesh *m, uint32_t author, struct mirrors *ret);
void members_done(struct mesh *m);

/* ---- seen_checkpoints.c */
/* The head of a note that author's log key signed.
 * ERR_SIGNATURE, ERR_FORMAT, ERR_NOT_FOUND (has no log). */
MUST_CHECK int seen_checkpoints_verify(struct mesh *m, uint32_t author, struct bytes note, struct tree_head *ret);
void seen_checkpoints_add(struct mesh *m, uint32_t author, const struct tree_head *head, struct bytes note);
/* The note of that head; empty: none. A view until the next one is kept. */
struct bytes seen_checkpoints_find(const struct mesh *m, uint32_t author, const struct tree_head *head);
/* The search for that head is over. again: it contradicts what is held, but nothing proves it. */
void seen_checkpoints_searched(struct mesh *m, uint32_t author, const struct tree_head *head, bool again);
void seen_checkpoints_tick(struct mesh *m);

/* ---- rate_limit.c: true counts it */
bool rate_limit_unauthenticated(struct mesh *m, uint64_t guest);
bool rate_limit_member(struct mesh *m, struct member *o, size_t len, unsigned cost);

/* ---- mesh_job.c */
struct mesh_job *mesh_job_new(struct mesh *m, uint32_t author, void (*run)(struct mesh_job *j),
                              void (*done)(struct mesh_job *j)); /* NULL */
void mesh_job_submit(struct mesh_job *j, struct worker_pool *pool);
void mesh_job_run_now(
    struct mesh_job *j); /* instead of mesh_job_submit, for what does not block: run and done at once */
void mesh_job_finish_failed(struct mesh *m);  /* those that no pool took */
void mesh_job_join_group(struct mesh_job *j); /* instead of mesh_job_submit: j->storing is stored, with others */
void mesh_job_submit_group(struct mesh *m);   /* at the end of each turn */

/* ---- mesh_call.c */
struct mesh_call *mesh_call_new(struct mesh *m, uint32_t peer,
                                void (*done)(struct mesh_call *c, struct message *answer)); /* NULL */
void mesh_call_send(struct mesh_call *c, struct message *request);
void mesh_call_fail_later(struct mesh_call *c); /* it is done without an answer, by mesh_call_finish_failed */
void mesh_call_finish_failed(struct mesh *m);
struct bytes *mesh_call_session(struct message *m);   /* NULL: this type has none */
bool mesh_call_is_busy(const struct message *answer); /* "later": the peer lives */

/* ---- peer_state.c */
void peer_state_ask_if_due(struct mesh *m, uint32_t peer);
void peer_state_answer(struct mesh *m, struct incoming *in);
const char *peer_state_obstacle(const struct mesh *m, const struct member *o); /* NULL: it would cosign */

/* ---- probe.c */
void probe_if_silent(struct mesh *m, uint32_t peer); /* may later set the member's is_unresponsive */

/* ---- incoming.c */
struct incoming *incoming_find(struct mesh *m, uint64_t request);
/* These three take the request off the list, if it is there. */
void incoming_answer(struct mesh *m, uint64_t request, const struct message *answer);
void incoming_answer_error(struct mesh *m, uint64_t request, int code);
void incoming_answer_segment(struct mesh *m, uint64_t request, enum gossip_result result);
void incoming_drop_all(struct mesh *m);

/* ---- confirm.c */
void confirm_round(struct mesh *m, const struct tree_head *head, struct bytes note); /* this head is on its way now */
/* The own log has signed this. False: no memory; then it waits until it is stored. */
bool confirm_signed(struct mesh *m, const struct tree_head *head, struct bytes note);
/* The own checkpoint of that size if it is the newest or a round's, which the store need not have; else empty. */
struct bytes confirm_note(const struct mesh *m, uint64_t size);
/* The cosignature that came back for c->head: does it hold? It is kept when it belongs to the round. */
bool confirm_take(struct mesh *m, const struct mesh_call *c, struct bytes cosignature);
/* The core has just seen a quorum. What else comes in this turn stays out of the receipts. */
void confirm_enough(struct mesh *m);
/* A mirror has answered: up to where do all that are connected hold the own log now? */
void confirm_held(struct mesh *m);
void confirm_figures(const struct mesh *m, struct msg_audit *ret); /* views live until the next call */
void confirm_reached(struct mesh *m, const struct gossip_action *a);
void confirm_majority_reached(struct mesh *m, const struct gossip_action *a);
void confirm_follow_policies(struct mesh *m); /* tells the core whether one has `audit: majority` */
void confirm_save(struct mesh *m);            /* the newest confirmed note goes to the store now */
void confirm_tick(struct mesh *m);
void confirm_done(struct mesh *m, const struct err *why);

/* ---- search.c */
void search_start(struct mesh *m, const struct gossip_action *a);
/* Whose log has forked, by a proof that somebody shows? 0 also when one is kept already (the member's `fork`).
 * ERR_NOT_FOUND, and fork_verify's. */
int search_judge(const struct mesh *m, struct bytes fork, uint32_t *ret_author);
/* A verified fork: keep it, freeze its author, write it down; then request (0: none) is answered. */
void search_found(struct mesh *m, uint32_t author, struct bytes fork, uint64_t request);
void search_tick(struct mesh *m);
void search_done(struct mesh *m);

/* ---- recover.c */
void recover_start(struct mesh *m, const struct gossip_action *a);
void recover_tick(struct mesh *m);
void recover_done(struct mesh *m);

/* ---- frontier.c */
void frontier_tick(struct mesh *m);
void frontier_news(struct mesh *m, uint32_t author, const struct message *segment);
void frontier_done(struct mesh *m);

/* ---- copies.c */
void copies_store(struct mesh *m, const struct gossip_action *a);
/* Where a segment begins, for the core: 0 for a snapshot that may be taken. */
uint64_t copies_from(const struct mesh *m, uint32_t author, const struct msg_segment *s);
void copies_damaged(struct mesh *m, uint32_t author, const struct err *err); /* nothing unless ERR_INTEGRITY */
void copies_cosign(struct mesh *m, const struct gossip_action *a);
/* The segment that `call` brought, for the STORE that may follow; owned from here on. False: no memory, not taken. */
MUST_CHECK bool copies_offer(struct mesh *m, uint64_t call, struct message *segment);
void copies_drop_offers(struct mesh *m);  /* the core has decided */
void copies_read_run(struct mesh_job *j); /* j->from, own: towards j->note, or j->head; fills j->segment */

/* ---- send.c */
void send_segment(struct mesh *m, const struct gossip_action *a);
void send_flush(struct mesh *m); /* after the last send_segment of a turn */
void send_get(struct mesh *m, const struct gossip_action *a);
void send_frontier(struct mesh *m, const struct gossip_action *a);
void send_fork(struct mesh *m, const struct gossip_action *a);

/* ---- reply.c */
void reply_segment(struct mesh *m, const struct gossip_action *a);
void reply_get(struct mesh *m, const struct gossip_action *a);
void reply_frontier(struct mesh *m, const struct gossip_action *a);

/* ---- serve.c: see carrier_handlers */
void serve_request(void *mesh, uint64_t guest, uint64_t request, struct bytes record);

/* ---- peers.c */
/* Starts or renews the carrier, and sets its peers. An error is that of the carrier itself; a peer
 * that cannot be set keeps nobody else from it. What failed is tried again with a tick. */
MUST_CHECK int peers_connect(struct mesh *m, struct err *err);
void peers_connect_failed(struct mesh *m, const struct err *err); /* said once; code 0: it did not */
bool peers_are_waiting(const struct mesh *m);                     /* for a tick */
void peers_tick(struct mesh *m);

/* ---- prune.c */
void prune_tick(struct mesh *m);
void prune_done(struct mesh *m);

/* ---- prune_departed.c */
void prune_departed_tick(struct mesh *m);

#endif
