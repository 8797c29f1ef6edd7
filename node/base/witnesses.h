/* witnesses: the keys of node.yaml that say who witnesses this node's log, and whose logs it witnesses. */
#ifndef ENFILADE_NODE_WITNESSES_H
#define ENFILADE_NODE_WITNESSES_H

#include "common/crypto/note.h"

#define WITNESSES_MAX 8
#define WITNESS_LOGS_MAX 256
#define WITNESS_URL_MAX 255

struct witness_url {
    bool is_tls;
    char host[WITNESS_URL_MAX + 1], port[8];
    char authority[WITNESS_URL_MAX + 1]; /* host and port as they were written */
    char prefix[WITNESS_URL_MAX + 1];    /* the path, without a last slash */
};

struct witness_peer {
    struct note_key key; /* of type cosignature */
    struct witness_url url;
    char *ca; /* absolute path of the certificates to trust; NULL: the system's */
};

struct witness_log {
    struct note_key key;
    char origin[NOTE_NAME_MAX + 1];
};

/* Each reads item `count` of its list into all[count], and compares it with those before. ERR_CONFIG names the field.
 */
MUST_CHECK int witnesses_read_peer(const char *key, const char *url, struct witness_peer *all, size_t count,
                                   struct err *err);
/* origin NULL: the key's name. */
MUST_CHECK int witnesses_read_log(const char *key, const char *origin, const char *network, struct witness_log *all,
                                  size_t count, struct err *err);

#endif
