/* successor: decides whether a node may take over a slot of an envelope.
 *
 * Each node that takes part in a repair calls this before it uses its token, and `enfilade repair` calls it to plan.
 * The consent of the operators is not checked here, because tokend enforces it. */
#ifndef ENFILADE_ADMISSION_SUCCESSOR_H
#define ENFILADE_ADMISSION_SUCCESSOR_H

#include "common/admission/chain.h"
#include "common/documents/past_nodes.h"

struct successor_request {
    size_t stage; /* the index in envelope.stages, from 0 */
    unsigned slot;
    const char *successor;    /* the slot's present holder for a rotation, or to repeat a failed repair */
    bool replaced_takes_part; /* the present holder moves its own share */
    uint64_t consent_ms;      /* when the operator consented; the policy's waiting time starts then */
    struct past_nodes *past;  /* for holders that have left the roster; may be NULL */
    /* Repairs that are planned but not done. Only commands know of these. They follow the roster's successors. */
    const struct successor_pair *planned;
    size_t planned_count;
};

/* Checks that the envelope may be repaired at all: the policy is the active one and has
 * `repair: allowed`, the envelope's owner has signed this version, and nothing is halted. An expired, removed or
 * withdrawn envelope may be repaired, because it can be renewed or restored.
 * Errors: ERR_POLICY, ERR_STALE, ERR_EXPIRED, ERR_HALTED. */
MUST_CHECK int successor_check_envelope(const struct chain_world *w, uint64_t now_ms, struct err *err);

/* Does all of the above for w->envelope, which must be effective, and checks the successor. It must be in service and
 * pass the stage's filters. Unless it holds the slot already, these must hold as well:
 *
 *   - The owner has not objected, and the stage does not hold a key in a token.
 *   - The present holder is out of service or takes part.
 *   - The stage's `need` is not below the policy's.
 *   - The successor's operator is eligible, and the successor never held another slot of the template.
 *   - The policy's diversity rules hold with the successor. `apart` and `distinct` also hold between it and everybody
 *     who once held a slot of another stage, except for the properties that it shares with the present holder.
 *   - A successor that is named for another slot, or planned for another stage, and could take that slot, counts as
 *     its holder. Of two such pairs that conflict, the first one counts. A line of the roster for another stage also
 *     counts after its successor is revoked, and after another node has taken the slot.
 *   - The roster names the successor, if a coordinator could otherwise withhold this repair's record, and then get
 *     the successor or its operator a share of another stage too.
 *   - The waiting time has passed. This is checked last.
 *
 * For `hsm_keys: attested` it only checks that the roster names an attestation, as chain_check does.
 * Further errors: ERR_CHAIN, ERR_REVOKED, ERR_REFUSED (the owner objects), ERR_CONFIG (only the roster's line is
 * missing), ERR_TIME (the waiting time has not passed).
 */
MUST_CHECK int successor_check(const struct chain_world *w, const struct successor_request *r, uint64_t now_ms,
                               struct err *err);

/* Checks only the rules about those who hold or once held other slots. ERR_CHAIN, ERR_POLICY. */
MUST_CHECK int successor_check_holders(const struct chain_world *w, const struct successor_request *r, struct err *err);

#endif
