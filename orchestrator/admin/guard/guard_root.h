/* guard_root: says what a new root invalidates, and recognises a status that must not wait. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_ROOT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_ROOT_H

#include "common/documents/shelf.h"

/* Returns whether `after` revokes, halts or withdraws something that `before` does not. */
bool guard_root_stops_more(const struct shelf *s, const struct document *before, const struct document *after);

/* Does `after` lack one of the device CAs of `before`, or stop admitting enrolled keys? */
bool guard_root_admits_less(const struct root *before, const struct root *after);

/* Checks that the shelf's root does not invalidate the status, or a document that it names, unless a successor is on
 * the shelf. That happens when a root newer than the one in the status gives a role to other keys. with_status is
 * false if the caller is about to sign the next status. ERR_DOCUMENTS names the first such document. */
MUST_CHECK int guard_root_check(const struct shelf *s, const struct document *status, bool with_status,
                                struct err *err);

#endif
