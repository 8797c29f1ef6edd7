/* store_space: measures the free space in an LMDB map, and finds the reader that keeps freed pages from being reused.
 *
 * LMDB reuses the pages that a transaction freed only after all older readers have finished (see "Avoid long-lived
 * transactions" in lmdb.h). The free space is therefore the amount by which the file may still grow, plus the pages
 * that were freed before the oldest reader began. */
#ifndef ENFILADE_NODE_STORE_STORE_SPACE_H
#define ENFILADE_NODE_STORE_STORE_SPACE_H

#include "common/base/bytes.h"

struct MDB_env;
struct store_space {
    uint64_t map, file;  /* bytes */
    uint64_t free, kept; /* bytes; kept counts the freed pages that readers still pin */
    int reader;          /* pid of the oldest such reader; 0 if there is none or it is this process */
};

/* Measures the state of the last commit. It stops counting once `enough` bytes are free, and kept is then 0.
 * Returns 0 or an LMDB error code. */
MUST_CHECK int store_space_measure(struct MDB_env *env, uint64_t enough, struct store_space *ret);
/* If another process pins freed pages, appends the advice to stop it to err's message. */
void store_space_explain(const struct store_space *r, struct err *err);

#endif
