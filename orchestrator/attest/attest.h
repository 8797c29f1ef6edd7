/* attest: declares the interface of an attester, which produces evidence on a workload.
 *
 * Each kind of attester has its own file, and attester_kinds lists them all. */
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
    bool as_pieces;          /* always write Pieces, never a format's older encoding */
    const atomic_bool *stop; /* NULL, or a flag that is set when the result is no longer wanted */
};

/* Each kind defines <name>_attester. Its functions block, so a walk calls them on another thread (quoter.h). */
struct attester_kind {
    const char *name;
    const char *source;  /* for messages, such as "the TPM" */
    const char *keys;    /* its settings other than `kind` and `formats`, such as "device, key" */
    const char *formats; /* those that it can produce, in the same form; NULL: any, and `auto` skips the kind */
    bool is_named_only;  /* `auto` skips the kind */

    /* The settings stay valid as long as *ret. Errors: ERR_UNAVAILABLE if the device is missing but may still appear,
     * ERR_NOT_FOUND if this type of machine has no such device, ERR_CONFIG. */
    MUST_CHECK int (*open)(const char *const *settings, void **ret, struct err *err);
    /* Appends the data of one Evidence message, or a Pieces message if there are several pieces. It appends nothing if
     * it cannot produce the job's format. */
    MUST_CHECK int (*make)(void *attester, const struct attest_job *job, struct buf *out, struct err *err);
    void (*close)(void *attester);
};

extern const struct attester_kind *const attester_kinds[]; /* ends with NULL */
const struct attester_kind *attester_find(const char *name);

#endif
