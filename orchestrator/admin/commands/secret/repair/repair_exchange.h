/* repair_exchange: takes one batch of slots through the actions of one route, and publishes the records. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_REPAIR_REPAIR_EXCHANGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_REPAIR_REPAIR_EXCHANGE_H

#include "common/admission/repair_route.h"
#include "orchestrator/admin/versions/versions.h"

struct repair_task {           /* one slot that needs a repair */
    struct document *envelope; /* a reference to the effective envelope */
    struct chain_world world;  /* with that envelope */
    size_t stage;              /* the index in envelope.stages */
    unsigned slot;
    enum version_state state;
    bool is_below_current;  /* after a rollback, an older version can be above it */
    uint8_t kind[HASH_LEN]; /* equal for tasks that can share a batch */

    struct repair_route route; /* the one to try */
    struct err err;            /* why the last try failed; ERR_BUSY if a node did not get to it */
    struct document *repaired; /* a reference to the envelope with the published record, or NULL */
};

struct repair_link {
    struct remote *remote;
    struct err *silence; /* for each of remote.nodes: why it gave no answer. Such a node is not asked again */
};

/* Asks the members of the task's route whether they would agree, and changes nothing. If some lack their operator's
 * consent, it returns ERR_REFUSED and names them in *ret_refusing. Other errors are the first member's. */
MUST_CHECK int repair_exchange_check(const struct repair_link *link, struct repair_task *task, uint32_t *ret_refusing,
                                     struct err *err);
/* Sets `repaired` or `err` in each of 1 to REPAIR_SLOTS_MAX tasks, whose routes must name the same nodes. */
void repair_exchange_run(const struct repair_link *link, struct repair_task *const *tasks, size_t count);

#endif
