/* row_finder: finds the names beside the entries of one log, at its author or else at any node that has a copy.
 *
 * Each row is verified against its entry (common/documents/entry_row.h). If a node lacks it, omits a part or sends a
 * false one, the next node is asked. That proves the secret and the name of an enrolled workload. If nothing proves who
 * acted, as for a guest, a denial or a removal, all nodes are asked and their details are compared. Two would not be
 * enough, because a restored or new node may have copied the first one's row without a mark. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_ROW_FINDER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_ROW_FINDER_H

#include "common/documents/entry_row.h"
#include "orchestrator/admin/ledger/history.h"
#include "orchestrator/admin/ledger/row_parts.h"

struct row_version { /* what some of the nodes that hold a row say */
    struct bytes packed;
    const struct msg_entry_details *details;
    char holders[HOLDERS_MAX_LEN + 1]; /* separated by commas */
};

struct row_finder {
    const struct history *history;
    const char *author;
    struct msg_salts_get question;                 /* without `from` and `author`; the caller may narrow it */
    struct holder_page *pages;                     /* one for each node of the configuration */
    struct err author_error;                       /* why the author did not answer, if it was asked */
    struct message *decoded[ROW_VERSIONS_MAX + 1]; /* for the last result */
    size_t decoded_count;

    /* The caller may set these. */
    size_t first_holder; /* the node that is asked after the author */
    bool compares_all;   /* also the details of an enrolled workload */
    bool compares_rules; /* also those of a root, a roster, an inventory or a policy */
};

struct found_row {                           /* it lasts until the next search */
    struct entry_row row;                    /* its false_parts are those of all nodes */
    const struct msg_entry_details *details; /* or NULL */
    const struct msg_request_ending *ending; /* or NULL */
    struct bytes notes;                      /* of the entry's approvers; false ones if no node has others */

    /* The nodes whose statement the details are, in the order in which they passed them on. It is "" if the author has
     * supplied its own. Only the last one is certain. */
    char holders[HOLDERS_MAX_LEN + 1];
    bool is_hidden;           /* the user is an owner, and the nodes say that the entry is about another's secret */
    const char *false_holder; /* the first node that sent a false part, or NULL */

    /* These are set only if the details were compared. With more than one version, a node has altered its copy. */
    struct row_version versions[ROW_VERSIONS_MAX];
    size_t version_count;
    bool has_one_operator; /* so there was no second opinion */
};

void row_finder_init(struct row_finder *f, const struct history *h, const char *author);
void row_finder_done(struct row_finder *f); /* a zeroed one is fine */
/* Asks nodes until the row has the `needed` parts. Since an entry may have no such part, two nodes are enough for
 * ROW_INPUT and for anything but a grant. The indexes of successive entries must not fall. */
void row_finder_find(struct row_finder *f, const struct msg_entry *e, unsigned needed, struct found_row *ret);

/* Is it a type of document that says who may open what? */
bool row_finder_is_rule(enum document_type type);

#endif
