/* entry_details: describes the secret or document that a log entry is about, for its row in node/store/salts.h. */
#ifndef ENFILADE_NODE_DOCUMENTS_ENTRY_DETAILS_H
#define ENFILADE_NODE_DOCUMENTS_ENTRY_DETAILS_H

#include "common/documents/document.h"
#include "node/store/salts.h"

/* Fills in the fields of the secret. The views point into the envelope. */
struct msg_entry_details entry_details_of_envelope(const struct document *envelope);
/* Stores the details of a DOCUMENT entry. Call it before the document is stored, because a record is compared with the
 * one that it replaces. */
MUST_CHECK int entry_details_put_document(struct store_txn *t, uint64_t entry_index, const struct document *d,
                                          struct err *err);

#endif
