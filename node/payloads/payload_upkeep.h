/* payload_upkeep: runs the scan in the background, and copies missing payloads from other nodes. */
#ifndef ENFILADE_NODE_PAYLOADS_PAYLOAD_UPKEEP_H
#define ENFILADE_NODE_PAYLOADS_PAYLOAD_UPKEEP_H

#include "node/base/leaf.h"
#include "node/payloads/payload_scan.h"

struct payload_upkeep;
/* `thread` is the one that uses the files. ERR_NOMEM. */
MUST_CHECK int payload_upkeep_new(const struct node *n, uv_loop_t *loop, struct worker_pool *thread,
                                  struct payload_files *files, struct payload_upkeep **ret);
void payload_upkeep_tick(struct payload_upkeep *u, const struct leaf *leaf); /* once a second; leaf may be NULL */
struct payload_scan *payload_upkeep_scan(struct payload_upkeep *u);          /* use it only on `thread` */
void payload_upkeep_stop(struct payload_upkeep *u);                          /* before the thread stops */
void payload_upkeep_free(struct payload_upkeep *u); /* after the thread has stopped; NULL is fine */

#endif
