/* build_fuzz: no unsigned input is a build statement or a signature over PCR 11, and a signed text has one spelling. */
#include "common/evidence/build_statement.h"
#include "common/evidence/pcr_signature.h"
#include <openssl/evp.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_endorsed(struct bytes note)
{
    struct piece item = {.count = 0};
    struct collateral_label label;
    struct err err = {.code = 0};
    piece_add(&item, BUILD_ITEM_PART, note);
    int rc = build_statement_endorse(&item, "example.net", UINT64_C(1800000000000), &label, &err);
    if (rc == 0 ? !name_ok(bytes_str(label.name)) || label.serial == 0 : err.text[0] == '\0')
        abort();
    return rc == 0;
}

/* Signs the input, with the key's text in place of the first $. */
static void try_signed(struct bytes data, const struct ed25519_key *key, const struct note_key *signer)
{
    const uint8_t *mark = data.len > 0 ? memchr(data.p, '$', data.len) : NULL;
    struct build_statement s;
    struct buf text, note, again;
    if (mark == NULL)
        return;
    buf_init(&text, 4 * BUILD_STATEMENT_MAX);
    buf_init(&note, 4 * BUILD_STATEMENT_MAX);
    buf_init(&again, 4 * BUILD_STATEMENT_MAX);
    buf_put(&text, BYTES(data.p, (size_t)(mark - data.p)));
    note_key_text(signer, &text);
    buf_put(&text, BYTES(mark + 1, data.len - (size_t)(mark - data.p) - 1));
    if (note_sign(buf_view(&text), signer->name, key, &note, NULL) == 0 && is_endorsed(buf_view(&note))) {
        if (build_statement_peek(buf_view(&note), &s, NULL) != 0 || build_statement_lists(&s, "name", s.name))
            abort();
        build_statement_write(&s, &again);
        if (!bytes_equal(buf_view(&again), s.text) || s.values.len == 0)
            abort();
    }
    buf_done(&text);
    buf_done(&note);
    buf_done(&again);
}

static void try_pcr_signatures(struct bytes data)
{
    static unsigned char *spki;
    static int spki_len;
    uint8_t digests[PCR_SIGNATURE_ENTRIES_MAX][HASH_LEN] = {{0}};
    size_t count = 0;
    if (spki == NULL) {
        EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)2048);
        spki_len = i2d_PUBKEY(key, &spki);
        EVP_PKEY_free(key);
    }
    const struct bytes key = BYTES(spki, (size_t)spki_len);
    bool is_listed = pcr_signature_list(data, digests, &count, NULL) == 0;
    int rc = pcr_signature_verify(data, digests[0], &key, 1, NULL);
    if (rc == 0 || (is_listed && (count == 0 || rc != ERR_SIGNATURE)))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct ed25519_key *key;
    uint8_t public[ED25519_PUBLIC_LEN];
    struct note_key signer;
    /* This comes first, because LeakSanitizer reports OpenSSL's generators if they are created in the secure heap. */
    try_pcr_signatures(BYTES(data, size));
    if (key == NULL && (secret_setup(NULL) != 0 || ed25519_key_new(&key, NULL) != 0))
        abort();
    ed25519_key_public(key, public);
    if (note_key_make("ci", public, &signer) != 0 || is_endorsed(BYTES(data, size)))
        abort();
    try_signed(BYTES(data, size), key, &signer);
    return 0;
}
