/* build_values: collects the measurements of a new statement. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_BUILDS_BUILD_VALUES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_BUILDS_BUILD_VALUES_H

#include "common/base/options.h"
#include "common/evidence/build_statement.h"
#include "orchestrator/admin/commands/policy/evidence/boot_image.h"

/* `values` are the arguments of --value, and `files` those of --from. *format is NULL, or the format that --format
 * names; it is set from the files. Appends the statement's lines to `out`. Errors: ERR_USAGE, and those of
 * file_read and expectation_parse. */
MUST_CHECK int build_values_collect(const struct cli_list *values, const struct cli_list *files,
                                    const struct boot_image_options *boot, const struct evidence_format **format,
                                    struct buf *out, struct err *err);

#endif
