/* envelope_scan: looks through all stored envelopes, off the loop: for the node's census, and for who asks for margins.
 *
 * The one for the census also deletes what is withdrawn, and expired texts of envelopes that were renewed. */
#ifndef ENFILADE_NODE_OPERATOR_ENVELOPE_SCAN_H
#define ENFILADE_NODE_OPERATOR_ENVELOPE_SCAN_H

#include "node/documents/envelope_summary.h"
#include "node/operator/margins.h"

struct envelope_scanner { /* zeroed at the start; lives until the node's threads have stopped */
    struct node *node;
    struct envelope_summary envelope_summary; /* the last one; node->census points here if the shelf is partial */
    bool is_taking;
    unsigned rest_ticks;
    uint8_t grounds[HASH_LEN]; /* of the last one: while they stay, another would find the same */
};

/* Once a second. Begins one when documents or connections have changed, and as time passes. mesh may be NULL. */
void envelope_scan_tick(struct envelope_scanner *t, struct node *n, const struct mesh *mesh);

/* Answers with a message MARGINS, or an error; once, and never from inside this call. Where the shelf holds all
 * envelopes they are judged there. ERR_NOMEM, ERR_BUSY. */
typedef void (*envelope_scan_done)(void *arg, const struct message *margins, const struct err *err);
MUST_CHECK int envelope_scan_margins(const struct node *n, const struct mesh *mesh,
                                     const struct msg_margins_get *question, envelope_scan_done done, void *arg);

#endif
