/* store_rows: the ways to read and write a row that several tables share. Errors: ERR_STORAGE. */
#ifndef ENFILADE_NODE_STORE_STORE_ROWS_H
#define ENFILADE_NODE_STORE_STORE_ROWS_H

#include "common/crypto/hash.h"
#include "node/store/store.h"

#define STORE_KEY_PARTS 5u
#define STORE_JOINED_KEY_MAX 511u /* LMDB's own limit */
#define STORE_NUMBERS_MAX 4u

/* Returns a view into `memory`. It aborts if the parts do not fit, so none may have a length that a peer chooses. */
struct bytes store_join_key(const struct bytes parts[STORE_KEY_PARTS], uint8_t memory[STORE_JOINED_KEY_MAX]);
/* The same for up to five parts, with memory that lasts until the end of the enclosing block. */
#define STORE_KEY(...) store_join_key((struct bytes[STORE_KEY_PARTS]){__VA_ARGS__}, (uint8_t[STORE_JOINED_KEY_MAX]){0})
#define HASH_KEY(prefix, hash) STORE_KEY(bytes_str(prefix), BYTES(hash, HASH_LEN))

static inline struct bytes store_number(uint64_t number, uint8_t memory[8])
{
    u64be_put(number, memory);
    return BYTES(memory, 8);
}

/* A number as u64be, likewise until the end of the enclosing block. */
#define STORE_NUMBER(number) store_number(number, (uint8_t[8]){0})

/* Finds the first row at or after `from`. Both views are empty if there is none. */
MUST_CHECK int store_seek(struct store_txn *t, enum store_table table, struct bytes from, struct bytes *ret_key,
                          struct bytes *ret_value);
/* Like store_delete, but a missing row is no error. */
MUST_CHECK int store_drop(struct store_txn *t, enum store_table table, struct bytes key);

/* These rows begin with `count` numbers, each as u64be. Those of a missing row are 0, and a shorter row is an error. */
MUST_CHECK int store_get_numbers(struct store_txn *t, enum store_table table, struct bytes key, uint64_t *ret,
                                 size_t count);
MUST_CHECK int store_put_numbers(struct store_txn *t, enum store_table table, struct bytes key, const uint64_t *numbers,
                                 size_t count, struct err *err);
/* Adds `more` to a row of one number, and subtracts `less`. The result is never below 0. */
MUST_CHECK int store_change_number(struct store_txn *t, enum store_table table, struct bytes key, uint64_t more,
                                   uint64_t less, struct err *err);

#endif
