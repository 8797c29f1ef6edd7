/* rule_changes: the roots, rosters, inventories and policies that the logs record in a period.
 *
 * An entry proves only a document's hash. Its type, name and version are the nodes' statements, until a node supplies
 * the signed document with that hash. Signers and sentences come only from such documents. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_RULE_CHANGES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_RULE_CHANGES_H

#include "orchestrator/admin/ledger/coverage.h"
#include "orchestrator/admin/ledger/key_names.h"
#include "orchestrator/admin/ledger/row_finder.h"

#define RULE_CHANGES_MAX 16384u
#define RULE_WAIT_MS (62 * DAY_MS) /* for so long a change can wait for signatures, after the date of its documents */

struct walk_history;
struct walk_record;
struct log_event;

struct rule_statement {       /* what some nodes say that a document is */
    struct status_entry says; /* without the hash; only the type if it is about a secret */
    char holders[HOLDERS_MAX_LEN + 1];
    struct rule_statement *next;
};

struct rule_entry { /* the first one for a document in one log */
    const struct covered_log *log;
    uint64_t time_ms;
    bool follows_start;
};

struct rule_change {
    struct status_entry is;    /* according to `document`, or else to a statement */
    struct document *document; /* verified, or NULL */
    struct signers signers;
    struct bytes sentences; /* one on each line */
    struct rule_statement *statements;
    struct rule_entry *entries; /* oldest first */
    size_t entry_count;

    uint64_t time_ms;   /* when half of the nodes had logged it. If they logged it only again, its own date. */
    uint64_t logged_ms; /* the same, or when they logged it again */
    bool is_confirmed;  /* by most of the logs of its time */
    bool is_disputed;   /* a statement contradicts another, or the document */
    bool is_combined;   /* the sentences span several versions */
    bool is_earlier;    /* it is the last version from before the period, and the sentences have all its conditions */
    bool may_lack_signers; /* it is not newer than the first root that this machine knows */
    bool is_listed;

    unsigned copy_count; /* of the nodes that have supplied the document */
};

struct rule_changes {
    bool are_wanted;
    bool is_cut;            /* there were more than RULE_CHANGES_MAX */
    struct rule_change *at; /* after walk_history_rules_finish: the listed ones first, and of those the newest first */
    size_t count, listed_count;
    size_t unsigned_count; /* of those that a filter by signer could not decide */

    struct status_entry *policies; /* all versions that the nodes list, sorted by hash; NULL until they are needed */
    size_t policy_count;
};

/* ---- walk_history_rules.c */

/* Notes what the nodes say about a DOCUMENT entry. */
void walk_history_rules_take_row(struct walk_history *c, const struct log_event *e, const struct found_row *found);
/* Adds the document whose entries these are, if it may be one of the rules. */
void walk_history_rules_add(struct walk_history *c, const struct walk_record *p);
/* Fetches the documents, and applies the filter. */
void walk_history_rules_finish(struct walk_history *c);
void walk_history_rules_done(struct rule_changes *r);

/* ---- rule_documents.c */

/* The policy that applied before a period is found by its date, which is that of its proposal. So the documents that
 * were logged after the period must be added too. */
bool rule_documents_need_later(const struct walk_history *c);
/* Returns an empty row, or NULL if there are too many. It moves the others. */
struct rule_change *rule_documents_append(struct rule_changes *r);
/* Returns the type of the root, roster, inventory or policy with this hash, or DOCUMENT_NONE if none is known. */
enum document_type rule_documents_type_of(struct walk_history *c, const uint8_t hash[HASH_LEN]);
/* Sets each row's document and signers, and appends rows for the earlier versions that the sentences need. */
void rule_documents_fetch(struct walk_history *c);
/* Returns the newest verified version before d, or NULL. */
const struct document *rule_documents_before(const struct walk_history *c, const struct document *d);
/* Does a version of the filter's secret that the nodes still hold have a policy of this name? */
bool rule_documents_is_used(const struct walk_history *c, const char *policy);

#endif
