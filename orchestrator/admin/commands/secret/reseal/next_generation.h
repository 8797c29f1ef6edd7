/* next_generation: creates the next generation of one envelope as a file in the output directory.
 *
 * That directory is a batch's only state. An envelope is written atomically and after its payload. An existing
 * envelope is overwritten only if it is the generation that was opened. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RESEAL_NEXT_GENERATION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RESEAL_NEXT_GENERATION_H

#include "orchestrator/admin/commands/secret/reseal/next_members.h"
#include "orchestrator/admin/join/attestation_source.h"
#include "orchestrator/walk/open.h"

struct next_generation_options {
    const struct user_key *owner;
    struct remote **remote;                  /* opened for the first secret that needs it; the caller closes it */
    struct attestation_source *attestations; /* the caller sets only `files` */
    const char *directory;
    struct member_overrides overrides;
    uint64_t span_ms; /* 0 keeps the old expiry */
    bool all;         /* also reseal if no member changes */
    bool fits;        /* a version under an old policy moves to the fitted one */
    bool dry_run, allows_outage, keeps_earlier;
    bool publishes; /* sends a new envelope to the nodes, unless the owner must act first */
    bool is_newest; /* trust that the input is the newest: ask a server only before opening it */
};

enum next_generation_outcome {
    NEXT_GENERATION_UNCHANGED,
    NEXT_GENERATION_EXISTS,
    NEXT_GENERATION_DUE,
    NEXT_GENERATION_CREATED
};
struct next_generation {
    enum next_generation_outcome outcome;
    uint64_t generation; /* the newest, afterwards */
    struct next_members members;
    bool is_published;
    bool binds; /* the old generation is exposed (exposure_report.h), and the new one is not */
};

/* `given` is parsed but not verified. The configuration servers are asked, and a newer generation replaces it.
 *
 * Errors: those of a walk, of seal and of next_members_choose. ERR_EQUIVOCATION: the directory holds a different
 * successor. ERR_STALE: the documents changed during the call, so call again. */
MUST_CHECK int next_generation_make(struct enf *e, const struct next_generation_options *terms, struct bytes note,
                                    const struct document *given, struct next_generation *ret, struct err *err);

#endif
