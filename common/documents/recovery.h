/* recovery: the recovery keys that a policy names, and an envelope's shares for them.
 *
 * The shares are signed comment lines:
 *
 *   # recovery-need: NEED
 *   # recovery-share: NAME KEY POINT SEALED COMMITMENT [ML-KEM CIPHERTEXT]       in base64; the slots count from 1
 *
 * orchestrator/seal/recovery_share.h has the cryptography. */
#ifndef ENFILADE_DOCUMENTS_RECOVERY_H
#define ENFILADE_DOCUMENTS_RECOVERY_H

#include "common/documents/types.h"

enum recovery_state {
    RECOVERY_NONE,     /* neither the policy nor the envelope has recovery keys, or the envelope is a token key's */
    RECOVERY_CURRENT,  /* both have the same keys and the same need */
    RECOVERY_MISSING,  /* only the policy has some */
    RECOVERY_OUTDATED, /* the envelope has some, and the policy has others or none */
};
enum recovery_state recovery_state_of(const struct envelope *e, const struct policy *p);
enum recovery_state recovery_state_on(const struct envelope *e, const struct document *policy); /* it may be NULL */
const char *recovery_state_name(enum recovery_state state);             /* "none", "current", "missing", "outdated" */
bool recovery_is_due(const struct envelope *e, const struct policy *p); /* missing or outdated: it needs a reseal */

/* Returns the index of the share for this public key, or -1. */
int recovery_find_share(const struct envelope *e, const uint8_t key[EC_POINT_LEN]);

/* ---- for policy.c and envelope.c */

struct raw_recovery {
    char *need;
    struct raw_recovery_key *keys;
    unsigned keys_count;
};
extern const cyaml_schema_field_t recovery_fields[];

/* raw may be NULL. Call it after post_quantum is read. */
MUST_CHECK int recovery_read_policy(struct reader *r, const struct raw_recovery *raw, struct policy *p);
/* Call it after is_hybrid is set. */
MUST_CHECK int recovery_read_lines(struct reader *r, struct envelope *e);
void recovery_write_lines(const struct envelope *e, struct buf *out);

#endif
