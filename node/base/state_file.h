/* state_file: reads a number that a command on this host has left in the node's state directory. */
#ifndef ENFILADE_NODE_BASE_STATE_FILE_H
#define ENFILADE_NODE_BASE_STATE_FILE_H

#include "common/documents/data_export.h"
#include "node/base/config.h"

/* Returns 0 if the file is missing or holds no number. data_export.h lists the names. */
uint64_t state_file_number(const struct node_config *config, const char *name);

#endif
