/* sources: the secrets of one `run`, which are opened in parallel and then watched for new versions.
 *
 *   opening ──secret──► watching ──a new version──► opening again ──secret──► watching
 *      └── failure ends the run          ▲                 └──failure──► watching, for a pause that doubles
 *                                        └───────────────────────────────────┘
 */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_SOURCES_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_SOURCES_H

#include "orchestrator/cli/walk_call.h"

#define SOURCES_MAX 256

struct source {
    char name[SECRET_NAME_MAX + 1];
    struct enf_secret *secret;   /* NULL before it has been opened */
    struct enf_request *request; /* NULL: idle */
    bool is_watch;
    uint64_t pause_ms; /* not 0 if the newest version could not be opened */
};

struct sources { /* zeroed, it is empty */
    struct source at[SOURCES_MAX];
    size_t count;
    struct enf *e;
    const struct walk_call *call;
    uint64_t wait_ms, approval_wait_ms;
    uint64_t check_ms; /* how often the servers are asked for new versions; 0 if the secrets are not watched */
};

MUST_CHECK int sources_add(struct sources *all, const char *name, struct err *err); /* once for each name; ERR_USAGE */
struct bytes sources_value(const struct sources *all, const char *name);
bool sources_are_open(const struct sources *all);
/* Checks the options and reads client.yaml. It starts no walk. `call` is borrowed. */
MUST_CHECK int sources_open(struct sources *all, const struct walk_call *call, uint64_t check_ms, struct err *err);
/* Starts the source's next request if it needs one. *ret_fd is the descriptor to wait for, or -1. */
MUST_CHECK int sources_prepare(struct sources *all, struct source *s, int *ret_fd, struct err *err);
/* Call it when that descriptor is readable. *ret_secret is a version that has just been opened, which the caller takes
 * over, or NULL. Errors name the secret. After one, a source that already has a secret tries again by itself. */
MUST_CHECK int sources_step(struct source *s, struct enf_secret **ret_secret, struct err *err);
void sources_close(struct sources *all); /* cancels the requests and wipes the secrets */

#endif
