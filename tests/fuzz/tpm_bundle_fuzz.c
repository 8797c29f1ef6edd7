/* tpm_bundle: can a node's documents hurt the list's program, or make it write a list that it cannot continue from? */
#include "common/documents/shelf_bundle.h"
#include "common/walk/tpm_list.h"
#include "node/tpm_list/list_state.h"
#include "node/tpm_list/list_write.h"
#include "tests/fuzz/tpm_bundle_input.h"
#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int __wrap_ed25519_verify(const uint8_t *public, struct bytes data, struct bytes sig);

/* The keys of a role can sign any text, so only a signature that begins with a zero byte is refused. */
int __wrap_ed25519_verify(const uint8_t *public, struct bytes data, struct bytes sig)
{
    (void)public, (void)data;
    return sig.len == ED25519_SIGNATURE_LEN && sig.p[0] != 0 ? 0 : ERR_SIGNATURE;
}

static void split(struct bytes input, struct buf ret[GROUP_COUNT])
{
    for (size_t i = 0; i < GROUP_COUNT; i++)
        buf_init(&ret[i], SHELF_BUNDLE_MAX);

    for (size_t i = 0, begin = 0, group = 0; i < input.len && group < GROUP_COUNT; i++) {
        if (input.p[i] == END_OF_TEXT)
            shelf_bundle_add(BYTES(input.p + begin, i - begin), &ret[group]);
        if (input.p[i] == END_OF_TEXT || input.p[i] == END_OF_GROUP)
            begin = i + 1;
        group += input.p[i] == END_OF_GROUP;
    }
}

/* Returns whether it has replaced the file, which is empty if there is no list yet. */
static bool hand_over(struct bytes directory, struct bytes handed, struct buf *file)
{
    const struct list_inputs in = {NETWORK_NAME,  BUNDLE_NOW_MS,  handed,
                                   file->len > 0, buf_view(file), .documents = directory};
    struct shelf *made = NULL;
    if (list_state_build(&in, &made, &(struct err){0}) != 0)
        return false;

    buf_done(file);
    buf_init(file, TPM_LIST_FILE_MAX);
    const int rc = list_write(made, "n1", BUNDLE_NOW_MS, file, &(struct err){0});
    shelf_free(made);

    struct tpm_list list;
    assert(rc == 0 && tpm_list_parse(buf_view(file), &list) == 0);
    for (size_t i = 1; i < list.key_count; i++)
        assert(bytes_compare(tpm_list_key_at(&list, i - 1), tpm_list_key_at(&list, i)) < 0);
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf groups[GROUP_COUNT], file = {0};
    split(BYTES(data, size), groups);

    const struct bytes directory = buf_view(&groups[0]);
    (void)hand_over(directory, BYTES(data, size), &file); /* for the lengths of a bundle */
    (void)hand_over(directory, buf_view(&groups[1]), &file);
    if (hand_over(directory, buf_view(&groups[2]), &file)) {
        const bool can_continue = hand_over(BYTES_NONE, BYTES_NONE, &file);
        assert(can_continue);
    }

    buf_done(&file);
    for (size_t i = 0; i < GROUP_COUNT; i++)
        buf_done(&groups[i]);
    return 0;
}
