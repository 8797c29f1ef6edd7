/* papers: the documents in force at this node: loading at start, persisting, serving. (While it runs: intake.h.)
 *
 * A document that is accepted is in force at once, gets a DOCUMENT entry (role hsm) and is stored in the same
 * transaction, so that a restart never falls back to an older version. Chains, which nobody signs, are only read from
 * the folder and kept in memory. */
#ifndef ENFILADE_NODE_PAPERS_H
#define ENFILADE_NODE_PAPERS_H

#include "common/dial/root_pages.h"
#include "node/base/node.h"
#include "node/documents/skipped.h"

struct intake;
struct note_item;
struct updater_parts;

#define PAPERS_UNWRITTEN_MAX 2048u /* more than a shelf holds */
struct papers {
    struct node *node;
    struct document *unwritten[PAPERS_UNWRITTEN_MAX]; /* accepted, not yet on the disk nor on its way there */
    size_t unwritten_count, writing;                  /* writing: on its way */
    uint64_t written_count;                           /* since the start */
    bool trust_changed;
    /* What was not taken: of the store at the start, of the folder at its last reading, of peers for want of room or
     * because their status contradicts this node's. */
    struct skipped of_store, of_folder, of_peers;
    struct err mistake;             /* the folder's first at the start, for the caller to say; code 0: none */
    unsigned damaged_parts;         /* a bit for each type of which the store lacks a part */
    struct updater_parts *gatherer; /* updater.c's, for the intakes; or NULL */
    struct intake *intakes;         /* intake.c's: the first one works, the others wait */
};

/* The pinned root, then what is stored (envelopes only if all fit on the shelf: lazy_load.h), then the folder of the
 * configuration. Before the loop runs. Only the root, or a store or folder that cannot be read at all, is an error: any
 * other document that cannot be taken is logged and left out, as while the node runs. */
MUST_CHECK int papers_load(struct papers *p, struct err *err);
/* Puts a document that was opened in a worker on the shelf. How many were new: 0 or 1; an error, where it is the first,
 * is in *err (an older version is none). One that has expired counts as new where nothing better is in force: its
 * version and its revocations hold, nothing opens by it; *err says so. */
unsigned papers_shelve(struct papers *p, struct document *d, const struct shelf_judges *judges,
                       const struct document *policy, const char *source, struct err *err);
/* Stores a verified roster or root that is older than the current one (roster_history.h, stored_notes.h). */
void papers_keep_past(struct papers *p, struct document *d);
/* Is this an envelope that has left the shelf for the store? Then it need not be judged again. */
bool papers_has_put_away(const struct papers *p, const struct note_item *item);
/* Returns true if an envelope, record, policy or roster with this hash is on disk. */
bool papers_is_stored(const struct papers *p, enum document_type type, const uint8_t hash[HASH_LEN]);
/* Returns true if the stored envelope with this hash has repair records with this digest. */
bool papers_has_repairs(const struct papers *p, const uint8_t hash[HASH_LEN], const uint8_t digest[HASH_LEN]);
/* Writes entries and records of what was accepted and is not on the disk yet; what fails is tried again with the next
 * call. On the loop, about every second and after each acceptance. Role hsm: nothing happens before the log runs. */
void papers_flush(struct papers *p);
/* Answers GetDocuments: those that we have, as many as fit into one frame; without a hash the newest of that type and
 * name (by the name SHELF_BASELINE of a status or inventory the last one that the root role signed too), by
 * INVENTORY_SHORT no long inventory; but roots in order (root_pages.h), and each owner's current envelope or record of
 * that id, or one generation (secret_name_want); by PARTS_WANT parts. By hash, any stored version, but for a workload
 * no removed or withdrawn envelope. It follows the hints of common/dial/want_hints.h. Views into documents, valid until
 * the loop goes on or this is called again. */
#define PAPERS_REPLY_MAX (ROOT_PAGE_ROOTS + 64)
enum papers_audience {
    PAPERS_FOR_NETWORK, /* other nodes, and people who have logged in */
    PAPERS_FOR_GUEST,
    PAPERS_FOR_DEVICE,
};
void papers_find(const struct shelf *s, enum papers_audience audience, const struct msg_document_want *wants,
                 size_t count, struct msg_note ret[PAPERS_REPLY_MAX], size_t *ret_count);
/* Called when root or roster changed: TLS anchors must be made anew. */
bool papers_take_trust_changed(struct papers *p);

/* Is this document on the disk? If the shelf holds it, that must be with all the signatures that it has there. */
bool papers_is_written(const struct papers *p, const struct note_item *item);
void papers_forget(struct papers *p); /* lets go of what was not written: at the end */

#endif
