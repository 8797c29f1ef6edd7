/* papers: loads, stores and serves this node's current documents. intake.h accepts new ones while the node runs.
 *
 * An accepted document takes effect at once. On a node with the role hsm it gets a DOCUMENT entry in the log, and it is
 * stored in the same transaction, so that a restart never falls back to an older version. Chains are not signed, so
 * they are only read from the documents directory and kept in memory. */
#ifndef ENFILADE_NODE_PAPERS_H
#define ENFILADE_NODE_PAPERS_H

#include "common/dial/root_pages.h"
#include "node/base/node.h"
#include "node/documents/skipped.h"

struct intake;
struct note_item;
struct updater_parts;

#define PAPERS_UNWRITTEN_MAX 4096u /* more than a shelf holds */
struct papers {
    struct node *node;
    struct document *unwritten[PAPERS_UNWRITTEN_MAX]; /* accepted, but their write has not begun */
    size_t unwritten_count, writing;                  /* `writing` counts those that are being written */
    uint64_t written_count;                           /* since the start */
    uint64_t stored_root; /* the version of the newest root that the store had at the start */
    bool trust_changed;
    uint64_t team_changes, swept_team_changes; /* the roots and lists so far, and those that team_sweep.h has applied */

    /* The documents that were refused: from the store at startup, from the directory when it was last read, and from
     * peers, for lack of space or because their status contradicts this node's. */
    struct skipped of_store, of_folder, of_peers;
    struct err mistake; /* the directory's first error at startup, for the caller to report; or code 0 */
    unsigned damaged_counts[DOCUMENT_TYPE_COUNT]; /* of the documents in of_store that were not fetched again yet */
    unsigned damaged_parts;                       /* a bit for each type of which the store lacks a part */

    struct updater_parts *gatherer; /* set by updater.c and used by the intakes; or NULL */
    struct intake *intakes;         /* intake.c's queue, of which only the first is running */
};

/* Loads the pinned root, then the stored documents, and then the documents directory. It loads envelopes only if all
 * fit on the shelf (lazy_load.h). Call it before the loop runs. It fails only if the root is unusable, or if the store
 * or the directory cannot be read at all. Any other bad document is logged and skipped. */
MUST_CHECK int papers_load(struct papers *p, struct err *err);

/* Puts a document that a worker has opened on the shelf. Returns 1 if it was new, and otherwise 0. An error is stored
 * in *err unless that holds one already. An older version is not an error.
 *
 * An expired document counts as new if the node has nothing better. Its version and its revocations then apply, but
 * nothing is released under it, and *err reports the expiry. */
unsigned papers_shelve(struct papers *p, struct document *d, const struct shelf_judges *judges,
                       const struct document *policy, const char *source, struct err *err);
/* Stores a verified roster or root that is older than the current one (roster_history.h, stored_notes.h). */
void papers_keep_past(struct papers *p, struct document *d);

/* Returns true for an envelope that is in the store while the shelf holds only some envelopes. It need not be verified
 * again. */
bool papers_has_stored_envelope(const struct papers *p, const struct note_item *item);
/* Returns true if an envelope, record, policy or roster with this hash is on disk, and is not damaged. */
bool papers_is_stored(const struct papers *p, enum document_type type, const uint8_t hash[HASH_LEN]);
/* Returns true if the stored envelope with this hash has repair records with this digest. */
bool papers_has_repairs(const struct papers *p, const uint8_t hash[HASH_LEN], const uint8_t digest[HASH_LEN]);
/* If the shelf has this document and its stored copy is damaged, the next papers_flush stores it again. */
void papers_store_again(struct papers *p, enum document_type type, const uint8_t hash[HASH_LEN]);

/* Logs and stores the accepted documents that are not on disk yet. A failed write is retried by the next call. Call it
 * on the loop, about once a second and after each accepted document. With the role hsm, it does nothing until the log
 * is running. */
void papers_flush(struct papers *p);

#define PAPERS_REPLY_MAX (ROOT_PAGE_ROOTS + 64)
enum papers_audience {
    PAPERS_FOR_NETWORK, /* other nodes, and people who have logged in */
    PAPERS_FOR_GUEST,
    PAPERS_FOR_DEVICE,
};
/* Answers GetDocuments with as many of the wanted documents as this node has and as fit into one frame. It follows the
 * hints of common/dial/want_hints.h.
 *
 * A want with a hash finds any stored version, but a workload gets no removed or withdrawn envelope. A want without a
 * hash finds the newest document of that type and name, with these exceptions:
 * - The name SHELF_BASELINE finds the last status or inventory that the root role has also signed.
 * - The name INVENTORY_SHORT finds no long inventory.
 * - Roots are returned in order (root_pages.h).
 * - An id finds each owner's current envelope or record, or one generation (secret_name_want).
 * - PARTS_WANT finds parts.
 *
 * The results point into documents, and are valid until the loop continues or this function is called again. */
void papers_find(const struct shelf *s, enum papers_audience audience, const struct msg_document_want *wants,
                 size_t count, struct msg_note ret[PAPERS_REPLY_MAX], size_t *ret_count);

/* Returns true once after the root or the roster has changed. The caller must then rebuild the TLS trust anchors. */
bool papers_take_trust_changed(struct papers *p);

/* Returns true while the store may hold envelopes or records that a new root or list has made void. */
bool papers_await_sweep(const struct papers *p);

/* Is this document on the disk? If the shelf holds it, that must be with all the signatures that it has there. */
bool papers_is_written(const struct papers *p, const struct note_item *item);
void papers_forget(struct papers *p); /* at shutdown, releases the documents that were not written */

#endif
