/* document: the signed documents of the network as parsed, immutable, reference-counted objects.
 *
 * A document is a signed note (common/crypto/note.h) whose text is YAML with the first line "enfilade: <type>/v1".
 * Verify first, parse after; note and text are kept as received and never re-serialised. dochash = SHA-256(text). The
 * schemas with every key stand in deploy/manual/reference/documents.md. Pure: no clock, no files. */
#ifndef ENFILADE_DOCUMENTS_DOCUMENT_H
#define ENFILADE_DOCUMENTS_DOCUMENT_H

#include "common/base/cleanup.h"
#include "common/documents/types.h"

/* Nodes store a removal even if its owner's quota is used up, so a record that only the owner has signed is short. */
#define OWNER_RECORD_MAX 1280u
#define OWNER_RECORD_APPROVED_MAX 16384u
/* In the owner's signature line of a record, because policies may have different names for the key. */
#define OWNER_RECORD_KEY_NAME "owner"

/* The keys that judge a document. */
struct document_trust {
    /* For a root: the one before it, or NULL when this root is pinned by its hash. An envelope or a record needs a root
     * only if a member of a team has signed it. */
    const struct document *root;
    const struct document *policy; /* for an envelope: the policy whose owners may have signed it */
};

/* Verify signatures and thresholds, then parse and check every field. Does not judge time or versions: see shelf.h.
 * `note` is copied. source names it in errors: "SOURCE: line N: nodes[3].kem: what is wrong". Errors: ERR_FORMAT,
 * ERR_TOO_LONG, ERR_SIGNATURE (also: no trust given, an envelope of another policy or not signed by exactly one owner),
 * ERR_THRESHOLD, ERR_DOCUMENTS (the root does not list the member who has signed, or does not name this removal),
 * ERR_CONFIG (of another network than the document that judges it), ERR_VERSION (an approval: see approval.h),
 * ERR_PROOF (a repair record: see repair_record.h). */
MUST_CHECK int document_open(struct bytes note, struct document_trust trust, const char *source, struct document **ret,
                             struct err *err);
/* The same for a workload: the certificates in a root or roster are taken as the bytes that were signed, and
 * identity_key is the hash of those. To parse and verify one costs 0.4 ms; whoever signs the document does that, and so
 * does every node. A workload needs only those of the nodes that it dials, and TLS judges these. */
MUST_CHECK int document_open_skipping_certificates(struct bytes note, struct document_trust trust, const char *source,
                                                   struct document **ret, struct err *err);
/* The same as document_open for a note from a node's own store. It does not verify the proofs of an envelope's repair
 * records again, because there may be hundreds and the node loads envelopes on its event loop. */
MUST_CHECK int document_open_stored(struct bytes note, struct document_trust trust, const char *source,
                                    struct document **ret, struct err *err);
/* Type, name, version, network and policy name as the text claims them, before any verification: to choose the trust.
 */
struct document_claim {
    enum document_type type;
    name_text network;
    char name[NAME_MAX_LEN + 1];
    name_text policy;
    uint64_t version;
    bool has_repairs; /* an envelope's note has repair records */
};
MUST_CHECK int document_peek(struct bytes note, struct document_claim *ret, struct err *err);
/* The same, but the YAML parser sees only the few lines that begin with those keys. It fails for a text that quotes
 * such a key, or has its value on the next line, which no program writes. */
MUST_CHECK int document_peek_lines(struct bytes note, struct document_claim *ret, struct err *err);
/* The type that the first line of a text or note names, or DOCUMENT_NONE. */
enum document_type document_type_of(struct bytes text);
/* Parse a text without any verification (a signer's check before it signs; document show). */
MUST_CHECK int document_parse(struct bytes text, const char *source, struct document **ret, struct err *err);
/* The same for a whole note. It reads an envelope's repair records too, and verifies none of their proofs. */
MUST_CHECK int document_parse_note(struct bytes note, const char *source, struct document **ret, struct err *err);
struct document *document_ref(struct document *d);
void document_unref(struct document *d); /* NULL is fine */
DEFINE_CLEANUP_POINTER(struct document, document_unref)

/* Puts a reference to d in *place, and returns true, unless *place has that version or a newer one. */
bool document_keep_newest(struct document **place, struct document *d);

#endif
