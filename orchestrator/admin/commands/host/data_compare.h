/* data_compare: finds what a backup lacks of the documents and secrets that the other nodes hold. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DATA_COMPARE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DATA_COMPARE_H

#include "orchestrator/admin/remote/remote_envelopes.h"

struct data_compare { /* zero it, and call data_compare_done also after a failure */
    struct remote_envelopes listed;
    struct buf saved;                     /* the hashes of the saved notes' texts */
    uint64_t newest[DOCUMENT_TYPE_COUNT]; /* the highest saved version of each type */
};

/* Asks the nodes. Call it before the store is read, so that what is put meanwhile is not missed. It fails unless a
 * majority answers. */
MUST_CHECK int data_compare_begin(struct data_compare *c, struct remote *r, struct err *err);
/* Call it for each note that the backup gets. */
void data_compare_add(struct data_compare *c, enum document_type type, uint64_t version, struct bytes note);
/* ERR_STALE if the backup lacks a current document, a record or a readable version. ERR_UNAVAILABLE if the
 * nodes do not send a record that decides this. ERR_NOMEM. */
MUST_CHECK int data_compare_finish(struct data_compare *c, struct remote *r, struct err *err);
void data_compare_done(struct data_compare *c);

#endif
