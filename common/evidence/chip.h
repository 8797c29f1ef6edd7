/* chip: the id by which evidence names its processor or virtual machine; the inventory's `chip`. */
#ifndef ENFILADE_EVIDENCE_CHIP_H
#define ENFILADE_EVIDENCE_CHIP_H

#include "common/evidence/device.h"
#include "common/evidence/format.h"

/* Sets the device's chip to the first id in these claims. False: they name none. */
bool chip_take(const struct evidence_format *f, const struct claims *c, struct device *to);
/* One of the ids in these claims is the device's chip. */
bool chip_is_named(const struct evidence_format *f, const struct claims *c, const struct device *d);
/* False: no format has ids of this length. Release 0.2 stored any value and compared none. */
bool chip_is_possible(size_t len);
/* For a verifier whose id is a text: writes its SHA-256 as the claim `machine_id`. */
void chip_describe_text(struct verification *q, struct bytes text);

#endif
