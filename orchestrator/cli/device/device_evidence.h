/* device_evidence: the steps of `enfilade device evidence` that `enfilade device check` takes too. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_DEVICE_DEVICE_EVIDENCE_H
#define ENFILADE_ORCHESTRATOR_CLI_DEVICE_DEVICE_EVIDENCE_H

#include "orchestrator/attest/attesters.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/client/path.h"

struct device_options { /* zeroed: `auto`, every format, the usual PCRs and random bytes to bind */
    const char *out, *config, *kind, *bind;
    struct cli_list set, formats, pcrs;
    bool json, boot_age;
};

extern const struct cli_keys device_evidence_setting_keys;
#define DEVICE_ATTESTER_ROWS                                                                                           \
    OPTION_TEXT(struct device_options, config, "config", "FILE", "Use the attesters that this file configures."),      \
        OPTION_TEXT(struct device_options, kind, "attester", "KIND",                                                   \
                    "Or use one of auto (the default), tsm, nitro, nitrotpm, gramine, azure, gcp, tpm2 and command."), \
        OPTION_LIST(struct device_options, set, "set", "KEY=VALUE",                                                    \
                    "A setting of that attester. Can be repeated, also once for each item of a list.",                 \
                    .keys = &device_evidence_setting_keys)

/* Errors of both: ERR_USAGE, ERR_CONFIG. Neither touches a device. */
MUST_CHECK int device_evidence_order(const struct device_options *g, struct attest_order *order, struct err *err);
MUST_CHECK int device_evidence_attesters(const struct device_options *g, struct attesters *all, struct err *err);
/* Finds where the kernel keeps the firmware's event log. Returns false if this format has none. */
bool device_evidence_log_path(const char *format, struct path *ret);

#endif
