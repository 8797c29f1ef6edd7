/* collateral: declares how verifiers find the certificates, CRLs and TCB info that a vendor signs.
 *
 * A collateral item is a piece that includes its own chain to the vendor's root, so it needs no signature from the
 * network. Its name is derived from its content, and verifiers look it up by that name. */
#ifndef ENFILADE_EVIDENCE_COLLATERAL_H
#define ENFILADE_EVIDENCE_COLLATERAL_H

#include "common/evidence/piece.h"
#include "common/reader/reader.h"

struct collateral_label {
    name_text name;      /* "tdx-b0c06f000000-platform": begins with the format */
    uint64_t serial;     /* the vendor's evaluation number, or 0 */
    uint64_t issued_ms;  /* of two items with one name, the greater (serial, issued_ms) is newer */
    uint64_t expires_ms; /* the earliest expiry of its parts */
};

struct collateral { /* a source of items; a zeroed struct has none */
    /* Also finds expired items. *ret stays valid until the verification ends. */
    bool (*find)(const void *arg, const char *name, struct piece *ret);
    const void *arg;
    /* NULL, or evidence_verify calls it if the item `name` was missing or stale for this evidence. */
    void (*note_missing)(void *notes, const char *name, const struct piece *evidence);
    void *notes;
};

#endif
