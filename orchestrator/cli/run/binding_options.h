/* binding_options: turns the options of `run` into bindings, and adds the secrets that they name to the sources. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_BINDING_OPTIONS_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_BINDING_OPTIONS_H

#include "orchestrator/cli/run/bindings.h"

struct binding_options { /* as they were typed */
    struct cli_long_list env, file, template;
    struct cli_list env_from, env_file;
};

bool binding_options_are_empty(const struct binding_options *o);
/* Reads the templates and the files of --env-file. With `only_writes`, their lines become files too, and files can have
 * any name. Errors: ERR_USAGE. */
MUST_CHECK int binding_options_read(const struct binding_options *o, bool only_writes, struct bindings *all,
                                    struct sources *sources, struct err *err);

#endif
