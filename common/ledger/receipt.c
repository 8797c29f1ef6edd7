/* receipt: writes and checks C2SP tlog-proofs. */
#include "common/ledger/receipt.h"
#include "common/base/decimal.h"
#include "common/base/prefix.h"
#include "common/ledger/lines.h"
#include <inttypes.h>
#include <string.h>

#define HEADER "c2sp.org/tlog-proof@v1"
#define INDEX "index "
#define EXTRA "extra "

void receipt_make(uint64_t index, const uint8_t (*proof)[HASH_LEN], unsigned count, struct bytes checkpoint,
                  struct buf *ret)
{
    buf_printf(ret, HEADER "\n" INDEX "%" PRIu64 "\n", index);
    line_put_proof(proof, count, ret);
    buf_put(ret, checkpoint);
}

static bool is_base64(struct bytes text)
{
    uint8_t three[3];
    size_t len = sizeof(three);
    for (size_t at = 0; at < text.len; at += 4)
        if (len < sizeof(three) || text.len - at < 4 ||
            base64_decode(BYTES(text.p + at, 4), three, sizeof(three), &len) != 0)
            return false;
    return true;
}

static int parse(struct bytes receipt, bool is_ours, struct receipt *ret, struct err *err)
{
    struct cursor c = {receipt};
    struct bytes line;
    size_t most = is_ours ? RECEIPT_MAX : RECEIPT_ANY_MAX;
    ret->extra = BYTES_NONE;
    if (receipt.len > most)
        return err_set(err, ERR_FORMAT, "receipt: %zu bytes, more than %zu", receipt.len, most);
    if (cursor_line(&c, &line) != 0 || !bytes_is(line, HEADER))
        return err_set(err, ERR_FORMAT, "receipt: the first line is not " HEADER);
    int rc = cursor_line(&c, &line);
    if (rc == 0 && !is_ours && bytes_take_prefix(&line, EXTRA)) {
        if (!is_base64(line))
            return err_set(err, ERR_FORMAT, "receipt: the line `extra` is not base64");
        ret->extra = line;
        rc = cursor_line(&c, &line);
    }
    if (rc != 0 || !bytes_take_prefix(&line, INDEX) || decimal_parse(line, &ret->index) != 0)
        return err_set(err, ERR_FORMAT, "receipt: the %s line is not an index",
                       ret->extra.p != NULL ? "third" : "second");
    if (line_proof(&c, ret->proof, &ret->count, err) != 0)
        return err_wrap(err, ERR_FORMAT, "receipt");
    ret->checkpoint = c.left;
    return 0;
}

int receipt_parse(struct bytes receipt, struct receipt *ret, struct err *err)
{
    return parse(receipt, false, ret, err);
}

int receipt_includes(const struct receipt *r, struct bytes entry, const struct checkpoint *c, struct err *err)
{
    uint8_t leaf[HASH_LEN];
    merkle_leaf(entry, leaf);
    if (merkle_verify_inclusion(leaf, r->index, c->size, r->proof, r->count, c->root) != 0)
        return err_set(err, ERR_PROOF, "receipt: the entry is not number %" PRIu64 " of %" PRIu64 " in %s", r->index,
                       c->size, c->origin);
    return 0;
}

int receipt_verify(struct bytes receipt, struct bytes entry, const struct note_key *log_key, uint64_t *ret_index,
                   struct checkpoint *ret_checkpoint, struct err *err)
{
    struct receipt r;
    struct checkpoint c;
    TRY(parse(receipt, true, &r, err));
    TRY(checkpoint_open(r.checkpoint, log_key, &c, err));
    TRY(receipt_includes(&r, entry, &c, err));
    *ret_index = r.index;
    *ret_checkpoint = c;
    return 0;
}

int receipt_note(struct bytes receipt, struct bytes *ret_note, struct err *err)
{
    struct receipt r;
    TRY(parse(receipt, true, &r, err));
    *ret_note = r.checkpoint;
    return 0;
}
