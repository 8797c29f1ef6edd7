/* entry_row: verifies what a node stores beside a log entry, its *row*, against that entry.
 *
 *   details     entry.secret and entry.subject commit to a grant's secret and workload, and the secret's id to its name
 *   approvals   the entry has the hash and the signature of each approver's note
 *   ending      each of its approvals is signed for the entry's walk, and not after the entry's time
 *   input       entry.link_hash = SHA-256(link body), and link body.chain_hash = SHA-256(chain), which has the input
 *               entry.walk_id = TH("walk", sid), and sid = TH("sid", network, eid, device key, client nonce, chain
 * hash)
 *
 * Nothing commits to the other fields of the details and the ending, so they are the statement of the nodes that have
 * held the row. */
#ifndef ENFILADE_DOCUMENTS_ENTRY_ROW_H
#define ENFILADE_DOCUMENTS_ENTRY_ROW_H

#include "common/documents/types.h"
#include "proto/message.h"
#include "proto/salts_get.h"

enum row_part { ROW_SALT = 1, ROW_DETAILS = 2, ROW_NAME = 4, ROW_APPROVALS = 8, ROW_INPUT = 16, ROW_ENDING = 32 };

struct entry_row {
    struct msg_salt views; /* only the parts that are not false */
    unsigned parts;        /* a salt without details cannot be verified, and counts all the same */
    unsigned false_parts;
};

static inline bool entry_is_grant(const struct msg_entry *e)
{
    return e->type == ENTRY_GRANT || e->type == ENTRY_REISSUE;
}

static inline size_t entry_row_len(const struct msg_salt *row) /* without its holders */
{
    return row->salt.len + row->approvals.len + row->input.len + row->details.len + row->ending.len;
}

/* Returns the approvals beside a denial as an entry without a type, which is the form that approval_proves checks. */
static inline struct msg_entry entry_row_approvals_of(const struct msg_entry *denial,
                                                      const struct msg_request_ending *ending)
{
    return (struct msg_entry){.time_ms = denial->time_ms,
                              .walk_id = denial->walk_id,
                              .approvers = {ending->approvers.at, ending->approvers.count}};
}

/* Returns the parts that a complete row of this entry has, or 0 if such an entry has no row. It never includes
 * ROW_INPUT or ROW_ENDING, because an entry does not show whether it has those. */
unsigned entry_row_expected(const struct msg_entry *e);
struct entry_row entry_row_verify(const char *network, const struct msg_entry *e, const struct msg_salt *row);
/* Adds the parts of `from` that `to` lacks. The holders are those of the details. Returns whether there were any. */
bool entry_row_merge(struct entry_row *to, const struct entry_row *from);
/* Appends a node to a row's holders, which are separated by commas. If they are too long, the earliest ones are
 * replaced by HOLDERS_OMITTED. Returns a view of `storage`. */
#define HOLDERS_OMITTED "..."
struct bytes entry_row_add_holder(struct bytes holders, const char *node, char storage[HOLDERS_MAX_LEN + 1]);

/* Returns whether this is the commitment TH(label, salt, a, b). */
bool entry_row_commits_to(struct bytes commitment, const char *label, struct bytes salt, struct bytes a,
                          struct bytes b);
bool entry_row_details_fit(const char *network, const struct msg_entry *e, struct bytes salt,
                           const struct msg_entry_details *d);

#endif
