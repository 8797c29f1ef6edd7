/* successor: the next generation of one envelope, as a file in a folder.
 *
 * The folder is all that a batch remembers. An envelope appears there whole and after its payload,
 * and none is written over but the very generation that was opened. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_RESEAL_SUCCESSOR_H
#define ENFILADE_ORCHESTRATOR_ADMIN_RESEAL_SUCCESSOR_H

#include "orchestrator/admin/reseal/members.h"
#include "orchestrator/walk/open.h"

struct successor_terms {
    const struct ed25519_key *owner;
    const char *folder;
    struct wishes wishes;
    uint64_t span_ms; /* 0: it ends when the old one does */
    bool all;         /* also where no member changes */
    bool dry_run;
    bool is_newest; /* the given one is: no server is asked about it, unless it is to be opened */
};

enum successor_outcome { SUCCESSOR_NEEDLESS, SUCCESSOR_THERE, SUCCESSOR_DUE, SUCCESSOR_MADE };
struct successor {
    enum successor_outcome outcome;
    uint64_t generation; /* the newest, afterwards */
    struct members members;
    bool binds;         /* the old generation is exposed, and the new one is not */
    bool stays_exposed; /* the network's level is too low for that */
};

/* given: parsed, not yet verified. The configuration servers are asked, and a newer
 * generation takes its place. Errors: a walk's, seal's, members_choose's; ERR_EQUIVOCATION: the
 * folder holds another successor; ERR_STALE: documents changed meanwhile, so call again. */
MUST_CHECK int successor_make(struct enf *e, const struct successor_terms *terms, struct bytes note,
                              const struct document *given, struct successor *ret, struct err *err);

#endif
