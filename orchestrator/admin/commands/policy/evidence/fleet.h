/* fleet: derives the reference values that hold for all machines with the same image, from samples of some of them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_FLEET_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_FLEET_H

#include "orchestrator/admin/commands/policy/evidence/sample.h"

#define FLEET_MAX 16 /* samples; a policy lists at most as many values for one register */

/* Returns the values, as suggest.h defines them, for piece number `piece` of the samples, which must have the same
 * format and platform. Appends YAML comments to `notes` that say what was left out and what differs. `needed_in` has
 * the phases for PCR 11, or is 0 for the initramfs and each sample's own phase. Errors: ERR_USAGE if a sample lacks a
 * value that another has, or the event log that the phases need. */
MUST_CHECK int fleet_values(const struct sample *samples, size_t count, size_t piece, unsigned needed_in,
                            struct buf *notes, struct json_t **ret, struct err *err);
/* Merges the values of several images, each as suggest_of_text returned them, into lists that cover all images. Errors:
 * ERR_USAGE if an image lacks a value that another has, or if a register gets too many. */
MUST_CHECK int fleet_of_images(struct json_t *const *images, size_t count, struct json_t **ret, struct err *err);

#endif
