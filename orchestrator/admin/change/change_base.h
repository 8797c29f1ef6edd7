/* change_base: supplies the documents that the base of a change leaves out.
 *
 * A change needs only the newest root and the policies that it replaces, repeats or halts.
 * It has the status too, because nodes keep no old ones, and a change must parse by itself. For that reason, one that
 * removes an administrator has all policies that are signed again, which limits a network's size (publish/capacity.h).
 * The status has the hashes of the other policies, and a reader takes those from its own documents. For a holder
 * without a network, a file has the roots and those policies between the change and its signatures:
 *
 *   more-base: LENGTH        a signed note, or a part of the inventory that the change replaces */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_BASE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_BASE_H

#include "orchestrator/admin/change/change.h"

/* Returns whether a change that starts from this status leaves documents out. With few policies it does not, so that it
 * can still be described in full after they were replaced. */
bool change_base_may_be_short(const struct status *status);

/* Returns false if the change only adds, replaces or halts policies that it carries. It then affects no other. */
bool change_needs_all_policies(const struct change *c);

/* Appends the blocks for a file. */
void change_base_write(const struct change *c, const struct shelf *live, struct buf *out);
/* Removes these blocks from the start of *text, and returns them. The parts among them go to the inventory of the base,
 * if it has their hashes. */
struct bytes change_base_take(const struct change *c, struct bytes *text);
/* Adds those documents to the shelf that it can verify. */
void change_base_offer(struct bytes blocks, struct shelf *s);

#endif
