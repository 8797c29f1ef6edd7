/* roster_attestation: the key attestation that a node's entry names, as a file that is known by its hash.
 *
 *   roster                                        a directory of documents
 *   # key-attestation: NODE DEVICE HASH  ───────▶ attestations/HASH.attestation
 *
 * By itself the line proves nothing, and only states
 * what the roster's signers claim. common/key_attestation verifies the file, which nodes serve without parsing it. */
#ifndef ENFILADE_DOCUMENTS_ROSTER_ATTESTATION_H
#define ENFILADE_DOCUMENTS_ROSTER_ATTESTATION_H

#include "common/documents/types.h"

#define ROSTER_ATTESTATION_MAX (32u * 1024u) /* bytes of the file */
#define ROSTER_ATTESTATION_DIR "attestations"
#define ROSTER_ATTESTATION_WANT "key-attestation" /* the type that requests it in GetDocuments, with its hash */

bool roster_attestation_exists(const struct roster_node *node);
bool roster_attestation_is(const struct roster_node *node, struct bytes text); /* does the entry name this text? */
bool roster_attestation_equal(const struct roster_node *a, const struct roster_node *b);
/* Does `next` name an attestation that was not verified together with `before`, which may be NULL? */
bool roster_attestation_is_new(const struct roster_node *before, const struct roster_node *next);
/* Are these two nodes, with different names, attested by one device? */
bool roster_attestation_shares_device(const struct roster_node *a, const struct roster_node *b);

/* Reads the node's file from a directory of documents. Call buf_done(ret_text) also after an error. Errors:
 * ERR_INTEGRITY if it has another hash, and those of file_read. */
MUST_CHECK int roster_attestation_load(const char *documents, const struct roster_node *node, struct buf *ret_text,
                                       struct err *err);
/* Errors: those of file_write. */
MUST_CHECK int roster_attestation_save(const char *documents, struct bytes text, struct err *err);

#endif
