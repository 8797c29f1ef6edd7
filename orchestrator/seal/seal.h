/* seal: seals a secret into an envelope, which its owner signs.
 *
 * The envelope has a share for every member of every stage, encrypted to that node's key. No node needs to be online.
 * The order is first checked against the policy and the roster, so that no envelope is made that could never be
 * opened. */
#ifndef ENFILADE_ORCHESTRATOR_SEAL_H
#define ENFILADE_ORCHESTRATOR_SEAL_H

#include "common/admission/generate.h"
#include "common/crypto/shamir.h"

#define SEAL_INLINE_MAX (256u * 1024u) /* bytes of a sealed payload inside the envelope */

struct seal_stage {
    name_text name;
    unsigned need;
    name_text nodes[SLOT_MAX]; /* slot 1, 2, … */
    size_t count;
    name_text template; /* "" if the policy has no templates */
};

/* Verifies the key attestation that a member's entry names. The parsers for that are not part of the library. */
struct seal_verifier {
    int (*verify)(void *arg, const struct policy *policy, const struct roster_node *node, bool is_required,
                  struct err *err);
    void *arg;
};

struct seal_order {
    const char *operation;
    const struct document *policy, *roster;
    const struct document *status; /* NULL: revocations and halts are not checked */

    uint8_t id[ENVELOPE_ID_LEN];
    const char *secret_name; /* from which the id is derived; NULL or "": none */
    const char *bridge_key;  /* the id of the bridge's key in the value; NULL or "": none */
    uint64_t generation;
    uint64_t origin;                /* for a reseal: the origin of the opened version; otherwise 0 */
    uint64_t issued_ms, expires_ms; /* whole seconds */

    const struct seal_stage *stages; /* those of a template together; templates in the policy's order */
    size_t stage_count;
    const struct measurement_pin *pins; /* NULL, or one for each stage */
    struct envelope_key key;
    const struct envelope *earlier; /* the envelope that this value was taken from, or NULL for a new value */

    struct ed25519_signer owner;
    const uint8_t *team;           /* NULL, or the first key of the team for which `owner` signs (team.h) */
    const struct document *root;   /* with a team: it must list that member */
    struct seal_verifier verifier; /* without one, a stage with `hsm_keys: attested` is refused */

    /* Reads the next piece of the secret into `room`, which has 64 KiB. A piece that does not fill it is the last. */
    int (*read)(void *arg, struct secret *room, size_t *ret_len, struct err *err);
    /* Receives the sealed payload, chunk by chunk. If it is NULL, the payload goes into the envelope. */
    int (*write)(void *arg, struct bytes chunk, struct err *err);
    void *arg;
};

/* Writes the signed envelope to ret_note, which the caller has initialised with the limit NOTE_MAX. Before returning,
 * it verifies the new envelope. With a status, it also checks that some chain would open it.
 *
 * Errors: ERR_POLICY (the policy does not admit the operation, owner, stages or members), ERR_CHAIN, ERR_REVOKED,
 * ERR_NOT_FOUND (no such node), ERR_TOO_LONG, ERR_USAGE (the secret is so long that it needs `write`), and those of
 * `read` and `write`. */
MUST_CHECK int seal(const struct seal_order *o, struct buf *ret_note, struct err *err);

/* Runs those checks of `seal` that need only the operation, the policy, the roster, the stages and the verifier. It
 * verifies the members' key attestations, and that no two members share a device. It also returns the verifier's
 * errors. */
MUST_CHECK int seal_check(const struct seal_order *o, struct err *err);

#endif
