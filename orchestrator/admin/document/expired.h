/* expired: what a folder of all certificates and envelopes that were ever issued proves to be over.
 *
 * Nothing in it is verified: a false file cannot outweigh a true one that is still valid, and that the true ones are
 * all there is what the operator vouches for. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_EXPIRED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_EXPIRED_H

#include "common/documents/types.h"

struct expired { /* all zero: nothing is */
    struct buf records;
};

/* type: DOCUMENT_INVENTORY for the certificates in *.pem and *.crt, DOCUMENT_ENVELOPE for the envelopes in *.note; in
 * the folder and up to three levels below. A file of that kind that cannot be read is an error, since it may be the one
 * that is still valid. Progress goes to stderr. expired_done after a failure too. */
MUST_CHECK int expired_read(struct expired *e, const char *folder, enum document_type type, uint64_t now_ms,
                            struct err *err);
/* There is a certificate for this key, and none that a node's clock could still take for valid. */
bool expired_key(const struct expired *e, const uint8_t key_hash[HASH_LEN]);
/* The same for each generation that this withdraws. */
bool expired_generations(const struct expired *e, const struct withdrawal *w);
void expired_done(struct expired *e);

#endif
