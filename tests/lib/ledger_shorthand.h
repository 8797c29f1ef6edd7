/* ledger_shorthand: short forms of the store and ledger calls that many tests make. */
#ifndef ENFILADE_TESTS_LEDGER_SHORTHAND_H
#define ENFILADE_TESTS_LEDGER_SHORTHAND_H

#include "node/ledger/mirror.h"
#include <string.h>

/* Calls mirror_store_all for a single segment. The results are set only on success. */
static inline int mirror_store(struct store *s, const struct mirror_segment *segment, const struct note_key *log_key,
                               const struct mirrors *mirrors, bool cosign, const struct tree_head *floor,
                               enum gossip_result *ret_result, struct mirror_state *ret_state, bool *ret_cosign,
                               struct err *err)
{
    struct mirror_storing o = {
        .segment = *segment, .log_key = log_key, .mirrors = mirrors, .cosign = cosign, .floor = floor};
    mirror_store_all(s, &o);
    if (o.err.code != 0)
        return err_set(err, o.err.code, "%s", o.err.text);
    *ret_result = o.result;
    *ret_state = o.state;
    *ret_cosign = o.recorded;
    return 0;
}

/* Reads a row from one of the tables that are keyed by an entry's index. */
static inline int row_of_entry(struct store_txn *t, enum store_table table, uint64_t index, struct bytes *ret_value)
{
    uint8_t key[8];
    u64be_put(index, key);
    return store_get(t, table, BYTES_OF(key), ret_value);
}

/* ERR_NOT_FOUND if the entry has no salt, ERR_INTEGRITY if the salt has the wrong length. */
static inline int salt_of_entry(struct store_txn *t, uint64_t index, uint8_t ret[SALT_LEN])
{
    struct bytes value;
    TRY(row_of_entry(t, STORE_SALTS, index, &value));
    if (value.len < SALT_LEN)
        return ERR_INTEGRITY;
    memcpy(ret, value.p, SALT_LEN);
    return 0;
}

#endif
