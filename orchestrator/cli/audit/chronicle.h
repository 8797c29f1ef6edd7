/* chronicle: the nodes' logs, verified, as walks with names and outcomes: what `audit report` tells.
 *
 * Times, walks and verdicts come from signed entries. Device and operation of a grant are found by trying the known
 * ones against its commitments, with the salt that its node has kept. The words of a denial are its node's own record,
 * which nobody signed. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_AUDIT_CHRONICLE_H
#define ENFILADE_ORCHESTRATOR_CLI_AUDIT_CHRONICLE_H

#include "common/reader/arena.h"
#include "orchestrator/cli/audit/audit.h"

#define CHRONICLE_EVENTS_MAX (1024u * 1024u)
#define DAY_MS UINT64_C(86400000)

enum outcome {
    OUTCOME_GRANTED,
    OUTCOME_REFUSED,
    OUTCOME_UNFINISHED, /* nobody refused, but the grants are too few for its envelope or policy */
    OUTCOME_COUNT
};
const char *chronicle_outcome_name(enum outcome outcome);

struct event {   /* one entry; FRONTIERs make none */
    size_t node; /* of the roster */
    uint64_t index, time_ms, type, code, count;
    uint8_t walk_id[WALK_ID_LEN], subject[HASH_LEN], secret[HASH_LEN];
    bool has_walk;
    const struct document *policy; /* that judged it, if that is on the shelf */
    struct bytes entry;            /* only if it names approvers */
    struct passage *passage;       /* until chronicle_judge; NULL: neither grant, reissue nor denial */
};

struct approver_seen {
    const char *name, *comment; /* comment: may be NULL */
    bool has_refused;
    bool is_checked, is_false; /* the key against the policy, the signature against the text that the node kept */
    struct approver_seen *next;
};

struct passage {           /* a walk, or denials that name none */
    struct event **events; /* by time */
    size_t event_count;
    enum outcome outcome;
    const struct event *denial;                       /* the last one, or NULL */
    const char *device, *operation, *address, *words; /* NULL: not known; address and words are the denial's */
    const char *reason;                               /* that the workload gave to approvers */
    const struct document *envelope;                  /* of its secret, if that is on the shelf */
    struct approver_seen *approvers;
    bool is_opened; /* a salt of it was tried */
};

struct source {                /* where a log was read */
    const char *holder;        /* NULL: nobody had it */
    uint64_t size, read_count; /* less, if it is pruned */
    size_t first, count;       /* its events */
    struct err err;            /* of who did not have it, or had it altered */
};

struct chronicle_filter {
    uint64_t since_ms, until_ms;           /* of a walk's beginning; until_ms is not included */
    const char *device, *operation, *node; /* shell patterns, or NULL */
    enum outcome outcome;                  /* OUTCOME_COUNT: any */
};

struct chronicle {
    const struct document *roster;
    const struct cli_shelf *shelf;
    struct chronicle_filter filter;
    struct source *source; /* per node of the roster */
    struct event *events;  /* by node, then index */
    size_t event_count, event_room;
    struct passage *passages; /* in the end: those that pass the filter, newest first */
    size_t passage_count;
    uint64_t progress_ms; /* monotonic: when the next line of progress is due; UINT64_MAX: never */
    struct arena memory;
};

/* The steps, in this order. A node that does not answer is no error: see `source`, and names that are NULL. ERR_NOMEM,
 * ERR_USAGE (too many entries). */
MUST_CHECK int chronicle_read(struct chronicle *c, struct err *err);  /* chronicle.c */
MUST_CHECK int chronicle_group(struct chronicle *c, struct err *err); /* chronicle_walks.c */
MUST_CHECK int chronicle_name(struct chronicle *c, struct err *err);  /* chronicle_names.c */
void chronicle_judge(struct chronicle *c);                            /* chronicle_walks.c */
void chronicle_done(struct chronicle *c);

bool chronicle_is_altered(const struct source *s);
const char *chronicle_node(const struct chronicle *c, const struct event *e);
const char *chronicle_keep(struct chronicle *c, struct bytes text); /* NULL: it is empty, or there is no memory */
void chronicle_progress(struct chronicle *c, const char *doing, size_t node, uint64_t index);

#endif
