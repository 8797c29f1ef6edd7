/* rounds: an approver's connections to all HSM nodes of the roster, and the newest Board of each.
 *
 * Calls block, and run the loop meanwhile. Nothing that a node says is believed here: docket.h judges it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_ROUNDS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_ROUNDS_H

#include "common/documents/approval.h"
#include "orchestrator/admin/approve/pen.h"
#include "orchestrator/documents/depot.h"
#include "orchestrator/documents/depot_parts.h"

#define ROUNDS_NODES_MAX 1024u

struct stop { /* one node */
    name_text node;
    struct message *board; /* NULL: it is not connected. Changes in rounds_gather only */
    struct err why;        /* of that, or of the last Post; code 0: that was taken */

    /* rounds.c's */
    struct rounds *rounds;
    struct dial *dial;
    struct message *newer;
    bool has_brought_parts;
    enum message_type awaited; /* 0: nothing */
    uint64_t due_ms, pause_ms; /* of the next dial */
};

struct rounds {
    uv_loop_t *loop;
    struct depot *depot;
    const struct client_config *config;
    const struct pen *pen;
    struct stop *stops[ROUNDS_NODES_MAX];
    size_t count;

    /* rounds.c's */
    uint8_t pass[ED25519_SIGNATURE_LEN];
    uint64_t pass_ends_ms;
    bool is_asking, is_quiet;
};

/* Dials who is not connected (in_haste: but for those that failed a moment ago), waits for their answers, and takes the
 * newest Boards. The pen's errors; when nobody answers, the reason that says most. */
MUST_CHECK int rounds_gather(struct rounds *r, bool in_haste, struct err *err);
void rounds_wait(struct rounds *r); /* until there is news, or somebody is to be dialled again */
void rounds_close(struct rounds *r);
struct stop *rounds_find(const struct rounds *r, const char *node); /* NULL */

/* What it sends is offered to the depot. */
void rounds_fetch(struct stop *s, struct msg_document_want *wants, size_t count);
/* Those that are needed and missing, as far as this node has them. */
void rounds_fetch_parts(struct stop *s, const struct depot_parts *needs);
/* To all of these at once. Returns how many have it on their disks; `why` of the others says why not. */
size_t rounds_post(struct rounds *r, const struct approval *a, struct stop *const *to, size_t count);

#endif
