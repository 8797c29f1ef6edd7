/* outage: the check that every command runs before it publishes a root, a roster, a policy or a status.
 *
 * It gathers what common/admission/impact.h needs: the versions in force, the envelopes in the folder of documents,
 * and, if the roster's nodes change, which of them answer. If none answers, the nodes that were listed before are
 * assumed to serve. Quorums count only if a policy in force has `audit: confirmed`, or is not at hand. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_OUTAGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_OUTAGE_H

#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/cli/cli.h"

#define OUTAGE_OPTION "allow-outage" /* overrides the check, in every command */
#define OUTAGE_NAMED_MAX 20u         /* lines that are printed; the others are counted */

struct outage_change { /* all borrowed */
    const struct loader *documents;
    const struct document *status_before, *status_after; /* name the policies; may be the same, but not NULL */
    const struct document *roster_before, *roster_after; /* NULL: not at hand */
    const struct cli_list *down;                         /* nodes that are known to be down, or NULL */
    const char *replaced; /* a node that is assumed to be down if none answers, or NULL */
    bool is_quiet;        /* no progress on stderr */
};

struct outage_report {
    size_t count;        /* of all findings; 0: the change is harmless */
    size_t closed_count; /* secrets that stay closed even if every node serves */
    size_t quorum_count; /* nodes that lose their quorum */
    char first[ERR_TEXT_MAX / 2];
    struct buf lines;                    /* the first findings, one a line */
    bool blames[SHELF_POLICIES_MAX + 3]; /* for each entry of status_after: a new policy that has findings */
};

/* outage_done after a failure too. Errors: ERR_NOMEM, and those of reading the folder. */
MUST_CHECK int outage_check(const struct outage_change *c, struct outage_report *ret, struct err *err);
void outage_done(struct outage_report *r);
void outage_print(const struct outage_report *r); /* its lines, on stderr */
/* ERR_USAGE with the first finding, the remedy and the option, unless the change is harmless or is_allowed. Prints the
 * findings unless is_quiet. */
MUST_CHECK int outage_refuse(const struct outage_report *r, bool is_allowed, bool is_quiet, struct err *err);

/* Does the shelf's root end a document that `status` names, or the status itself, without a successor on the shelf?
 * That is so if the root is newer than the one that the status names, and gives the document's role to other keys.
 * with_status false: the caller is about to sign the next status. ERR_DOCUMENTS names the first. */
MUST_CHECK int outage_check_root(const struct shelf *s, const struct document *status, bool with_status,
                                 struct err *err);

#endif
