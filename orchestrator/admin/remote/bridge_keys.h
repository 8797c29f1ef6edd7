/* bridge_keys: the rules that keep commands from losing a key of enfilade-bridge (common/documents/secret_kind.h).
 *
 * `held` is what the nodes hold under the name. The functions that take a remote may fetch more, and then also return
 * the errors of remote_secret_get. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_BRIDGE_KEYS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_BRIDGE_KEYS_H

#include "common/documents/secret_kind.h"
#include "orchestrator/admin/remote/remote_secret.h"

struct bridge_keys_put {
    bool is_key;                       /* the value is a key with this name */
    char mark[SECRET_KIND_ID_LEN + 1]; /* for seal_order.bridge_key; may be empty */
};

/* Returns what this value would be under this name. If it has the form of a key, ret_copy_name gets the NAME/ID that it
 * states, and otherwise "". A key under any name but those two is an ordinary secret, which no bridge uses. */
enum secret_kind bridge_keys_kind_of(const char *name, struct bytes value, char ret_copy_name[SECRET_NAME_MAX + 1]);

/* Finds out whether the value is a key that this secret has already, if only as an earlier version of NAME. */
MUST_CHECK int bridge_keys_is_stored(struct remote *r, const char *name, const struct remote_secret *held,
                                     struct bytes value, bool *ret, struct err *err);

/* Checks a value that the remote's key wants to store. ERR_USAGE if it would replace a key, even a removed one. The
 * exception is a rotation: NAME may get a new key whose NAME/ID is readable, or will be with
 * is_copy_coming. The caller then stores NAME/ID first, and checks again without that flag. */
MUST_CHECK int bridge_keys_check_put(struct remote *r, const char *name, const struct remote_secret *held,
                                     struct bytes value, bool is_copy_coming, struct bridge_keys_put *ret,
                                     struct err *err);

/* Checks that the removed and withdrawn versions may be destroyed. Returns ERR_USAGE if they are the last versions of
 * NAME/ID while that key may be the current key of NAME, or would be after a restore. */
MUST_CHECK int bridge_keys_check_destroy(struct remote *r, const struct remote_secret *held, struct err *err);

#endif
