/* notes: documents as they arrive, before anyone has judged them: from a message, a folder or the store.
 *
 * Pure but for notes_read_folder; on any thread, one at a time. Sorting peeks into each text, which takes milliseconds
 * for long ones. */
#ifndef ENFILADE_NODE_NOTES_H
#define ENFILADE_NODE_NOTES_H

#include "common/documents/folder.h"

struct shelf;

#define NOTES_RESERVED 256u /* in a folder, for what the whole network depends on */
#define NOTES_MAX (FOLDER_FILES_MAX + NOTES_RESERVED)
#define NOTES_WRONG_MAX 256u

struct note_item {
    struct bytes text; /* owned */
    char *source;      /* for errors, owned: a file or an address */
    struct document_claim claim;
    uint8_t hash[HASH_LEN]; /* of the text without signatures */
};

struct notes {
    struct note_item *at;
    size_t count, size;
    struct err *wrong; /* what could not be read or is no document: the first NOTES_WRONG_MAX */
    size_t wrong_count;
    bool are_replicas;   /* Another node stores them, so old versions are wanted too (node/sync). */
    bool are_from_guest; /* Anybody may have written them, so the sorting reads only a few lines of each. */
    struct shelf *trial; /* If set, an intake offers them to this copy of the node's shelf, and stores nothing. */
    /* If set, an intake calls it on the loop with each verified document, and refuses the document after an error. */
    int (*check)(void *arg, struct document *d, struct err *err);
};

/* Copies both. ERR_FULL (more than NOTES_MAX), ERR_NOMEM. */
MUST_CHECK int notes_add(struct notes *n, struct bytes text, const char *source);
/* Every document of the folder (folder.h) that can be read; the others are in `wrong`. ERR_CONFIG: the folder itself
 * cannot be read. */
MUST_CHECK int notes_read_folder(struct notes *n, const char *folder, struct err *err);
/* Puts them into an order in which each finds what judges it: by type, then by version. What is no document is dropped;
 * the first such error is in *err. */
void notes_sort(struct notes *n, struct err *err);
void notes_done(struct notes *n);

#endif
