/* tpm_update: replaces the list of the TPM check, in a child of the parent process that never loads a module.
 *
 * It reads nothing from the node. The confined program does that (node/tpm_list), and gets only the connection and a
 * new file. That file replaces the list if the program succeeds, so a crash at any point leaves the old list. */
#ifndef ENFILADE_NODE_TOKEND_TPM_UPDATE_H
#define ENFILADE_NODE_TOKEND_TPM_UPDATE_H

#include "node/tokend/config.h"

/* `fd` is the node's connection, on which it answers as proto/tpm_check.h says. The result is for _exit. */
int tpm_update_serve(const struct tokend_config *c, int fd);

#endif
