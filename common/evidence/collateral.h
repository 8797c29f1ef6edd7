/* collateral: what a vendor signs about its hardware: certificates, CRLs, TCB info.
 *
 * An item is a piece that carries its own chain to the vendor's root, so it needs no signature of
 * ours. Its content gives it its name, by which verifiers look for it. */
#ifndef ENFILADE_EVIDENCE_COLLATERAL_H
#define ENFILADE_EVIDENCE_COLLATERAL_H

#include "common/evidence/piece.h"
#include "common/reader/reader.h"

struct collateral_label {
    name_text name;      /* "tdx-b0c06f000000-platform": begins with the format */
    uint64_t serial;     /* the vendor's count of re-evaluations, or 0 */
    uint64_t issued_ms;  /* of two items of one name the greater (serial, issued_ms) is the newer */
    uint64_t expires_ms; /* of the part that ends first */
};

struct collateral { /* where a verifier looks; zeroed: there is none */
    /* Also an expired item is found. *ret stays valid until the verification is over. */
    bool (*find)(const void *arg, const char *name, struct piece *ret);
    const void *arg;
};

#endif
