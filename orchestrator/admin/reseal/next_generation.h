/* next_generation: the next generation of one envelope, as a file in a folder.
 *
 * The folder is all that a batch remembers. An envelope appears there whole and after its payload,
 * and none is written over but the very generation that was opened. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_RESEAL_NEXT_GENERATION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_RESEAL_NEXT_GENERATION_H

#include "orchestrator/admin/reseal/next_members.h"
#include "orchestrator/walk/open.h"

struct next_generation_options {
    const struct ed25519_key *owner;
    const char *folder;
    struct member_overrides overrides;
    uint64_t span_ms; /* 0: it ends when the old one does */
    bool all;         /* also where no member changes */
    bool dry_run;
    bool is_newest; /* the given one is: no server is asked about it, unless it is to be opened */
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
    bool binds;         /* the old generation is exposed, and the new one is not */
    bool stays_exposed; /* the network's level is too low for that */
};

/* given: parsed, not yet verified. The configuration servers are asked, and a newer
 * generation takes its place. Errors: a walk's, seal's, next_members_choose's; ERR_EQUIVOCATION: the
 * folder holds another successor; ERR_STALE: documents changed meanwhile, so call again. */
MUST_CHECK int next_generation_make(struct enf *e, const struct next_generation_options *terms, struct bytes note,
                                    const struct document *given, struct next_generation *ret, struct err *err);

#endif
