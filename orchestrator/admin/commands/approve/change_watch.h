/* change_watch: reports each change that waits for the user's signature, or for anybody's if the user is an auditor. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_CHANGE_WATCH_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_CHANGE_WATCH_H

#include "orchestrator/client/remote/remote.h"

#define CHANGE_WATCH_MAX 4096u /* more than the owners' quota lets them post */

struct change_watch {
    struct remote *remote; /* the caller opens it with a key, and closes it */
    struct err failure;    /* of the last poll */
    uint64_t due_ms;
    uint8_t digest[HASH_LEN];                     /* of the documents and items when the changes were last read */
    uint8_t reported[CHANGE_WATCH_MAX][HASH_LEN]; /* a ring buffer */
    size_t reported_count;
};

/* Prints the new changes on stdout. It does nothing without a remote, or within seconds of the last poll. */
void change_watch_poll(struct change_watch *w, bool as_json);

#endif
