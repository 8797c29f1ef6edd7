/* approval_fuzz: parses any signed text and any note as an approval. An accepted one must have only one encoding. */
#include "common/documents/approval.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct ed25519_key *key;
    uint8_t public[ED25519_PUBLIC_LEN];
    struct approval a;
    struct buf note, again;
    if (key == NULL && (secret_setup(NULL) != 0 || ed25519_key_new(&key, NULL) != 0))
        abort();
    ed25519_key_public(key, public);
    if (approval_open(BYTES(data, size), public, &a, NULL) == 0)
        abort();
    buf_init(&note, (size_t)2 * APPROVAL_MAX);
    buf_init(&again, APPROVAL_MAX);
    if (note_sign(BYTES(data, size), "alice", key, &note, NULL) == 0 &&
        approval_open(buf_view(&note), public, &a, NULL) == 0) {
        approval_text(&a, &again);
        if (!bytes_equal(buf_view(&again), BYTES(data, size)) || !approvals_text_ok(bytes_str(a.reason)) ||
            !approvals_text_ok(bytes_str(a.comment)) || a.expires_ms <= a.issued_ms)
            abort();
    }
    buf_done(&note);
    buf_done(&again);
    return 0;
}
