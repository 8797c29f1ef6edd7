/* network_init: creates a whole test network in one directory, as `network init` does. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_NETWORK_INIT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_NETWORK_INIT_H

#include "orchestrator/admin/commands/files/network_files.h"

/* The directory must be new or empty, and is empty again after a failure. No TPM is enrolled. */
MUST_CHECK int network_init_create(const char *directory, const struct spec *s, const struct network_options *o,
                                   struct err *err);

#endif
