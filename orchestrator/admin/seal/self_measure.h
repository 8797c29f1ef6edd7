/* self_measure: this workload's own measurement, as pins for the stages of an envelope. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_SEAL_SELF_MEASURE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_SEAL_SELF_MEASURE_H

#include "orchestrator/cli/cli.h"
#include "orchestrator/seal/seal.h"

struct self_pins {
    struct pin pins[STAGES_ALL_MAX];
    struct pin_value values[STAGES_ALL_MAX][PIN_VALUES_MAX];
};

/* Pins every stage of the order that cannot be passed without a measurement, by the attesters of c. Of a TPM it takes
 * the PCRs that the stage reads, and those of the SHA-256 bank in `pcrs`. *ret is zeroed. ERR_POLICY: a template has no
 * such stage; ERR_USAGE, ERR_CONFIG, ERR_EVIDENCE, the attesters'. */
MUST_CHECK int self_measure(const struct client_config *c, const struct seal_order *o, const struct cli_list *pcrs,
                            struct self_pins *ret, struct err *err);

#endif
