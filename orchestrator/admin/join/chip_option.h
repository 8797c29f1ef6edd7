/* chip_option: reads `--chip`, which names the CPU or virtual machine of a device. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_CHIP_OPTION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_CHIP_OPTION_H

#include "common/evidence/device.h"
#include "orchestrator/cli/command.h"

#define CHIP_OPTION_ROW(type, member)                                                                                  \
    OPTION_TEXT(type, member, "chip", "CHIP",                                                                          \
                "The CPU or VM that the workload's evidence must come from. Give its id in hex, or a directory that "  \
                "`enfilade device evidence` wrote on that machine.")

/* Sets the device's chip, unless `given` is NULL. The evidence does not have to verify, because only the nodes may
 * have the vendor's collateral. Errors: ERR_USAGE and those of evidence_file_open. */
MUST_CHECK int chip_option_read(const char *given, struct device *to, struct err *err);

#endif
