/* seal: a secret into an envelope: shares for every member of every stage, sealed to the nodes' keys, signed by its
 * owner.
 *
 * No node need be online. What is sealed is checked against policy and roster first, so that an envelope that could
 * never be opened is not made. */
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
    name_text template; /* "" under a policy without */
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
    const struct document *status; /* NULL: revocations and halts are not looked at */
    uint8_t id[ENVELOPE_ID_LEN];
    const char *secret_name; /* from which the id is derived; NULL or "": none */
    const char *bridge_key;  /* the id of the bridge's key in the value; NULL or "": none */
    uint64_t generation;
    uint64_t origin;                 /* for a reseal at level 4: the origin of the opened version; otherwise 0 */
    uint64_t issued_ms, expires_ms;  /* whole seconds */
    const struct seal_stage *stages; /* those of a template together; templates in the policy's order */
    size_t stage_count;
    const struct measurement_pin *pins; /* NULL, or one for each stage */
    struct envelope_key key;
    const struct envelope *earlier; /* the envelope that this value was taken from, or NULL for a new value */
    struct ed25519_signer owner;
    struct seal_verifier verifier; /* without one, a stage with `hsm_keys: attested` is refused */
    /* The secret, piece by piece: fills room (64 KiB) as far as there is something; less than that is the last piece.
     */
    int (*read)(void *arg, struct secret *room, size_t *ret_len, struct err *err);
    /* The sealed payload, chunk by chunk; NULL: it goes into the envelope. */
    int (*write)(void *arg, struct bytes chunk, struct err *err);
    void *arg;
};

/* ret_note (initialised by the caller, NOTE_MAX) gets the signed envelope. Errors: ERR_POLICY (operation, owner, stages
 * or members are not what the policy admits), ERR_CHAIN, ERR_REVOKED, ERR_NOT_FOUND (no such node), ERR_TOO_LONG,
 * ERR_USAGE (a secret that needs `write`), what read and write return. The envelope made is opened again under the
 * policy before it is handed out. */
MUST_CHECK int seal(const struct seal_order *o, struct buf *ret_note, struct err *err);

/* The checks of `seal` that need only the operation, the policy, the roster, the stages and the verifier. They include
 * the members' key attestations, and that no two members share a device. Also the verifier's errors. */
MUST_CHECK int seal_check(const struct seal_order *o, struct err *err);

/* Are shares bound to their template under this status, which may be NULL? Nodes of release 0.2 cannot open those. */
bool seal_binds(const struct document *status);
/* What the owner must know about an order that seal has carried out; NULL: nothing. */
const char *seal_warning(const struct seal_order *o);

#endif
