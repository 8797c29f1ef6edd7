/* visit_inside: the struct of a visit, and the functions that visit.c calls in the other files of this directory.
 *
 * visit.c changes the state. judge.c checks documents, visit_evidence.c evidence, and visit_approvals.c approvals.
 * issue.c makes the grant. None of them calls back into visit.c. A function runs on the loop unless its comment names a
 * worker or the store thread. */
#ifndef ENFILADE_NODE_VISIT_INSIDE_H
#define ENFILADE_NODE_VISIT_INSIDE_H

#include "common/admission/appraise.h"
#include "common/documents/approval.h"
#include "common/factors/evidence_builds.h"
#include "common/ledger/links.h"
#include "node/base/tpm_feed.h"
#include "node/release/evidence_summary.h"
#include "node/release/grant.h"
#include "node/release/quota.h"
#include "node/release/visit.h"
#include "node/replication/mesh.h"

#define VISIT_ANSWER_MAX 4096u
#define VISIT_SUBJECT_MAX 255 /* bytes of one token's subject; a visit has at most two tokens */

/* What the visit waits for. visit.h has the diagram. */
enum visit_state {
    ARRIVED,
    PARSING,
    JUDGING,
    REPORTING,
    CHALLENGED,
    APPRAISING,
    LOOKING, /* only one visit for each grant can be between here and FETCHING */
    ASKING,
    HANDING_OVER,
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
    void *arg; /* passed to the functions of io */
    bool detached, has_sid;
    uint8_t kem_hash[HASH_LEN]; /* of this node's kem at the Begin */
    bool changed;               /* the documents have changed since the chain and the links were checked */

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
    struct msg_entry *entries;                       /* one for each */
    size_t secret_count;                             /* 0 until the node has all of them */
    size_t at_fault;                                 /* as in Deny.secret */

    const struct policy_stage *stage; /* of policy */
    const struct device *device;      /* &enrolled, or NULL */
    struct device enrolled;
    uint8_t sid[HASH_LEN], eid[HASH_LEN];
    uint8_t nonce[NONCE_LEN], exporter[32];
    struct links_seen *seen;
    uint64_t links_end_ms; /* when the first of them ends; judge_by_current_documents sets it */

    struct appraise_verdict *verdict;
    struct visit_approvals *approved; /* NULL if the stage has no approvers */
    struct collateral collateral;     /* a snapshot from the time of the Attest, for the worker */
    struct collateral_set *stock;     /* a reference that keeps the snapshot valid */
    struct collateral_notes missing;  /* what the worker did not find in it */
    struct tcb_platform platform;     /* zeroed unless it showed a quote of Intel */
    struct visit_builds {
        struct builds_used used;
        struct msg_document_version named[BUILDS_USED_MAX]; /* views of `used`, for the entry */
    } * builds;                                             /* owned; NULL unless signers admitted the workload */

    struct buf subjects;         /* of its verified tokens and certified TPMs */
    name_text machines[2];       /* of those TPMs (machine_name.h); the unused ones are "" */
    bool has_unknown_signer;     /* no trusted key has signed one of its tokens */
    bool is_evidence_unexamined; /* it was refused because no evidence could have helped */
    struct evidence_summary summary;

    struct buf quote;      /* of the enrolled TPM, as a TpmEvidence; or empty */
    bool has_been_refused; /* by tokend's TPM check */
    struct tpm_feed_wait handover;

    struct queue_ticket ticket;
    struct worker_job job;
    int (*work)(struct visit *v); /* of job */

    uint64_t suspected_leaves; /* a bit for each factor of the stage whose issuer keys may lack a token's key */

    struct grant grant; /* found, or being made */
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

/* The functions that return int return 0 or an error, whose message is in v->err. */

/* ---- judge.c */

struct wants {
    struct msg_document_want at[8 + CHAIN_ENVELOPES_MAX];
    size_t count;
};
MUST_CHECK int judge_begin(struct visit *v);                        /* before the chain is parsed */
MUST_CHECK int judge_parse(struct visit *v);                        /* worker: a hostile chain takes milliseconds */
MUST_CHECK int judge_documents(struct visit *v, struct wants *ret); /* lists the documents that are missing */
MUST_CHECK int judge_walk(struct visit *v);                         /* worker: the chain, and the links so far */
void judge_newer(const struct visit *v, struct wants *ret);         /* asks for the newer documents of the links */
MUST_CHECK int judge_attest(struct visit *v);                       /* before the evidence is verified */
MUST_CHECK int judge_by_current_documents(struct visit *v);         /* checks against the current documents */
MUST_CHECK int judge_chain(struct visit *v);                        /* loop or worker */
uint64_t judge_link_end(const struct visit *v);                     /* of the link that this visit is granted */
bool judge_asks_mirrors(const struct visit *v); /* does the policy want this stage's entries confirmed? */

/* Returns true if `theirs`, the Begin's version of an envelope or of its repairs, refers to this envelope. If the chain
 * has only one envelope, the name is not compared. */
bool judge_is_about(const struct visit *v, const struct msg_document_version *theirs, struct bytes envelope_name);
/* Also works for a visit that is refused early. Returns false if its chain is not known yet or its Begin is
 * malformed. */
bool judge_walk_id(const struct visit *v, uint8_t ret[WALK_ID_LEN]);

/* ---- visit_report.c */

/* For a Begin with `opened_with` and valid links. Fills v->append, except for its member `done`. */
MUST_CHECK int visit_report_fill_entry(struct visit *v);

/* ---- visit_log.c */

void visit_log_phase(struct visit *v); /* call it when the visit leaves v->state */
void visit_log_grant(const struct visit *v);
void visit_log_denial(const struct visit *v, struct bytes denial_id);

/* ---- visit_outcome.c */

void visit_outcome_keep_token(struct visit *v, const struct claims *token); /* if its signature was refused */
void visit_outcome_note_grant(const struct visit *v);
void visit_outcome_note_denial(const struct visit *v);

/* ---- visit_evidence.c */

MUST_CHECK int visit_evidence_verify(struct visit *v);  /* worker */
MUST_CHECK int visit_evidence_recheck(struct visit *v); /* its machines and builds, against the current status */
void visit_evidence_add_to_entry(const struct visit *v, struct msg_entry *entry);

/* ---- visit_approvals.c. Except for the first, these do nothing if the stage has no approvers. */

/* Verifies the signatures in the Attest, on a worker. */
MUST_CHECK int visit_approvals_verify(struct visit *v, bool is_needed);
MUST_CHECK int visit_approvals_collect(struct visit *v); /* adds those that the node has stored. ERR_REFUSED */
MUST_CHECK int visit_approvals_recheck(struct visit *v); /* against the current documents and stored approvals */
MUST_CHECK int visit_approvals_pass_on(struct visit *v, struct msg_token_release *r); /* tokend verifies them again */
bool visit_approvals_are_missing(const struct visit *v);                              /* all other factors are met */

/* Files a request for the missing approvals. Returns ERR_APPROVALS if, for example, the workload does not wait. */
MUST_CHECK int visit_approvals_request(struct visit *v, uint64_t *ret_until_ms);
const struct approval *visit_approvals_refusal(const struct visit *v); /* or NULL */
/* Returns when the first of the visit's approvals expires, or 0 if it uses none. */
uint64_t visit_approvals_expiry_ms(const struct visit *v);
void visit_approvals_add_to_entry(const struct visit *v, struct msg_entry *entry);

/* Checks on the store thread that the visit's standing approval has a use left. If it has none,
 * visit_approvals_are_missing becomes true. */
MUST_CHECK int visit_approvals_check_uses(struct visit *v, struct store_txn *t, struct err *err);
/* Counts the use of a standing approval unless this is a reissue, and stores the notes. It runs on the store thread. */
MUST_CHECK int visit_approvals_store(struct visit *v, struct store_txn *t, uint64_t entry_index, struct err *err);

void visit_approvals_granted(struct visit *v);
void visit_approvals_denied(struct visit *v);
void visit_approvals_free(struct visit_approvals *p); /* NULL is fine */

/* ---- visit_quote.c */

void visit_quote_keep(void *visit, const struct appraise_evidence *e, const struct piece *piece); /* worker */
void visit_quote_add(struct visit *v, struct msg_token_release *r);
/* Sets either has_been_refused, after the first attempt, or the visit's error. */
void visit_quote_take_refusal(struct visit *v, const struct err *why);

/* ---- issue.c */

/* Records a failure of this node's log or store. The workload is not at fault, and may succeed at another member. */
void issue_failed(struct visit *v, const struct err *err);
/* Looks for an existing grant on the store thread, and sets grant_found. If there is one, it checks that it may be
 * issued again. Otherwise it checks the quotas. */
MUST_CHECK int issue_look(struct visit *v);

struct issue_question {
    struct message message; /* points into v and into the arrays below */
    struct msg_token_peer previous[SLOT_MAX], next[SLOT_MAX];
    struct msg_factor templates[TEMPLATES_MAX];
    struct msg_token_share others[CHAIN_ENVELOPES_MAX - 1];
    uint8_t own_peers[SLOT_MAX][EC_POINT_LEN];
};
MUST_CHECK int issue_question(struct visit *v, struct issue_question *ret);
MUST_CHECK int issue_answer(struct visit *v, const struct message *reply); /* the token's; copied */

/* Both fill v->append with the log entry and the writes of its transaction. The caller sets its member `done`. */
MUST_CHECK int issue_grant(struct visit *v);
/* Reissues the existing grant with a current receipt. */
MUST_CHECK int issue_reissue(struct visit *v);

/* ---- visit_secret.c */

/* Returns rc. If that is an error, the refusal will name the envelope at this position of the chain. */
MUST_CHECK int visit_secret_blame(struct visit *v, size_t position, int rc);
/* ERR_REVOKED: the owner has removed one of the versions, or the workload could mistake it for the current one. */
MUST_CHECK int visit_secret_check(struct visit *v);
/* Keeps the lines about the verified evidence for visit_secret_details. It runs on a worker, after `subjects` is set.
 */
MUST_CHECK int visit_secret_keep_evidence(struct visit *v, const struct appraise_evidence *all, size_t count);
/* Describes one secret's release for its entry's row of salts, with views of v. Returns false if the envelope is not
 * known yet. */
bool visit_secret_details(const struct visit *v, size_t position, struct msg_entry_details *ret);

/* ---- visit_keys.c */

/* Sets kem_hash. Returns ERR_STAGE if a share is sealed to a key that this node does not have, or to another key than
 * the first share. */
MUST_CHECK int visit_keys_choose(struct visit *v);
/* Fails if the HSM lacks the key. Call it once the session is known, so that the denial belongs to its walk. */
MUST_CHECK int visit_keys_check_token_key(struct visit *v);
/* The peer key of `node` for the chain tag that belongs to this link; borrowed. */
const uint8_t *visit_keys_peer(const struct visit *v, const struct roster_node *node, const struct link_seen *link);
/* Names this node's keys in the question to tokend. ERR_STALE: its kem has changed since the Begin. */
MUST_CHECK int visit_keys_name(struct visit *v, struct issue_question *q);

#endif
