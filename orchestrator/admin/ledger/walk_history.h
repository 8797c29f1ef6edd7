/* walk_history: reconstructs walks, with their devices, secrets and outcomes, from the nodes' verified logs.
 *
 * Times, walk ids and decisions come from signed entries. The device and operation of a grant are found by trying
 * the known ones against the entry's commitments, with the salt that its node or a mirror has stored. The text of a
 * denial comes from its node's own record, which is not signed.
 *
 * Memory use does not grow with the logs. Their events are written to a temporary file and processed in batches, and
 * only the statistics, the totals and the listed walks are kept. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_WALK_HISTORY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_WALK_HISTORY_H

#include "common/base/arena.h"
#include "common/base/duration.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/ledger/coverage.h"
#include "orchestrator/admin/ledger/known_keys.h"
#include "orchestrator/admin/ledger/log_check.h"
#include "orchestrator/admin/ledger/row_finder.h"
#include "orchestrator/admin/ledger/rule_changes.h"
#include "orchestrator/admin/ledger/temp_file.h"
#include "orchestrator/admin/ledger/walk_end.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/remote/remote_secret.h"

#define WALK_HISTORY_BATCH ((size_t)131072)    /* events */
#define WALK_TRAIL_MS (DAY_MS + CLOCK_SKEW_MS) /* entries are read for at least this long after the period */
#define WALK_LONGEST_MS (32 * DAY_MS)          /* more than any policy's chain_lifetime_s */

struct log_event { /* one log entry, of any type except FRONTIER */
    size_t node;   /* the index of its log in the coverage */
    uint64_t index, time_ms, type, code, count;
    uint8_t walk_id[WALK_ID_LEN], subject[HASH_LEN], secret[HASH_LEN], link_hash[HASH_LEN];
    /* For a DOCUMENT entry, link_hash is the document's hash, and walk_id is the start of that hash. This groups the
     * entries of one document. */
    bool has_walk;
    bool has_policy;
    uint8_t policy_hash[HASH_LEN];
    bool follows_start;              /* its node had just started, so it may be about something that happened earlier */
    const struct document *policy;   /* the policy that the node applied, if it is on the shelf */
    uint64_t entry_at, entry_len;    /* its position in the file `entries`; only if it names approvers or builds */
    struct walk_record *walk_record; /* while it is in a batch */
};

struct walk_approver {
    const char *name, *comment; /* comment: may be NULL */
    struct bytes key;
    bool has_refused;
    bool is_in_grant; /* a grant's entry names this approver */
    bool is_revoked;  /* by the newest status */
    enum approval_scope scope;
    uint64_t signed_ms; /* these two as in struct row_answer */
    char id[APPROVAL_SHORT_ID_LEN + 1];
    /* The key is checked against the policy, and the signature against the text that the node stored. */
    bool is_checked, is_invalid;
    struct walk_approver *next;
};

struct walk_build { /* a statement, or a signed PCR 11, by which a node admitted the walk */
    name_text name; /* "" for a PCR */
    uint64_t version;
    uint8_t hash[HASH_LEN];
    struct walk_build *next;
};

enum statement_kind {
    STATEMENT_SUBJECT,
    STATEMENT_ADDRESS,
    STATEMENT_EVIDENCE,
    STATEMENT_HOLDER,
    STATEMENT_VERSION,
    STATEMENT_ONLY_HOLDER,
    STATEMENT_KIND_COUNT
};
const char *walk_history_statement_name(enum statement_kind kind); /* NULL if only the JSON shows it */

/* What a node says about a walk's caller, beyond the `subject` and `address` of the record. Nothing verifies it.
 * STATEMENT_HOLDER names the nodes that have supplied such details in place of the entry's author. STATEMENT_VERSION
 * describes one version if the holders differ, and STATEMENT_ONLY_HOLDER names them if they have a single operator. */
struct walk_statement {
    enum statement_kind kind;
    size_t node;
    const char *text; /* printable ASCII */
    struct walk_statement *next;
};

#define WALK_DISPUTED "NODES DIFFER; according to"
#define WALK_ONLY_HOLDER "without a second opinion, according to"
#define WALK_LACKS_ENTRIES                                                                                             \
    "Some of its entries may be missing. It counts as granted, but the remaining ones do not prove that."

struct walk_record {           /* a walk, a denial that belongs to no walk, or the entries of one document */
    struct log_event **events; /* by time */
    size_t event_count;
    uint64_t last_ms;  /* the time of its last entry */
    uint64_t ended_ms; /* the same, or that of its last grant if it was granted, or of its request's ending */
    bool is_in_period;
    enum outcome outcome;
    bool lacks_entries; /* it counts as granted because the grants that it lacks may be in entries that are missing */
    bool is_denied;     /* a node logs the denial of a shared walk for only one of its secrets, and it counts for all */
    uint64_t denial_code;
    bool has_late_refusal; /* after its request had ended without a grant */
    unsigned ending_weight;
    uint64_t ending_ms;             /* of the first entry that has `ending` */
    enum request_ending ending;     /* of its request for approval; REQUEST_PENDING if no node has stored one */
    const struct log_event *denial; /* the last one, or NULL */
    const char *device, *operation, *address, *message; /* NULL if unknown. message describes the denial. */
    const char *reason;                                 /* the reason that the workload gave to the approvers */
    const char *secret, *subject;                       /* the secret's name, and a token's subject; NULL if unknown */
    uint64_t version;                                   /* of the secret, or a record's number; 0 if unknown */
    const char *action;                                 /* of a document, as in EntryDetails; NULL for a walk */
    const char *signer;                                 /* likewise; NULL for the owner's own key */
    const char *held_by;                                /* likewise, as in struct secret_change */
    uint8_t owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN]; /* of a document's secret */
    const struct document *envelope;                        /* of its secret, if that is on the shelf */
    const struct document *denied_envelope;                 /* the same according to a denial; it shows only the use */

    struct walk_approver *approvers;
    struct walk_build *builds;
    struct walk_statement *statements;
    struct rule_statement *rule_statements; /* of a document */
    struct chain_input input;               /* the input to the envelope's token key, checked against an entry */
    bool has_input, has_false_input;
    bool has_details, has_false_details; /* has_details: those of a grant, which match its commitments */

    bool has_row;     /* a node has shown the details of one of its entries */
    bool is_disputed; /* this is one of several versions of a document's details */
    bool has_salt;    /* a node still has the salt of one of its grants, whether or not it showed it */
    bool is_hidden;   /* the nodes do not show it to this owner */
    bool is_deferred; /* to the next batch */
    bool is_wanted;   /* it is processed in this batch, and may match the filter */
    bool wants_names;
    bool is_only_counted; /* it is neither listed nor filtered by name */
    bool is_opened;       /* one of its salts has identified its device or secret */
};

#define TIMELINE_SLOTS 300u
enum mark { MARK_GRANT, MARK_DENY, MARK_OTHER, MARK_COUNT };

struct time_span { /* empty if from_ms > to_ms */
    uint64_t from_ms, to_ms;
};

struct log_source {              /* where a log was read */
    const char *holder;          /* NULL if no node had it */
    uint64_t size, read_count;   /* read_count lacks the entries that were pruned or skipped */
    bool is_pruned, is_restored; /* is_restored: it begins with a restore of the network, and also counts as pruned */
    uint64_t first_ms;           /* the time of the first entry that was read */
    uint64_t at, count;          /* its events in event_file */
    bool has[MARK_COUNT][TIMELINE_SLOTS]; /* which kinds of entries fall into each slot of the history's span */
    bool is_asked;                        /* its node has been asked which secrets it holds */
    struct err err;                       /* from a node that lacked the log or had an altered copy */
};

/* ---- statistics over all walks that match the filter */

#define TIME_STEP_COUNT 10u
#define COLUMNS_MAX 120u
#define WEEKS_MAX 2048u
#define CODES_MAX 256u

struct time_step {
    uint64_t ms;
    const char *name;
};
extern const struct time_step walk_history_steps[TIME_STEP_COUNT]; /* the timeline's resolutions, finest first */
uint64_t walk_history_slot(uint64_t ms, uint64_t step_ms);         /* weeks begin on Mondays */
uint64_t walk_history_slot_begin(uint64_t slot, uint64_t step_ms);

struct outcome_counts {
    uint64_t slot, count[OUTCOME_COUNT], all;
};
struct denial_stats {
    uint64_t count, last_ms;
};
struct walk_stats {
    struct outcome_counts total;
    uint64_t from_ms, to_ms; /* when the first and the last walk began */
    struct outcome_counts column[TIME_STEP_COUNT][COLUMNS_MAX], week[WEEKS_MAX]; /* ring buffers of the newest slots */
    struct denial_stats reason[CODES_MAX];                                       /* of denials, by code */
    uint64_t invalid_approval_count, false_input_count, false_details_count;
    uint64_t left_out_count;       /* denials that were only counted, and may be the endings of requests for approval */
    uint64_t unknown_change_count; /* documents without details, which may be puts or removals */
    uint64_t disputed_count;       /* entries whose holders have different details */
    uint64_t nameless_count;       /* granted walks whose names were looked for and not found */
    uint64_t unknown_secret_count; /* granted walks that a filter by name could not decide */
    uint64_t unknown_caller_count; /* likewise for a filter by workload or subject */
    uint64_t unknown_use_count;    /* granted walks that a filter by use or input could not decide */
    uint64_t unknown_attempt_count; /* refused or unfinished walks that a filter by secret could not decide */
};
struct outcome_counts walk_history_counts_at(const struct outcome_counts *ring, size_t len, uint64_t slot);

/* ---- the same for each secret and caller */

#define WALK_TOTALS_MAX 1000000u /* together with the walks of one batch */

struct walk_total {
    const char *secret, *caller; /* "not known" if they are */
    uint64_t count[OUTCOME_COUNT];
    bool is_kept; /* its texts outlive the batch */
};

struct walk_totals {
    bool are_wanted;       /* then the names of every walk are resolved */
    bool is_cut;           /* there were more than WALK_TOTALS_MAX */
    struct walk_total *at; /* sorted by secret and caller after walk_history_totals_merge */
    size_t count, capacity;
};

/* ---- puts and removals of secrets, from DOCUMENT entries */

#define SECRET_CHANGES_MAX 100000u

struct secret_change {
    uint64_t logged_ms; /* the time of its first entry that was read */
    uint64_t time_ms; /* the same, unless earlier entries are gone: then the document's date, or 0 if that is unknown */
    uint64_t version; /* of the secret, or the record's number */
    const char *action;  /* as in EntryDetails */
    const char *secret;  /* its name, or its id in hex */
    const char *signer;  /* the name of the key that has signed, or that key in hex */
    const char *held_by; /* the nodes that say so, if others differ or they have a single operator; otherwise NULL */
    bool is_disputed;
    bool has_signer_key; /* the nodes' details give only the name of a team's member */
    uint8_t owner[ED25519_PUBLIC_LEN], signer_key[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN], document_hash[HASH_LEN];
};

struct secret_changes {
    bool are_wanted;
    bool is_cut;              /* there were more than SECRET_CHANGES_MAX */
    struct secret_change *at; /* newest first after walk_history_changes_finish */
    size_t count;
    /* With a filter by secret: its envelopes that the nodes still hold. They identify the entries without details. */
    struct remote_secret *held;
    size_t held_count;
};

/* ---- the history */

struct walk_history_filter {
    uint64_t since_ms, until_ms;           /* one of a walk's entries must lie here; until_ms is exclusive */
    const char *device, *operation, *node; /* shell patterns, or NULL */
    const char *subject, *signer;          /* likewise; a signer selects only changes */
    const char *secret, *prefix;           /* a name, or the beginning of names, or neither */
    bool has_only_changes;                 /* no walk matches */
    enum outcome outcome;                  /* OUTCOME_COUNT: any */
    const char *use;                       /* as walk_history_use_name gives it, or NULL */
    /* If it is set, it decides about each walk that has used a token key, and no other walk matches. */
    bool (*matches_input)(void *arg, const struct walk_record *p);
    void *arg;
};

struct walk_history {
    struct history history;
    struct coverage coverage;
    const struct loader *shelf;
    struct walk_history_filter filter;
    size_t most;               /* the most walks to list */
    struct log_source *source; /* one for each log in the coverage that has a key */
    struct time_span span;     /* of the events within the filter's time */
    uint64_t read_ms;          /* when the command began to read the logs */
    uint64_t lead_ms;          /* entries are read from this long before since_ms, and after until_ms */
    uint64_t needed_lead_ms;   /* to find both ends of every walk that may have been cut */
    uint64_t pruned_ms;        /* entries up to this time may be gone; 0 if none are */
    uint64_t reset_ms;         /* when the clock was last reset, or 0 */
    bool has_skipped;          /* some entries outside the period */
    struct temp_file event_file, entries;
    struct walk_record *walk_records; /* the newest walks that match the filter, newest first */
    size_t walk_record_count;
    struct secret_changes changes;
    struct rule_changes rules;
    struct known_keys keys;   /* the caller fills it after the logs were read */
    const char *false_holder; /* the first node that sent false details, or NULL */
    struct walk_stats stats;
    struct walk_totals totals;
    struct arena memory;
    struct candidates *candidates;

    /* the batch */
    struct log_event *events, **by_walk; /* events: newest first */
    struct walk_record *found;           /* the batch's walks, newest first */
    size_t event_count, found_count;
    struct arena batch_memory;
};

/* Reads the logs and finds their walks. A node that does not answer is not an error: `source` records it, and some
 * names stay NULL. ERR_NOMEM, ERR_IO (the temporary files). */
MUST_CHECK int walk_history_read(struct walk_history *c, struct err *err);
/* The two steps of each of its passes. */
MUST_CHECK int walk_history_read_logs(struct walk_history *c, struct err *err);
MUST_CHECK int walk_history_build(struct walk_history *c, struct err *err);
void walk_history_done(struct walk_history *c);

/* Returns a copy in the batch's memory, or NULL if the text is empty. */
const char *walk_history_batch_text(struct walk_history *c, struct bytes text);

/* Returns the walk's workload, or else its subject or its build, or "guest", or NULL if the caller is not known. */
const char *walk_history_caller(const struct walk_record *p);
/* Returns the name of the walk's secret, or the operation of one that has no name, or NULL if it is not known. */
const char *walk_history_secret(const struct walk_record *p);

/* walk_history_filter.c. A pattern is NULL if there is no such filter, and a name if it is not known. */
bool walk_history_selects_walks(const struct walk_history_filter *f); /* Does it exclude puts and removals? */
bool walk_history_needs_names(const struct walk_history_filter *f); /* Does the filter need the names of every walk? */
bool walk_history_matches(const char *pattern, const char *name);
bool walk_history_matches_signer(const char *pattern, const char *name);
bool walk_history_matches_workload(const char *pattern, const struct walk_record *p);
bool walk_history_matches_subject(const char *pattern, const struct walk_record *p);
bool walk_history_matches_secret(const struct walk_history_filter *f, const char *name);
bool walk_history_is_in_period(const struct walk_history_filter *f, uint64_t time_ms);

/* walk_history_outcomes.c */
bool walk_history_is_document(const struct walk_record *p);
const char *walk_history_node(const struct walk_history *c, const struct log_event *e);
/* Returns "open", "sign" or "decrypt", or NULL if the use is unknown. The walk's names must have been resolved. */
const char *walk_history_use_name(const struct walk_record *p);
void walk_history_group(struct walk_history *c);             /* groups the batch's events into `found` */
int walk_history_newest_first(const void *a, const void *b); /* compares walk records, for qsort */
/* Returns true if the walk has fewer grants than its policy needs. With counts_missing, each log whose entries of that
 * time are missing counts as a grant. */
bool walk_history_lacks_grants(const struct walk_history *c, const struct walk_record *p, bool counts_missing);
uint64_t walk_history_longest_ms(const struct walk_record *p); /* how far apart its entries can be */
/* Returns true for a document that too few logs have. A node that was down, or has joined since, logs it late. */
bool walk_history_may_be_late_copy(const struct walk_history *c, const struct walk_record *p);
/* Returns how long before the filter's since_ms this walk may have further entries that would change how it is shown.
 */
uint64_t walk_history_needed_lead_ms(const struct walk_history *c, const struct walk_record *p);
/* Checks the parts of the filter that need no names. */
bool walk_history_may_pass(const struct walk_history *c, const struct walk_record *p);
/* Sets the walk's outcome, and returns true if it matches the filter. */
bool walk_history_classify(struct walk_history *c, struct walk_record *p);

/* walk_history_names.c: resolves the names of walks with wants_names, and the approvers of walks with is_wanted. */
MUST_CHECK int walk_history_resolve_names(struct walk_history *c, struct err *err);

const char *walk_history_answer(const struct walk_approver *a); /* such as "approved in advance" */
/* These return the words that follow the name of somebody who refused too late, or whose key is revoked, or "". */
const char *walk_history_lateness(const struct walk_record *p, const struct walk_approver *a);
const char *walk_history_revocation(const struct walk_approver *a);
bool walk_history_is_uncounted(const struct walk_record *p, const struct walk_approver *a);
const char *walk_history_ending(const struct walk_record *p); /* NULL unless a request has ended without a grant */

/* walk_history_details.c: adds the EntryDetails of a verified row to the entry's walk. */
void walk_history_take_details(struct walk_history *c, const struct log_event *e, const struct found_row *found);

/* walk_history_changes.c */
/* Decides whether the filter wants changes. With a filter by secret, it creates c->candidates and fetches `held`. Call
 * it before the logs are read. */
void walk_history_changes_begin(struct walk_history *c);
/* Adds a document's entries, unless it belongs to no secret or to one that the filter excludes. */
void walk_history_changes_add(struct walk_history *c, const struct walk_record *p);
/* Sorts the changes, and drops renewals and the changes that other nodes have logged again later. */
void walk_history_changes_finish(struct secret_changes *s);
void walk_history_changes_done(struct secret_changes *s);

/* walk_history_signers.c. Both need c->keys. The first asks the nodes, and sets the changes' signer_key. */
void walk_history_signers_find(struct walk_history *c);
struct description walk_history_signers_label(const struct walk_history *c, const struct secret_change *change);

/* walk_history_totals.c: adds a walk of the batch, and merges the equal rows before the batch's memory is freed. */
void walk_history_totals_add(struct walk_totals *t, const struct walk_record *p);
void walk_history_totals_merge(struct walk_history *c);

/* walk_history_stats.c */
void walk_history_count(struct walk_stats *f, const struct walk_record *p);
void walk_history_mark(struct walk_history *c, const struct log_event *e);

#endif
