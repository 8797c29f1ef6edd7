/* chip: reads the id by which evidence identifies its CPU or virtual machine, which the inventory calls `chip`. */
#ifndef ENFILADE_EVIDENCE_CHIP_H
#define ENFILADE_EVIDENCE_CHIP_H

#include "common/evidence/device.h"
#include "common/evidence/format.h"

/* Sets the device's chip to the first id in the claims. Returns false if they contain none. */
bool chip_take(const struct evidence_format *f, const struct claims *c, struct device *to);
/* Returns whether one of the ids in the claims is the device's chip. */
bool chip_is_named(const struct evidence_format *f, const struct claims *c, const struct device *d);
/* Returns whether any format has ids of this length. An inventory of release 0.2 may have any value. */
bool chip_is_possible(size_t len);
/* For formats whose id is a string: writes its SHA-256 as the claim `machine_id`. */
void chip_describe_text(struct verification *q, struct bytes text);

#endif
