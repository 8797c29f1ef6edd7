/* submission: defines the request that a log sends to a witness's add-checkpoint endpoint (C2SP tlog-witness).
 *
 *   old N\n  one base64 hash of the consistency proof per line\n  \n  checkpoint note */
#ifndef ENFILADE_LEDGER_SUBMISSION_H
#define ENFILADE_LEDGER_SUBMISSION_H

#include "common/ledger/checkpoint.h"

#define SUBMISSION_PATH "/add-checkpoint"
#define SUBMISSION_SIZE_TYPE "text/x.tlog.size" /* the content type of a 409 response */

struct submission {
    uint64_t old_size; /* the size that the log assumes the witness has */
    unsigned count;
    uint8_t proof[MERKLE_PROOF_MAX][HASH_LEN];
    struct bytes note; /* borrowed */
};

void submission_text(const struct submission *s, struct buf *out);
MUST_CHECK int submission_parse(struct bytes text, struct submission *ret, struct err *err); /* ERR_FORMAT */
/* Parses the body of a 409 response, which is the size that the witness has. Returns ERR_FORMAT. */
MUST_CHECK int submission_size(struct bytes body, uint64_t *ret);

#endif
