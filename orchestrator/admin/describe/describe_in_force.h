/* describe_in_force: tells a signer what the network contains without their signature.
 *
 * A change is described by its differences, so whoever had the roles before could hide a node or a key in the
 * documents that it starts from. A root can give somebody a role without their signature. What counts is therefore
 * what the reader has signed, and not whether they already have a role. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_IN_FORCE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_IN_FORCE_H

#include "common/documents/shelf.h"
#include "orchestrator/admin/change/change_words.h"
#include "orchestrator/client/remote/remote.h"

struct in_force_request {             /* borrowed pointers */
    const struct shelf *base;         /* the documents in force */
    const struct shelf *live;         /* supplies the parts and policies that `base` leaves out; it may be the same */
    const struct document *status;    /* NULL for that of `base` */
    const struct note_key *signer;    /* the reader, or NULL if that is unknown or need not sign */
    const struct document *next_root; /* the root that is to be signed, or NULL */
    struct remote *remote;            /* supplies earlier rosters; may be NULL */
    bool replaces_roster;
    bool is_full; /* list every owner, workload and policy */
};

/* Fills WORDS_IN_FORCE. With a new root, it adds nothing if the signer has signed the present root, roster and
 * inventory. Otherwise it adds something only for a signer who has signed none of them, and no policy. The signer of a
 * new roster also gets the present one, unless they have signed it. A grouped description omits what the signer has
 * signed, and compares the root and the roster with the last ones that they have signed. ERR_NOMEM. */
MUST_CHECK int describe_in_force(const struct in_force_request *q, struct change_words *w, struct err *err);

#endif
