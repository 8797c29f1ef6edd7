/* stage_options: converts the options --stage and --weakest into the stages to seal. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SEAL_STAGE_OPTIONS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SEAL_STAGE_OPTIONS_H

#include "orchestrator/cli/cli.h"
#include "orchestrator/seal/seal.h"

/* `weakest` is NULL for a policy without templates. ERR_USAGE. */
MUST_CHECK int stage_options_parse(const struct cli_list *options, const char *weakest, const struct policy *p,
                                   struct seal_stage ret[STAGES_ALL_MAX], size_t *ret_count, struct err *err);

#endif
