/* handover: sends one bundle of documents to tokend's socket for them, and waits for its answer on the loop. */
#ifndef ENFILADE_NODE_TOKEN_HANDOVER_H
#define ENFILADE_NODE_TOKEN_HANDOVER_H

#include "node/token/ask.h"

struct handover;

/* It is called exactly once, on the loop, and the handover is freed afterwards. */
typedef void (*handover_done)(void *arg, enum tpm_list_fault fault, struct bytes reason);

/* `path` is that of the socket with TPM_CHECK_SOCKET_SUFFIX. Errors: ERR_NOT_FOUND if nobody listens; ERR_TOKEN,
 * ERR_NOMEM. After an error, `done` is never called. */
MUST_CHECK int handover_open(uv_loop_t *loop, const char *path, unsigned peer_uid, handover_done done, void *arg,
                             struct handover **ret);
void handover_send(struct handover *h, struct buf bundle); /* takes ownership; call it once */
void handover_cancel(struct handover *h);                  /* `done` follows */

#endif
