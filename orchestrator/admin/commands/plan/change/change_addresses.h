/* change_addresses: finds a wrong address of a node while the change that brings it can still be cancelled. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_CHANGE_CHANGE_ADDRESSES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_CHANGE_CHANGE_ADDRESSES_H

#include "orchestrator/admin/commands/plan/change/change_session.h"

/* Warns of the new host names in the chosen change that this machine cannot look up. Returns false if the other nodes
 * are no majority. */
bool change_addresses_look_up(const struct change_session *s);

/* Call this before the last signature. If the nodes that keep an address are no majority, no later change could correct
 * a wrong one. It then connects to each new address, for a few seconds, and warns of those that do not answer. A node
 * listens only once the change is applied, so a refused connection is an answer. `asks`: a question follows. */
void change_addresses_try(const struct change_session *s, bool asks);

#endif
