/* issued_archive: what a folder of all certificates and envelopes that were ever issued proves to be over.
 *
 * Nothing in it is verified: a false file cannot outweigh a true one that is still valid, and that the true ones are
 * all there is what the operator vouches for. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_ISSUED_ARCHIVE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_ISSUED_ARCHIVE_H

#include "common/documents/types.h"

struct issued_archive { /* all zero: nothing is */
    struct buf records;
};

/* type: DOCUMENT_INVENTORY for the certificates in *.pem and *.crt, DOCUMENT_ENVELOPE for the envelopes in *.note; in
 * the folder and up to three levels below. A file of that kind that cannot be read is an error, since it may be the one
 * that is still valid. Progress goes to stderr. issued_archive_done after a failure too. */
MUST_CHECK int issued_archive_read(struct issued_archive *e, const char *folder, enum document_type type,
                                   uint64_t now_ms, struct err *err);
/* There is a certificate for this key, and none that a node's clock could still take for valid. */
bool issued_archive_key_expired(const struct issued_archive *e, const uint8_t key_hash[HASH_LEN]);
/* The same for each generation that this withdraws. */
bool issued_archive_generations_expired(const struct issued_archive *e, const struct withdrawal *w);
void issued_archive_done(struct issued_archive *e);

#endif
