/* payloads: stores and serves the encrypted values that are too long for their envelopes. Call it on the loop. */
#ifndef ENFILADE_NODE_PAYLOADS_PAYLOADS_H
#define ENFILADE_NODE_PAYLOADS_PAYLOADS_H

#include "node/base/caller.h"
#include "node/base/leaf.h"

/* Starts a thread for the files, and sets n->payloads. ERR_NOMEM. */
MUST_CHECK int payloads_start(struct node *n, uv_loop_t *loop);
void payloads_tick(struct node *n, const struct leaf *leaf); /* once a second; leaf may be NULL */
/* Calls stopped on the loop once the thread has ended. No request may arrive after this call. */
void payloads_stop(struct node *n, void (*stopped)(void *arg), void *arg);

/* The caller_handler for PayloadPut. The payload counts against the quota of the caller's key, and only that key's
 * envelopes can refer to it. The errors are those of payload_files_write. */
MUST_CHECK int payloads_put(struct node *n, const struct caller *who, const struct message *m, caller_reply reply,
                            void *arg);
/* The caller_handler for PayloadGet. ERR_NOT_FOUND also covers an envelope that a workload asks for although it is
 * removed or withdrawn, or that a guest may not read. */
MUST_CHECK int payloads_get(struct node *n, const struct caller *who, const struct message *m, caller_reply reply,
                            void *arg);
/* The caller_handler for PayloadsGet. Envelopes that the node has stored within the last seconds may be missing. */
MUST_CHECK int payloads_list(struct node *n, const struct caller *who, const struct message *m, caller_reply reply,
                             void *arg);

#endif
