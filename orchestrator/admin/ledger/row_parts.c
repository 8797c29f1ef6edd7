/* row_parts: describes details, verifies the approvers' notes, and parses the chain in a stored KeyInput. */
#include "orchestrator/admin/ledger/row_parts.h"
#include "common/base/cleanup.h"
#include "common/documents/document.h"
#include "orchestrator/admin/base/alloc.h"
#include <inttypes.h>
#include <string.h>

static void describe_field(const char *label, struct bytes text, struct buf *out)
{
    if (text.len > 0)
        buf_str(out, label);
    buf_printable(out, text);
}

void row_parts_describe_caller(const struct msg_entry_details *d, struct buf *out)
{
    describe_field("; subject ", d->subject, out);
    describe_field("; from ", d->address, out);
    for (size_t i = 0; i < d->evidence.count; i++)
        describe_field("; ", d->evidence.at[i].text, out);
}

void row_parts_describe_version(struct bytes holders, const struct msg_entry_details *d, struct buf *out)
{
    buf_printable(out, holders);
    buf_printf(out, ": version %" PRIu64, d->version);
    describe_field(" of ", d->name, out);
    describe_field("; workload ", d->device, out);
    row_parts_describe_caller(d, out);
}

bool row_parts_has_version(struct bytes action)
{
    return bytes_is(action, "put") || bytes_is(action, "reseal") || bytes_is(action, "renew");
}

struct row_answer row_parts_answer(const struct msg_entry *entry, struct bytes notes, size_t index)
{
    struct row_answer answer = {.scope = SCOPE_UNKNOWN};
    struct approval a;
    if (notes.len == 0 || approval_proves(notes, entry, index, &a, &(struct err){0}) != 0)
        return answer;

    unicode_line_text text;
    answer.scope = a.kind == APPROVAL_STANDING ? SCOPE_STANDING : SCOPE_REQUEST;
    answer.is_refusal = a.kind == APPROVAL_NO;
    answer.signed_ms = a.issued_ms;
    approval_short_id(&a, answer.id);
    WORDS_COPY(answer.policy, a.policy);
    WORDS_COPY(answer.reason, unicode_line_decode(a.reason, text));
    WORDS_COPY(answer.comment, unicode_line_decode(a.comment, text));
    return answer;
}

const char *row_parts_reason(const struct msg_request_ending *ending, unicode_line_text storage)
{
    approval_string reason;
    unicode_line_text text;
    WORDS_COPY_BYTES(reason, ending->reason);
    words_copy_bytes(storage, sizeof(text), bytes_str(unicode_line_decode(reason, text)));
    return storage;
}

int row_parts_input(struct bytes record, struct arena *memory, struct chain_input *ret, struct err *err)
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

struct bytes row_parts_input_bytes(const struct chain_input *input)
{
    if (input->use == KEY_USE_NONE)
        return BYTES_NONE;
    return input->use == KEY_USE_SIGN ? BYTES(input->digest, input->digest_len) : BYTES_OF(input->point);
}
