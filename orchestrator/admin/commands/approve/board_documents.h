/* board_documents: fetches the documents that are needed to verify the requests on a node's Board. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_BOARD_DOCUMENTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_BOARD_DOCUMENTS_H

#include "orchestrator/admin/commands/approve/board_client.h"

/* With with_network, it fetches the root, roster, inventory and status even if no document is missing. */
void board_documents_fetch(struct board_node *s, bool with_network);
/* Fetches the documents of one request, such as an ended one, which the function above leaves out. */
void board_documents_fetch_for(struct board_node *s, const struct msg_request *request);

#endif
