/* collateral: what the verb does at one node. Private to this folder. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COLLATERAL_COLLATERAL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COLLATERAL_COLLATERAL_H

#include "orchestrator/cli/json.h"

struct collateral_job {
    const char *node, *socket;
    struct bytes file; /* to import */
    struct json *json; /* in this node's object; NULL: words on stdout */
};

/* All of it is well formed, or nothing is sent. file_read's errors, ERR_USAGE; buf_done(ret) is the
 * caller's also then. */
MUST_CHECK int import_read(const char *path, struct buf *ret, struct err *err);
/* control_ask's errors, or that of the first item that was refused. */
MUST_CHECK int import_into(const struct collateral_job *job, struct err *err);
MUST_CHECK int list_collateral(const struct collateral_job *job, struct err *err);

#endif
