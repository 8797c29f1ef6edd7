/* cosigner: the core of a witness, which verifies a submitted checkpoint, stores it, and only then cosigns it.
 *
 *   STATE/witness/key.pem            the witness's key, generated at the first start
 *   STATE/witness/<SHA-256(origin)>  the last checkpoint of that log that it cosigned
 *
 * The functions block. Only one thread may call cosigner_add, which makes comparing and storing atomic. Source: C2SP
 * tlog-witness. */
#ifndef ENFILADE_NODE_WITNESS_COSIGNER_H
#define ENFILADE_NODE_WITNESS_COSIGNER_H

#include "common/http/http_server.h"
#include "node/base/config.h"

struct cosigner;
/* config is borrowed. ERR_CONFIG, ERR_IO, ERR_NOMEM. */
MUST_CHECK int cosigner_open(const struct node_config *config, struct cosigner **ret, struct err *err);
void cosigner_close(struct cosigner *c);
const struct note_key *cosigner_key(const struct cosigner *c); /* "<network>/<node>/witness"; any thread */

struct cosigner_answer {
    enum http_code code;
    const char *type; /* NULL: plain text */
    struct buf body;  /* the caller initializes and frees it */
    struct err alarm; /* an error to log for the operator; code 0 if there is none */
};
void cosigner_add(struct cosigner *c, struct bytes request, uint64_t now_s, struct cosigner_answer *ret);

#endif
