/* issuer_keys: a signed note in which one signer lists the keys that an issuer of tokens currently uses.
 *
 *   enfilade: issuer-keys/v1
 *   network: example.net
 *   name: prod-cluster
 *   issuer: https://kubernetes.default.svc.cluster.local
 *   signer: frank+0a1b2c3d+AQ…
 *   issued_ms: 1798363200000
 *   expires: TIME
 *   key: BASE64 KID        one line for each key, a SubjectPublicKeyInfo; the key id may be empty
 *   alg: RS256             it may follow a key, which then verifies only this algorithm
 *
 * Nodes hold the note as an item of collateral, and keep the newest of each name and signer. It has a name besides the
 * issuer, because different Kubernetes clusters often call themselves by the same URL. */
#ifndef ENFILADE_EVIDENCE_ISSUER_KEYS_H
#define ENFILADE_EVIDENCE_ISSUER_KEYS_H

#include "common/evidence/collateral.h"

#define ISSUER_KEYS_FORMAT "jwt" /* of the piece that holds the note */
#define ISSUER_KEYS_PART "issuer-keys.note"
#define ISSUER_KEYS_PREFIX "jwt-"
#define ISSUER_KEYS_MAX 32u
#define ISSUER_KEYS_NOTE_MAX ((size_t)48 * 1024)
#define ISSUER_KEYS_LIFETIME_MAX_MS (UINT64_C(366) * 86400000)

struct issuer_key {
    struct bytes base64, id, alg; /* `id` and `alg` may be empty */
};
struct issuer_keys { /* All views are borrowed. */
    name_text network, name;
    struct bytes issuer;
    struct note_key signer;
    uint64_t issued_ms, expires_ms;
    struct issuer_key keys[ISSUER_KEYS_MAX];
    size_t count;
};

void issuer_keys_write(const struct issuer_keys *k, struct buf *out); /* appends the text to sign */
/* Reads the note and verifies that the signer whom it names has signed it. It does not compare the dates with a clock.
 * Returns ERR_FORMAT, ERR_TOO_LONG, ERR_SIGNATURE or ERR_NOMEM. */
MUST_CHECK int issuer_keys_open(struct bytes note, struct issuer_keys *ret, struct err *err);
void issuer_keys_item_name(const char *name, const struct note_key *signer, name_text ret);

#endif
