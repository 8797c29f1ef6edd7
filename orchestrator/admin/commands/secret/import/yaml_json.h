/* yaml_json: rewrites a YAML document of secrets as JSON in locked memory.
 *
 * Every scalar becomes a string with its text, except for YAML's null. Each value stays on its line, so that messages
 * about the JSON name the lines of the YAML. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_YAML_JSON_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_YAML_JSON_H

#include "common/base/secret.h"

/* No message quotes the text. Errors: ERR_CONFIG, also for anchors, aliases, most tags and a second document;
 * ERR_NOMEM. */
MUST_CHECK int yaml_json_convert(struct bytes yaml, struct secret **ret_json, struct err *err);

#endif
