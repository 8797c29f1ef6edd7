/* updater_watch: decides when the documents directory has changed and should be read again.
 *
 * Publishing writes several files one after another. The directory is therefore read only when two consecutive
 * snapshots are equal, or when it has kept changing for UPDATER_WATCH_UNSTABLE_MS. */
#ifndef ENFILADE_NODE_DOCUMENTS_UPDATER_WATCH_H
#define ENFILADE_NODE_DOCUMENTS_UPDATER_WATCH_H

#include "common/crypto/hash.h"

#define UPDATER_WATCH_UNSTABLE_MS 10000u /* after this, it is read although it is still changing */
/* After a refusal, it is read again this much later, because the cause may have gone. */
#define UPDATER_WATCH_RETRY_MS 60000u

/* A hash of the files' names, sizes, times and inodes. It is zero if the directory cannot be read. */
struct directory_snapshot {
    uint8_t hash[HASH_LEN];
};
struct updater_watch { /* zeroed, the directory has not been read yet */
    struct directory_snapshot seen, loaded;
    bool is_loaded, was_refused;
    uint64_t changed_ms, loaded_ms; /* since when it has differed from `loaded`; when it was last read */
};

void updater_watch_snapshot(const char *path, struct directory_snapshot *ret); /* on any thread */
/* Returns true if the caller should read the directory now. The caller then sets was_refused if a document is
 * refused. This does no I/O. */
bool updater_watch_is_due(struct updater_watch *w, const struct directory_snapshot *now, uint64_t now_ms);

#endif
