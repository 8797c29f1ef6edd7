/* row_parts: turns the parts of a verified row (common/documents/entry_row.h) into what commands print. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_ROW_PARTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_ROW_PARTS_H

#include "common/base/unicode_line.h"
#include "common/documents/approval_check.h"
#include "common/documents/entry_row.h"

#define ROW_VERSIONS_MAX 20u       /* more than the nodes that keep a row */
#define ROW_DESCRIPTION_MAX 65536u /* more than the longest details with every byte escaped */

/* Appends the fields of a walk's details that no entry proves, as printable ASCII. */
void row_parts_describe_caller(const struct msg_entry_details *d, struct buf *out);
/* The same with the secret and the workload, after the nodes that say so. */
void row_parts_describe_version(struct bytes holders, const struct msg_entry_details *d, struct buf *out);
/* Returns true for the action of an envelope, and false for that of a record. */
bool row_parts_has_version(struct bytes action);

enum approval_scope { SCOPE_UNKNOWN /* the signed text is gone or false */, SCOPE_REQUEST, SCOPE_STANDING };

struct row_answer { /* of one approver; all is zero with SCOPE_UNKNOWN */
    enum approval_scope scope;
    bool is_refusal;
    uint64_t signed_ms;                 /* by the approver's clock */
    char id[APPROVAL_SHORT_ID_LEN + 1]; /* of the request or the standing approval, as `approve` shows it */
    name_text policy;
    unicode_line_text reason, comment;
};

/* Verifies the note of the entry's approver with this index, and returns what it says. `notes` may be empty. */
struct row_answer row_parts_answer(const struct msg_entry *entry, struct bytes notes, size_t index);
const char *row_parts_reason(const struct msg_request_ending *ending, unicode_line_text storage);

/* `record` is a packed KeyInput. The message for an Ed25519 key is copied to `memory`, or left out if that is NULL.
 * ERR_FORMAT, ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int row_parts_input(struct bytes record, struct arena *memory, struct chain_input *ret, struct err *err);
/* Returns the digest or the point, or nothing if the key was not used. */
struct bytes row_parts_input_bytes(const struct chain_input *input);

#endif
