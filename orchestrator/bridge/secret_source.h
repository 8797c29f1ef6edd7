/* secret_source: where the protocols get the values of secrets. */
#ifndef ENFILADE_BRIDGE_SECRET_SOURCE_H
#define ENFILADE_BRIDGE_SECRET_SOURCE_H

#include "common/base/bytes.h"

/* The secret is being opened. Whoever gets this result keeps the request, and repeats the call when a walk has ended.
 */
#define SECRET_PENDING 1

struct secret_value {
    struct bytes data;
    uint64_t version;
    uint64_t origin;  /* the version in which the value was put; lower after a reseal */
    int64_t issued_s; /* of this version, in Unix time */
};

struct secret_source {
    /* Returns 0, SECRET_PENDING, or the reason why the secret did not open. It never blocks. The value is valid until
     * the next call. */
    int (*get)(void *arg, const char *name, struct secret_value *ret_value, struct err *err);
    /* Returns the value if it is in memory, and otherwise a zeroed one. It opens nothing. */
    struct secret_value (*peek)(void *arg, const char *name);
    /* Whether the secret is still pending although a walk for it has failed. */
    bool (*is_retrying)(void *arg, const char *name);
    void *arg;
};

#endif
