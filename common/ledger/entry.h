/* entry: one line of a node's book, as canonical protobuf bytes, hashed as written.
 *
 * Which fields a type must and must not have is one table in entry.c. Never shares, secret keys, addresses or
 * the names of devices; approvers are named, as their policy names them. */
#ifndef ENFILADE_LEDGER_ENTRY_H
#define ENFILADE_LEDGER_ENTRY_H

#include "common/crypto/hash.h"
#include "proto/message.h"

#define ENTRY_MAX 8192

/* Numbers are at most INT64_MAX, so that all of them can be said in JSON. ERR_FORMAT, ERR_NOMEM. */
MUST_CHECK int entry_make(const struct msg_entry *e, struct buf *ret_bytes, struct err *err);
/* *ret owns the views of ret->entry; message_free. ERR_FORMAT. */
MUST_CHECK int entry_parse(struct bytes bytes, struct message **ret, struct err *err);
const char *entry_type_name(uint64_t type);

/* What the entries of a log have established so far. It is zero before the first one. */
struct entry_order {
    uint64_t last_ms;
    uint64_t resets;      /* the number of the last reset of the clock */
    uint64_t reset_index; /* of that CLOCK entry; 0 if there is none, or it was pruned before this copy began */
};
/* Advances the order by the next entry. ERR_INTEGRITY, and nothing changes: its time falls although it is not a CLOCK
 * entry, or it is one that repeats a number. */
MUST_CHECK int entry_order_add(struct entry_order *order, const struct msg_entry *e);

#endif
