/* survey_command: the part of `network status` that reports on the whole network. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_COMMAND_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_COMMAND_H

#include "orchestrator/cli/cli.h"

struct survey_options {
    const char *config, *key, *html; /* key and html may be NULL */
    bool all, full, local, json, watch, envelopes;
    struct cli_list without;
};

/* c is the file o->config. If it is not connected, the login comes from one of its control sockets, or from o->key.
 * Returns an exit code or an error. */
int survey_command_run(const struct client_config *c, const struct survey_options *o, struct err *err);

#endif
