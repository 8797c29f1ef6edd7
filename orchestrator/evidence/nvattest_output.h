/* nvattest_output: reads the JSON that NVIDIA's `nvattest collect-evidence` prints. */
#ifndef ENFILADE_ORCHESTRATOR_EVIDENCE_NVATTEST_OUTPUT_H
#define ENFILADE_ORCHESTRATOR_EVIDENCE_NVATTEST_OUTPUT_H

#include "common/evidence/verification.h"

#define NVATTEST_OUTPUT_MAX ((size_t)1024 * 1024)
#define NVATTEST_DEVICES_MAX 24

struct nvattest_devices {
    struct piece at[NVATTEST_DEVICES_MAX];
    size_t count;
};

/* Appends one piece for each device. `text` is the command's object, or only its array of devices. q owns the data.
 * Errors: ERR_UNAVAILABLE if it reports a failure or no device, ERR_FORMAT, ERR_TOO_LONG. */
MUST_CHECK int nvattest_output_read(struct verification *q, struct bytes text, struct nvattest_devices *to);

#endif
