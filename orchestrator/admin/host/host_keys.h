/* host_keys: generates a node's keys through enfilade-tokend, or a configuration server's key in a file. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_KEYS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_KEYS_H

#include "orchestrator/admin/host/host.h"

/* Creates the directories that the systemd units would create, for commands that run before them. */
MUST_CHECK int host_keys_prepare(const struct host *h, struct err *err);
/* Generates the keys if they do not exist, and puts the public keys into h->me. */
MUST_CHECK int host_keys_make(struct host *h, struct err *err);
/* Replaces the "mirror" or "identity" key of a stopped node, and updates all keys in h->me. */
MUST_CHECK int host_keys_replace(struct host *h, const char *key, struct err *err);
/* Returns the public half of the node's ML-KEM key. Unless is_existing, a missing key is generated. */
MUST_CHECK int host_keys_mlkem(const struct host *h, bool is_existing, uint8_t ret_public[MLKEM_PUBLIC_LEN],
                               struct err *err);

struct host_key_sets {             /* the token's keys kem, seal and peer */
    struct key_set oldest, newest; /* equal, except during a rotation */
    bool has_two;
};
/* Reads them from the public.yaml that the last command has left. */
MUST_CHECK int host_keys_read_sets(const struct host *h, struct host_key_sets *ret, struct err *err);
/* Adds the keys of a rotation that the roster does not list yet to h->me. */
void host_keys_add_next(struct host *h);
/* `enfilade-tokend rotate` and `destroy`. They leave h->me unchanged. */
MUST_CHECK int host_keys_rotate(const struct host *h, struct host_key_sets *ret, struct err *err);
MUST_CHECK int host_keys_destroy_older(const struct host *h, const uint8_t kept_seal[EC_POINT_LEN], struct err *err);
MUST_CHECK int host_keys_change_pin(const struct host *h, struct err *err);
/* Loads a signing key in `etc`, or generates it if the file does not exist. The caller frees it. */
MUST_CHECK int host_keys_signing_key(const struct host *h, const char *file, struct ed25519_key **ret, struct err *err);
/* The same for HOST_STATUS_KEY, of which it returns only the public key. */
MUST_CHECK int host_keys_status_key(const struct host *h, struct note_key *ret, struct err *err);
/* Returns whether an earlier root of the host lists the status key in this file, and the newest one does not. A key
 * that cannot be loaded does not count as removed. */
bool host_keys_was_removed(const struct host *h, const char *path);

#endif
