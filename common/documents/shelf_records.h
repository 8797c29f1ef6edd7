/* shelf_records: the owners' records on a shelf, and the current version of a secret that follows from them.
 *
 * shelf_offer accepts a record that is newer than the one held. shelf_each does not visit records, so that they are
 * never saved in a workload's cache. A full shelf evicts the record that came first. */
#ifndef ENFILADE_DOCUMENTS_SHELF_RECORDS_H
#define ENFILADE_DOCUMENTS_SHELF_RECORDS_H

#include "common/documents/secret_state.h"
#include "common/documents/shelf.h"

struct shelf_secret {
    struct secret_state state;
    struct secret_version best; /* the best candidate for the current version (secret_state_prefers), or zero */
    uint8_t hash[HASH_LEN];     /* of its latest renewal */
    uint64_t issued_ms;
};

/* Returns the newest record of this secret that is in memory, or NULL. */
struct document *shelf_find_record(const struct shelf *s, const uint8_t owner[ED25519_PUBLIC_LEN],
                                   const uint8_t id[ENVELOPE_ID_LEN]);
/* Visits the newest record of each owner that uses this id. */
void shelf_each_record(const struct shelf *s, const uint8_t id[ENVELOPE_ID_LEN],
                       void (*visit)(void *arg, struct document *record), void *arg);

/* Reads the state of a secret from the shelf, and at a node also from the store. It loads and evicts nothing. Errors:
 * ERR_STORAGE, and secret_state_read's, after which *ret is complete except for the status's withdrawal. */
MUST_CHECK int shelf_secret_read(const struct shelf *s, const uint8_t owner[ED25519_PUBLIC_LEN],
                                 const uint8_t id[ENVELOPE_ID_LEN], struct shelf_secret *ret, struct err *err);
/* Makes this version the best one if the state prefers it, or if it is a later renewal of the best one. */
void shelf_secret_consider(struct shelf_secret *secret, struct secret_version v, uint64_t issued_ms,
                           const uint8_t hash[HASH_LEN]);
bool shelf_secret_has_current(const struct shelf_secret *secret);

/* Returns the current version, or NULL if there is none or it is not in memory. */
struct document *shelf_find_current(const struct shelf *s, const uint8_t owner[ED25519_PUBLIC_LEN],
                                    const uint8_t id[ENVELOPE_ID_LEN]);
bool shelf_is_current(const struct shelf *s, const struct document *envelope);
/* Visits the envelopes for which that is true. It sorts them, instead of comparing each with every other. */
void shelf_each_current(const struct shelf *s, void (*visit)(void *arg, struct document *envelope), void *arg);
/* Returns false if the envelope is removed or withdrawn, or if that cannot be found out. */
bool shelf_is_readable(const struct shelf *s, const struct document *envelope);
/* Takes an envelope off the shelf after the store has deleted it. */
void shelf_forget_envelope(struct shelf *s, const uint8_t hash[HASH_LEN]);

#endif
