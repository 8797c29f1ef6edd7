/* sources: the secrets of one `run`, which are opened together and then watched for new versions.
 *
 * One request opens all sources that are due, so that they share a walk. If they need several walks, that request only
 * sorts them into groups, which are then opened in parallel.
 *
 * At the start every source is due, and all names are looked up before the first walk. Later a source becomes due when
 * the watch reports a new version, or after a failure, for which it pauses twice as long each time. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_SOURCES_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_SOURCES_H

#include "orchestrator/cli/walk_call.h"
#include <poll.h>

#define SOURCES_MAX ENF_NAMES_MAX
#define SOURCES_OPENINGS_MAX 64 /* requests at once, including those that wait for approvers */
#define SOURCES_LABEL_MAX 255
#define SOURCES_FDS (SOURCES_OPENINGS_MAX + 1)

struct source {
    char name[SECRET_NAME_MAX + 1];
    char label[SOURCES_LABEL_MAX + 1]; /* see sources_add */
    struct enf_secret *secret;         /* NULL before it has been opened */
    struct enf_secret *fresh;          /* a version that has just been opened, which the caller takes over; or NULL */
    struct enf_request *opening;       /* the request that is opening it, or NULL */
    size_t group;                      /* it is opened with the due sources that have the same number */
    uint64_t generation;               /* the current one, as far as we know */
    uint64_t due_ms;                   /* when to open it, on the monotonic clock; UINT64_MAX: not now */
    uint64_t pause_ms;                 /* not 0 if the current version could not be opened */
    bool is_watched;                   /* the running watch includes it */
};

struct sources { /* zeroed, it is empty */
    struct source at[SOURCES_MAX];
    size_t count, group_count;
    struct enf *e;
    struct enf_request *openings[SOURCES_OPENINGS_MAX], *watch; /* NULL: none */
    const struct walk_call *call;
    uint64_t wait_ms, approval_wait_ms;
    uint64_t check_ms;    /* how often the servers are asked for new versions; 0 if the secrets are not watched */
    bool are_independent; /* the caller sets it if each secret is useful without the others */
    /* If the start has failed because secrets are missing, this is the whole text of that error, which may not fit a
     * `struct err`. Otherwise it is NULL. The caller frees it. */
    char *missing_text;
};

/* Adds a name, unless it was added before. A name from a file may be a secret value by mistake, so its label says where
 * it was written, and messages show the label until the secret has been found. For other names the label is "". Errors:
 * ERR_USAGE. */
MUST_CHECK int sources_add(struct sources *all, const char *name, const char *label, struct err *err);
const struct source *sources_find(const struct sources *all, const char *name); /* NULL if it was not added */
bool sources_are_open(const struct sources *all);
/* Checks the options and reads client.yaml. It starts no walk. `call` is borrowed. */
MUST_CHECK int sources_open(struct sources *all, const struct walk_call *call, uint64_t check_ms, struct err *err);
/* Starts the requests that are due. It fills in what to wait for, also after an error, and lowers *timeout_ms, which
 * is as for poll, if a source becomes due earlier. */
MUST_CHECK int sources_prepare(struct sources *all, struct pollfd ret_fds[SOURCES_FDS], int *timeout_ms,
                               struct err *err);
/* Call it after the wait, and then take every source's `fresh`, also after an error. Errors name the secret. After
 * one, its source tries again by itself. */
MUST_CHECK int sources_step(struct sources *all, struct err *err);
void sources_close(struct sources *all); /* cancels the requests and wipes the secrets */

#endif
