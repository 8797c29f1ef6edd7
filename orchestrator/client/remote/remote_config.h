/* remote_config: writes a connected client.yaml, and changes the root that it pins. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_CONFIG_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_CONFIG_H

#include "common/documents/shelf.h"
#include "orchestrator/base/config.h"
#include "orchestrator/client/path.h"

struct remote_config {
    const char *path;          /* of the client.yaml; missing directories are created */
    const struct shelf *shelf; /* needs a root and a roster */
    const char *key;           /* a KEY; NULL on a node's host. A relative path is relative to the client.yaml */
    const char *earlier_key;   /* the KEY that `key` replaces in `existing`, which a comment line keeps; may be NULL */
    const char *cache;         /* the directory for `documents`, likewise; NULL: "cache" */
    const char *extra;         /* more lines of YAML, such as `nodes` or `owners`; may be NULL */
    /* If set, this is the file at `path`. It keeps its cache and all its lines, except the root and a given key. */
    const struct client_config *existing;
    const struct document *root; /* the shelf's root that is pinned; NULL: the newest */
};

/* Writes the pinned root next to the file, the shelf's documents into the cache, and then the file itself. An existing
 * file is replaced. Errors: ERR_DOCUMENTS, ERR_USAGE, and those of file_write. */
MUST_CHECK int remote_config_write(const struct remote_config *c, struct err *err);
/* Makes an existing client.yaml, connected or not, pin this root. All its other lines stay as they are. */
MUST_CHECK int remote_config_pin(const char *path, const struct document *root, struct err *err);
/* Call this before a newer root is pinned. It keeps the hash of the first pinned root in a comment line, so that
 * `audit` can verify past rosters from that root. An existing line is not changed. */
MUST_CHECK int remote_config_keep_first_root(const char *path, const uint8_t hash[HASH_LEN], struct err *err);
/* Reads that line. Returns false if there is none. */
bool remote_config_first_root(const char *path, uint8_t ret_hash[HASH_LEN]);
/* Reads the earlier key, in quotation marks. Returns false if there is none. */
bool remote_config_earlier_key(const char *path, struct path *ret);

#endif
