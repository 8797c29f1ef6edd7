/* receipt_fuzz: receipts, checkpoints, submissions and entries from strangers. */
#include "common/ledger/entry.h"
#include "common/ledger/receipt.h"
#include "common/ledger/submission.h"
#include "common/ledger/subtrees.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* What parses writes the same bytes again. */
static void entry(struct bytes input)
{
    struct message *m = NULL;
    struct err err;
    struct buf again;
    if (entry_parse(input, &m, &err) != 0)
        return;
    buf_init(&again, ENTRY_MAX);
    if (entry_make(&m->entry, &again, &err) != 0 || !bytes_equal(buf_view(&again), input))
        abort();
    buf_done(&again);
    message_free(m);
}

static void checkpoint(struct bytes input)
{
    struct checkpoint c;
    struct err err;
    struct buf again;
    if (checkpoint_parse(input, &c, &err) != 0)
        return;
    buf_init(&again, CHECKPOINT_MAX);
    checkpoint_text(&c, &again);
    if (!bytes_equal(buf_view(&again), input))
        abort();
    buf_done(&again);
}

static void submission(struct bytes input)
{
    struct submission s;
    struct checkpoint c;
    struct buf again;
    uint64_t size = 0;
    (void)!submission_size(input, &size);
    if (submission_parse(input, &s, NULL) != 0)
        return;
    (void)!checkpoint_peek(s.note, &c, NULL);
    buf_init(&again, input.len);
    submission_text(&s, &again);
    if (!bytes_equal(buf_view(&again), input))
        abort();
    buf_done(&again);
}

static void subtrees(struct bytes input)
{
    struct cursor in = {input};
    struct merkle_range range = {.size = 0};
    uint64_t to = 0;
    if (cursor_u64be(&in, &range.size) != 0 || cursor_u64be(&in, &to) != 0)
        return;

    range.count = (unsigned)__builtin_popcountll(range.size);
    if (subtrees_append(&range, to, in.left) && range.count != (unsigned)__builtin_popcountll(to))
        abort();
}

static void any_receipt(struct bytes input)
{
    struct receipt r;
    struct checkpoint c;
    if (receipt_parse(input, &r, NULL) == 0 && checkpoint_peek(r.checkpoint, &c, NULL) == 0)
        (void)!receipt_includes(&r, r.extra, &c, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct note_key key;
    static const uint8_t public[ED25519_PUBLIC_LEN] = {1};
    struct checkpoint c;
    struct err err;
    uint64_t index = 0;
    if (key.name[0] == '\0' && note_key_make("example.test/n1/log", public, &key) != 0)
        abort();
    struct bytes input = BYTES(data, size);
    (void)!receipt_verify(input, bytes_str("entry"), &key, &index, &c, &err);
    checkpoint(input);
    entry(input);
    submission(input);
    any_receipt(input);
    subtrees(input);
    return 0;
}
