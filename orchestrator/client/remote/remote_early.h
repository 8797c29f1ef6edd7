/* remote_early: sends reads ahead of the rounds that need them, so that those rounds cost no round trip.
 *
 * An early question is sent directly after the question of the next round, and a node answers both in order. The first
 * later round that has the same question takes the early answer. This is only an optimisation: a question that was not
 * sent early, or was refused, is asked in the usual way. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_EARLY_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_EARLY_H

#include "orchestrator/client/remote/remote.h"

/* Asks the first node_count voters. The question is copied. */
void remote_early_ask(struct remote *r, const struct message *question, enum message_type expected, size_t node_count);
/* Call this before anything is written, and before a read that must see the present state. */
void remote_early_forget(struct remote *r);

/* ---- for remote_connection */

void remote_early_keep(struct remote_connection *c, size_t index, struct message *answer); /* takes the answer */
/* Call this at the start of a round. If the round's question was sent early, the round uses that request or its
 * answer. */
void remote_early_match(struct remote_connection *c);
void remote_early_drop_answers(struct remote_connection *c);

#endif
