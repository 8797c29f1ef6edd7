/* submission: C2SP tlog-witness: what a log sends to a witness's add-checkpoint. Pure.
 *
 *   old N\n  one base64 hash of the consistency proof per line\n  \n  checkpoint note */
#ifndef ENFILADE_LEDGER_SUBMISSION_H
#define ENFILADE_LEDGER_SUBMISSION_H

#include "common/ledger/checkpoint.h"

#define SUBMISSION_PATH "/add-checkpoint"
#define SUBMISSION_SIZE_TYPE "text/x.tlog.size" /* of the answer 409 */

struct submission {
    uint64_t old_size; /* that the witness is thought to have */
    unsigned count;
    uint8_t proof[MERKLE_PROOF_MAX][HASH_LEN];
    struct bytes note; /* borrowed */
};

void submission_text(const struct submission *s, struct buf *out);
MUST_CHECK int submission_parse(struct bytes text, struct submission *ret, struct err *err); /* ERR_FORMAT */
/* The body of the answer 409: the size that the witness has. ERR_FORMAT. */
MUST_CHECK int submission_size(struct bytes body, uint64_t *ret);

#endif
