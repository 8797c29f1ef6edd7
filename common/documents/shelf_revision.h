/* shelf_revision: lets periodic work see in constant time that a shelf still has the same documents.
 *
 * Further signatures and repair records of a document do not count. Never use a revision to skip a verification. */
#ifndef ENFILADE_DOCUMENTS_SHELF_REVISION_H
#define ENFILADE_DOCUMENTS_SHELF_REVISION_H

#include "common/documents/shelf.h"

/* Changes with the roots, the roster, the inventory, the status, the policies and the lists of removals. */
uint64_t shelf_revision(const struct shelf *s);
/* Also changes with the envelopes and records. */
uint64_t shelf_revision_with_secrets(const struct shelf *s);

#endif
