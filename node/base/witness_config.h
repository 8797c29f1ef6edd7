/* witness_config: the keys of node.yaml that say who witnesses this node's log, and whose logs it witnesses. */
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

/* Each reads item `count` of its list into all[count], and compares it with those before. ERR_CONFIG names the field.
 */
MUST_CHECK int witness_config_read_peer(const char *key, const char *url, struct witness_peer *all, size_t count,
                                        struct err *err);
/* origin NULL: the key's name. */
MUST_CHECK int witness_config_read_log(const char *key, const char *origin, const char *network,
                                       struct witness_log *all, size_t count, struct err *err);

#endif
