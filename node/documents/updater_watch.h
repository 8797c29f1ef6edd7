/* updater_watch: has a folder of documents changed since it was taken in?
 *
 * Whoever publishes writes several files, one after the other: what changed is taken in once it has been the same for
 * two looks, or has not come to rest for a while. */
#ifndef ENFILADE_NODE_DOCUMENTS_UPDATER_WATCH_H
#define ENFILADE_NODE_DOCUMENTS_UPDATER_WATCH_H

#include "common/crypto/hash.h"

#define UPDATER_WATCH_UNSTABLE_MS 10000u /* it is taken in although it still changes */
#define UPDATER_WATCH_RETRY_MS 60000u    /* after a refusal: what was missing, or not valid yet, may have come */

struct directory_snapshot { /* of names, sizes, times and inodes; all zero: it cannot be read */
    uint8_t hash[HASH_LEN];
};
struct updater_watch { /* all zero: not taken in yet */
    struct directory_snapshot seen, taken;
    bool is_taken, was_refused;
    uint64_t restless_ms, taken_ms; /* since when it differs from `taken`; when that was */
};

void updater_watch_snapshot(const char *path, struct directory_snapshot *ret); /* on any thread */
/* Pure. Is it time to take it in? Then whoever asks does so, and sets was_refused when a document was refused. */
bool updater_watch_is_due(struct updater_watch *w, const struct directory_snapshot *now, uint64_t now_ms);

#endif
