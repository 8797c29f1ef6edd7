/* visit_inside: what the files of a visit share: the struct, and what visit.c asks of the others. Private to them.
 *
 * visit.c moves from state to state. judge.c judges documents, visit_evidence.c evidence, visit_approvals.c approvals,
 * issue.c makes the grant; none of them calls back. All on the loop, but for what says worker or store thread. */
#ifndef ENFILADE_NODE_VISIT_INSIDE_H
#define ENFILADE_NODE_VISIT_INSIDE_H

#include "common/admission/appraise.h"
#include "common/documents/approval.h"
#include "common/factors/evidence_builds.h"
#include "common/ledger/links.h"
#include "node/release/grant.h"
#include "node/release/quota.h"
#include "node/release/visit.h"
#include "node/replication/mesh.h"

#define VISIT_ANSWER_MAX 4096u
#define VISIT_SUBJECT_MAX 255 /* bytes of one token's subject; a visit has at most two tokens */

enum visit_state { /* what is awaited; the way is drawn in visit.h */
                   ARRIVED,
                   PARSING,
                   JUDGING,
                   REPORTING,
                   CHALLENGED,
                   APPRAISING,
                   LOOKING, /* from here to FETCHING one visit at a time for one grant */
                   ASKING,
                   AWAITING_OLD_ENTRY,
                   WRITING,
                   REISSUING,
                   CONFIRMING,
                   FETCHING,
                   REFUSING,
};

struct visit_secret {                     /* one of the chain's envelopes */
    const struct envelope_member *member; /* this node */
    uint64_t current_generation;          /* of its secret; visit_secret_check sets both */
    uint8_t current_hash[HASH_LEN];
    uint8_t walk_id[WALK_ID_LEN], salt[SALT_LEN], commit[3][HASH_LEN]; /* of its log entry */
};

struct visit {
    struct visits *visits;
    struct node *node;
    const struct visit_io *io;
    void *arg; /* io's */
    bool detached, has_sid;
    uint8_t kem_hash[HASH_LEN]; /* of this node's kem at the Begin */
    bool changed;               /* documents in force are others than those that chain and links were judged by */
    struct visit_peer peer;
    enum visit_state state;
    struct err err; /* of the step under way */
    uint64_t now_ms, challenged_ms;
    uint64_t arrived_ms, stepped_ms; /* monotonic; visit_log.c's */
    uint64_t reported_ms;            /* monotonic; visit_progress.c's */

    struct message *begin, *attest_frame;
    const struct msg_attest *attest; /* in one of those two */
    struct document *chain, *root, *roster, *inventory, *status, *policy;
    struct document *envelopes[CHAIN_ENVELOPES_MAX]; /* in the chain's order */
    struct visit_secret *secrets;                    /* one for each */
    struct msg_entry *entries;                       /* likewise */
    size_t secret_count;                             /* 0 until the node has all of them */
    size_t at_fault;                                 /* as in Deny.secret */
    const struct policy_stage *stage;                /* of policy */
    const struct device *device;                     /* &enrolled, or NULL */
    struct device enrolled;
    uint8_t sid[HASH_LEN], eid[HASH_LEN];
    uint8_t nonce[NONCE_LEN], exporter[32];
    struct links_seen *seen;
    uint64_t links_end_ms; /* when the first of them ends; judge_today sets it */
    struct appraise_verdict *verdict;
    struct visit_approvals *approved; /* visit_approvals.c's; NULL: the stage asks nobody */
    struct collateral collateral;     /* as it was when the Attest came: a worker reads it */
    struct collateral_set *stock;     /* held for that */
    struct collateral_notes missing;  /* what the worker did not find in it */
    struct visit_builds {
        struct builds_used used;
        struct msg_document_version named[BUILDS_USED_MAX]; /* views of `used`, for the entry */
    } * builds;                                             /* owned; NULL unless signers admitted the workload */

    struct buf subjects;     /* of its verified tokens */
    bool has_unknown_signer; /* no trusted key has signed one of its tokens */

    struct queue_ticket ticket;
    struct worker_job job;
    int (*work)(struct visit *v); /* of job */
    struct grant grant;           /* found, or being made */
    struct message *grant_owner;
    uint8_t grant_key[GRANT_KEY_LEN];
    bool grant_found;
    struct quota_used quota_used; /* when the answer is ERR_QUOTA */
    struct buf link_body, answer;
    uint8_t link_hash[HASH_LEN], response_hash[HASH_LEN];
    uint8_t report_root[HASH_LEN]; /* visit_report.c's */
    struct log_append append;
    struct mesh_wait wait;
    struct bytes entry, receipt;   /* of the grant; views, valid in the step that they came with */
    struct visit *next, *previous; /* visits->first */
};

/* The functions return 0 or an error, v->err has the words. */

/* ---- judge.c */

struct wants {
    struct msg_document_want at[8 + CHAIN_ENVELOPES_MAX];
    size_t count;
};
MUST_CHECK int judge_begin(struct visit *v);                        /* before the chain is parsed */
MUST_CHECK int judge_parse(struct visit *v);                        /* worker: a hostile chain takes milliseconds */
MUST_CHECK int judge_documents(struct visit *v, struct wants *ret); /* *ret filled: documents are needed first */
MUST_CHECK int judge_walk(struct visit *v);                         /* worker: the chain, and the links so far */
void judge_newer(const struct visit *v, struct wants *ret);         /* the links were made under newer documents */
MUST_CHECK int judge_attest(struct visit *v);                       /* before the evidence is verified */
MUST_CHECK int judge_today(struct visit *v);                        /* by the documents of now */
MUST_CHECK int judge_chain(struct visit *v);                        /* loop or worker */
uint64_t judge_link_end(const struct visit *v);                     /* of the link that this visit is granted */
bool judge_asks_mirrors(const struct visit *v); /* does the policy want this stage's entries confirmed? */
/* Does this version of an envelope or its repairs, from the Begin, mean that envelope? With one, it needs no name. */
bool judge_is_about(const struct visit *v, const struct msg_document_version *theirs, struct bytes envelope_name);
/* Also of a visit that is refused early. False: its Begin was not read that far, or is malformed. */
bool judge_walk_id(const struct visit *v, uint8_t ret[WALK_ID_LEN]);

/* ---- visit_report.c */

/* For a Begin with `opened_with` whose links hold. Fills v->append, except for its done. */
MUST_CHECK int visit_report_fill_entry(struct visit *v);

/* ---- visit_log.c */

void visit_log_phase(struct visit *v); /* v->state is over */
void visit_log_grant(const struct visit *v);
void visit_log_denial(const struct visit *v, struct bytes denial_id);

/* ---- visit_outcome.c */

void visit_outcome_note_grant(const struct visit *v);
void visit_outcome_note_denial(const struct visit *v);

/* ---- visit_evidence.c */

MUST_CHECK int visit_evidence_verify(struct visit *v);  /* worker */
MUST_CHECK int visit_evidence_recheck(struct visit *v); /* its builds, against the current status */
void visit_evidence_add_to_entry(const struct visit *v, struct msg_entry *entry);

/* ---- visit_approvals.c; but for visit_approvals_verify they do nothing where the stage asks nobody */

MUST_CHECK int visit_approvals_verify(struct visit *v,
                                      bool is_needed);   /* worker: the signatures that the Attest brought */
MUST_CHECK int visit_approvals_collect(struct visit *v); /* adds those that the node has stored. ERR_REFUSED */
MUST_CHECK int visit_approvals_recheck(struct visit *v); /* against the current documents and stored approvals */
bool visit_approvals_are_missing(const struct visit *v); /* nothing but approvals */
MUST_CHECK int visit_approvals_request(struct visit *v,
                                       uint64_t *ret_until_ms);        /* then; ERR_APPROVALS: it does not wait */
const struct approval *visit_approvals_refusal(const struct visit *v); /* or NULL */
uint64_t
visit_approvals_expiry_ms(const struct visit *v); /* when the first approval that it uses expires; 0: it uses none */
void visit_approvals_add_to_entry(const struct visit *v, struct msg_entry *entry);
/* Store thread: has its standing approval a use left (else visit_approvals_are_missing); takes it, and keeps the notes.
 */
MUST_CHECK int visit_approvals_check_uses(struct visit *v, struct store_txn *t, struct err *err);
MUST_CHECK int visit_approvals_store(struct visit *v, struct store_txn *t, uint64_t entry_index, struct err *err);
void visit_approvals_granted(struct visit *v);
void visit_approvals_free(struct visit_approvals *p); /* NULL is fine */

/* ---- issue.c */

/* What failed was this node's log or store. That is no verdict on the workload: another member may do it. */
void issue_failed(struct visit *v, const struct err *err);
/* Store thread: is there a grant (grant_found), and may it be issued again? If there is none, are the quotas used up?
 */
MUST_CHECK int issue_look(struct visit *v);

struct issue_question {
    struct message message; /* views of v and of the two */
    struct msg_token_peer previous[SLOT_MAX], next[SLOT_MAX];
    struct msg_factor templates[TEMPLATES_MAX];
    struct msg_token_share others[CHAIN_ENVELOPES_MAX - 1];
    uint8_t own_peers[SLOT_MAX][EC_POINT_LEN];
};
MUST_CHECK int issue_question(struct visit *v, struct issue_question *ret);
MUST_CHECK int issue_answer(struct visit *v, const struct message *reply); /* the token's; copied */
/* Fill v->append, but for its done: the entry, and what is written in its transaction. */
MUST_CHECK int issue_grant(struct visit *v);
MUST_CHECK int issue_reissue(struct visit *v); /* the grant that was found, once more, under today's receipt */

/* ---- visit_secret.c */

/* Returns rc. If that is an error, the refusal will name the envelope at this position of the chain. */
MUST_CHECK int visit_secret_blame(struct visit *v, size_t position, int rc);
/* ERR_REVOKED: the owner has removed one of the versions, or the workload could mistake it for the current one. */
MUST_CHECK int visit_secret_check(struct visit *v);
/* Describes one secret's release for its entry's row of salts, with views of v. Returns false below
 * LEVEL_OWNER_RECORDS, or if the envelope is not known yet. */
bool visit_secret_details(const struct visit *v, size_t position, struct msg_entry_details *ret);

/* ---- visit_keys.c */

/* Sets kem_hash. ERR_STAGE: a share is sealed to a key that this node does not have, or to another than the first. */
MUST_CHECK int visit_keys_choose(struct visit *v);
/* The peer key of `node` for the chain tag that belongs to this link; borrowed. */
const uint8_t *visit_keys_peer(const struct visit *v, const struct roster_node *node, const struct link_seen *link);
/* Names this node's keys in the question to tokend. ERR_STALE: its kem has changed since the Begin. */
MUST_CHECK int visit_keys_name(struct visit *v, struct issue_question *q);

#endif
