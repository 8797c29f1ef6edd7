/* succession: what a newer version of a document may not take back; private to this folder. Pure. */
#ifndef ENFILADE_DOCUMENTS_SUCCESSION_H
#define ENFILADE_DOCUMENTS_SUCCESSION_H

#include "common/documents/document.h"

#define SUCCESSION_ONLY_ROOT "only with the signatures of the root role's threshold"

/* Do versions that were named under the root `then` still bind under `now`? Not when the holders of then cannot reach
 * the threshold of now: nothing that they signed comes back, and their successors begin anew. type: one that a status
 * names. */
bool succession_binds(const struct root *then, const struct root *now, enum document_type type);

/* The versions that a status names only grow, and a policy that it names no more is halted. Revocations and halts are
 * sticky, and so is the least generation of an envelope. `then`: the root that `last` names, `now`: the one in force.
 * ERR_THRESHOLD: only the root threshold may take it back. The text only says what `next` does, as in "drops the halt
 * of node n1". */
MUST_CHECK int succession_status(const struct document *last, const struct document *next, const struct root *then,
                                 const struct root *now, struct err *err);

/* Returns whether `next` has every revocation, halt and withdrawal of `last`. */
bool succession_keeps_lists(const struct document *last, const struct document *next);

/* Two statuses count the same resets of the clock. ERR_THRESHOLD: only the root threshold may change that number. */
MUST_CHECK int succession_clock(const struct document *last, const struct document *next, struct err *err);

/* For each author in both: any quorum of its old mirrors shares one with any quorum of the new, else it could have two
 * histories confirmed. ERR_THRESHOLD: names an author; only the root threshold may exchange more at once. */
MUST_CHECK int succession_roster(const struct document *last, const struct document *next, struct err *err);
/* The same for majorities too, if a policy has `audit: majority`. It is for the commands that write rosters.
 * Nodes do not apply it, because they must agree on a roster whichever policies they hold. */
MUST_CHECK int succession_roster_for(const struct document *last, const struct document *next, bool has_majority,
                                     struct err *err);

/* A device id is never taken over, neither at once nor in steps: what is listed of its hardware (ak, ek, chip) stays,
 * and without any its key does; else ERR_EQUIVOCATION. It leaves the inventory, or gets its first hardware, only with
 * the root threshold: ERR_THRESHOLD. */
MUST_CHECK int succession_inventory(const struct document *last, const struct document *next, struct err *err);

/* A device that the status revokes stays in the inventory, with its key. ERR_THRESHOLD: only the root threshold may
 * take it out. */
MUST_CHECK int succession_revoked(const struct document *last, const struct document *next,
                                  const struct document *status, struct err *err);

/* Two texts of one generation of an envelope that differ in nothing but their dates and their signer, and were issued
 * at different times: what is sealed is the same, so one may stand beside the other. */
bool succession_renews(const struct document *a, const struct document *b);

#endif
