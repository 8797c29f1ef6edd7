/* revoked: looks up the devices that a status revokes and the envelopes that it withdraws, in its text and in its
 * parts.
 *
 * Nodes are revoked only in the text, because every workload must see that. A revocation by hash may
 * be stored like that of a device, under the id that revoked_hash_id gives, so that it can go into a part. A NULL
 * status revokes nothing. ERR_DOCUMENTS always means that a part which is needed for the answer is not available
 * (parts.h). That never happens at a node, which has all parts. */
#ifndef ENFILADE_DOCUMENTS_REVOKED_H
#define ENFILADE_DOCUMENTS_REVOKED_H

#include "common/documents/parts.h"

#define STATUS_LISTED_MAX 4096 /* the limit for revocations, and for withdrawals, in the text itself */

/* Beyond this many revocations, the rest of the text is reserved for those that cannot go into a part. */
#define STATUS_ROUTINE_MAX 2048
#define HALTS_MAX 1024

/* Every status revokes the ids that have this prefix and the greatest length (device_drop in devices.h). */
#define REVOKED_DROPPED_PREFIX "dropped."
bool revoked_is_dropped_id(struct bytes id);

/* Errors: ERR_REVOKED, ERR_DOCUMENTS. status_revokes (types.h) treats both as revoked. */
MUST_CHECK int revoked_check_device(const struct document *status, struct bytes id, struct err *err);
/* Finds the oldest generation of this envelope that may be opened, or 0 if all may. Errors: ERR_DOCUMENTS. */
MUST_CHECK int revoked_least_generation(const struct document *status, const uint8_t owner[ED25519_PUBLIC_LEN],
                                        const uint8_t id[ENVELOPE_ID_LEN], uint64_t *ret, struct err *err);
/* Returns whether a generation is known to be withdrawn. Use it only for cleaning up, because it ignores missing parts.
 * Access decisions must use the function above. */
bool revoked_is_withdrawn(const struct document *status, const uint8_t owner[ED25519_PUBLIC_LEN],
                          const uint8_t id[ENVELOPE_ID_LEN], uint64_t generation);
/* Returns true if `what` is the name or the id of the withdrawn secret, or "*". */
bool revoked_names_withdrawal(const char *network, const char *what, const struct withdrawal *w);
/* Returns whether the text itself has this revocation. */
bool revoked_is_listed(const struct status *s, enum revoked_kind kind, struct bytes id_or_hash);
/* The id is "revoked." and the first 56 hex digits of the SHA-256 of the kind's name, a space and the hash. */
void revoked_hash_id(enum revoked_kind kind, const uint8_t hash[HASH_LEN], name_text ret);
bool revoked_is_hash_id(const char *id);
uint16_t revoked_envelope_shard_key(const uint8_t id[ENVELOPE_ID_LEN]); /* part_shard_key */

/* The halt of a policy may be stored in the same way. Its id is "revoked.removed." and the first 48
 * hex digits of the SHA-256 of the policy's name. */
void revoked_policy_id(struct bytes policy, name_text ret);
bool revoked_is_policy_id(const char *id);
MUST_CHECK int revoked_check_policy(const struct document *status,
                                    struct bytes policy); /* ERR_REVOKED, ERR_DOCUMENTS */
/* Returns whether the status has such a row and no longer names the policy. */
bool revoked_is_removed_policy(const struct document *status, struct bytes policy);

/* So is the revocation of a team's member. Its id is "revoked.key." and the first 52 hex digits of the
 * SHA-256 of the key. */
void revoked_member_id(const uint8_t key[ED25519_PUBLIC_LEN], name_text ret);
bool revoked_is_member_id(const char *id);
/* Errors: ERR_REVOKED, ERR_DOCUMENTS. */
MUST_CHECK int revoked_check_member(const struct document *status, const uint8_t key[ED25519_PUBLIC_LEN]);

/* Either callback may be NULL. A result other than 0 stops the iteration and is returned. */
struct revoked_visits {
    int (*device)(void *arg, const char *id);
    int (*withdrawal)(void *arg, const struct withdrawal *w);
    void *arg;
};
/* Visits the entries in the status's parts, except those in parts that `other` (which may be NULL) also names. It
 * returns ERR_DOCUMENTS only after it has visited all available parts. */
MUST_CHECK int revoked_each_in_parts(const struct document *status, const struct document *other,
                                     const struct revoked_visits *v, struct err *err);

void revoked_pack_device(const char *id, struct buf *out); /* as rows of PART_REVOKED */
void revoked_pack_withdrawal(const struct withdrawal *w, struct buf *out);

#endif
