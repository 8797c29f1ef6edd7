/* inside: the private types and functions that the files of this directory share.
 *
 * The declarations are grouped by file. Each file calls only those before it, and mesh.c comes last. Everything belongs
 * to the loop's thread, except for a job's `run`. Events are passed to the core (node/gossip) when they happen, and
 * mesh_act carries out its decisions at the end of the loop's iteration. A "note" is a signed checkpoint. */
#ifndef ENFILADE_NODE_MESH_INSIDE_H
#define ENFILADE_NODE_MESH_INSIDE_H

#include "common/base/minmax.h"
#include "common/documents/former_nodes.h"
#include "node/base/leaf.h"
#include "node/ledger/departed_logs.h"
#include "node/ledger/figures.h"
#include "node/ledger/mirror.h"
#include "node/ledger/names.h"
#include "node/ledger/retention.h"
#include "node/replication/carrier/hello.h"
#include "node/replication/carrier/nng.h"
#include "node/replication/mesh.h"
#include "proto/frame.h"
#include <assert.h>

#define MESH_ME 0u         /* this node's number: the core puts it first */
#define MESH_NOTES_SEEN 4u /* checkpoints of one author that peers have shown */
/* Checkpoints that workloads have shown and that the stored log does not prove yet. They have their own array, so that
 * peers cannot displace them. It holds the walks of a few seconds, which is how long the log may take to arrive
 * here. */
#define MESH_NOTES_SHOWN 32u
#define MESH_ROUNDS 4u
#define MESH_WAITS_MAX 4096u

#define MESH_SERVING_MAX 8u                   /* requests of one peer at a time; then Busy */
#define MESH_BYTES_PER_S (8u * 1024u * 1024u) /* that one peer may send and be sent in answers */
#define MESH_REQUESTS_PER_S 1000u             /* of one peer; some count for more (serve.c) */
#define MESH_STRANGER_PER_S 50u               /* requests that need no session, of one connection */
#define MESH_STRANGERS_MAX 512u               /* connections that are counted at a time */
#define MESH_RETRY_MS 100u                    /* the retry delay for a peer over its limits */

#define MESH_TOKEN_MS 2000u   /* for a cosignature */
#define MESH_SEGMENT_MS 8000u /* for a mirror's answer, which may wait in a slow token's queue */
#define MESH_SILENCE_MS 500u  /* a peer that owes an answer is probed after this time */
#define MESH_PROBE_MS 1500u   /* for the answer to a probe */
#define MESH_REDIAL_MS 1500u  /* a release waits this long for connections that are replaced */

#define MESH_GROWTH_PER_MS 256u             /* bytes of one log, for each millisecond by its entries' times */
#define MESH_GROWTH_MAX (UINT64_C(1) << 30) /* bytes that a burst may add to that */
#define MESH_GROWTH_ENTRY 64u               /* what an entry takes in the store besides its bytes */

#define MESH_CONFIRMED_MS 250u      /* between two confirmed notes for one mirror */
#define MESH_KEEP_MS 1000u          /* between two commits of this node's confirmed note */
#define MESH_KEEP_BURST UINT64_C(8) /* commits that may come faster than that */
#define MESH_QUORUM_MS 600000u      /* between two confirmed notes of another log that are verified */

#define MESH_FRESH_MAX 256u                         /* the newest own entries, which the loop may read */
#define MESH_GROUP_MAX 64u                          /* segments in one commit */
#define MESH_SAID_MS 60000u                         /* before the same storage error is logged again */
#define MESH_EVIDENCE_MAX 64u                       /* EVIDENCE entries that wait to be written */
#define MESH_FRONTIER_MS 1000u                      /* before a FRONTIER entry for what the last one left out */
#define MESH_FRONTIER_ITEMS 64u                     /* in one FRONTIER entry */
#define MESH_ANSWER_BYTES (RECORD_PEER_MAX - 4096u) /* of items in one frontier */

#define MESH_LOGS_MAX (GOSSIP_NODES_MAX + 2 * FORMER_NODES_MAX)
#define MESH_COPY_MS 1000u         /* from a new entry to the request for its row, and the first pause of a retry */
#define MESH_COPY_MAX_MS 3600000u  /* the longest such pause */
#define MESH_COPY_SILENT_MS 10000u /* a peer that has not answered such a request is skipped for this long */

struct retry {
    uint64_t at_ms, wait_ms;
};

struct mesh_log { /* this node's copy of the log of a present or former member; it stays until the node stops */
    char name[NAME_MAX_LEN + 1];
    uint32_t member;  /* GOSSIP_NONE if it left before this node started */
    bool is_former;   /* the roster lists it as such */
    bool is_unwanted; /* it is a former log that is past the retention period, or has forked */
    bool keeps_names;

    struct tree_head listed;  /* its last head in a FRONTIER entry since the start; size 0: none */
    uint64_t listed_size;     /* that of the own log with this entry */
    struct tree_head to_list; /* of a former log, if a peer needs it to be named */

    bool is_loaded;            /* `size` and `names` were read from the store */
    bool must_read, must_save; /* `size` may have changed there, and `names` here */
    uint64_t size;             /* of the own log, only the entries from before the start count */
    struct names_position names;
    uint64_t behind_ms; /* the time of the last examined entry if more follow, or else 0 */
    uint64_t round, failed_until_ms;
    bool is_retrying;
    struct names_position retried; /* how far that retry has come */
    struct retry gap_retry;

    uint64_t former_size; /* from which a former log is fetched */
    struct retry former_retry;
};

struct note_seen {
    struct tree_head head;
    struct buf note; /* empty: none */
    /* When to search again, for a workload's checkpoint that contradicts the stored log without a proof of a fork. */
    uint64_t again_ms;
};

enum session_state { SESSION_NONE, SESSION_ASKING, SESSION_OPEN };

struct member { /* one node, indexed by the core's number; a number never changes its name */
    char name[NAME_MAX_LEN + 1], address[64];
    bool active, has_log, is_mirror; /* of the roster in force; has_log: it has the role hsm */
    struct note_key log, mirror;
    uint8_t identity[HASH_LEN]; /* SHA-256 of the certificate that the carrier has; zero: none */
    bool unset;                 /* the carrier has refused that certificate, which was logged */
    bool up;                    /* the carrier is connected to it */
    bool greeted;               /* it has opened a session with this node since the last tick */

    enum session_state session_state;
    uint8_t session[HELLO_SESSION_LEN];
    char release[33]; /* as reported when the session was opened, or empty */
    uint64_t hello_at_ms, hello_wait_ms, called_ms;

    unsigned serving;
    unsigned call_count;      /* calls to it that are under way */
    uint64_t silent_since_ms; /* its last answer, or the first of these calls if that is later */
    bool is_probed;           /* a probe is under way */
    bool is_unresponsive;     /* the last probe got no answer */

    bool is_state_asked;     /* a PeerStateGet is under way */
    uint64_t state_asked_ms; /* when the last one was due */
    uint64_t fault;          /* as in its last PeerState */
    uint64_t owes_since_ms;  /* when it was sent the first segment that it has not cosigned; 0: none */
    bool lacks_pruned;       /* the next entries that it needs of this node's log are gone here */
    uint64_t redial_at_ms;   /* its connection is not replaced for that reason again before this time */

    int64_t bytes_left, requests_left; /* in thousandths; below zero: answers were larger than what was left */
    uint64_t earned_ms;                /* when these two were last refilled; 0: never */

    struct note_seen seen[MESH_NOTES_SEEN];
    unsigned seen_next;
    struct note_seen shown[MESH_NOTES_SHOWN];
    struct tree_head contradicted;  /* the last contradicting checkpoint that was logged */
    uint8_t checked_hash[HASH_LEN]; /* the last note that was verified, and what it says */
    struct tree_head checked;
    bool checked_ok;

    struct buf fork; /* the first known fork of its log, as a packed Fork */
    bool fork_told;  /* the member was sent that proof since the last connection began */
    bool damaged;    /* the copy of its log is damaged, so it is not extended or cosigned */
    char words[257]; /* describes the damage; the size is that of AuditPeer.text */

    struct tree_head recorded;          /* last head that was recorded as cosigned */
    struct tree_head cosigned;          /* last head that the token cosigned */
    uint8_t cosignature[COSIGN_LEN];    /* of that head */
    uint64_t quorum_size, quorum_at_ms; /* size of its stored confirmed note; when the next one is wanted */

    uint64_t prune_size;        /* size of its log up to the last PRUNE entry received */
    bool news;                  /* it has logged more than FRONTIER entries since our last one */
    struct retention_said said; /* by PRUNE entries of its log */

    uint64_t grown, grown_ms; /* bytes that count against its growth limit, as of the entry dated grown_ms */
    uint64_t grown_at_ms;     /* when that was counted, by mesh_now */
    uint64_t missed_ms;       /* unused growth allowance for the time before this node started; 0 if it joined later */
    bool grown_said;          /* a warning that it grows too fast was logged */
    bool is_ahead_logged;     /* a warning that its entries are dated in the future was logged */

    bool keeps_same_names;     /* in a large network, it keeps the names of some log that this node keeps too */
    bool has_sent_false_names; /* which was logged */
    uint64_t copy_at_ms;       /* it is not asked for names or former logs before this time */

    uint64_t told, told_ms; /* size of the last confirmed head that this session was sent, and when */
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
    /* Called once, and never from inside mesh_call_send. answer is NULL if none came, or if it was invalid. */
    void (*done)(struct mesh_call *c, struct message *answer);
    struct mesh_call *next; /* in late_calls, or among the calls that wait for the same read */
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
    bool pruned; /* the entries that the peer lacks have been pruned */
    struct buf note, confirmed, bytes;
    struct segment_out segment;
    struct proof_out proof;
    struct mirror_state state;
    struct mirror_storing storing;
    struct mesh_job *next; /* in late_jobs, or in a store_group */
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
    size_t enough; /* the count that reached the quorum, until its note is built; else 0 */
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
    mesh_copied copied; /* or NULL */
    void *copied_arg;
    /* The roster of the last mesh_roster_changed. Gossip continues with it while the shelf has none, which happens when
     * a new root has given the roster role to other keys and their first roster has not arrived. */
    struct document *roster;
    struct carrier *carrier;       /* NULL: not started, or stopping */
    uint8_t carrier_has[HASH_LEN]; /* SHA-256 of certificate and anchors */
    enum mesh_phase phase;
    bool stopping, carrier_gone;
    bool has_new_work; /* the last tick began something, and the next may go on with it */

    uint64_t ticked_ms;
    uint64_t looked_ms;       /* when the workloads' checkpoints were last examined */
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
    char storage_said[ERR_TEXT_MAX]; /* the last logged error in storing other logs, until it is resolved */
    uint64_t storage_said_ms;

    struct member *members[GOSSIP_NODES_MAX];
    uint32_t member_count;
    struct incoming *incoming;
    struct mesh_call *late_calls;
    struct mesh_job *late_jobs;
    struct store_group group;
    struct mesh_job *reading; /* one read of the own log, shared by the mirrors that need the same entries */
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
    uint64_t keep_ms;            /* each commit of the confirmed note advances it by MESH_KEEP_MS */
    struct tree_head majority;   /* the newest that only a majority had cosigned; it is not stored */
    struct buf majority_note;
    unsigned audit_levels; /* of the policies in force at this shelf_revision: */
    uint64_t audit_levels_revision;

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
    uint64_t frontier_ms;                 /* earliest time of the next FRONTIER entry */
    uint64_t news_count, news_ms;         /* entries of others since the last one, and when the first came */
    char frontier_last[NAME_MAX_LEN + 1]; /* the last that was named in a FRONTIER entry */

    bool has_log_to_list; /* the next one is due even without news */

    struct mesh_log *logs[MESH_LOGS_MAX]; /* the own log comes first */
    size_t log_count;
    struct former_pass *former_pass;
    struct names_fetch *names_fetch;
    size_t names_turn;                 /* the log that was examined last */
    uint64_t names_round, names_at_ms; /* the second is when the next round begins, or 0 if there is no news */
    uint64_t evict_at_ms;

    struct scrub *scrub;
    struct pruning *pruning;
    /* prune_said: this round has seen or is waiting on a PRUNE entry, so the next round comes soon. */
    bool prune_busy, prune_said;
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

/* Call it when one of the operations that `busy` counts has ended. */
static inline void mesh_leave(struct mesh *m)
{
    assert(m->busy > 0);
    m->busy--;
}

/* ---- logs.c */
MUST_CHECK int logs_follow_roster(struct mesh *m); /* ERR_NOMEM, ERR_FULL */
struct mesh_log *logs_find(const struct mesh *m, struct bytes name);
void logs_ask_again(struct mesh *m); /* a peer may have what was missing */
void logs_retry_later(const struct mesh *m, struct retry *r);
bool logs_may_ask(const struct mesh *m, uint32_t peer);
bool logs_is_revoked(const struct mesh *m, uint32_t peer); /* also true without a status */
bool logs_are_names_local(const struct mesh *m);
void logs_done(struct mesh *m);

/* ---- members.c */
MUST_CHECK int members_roster(struct mesh *m, struct err *err); /* adopts the shelf's roster */
void members_mirrors(const struct mesh *m, uint32_t author, struct mirrors *ret);
void members_done(struct mesh *m);

/* ---- seen_checkpoints.c */
/* Verifies the note with the author's log key, and returns its head. Errors: ERR_SIGNATURE, ERR_FORMAT, ERR_NOT_FOUND
 * (the author has no log). */
MUST_CHECK int seen_checkpoints_verify(struct mesh *m, uint32_t author, struct bytes note, struct tree_head *ret);
void seen_checkpoints_add(struct mesh *m, uint32_t author, const struct tree_head *head, struct bytes note);
/* Returns the note of that head, or an empty view. It is valid until the next note is added. */
struct bytes seen_checkpoints_find(const struct mesh *m, uint32_t author, const struct tree_head *head);
/* Reports that the search for a fork at this head has ended. `again` means that the head contradicts the stored log but
 * no proof was found, so the search is repeated later. */
void seen_checkpoints_searched(struct mesh *m, uint32_t author, const struct tree_head *head, bool again);
void seen_checkpoints_tick(struct mesh *m);

/* ---- rate_limit.c. Both return true if the request is allowed, and then count it. */
bool rate_limit_unauthenticated(struct mesh *m, uint64_t guest);
bool rate_limit_member(struct mesh *m, struct member *o, size_t len, unsigned cost);

/* ---- mesh_job.c */
struct mesh_job *mesh_job_new(struct mesh *m, uint32_t author, void (*run)(struct mesh_job *j),
                              void (*done)(struct mesh_job *j)); /* NULL if memory ran out */
void mesh_job_submit(struct mesh_job *j, struct worker_pool *pool);
/* Replaces mesh_job_submit for a job that does not block. It calls run and done at once. */
void mesh_job_run_now(struct mesh_job *j);
void mesh_job_finish_failed(struct mesh *m); /* finishes the jobs that no pool has accepted */
/* Replaces mesh_job_submit. j->storing is stored in one commit with the other jobs of the group. */
void mesh_job_join_group(struct mesh_job *j);
void mesh_job_submit_group(struct mesh *m); /* at the end of each turn */

/* ---- mesh_call.c */
struct mesh_call *mesh_call_new(struct mesh *m, uint32_t peer,
                                void (*done)(struct mesh_call *c, struct message *answer)); /* NULL if memory ran out */
void mesh_call_send(struct mesh_call *c, struct message *request);
void mesh_call_fail_later(struct mesh_call *c); /* mesh_call_finish_failed will end it without an answer */
void mesh_call_finish_failed(struct mesh *m);
struct bytes *mesh_call_session(struct message *m);   /* NULL: this type has none */
bool mesh_call_is_busy(const struct message *answer); /* the peer is alive, and asks for a retry */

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
void confirm_round(struct mesh *m, const struct tree_head *head, struct bytes note); /* this head is being sent now */
/* Records a new checkpoint of this node's log. Returns false if memory ran out, and the checkpoint then waits until it
 * is stored. */
bool confirm_signed(struct mesh *m, const struct tree_head *head, struct bytes note);
/* Returns this node's checkpoint of that size if it is the newest or belongs to a round, and otherwise an empty view.
 * The store may not have it yet. */
struct bytes confirm_note(const struct mesh *m, uint64_t size);
/* Returns true if the cosignature of c->head is valid. It is kept if it belongs to the round. */
bool confirm_take(struct mesh *m, const struct mesh_call *c, struct bytes cosignature);
/* Call it when the core has seen a quorum. Further cosignatures of the same loop iteration stay out of the receipts. */
void confirm_enough(struct mesh *m);
/* Call it when a mirror has answered. It records how much of this node's log all connected mirrors hold. */
void confirm_held(struct mesh *m);
void confirm_figures(const struct mesh *m, struct msg_audit *ret); /* views live until the next call */
void confirm_reached(struct mesh *m, const struct gossip_action *a);
void confirm_majority_reached(struct mesh *m, const struct gossip_action *a);
void confirm_follow_policies(struct mesh *m); /* tells the core if any has `audit: majority` */
void confirm_save(struct mesh *m);            /* the newest confirmed note goes to the store now */
void confirm_tick(struct mesh *m);
void confirm_done(struct mesh *m, const struct err *why);

/* ---- search.c */
void search_start(struct mesh *m, const struct gossip_action *a);
/* Verifies a proof of a fork, and sets *ret_author to the log's author. If the member's `fork` is set already, it
 * returns 0 without verifying. Errors: ERR_NOT_FOUND, and those of fork_verify. */
int search_judge(const struct mesh *m, struct bytes fork, uint32_t *ret_author);
/* Stores a verified fork, freezes its author's log, and logs the evidence. It then answers `request`, unless that is
 * 0. */
void search_prove_run(struct mesh_job *j); /* fills j->proof for entry j->index in the tree of j->to */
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
/* Returns true if this head of a former log is its last one in a FRONTIER entry. Otherwise it soon will be. */
bool frontier_name(struct mesh *m, struct mesh_log *log, const struct tree_head *head);
void frontier_done(struct mesh *m);

/* ---- copies.c */
void copies_store(struct mesh *m, const struct gossip_action *a);
/* Returns the index at which the segment begins, for the core. That is 0 for an acceptable snapshot. */
uint64_t copies_from(const struct mesh *m, uint32_t author, const struct msg_segment *s);
bool copies_allow_snapshot(const struct mesh *m,
                           const struct msg_segment *s); /* may the log have been pruned so far? */
struct mirror_segment copies_describe(const struct mesh *m,
                                      const struct msg_segment *s);          /* without range and confirmed */
void copies_damaged(struct mesh *m, uint32_t author, const struct err *err); /* nothing unless ERR_INTEGRITY */
void copies_cosign(struct mesh *m, const struct gossip_action *a);
/* Takes over the segment that `call` has returned, and keeps it for the STORE action that may follow. Returns false if
 * memory ran out, and the caller then keeps the segment. */
MUST_CHECK bool copies_offer(struct mesh *m, uint64_t call, struct message *segment);
void copies_drop_offers(struct mesh *m); /* the core has decided */
/* A job's `run`. It fills j->segment with the entries from j->from on, towards j->note or j->head. */
void copies_read_run(struct mesh_job *j);

/* ---- former_logs.c */
void former_logs_serve(struct mesh *m, struct incoming *in);
void former_logs_tick(struct mesh *m);
void former_logs_done(struct mesh *m);

/* ---- names_serve.c and names_fetch.c */
void names_serve(struct mesh *m, struct incoming *in);
void names_fetch_tick(struct mesh *m);
void names_fetch_done(struct mesh *m);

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
/* Starts or renews the carrier, and sets its peers. It returns only errors of the carrier itself, so one peer that
 * cannot be set does not affect the others. A later tick retries what has failed. */
MUST_CHECK int peers_connect(struct mesh *m, struct err *err);
void peers_connect_failed(struct mesh *m, const struct err *err); /* logs each error once; code 0 means success */
bool peers_are_waiting(const struct mesh *m);                     /* true if peers_tick has work */
void peers_tick(struct mesh *m);

/* ---- prune.c */
void prune_tick(struct mesh *m);
void prune_done(struct mesh *m);

/* ---- prune_departed.c */
void prune_departed_tick(struct mesh *m);

#endif
