/* cosigner: the witness itself: judges a submission, remembers its checkpoint, and only then cosigns it.
 *
 *   STATE/witness/key.pem            its key, made at the first start
 *   STATE/witness/<SHA-256(origin)>  the last checkpoint that it cosigned of that log
 *
 * Blocking, and for one thread: that makes comparing and remembering one step. Source: C2SP tlog-witness. */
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
    struct buf body;  /* the caller's */
    struct err alarm; /* for the operator; code 0: none */
};
void cosigner_add(struct cosigner *c, struct bytes request, uint64_t now_s, struct cosigner_answer *ret);

#endif
