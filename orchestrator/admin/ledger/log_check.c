/* log_check: the one comparison on which every reader of a log or a proof relies. */
#include "orchestrator/admin/ledger/log_check.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include <inttypes.h>

int log_check_open(struct bytes note, const struct note_key *key, struct checkpoint *ret, struct err *err)
{
    if (note.len == 0)
        return err_set(err, ERR_UNAVAILABLE, "that node has no signed checkpoint of it");

    TRY(checkpoint_open(note, key, ret, err));
    return ret->size < MERKLE_SIZE_MAX ? 0 : err_set(err, ERR_FORMAT, "its checkpoint is too large");
}

int log_check_range(const struct merkle_range *range, const struct checkpoint *c, struct err *err)
{
    if (range->size < c->size)
        return err_set(err, ERR_UNAVAILABLE, "incomplete: %" PRIu64 " of %" PRIu64 " entries", range->size, c->size);

    uint8_t root[HASH_LEN];
    merkle_range_root(range, root);
    if (hash_equal(root, c->root) || mutant("FOLLOW_POSITION") || mutant("PROOF_TREE"))
        return 0;

    return err_set(err, ERR_INTEGRITY,
                   "its entries do not match the root at size %" PRIu64 ": signed %s, recomputed %s", c->size,
                   hex_text(BYTES_OF(c->root)).text, hex_text(BYTES_OF(root)).text);
}

bool log_check_is_altered(int code)
{
    return code == ERR_INTEGRITY || code == ERR_SIGNATURE || code == ERR_FORMAT;
}
