/* issued_archive: finds out what has expired, from the operator's archive of all issued certificates or envelopes.
 *
 * The files are not verified. A forged file cannot make a valid one count as expired, and the operator is
 * responsible for the archive being complete. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_ISSUED_ARCHIVE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_ISSUED_ARCHIVE_H

#include "common/documents/types.h"

struct issued_archive { /* zeroed: nothing has expired */
    struct buf records;
};

/* Reads a directory and up to three levels below it. With DOCUMENT_INVENTORY it reads the certificates in *.pem and
 * *.crt, and with DOCUMENT_ENVELOPE the envelopes in *.note. An unreadable file of that kind is an error, because it
 * may be the one that is still valid. Progress goes to stderr. Call issued_archive_done also after a failure. */
MUST_CHECK int issued_archive_read(struct issued_archive *e, const char *directory, enum document_type type,
                                   uint64_t now_ms, struct err *err);
/* True if the archive has a certificate for this key, and all of them have expired, allowing for clock skew. */
bool issued_archive_key_expired(const struct issued_archive *e, const uint8_t key_hash[HASH_LEN]);
/* The same for every generation that w withdraws. */
bool issued_archive_generations_expired(const struct issued_archive *e, const struct withdrawal *w);
void issued_archive_done(struct issued_archive *e);

#endif
