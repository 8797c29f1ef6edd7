/* members: chooses the nodes that hold the shares of a new version. It does no I/O.
 *
 * Within a template, a node serves one stage only, and any `need` members of each stage satisfy the policy together.
 * Of the nodes that share an attested device, only one is considered. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_MEMBERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_MEMBERS_H

#include "orchestrator/seal/seal.h"

/* Members of a stage beyond its need. Each spare is also one more node that an attacker could use. */
#define MEMBERS_SPARES_MAX 2u

struct members_request {
    const struct document *policy, *roster, *status;
    size_t weakest;          /* the index of the first template to seal for */
    const uint8_t *id;       /* of the envelope; it spreads different secrets over the nodes */
    const bool *is_up;       /* for each node of the roster */
    const bool *is_leaving;  /* likewise: a signed change removes it, so it is not chosen. NULL if none is */
    const bool *is_attested; /* likewise: its key attestation was verified. NULL if none was */
};

/* Each stage gets `need` members that are up, and as many spares as the other stages allow. The same request gives the
 * same members. Errors: ERR_POLICY if the roster cannot satisfy a template, ERR_UNAVAILABLE if it could with more nodes
 * up, ERR_NOMEM. */
MUST_CHECK int members_choose(const struct members_request *r, struct seal_stage ret[STAGES_ALL_MAX], size_t *ret_count,
                              struct err *err);

#endif
