/* walk_history: the nodes' logs, verified, as walks with names and outcomes: what `audit report` tells.
 *
 * Times, walks and verdicts come from signed entries. Device and operation of a grant are found by trying the known
 * ones against its commitments, with the salt that its node has kept. The words of a denial are its node's own record,
 * which nobody signed.
 *
 * Memory does not grow with the logs: their events wait in a temporary file, are worked through in batches, and leave
 * only figures and the walks that are listed. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_WALK_HISTORY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_WALK_HISTORY_H

#include "common/base/arena.h"
#include "orchestrator/admin/admin.h"
#include "orchestrator/admin/audit/audit.h"
#include "orchestrator/admin/audit/coverage.h"
#include "orchestrator/admin/audit/temp_file.h"
#include "orchestrator/admin/loader/loader.h"

#define WALK_HISTORY_BATCH ((size_t)131072) /* events */
#define DAY_MS UINT64_C(86400000)
#define WEEK_MS (7 * DAY_MS)

enum outcome {
    OUTCOME_GRANTED,
    OUTCOME_REFUSED,
    OUTCOME_UNFINISHED, /* nobody refused, but the grants are too few for its envelope or policy */
    OUTCOME_COUNT
};
const char *walk_history_outcome_name(enum outcome outcome);

struct event {   /* one entry; FRONTIERs make none */
    size_t node; /* its log, in the coverage */
    uint64_t index, time_ms, type, code, count;
    uint8_t walk_id[WALK_ID_LEN], subject[HASH_LEN], secret[HASH_LEN], link_hash[HASH_LEN];
    bool has_walk;
    const struct document *policy;   /* that judged it, if that is on the shelf */
    uint64_t entry_at, entry_len;    /* its bytes among `entries`, only if it names approvers */
    struct walk_record *walk_record; /* while it is in a batch */
};

struct approver_seen {
    const char *name, *comment; /* comment: may be NULL */
    bool has_refused;
    bool is_checked, is_false; /* the key against the policy, the signature against the text that the node kept */
    struct approver_seen *next;
};

struct walk_record {       /* a walk, or denials that name none */
    struct event **events; /* by time */
    size_t event_count;
    enum outcome outcome;
    const struct event *denial;                       /* the last one, or NULL */
    const char *device, *operation, *address, *words; /* NULL: not known; address and words are the denial's */
    const char *reason;                               /* that the workload gave to approvers */
    const struct document *envelope;                  /* of its secret, if that is on the shelf */
    struct approver_seen *approvers;
    struct chain_input input; /* for the envelope's key; checked against an entry */
    bool has_input, has_false_input;
    bool is_carried; /* into the next batch */
    bool is_wanted;  /* it is judged in this one, and may pass the filter */
    bool wants_names;
    bool is_opened; /* a salt of it was tried */
};

#define LANE_SLOTS 300u
enum mark { MARK_GRANT, MARK_DENY, MARK_OTHER, MARK_COUNT };

struct span { /* from_ms > to_ms: empty */
    uint64_t from_ms, to_ms;
};

struct source {                       /* where a log was read */
    const char *holder;               /* NULL: nobody had it */
    uint64_t size, read_count;        /* less, if it is pruned */
    uint64_t at, count;               /* its events among `spooled` */
    bool has[MARK_COUNT][LANE_SLOTS]; /* along the chronicle's span */
    bool is_asked;                    /* for the secrets that its node holds */
    struct err err;                   /* of who did not have it, or had it altered */
};

/* ---- figures, of all walks that pass the filter */

#define STEP_COUNT 10u
#define COLUMNS_MAX 120u
#define WEEKS_MAX 2048u
#define CODES_MAX 256u

struct step {
    uint64_t ms;
    const char *name;
};
extern const struct step walk_history_steps[STEP_COUNT];   /* of a time line, growing */
uint64_t walk_history_slot(uint64_t ms, uint64_t step_ms); /* weeks begin on Mondays */
uint64_t walk_history_slot_begin(uint64_t slot, uint64_t step_ms);

struct visit_stats {
    uint64_t slot, count[OUTCOME_COUNT], all;
};
struct reason {
    uint64_t count, last_ms;
};
struct figures {
    struct visit_stats total;
    uint64_t from_ms, to_ms;                                             /* when the first and the last walk began */
    struct visit_stats column[STEP_COUNT][COLUMNS_MAX], week[WEEKS_MAX]; /* rings of the newest slots */
    struct reason reason[CODES_MAX];                                     /* of denials, by code */
    uint64_t false_approval_count, false_input_count;
    uint64_t unknown_use_count; /* granted walks that a filter by use or input could not decide */
};
struct visit_stats walk_history_tally(const struct visit_stats *ring, size_t len, uint64_t slot);

/* ---- the whole */

struct walk_history_filter {
    uint64_t since_ms, until_ms;           /* of a walk's beginning; until_ms is not included */
    const char *device, *operation, *node; /* shell patterns, or NULL */
    enum outcome outcome;                  /* OUTCOME_COUNT: any */
    const char *use;                       /* as walk_history_use_name gives it, or NULL */
    struct bytes digest, point;            /* the key's input is one of these; digest empty: any */
};

struct walk_history {
    struct history history;
    struct coverage coverage;
    const struct loader *shelf;
    struct walk_history_filter filter;
    size_t most;           /* walks that are listed */
    struct source *source; /* per log of the coverage that has a key */
    struct span span;      /* of the events within the filter's time */
    struct temp_file spooled, entries;
    struct walk_record *walk_records; /* the list: the newest that pass the filter, newest first */
    size_t walk_record_count;
    struct figures figures;
    struct arena memory;
    struct candidates *candidates;

    /* the batch */
    struct event *events, **by_walk; /* events: newest first */
    struct walk_record *found;       /* likewise */
    size_t event_count, found_count;
    struct arena batch_memory;
};

/* The steps, in this order. A node that does not answer is no error: see `source`, and names that are NULL. ERR_NOMEM,
 * ERR_IO (the temporary files). */
MUST_CHECK int walk_history_read(struct walk_history *c, struct err *err);  /* walk_history.c */
MUST_CHECK int walk_history_build(struct walk_history *c, struct err *err); /* walk_history_batches.c */
void walk_history_done(struct walk_history *c);

bool walk_history_is_altered(const struct source *s);
const char *walk_history_node(const struct walk_history *c, const struct event *e);

/* walk_history_outcomes.c */
/* "open", "sign", "decrypt", or NULL: it is not known. Only for a walk whose names were sought. */
const char *walk_history_use_name(const struct walk_record *p);
bool walk_history_needs_names(const struct walk_history_filter *f); /* of every walk, to filter them */
void walk_history_group(struct walk_history *c);                    /* the batch's events become `found` */
int walk_history_newest_first(const void *a, const void *b);        /* passages, for qsort */
bool walk_history_lacks_grants(const struct walk_history *c, const struct walk_record *p); /* by its policy */
bool walk_history_may_pass(const struct walk_history *c,
                           const struct walk_record *p);                   /* the filter, whatever its names */
bool walk_history_classify(struct walk_history *c, struct walk_record *p); /* sets its outcome; does it pass? */
/* walk_history_names.c: of the walks that want them; approvers, of all that are wanted. */
MUST_CHECK int walk_history_resolve_names(struct walk_history *c, struct err *err);
/* walk_history_stats.c */
void walk_history_count(struct figures *f, const struct walk_record *p);
void walk_history_mark(struct walk_history *c, const struct event *e);

#endif
