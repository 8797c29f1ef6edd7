/* chip_option: `--chip`, which names the processor or virtual machine of a device. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_CHIP_OPTION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_CHIP_OPTION_H

#include "common/evidence/device.h"

#define CHIP_OPTION_HELP                                                                                               \
    "  --chip CHIP        the processor or VM that the device's evidence must come from: a "                           \
    "folder\n"                                                                                                         \
    "                     that `enfilade device evidence` wrote there, or the id in hex\n"

/* Sets the device's chip; NULL leaves it. The evidence need not verify: its vendor's collateral may
 * be at the nodes only. ERR_USAGE, evidence_file_open's errors. */
MUST_CHECK int chip_option_read(const char *given, struct device *to, struct err *err);

#endif
