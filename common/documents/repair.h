/* repair: decides which repair records of an envelope count, and computes the effective envelope.
 *
 * The effective envelope is the owner's envelope in which each slot shows its present holder. It has the owner's text
 * and hash. A shelf hands out only effective envelopes, and replaces them when records, the roster or the status
 * change. Call repair_apply for an envelope that did not come from a shelf, or to try another roster or status.
 *
 * A record is valid if the roster lists the log key of each of its proofs, for a present or a former node, and if it
 * has the proofs of its successor and of `need` holders of different slots of its stage. A node that already holds the
 * slot needs no proof but its own. Records only add holders, and these rules select among them:
 *
 *   - A holder that is in service keeps its slot unless it took part in its replacement.
 *   - If the successor is out of service, the last earlier holder that is in service has the slot again.
 *   - Of two conflicting records, the earlier one counts. No node counts for two slots of a template.
 *
 * Nothing here reads a clock or a file. */
#ifndef ENFILADE_DOCUMENTS_REPAIR_H
#define ENFILADE_DOCUMENTS_REPAIR_H

#include "common/documents/repair_record.h"

/* Returns a new reference to the effective envelope. `envelope` comes from document_open, or is effective itself.
 * Without a roster no record counts; the status may be NULL. ERR_NOMEM. */
MUST_CHECK int repair_apply(const struct document *envelope, const struct document *roster,
                            const struct document *status, struct document **ret);
/* Returns the envelope with the members that its owner chose. It is borrowed from the argument. */
const struct document *repair_original(const struct document *envelope);

/* Is the node an unrevoked HSM node of the roster that still has the member's seal key? */
bool repair_is_in_service(const struct envelope_member *m, const struct document *roster,
                          const struct document *status);

/* Visits every member that holds or once held a slot of this stage's template, until visit returns an error. Stages are
 * indexes in envelope.stages. Records that are not valid now count too. A node stores only valid ones, and their
 * successor still has the share if a later roster drops a log key. */
typedef int (*repair_holder_visit)(void *arg, size_t stage, const struct envelope_member *m);
MUST_CHECK int repair_each_holder(const struct document *envelope, size_t stage, repair_holder_visit visit, void *arg);

/* Adds the valid records of `offered`, which is the same envelope or a renewal of it, to those of `held`. With
 * `keeps_pending`, it also adds records that a newer roster may make valid, while there is room. Records that newer
 * ones have made unnecessary are dropped. *ret is a new envelope, not yet effective, or NULL if nothing changes.
 * Errors: ERR_PROOF (there are new records, and none of them is valid), ERR_FULL, ERR_NOMEM. */
MUST_CHECK int repair_merge(const struct document *held, const struct document *offered, const struct document *roster,
                            bool keeps_pending, struct document **ret, struct err *err);
/* Returns a new reference to the envelope without any records. ERR_NOMEM. */
MUST_CHECK int repair_strip(const struct document *envelope, struct document **ret, struct err *err);

#endif
