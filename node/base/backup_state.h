/* backup_state: what `enfilade node backup` has recorded in the node's state directory. */
#ifndef ENFILADE_NODE_BASE_BACKUP_STATE_H
#define ENFILADE_NODE_BASE_BACKUP_STATE_H

#include "common/documents/backup_keys.h"
#include "node/base/node.h"

struct backup_state {
    uint64_t data_ms, fault_ms; /* see data_export.h; 0 if there is none */
    uint8_t keys[BACKUP_KEYS_MAX];
    size_t keys_len;
};

enum backup_keys {
    BACKUP_KEYS_UNKNOWN, /* the roster does not list this node */
    BACKUP_KEYS_SAVED,
    BACKUP_KEYS_UNSAVED,
};

/* Reads the disk, on any thread. */
void backup_state_read(const struct node_config *config, struct backup_state *ret);
/* Were the keys that the roster lists for this node backed up? Call it on the loop. */
enum backup_keys backup_state_keys(const struct backup_state *state, const struct node *n);
bool backup_state_lacks_token(const struct backup_state *state); /* the HSM's keys need the vendor's backup */

#endif
