/* row_finder: finds the names beside the entries of one log, at its author or else at any node that has a copy.
 *
 * Each row is verified against its entry (common/documents/entry_row.h). If a node lacks it, omits a part or sends a
 * false one, the next node is asked. One dishonest node can therefore neither hide nor change who opened what. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_ROW_FINDER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_ROW_FINDER_H

#include "common/documents/entry_row.h"
#include "orchestrator/admin/commands/audit/history.h"

struct row_finder {
    const struct history *history;
    const char *author;
    struct msg_salts_get question; /* without `from` and `author` */
    struct holder_page *pages;     /* one for each node of the configuration */
    struct err author_error;       /* why the author did not answer, if it was asked */
};

struct found_row {
    struct entry_row row; /* its false_parts are those of all nodes, and its views last until the next search */
    /* The nodes whose statement the details are, in the order in which they passed them on. It is "" if the author has
     * supplied its own. Only the last one is certain. */
    char holders[HOLDERS_MAX_LEN + 1];
    bool is_hidden;               /* the user is an owner, and the nodes say that the entry is about another's secret */
    const char *false_holder;     /* the first node that sent a false part, or NULL */
    struct bytes false_approvals; /* the notes that did not verify */
};

void row_finder_init(struct row_finder *f, const struct history *h, const char *author, struct msg_salts_get question);
void row_finder_done(struct row_finder *f); /* a zeroed one is fine */
/* Asks nodes until the row has the `needed` parts. Since an entry may have no such part, two nodes are enough for
 * ROW_INPUT and for anything but a grant. The indexes of successive entries must not fall. */
void row_finder_find(struct row_finder *f, const struct msg_entry *e, unsigned needed, struct found_row *ret);

#endif
