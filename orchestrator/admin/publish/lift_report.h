/* lift_report: tells the signers of a status what it lifts, which they cannot see in its text. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_LIFT_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_LIFT_REPORT_H

#include "common/documents/shelf.h"

/* Prints a line on stderr for each revocation, halt and withdrawal that `last` has and `next` lacks. The shelf gives
 * the names of keys. It and `last` may be NULL. */
void lift_report_print(const struct shelf *s, const struct document *last, const struct document *next);

#endif
