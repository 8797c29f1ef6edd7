/* key_input: parses the chain in a stored KeyInput. */
#include "orchestrator/admin/ledger/key_input.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/alloc.h"
#include "proto/message.h"
#include <string.h>

int key_input_open(struct bytes record, struct arena *memory, struct chain_input *ret, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(message_unpack(MESSAGE_KEY_INPUT, record, &m, err));

    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    TRY(document_parse(m->key_input.chain, "chain", &chain, err));
    if (chain->type != DOCUMENT_CHAIN)
        return err_set(err, ERR_FORMAT, "the stored input is not a chain");

    *ret = chain->chain.input;
    if (memory != NULL && ret->message.len > 0)
        ret->message.p = memcpy(alloc_in(memory, ret->message.len, 1), ret->message.p, ret->message.len);
    else
        ret->message = BYTES_NONE; /* it is freed with the chain */
    return 0;
}

struct bytes key_input_bytes(const struct chain_input *input)
{
    if (input->use == KEY_USE_NONE)
        return BYTES_NONE;
    return input->use == KEY_USE_SIGN ? BYTES(input->digest, input->digest_len) : BYTES_OF(input->point);
}
