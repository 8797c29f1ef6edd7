/* store_space: how much of an LMDB map can still be written, and who keeps removed pages from being used again.
 *
 * What a transaction frees is used again once no reader is left that began before it (lmdb.h, "Avoid long-lived
 * transactions"). So free is what the file may still grow by, and the free pages older than the oldest reader. */
#ifndef ENFILADE_NODE_STORE_STORE_SPACE_H
#define ENFILADE_NODE_STORE_STORE_SPACE_H

#include "common/base/bytes.h"

struct MDB_env;
struct store_space {
    uint64_t map, file;  /* bytes */
    uint64_t free, kept; /* bytes; kept: free, but for readers of an old state */
    int reader;          /* the process with the oldest of these; 0: there is none, or it is this one */
};

/* Stops counting when `enough` bytes are free (kept is 0 then). By the last commit. 0, or LMDB's error. */
MUST_CHECK int store_space_measure(struct MDB_env *env, uint64_t enough, struct store_space *ret);
/* Appends who is to be ended, if there is somebody. */
void store_space_explain(const struct store_space *r, struct err *err);

#endif
