/* ids: the id field that every message between node and tokend has. */
#ifndef ENFILADE_NODE_TOKEN_IDS_H
#define ENFILADE_NODE_TOKEN_IDS_H

#include "proto/message.h"

#define IDS_OF_ALL_KEYS 2u /* as TokenPublicGet.with_unprotected: the answer has only `signing_keys` */

/* A pointer into m, or NULL for messages that do not travel between node and tokend. */
uint64_t *ids_of(struct message *m);

#endif
