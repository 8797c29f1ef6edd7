/* collateral: what `enfilade collateral` does at one node. Private to this directory. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_COLLATERAL_COLLATERAL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_COLLATERAL_COLLATERAL_H

#include "orchestrator/cli/json.h"
#include "orchestrator/client/control.h"
#include "orchestrator/client/remote/remote.h"

struct collateral_job {
    const char *node, *socket;
    struct remote *remote; /* in place of the socket */
    struct bytes file;     /* to import */
    struct buf *samples;   /* `missing` appends to it */
    struct json *json;     /* inside this node's object; NULL means text on stdout */
};

MUST_CHECK static inline int collateral_ask(const struct collateral_job *job, const struct message *question,
                                            enum message_type expected, struct message **ret_answer, struct err *err)
{
    if (job->remote != NULL)
        return remote_ask(job->remote, remote_find(job->remote, job->node), question, expected, ret_answer, err);
    return control_ask(job->socket, question, expected, ret_answer, err);
}

/* Reads the file and checks that all of it is well formed, before anything is sent. Errors: those of file_read,
 * ERR_USAGE. The caller calls buf_done(ret), also after an error. */
MUST_CHECK int import_read(const char *path, struct buf *ret, struct err *err);
/* Returns an error of control_ask, or the error of the first item that the node refused. */
MUST_CHECK int import_into(const struct collateral_job *job, struct err *err);
MUST_CHECK int list_collateral(const struct collateral_job *job, struct err *err);
MUST_CHECK int missing_list(const struct collateral_job *job, struct err *err);

#endif
