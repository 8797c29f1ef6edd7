/* key_dependents: lists the published versions that still have a share under a node's old seal key. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_KEY_DEPENDENTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_KEY_DEPENDENTS_H

#include "orchestrator/admin/host/host.h"
#include "orchestrator/cli/json.h"

struct key_dependents {       /* zero it, and free `at` in any case */
    struct key_dependent *at; /* at most 1024; if there are more, those that close are kept */
    size_t count, omitted_count;
    size_t closing_count; /* versions that cannot be opened without the key, also those that could be restored */
    struct err unknown;   /* why the list may be incomplete; code 0 if it is complete */
};

/* Logs in at all nodes through the host's node, asks the guard, and prints the list unless the command has --json.
 * ERR_UNAVAILABLE: the host's node does not answer, or has an older roster than its host. */
MUST_CHECK int key_dependents_list(const struct host *h, const uint8_t seal[EC_POINT_LEN], struct key_dependents *ret,
                                   struct err *err);
/* Adds the keys `envelopes` and `removed` to a JSON object. `dependents` is a struct key_dependents. */
void key_dependents_json(const void *dependents, struct json *j);
void key_dependents_done(struct key_dependents *all);

#endif
