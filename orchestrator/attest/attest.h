/* attest: the workload's side of evidence: one file per kind of attester behind one table. */
#ifndef ENFILADE_ORCHESTRATOR_ATTEST_H
#define ENFILADE_ORCHESTRATOR_ATTEST_H

#include "common/base/secret.h"
#include "common/evidence/evidence.h"
#include "common/evidence/piece.h"
#include "orchestrator/attest/settings.h"
#include <stdatomic.h>

#define ATTEST_BIND_LEN 64
#define ATTEST_PIECES_MAX 24            /* of one visit */
#define ATTEST_BYTES_MAX (255u * 1024u) /* total size of the evidence; the message is limited to 256 KiB */

struct attest_job {
    const char *format;
    const uint8_t *bind; /* [ATTEST_BIND_LEN] */
    struct registers registers;
    bool as_pieces;          /* never a format's older encoding */
    const atomic_bool *stop; /* NULL, or: set when nobody waits for the result any more */
};

/* Calls block, so a walk makes them off its loop. */
struct attester_kind { /* <name>_attester */
    const char *name;
    const char *source;  /* for people: "the TPM" */
    const char *keys;    /* of its settings, beside kind and formats: "device, key" */
    const char *formats; /* that it may make, spelled alike; NULL: any, and `auto` leaves it out */
    bool is_named_only;  /* `auto` leaves it out */
    /* The settings outlive *ret. ERR_UNAVAILABLE: its device is not there, but may come;
     * ERR_NOT_FOUND: this is another sort of machine; ERR_CONFIG. */
    MUST_CHECK int (*open)(const char *const *settings, void **ret, struct err *err);
    /* Appends the data of one Evidence, or Pieces for several; nothing when it cannot make that format. */
    MUST_CHECK int (*make)(void *attester, const struct attest_job *job, struct buf *out, struct err *err);
    void (*close)(void *attester);
};
extern const struct attester_kind *const attester_kinds[]; /* ends with NULL */
const struct attester_kind *attester_find(const char *name);

#endif
