/* metadata: one question in plain HTTP to a cloud's metadata service.
 *
 * The address is numeric; no proxy is used and no redirection followed. Nothing that it says is
 * trusted: a node verifies it. */
#ifndef ENFILADE_ATTEST_METADATA_H
#define ENFILADE_ATTEST_METADATA_H

#include "common/base/bytes.h"
#include "orchestrator/attest/time_limit.h"
#include <netinet/in.h>

#define METADATA_ANSWER_MAX ((size_t)128 * 1024)

struct metadata {
    const char *name; /* borrowed */
    struct sockaddr_in address;
};
/* "IPV4" or "IPV4:PORT". ERR_CONFIG. */
MUST_CHECK int metadata_init(struct metadata *m, const char *address, struct err *err);
/* POST with this JSON, GET when it is NULL. Appends the body of an answer 200. ERR_UNAVAILABLE,
 * ERR_DEADLINE, ERR_NOMEM. */
MUST_CHECK int metadata_request(const struct metadata *m, const char *path, const char *json,
                                const struct time_limit *limit, struct buf *out, struct err *err);

#endif
