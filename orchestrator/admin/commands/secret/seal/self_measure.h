/* self_measure: measures this workload, to pin the stages of an envelope to it (`seal --self`). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SEAL_SELF_MEASURE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SEAL_SELF_MEASURE_H

#include "orchestrator/cli/cli.h"
#include "orchestrator/seal/seal.h"

struct self_pins {
    struct measurement_pin pins[STAGES_ALL_MAX];
    struct pin_value values[STAGES_ALL_MAX][PIN_VALUES_MAX];
};

/* Uses the attesters of c to pin every stage of `o` that requires a measurement. For a TPM it pins the PCRs that the
 * stage checks, and the SHA-256 PCRs in `pcrs`. *ret must be zeroed.
 *
 * ERR_POLICY: a template has no such stage. Also ERR_USAGE, ERR_CONFIG, ERR_EVIDENCE and the attesters' errors. */
MUST_CHECK int self_measure(const struct client_config *c, const struct seal_order *o, const struct cli_list *pcrs,
                            struct self_pins *ret, struct err *err);

#endif
