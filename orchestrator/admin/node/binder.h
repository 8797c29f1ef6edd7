/* binder: a folder of documents, verified from a pinned root; expired ones count too. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NODE_BINDER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NODE_BINDER_H

#include "common/documents/folder.h"
#include "common/documents/shelf.h"

struct binder { /* begins as {0}; binder_done after a failure too */
    struct shelf *shelf;
    struct folder files;
    const struct document *root; /* the pinned one; borrowed from the shelf */
    struct err left;             /* why the last file that the shelf refused was; code 0: none */
};

/* Adds the files of a folder. The first call must find the root of that hash, there or among files
 * that were added before: ERR_CONFIG. */
MUST_CHECK int binder_read(struct binder *b, const char *folder, const uint8_t root_hash[HASH_LEN], struct err *err);
/* Writes what was verified, and is not there yet, into a folder that binder_read has seen.
 * `except` is left out, and may be NULL. */
MUST_CHECK int binder_save(const struct binder *b, const struct document *except, const char *folder, struct err *err);
/* Does that folder have this document already? */
bool binder_has(const struct binder *b, const struct document *d, const char *folder);
/* binder_save for one document of the shelf. */
MUST_CHECK int binder_put(const struct binder *b, const struct document *d, const char *folder, struct err *err);
void binder_done(struct binder *b);

#endif
