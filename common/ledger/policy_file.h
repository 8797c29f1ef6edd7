/* policy_file: reads C2SP tlog-policy files, which list trusted logs and the cosignatures that they need.
 *
 *   log VKEY [URL]     witness NAME VKEY [URL]     group NAME k|any|all NAME…     quorum NAME|none
 *
 * Keys are Ed25519. A witness with an ML-DSA-44 key may be listed, but it never counts. */
#ifndef ENFILADE_LEDGER_POLICY_FILE_H
#define ENFILADE_LEDGER_POLICY_FILE_H

#include "common/ledger/quorum.h"

#define POLICY_FILE_MAX ((size_t)64 * 1024)
#define POLICY_FILE_LOGS_MAX 32

struct policy_file {
    struct note_key log[POLICY_FILE_LOGS_MAX]; /* at least one */
    size_t log_count;
    struct quorum quorum;
};

/* Returns ERR_FORMAT with the line number in the message. */
MUST_CHECK int policy_file_parse(struct bytes text, struct policy_file *ret, struct err *err);
/* Appends the line "witness NAME VKEY", with the key's name as NAME. */
void policy_file_witness(const struct note_key *key, struct buf *out);

#endif
