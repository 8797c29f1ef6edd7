/* version_watch: finds out, without a walk, whether a secret or key in memory may still be used.
 *
 * A round asks for the current versions of all secrets in memory at once. For a key's copy that encrypts, it also asks
 * whether the copy that decrypts exists. An earlier answer stands for as long as no node answers. */
#ifndef ENFILADE_BRIDGE_VERSION_WATCH_H
#define ENFILADE_BRIDGE_VERSION_WATCH_H

#include "common/documents/secret_name.h"
#include "orchestrator/bridge/polled_request.h"

/* A change is noticed after at most one pause and two rounds. */
#define VERSION_WATCH_PAUSE_MS 15000u
#define VERSION_WATCH_DEADLINE_MS 10000u
#define VERSION_WATCH_MAX 256u

struct version_watch {
    /* The owner sets these, and zeroes the rest. */
    uv_loop_t *loop;
    struct enf *e;
    const char *name; /* borrowed */
    uint64_t version;
    char decrypting_name[SECRET_NAME_MAX + 1]; /* NAME/ID, or empty if `name` is that copy, or no key */
    void (*on_round_ended)(void *arg);         /* called from the loop; it may stop the watch */
    void *arg;

    bool is_outdated;   /* the secret was removed or withdrawn, or another version is current */
    struct err refusal; /* why nothing may be encrypted with the key; code 0 if it may */

    bool has_seen_copy;
    uint64_t due_ms;
    size_t position;                /* of its name in the running round, from 1; 0 if it has no part in that */
    struct polled_request *request; /* the first one for the copy that decrypts */
};

struct version_round {
    struct version_watch *watches[VERSION_WATCH_MAX]; /* the owner sets all of them; a zeroed watch is skipped */
    struct polled_request *request;                   /* the owner closes it in the end */
    uint64_t early_ms;                                /* how much sooner the next round starts */
};

/* Call it when the secret has just been opened. Returns true for a key that must not be used before on_round_ended. */
bool version_watch_start(struct version_watch *w);
/* Call it every second. It starts a round if one is due. */
void version_watch_tick(struct version_round *round);
/* A zeroed watch is fine. */
void version_watch_stop(struct version_watch *w);

#endif
