/* dev_files: the directory of a development network.
 *
 *   DIR/client.yaml        connected; its user is the owner, an auditor and the workload
 *   DIR/net/               the network, as `network init` creates it; each DIR/net/nodes/NAME is a connected host
 *   DIR/signer/client.yaml the status signer's configuration
 *   DIR/run/               pid files and logs */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_DEV_FILES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_DEV_FILES_H

#include "orchestrator/admin/commands/files/ceremony.h"

#define DEV_FILES_CLIENT "client.yaml"

/* Makes the directory the current one, and waits for a lock on it, which is held until *ret_lock is closed. With
 * `creates`, a new or empty directory is accepted. ERR_USAGE: it has other contents, or other users control it. */
MUST_CHECK int dev_files_enter(const char *directory, bool creates, int *ret_lock, struct err *err);
/* Creates whatever is missing in the current directory, and renews the workload's certificate. ERR_CONFIG: a program is
 * not installed. */
MUST_CHECK int dev_files_create(struct err *err);

#endif
