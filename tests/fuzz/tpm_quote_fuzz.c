/* tpm_quote: can a node's request hurt tokend's check of the quote, or make a recorded quote pass for another walk? */
#include "common/base/cleanup.h"
#include "node/tokend/tpm_quote.h"
#include "tests/lib/quoted_request.h"
#include <assert.h>

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct buf file;
static struct tpm_list list;
static struct quoted_request genuine;

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc, (void)argv;
    buf_init(&file, TPM_LIST_FILE_MAX);
    quoted_list_write(&file);
    quoted_request_init(&genuine, (struct quoted_how){0});
    return tpm_list_parse(buf_view(&file), &list);
}

static bool is_of_the_quoted_walk(const struct msg_token_release *m)
{
    const struct msg_token_release *g = &genuine.message.token_release;
    return bytes_equal(m->session_key, g->session_key) && bytes_equal(m->chain, g->chain) && m->stage == g->stage &&
           m->slot == g->slot;
}

/* The input is a TokenRelease. The seeds have quotes for one walk, and the fuzzer cannot sign another. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    CLEANUP_POINTER(message_free) struct message *request = NULL;
    if (message_unpack(MESSAGE_TOKEN_RELEASE, BYTES(data, size), &request, NULL) != 0)
        return 0;

    const struct msg_token_release *m = &request->token_release;
    if (tpm_quote_check(&list, m, &quoted_self, &(struct bytes){0}, &(struct err){0}) == 0 &&
        !bytes_is(m->policy_name, "unchecked"))
        assert(bytes_is(m->policy_name, "checked") && is_of_the_quoted_walk(m));
    return 0;
}
