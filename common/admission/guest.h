/* guest: decides what is available to a guest, which is a workload with a self-signed certificate and no enrolled
 * device. */
#ifndef ENFILADE_ADMISSION_GUEST_H
#define ENFILADE_ADMISSION_GUEST_H

#include "common/documents/shelf.h"

/* A policy admits guests if no stage has a device factor, a guest can meet every stage, and the first stage cannot be
 * met without evidence. The policy is checked as a whole, because links bind a key and not a certificate. Otherwise a
 * device could drop its identity between two stages. Errors: ERR_DEVICE, with a message that names the stage. */
MUST_CHECK int guest_check_policy(const struct policy *p, struct err *err);

/* Returns whether any current policy admits guests. */
bool guest_is_expected(const struct shelf *s);

/* Guests may read the roots, the roster and the status, and the policies that admit guests with their envelopes and
 * chains. */
bool guest_may_read(const struct shelf *s, const struct document *d);

#endif
