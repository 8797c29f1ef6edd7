/* owner_filter: decides whether a log entry is about a secret that a given key holds. */
#ifndef ENFILADE_NODE_OPERATOR_OWNER_FILTER_H
#define ENFILADE_NODE_OPERATOR_OWNER_FILTER_H

#include "common/documents/types.h"
#include "node/ledger/names.h"

struct owner_filter {
    struct document *root;
    uint8_t owner[ED25519_PUBLIC_LEN]; /* or a holder */
    /* Optional. A grant in an old log may have no details, and is then admitted only if it commits to this secret. */
    uint8_t id[ENVELOPE_ID_LEN];
    bool has_id;
};

/* These return false if the entry's salt was erased, and after any error. */
bool owner_filter_admits_entry(const struct owner_filter *f, const struct held_log *log, uint64_t index);
bool owner_filter_admits_denial(const struct owner_filter *f, struct store_txn *t, struct bytes explain);

#endif
