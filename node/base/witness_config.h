/* witness_config: parses the lists `witnesses` and `witness_logs` of node.yaml. */
#ifndef ENFILADE_NODE_BASE_WITNESS_CONFIG_H
#define ENFILADE_NODE_BASE_WITNESS_CONFIG_H

#include "common/crypto/note.h"
#include "common/http/http_url.h"

#define WITNESSES_MAX 8
#define WITNESS_LOGS_MAX 256

struct witness_peer {
    struct note_key key; /* of type cosignature */
    struct http_url url;
    char *ca; /* absolute path of the certificates to trust; NULL: the system's */
};

struct witness_log {
    struct note_key key;
    char origin[NOTE_NAME_MAX + 1];
};

/* Both functions parse one list item into all[count] and refuse duplicates of earlier items. On failure they return
 * ERR_CONFIG with a message that names the field. */
MUST_CHECK int witness_config_read_peer(const char *key, const char *url, struct witness_peer *all, size_t count,
                                        struct err *err);
/* If origin is NULL, the key's name is the origin. */
MUST_CHECK int witness_config_read_log(const char *key, const char *origin, const char *network,
                                       struct witness_log *all, size_t count, struct err *err);

#endif
