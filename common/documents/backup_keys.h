/* backup_keys: records which of a node's keys a backup holds, as one line with the SHA-256 of each public key. */
#ifndef ENFILADE_DOCUMENTS_BACKUP_KEYS_H
#define ENFILADE_DOCUMENTS_BACKUP_KEYS_H

#include "common/documents/document.h"

#define BACKUP_KEYS_MAX 1024u /* bytes of the text */

void backup_keys_write(const struct roster_node *node, struct buf *out);
/* Does this text from backup_keys_write have every key that the roster lists for the node? */
bool backup_keys_cover(struct bytes text, const struct roster_node *node);

#endif
