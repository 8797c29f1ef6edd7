/* guest: what is open to a workload that nobody enrolled, whose certificate is self-signed. */
#ifndef ENFILADE_ADMISSION_GUEST_H
#define ENFILADE_ADMISSION_GUEST_H

#include "common/documents/shelf.h"

/* A policy admits guests when no stage names `device`, a guest can meet every stage, and the first
 * cannot be met without evidence. It is judged whole: links bind a key, not a certificate, so a
 * device could else drop its name between two stages. ERR_DEVICE; the text names the stage. */
MUST_CHECK int guest_check_policy(const struct document *policy, struct err *err);
/* Does any policy in force admit them? Never at level 1: an upgrade alone opens no network. */
bool guest_is_expected(const struct shelf *s);
/* Roots, roster, status; policies that admit guests, with their envelopes and chains. */
bool guest_may_read(const struct shelf *s, const struct document *d);

#endif
