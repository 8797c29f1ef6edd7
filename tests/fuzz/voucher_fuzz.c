/* voucher_fuzz: no unsigned input counts as a voucher, and among signed texts only the device's own does. */
#include "common/documents/voucher.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* How many signers count once the data is signed? */
static size_t count_signed(const struct voucher_check *c, const struct ed25519_key *key, struct bytes data)
{
    struct vouchers found = {.count = 0};
    struct buf note;
    buf_init(&note, VOUCHERS_LEN_MAX);
    if (note_sign(data, "alice", key, &note, NULL) == 0)
        vouchers_verify(c, buf_view(&note), &found);
    buf_done(&note);
    return found.count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct device device = {.id = "web-1", .key_hash = {1}, .ak_hash = {2}};
    static struct ed25519_key *key;
    uint8_t public[ED25519_PUBLIC_LEN];
    struct note_key signer;
    struct vouchers found;
    struct buf text;
    if (key == NULL && (secret_setup(NULL) != 0 || ed25519_key_new(&key, NULL) != 0))
        abort();
    ed25519_key_public(key, public);
    if (note_key_make("alice", public, &signer) != 0)
        abort();
    const struct vouched_terms terms = {1, &signer, 1};
    const struct factor tree = {.kind = FACTOR_LEAF, .type = &vouched_factor, .terms = &terms};
    const struct voucher_check check = {"example.net", &device, &tree, NULL, 1000, NULL};
    vouchers_verify(&check, BYTES(data, size), &found);
    if (found.count > 0 || count_signed(&check, key, BYTES(data, size)) > (size > 0 && data[0] == 'e'))
        abort();
    buf_init(&text, VOUCHERS_LEN_MAX);
    voucher_text(check.network, &device, 0, &text);
    buf_put(&text, BYTES(data, size));
    size_t count = buf_ok(&text) ? count_signed(&check, key, buf_view(&text)) : 0;
    bool is_expiry = size == strlen("expires: 2030-01-01T00:00:00Z\n") && memcmp(data, "expires: ", 9) == 0;
    if (size == 0 ? count != 1 : count > 0 && !is_expiry)
        abort();
    buf_done(&text);
    return 0;
}
